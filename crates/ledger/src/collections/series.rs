//! Sorted rows under many keys, for rows that nearly always arrive in order.
//!
//! In one tree of all rows, each insertion waits for memory at every level. Here it is one look-up and a push. A row that comes late
//! goes into a tree instead, so no insertion moves other rows.

use std::collections::btree_map::{BTreeMap, Range};
use std::hash::Hash;

use hashbrown::HashMap;

use crate::hash::Fixed;

type Run<P, V> = (P, Vec<(P, V)>);

/// A map from a key and a position to a value.
#[derive(Clone, Debug)]
pub(crate) struct Series<K, P, V> {
    /// Each run is stored with the position of its last row, so that an insertion need not load
    /// that row.
    runs: HashMap<K, Run<P, V>, Fixed>,
    /// Rows that arrived out of order. Each sorts before the last row of its key's run.
    late: BTreeMap<(K, P), V>,
    len: usize,
}

impl<K: Copy + Ord + Hash, P: Copy + Ord, V> Series<K, P, V> {
    pub(crate) const fn new() -> Self {
        Self { runs: HashMap::with_hasher(Fixed), late: BTreeMap::new(), len: 0 }
    }

    pub(crate) const fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn keys_len(&self) -> usize {
        self.runs.len()
    }

    /// Approximate memory use, excluding what the values point to. Runs are assumed to be half
    /// full.
    pub(crate) fn bytes(&self) -> usize {
        let keys = self.runs.capacity().saturating_mul(size_of::<(K, P, Vec<V>)>());
        keys.saturating_add(self.len.saturating_mul(size_of::<[(P, V); 2]>()))
    }

    pub(crate) fn insert(&mut self, key: K, position: P, value: V) {
        // Most keys never get a second row.
        let (last, run) = self.runs.entry(key).or_insert_with(|| (position, Vec::with_capacity(1)));
        if run.is_empty() || *last < position {
            *last = position;
            run.push((position, value));
        } else if let Ok(found) = run.binary_search_by_key(&position, |(at, _)| *at) {
            *run.get_mut(found).expect("it was found") = (position, value);
            return;
        } else if self.late.insert((key, position), value).is_some() {
            return;
        }
        self.len = self.len.saturating_add(1);
    }

    pub(crate) fn last(&self, key: &K) -> Option<&V> {
        self.runs.get(key)?.1.last().map(|(_, value)| value)
    }

    /// A key's rows from one position to another, both included, in order.
    pub(crate) fn range(&self, key: K, first: P, last: P) -> Rows<'_, K, P, V> {
        let Some((_, run)) = self.runs.get(&key).filter(|_| first <= last) else {
            return Rows { run: &[], late: Range::default() };
        };
        let inside =
            run.partition_point(|(at, _)| *at < first)..run.partition_point(|(at, _)| *at <= last);
        Rows {
            run: run.get(inside).unwrap_or_default(),
            late: self.late.range((key, first)..=(key, last)),
        }
    }

    /// The rows of several series, by key and position.
    pub(crate) fn sorted<'a>(all: impl Iterator<Item = &'a Self>) -> Vec<(&'a K, &'a P, &'a V)> {
        let (mut rows, mut is_sorted) = (Vec::new(), true);
        for series in all {
            is_sorted &= rows.is_empty() && series.late.is_empty();
            let mut runs: Vec<_> = series.runs.iter().collect();
            runs.sort_unstable_by_key(|(key, _)| *key);
            rows.reserve(series.len);
            for (key, (_, run)) in runs {
                rows.extend(run.iter().map(|(at, value)| (key, at, value)));
            }
            rows.extend(series.late.iter().map(|((key, at), value)| (key, at, value)));
        }
        if !is_sorted {
            // A stable sort only merges the parts, which are in order already.
            rows.sort_by_key(|&(key, at, _)| (key, at));
        }
        rows
    }
}

/// Merges a key's run with its late rows.
pub(crate) struct Rows<'a, K, P, V> {
    run: &'a [(P, V)],
    late: Range<'a, (K, P), V>,
}

impl<'a, K, P: Copy + Ord, V> Iterator for Rows<'a, K, P, V> {
    type Item = (P, &'a V);

    fn next(&mut self) -> Option<Self::Item> {
        let late = self.late.clone().next();
        if self.run.first().is_some_and(|(at, _)| late.is_none_or(|((_, late), _)| at < late)) {
            self.run.split_off_first().map(|(at, value)| (*at, value))
        } else {
            self.late.next().map(|((_, at), value)| (*at, value))
        }
    }
}

impl<K, P: Copy + Ord, V> DoubleEndedIterator for Rows<'_, K, P, V> {
    fn next_back(&mut self) -> Option<Self::Item> {
        let late = self.late.clone().next_back();
        if self.run.last().is_some_and(|(at, _)| late.is_none_or(|((_, late), _)| at > late)) {
            self.run.split_off_last().map(|(at, value)| (*at, value))
        } else {
            self.late.next_back().map(|((_, at), value)| (*at, value))
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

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
