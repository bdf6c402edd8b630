//! The state of the queue as a plain value, without locks or threads.
//!
//! Each method is one atomic step. `turn.rs` runs it under a single lock, which leaves little
//! concurrency to verify.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::fair::{FairQueue, Place};
use crate::lane::Lane;

/// The size of an item. One item may be a frame of many requests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Weight {
    /// Requests. Each item counts as at least one, so this also bounds the queue's length.
    pub items: usize,
    pub bytes: usize,
}

impl Weight {
    fn fits(self, max: Self) -> bool {
        self.items <= max.items && self.bytes <= max.bytes
    }

    fn plus(self, other: Self) -> Option<Self> {
        let items = self.items.checked_add(other.items)?;
        let bytes = self.bytes.checked_add(other.bytes)?;
        Some(Self { items, bytes })
    }

    fn minus(self, other: Self) -> Self {
        let items = self.items.checked_sub(other.items);
        let bytes = self.bytes.checked_sub(other.bytes);
        items
            .zip(bytes)
            .map(|(items, bytes)| Self { items, bytes })
            .expect("G4: the total includes every queued item")
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The queue's capacity. Beyond it, joins fail with [`Refused::Full`].
    pub waiting_max: Weight,
    /// The largest batch. A larger item is [`Refused::TooLarge`].
    pub batch_max: Weight,
    /// While this many batches are in flight, items accumulate.
    pub batches_in_flight_max: usize,
}

/// Why an item was not queued. The item is returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refused<T> {
    /// The queue is full. Try again later.
    Full(T),
    Closed(T),
    /// The item exceeds the batch limit. A retry cannot succeed.
    TooLarge(T),
}

impl<T> Refused<T> {
    pub fn into_item(self) -> T {
        match self {
            Self::Full(item) | Self::Closed(item) | Self::TooLarge(item) => item,
        }
    }
}

/// Identifies a queued item. The tickets of one queue are in join order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ticket {
    /// Prevents a stale ticket from cancelling an item of another queue.
    queue: u64,
    number: u64,
    place: Place,
}

/// The source of queue ids in this process. It guards no data, so loom need not see it.
static QUEUES: AtomicU64 = AtomicU64::new(0);

#[derive(Debug)]
struct Waiting<T> {
    weight: Weight,
    item: T,
}

#[derive(Debug)]
pub(crate) struct Queue<T> {
    limits: Limits,
    id: u64,
    waiting: FairQueue<Waiting<T>>,
    /// The total weight of `waiting`.
    weight: Weight,
    in_flight: usize,
    is_driven: bool,
    is_closed: bool,
}

impl<T> Queue<T> {
    pub(crate) fn new(limits: Limits) -> Self {
        let Limits { waiting_max, batch_max, batches_in_flight_max } = limits;
        assert!(batches_in_flight_max > 0, "batches_in_flight_max is zero");
        assert!(batch_max.items > 0, "batch_max.items is zero");
        assert!(batch_max.fits(waiting_max), "batch_max exceeds waiting_max");
        Self {
            limits,
            id: QUEUES.fetch_add(1, Ordering::Relaxed),
            waiting: FairQueue::default(),
            weight: Weight::default(),
            in_flight: 0,
            is_driven: false,
            is_closed: false,
        }
    }

    /// Appends an item to its lane. Returns `true` if the caller becomes the driver.
    pub(crate) fn join(
        &mut self,
        lane: Lane,
        item: T,
        weight: Weight,
    ) -> Result<(Ticket, bool), Refused<T>> {
        let weight = Weight { items: weight.items.max(1), ..weight };
        if !weight.fits(self.limits.batch_max) {
            return Err(Refused::TooLarge(item));
        }
        if self.is_closed {
            return Err(Refused::Closed(item));
        }
        let sum = self.weight.plus(weight).filter(|sum| sum.fits(self.limits.waiting_max));
        let Some(sum) = sum else {
            return Err(Refused::Full(item));
        };

        let place = self.waiting.push(lane, weight.items, Waiting { weight, item });
        let ticket = Ticket { queue: self.id, number: place.number, place };
        self.weight = sum;
        self.check();
        Ok((ticket, self.begin_turn()))
    }

    /// Begins a turn if an item is queued, a slot is free, and there is no driver.
    pub(crate) fn begin_turn(&mut self) -> bool {
        let begins = !self.is_driven && !self.waiting.is_empty() && self.has_place();
        self.is_driven |= begins;
        begins
    }

    /// Ends the turn. Asserts nothing, because it runs in `Drop`, possibly during unwinding.
    pub(crate) fn end_turn(&mut self) {
        self.is_driven = false;
    }

    /// Takes the longest prefix of the queue that fits a batch, but stops at `enough` requests. Ends the
    /// turn if the queue is empty or no slot is free.
    pub(crate) fn seal(&mut self, enough: usize) -> Option<Vec<T>> {
        assert!(self.is_driven, "G3: only the driver seals");
        if self.waiting.is_empty() || !self.has_place() {
            self.end_turn();
            return None;
        }

        let (weight, items) = self.take_batch(enough);
        self.weight = self.weight.minus(weight);
        self.in_flight = self.in_flight.checked_add(1).expect("G4: a slot was free");
        self.check();
        Some(items)
    }

    pub(crate) fn free_place(&mut self) {
        self.in_flight = self.in_flight.checked_sub(1).expect("G4: a flight frees its slot once");
    }

    pub(crate) fn cancel(&mut self, ticket: Ticket) -> Option<T> {
        let place = (ticket.queue == self.id).then_some(ticket.place)?;
        let Waiting { weight, item } = self.waiting.remove(place)?;
        self.weight = self.weight.minus(weight);
        self.check();
        Some(item)
    }

    /// Refuses further joins and drains the queue.
    pub(crate) fn close(&mut self) -> Vec<T> {
        self.is_closed = true;
        self.weight = Weight::default();
        self.waiting.remove_all(|_| true).into_iter().map(|waiting| waiting.item).collect()
    }

    pub(crate) fn waiting(&self) -> Weight {
        self.weight
    }

    pub(crate) fn waiting_in(&self, lane: Lane) -> usize {
        self.waiting.size_of(lane)
    }

    pub(crate) fn in_flight(&self) -> usize {
        self.in_flight
    }

    fn has_place(&self) -> bool {
        self.in_flight < self.limits.batches_in_flight_max
    }

    /// The weight and the items of the next batch. It is never empty, because every queued item fits a batch.
    fn take_batch(&mut self, enough: usize) -> (Weight, Vec<T>) {
        let (mut sum, mut items) = (Weight::default(), Vec::new());
        while let Some(next) = self.waiting.pop_if(|next| {
            let more = sum.plus(next.weight).filter(|more| more.fits(self.limits.batch_max));
            more.inspect(|more| sum = *more).is_some()
        }) {
            items.push(next.item);
            if sum.items >= enough {
                break;
            }
        }
        (sum, items)
    }

    fn check(&self) {
        assert!(self.weight.fits(self.limits.waiting_max), "G4: the queue exceeds its limit");
        assert!(self.in_flight <= self.limits.batches_in_flight_max, "G4: too many in flight");
        assert_eq!(
            self.waiting.is_empty(),
            self.weight.items == 0,
            "G1: the total weight is wrong"
        );
    }
}
