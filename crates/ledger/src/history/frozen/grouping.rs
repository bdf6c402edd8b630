//! Groups millions of records by owner. Only their numbers are reordered, and the records stay in
//! place.
//!
//! Few groups use a counting sort in two passes. Many groups use a comparison sort.

use std::hash::{Hash, Hasher};
use std::ops::Range;
use std::sync::Arc;

use hashbrown::HashMap;

use crate::hash::Fixed;
use crate::history::recent::Chunk;

/// With more groups, the counting table exceeds the CPU caches and a comparison sort is faster.
const GROUPS_MAX: usize = 1 << 17;

/// The number of records gathered and packed at a time.
pub(super) const PAGE_RECORDS: usize = 256;

/// A 128-bit id as two words. A `u128` is aligned to 16 bytes, which would make the containing
/// struct a third larger.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Halves([u64; 2]);

impl Halves {
    pub(super) fn of(bits: u128) -> Self {
        let half = |bits: u128| u64::try_from(bits & u128::from(u64::MAX)).expect("64 bits fit");
        Self([half(bits), half(bits >> 64)])
    }

    fn whole(self) -> u128 {
        let Self([low, high]) = self;
        u128::from(high) << 64 | u128::from(low)
    }
}

impl Hash for Halves {
    /// An array would be hashed as bytes, after its length.
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u128(self.whole());
    }
}

impl Ord for Halves {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.whole().cmp(&other.whole())
    }
}

impl PartialOrd for Halves {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }

    /// Sorting calls this. Comparing whole numbers avoids an unpredictable branch.
    fn lt(&self, other: &Self) -> bool {
        self.whole() < other.whole()
    }
}

/// The record numbers, sorted by group and ascending within each. `records` yields at most `len` of
/// them in ascending order, and may be called twice.
pub(super) fn by_group<G, I>(len: usize, records: impl Fn() -> I) -> Vec<u32>
where
    G: Copy + Ord + Hash,
    I: Iterator<Item = (G, u32)>,
{
    counted(len, records()).unwrap_or_else(|| sorted(len, records()))
}

fn sorted<G: Copy + Ord>(len: usize, records: impl Iterator<Item = (G, u32)>) -> Vec<u32> {
    let mut named = Vec::with_capacity(len);
    records.for_each(|record| named.push(record));
    named.sort_unstable_by_key(|(group, _)| *group);
    let mut numbers = Vec::with_capacity(named.len());
    for group in named.chunk_by_mut(|(one, _), (other, _)| one == other) {
        group.sort_unstable_by_key(|(_, number)| *number);
        numbers.extend(group.iter().map(|(_, number)| *number));
    }
    numbers
}

/// `None` with more than [`GROUPS_MAX`] groups.
fn counted<G>(len: usize, mut records: impl Iterator<Item = (G, u32)>) -> Option<Vec<u32>>
where
    G: Copy + Ord + Hash,
{
    let mut groups: HashMap<G, u32, Fixed> = HashMap::with_hasher(Fixed);
    let mut sizes: Vec<u32> = Vec::new();
    let mut members: Vec<[u32; 2]> = Vec::with_capacity(len);
    records.try_for_each(|(group, number)| {
        let group = *groups.entry(group).or_insert_with(|| {
            sizes.push(0);
            u32::try_from(sizes.len()).expect("groups have a bound").wrapping_sub(1)
        });
        let size = sizes.get_mut(group as usize).expect("it was pushed");
        *size = size.saturating_add(1);
        members.push([group, number]);
        (sizes.len() <= GROUPS_MAX).then_some(())
    })?;
    Some(placed(groups.into_iter().collect(), sizes, members.into_iter()))
}

/// The lines of consecutive chunks, by account and then in log order. A line's number is twice its
/// row's, plus one for a credit. Each line links to its account's previous line, so no account is
/// looked up.
pub(super) fn lines_by_account(chunks: &[Arc<Chunk>]) -> Vec<u32> {
    let first_row = chunks.first().map_or(0, |chunk| chunk.first_row);
    let rows: usize = chunks.iter().map(|chunk| chunk.rows.len()).sum();
    let (mut groups, mut sizes) = (Vec::new(), Vec::<u32>::new());
    let mut group_of: Vec<u32> = Vec::with_capacity(rows.saturating_mul(2));
    chunks.iter().flat_map(|chunk| chunk.rows.iter()).for_each(|row| {
        for (account, before) in [(&row.debit, row.debit_before), (&row.credit, row.credit_before)]
        {
            let known = before.number_from(first_row).and_then(|line| group_of.get(line).copied());
            let group = known.unwrap_or_else(|| {
                let group = u32::try_from(sizes.len()).expect("a chunk is far below 2^32 rows");
                groups.push((Halves::of(account.to_u128()), group));
                sizes.push(0);
                group
            });
            let size = sizes.get_mut(group as usize).expect("it was pushed");
            *size = size.saturating_add(1);
            group_of.push(group);
        }
    });
    placed(groups, sizes, group_of.into_iter().zip(0..u32::MAX).map(Into::into))
}

/// The placement pass of the counting sort. Each member is a group and a record number.
fn placed<G: Copy + Ord>(
    mut groups: Vec<(G, u32)>,
    sizes: Vec<u32>,
    members: impl ExactSizeIterator<Item = [u32; 2]>,
) -> Vec<u32> {
    groups.sort_unstable_by_key(|(name, _)| *name);
    // Turn each group's size into the position of its next record.
    let (mut places, mut end) = (sizes, 0_u32);
    for (_, group) in groups {
        let place = places.get_mut(group as usize).expect("each has its size");
        (*place, end) = (end, end.saturating_add(*place));
    }
    let mut numbers = vec![0; members.len()];
    for [group, number] in members {
        let place = places.get_mut(group as usize).expect("each has its place");
        *numbers.get_mut(*place as usize).expect("there is room for each") = number;
        *place = place.saturating_add(1);
    }
    numbers
}

/// Divides `len` records into pages that fit the CPU cache.
pub(super) fn pages(len: usize) -> impl Iterator<Item = Range<usize>> {
    (0..len)
        .step_by(PAGE_RECORDS)
        .map(move |first| first..first.saturating_add(PAGE_RECORDS).min(len))
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn counting_and_sorting_agree(groups in vec((0..3_u128, 0..3_u128), 0..100)) {
            let ids: Vec<u128> = groups.into_iter().map(|(high, low)| high << 64 | low).collect();
            let records = || ids.iter().map(|id| Halves::of(*id)).zip(0..);
            let mut expected: Vec<u32> = (0..).take(ids.len()).collect();
            expected.sort_by_key(|number| ids[*number as usize]);
            prop_assert_eq!(&counted(0, records()).unwrap(), &expected);
            prop_assert_eq!(sorted(0, records()), expected);
        }
    }

    #[test]
    fn too_many_groups_are_sorted() {
        let records = || (0..=GROUPS_MAX).rev().zip(0..);
        assert_eq!(counted(0, records()), None);
        assert!(
            by_group(0, records).into_iter().eq((0..=u32::try_from(GROUPS_MAX).unwrap()).rev())
        );
    }
}
