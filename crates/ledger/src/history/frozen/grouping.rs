//! Groups millions of records by owner. Only their numbers are reordered, and the records stay in
//! place.
//!
//! Few groups use a counting sort in two passes. Many groups use a comparison sort.

use std::hash::{Hash, Hasher};
use std::ops::Range;
use std::sync::Arc;

use hashbrown::HashMap;

use crate::collections::by_id::{Ranked, sorted_numbers};
use crate::hash::Fixed;
use crate::history::journal::LinePlace;
use crate::history::recent::Chunk;
use crate::model::id::{AccountId, TenantId};

/// With more groups, the counting table exceeds the CPU caches and a comparison sort is faster.
const GROUPS_MAX: usize = 1 << 17;

/// Room for this many groups saves the small tables on the way, and still fits the CPU cache.
const GROUPS_EXPECTED: usize = 1 << 12;

/// The number of records gathered and packed at a time.
pub(super) const PAGE_RECORDS: usize = 256;

/// A 128-bit id as two words. A `u128` is aligned to 16 bytes, which would make the containing
/// struct a third larger.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Halves([u64; 2]);

impl Halves {
    #[inline]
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

impl Ranked for (TenantId, Halves) {
    #[inline]
    fn rank(self) -> u128 {
        u128::from(self.0.0) << (u128::BITS - u32::BITS) | self.1.whole() >> u32::BITS
    }
}

/// The record numbers, sorted by group and ascending within each. `records` yields at most `len` of
/// them in ascending order, and may be called twice.
pub(super) fn by_group<G, I>(len: usize, records: impl Fn() -> I) -> Vec<u32>
where
    G: Ranked + Hash,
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
    G: Ranked + Hash,
{
    let mut groups: HashMap<G, u32, Fixed> =
        HashMap::with_capacity_and_hasher(len.min(GROUPS_EXPECTED), Fixed);
    let (mut names, mut sizes) = (Vec::with_capacity(len.min(GROUPS_EXPECTED)), Vec::<u32>::new());
    let mut members: Vec<[u32; 2]> = Vec::with_capacity(len);
    records.try_for_each(|(group, number)| {
        let group = *groups.entry(group).or_insert_with(|| {
            names.push(group);
            sizes.push(0);
            u32::try_from(sizes.len()).expect("groups have a bound").wrapping_sub(1)
        });
        let size = sizes.get_mut(group as usize).expect("it was pushed");
        *size = size.saturating_add(1);
        members.push([group, number]);
        (sizes.len() <= GROUPS_MAX).then_some(())
    })?;
    Some(placed(&names, sizes, members.into_iter()))
}

/// The lines of consecutive chunks, by account and then in log order. A line's number is twice its
/// row's, plus one for a credit. Each line links to its account's previous line, so no account is
/// looked up.
pub(super) fn lines_by_account(chunks: &[Arc<Chunk>]) -> Vec<u32> {
    let first_row = chunks.first().map_or(0, |chunk| chunk.first_row);
    let rows: usize = chunks.iter().map(|chunk| chunk.rows.len()).sum();
    let mut accounts: Vec<AccountId> = Vec::with_capacity(rows.min(GROUPS_EXPECTED));
    let mut sizes: Vec<u32> = Vec::with_capacity(accounts.capacity());
    let mut group_of: Vec<u32> = Vec::with_capacity(rows.saturating_mul(2));
    for segment in chunks.iter().flat_map(|chunk| chunk.rows.segments()) {
        for row in segment {
            let mut add = |account: &AccountId, before: LinePlace| {
                let known = before.number_from(first_row).and_then(|line| group_of.get(line));
                if let Some(&group) = known {
                    let size = sizes.get_mut(group as usize).expect("it was pushed");
                    *size = size.wrapping_add(1);
                    group_of.push(group);
                } else {
                    group_of.push(sizes.len().try_into().expect("a chunk is far below 2^32 rows"));
                    accounts.push(*account);
                    sizes.push(1);
                }
            };
            add(&row.debit, row.debit_before);
            add(&row.credit, row.credit_before);
        }
    }
    let line = |(line, group)| [group, u32::try_from(line).unwrap_or(u32::MAX)];
    placed(&accounts, sizes, group_of.into_iter().enumerate().map(line))
}

/// The placement pass of the counting sort. Each member is a group and a record number.
fn placed<G: Ranked>(
    names: &[G],
    sizes: Vec<u32>,
    members: impl ExactSizeIterator<Item = [u32; 2]>,
) -> Vec<u32> {
    let name = |group: u32| *names.get(group as usize).expect("each has its name");
    // Turn each group's size into the position of its next record.
    let (mut places, mut end) = (sizes, 0_u32);
    for group in sorted_numbers(names.iter().copied(), names.len(), name) {
        let place = places.get_mut(group as usize).expect("each has its size");
        (*place, end) = (end, end.saturating_add(*place));
    }
    let mut numbers = vec![0; members.len()];
    for [group, number] in members {
        let place = places.get_mut(group as usize).expect("each has its place");
        *numbers.get_mut(*place as usize).expect("there is room for each") = number;
        *place = place.wrapping_add(1);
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
            let records = || ids.iter().map(|id| (TenantId(1), Halves::of(*id))).zip(0..);
            let mut expected: Vec<u32> = (0..).take(ids.len()).collect();
            expected.sort_by_key(|number| ids[*number as usize]);
            prop_assert_eq!(&counted(0, records()).unwrap(), &expected);
            prop_assert_eq!(sorted(0, records()), expected);
        }
    }

    #[test]
    fn too_many_groups_are_sorted() {
        let records = || (0..=GROUPS_MAX as u128).rev().map(AccountId::from_u128).zip(0..);
        assert_eq!(counted(0, records()), None);
        assert!(
            by_group(0, records).into_iter().eq((0..=u32::try_from(GROUPS_MAX).unwrap()).rev())
        );
    }
}
