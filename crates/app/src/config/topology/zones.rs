//! The zones of a topology, and whether they suffice.

use std::collections::BTreeMap;

use super::{NAME_MAX, Topology};

impl Topology {
    #[must_use]
    pub fn zones(&self) -> BTreeMap<u64, String> {
        self.nodes.iter().filter_map(|node| Some((node.id, node.zone.clone()?))).collect()
    }

    pub(super) fn wrong_zones(&self) -> Vec<String> {
        let mut wrong = Vec::new();
        let mut nodes_by_zone: BTreeMap<String, Vec<u64>> = BTreeMap::new();
        for (node, zone) in self.zones() {
            let is_plain = zone.bytes().all(|b| b.is_ascii_alphanumeric() || b"-_.".contains(&b));
            if !is_plain || !(1..=NAME_MAX).contains(&zone.len()) {
                wrong.push(format!(
                    "node {node}'s `zone` is {zone:?}; use 1 to {NAME_MAX} letters, digits, hyphens, underscores or dots"
                ));
            }
            nodes_by_zone.entry(zone).or_default().push(node);
        }
        let replicas = self.replication();
        let share = (replicas / 2).max(1);
        let unusable: usize =
            nodes_by_zone.values().map(|nodes| nodes.len().saturating_sub(share)).sum();
        if self.nodes.len().saturating_sub(unusable) < replicas {
            let zones = nodes_by_zone.into_keys().collect::<Vec<_>>().join(", ");
            wrong.push(format!(
                "too few zones ({zones}): one would hold a majority of a group's {replicas} replicas; \
                 add a node in another zone, or remove `zone` from the nodes"
            ));
        }
        wrong
    }
}
