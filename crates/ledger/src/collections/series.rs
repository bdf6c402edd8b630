//! Sorted rows under many keys, for rows that nearly always arrive in order.
//!
//! In one tree of all rows, each insertion waits for memory at every level. Here all rows are
//! appended to one list, and each key has a *run* of row numbers. A row that comes late goes into a
//! tree instead, so no insertion moves other rows.

use std::collections::btree_map::{BTreeMap, Range};
use std::hash::Hash;
use std::iter::from_fn;

use smallvec::SmallVec;

use crate::collections::by_id::{Ranked, sorted_numbers};
use crate::collections::index::{Index, Place};
use crate::collections::list::List;
use crate::collections::prefetch::{Depth, prefetch};

#[derive(Clone, Debug)]
struct Run<K, P> {
    key: K,
    /// The position of its last row, so that an insertion need not load that row.
    last: P,
    /// Most keys have few rows, and need no allocation.
    numbers: SmallVec<u32, 4>,
}

/// A map from a key and a position to a value.
#[derive(Clone, Debug)]
pub(crate) struct Series<K, P, V> {
    rows: List<(P, V)>,
    runs: List<Run<K, P>>,
    index: Index,
    /// Rows that arrived out of order. Each sorts before the last row of its key's run.
    late: BTreeMap<(K, P), V>,
}

impl<K: Ranked + Hash, P: Copy + Ord, V> Series<K, P, V> {
    pub(crate) fn new() -> Self {
        Self { rows: List::new(), runs: List::new(), index: Index::new(0), late: BTreeMap::new() }
    }

    pub(crate) fn len(&self) -> usize {
        self.rows.len().saturating_add(self.late.len())
    }

    pub(crate) const fn keys_len(&self) -> usize {
        self.runs.len()
    }

    /// Approximate memory use, excluding what the values point to. The runs, the index and the
    /// tree are assumed to be half full.
    pub(crate) fn bytes(&self) -> usize {
        let parts = [
            (self.rows.len(), size_of::<(P, V, [u32; 2])>()),
            (self.runs.len(), size_of::<(Run<K, P>, [u64; 2])>()),
            (self.late.len(), size_of::<[(K, P, V); 2]>()),
        ];
        parts.into_iter().map(|(count, each)| count.saturating_mul(each)).sum()
    }

    pub(crate) fn insert(&mut self, key: K, position: P, value: V) {
        let is_it = |run| self.runs.get(run as usize).is_some_and(|run| run.key == key);
        let found = self.index.find_or_insert(Place::of(&key), is_it, narrow(self.runs.len()));
        let Some(number) = found else {
            let numbers = SmallVec::inline([narrow(self.rows.push((position, value)))]);
            self.runs.push(Run { key, last: position, numbers });
            return;
        };
        let Run { last, numbers, .. } = self.runs.get_mut(number as usize).expect("it was found");
        if *last < position {
            *last = position;
            return numbers.push(narrow(self.rows.push((position, value))));
        }
        let next = numbers.get(count_before(&self.rows, numbers, |at| at < position));
        match next.and_then(|next| self.rows.get_mut(*next as usize)) {
            Some((at, old)) if *at == position => *old = value,
            _ => drop(self.late.insert((key, position), value)),
        }
    }

    fn numbers(&self, key: &K) -> &[u32] {
        let run = |run| self.runs.get(run as usize).filter(|run| run.key == *key);
        self.index.find_map(Place::of(key), run).map_or(&[], |run| &run.numbers)
    }

    /// Prepares an insertion.
    #[inline(always)]
    pub(crate) fn prefetch(&self, key: Place, depth: Depth) {
        let run = || self.index.find(key, |_| true).and_then(|run| self.runs.get(run as usize));
        match depth {
            Depth::Slot => self.index.prefetch(&[key]),
            Depth::Row => run().into_iter().for_each(|run| prefetch(run)),
            Depth::Behind => run().iter().for_each(|run| prefetch(run.numbers.as_ptr_range().end)),
        }
    }

    pub(crate) fn last(&self, key: &K) -> Option<&V> {
        self.numbers(key).last().map(|number| &row(&self.rows, *number).1)
    }

    /// A key's rows from one position to another, both included, in order.
    pub(crate) fn range(&self, key: K, first: P, last: P) -> Rows<'_, K, P, V> {
        let (rows, run) = (&self.rows, self.numbers(&key));
        if run.is_empty() || first > last {
            return Rows { rows, run: &[], late: Range::default() };
        }
        let inside =
            count_before(rows, run, |at| at < first)..count_before(rows, run, |at| at <= last);
        let late = self.late.range((key, first)..=(key, last));
        Rows { rows, run: run.get(inside).unwrap_or_default(), late }
    }

    /// The rows of several series, by key and position.
    pub(crate) fn sorted<'a>(all: impl Iterator<Item = &'a Self>) -> Vec<(&'a K, &'a P, &'a V)> {
        let (mut rows, mut is_sorted) = (Vec::new(), true);
        for series in all {
            is_sorted &= rows.is_empty();
            series.append_sorted(&mut rows);
        }
        if !is_sorted {
            // A stable sort only merges the parts, which are in order already.
            rows.sort_by_key(|&(key, at, _)| (key, at));
        }
        rows
    }

    fn append_sorted<'a>(&'a self, rows: &mut Vec<(&'a K, &'a P, &'a V)>) {
        let keys = self.runs.iter().map(|run| run.key);
        let order = sorted_numbers(keys, self.runs.len(), |number| row(&self.runs, number).key);
        rows.reserve(self.len());
        let mut late = self.late.iter().peekable();
        for Run { key, numbers, .. } in order.map(|number| row(&self.runs, number)) {
            let first = rows.len();
            for number in numbers {
                let (at, value) = row(&self.rows, *number);
                rows.push((key, at, value));
            }
            if self.late.is_empty() {
                continue;
            }
            let own = from_fn(|| late.next_if(|((of, _), _)| of == key));
            rows.extend(own.map(|((_, at), value)| (key, at, value)));
            if let Some(own) = rows.get_mut(first..).filter(|own| own.len() > numbers.len()) {
                own.sort_by_key(|&(_, at, _)| at);
            }
        }
    }
}

fn narrow(number: usize) -> u32 {
    number.try_into().expect("a chunk is far below 2^32 rows")
}

#[inline(always)]
fn row<T>(rows: &List<T>, number: u32) -> &T {
    rows.get(number as usize).expect("a run names only its list's rows")
}

/// Like [`slice::partition_point`]. It starts at the end, where the answer usually is.
fn count_before<P: Copy, V>(
    rows: &List<(P, V)>,
    run: &[u32],
    is_before: impl Fn(P) -> bool,
) -> usize {
    let is_before = |number: &u32| is_before(row(rows, *number).0);
    let mut starts = (1..8).map_while(|step| run.len().checked_sub(8_usize.pow(step)));
    let start = starts.find(|start| run.get(*start).is_some_and(is_before)).unwrap_or(0);
    start.saturating_add(run.get(start..).unwrap_or_default().partition_point(is_before))
}

/// Merges a key's run with its late rows.
pub(crate) struct Rows<'a, K, P, V> {
    rows: &'a List<(P, V)>,
    run: &'a [u32],
    late: Range<'a, (K, P), V>,
}

impl<'a, K, P: Copy + Ord, V> Iterator for Rows<'a, K, P, V> {
    type Item = (P, &'a V);

    fn next(&mut self) -> Option<Self::Item> {
        let late = self.late.clone().next();
        match self.run.first().map(|number| row(self.rows, *number)) {
            Some((at, value)) if late.is_none_or(|((_, late), _)| at < late) => {
                self.run.split_off_first().map(|_| (*at, value))
            }
            _ => self.late.next().map(|((_, at), value)| (*at, value)),
        }
    }
}

impl<K, P: Copy + Ord, V> DoubleEndedIterator for Rows<'_, K, P, V> {
    fn next_back(&mut self) -> Option<Self::Item> {
        let late = self.late.clone().next_back();
        match self.run.last().map(|number| row(self.rows, *number)) {
            Some((at, value)) if late.is_none_or(|((_, late), _)| at > late) => {
                self.run.split_off_last().map(|_| (*at, value))
            }
            _ => self.late.next_back().map(|((_, at), value)| (*at, value)),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_long_run_is_searched_at_every_distance_from_its_end() {
        let mut series = Series::new();
        for at in (0..5_000_u32).step_by(2).chain(0..5_000) {
            series.insert(0_u8, at, at);
        }
        assert_eq!(series.len(), 5_000);
        assert!((0..5_000).all(|at| series.range(0, at, at).eq([(at, &at)])));
    }

    proptest! {
        #[test]
        fn it_answers_as_one_tree_would(
            rows in prop::collection::vec((0..3_u8, 0..30_u8, any::<u16>()), 0..60),
            (key, first, last) in (0..4_u8, 0..30_u8, 0..30_u8),
        ) {
            let (mut series, mut tree) = (Series::new(), BTreeMap::new());
            for (key, at, value) in rows {
                series.insert(key, at, value);
                tree.insert((key, at), value);
            }
            let all: Vec<_> = tree.iter().map(|((key, at), value)| (key, at, value)).collect();
            prop_assert_eq!(series.len(), all.len());
            prop_assert_eq!(&Series::sorted([&series].into_iter()), &all);
            let own = || all.iter().filter(|row| *row.0 == key).map(|row| (*row.1, row.2));
            prop_assert_eq!(series.last(&key), own().next_back().map(|row| row.1));
            let inside = || own().filter(|row| (first..=last).contains(&row.0));
            prop_assert!(series.range(key, first, last).eq(inside()));
            prop_assert!(series.range(key, first, last).rev().eq(inside().rev()));
        }
    }
}
