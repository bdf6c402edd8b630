//! The live account actors of one leader term.

use hashbrown::HashMap;
use hashbrown::hash_map::Entry;
use ledger::ScopedKey;

use super::state::{
    AccountActor, Admission, Complete, Completed, IN_FLIGHT_MAX, QueuedRequest, Submit,
};
use crate::frames::Waiter;
use crate::proposer::{REQUESTS_IN_FLIGHT_MAX, RESERVED_WAITING_MAX};

/// Live actors of a group: one for each request that the group commit can hold.
const LIVE_MAX: usize = RESERVED_WAITING_MAX + REQUESTS_IN_FLIGHT_MAX;

/// Passivated actors that are kept: enough that full batches of different accounts create none.
const POOLED_MAX: usize = 2 * REQUESTS_IN_FLIGHT_MAX;

/// The smallest share. Below it, a busy account would be limited by round trips on a group that has room.
const SHARE_MIN: usize = 256;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Activity {
    pub(crate) live: usize,
    /// Requests in all mailboxes.
    pub(crate) waiting: usize,
    /// Counted since the last call of `take_activity`.
    pub(crate) activations: u64,
}

struct Live<A> {
    actor: Box<A>,
    /// Requests that wait, are in flight, or have joined another.
    open: usize,
}

/// Routes messages to account actors.
#[derive(Default)]
pub(crate) struct Accounts<A> {
    live: HashMap<u128, Live<A>>,
    /// A stack, so that the next actor is likely to be in the processor's cache.
    pool: Vec<Box<A>>,
    waiting: usize,
    activations: u64,
}

impl<A: AccountActor> Accounts<A> {
    /// Sends a request to the actor of its subject, which it activates if need be.
    pub(crate) fn submit(&mut self, request: QueuedRequest) -> Admission {
        let (share, is_full) = (self.share(), self.live.len() >= LIVE_MAX);
        let live = match self.live.entry(request.key.subject) {
            Entry::Occupied(live) => live.into_mut(),
            Entry::Vacant(_) if is_full => return Admission::Refuse,
            Entry::Vacant(place) => {
                self.activations = self.activations.saturating_add(1);
                place.insert(Live { actor: self.pool.pop().unwrap_or_default(), open: 0 })
            }
        };
        let admission = live.actor.submit(Submit { request, share, activates: live.open == 0 });
        match admission {
            Admission::Refuse => return admission,
            Admission::Wait(_) => self.waiting = self.waiting.saturating_add(1),
            Admission::Propose(_) | Admission::Join => {}
        }
        live.open = live.open.saturating_add(1);
        admission
    }

    /// Completes a request, and passivates its actor if that leaves it idle.
    pub(crate) fn complete(&mut self, key: ScopedKey, waiter: Waiter) -> Completed {
        let share = self.share();
        let mut completed = Completed::default();
        let Entry::Occupied(mut entry) = self.live.entry(key.subject) else { return completed };
        let live = entry.get_mut();
        // If this is the actor's only request, the actor has nothing to decide. Most requests
        // therefore cost one message.
        if live.open > 1 {
            completed = live.actor.complete(Complete { key, waiter, share });
        }
        live.open = live.open.saturating_sub(1).saturating_sub(completed.copies.len());
        self.waiting = self.waiting.saturating_sub(completed.released.len());
        if live.open == 0 {
            self.pool.push(entry.remove().actor);
            self.pool.truncate(POOLED_MAX);
        }
        completed
    }

    /// Whether a request with this key waits or is in flight.
    pub(crate) fn has(&mut self, key: ScopedKey) -> bool {
        self.live.get_mut(&key.subject).is_some_and(|live| live.actor.has(key))
    }

    /// The number of a subject's requests that wait or are in flight.
    pub(crate) fn open(&self, subject: u128) -> usize {
        self.live.get(&subject).map_or(0, |live| live.open)
    }

    pub(crate) fn take_activity(&mut self) -> Activity {
        let activations = std::mem::take(&mut self.activations);
        Activity { live: self.live.len(), waiting: self.waiting, activations }
    }

    /// An equal part of the batches in flight for each live account.
    fn share(&self) -> usize {
        // Every request calls this twice, so avoid the division.
        if self.live.len() >= REQUESTS_IN_FLIGHT_MAX / SHARE_MIN {
            return SHARE_MIN;
        }
        let equal = REQUESTS_IN_FLIGHT_MAX.checked_div(self.live.len());
        equal.unwrap_or(IN_FLIGHT_MAX).clamp(SHARE_MIN, IN_FLIGHT_MAX)
    }
}
