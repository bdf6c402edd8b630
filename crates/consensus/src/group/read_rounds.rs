//! Proves that a node was still the leader after a read began.
//!
//! openraft's own confirmation is not enough. In 0.10.0-alpha.37 it matches a pipelined
//! acknowledgement to its request by log id. So a late acknowledgement also counts for a later
//! request that ends at the same entry, although that request may never have arrived. A deposed
//! leader then confirms a stale read.
//!
//! The transport knows exactly which request a reply belongs to. It stamps each request with the
//! current round, and reports the stamp when a follower accepts the leader's term. This costs no
//! extra message.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::watch;

/// The leader term and the read round in which a request was sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Sent {
    pub(crate) term: u64,
    pub(crate) round: u64,
}

#[derive(Debug, Default)]
pub(crate) struct ReadRounds {
    round: AtomicU64,
    /// The newest request that each follower has acknowledged.
    acknowledged: watch::Sender<BTreeMap<u64, Sent>>,
}

impl ReadRounds {
    /// Begins a round. Only requests sent from now on count for it.
    pub(crate) fn begin(&self) -> u64 {
        self.round.fetch_add(1, Ordering::SeqCst).wrapping_add(1)
    }

    /// The stamp for a request that is about to be sent.
    pub(crate) fn stamp(&self, term: u64) -> Sent {
        Sent { term, round: self.round.load(Ordering::SeqCst) }
    }

    /// Records that a follower knew no later term when it answered a request.
    pub(crate) fn acknowledge(&self, follower: u64, sent: Sent) {
        self.acknowledged.send_if_modified(|newest| {
            let is_newer = newest.get(&follower) < Some(&sent);
            if is_newer {
                newest.insert(follower, sent);
            }
            is_newer
        });
    }

    /// Waits until a majority of each voter set has acknowledged a request of this term, sent in this round or later.
    pub(crate) async fn confirmed(&self, leader: u64, voter_sets: &[BTreeSet<u64>], since: Sent) {
        let has_quorum = |newest: &BTreeMap<u64, Sent>| {
            let counts = |sent: &Sent| sent.term == since.term && sent.round >= since.round;
            let agrees = |node: &&u64| **node == leader || newest.get(node).is_some_and(counts);
            voter_sets.iter().all(|voters| voters.iter().filter(agrees).count() > voters.len() / 2)
        };
        // It cannot fail: `self` holds the sender.
        drop(self.acknowledged.subscribe().wait_for(has_quorum).await);
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn a_round_needs_fresh_acknowledgements_from_a_majority_of_each_voter_set() {
        let rounds = ReadRounds::default();
        let before = rounds.stamp(4);
        let since = Sent { term: 4, round: rounds.begin() };
        let joint = [BTreeSet::from([1, 2, 3]), BTreeSet::from([1, 3, 4])];
        let is_confirmed = || rounds.confirmed(1, &joint, since).now_or_never().is_some();

        rounds.acknowledge(3, before);
        assert!(!is_confirmed(), "sent before the read");
        rounds.acknowledge(3, rounds.stamp(6));
        assert!(!is_confirmed(), "another term");
        rounds.acknowledge(2, rounds.stamp(4));
        assert!(!is_confirmed(), "one voter set only");
        rounds.acknowledge(4, rounds.stamp(4));
        rounds.acknowledge(4, before);
        assert!(is_confirmed());
    }
}
