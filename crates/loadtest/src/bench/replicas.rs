//! Checks that replicas at the same index have the same state (I15).
//!
//! Nodes compare their digests at every thousandth entry, and one that differs stops. This check
//! covers the entries after the last such comparison, which is all of them in a short run. A
//! replica that is still behind is skipped, because lag is not a violation.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use ledger::GroupId;
use wire::proto::cluster::ReplicaStatus;

use super::cluster::Cluster;
use super::status;
use crate::verify::Check;

/// The time allowed for replicas to reach the same index, and the polling interval.
const CATCH_UP_MAX: Duration = Duration::from_secs(3);
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// Replicas per shard in a cluster that the bench starts, if it has that many nodes.
const REPLICAS: usize = 3;

/// Waits until shard 0 has a leader, and all its replicas have applied what was committed when that leader was first seen.
pub(super) async fn caught_up(cluster: &Cluster) {
    let mut goal = None;
    loop {
        let mut said = Vec::new();
        for address in cluster.addresses().values() {
            said.extend(status::ask(address, &[0]).await.unwrap_or_default());
        }
        if let Some((_, leader)) = said.iter().find(|(_, status)| status.leads) {
            let goal = *goal.get_or_insert(leader.committed_index);
            let caught_up = said.iter().filter(|(_, status)| status.applied_index >= goal).count();
            if caught_up >= cluster.addresses().len().min(REPLICAS) {
                return;
            }
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

/// Compares the replicas of an idle cluster.
pub(super) async fn check(cluster: &Cluster, shards: u16) -> Check {
    let (shards, began) = ((0..shards).collect::<Vec<u16>>(), Instant::now());
    loop {
        let mut said = Vec::new();
        for address in cluster.addresses().values() {
            said.extend(status::ask(address, &shards).await.unwrap_or_default());
        }
        let (check, places) = compare(&said);
        // A replica may respond between two steps of an entry, with a digest that is ahead of its
        // index. So retry: a real difference persists.
        if (check.violations == 0 && places == shards.len()) || began.elapsed() > CATCH_UP_MAX {
            return check;
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

/// Compares each replica with the first one of its shard at the same index of the same group. Also
/// returns the number of distinct positions, over all shards.
fn compare(said: &[(u16, ReplicaStatus)]) -> (Check, usize) {
    let mut check = Check::of("replicas at the same entry have the same state");
    let mut firsts: BTreeMap<(u16, GroupId, u64), &ReplicaStatus> = BTreeMap::new();
    for (shard, status) in said {
        let (node, index) = (status.node_id, status.applied_index);
        let first = *firsts.entry((*shard, status::group(*shard, status), index)).or_insert(status);
        check.looked_at(u64::from(first.node_id != node));
        if first.digest != status.digest {
            check.broken(|| format!("shard {shard} at {index}: n{} and n{node}", first.node_id));
        }
    }
    (check, firsts.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Compares node 1, at index 7 of shard 0 with digest 1, with node 2 at the given position.
    /// Returns the facts, violations and positions.
    fn beside(shard: u16, applied_index: u64, digest: u8) -> (u64, u64, usize) {
        let status = |node_id: u64, applied_index: u64, digest: u8| ReplicaStatus {
            node_id,
            applied_index,
            digest: vec![digest; 16].into(),
            ..ReplicaStatus::default()
        };
        let said = [(0, status(1, 7, 1)), (shard, status(2, applied_index, digest))];
        let (check, places) = compare(&said);
        (check.facts, check.violations, places)
    }

    #[test]
    fn replicas_differ_only_at_the_same_entry_of_the_same_shard() {
        assert_eq!(beside(0, 7, 1), (1, 0, 1));
        assert_eq!(beside(0, 7, 2), (1, 1, 1));
        assert_eq!(beside(0, 6, 2), (0, 0, 2), "it is behind");
        assert_eq!(beside(1, 7, 2), (0, 0, 2), "another shard");
    }
}
