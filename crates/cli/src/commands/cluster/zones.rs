//! The rule that no zone holds a majority of a group's voters. A node without a zone counts as a zone of its own.

use std::collections::{BTreeMap, BTreeSet};

use super::plan::{self, Step};
use super::view::View;
use app::exit::Failure;

/// The zone of each node that has one.
pub(super) struct Zones<'a>(BTreeMap<u64, &'a str>);

impl<'a> Zones<'a> {
    /// Uses a node's own report, or its peers' while it is down.
    pub(super) fn of(view: &'a View) -> Self {
        let statuses = || view.nodes.values().filter_map(|seen| seen.status.as_ref());
        let peers =
            statuses().flat_map(|status| &status.peers).filter(|peer| !peer.zone.is_empty());
        let mut zones: BTreeMap<u64, &str> =
            peers.map(|peer| (peer.node_id, peer.zone.as_str())).collect();
        zones.extend(statuses().map(|status| (status.node_id, status.zone.as_str())));
        zones.retain(|_, zone| !zone.is_empty());
        Self(zones)
    }

    pub(super) fn get(&self, node: u64) -> Option<&'a str> {
        self.0.get(&node).copied()
    }

    /// How many of the voters share a node's zone, apart from the one that is `leaving`.
    pub(super) fn sharing(&self, voters: &BTreeSet<u64>, node: u64, leaving: Option<u64>) -> usize {
        let Some(zone) = self.get(node) else { return 0 };
        voters
            .iter()
            .filter(|voter| Some(**voter) != leaving && self.get(**voter) == Some(zone))
            .count()
    }

    /// The zone that holds a majority of several voters, and how many it holds.
    pub(super) fn majority(&self, voters: &BTreeSet<u64>) -> Option<(&'a str, usize)> {
        let mut held = voters
            .iter()
            .filter_map(|node| Some((self.get(*node)?, self.sharing(voters, *node, None))));
        held.find(|(_, held)| *held > (voters.len() / 2).max(1))
    }

    /// How many voters must move to another zone.
    fn excess(&self, voters: &BTreeSet<u64>) -> usize {
        self.majority(voters).map_or(0, |(_, held)| held.saturating_sub(voters.len() / 2))
    }

    /// Refuses a voter set in which one zone holds a majority.
    fn check(&self, group: u16, voters: &BTreeSet<u64>) -> Result<(), Failure> {
        let Some((zone, held)) = self.majority(voters) else { return Ok(()) };
        let what = format!(
            "zone {zone} would hold {held} of the {} replicas of group {group}",
            voters.len()
        );
        Err(Failure::coded("REPLICATION_AT_RISK", what)
            .with_hint("no zone may hold a majority; use, start or add a node in another zone"))
    }
}

/// Refuses a plan that gives a zone a majority, or enlarges one. An existing majority is allowed,
/// so that a cluster whose zones were added later can be repaired step by step.
pub(super) fn check_no_worse(view: &View, steps: &[Step]) -> Result<(), Failure> {
    let zones = Zones::of(view);
    for ((group, after), before) in plan::voters_after(view, steps).iter().zip(view.shards.values())
    {
        if zones.excess(after) > zones.excess(&before.voters) {
            zones.check(*group, after)?;
        }
    }
    Ok(())
}

/// Refuses a plan that leaves any zone with a majority.
pub(super) fn check_all(view: &View, steps: &[Step]) -> Result<(), Failure> {
    let zones = Zones::of(view);
    plan::voters_after(view, steps)
        .iter()
        .try_for_each(|(group, voters)| zones.check(*group, voters))
}

/// The running nodes that may get replicas: the voters, and idle nodes that name a zone, which may be the only ones left in it.
pub(super) fn usable_nodes(view: &View) -> BTreeSet<u64> {
    let mut nodes = view.members();
    nodes.extend(Zones::of(view).0.into_keys().filter(|node| !view.is_retired(*node)));
    nodes.retain(|node| view.is_up(*node));
    nodes
}

/// One line for each group that would not survive the loss of a zone.
pub(super) fn warnings(view: &View) -> Vec<String> {
    let zones = Zones::of(view);
    let lines = view.shards.iter().filter_map(|(group, at)| {
        let (zone, held) = zones.majority(&at.voters)?;
        Some(format!(
            "zone {zone} holds {held} of the {} replicas of group {group}; run `paycore cluster rebalance --replicas`",
            at.voters.len()
        ))
    });
    lines.collect()
}
