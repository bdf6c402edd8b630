//! Who waits for another shard: requests that are in the ledger, and whose outcome is not final yet.
//!
//! Two entries' answers may reach the leader state in another order than the log's, so a final outcome may be heard before the
//! news that its request waits for it; it is kept for that moment.

use hashbrown::HashMap;
use ledger::{Outcome, ScopedKey};
use smallvec::SmallVec;

use crate::frames::{FrameNo, Waiter};

/// The callers of a request, each with whether its call is a repetition. Nearly always there is one.
type Waiters = SmallVec<[(Waiter, bool); 1]>;

/// The requests that wait.
#[derive(Debug, Default)]
pub(crate) struct Pending {
    waiting: HashMap<ScopedKey, Waiters>,
    early: HashMap<ScopedKey, Outcome>,
}

impl Pending {
    /// Begins to wait, unless the outcome was heard already.
    pub(crate) fn wait(
        &mut self,
        key: ScopedKey,
        waiters: impl Iterator<Item = (Waiter, bool)>,
    ) -> Option<Outcome> {
        self.waiting.entry(key).or_default().extend(waiters);
        if self.early.is_empty() { None } else { self.early.remove(&key) }
    }

    /// Who has waited for an outcome, each with whether it is a repetition for him. It is kept if a request `flies` under the
    /// key, which will hear that it waits.
    pub(crate) fn became_final(
        &mut self,
        key: &ScopedKey,
        outcome: Outcome,
        flies: bool,
    ) -> Waiters {
        if flies {
            self.early.insert(*key, outcome);
        }
        self.waiting.remove(key).unwrap_or_default()
    }

    /// The request under a key was answered without waiting.
    pub(crate) fn needs_not(&mut self, key: &ScopedKey) {
        if !self.early.is_empty() {
            self.early.remove(key);
        }
    }

    /// Forgets those whose frame waits no more: they have been told that the outcome is unknown.
    pub(crate) fn forget_gone(&mut self, is_waiting: impl Fn(FrameNo) -> bool) {
        self.waiting.retain(|_, waiters| {
            waiters.retain(|(waiter, _)| is_waiting(waiter.frame));
            !waiters.is_empty()
        });
    }
}
