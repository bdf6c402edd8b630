//! The zones of a topology, and whether they suffice.

use std::collections::{BTreeMap, BTreeSet};

use super::{NAME_MAX, Topology};

impl Topology {
    #[must_use]
    pub fn zones(&self) -> BTreeMap<u64, String> {
        self.nodes.iter().filter_map(|node| Some((node.id, node.zone.clone()?))).collect()
    }

    /// The nodes that a gateway in `zone` prefers for stale reads, each with its place in that order: its own zone, and then
    /// the leader zones, which are near the users. A gateway without a zone prefers none.
    #[must_use]
    pub fn distances(&self, zone: Option<&str>) -> BTreeMap<u64, usize> {
        let Some(own) = zone else { return BTreeMap::new() };
        let order = || std::iter::once(own).chain(self.leader_zones.iter().map(String::as_str));
        let place = |(node, zone): (u64, String)| Some((node, order().position(|it| it == zone)?));
        self.zones().into_iter().filter_map(place).collect()
    }

    /// If no node is in a zone: its name, and what to write instead.
    #[must_use]
    pub fn unknown_zone(&self, zone: &str) -> Option<String> {
        let known: BTreeSet<String> = self.zones().into_values().collect();
        if known.is_empty() {
            return Some(format!("{zone:?}, but no node has a zone; set `zone` on the nodes"));
        }
        let is_unknown = !known.contains(zone);
        let known = Vec::from_iter(known).join(", ");
        is_unknown.then(|| format!("{zone:?}, which is no node's zone; use one of {known}"))
    }

    /// A zone that may hold half of a group's replicas, so that its loss leaves no majority.
    pub(super) fn zone_with_half(&self) -> Option<String> {
        let (replicas, zones) = (self.replication(), self.zones());
        let has_half =
            |zone: &&String| zones.values().filter(|it| it == zone).count() >= replicas / 2;
        zones.values().filter(|_| replicas.is_multiple_of(2)).find(has_half).cloned()
    }

    pub(super) fn wrong_leader_zones(&self) -> Vec<String> {
        let (mut wrong, mut seen) = (Vec::new(), BTreeSet::new());
        for zone in &self.leader_zones {
            if seen.insert(zone) {
                wrong
                    .extend(self.unknown_zone(zone).map(|why| format!("`leader_zones` has {why}")));
            } else {
                wrong.push(format!("`leader_zones` has {zone:?} twice; list each zone once"));
            }
        }
        if !seen.is_empty() && self.spread_leaders_after().is_none() {
            wrong.push(
                "`spread_leaders_after_s` is 0, so no leader would move to `leader_zones`; use at least 1, or remove one of the two"
                    .to_owned(),
            );
        }
        wrong
    }

    pub(super) fn wrong_gateway_zones(&self) -> impl Iterator<Item = String> {
        self.gateways.iter().zip(1_usize..).filter_map(|(gateway, number)| {
            let why = self.unknown_zone(gateway.zone.as_deref()?)?;
            Some(format!("gateway {number}'s `zone` is {why}"))
        })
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
