//! I3, at the end of a run: every cross-shard message was applied by its receiver, and every
//! payment is settled.
//!
//! A sender learns that its last messages were applied only from the next batch in the other
//! direction, so the check compares the two ledgers.

use super::View;
use crate::cluster::Cluster;

pub(super) fn are_empty(cluster: &Cluster) -> bool {
    left(cluster).is_empty()
}

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    left(view.cluster)
}

fn left(cluster: &Cluster) -> Vec<String> {
    let shards = cluster.plan.shards;
    let mut left = Vec::new();
    for peer in shards.groups() {
        let Some((_, there)) = cluster.replicas(peer).into_iter().next() else {
            left.push(format!("no node has shard {peer}"));
            continue;
        };
        for shard in shards.groups().filter(|shard| *shard != peer) {
            let applied = there.with_ledger(|ledger| ledger.inbox(shard));
            for (node, replica) in cluster.replicas(shard) {
                let (messages, unsettled) = replica.with_ledger(|ledger| {
                    (ledger.outbox(peer, applied).count(), ledger.unsettled(peer))
                });
                if messages > 0 || unsettled > 0 {
                    left.push(format!(
                        "I3: from shard {shard} to {peer}, on node {node}: {messages} messages not applied, {unsettled} payments not settled"
                    ));
                }
            }
        }
    }
    left
}
