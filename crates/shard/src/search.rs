//! The search for a shard's leader, when cross-shard batches to it go wrong.
//!
//! Whoever is asked may name somebody, and is believed; but two nodes that have left a group can name one another for ever,
//! and a group can have moved to nodes that nobody here has ever written to. So words are followed for a few steps, and then
//! the next node is asked: those that probably keep the group, then one of all others, and so on. A cluster may know many
//! nodes, most of them long gone; who has just been elected is found without asking them all.
//!
//! Invariant: as long as cross-shard batches go wrong, every node is asked again and again.

/// How often one word after the other is followed: a leader that handed over names its heir, who may have handed over too.
const WORDS_MAX: u8 = 3;

/// Where the search for one shard's leader stands.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Search {
    /// Who led when somebody last said so.
    named: Option<u64>,
    /// How many words were followed since a node was asked in its turn.
    words: u8,
    /// How many of the likely ones have been asked since one of the others was.
    likely_asked: usize,
    /// How many of the others have been asked.
    others_asked: usize,
}

impl Search {
    /// Whom words say to write to next, if any do.
    pub(crate) fn named(&mut self) -> Option<u64> {
        let named = self.named.take().filter(|_| self.words < WORDS_MAX)?;
        self.words = self.words.saturating_add(1);
        Some(named)
    }

    /// Whose turn it is else: of the likely ones, the likeliest first, or of all others. A node may stand among them twice.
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

    /// The node that was asked leads the shard.
    pub(crate) fn found(&mut self, leader: u64) {
        *self = Self { named: Some(leader), ..Self::default() };
    }

    /// It does not, and names somebody else, or nobody.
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
        assert_eq!(search.next(&[4], &[1, 2]), Some(9), "whoever is named is asked");
        for _ in 0..20 {
            search.found(9);
            assert_eq!(search.next(&[4], &[1, 2]), Some(9));
        }
        search.missed(None);
        assert_eq!(search.next(&[4], &[1, 2]), Some(4), "from the beginning");
        assert_eq!(Search::default().next(&[], &[]), None);
    }

    /// After a leader's death its followers know for a while of nobody; then one has been elected.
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
                search.missed(Some(43).filter(|_| node == Some(42)));
                node == Some(43)
            });
            assert!(asked <= Some(4), "{asked:?} letters, after {batches_before}");
        }
    }

    /// Nodes 1 to 3 have left the group and name one another, or nobody; it is kept by others now.
    #[test]
    fn whatever_is_said_everybody_is_asked_again_and_again() {
        for nodes in 4..=9_u64 {
            for says in [[2, 1, 1], [2, 3, 1], [3, 3, 2], [1, 1, 1], [0, 0, 0], [0, 3, 2]] {
                let all: Vec<u64> = (1..=nodes).collect();
                let likely = [1, 2, 3];
                let mut search = Search::default();
                for round in 0..5 {
                    let mut asked = BTreeSet::new();
                    for _ in 0..all.len() * (likely.len() + 1) * (usize::from(WORDS_MAX) + 1) {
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
