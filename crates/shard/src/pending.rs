//! The callers of requests that are applied but pending on another shard.
//!
//! The results of two entries may reach the leader state out of log order. A final outcome can thus
//! arrive before the result that marks its request as pending, and is kept until then.

use hashbrown::HashMap;
use ledger::{Outcome, ScopedKey};
use smallvec::SmallVec;

use crate::frames::{FrameNo, Waiter};

/// The callers of a request, each with whether its call is a replay. There is nearly always one.
type Waiters = SmallVec<(Waiter, bool), 1>;

#[derive(Debug, Default)]
pub(crate) struct Pending {
    waiting: HashMap<ScopedKey, Waiters>,
    early: HashMap<ScopedKey, Outcome>,
}

impl Pending {
    /// Registers callers. Returns the outcome if it has already arrived.
    pub(crate) fn wait(
        &mut self,
        key: ScopedKey,
        waiters: impl Iterator<Item = (Waiter, bool)>,
    ) -> Option<Outcome> {
        self.waiting.entry(key).or_default().extend(waiters);
        if self.early.is_empty() { None } else { self.early.remove(&key) }
    }

    /// Removes and returns a key's callers. If a request with this key is still in flight
    /// (`is_in_flight`), the outcome is kept for it.
    pub(crate) fn became_final(
        &mut self,
        key: &ScopedKey,
        outcome: Outcome,
        is_in_flight: bool,
    ) -> Waiters {
        if is_in_flight {
            self.early.insert(*key, outcome);
        }
        self.waiting.remove(key).unwrap_or_default()
    }

    /// Drops the early outcome of a key whose request was answered without becoming pending.
    pub(crate) fn discard_early(&mut self, key: &ScopedKey) {
        if !self.early.is_empty() {
            self.early.remove(key);
        }
    }

    /// Drops the callers whose frame has ended with `OUTCOME_UNKNOWN`.
    pub(crate) fn drop_ended_frames(&mut self, is_waiting: impl Fn(FrameNo) -> bool) {
        self.waiting.retain(|_, waiters| {
            waiters.retain(|(waiter, _)| is_waiting(waiter.frame));
            !waiters.is_empty()
        });
    }
}
