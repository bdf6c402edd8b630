//! The retries that do not fit into an endpoint's body, from feature level 3 on.
//!
//! Events that have failed the same number of times have the same delay, so they fall due in the
//! order in which they failed. The backlog is therefore one FIFO queue for each step of the
//! schedule. A queue's pages are child records, which leave memory with the rest of history, and
//! the body keeps only the queue's cursor. The leader reads the pages that are due and proposes a
//! [`Load`], so apply never waits for the disk.
//!
//! A failed event stays in the body only while the body has fewer than [`LATE_MAX`], and a load
//! adds at most that many more. Loaded events are all due, so they soon make room for the next
//! load.

use bincode::{Decode, Encode};
use ledger::{
    Child, ChildScan, Direction, Effect, EventId, Family, OrderId, Parent, Sequence, Time, codec,
};

use super::{AT_ONCE, Body, LATE_MAX, Late};

const PAGES: Family = Family(170);

/// Pages that the leader reads for one load. Each has 1 to [`AT_ONCE`] events.
const SCANNED_PAGES_MAX: u16 = 32;

/// An endpoint's fields of feature level 3.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Backlog {
    /// As [`Body::round`], for retries and loads.
    pub(super) round: u64,
    /// At most one for each step of the schedule. None is empty.
    queues: Vec<RetryQueue>,
    next_queue_id: u64,
    given_up: Option<GivenUp>,
}

/// The events that were abandoned, and have not been replayed since.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct GivenUp {
    pub count: u64,
    /// The oldest. A replay that includes it includes them all.
    pub oldest: EventId,
}

/// The stored retries of one step of the schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RetryQueue {
    id: u64,
    len: u64,
    /// The last page that was loaded.
    after: Sequence,
    /// The next page is not due before this time.
    due: Time,
    /// The oldest event that the queue has ever had.
    oldest: EventId,
    last: Late,
}

/// A child record with events that are retried together.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RetryPage {
    due: Time,
    events: Vec<EventId>,
}

/// Moves a queue's first pages into the body.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Load {
    pub(super) round: u64,
    queue: u64,
    pages: Vec<RetryPage>,
    after: Sequence,
    due: Time,
}

impl RetryQueue {
    /// The scan for its first pages.
    #[must_use]
    pub fn scan(&self, endpoint: OrderId) -> ChildScan {
        let all = ChildScan::new(self.parent(endpoint), Direction::OldestFirst, SCANNED_PAGES_MAX);
        ChildScan { after: self.after, ..all }
    }

    /// Builds a load from the scanned pages that are due. `None` if no page is readable.
    #[must_use]
    pub fn load(&self, body: &Body, scanned: &[Child], now: Time) -> Option<Load> {
        let (mut pages, mut after, mut due, mut room) = (Vec::new(), self.after, None, LATE_MAX);
        for child in scanned {
            let page: RetryPage = codec::get_cold(&child.value).ok()?;
            due = Some(page.due);
            if page.due > now || page.events.len() > room {
                break;
            }
            (after, room) = (child.sequence, room.saturating_sub(page.events.len()));
            pages.push(page);
        }
        Some(Load { round: body.backlog.round, queue: self.id, pages, after, due: due? })
    }

    fn parent(&self, endpoint: OrderId) -> Parent {
        Parent::named(PAGES, &(endpoint, self.id))
    }
}

impl Backlog {
    /// Invalidates the retries and loads in flight.
    pub(super) const fn end_round(&mut self) {
        self.round = self.round.wrapping_add(1);
    }

    /// Appends retries to their queues, and returns the pages to write.
    pub(super) fn store(&mut self, endpoint: OrderId, mut retries: Vec<Late>) -> Vec<Effect> {
        retries.sort_by_key(|late| late.tries);
        let steps = retries.chunk_by(|one, next| one.tries == next.tries);
        let pages = steps.flat_map(|step| step.chunks(AT_ONCE));
        pages.filter_map(|page| self.append(endpoint, page)).collect()
    }

    fn append(&mut self, endpoint: OrderId, page: &[Late]) -> Option<Effect> {
        let last = *page.last()?;
        if self.queues.iter().all(|queue| queue.last.tries != last.tries) {
            let (id, due, oldest) = (self.next_queue_id, last.next, last.event);
            self.queues.push(RetryQueue { id, len: 0, after: Sequence::MIN, due, oldest, last });
            self.next_queue_id = id.wrapping_add(1);
        }
        let queue = self.queues.iter_mut().find(|queue| queue.last.tries == last.tries)?;
        // Jitter must not reorder the pages. An earlier page's time is within this one's jitter.
        let due = last.next.max(queue.last.next);
        let events: Vec<EventId> = page.iter().map(|late| late.event).collect();
        queue.last = Late { next: due, ..last };
        queue.len = queue.len.saturating_add(events.len() as u64);
        queue.oldest = events.iter().copied().fold(queue.oldest, Ord::min);
        let mut bytes = Vec::new();
        codec::put_cold(&RetryPage { due, events }, &mut bytes);
        Some(Effect::Child(queue.parent(endpoint), bytes))
    }

    pub(super) fn give_up(&mut self, event: EventId) {
        let given_up = self.given_up.get_or_insert(GivenUp { count: 0, oldest: event });
        given_up.count = given_up.count.saturating_add(1);
        given_up.oldest = given_up.oldest.min(event);
    }
}

impl Body {
    /// The number of events that await a retry.
    #[must_use]
    pub fn retry_count(&self) -> u64 {
        let stored = self.backlog.queues.iter().map(|queue| queue.len);
        stored.fold(self.late.len() as u64, u64::saturating_add)
    }

    /// Up to [`LATE_MAX`] events that await a retry, and at least one if there are any.
    pub fn retries(&self) -> impl Iterator<Item = Late> {
        let stored = self.backlog.queues.iter().map(|queue| queue.last);
        self.late.iter().copied().chain(stored).take(LATE_MAX)
    }

    /// The events abandoned at feature level 3 or later.
    #[must_use]
    pub const fn given_up(&self) -> Option<GivenUp> {
        self.backlog.given_up
    }

    pub(super) fn next_retry(&self) -> Option<Time> {
        let stored = self.backlog.queues.iter().map(|queue| queue.due);
        self.late.iter().map(|late| late.next).chain(stored).min()
    }

    /// The queue that has been due for longest, if the body has room for a load.
    pub(super) fn queue_to_load(&self, now: Time) -> Option<RetryQueue> {
        let first = self.backlog.queues.iter().min_by_key(|queue| queue.due)?;
        (first.due <= now && self.late.len() <= LATE_MAX).then_some(*first)
    }

    pub(super) fn load(&mut self, load: Load) {
        let backlog = &mut self.backlog;
        backlog.end_round();
        let Some(queue) = backlog.queues.iter_mut().find(|it| it.id == load.queue) else { return };
        let count: usize = load.pages.iter().map(|page| page.events.len()).sum();
        queue.len = queue.len.saturating_sub(count as u64);
        (queue.after, queue.due) = (load.after, load.due);
        let tries = queue.last.tries;
        backlog.queues.retain(|queue| queue.len > 0);
        for RetryPage { due, events } in load.pages {
            for event in events {
                // A replay may be about to send the event, or have given it a new schedule.
                if self.has_passed(event) && self.late.iter().all(|late| late.event != event) {
                    self.late.push(Late { event, tries, next: due });
                }
            }
        }
    }

    /// Drops the retries that a replay will send anyway. A queue that also has older events is kept
    /// whole.
    pub(super) fn forget_replayed(&mut self) {
        let mut backlog = std::mem::take(&mut self.backlog);
        backlog.queues.retain(|queue| self.has_passed(queue.oldest));
        backlog.given_up = backlog.given_up.filter(|given_up| self.has_passed(given_up.oldest));
        self.backlog = backlog;
    }
}
