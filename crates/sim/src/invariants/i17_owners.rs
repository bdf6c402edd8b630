//! I17: a shard never has two owners. [`crate::owners`] checks every step of the run. At the end,
//! each shard has exactly one live group.

use super::View;
use crate::cluster::Cluster;

pub(super) fn are_settled(cluster: &Cluster) -> bool {
    unsettled(cluster).is_empty()
}

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let broken = view.cluster.owners.broken().into_iter().chain(unsettled(view.cluster));
    broken.map(|what| format!("I17: {what}")).collect()
}

fn unsettled(cluster: &Cluster) -> Vec<String> {
    let (groups, mut found) = (cluster.owners.current(), Vec::new());
    if !groups.iter().flat_map(|group| group.shards()).eq(cluster.plan.shards.groups()) {
        found.push(format!("the groups do not have each shard once: {groups:?}"));
    }
    for host in cluster.ids().into_iter().filter_map(|id| cluster.host(id)) {
        for status in host.node.groups().iter().map(|group| group.status()) {
            if status.is_sealed || status.is_settling || !groups.contains(&status.group) {
                found.push(format!("node {} is stuck in a regrouping: {status:?}", host.node.id()));
            }
        }
    }
    found
}
