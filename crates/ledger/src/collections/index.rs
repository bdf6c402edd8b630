//! A hash index from keys to row numbers, with eight bytes per slot for any key type.
//!
//! A slot holds only a 32-bit hash and a row number, and the caller compares the key in the row.
//! The index is split into parts that grow independently. Growing reads no rows, since there may be
//! ten million and they are not in the CPU cache.
//!
//! A part is a table with linear probing (Knuth, TAOCP vol. 3, §6.4, algorithms L and R). So a
//! key's slot is known without reading memory, and [`Index::prefetch`] can load it. The standard
//! hash map touches two distant addresses per key and exposes neither.

use std::hash::{BuildHasher, Hash};

use crate::collections::prefetch::prefetch;
use crate::hash::Fixed;

/// Each part grows independently, so one resize moves about 1/64 of the slots. Their sizes differ,
/// so that they do not all resize at once.
const PARTS: usize = 64;

/// Up to this many rows, an index has a single part, which touches far fewer cache lines and pages.
const SMALL_ROWS_MAX: usize = 1 << 14;

/// The most rows for which space is preallocated: 12 MiB.
const EXPECTED_MAX: usize = 1 << 19;

/// Row numbers by the hashes of their keys.
#[derive(Clone, Debug)]
pub(crate) struct Index {
    /// Holds all rows while `parts` is empty.
    small: Part,
    parts: Vec<Part>,
}

/// The hash of a key.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Place {
    /// The low bits select the part, and the high bits the slot.
    hash: u32,
}

impl Place {
    #[inline]
    pub(crate) fn of(name: &impl Hash) -> Self {
        // Sequential keys must not get adjacent slots, which the hasher alone does not guarantee.
        let hash = Fixed.hash_one(name);
        let mixed = (hash ^ hash >> 32).wrapping_mul(GOLDEN);
        Self { hash: u32::try_from(mixed >> 32).expect("32 bits fit").max(1) }
    }

    const fn part(self) -> usize {
        self.hash as usize % PARTS
    }
}

/// 2^64 divided by the golden ratio: an odd multiplier with well-mixed bits.
const GOLDEN: u64 = 0x9e37_79b9_7f4a_7c15;

impl Default for Index {
    fn default() -> Self {
        Self::new(0)
    }
}

impl Index {
    /// Preallocates for `expected` rows, up to `EXPECTED_MAX`.
    pub(crate) fn new(expected: usize) -> Self {
        if expected < SMALL_ROWS_MAX {
            return Self { small: Part::with_slots(expected.saturating_mul(2)), parts: Vec::new() };
        }
        let scale = expected.min(EXPECTED_MAX).saturating_mul(2) / (PARTS * PARTS);
        let slots = (0..PARTS).map(|part| slots_min(part).saturating_mul(scale));
        Self { small: Part::with_slots(0), parts: slots.map(Part::with_slots).collect() }
    }

    /// An index of the size that it would have after inserting `rows` rows.
    pub(crate) fn grown_for(rows: usize) -> Self {
        if rows < SMALL_ROWS_MAX {
            return Self::new(rows);
        }
        let needed = (rows / PARTS / 5).saturating_mul(8);
        let slots = (0..PARTS).map(slots_min);
        let slots = slots.map(|min| min.saturating_mul(needed.div_ceil(min).next_power_of_two()));
        Self { small: Part::with_slots(0), parts: slots.map(Part::with_slots).collect() }
    }

    #[inline]
    pub(crate) fn prefetch(&self, places: &[Place]) {
        for place in places {
            let part = self.part(*place);
            // A probe reads a few consecutive slots.
            prefetch(part.slots.as_ptr().wrapping_add(part.home(place.hash)).cast::<[Slot; 4]>());
        }
    }

    /// The first row with this hash for which `is_it` is true.
    #[inline]
    pub(crate) fn find(&self, place: Place, is_it: impl Fn(u32) -> bool) -> Option<u32> {
        self.find_map(place, |row| is_it(row).then_some(row))
    }

    /// The first `Some` that `read` returns for a row with this hash.
    #[inline]
    pub(crate) fn find_map<T>(&self, place: Place, read: impl Fn(u32) -> Option<T>) -> Option<T> {
        self.part(place).find(place.hash, read).map(|(_, found)| found)
    }

    /// Adds a row. Its key must not be in the index.
    pub(crate) fn insert(&mut self, place: Place, row: u32) {
        self.find_or_insert(place, |_| false, row);
    }

    /// [`Self::find`], and if that finds nothing, [`Self::insert`] in the same probe.
    #[inline(always)]
    pub(crate) fn find_or_insert(
        &mut self,
        place: Place,
        is_it: impl Fn(u32) -> bool,
        new_row: u32,
    ) -> Option<u32> {
        if self.small.len >= SMALL_ROWS_MAX {
            self.divide();
        }
        let part = self.part_mut(place);
        if part.is_crowded() {
            part.grow(slots_min(place.part()));
        }
        let mut at = part.home(place.hash);
        loop {
            let slot = part.slots.get_mut(at).expect("a part has a free slot");
            let [hash, row] = *slot;
            if hash == 0 {
                *slot = [place.hash, new_row];
                part.len = part.len.wrapping_add(1);
                return None;
            }
            if hash == place.hash && is_it(row) {
                return Some(row);
            }
            at = part.after(at);
        }
    }

    #[cold]
    fn divide(&mut self) {
        let Self { small, .. } = std::mem::replace(self, Self::grown_for(self.small.len));
        for [hash, row] in small.slots.into_iter().filter(|slot| *slot != FREE) {
            self.insert(Place { hash }, row);
        }
    }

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

/// The minimum size of a non-empty part. The last part's is nearly twice the first's.
const fn slots_min(part: usize) -> usize {
    PARTS.saturating_add(part)
}

/// A key's hash, which is never zero, and its row.
type Slot = [u32; 2];

/// All zeros, so that untouched pages cost no memory.
const FREE: Slot = [0; 2];

/// Invariants: there is no free slot between an entry's home slot and its actual slot, and a
/// non-empty table has a free slot.
#[derive(Clone, Debug)]
struct Part {
    slots: Vec<Slot>,
    len: usize,
}

impl Part {
    fn with_slots(slots: usize) -> Self {
        Self { slots: vec![FREE; slots], len: 0 }
    }

    /// The matching slot's position, and the result of `read`.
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

    /// Frees a slot, and shifts back the entries that a probe could no longer reach.
    fn take_out(&mut self, mut gap: usize) {
        *self.slots.get_mut(gap).expect("it was found there") = FREE;
        self.len = self.len.saturating_sub(1);
        let mut at = self.after(gap);
        while let Some([hash, _]) = self.taken(at) {
            // Compares backward distances. One that wraps around the end is larger than any that
            // does not.
            if at.wrapping_sub(self.home(hash)) >= at.wrapping_sub(gap) {
                self.slots.swap(gap, at);
                gap = at;
            }
            at = self.after(at);
        }
    }

    /// At a load of 5/8, an unsuccessful probe reads four slots on average.
    const fn is_crowded(&self) -> bool {
        self.len >= (self.slots.len() / 8).saturating_mul(5)
    }

    /// Home slots increase with the hash, so both tables are traversed sequentially.
    #[cold]
    fn grow(&mut self, slots_min: usize) {
        let larger = Self::with_slots(self.slots.len().saturating_mul(2).max(slots_min));
        let before = std::mem::replace(self, larger);
        before.slots.into_iter().filter(|slot| *slot != FREE).for_each(|slot| self.put(slot));
    }

    /// The slot at which the probe for a hash starts.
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

        /// Uses one part, with many equal hashes and many that wrap around its end.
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
