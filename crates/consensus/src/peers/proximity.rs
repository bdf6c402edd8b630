//! Divides peers into *near* and *far*, so that a node's idle traffic depends on its groups and
//! hardly on the size of the cluster.
//!
//! | | Near | Far |
//! | --- | --- | --- |
//! | Lanes | All four | Control and cross-shard |
//! | Probes of a silent lane | Often | Seldom |
//! | Heartbeats | Five a second | Just often enough for the peer's clock to count |
//! | Promises in a heartbeat | All that the sender knows | Those of the sender's own groups |
//!
//! Peers that share a group are near. So are a few others, which remember a group's promises if all
//! its nodes restart at once. Every node still samples every clock, and learns of every split and
//! merge.

use std::collections::BTreeSet;

use openraft::async_runtime::WatchReceiver;

use crate::peers::responder::Responder;
use crate::transport::Peers;

/// With at most this many peers there is little to save, and all are near.
const ALL_NEAR_MAX: usize = 8;

/// The number of near peers that share no group with this node. One of them may be down.
const OUTSIDE_WITNESSES: usize = 2;

/// Marks each link as near or far.
pub(crate) fn update(responder: &Responder, peers: &Peers) {
    let mut partners = peers.roster.partners();
    // Raft uses a membership before it is committed, and so before the roster has it.
    for group in responder.hosts() {
        let metrics = group.raft.server_metrics();
        partners.extend(metrics.borrow_watched().membership_config.nodes().map(|(node, _)| *node));
    }
    let all = peers.roster.peers();
    let near = near(peers.roster.node, &all, &partners);
    for peer in all {
        peers.link(peer).set_near(near.contains(&peer));
    }
}

/// The near peers. The outside witnesses are the next nodes by id, which spreads that role evenly.
fn near(own: u64, peers: &[u64], partners: &BTreeSet<u64>) -> BTreeSet<u64> {
    if peers.len() <= ALL_NEAR_MAX {
        return peers.iter().copied().collect();
    }
    let (inside, mut outside): (Vec<u64>, Vec<u64>) =
        peers.iter().copied().partition(|peer| partners.contains(peer));
    outside.sort_by_key(|peer| peer.wrapping_sub(own));
    outside.into_iter().take(OUTSIDE_WITNESSES).chain(inside).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn in_a_large_cluster_only_partners_and_two_witnesses_are_near() {
        let of = |own: u64, nodes: u64, partners: [u64; 3]| {
            let peers: Vec<u64> = (1..=nodes).filter(|node| *node != own).collect();
            Vec::from_iter(near(own, &peers, &BTreeSet::from(partners)))
        };
        assert_eq!(of(1, 9, [1, 2, 3]), [2, 3, 4, 5, 6, 7, 8, 9]);
        assert_eq!(of(1, 128, [1, 2, 70]), [2, 3, 4, 70]);
        assert_eq!(of(127, 128, [1, 9, 127]), [1, 2, 9, 128]);
    }
}
