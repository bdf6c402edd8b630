//! Requests in flight, so that a copy of one joins it instead of being proposed again.
//!
//! The ledger would answer a second proposal rightly; joining only saves the log a storm of retries.

use std::hash::BuildHasher;

use bytes::Bytes;
use hashbrown::hash_table::Entry;
use hashbrown::{DefaultHashBuilder, HashTable};
use ledger::ScopedKey;

use crate::frames::Waiter;

/// One request in flight.
#[derive(Debug)]
struct Flight {
    key: ScopedKey,
    owner: Waiter,
    record: Bytes,
    joined: Vec<Waiter>,
}

/// What became of a request that wanted to fly.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Boarding {
    /// It is the first, or says something else under the same key: propose it.
    Fly,
    /// A copy of it is in flight: wait for that one's outcome.
    Joined,
}

/// The requests in flight.
///
/// They land in about the order in which they came, so they lie in that order, and only their numbers are spread by a hash: tens of
/// thousands of those fit into a processor's cache.
#[derive(Debug, Default)]
pub(crate) struct Flights {
    flights: Vec<Option<Flight>>,
    free: Vec<u32>,
    by_key: HashTable<Mark>,
    hasher: DefaultHashBuilder,
}

/// A flight's number, and half of its key's hash.
#[derive(Clone, Copy, Debug)]
struct Mark {
    hash: u32,
    number: u32,
}

impl Flights {
    /// Registers a request, or joins the copy that is in flight.
    pub(crate) fn board(&mut self, key: ScopedKey, record: &Bytes, waiter: Waiter) -> Boarding {
        let hash = self.hash(&key);
        let is_it = is_under(&self.flights, &key, hash);
        match self.by_key.entry(spread(hash), is_it, |mark| spread(mark.hash)) {
            Entry::Vacant(place) => {
                let number = self.free.pop().unwrap_or_else(|| {
                    let number = u32::try_from(self.flights.len()).expect("queues have bounds");
                    self.flights.push(None);
                    number
                });
                place.insert(Mark { hash, number });
                let (record, joined) = (record.clone(), Vec::new());
                *self.seat(number) = Some(Flight { key, owner: waiter, record, joined });
                Boarding::Fly
            }
            Entry::Occupied(place) => {
                let number = place.get().number;
                let copy = self.seat(number).as_mut().filter(|flight| flight.record == *record);
                // The ledger knows what to say to another request under the same key.
                let Some(copy) = copy else { return Boarding::Fly };
                copy.joined.push(waiter);
                Boarding::Joined
            }
        }
    }

    /// Whether a request is in flight under a key.
    pub(crate) fn has(&self, key: &ScopedKey) -> bool {
        let hash = self.hash(key);
        self.by_key.find(spread(hash), is_under(&self.flights, key, hash)).is_some()
    }

    /// Ends the flight that `owner` registered, and says who joined it.
    pub(crate) fn land(&mut self, key: &ScopedKey, owner: Waiter) -> Vec<Waiter> {
        let hash = self.hash(key);
        let found = self.by_key.find_entry(spread(hash), is_under(&self.flights, key, hash));
        let Ok(place) = found else { return Vec::new() };
        let number = place.get().number;
        let seat = self.flights.get_mut(number as usize);
        let Some(flight) = seat.and_then(|seat| seat.take_if(|flight| flight.owner == owner))
        else {
            return Vec::new();
        };
        place.remove();
        self.free.push(number);
        flight.joined
    }

    fn hash(&self, key: &ScopedKey) -> u32 {
        u32::try_from(self.hasher.hash_one(key) >> 32).expect("32 bits fit")
    }

    fn seat(&mut self, number: u32) -> &mut Option<Flight> {
        self.flights.get_mut(number as usize).expect("a number was given to a seat")
    }
}

/// Tells whether a mark is that of the flight under a key.
fn is_under(flights: &[Option<Flight>], key: &ScopedKey, hash: u32) -> impl Fn(&Mark) -> bool {
    move |mark| {
        let flight = || flights.get(mark.number as usize)?.as_ref();
        mark.hash == hash && flight().is_some_and(|flight| flight.key == *key)
    }
}

/// Tables take the lowest and the highest bits of a hash, so both halves are the same.
fn spread(hash: u32) -> u64 {
    u64::from(hash) | u64::from(hash) << 32
}
