//! Where a row is, by the hash of its name: eight bytes a slot, whatever the name.
//!
//! An index keeps of a name only what finds its row again, and the row says whether it is the one. It has many parts that each grow by
//! themselves, and a part that grows looks at no row: rows have long left the processor's caches, and there may be ten million.
//!
//! A part is a table with linear probing (Knuth, TAOCP vol. 3, §6.4, algorithms L and R). So a name's slot is known before anything is
//! read, and [`Index::prefetch`] brings it near. A library's table has two places for a name, far apart, and shows neither.

use std::hash::{BuildHasher, Hash};

use crate::collections::prefetch::prefetch;
use crate::hash::Fixed;

/// Parts of an index. Each grows by itself, so that no growth takes longer than a sixty-fourth of all; and they differ in size, so that
/// they do not all grow in the same moment.
const PARTS: usize = 64;

/// Up to so many rows an index has one part, which takes far fewer cache lines and pages.
const SMALL_ROWS_MAX: usize = 1 << 14;

/// Rows for which room is made beforehand at the most: as many take 12 MiB.
const EXPECTED_MAX: usize = 1 << 19;

/// Rows by the hashes of their names.
#[derive(Clone, Debug)]
pub(crate) struct Index {
    /// Has all rows while there are no `parts`.
    small: Part,
    parts: Vec<Part>,
}

/// A name, as far as an index knows it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Place {
    /// Its lowest bits name the part, and its highest the slot.
    hash: u32,
}

impl Place {
    /// The place of a name in any index.
    #[inline]
    pub(crate) fn of(name: &impl Hash) -> Self {
        // Names that count upwards must not become neighbours, and the tables' hasher alone does not promise that.
        let hash = Fixed.hash_one(name);
        let mixed = (hash ^ hash >> 32).wrapping_mul(GOLDEN);
        Self { hash: u32::try_from(mixed >> 32).expect("32 bits fit").max(1) }
    }

    const fn part(self) -> usize {
        self.hash as usize % PARTS
    }
}

/// Odd, with its bits well spread: 2^64 over the golden ratio.
const GOLDEN: u64 = 0x9e37_79b9_7f4a_7c15;

impl Default for Index {
    fn default() -> Self {
        Self::new(0)
    }
}

impl Index {
    /// With room for `expected` rows, as long as that is not too many.
    pub(crate) fn new(expected: usize) -> Self {
        if expected < SMALL_ROWS_MAX {
            return Self { small: Part::with_slots(expected.saturating_mul(2)), parts: Vec::new() };
        }
        let scale = expected.min(EXPECTED_MAX).saturating_mul(2) / (PARTS * PARTS);
        let slots = (0..PARTS).map(|part| slots_min(part).saturating_mul(scale));
        Self { small: Part::with_slots(0), parts: slots.map(Part::with_slots).collect() }
    }

    /// As large as it would grow with so many rows.
    pub(crate) fn grown_for(rows: usize) -> Self {
        if rows < SMALL_ROWS_MAX {
            return Self::new(rows);
        }
        let needed = (rows / PARTS / 5).saturating_mul(8);
        let slots = (0..PARTS).map(slots_min);
        let slots = slots.map(|min| min.saturating_mul(needed.div_ceil(min).next_power_of_two()));
        Self { small: Part::with_slots(0), parts: slots.map(Part::with_slots).collect() }
    }

    /// Starts loading the slots of some places.
    pub(crate) fn prefetch(&self, places: &[Place]) {
        for place in places {
            let part = self.part(*place);
            // A search reads a few slots.
            prefetch(part.slots.as_ptr().wrapping_add(part.home(place.hash)).cast::<[Slot; 4]>());
        }
    }

    /// The row at a place that is the right one.
    #[inline]
    pub(crate) fn find(&self, place: Place, is_it: impl Fn(u32) -> bool) -> Option<u32> {
        self.find_map(place, |row| is_it(row).then_some(row))
    }

    /// What `read` makes of the first row at a place of which it makes anything.
    #[inline]
    pub(crate) fn find_map<T>(&self, place: Place, read: impl Fn(u32) -> Option<T>) -> Option<T> {
        self.part(place).find(place.hash, read).map(|(_, found)| found)
    }

    /// Adds a row, whose name has none.
    pub(crate) fn insert(&mut self, place: Place, row: u32) {
        if self.small.len >= SMALL_ROWS_MAX {
            self.divide();
        }
        let part = self.part_mut(place);
        if part.is_crowded() {
            part.grow(slots_min(place.part()));
        }
        part.put([place.hash, row]);
    }

    #[cold]
    fn divide(&mut self) {
        let Self { small, .. } = std::mem::replace(self, Self::grown_for(self.small.len));
        for [hash, row] in small.slots.into_iter().filter(|slot| *slot != FREE) {
            self.insert(Place { hash }, row);
        }
    }

    /// Takes out a row.
    pub(crate) fn remove(&mut self, place: Place, row: u32) {
        let part = self.part_mut(place);
        if let Some((at, ())) = part.find(place.hash, |other| (other == row).then_some(())) {
            part.take_out(at);
        }
    }

    fn part(&self, place: Place) -> &Part {
        self.parts.get(place.part()).unwrap_or(&self.small)
    }

    fn part_mut(&mut self, place: Place) -> &mut Part {
        self.parts.get_mut(place.part()).unwrap_or(&mut self.small)
    }
}

/// Slots of a part that has any: the last one has nearly twice as many as the first.
const fn slots_min(part: usize) -> usize {
    PARTS.saturating_add(part)
}

/// A name's hash, which is never zero, and its row.
type Slot = [u32; 2];

/// All zeros, so that room that is never used costs no memory.
const FREE: Slot = [0; 2];

/// Invariant: no slot is free between a hash's home and where it stands; and some slot is free, if there are any.
#[derive(Clone, Debug)]
struct Part {
    slots: Vec<Slot>,
    len: usize,
}

impl Part {
    fn with_slots(slots: usize) -> Self {
        Self { slots: vec![FREE; slots], len: 0 }
    }

    /// The slot of a name, and what `read` has made of its row.
    #[inline]
    fn find<T>(&self, wanted: u32, read: impl Fn(u32) -> Option<T>) -> Option<(usize, T)> {
        let mut at = self.home(wanted);
        loop {
            let [hash, row] = self.taken(at)?;
            if hash == wanted
                && let Some(found) = read(row)
            {
                return Some((at, found));
            }
            at = self.after(at);
        }
    }

    fn put(&mut self, slot @ [hash, _]: Slot) {
        let mut at = self.home(hash);
        while self.taken(at).is_some() {
            at = self.after(at);
        }
        *self.slots.get_mut(at).expect("a part has a free slot") = slot;
        self.len = self.len.saturating_add(1);
    }

    /// Frees a slot, and moves up what a search would no longer reach.
    fn take_out(&mut self, mut gap: usize) {
        *self.slots.get_mut(gap).expect("it was found there") = FREE;
        self.len = self.len.saturating_sub(1);
        let mut at = self.after(gap);
        while let Some([hash, _]) = self.taken(at) {
            // How far back each lies; what lies around the end is farther than all that does not.
            if at.wrapping_sub(self.home(hash)) >= at.wrapping_sub(gap) {
                self.slots.swap(gap, at);
                gap = at;
            }
            at = self.after(at);
        }
    }

    /// At five eighths a search for what is not there reads four slots on average.
    const fn is_crowded(&self) -> bool {
        self.len >= (self.slots.len() / 8).saturating_mul(5)
    }

    /// Homes rise with hashes, so both tables are gone through from front to back.
    #[cold]
    fn grow(&mut self, slots_min: usize) {
        let larger = Self::with_slots(self.slots.len().saturating_mul(2).max(slots_min));
        let before = std::mem::replace(self, larger);
        before.slots.into_iter().filter(|slot| *slot != FREE).for_each(|slot| self.put(slot));
    }

    /// Where the search for a hash begins.
    fn home(&self, hash: u32) -> usize {
        let scaled = u64::from(hash).wrapping_mul(self.slots.len() as u64) >> 32;
        usize::try_from(scaled).expect("32 bits fit")
    }

    const fn after(&self, at: usize) -> usize {
        let next = at.wrapping_add(1);
        if next == self.slots.len() { 0 } else { next }
    }

    fn taken(&self, at: usize) -> Option<Slot> {
        self.slots.get(at).copied().filter(|[hash, _]| *hash != 0)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn rows_are_found_by_their_names_alone() {
        let name = |row: u32| row.wrapping_mul(7);
        let mut index = Index::new(10);
        (0..20_000).for_each(|row| index.insert(Place::of(&name(row)), row));
        let find =
            |index: &Index, wanted: u32| index.find(Place::of(&wanted), |row| name(row) == wanted);
        assert!((0..20_000).all(|row| find(&index, name(row)) == Some(row)));
        assert_eq!(find(&index, 3), None);
        index.remove(Place::of(&name(5)), 5);
        assert_eq!((find(&index, name(5)), find(&index, name(6))), (None, Some(6)));
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        /// All in one part, many with the same hash, many around the part's end.
        #[test]
        fn an_index_is_a_set_however_its_names_collide(
            hashes in vec(prop_oneof![1..4_u32, u32::MAX - 2.., 0xd000_0000_u32.., 1_u32..], 100),
            steps in vec(0..100_u32, 0..200),
        ) {
            let place = |row: u32| Place { hash: hashes[row as usize] };
            let (mut index, mut set) = (Index::default(), BTreeSet::new());
            for row in steps {
                if set.remove(&row) {
                    index.remove(place(row), row);
                } else {
                    index.insert(place(row), row);
                    set.insert(row);
                }
                let found = (0..100).filter_map(|row| index.find(place(row), |other| other == row));
                prop_assert_eq!(&found.collect::<BTreeSet<u32>>(), &set);
            }
        }
    }
}
