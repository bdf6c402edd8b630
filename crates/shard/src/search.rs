//! The search for a shard's leader, after a cross-shard batch has failed.
//!
//! A node that is not the leader may answer with a hint. Hints alone are not enough: two nodes that
//! have left a group can point at each other for ever, and a group can move to nodes that this one
//! has never contacted. So hints are followed only for a few steps. Then the search tries the
//! likely replicas, then one other node, and repeats. That finds a new leader quickly, even among
//! many nodes that are long gone.
//!
//! Invariant: while batches keep failing, every node is tried repeatedly.

/// The most consecutive hints to follow. A former leader names its successor, which may have handed
/// over too.
const HINTS_MAX: u8 = 3;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Search {
    /// The last known leader, or the last hint.
    named: Option<u64>,
    /// The number of consecutive hints followed.
    words: u8,
    /// The number of likely nodes tried since the last other node.
    likely_asked: usize,
    /// The number of other nodes tried.
    others_asked: usize,
}

impl Search {
    /// The hinted node to try next, if any.
    pub(crate) fn named(&mut self) -> Option<u64> {
        let named = self.named.take().filter(|_| self.words < HINTS_MAX)?;
        self.words = self.words.saturating_add(1);
        Some(named)
    }

    /// The next node to try without a hint: each likely one in order, then one of the others. A
    /// node may be in both lists.
    pub(crate) fn in_turn(&mut self, likely: &[u64], others: &[u64]) -> Option<u64> {
        self.words = 0;
        if let Some(node) = likely.get(self.likely_asked) {
            self.likely_asked = self.likely_asked.saturating_add(1);
            return Some(*node);
        }
        self.likely_asked = 0;
        let Some(next) = self.others_asked.checked_rem(others.len()) else {
            return likely.first().copied();
        };
        self.others_asked = self.others_asked.wrapping_add(1);
        others.get(next).copied()
    }

    /// Records that the node that was tried is the leader.
    pub(crate) fn found(&mut self, leader: u64) {
        *self = Self { named: Some(leader), ..Self::default() };
    }

    /// Records that the node that was tried is not the leader, with its hint if it gave one.
    pub(crate) fn missed(&mut self, named: Option<u64>) {
        self.named = named;
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    impl Search {
        fn next(&mut self, likely: &[u64], others: &[u64]) -> Option<u64> {
            self.named().or_else(|| self.in_turn(likely, others))
        }
    }

    #[test]
    fn a_leader_that_was_found_is_written_to_until_it_leads_no_more() {
        let mut search = Search::default();
        assert_eq!(search.next(&[4], &[1, 2]), Some(4), "the likeliest first");
        search.missed(Some(9));
        assert_eq!(search.next(&[4], &[1, 2]), Some(9), "a hint is followed");
        for _ in 0..20 {
            search.found(9);
            assert_eq!(search.next(&[4], &[1, 2]), Some(9));
        }
        search.missed(None);
        assert_eq!(search.next(&[4], &[1, 2]), Some(4), "from the beginning");
        assert_eq!(Search::default().next(&[], &[]), None);
    }

    /// After a leader dies, its followers have no hint until a new one is elected.
    #[test]
    fn a_new_leader_is_found_soon_however_many_nodes_there_have_ever_been() {
        let (keepers, all): ([u64; 3], Vec<u64>) = ([41, 42, 43], (1..=43).collect());
        for batches_before in 0..100 {
            let mut search = Search::default();
            search.found(41);
            for _ in 0..batches_before {
                search.next(&keepers, &all);
                search.missed(None);
            }
            let asked = (1..).find(|_| {
                let node = search.next(&keepers, &all);
                search.missed((node == Some(42)).then_some(43));
                node == Some(43)
            });
            assert!(asked <= Some(4), "{asked:?} batches, after {batches_before}");
        }
    }

    /// Nodes 1 to 3 have left the group, and point at each other or give no hint.
    #[test]
    fn every_node_is_tried_repeatedly_whatever_the_hints() {
        for nodes in 4..=9_u64 {
            for says in [[2, 1, 1], [2, 3, 1], [3, 3, 2], [1, 1, 1], [0, 0, 0], [0, 3, 2]] {
                let all: Vec<u64> = (1..=nodes).collect();
                let likely = [1, 2, 3];
                let mut search = Search::default();
                for round in 0..5 {
                    let mut asked = BTreeSet::new();
                    for _ in 0..all.len() * (likely.len() + 1) * (usize::from(HINTS_MAX) + 1) {
                        let node = search.next(&likely, &all).unwrap();
                        asked.insert(node);
                        let named = says.get(usize::try_from(node).unwrap() - 1).copied();
                        search.missed(named.filter(|named| *named > 0));
                    }
                    assert_eq!(asked, (1..=nodes).collect(), "round {round}, {says:?}");
                }
            }
        }
    }
}
