//! Detects diverged replicas by comparing their ledgers' digests at the same entry.
//!
//! A replica records its digest at every thousandth entry, and heartbeats carry the newest few. A
//! replica that differs from a majority of the voters has a bug or bad memory, and stops. If all
//! voters have reported and no majority agrees, the correct state is unknown, and the group refuses
//! writes.
//!
//! The replicas' hashes of each day's books are compared in the same way, except that writes go on without a majority: the ledgers
//! that decide them agree.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::peers::messages::DigestAt;

/// Entries between two comparisons. The cost is negligible, and under full load a difference is
/// found within a second.
const COMPARE_EVERY: u64 = 1_000;

/// The number of digests kept. A follower that lags by up to this many comparisons is still checked
/// when it catches up.
const KEPT_MAX: usize = 64;

/// Digests per heartbeat: twice the number of heartbeats between two comparisons under full load.
const TOLD_MAX: usize = 8;

/// Set in the index of a day's hash, whose other bits are the date. No log is that long.
pub(crate) const DAY: u64 = 1 << 63;

/// Days per heartbeat. Replicas reach a new day at different times.
const DAYS_TOLD: usize = 2;

pub(crate) fn is_compared(index: u64) -> bool {
    index.is_multiple_of(COMPARE_EVERY)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// No known digest puts this replica in a minority.
    Agreed,
    /// This replica differs from a majority after this entry.
    Alone { index: u64 },
    /// All voters have reported on this entry, and no majority agrees.
    NoMajority { index: u64 },
    /// This replica's hash of a day differs from a majority's.
    OtherBooks,
}

/// The recent digests of one group's replicas.
#[derive(Debug, Default)]
pub(crate) struct Digests {
    own: VecDeque<DigestAt>,
    /// Other nodes' digests, by index and node. Only the newest indexes are kept.
    theirs: BTreeMap<u64, BTreeMap<u64, u128>>,
}

impl Digests {
    pub(crate) fn note_own(&mut self, at: DigestAt) {
        if self.own.len() >= KEPT_MAX {
            self.own.pop_front();
        }
        self.own.push_back(at);
    }

    pub(crate) fn note(&mut self, node: u64, digests: &[DigestAt]) {
        for at in digests {
            self.theirs.entry(at.index).or_default().insert(node, at.digest);
        }
        while self.theirs.len() > KEPT_MAX {
            self.theirs.pop_first();
        }
    }

    pub(crate) fn newest(&self) -> Vec<DigestAt> {
        self.own.iter().rev().take(TOLD_MAX).copied().collect()
    }

    pub(crate) fn last(&self) -> Option<DigestAt> {
        self.own.back().copied()
    }

    pub(crate) fn verdict(&self, node: u64, voters: &BTreeSet<u64>) -> Verdict {
        self.verdicts(node, voters).next().unwrap_or(Verdict::Agreed)
    }

    /// The disagreements among the digests on which both this replica and a peer have reported.
    fn verdicts(&self, node: u64, voters: &BTreeSet<u64>) -> impl Iterator<Item = Verdict> {
        let majority = (voters.len() / 2).saturating_add(1);
        self.own.iter().filter_map(move |own| {
            let theirs = self.theirs.get(&own.index)?;
            let voices = theirs.iter().map(|(node, digest)| (*node, *digest));
            let voices =
                voices.chain([(node, own.digest)]).filter(|(node, _)| voters.contains(node));
            let mut counts = BTreeMap::<u128, usize>::new();
            let mut heard = 0_usize;
            for (_, digest) in voices {
                heard = heard.saturating_add(1);
                let count = counts.entry(digest).or_default();
                *count = count.saturating_add(1);
            }
            let winner = counts.into_iter().find(|(_, count)| *count >= majority);
            match winner.map(|(digest, _)| digest) {
                Some(digest) if digest != own.digest => Some(Verdict::Alone { index: own.index }),
                None if heard == voters.len() => Some(Verdict::NoMajority { index: own.index }),
                Some(_) | None => None,
            }
        })
    }
}

/// The digests of ledgers and the hashes of days, which share a list in a heartbeat.
#[derive(Debug, Default)]
pub(crate) struct Compared {
    pub(crate) ledgers: Digests,
    pub(crate) days: Digests,
}

impl Compared {
    pub(crate) fn note(&mut self, node: u64, all: &[DigestAt]) {
        for at in all {
            let kind = if at.index & DAY == 0 { &mut self.ledgers } else { &mut self.days };
            kind.note(node, &[*at]);
        }
    }

    pub(crate) fn newest(&self) -> Vec<DigestAt> {
        let mut all = self.ledgers.newest();
        all.extend(self.days.own.iter().rev().take(DAYS_TOLD));
        all
    }

    pub(crate) fn verdict(&self, node: u64, voters: &BTreeSet<u64>) -> Verdict {
        let verdict = self.ledgers.verdict(node, voters);
        let is_alone =
            || self.days.verdicts(node, voters).any(|it| matches!(it, Verdict::Alone { .. }));
        if verdict == Verdict::Agreed && is_alone() { Verdict::OtherBooks } else { verdict }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(own: u128, theirs: &[(u64, u128)], voters: &[u64]) -> Verdict {
        let mut digests = Digests::default();
        digests.note_own(DigestAt { index: 1_000, digest: 1 });
        digests.note_own(DigestAt { index: 2_000, digest: own });
        for (node, digest) in theirs {
            digests.note(*node, &[DigestAt { index: 2_000, digest: *digest }]);
        }
        digests.verdict(1, &voters.iter().copied().collect())
    }

    #[test]
    fn a_replica_that_differs_from_a_majority_is_detected() {
        let three = &[1, 2, 3];
        assert_eq!(check(7, &[], three), Verdict::Agreed);
        assert_eq!(
            check(7, &[(2, 8)], three),
            Verdict::Agreed,
            "one against one: wait for the third"
        );
        assert_eq!(check(7, &[(2, 7), (3, 8)], three), Verdict::Agreed);
        assert_eq!(check(7, &[(2, 8), (3, 8)], three), Verdict::Alone { index: 2_000 });
        assert_eq!(check(7, &[(2, 8), (3, 9)], three), Verdict::NoMajority { index: 2_000 });
        assert_eq!(check(7, &[(2, 8), (3, 8), (4, 9)], &[1, 2, 3, 4, 5]), Verdict::Agreed);
        assert_eq!(check(7, &[(4, 8), (5, 8)], three), Verdict::Agreed, "learners do not count");
        assert_eq!(
            check(7, &[(2, 8), (3, 8)], &[2, 3]),
            Verdict::Alone { index: 2_000 },
            "but listen"
        );
    }

    #[test]
    fn only_a_majority_against_its_hash_of_a_day_stops_a_replica() {
        let (mut compared, voters) = (Compared::default(), BTreeSet::from([1, 2, 3]));
        let mut day = |date: u64, [own, second, third]: [u128; 3]| {
            let at = |digest| DigestAt { index: DAY | date, digest };
            compared.days.note_own(at(own));
            compared.note(2, &[at(second)]);
            compared.note(3, &[at(third)]);
            compared.verdict(1, &voters)
        };
        assert_eq!(day(1, [7, 7, 8]), Verdict::Agreed);
        assert_eq!(day(2, [7, 8, 9]), Verdict::Agreed);
        assert_eq!(day(3, [7, 8, 8]), Verdict::OtherBooks);
    }

    #[test]
    fn memory_is_bounded() {
        let mut digests = Digests::default();
        for index in 0..1_000 {
            digests.note_own(DigestAt { index, digest: 0 });
            digests.note(2, &[DigestAt { index, digest: 0 }]);
        }
        assert_eq!((digests.own.len(), digests.theirs.len()), (KEPT_MAX, KEPT_MAX));
        assert_eq!(digests.newest().len(), TOLD_MAX);
        assert_eq!(digests.newest()[0].index, 999);
    }
}
