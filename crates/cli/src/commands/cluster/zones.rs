//! The rule that no zone holds a majority of a group's voters. A node without a zone counts as a zone of its own.
//! Also the zones that should lead.

use std::collections::{BTreeMap, BTreeSet};

use super::plan::{self, Step};
use super::view::View;
use app::exit::Failure;

/// The zone of each node that has one.
pub(super) struct Zones<'a> {
    of_nodes: BTreeMap<u64, &'a str>,
    /// The zones that should lead, the best first, as most nodes have them.
    pub(super) leading: &'a [String],
}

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
        let lists = || statuses().filter(|it| it.is_started).map(|it| it.leader_zones.as_slice());
        let leading = lists().max_by_key(|list| lists().filter(|other| other == list).count());
        Self { of_nodes: zones, leading: leading.unwrap_or_default() }
    }

    pub(super) fn get(&self, node: u64) -> Option<&'a str> {
        self.of_nodes.get(&node).copied()
    }

    /// The place of a node's zone among those that should lead. All other nodes share the last.
    pub(super) fn rank(&self, node: u64) -> usize {
        let place = self.leading.iter().position(|zone| Some(zone.as_str()) == self.get(node));
        place.unwrap_or(self.leading.len())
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
    nodes.extend(Zones::of(view).of_nodes.into_keys().filter(|node| !view.is_retired(*node)));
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

/// One line for each reason that groups are led from outside the first leader zone, and for each node that prefers other zones.
pub(super) fn leader_warnings(view: &View) -> Vec<String> {
    let zones = Zones::of(view);
    let has_node_at_home = usable_nodes(view).into_iter().any(|node| zones.rank(node) == 0);
    let mut groups_by_text: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (group, at) in &view.shards {
        let away = at.leader.filter(|leader| zones.rank(*leader) > 0);
        let Some((leader, home)) = away.zip(zones.leading.first()) else { continue };
        let mut at_home = at.voters.iter().filter(|node| zones.rank(**node) == 0).peekable();
        let why = if view.is_pinned(*group) {
            "the leader is pinned; run `paycore cluster rebalance`"
        } else if at_home.peek().is_none() && !has_node_at_home {
            "no node runs there; add one, or change `leader_zones`"
        } else if at_home.peek().is_none() {
            "no replica is there; run `paycore cluster rebalance --replicas`"
        } else if !at_home.any(|node| view.may_lead(*node)) {
            "its nodes are down, drained or out of disk space"
        } else if !at.learners.is_empty() {
            "a replica is being moved; if no command is running, run `paycore cluster rebalance --replicas`"
        } else {
            "leaders return once a node there is steady, which takes up to ten minutes if its disk was slow or a gateway could not reach it; `paycore cluster rebalance` moves them now"
        };
        let place = zones.get(leader).map_or(format!("node {leader}"), |it| format!("zone {it}"));
        let name = if view.meta == Some(*group) { "meta".to_owned() } else { group.to_string() };
        let text = format!("led from {place}, not from {home}: {why}");
        groups_by_text.entry(text).or_default().push(name);
    }
    let away = groups_by_text.into_iter().map(|(text, groups)| match groups.as_slice() {
        [group] => format!("group {group} is {text}"),
        _ => format!("groups {} are {text}", groups.join(", ")),
    });
    let statuses = view.nodes.values().filter_map(|seen| seen.status.as_ref());
    let others = statuses.filter(|it| it.is_started && it.leader_zones != zones.leading).map(|it| {
        format!(
            "node {} has `leader_zones` {:?}, and others have {:?}; give all nodes one topology, and run `paycore cluster restart`",
            it.node_id, it.leader_zones, zones.leading
        )
    });
    away.chain(others).collect()
}
