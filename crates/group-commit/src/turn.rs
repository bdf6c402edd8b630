//! The lock around the queue, and the handles that pass the driver's role between callers.

use std::fmt;
// Loom need not track the `Arc`, because all shared state is under the lock.
use std::sync::Arc;
#[cfg(not(loom))]
use std::sync::{Mutex, MutexGuard};

#[cfg(loom)]
use loom::sync::{Mutex, MutexGuard};

use crate::lane::Lane;
use crate::queue::{Limits, Queue, Refused, Ticket, Weight};

#[cfg(all(test, not(loom)))]
mod tests;

/// A queue that combines the items of many callers into batches. Clones share the queue.
///
/// Dropping the last handle, driver and flight drops the queued items. [`Self::close`] returns them
/// instead.
pub struct GroupCommit<T> {
    queue: Arc<Mutex<Queue<T>>>,
}

impl<T> GroupCommit<T> {
    /// # Panics
    /// If a limit is zero, or the batch limit exceeds the queue limit.
    pub fn new(limits: Limits) -> Self {
        Self { queue: Arc::new(Mutex::new(Queue::new(limits))) }
    }

    /// Queues an item in the default lane.
    pub fn join(&self, item: T, weight: Weight) -> Result<Joined<T>, Refused<T>> {
        self.join_lane(Lane::default(), item, weight)
    }

    /// Queues an item. The caller becomes the driver if there is none and a slot is free.
    pub fn join_lane(&self, lane: Lane, item: T, weight: Weight) -> Result<Joined<T>, Refused<T>> {
        let (ticket, drives) = self.lock().join(lane, item, weight)?;
        Ok(Joined { ticket, driver: drives.then(|| Driver::new(self)) })
    }

    /// Makes the caller the driver if an item is queued, a slot is free, and there is no driver.
    ///
    /// That state arises only from a lost turn; see the crate documentation.
    #[must_use = "a driver that is dropped drives nothing"]
    pub fn drive(&self) -> Option<Driver<T>> {
        let drives = self.lock().begin_turn();
        drives.then(|| Driver::new(self))
    }

    /// Removes an item that is still queued, so that no batch will contain it.
    ///
    /// `None` means that the item was already handed out, and may have been proposed.
    #[must_use = "the item is handed out here, and nowhere else"]
    pub fn cancel(&self, ticket: Ticket) -> Option<T> {
        self.lock().cancel(ticket)
    }

    /// Refuses all later joins and returns the queued items. Batches in flight are unaffected, and
    /// no further batch is sealed.
    #[must_use = "the items are handed out here, and nowhere else"]
    pub fn close(&self) -> Vec<T> {
        self.lock().close()
    }

    pub fn waiting(&self) -> Weight {
        self.lock().waiting()
    }

    /// The requests that wait in a lane.
    pub fn waiting_in(&self, lane: Lane) -> usize {
        self.lock().waiting_in(lane)
    }

    pub fn in_flight(&self) -> usize {
        self.lock().in_flight()
    }

    fn lock(&self) -> MutexGuard<'_, Queue<T>> {
        self.queue.lock().expect("G6: only a broken invariant poisons the queue")
    }

    /// Runs a cleanup step from `Drop`. Skips a poisoned queue, because a second panic during
    /// unwinding would hide the first.
    fn on_drop(&self, step: impl FnOnce(&mut Queue<T>)) {
        if let Ok(mut queue) = self.queue.lock() {
            step(&mut queue);
        }
    }
}

impl<T> Clone for GroupCommit<T> {
    fn clone(&self) -> Self {
        Self { queue: Arc::clone(&self.queue) }
    }
}

impl<T> fmt::Debug for GroupCommit<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("GroupCommit").finish_non_exhaustive()
    }
}

#[derive(Debug)]
#[must_use = "it may hold the driver, which must seal the queued items"]
pub struct Joined<T> {
    /// Identifies the item for [`GroupCommit::cancel`].
    pub ticket: Ticket,
    /// If present, the caller must drive, or pass this to a task that does.
    pub driver: Option<Driver<T>>,
}

/// The exclusive right to seal batches.
///
/// Call [`Self::seal`] until it returns `None`. Do not wait for a batch to land in between, because
/// no other caller can seal meanwhile. Dropping the driver early ends its turn and leaves the
/// queued items to the next driver.
#[derive(Debug)]
#[must_use = "a driver that is dropped drives nothing"]
pub struct Driver<T> {
    group: GroupCommit<T>,
    has_turn: bool,
}

impl<T> Driver<T> {
    fn new(group: &GroupCommit<T>) -> Self {
        Self { group: group.clone(), has_turn: true }
    }

    /// Takes the next batch. Returns `None` and ends the turn if the queue is
    /// empty or no slot is free. All later calls on this driver also return `None`.
    pub fn seal(&mut self) -> Option<Batch<T>> {
        self.seal_at(usize::MAX)
    }

    /// Like [`Self::seal`], but the batch ends with the item that brings it to `enough` requests.
    pub fn seal_at(&mut self, enough: usize) -> Option<Batch<T>> {
        if !self.has_turn {
            return None;
        }
        let sealed = self.group.lock().seal(enough);
        self.has_turn = sealed.is_some();
        Some(Batch {
            items: sealed?,
            flight: Flight { group: self.group.clone(), holds_slot: true },
        })
    }
}

impl<T> Drop for Driver<T> {
    fn drop(&mut self) {
        if self.has_turn {
            self.group.on_drop(Queue::end_turn);
        }
    }
}

#[derive(Debug)]
#[must_use = "these items are handed out here, and nowhere else"]
pub struct Batch<T> {
    /// Never empty. Those of one lane are in join order.
    pub items: Vec<T>,
    /// Land this when the batch has succeeded or failed.
    pub flight: Flight<T>,
}

/// An in-flight slot, held until it lands or is dropped.
#[derive(Debug)]
#[must_use = "dropping a flight frees its slot, but starts no driver"]
pub struct Flight<T> {
    group: GroupCommit<T>,
    holds_slot: bool,
}

impl<T> Flight<T> {
    /// Frees the slot. The caller becomes the driver if an item is queued and there is no driver.
    #[must_use = "a driver that is dropped drives nothing"]
    pub fn land(mut self) -> Option<Driver<T>> {
        self.holds_slot = false;
        let drives = {
            let mut queue = self.group.lock();
            queue.free_place();
            queue.begin_turn()
        };
        drives.then(|| Driver::new(&self.group))
    }
}

impl<T> Drop for Flight<T> {
    fn drop(&mut self) {
        if self.holds_slot {
            self.group.on_drop(Queue::free_place);
        }
    }
}
