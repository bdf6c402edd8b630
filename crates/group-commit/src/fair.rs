//! A queue that shares its turns between lanes, by self-clocked fair queueing.
//!
//! The queue has a virtual clock. An item is due when its lane's previous item is, or now if the lane is empty, plus its own cost:
//! its size, weighted by its priority. Items leave in the order in which they are due, and the clock moves to each as it leaves.
//!
//! So a lane keeps its own order, lanes of one priority get equal shares, a little urgent work passes any backlog, and every item
//! becomes due in the end. The owner bounds the queue.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use crate::lane::Lane;

/// An item's place in its queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Place {
    due: u64,
    /// Counts the pushes, and so orders the items that are due together.
    pub(crate) number: u64,
}

#[derive(Debug)]
pub struct FairQueue<T> {
    items: BTreeMap<Place, Item<T>>,
    /// The lanes that have items.
    lanes: BTreeMap<Lane, Backlog>,
    clock: u64,
    pushed: u64,
    size: usize,
}

#[derive(Debug)]
struct Item<T> {
    lane: Lane,
    size: usize,
    value: T,
}

#[derive(Debug)]
struct Backlog {
    last_due: u64,
    size: usize,
}

impl<T> Default for FairQueue<T> {
    fn default() -> Self {
        Self { items: BTreeMap::new(), lanes: BTreeMap::new(), clock: 0, pushed: 0, size: 0 }
    }
}

impl<T> FairQueue<T> {
    /// Queues an item of `size` requests. It counts as at least one.
    pub fn push(&mut self, lane: Lane, size: usize, value: T) -> Place {
        let size = size.max(1);
        let backlog = self.lanes.entry(lane).or_insert(Backlog { last_due: self.clock, size: 0 });
        let cost = lane.priority.cost().saturating_mul(size as u64);
        backlog.last_due = backlog.last_due.saturating_add(cost);
        backlog.size = backlog.size.saturating_add(size);
        self.size = self.size.saturating_add(size);
        self.pushed = self.pushed.wrapping_add(1);
        let place = Place { due: backlog.last_due, number: self.pushed };
        self.items.insert(place, Item { lane, size, value });
        place
    }

    pub fn pop(&mut self) -> Option<T> {
        self.pop_if(|_| true)
    }

    /// Takes the next item, if it is wanted.
    pub fn pop_if(&mut self, is_wanted: impl FnOnce(&T) -> bool) -> Option<T> {
        let (&place, _) = self.items.first_key_value().filter(|(_, it)| is_wanted(&it.value))?;
        self.clock = place.due;
        self.remove(place)
    }

    pub fn remove(&mut self, place: Place) -> Option<T> {
        let Item { lane, size, value } = self.items.remove(&place)?;
        self.size = self.size.saturating_sub(size);
        if let Entry::Occupied(mut backlog) = self.lanes.entry(lane) {
            backlog.get_mut().size = backlog.get().size.saturating_sub(size);
            if backlog.get().size == 0 {
                backlog.remove();
            }
        }
        if self.items.is_empty() {
            self.clock = 0;
        }
        Some(value)
    }

    /// Removes the items that `picks` chooses, and returns them in order.
    pub fn remove_all(&mut self, mut picks: impl FnMut(&T) -> bool) -> Vec<T> {
        let picked = self.items.iter().filter(|(_, item)| picks(&item.value));
        let places: Vec<Place> = picked.map(|(place, _)| *place).collect();
        places.into_iter().filter_map(|place| self.remove(place)).collect()
    }

    /// The items, in the order in which they would leave.
    pub fn iter(&self) -> impl Iterator<Item = &T> + Clone {
        self.items.values().map(|item| &item.value)
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// The total size of the items.
    #[must_use]
    pub const fn size(&self) -> usize {
        self.size
    }

    /// The total size of a lane's items.
    #[must_use]
    pub fn size_of(&self, lane: Lane) -> usize {
        self.lanes.get(&lane).map_or(0, |backlog| backlog.size)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Priority;

    /// Keeps every lane's backlog at ten items, and counts the turns of each.
    fn turns(lanes: &[Lane], total: usize) -> Vec<usize> {
        let (mut queue, mut turns) = (FairQueue::default(), vec![0_usize; lanes.len()]);
        for at in (0..lanes.len()).flat_map(|at| [at; 10]) {
            queue.push(lanes[at], 1, at);
        }
        for _ in 0..total {
            let at = queue.pop().unwrap();
            turns[at] = turns[at].saturating_add(1);
            queue.push(lanes[at], 1, at);
        }
        turns
    }

    #[test]
    fn each_priority_gets_sixteen_times_the_turns_of_the_next_and_none_starves() {
        let lanes = Priority::ALL.map(|priority| Lane::new(priority, 1));
        assert_eq!(turns(&lanes, 69_905), [65_536, 4_096, 256, 16, 1]);
    }

    #[test]
    fn tenants_of_one_priority_take_turns() {
        let lanes = [1, 2, 3].map(|tenant| Lane::new(Priority::Bulk, tenant));
        assert_eq!(turns(&lanes, 300), [100; 3]);
    }

    #[test]
    fn a_newcomer_passes_a_backlog_and_each_lane_keeps_its_order() {
        let mut queue = FairQueue::default();
        let flood = Lane::new(Priority::Bulk, 1);
        let places = ["a", "b", "c", "d"].map(|name| queue.push(flood, 256, name));
        assert_eq!(queue.pop(), Some("a"));
        queue.push(flood, 1, "small, but late");
        queue.push(Lane::new(Priority::Bulk, 2), 1, "another tenant");
        queue.push(Lane::new(Priority::Merchant, 1), 1, "checkout");
        assert_eq!(queue.remove(places[2]), Some("c"));
        assert_eq!((queue.size(), queue.size_of(flood)), (515, 513));
        let order = Vec::from_iter(std::iter::from_fn(|| queue.pop()));
        assert_eq!(order, ["checkout", "another tenant", "b", "d", "small, but late"]);
        assert!(queue.lanes.is_empty());
    }
}
