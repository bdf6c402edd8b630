//! Plans replica and leader moves. Plans are pure functions of a view, so an interrupted command
//! can plan again.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::admin_client::Ask;
use super::view::{ShardView, View};
use super::zones::{Zones, usable_nodes};

/// The largest lag, in entries, at which a learner is promoted. A leader closes that gap quickly.
pub(super) const LAG_MAX: u64 = 256;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step {
    /// Add a replica.
    Add { shard: u16, to: u64 },
    /// Move a replica.
    Move { shard: u16, from: u64, to: u64 },
    /// Remove a replica.
    Drop { shard: u16, from: u64 },
    /// Transfer leadership.
    Lead { shard: u16, node: u64 },
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Add { shard, to } => write!(f, "shard {shard}: add a replica on node {to}"),
            Self::Move { shard, from, to } => {
                write!(f, "shard {shard}: move the replica of node {from} to node {to}")
            }
            Self::Drop { shard, from } => {
                write!(f, "shard {shard}: remove the replica of node {from}")
            }
            Self::Lead { shard, node } => {
                write!(f, "shard {shard}: transfer leadership to node {node}")
            }
        }
    }
}

impl Step {
    pub(super) const fn shard(self) -> u16 {
        match self {
            Self::Add { shard, .. }
            | Self::Move { shard, .. }
            | Self::Drop { shard, .. }
            | Self::Lead { shard, .. } => shard,
        }
    }
}

/// The next action of a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Next {
    /// Send this request to the leader.
    Ask(Ask),
    /// Poll again, because a replica is catching up or an election is running.
    Wait,
    Done,
    /// Leadership must move, but no node is eligible.
    NoHeir,
}

/// The next action of a step. It is safe to stop after any action.
pub(super) fn next(view: &View, step: Step) -> Next {
    let Some(shard) = view.shards.get(&step.shard()) else { return Next::Wait };
    if shard.leader.is_none() {
        return Next::Wait;
    }
    match step {
        Step::Lead { node, .. } if shard.leader == Some(node) => Next::Done,
        Step::Lead { node, .. } => Next::Ask(Ask::Lead(node)),
        Step::Add { to, .. } => towards(view, shard, Some(to), None),
        Step::Drop { from, .. } => towards(view, shard, None, Some(from)),
        Step::Move { from, to, .. } => towards(view, shard, Some(to), Some(from)),
    }
}

fn towards(view: &View, shard: &ShardView, add: Option<u64>, remove: Option<u64>) -> Next {
    if let Some(to) = add.filter(|to| !shard.has(*to)) {
        let address = view.nodes.get(&to).map(|seen| seen.address.clone()).unwrap_or_default();
        return Next::Ask(Ask::AddLearner(to, address));
    }
    let promoted = add.filter(|to| shard.learners.contains(to));
    let lags = |node: u64| shard.lag.get(&node).is_none_or(|lag| *lag > LAG_MAX);
    if promoted.is_some_and(lags) {
        return Next::Wait;
    }
    let demoted = remove.filter(|from| shard.voters.contains(from));
    if demoted.is_some() && demoted == shard.leader {
        let heirs = shard.voters.iter().filter(|node| Some(**node) != demoted);
        let heirs = heirs.filter(|node| view.may_lead(**node) && !lags(**node));
        let zones = Zones::of(view);
        let heir = heirs.min_by_key(|node| (zones.rank(**node), view.leads(**node)));
        return match (heir, promoted) {
            (Some(heir), _) => Next::Ask(Ask::Lead(*heir)),
            // Only the new replica can take over, so it must become a voter first.
            (None, Some(_)) => Next::Ask(Ask::Voters { add: promoted, remove: None }),
            (None, None) => Next::NoHeir,
        };
    }
    // Any voter change also completes one that an earlier leader left unfinished.
    if promoted.is_some() || demoted.is_some() || (shard.is_changing && add.is_some()) {
        return Next::Ask(Ask::Voters { add: promoted.or(add), remove: demoted });
    }
    match remove.filter(|from| shard.learners.contains(from)) {
        Some(from) => Next::Ask(Ask::RemoveLearner(from)),
        None => Next::Done,
    }
}

/// The voters of each group.
type Voters = BTreeMap<u16, BTreeSet<u64>>;

pub(super) fn voters_after(view: &View, steps: &[Step]) -> Voters {
    let mut voters: Voters =
        view.shards.iter().map(|(shard, at)| (*shard, at.voters.clone())).collect();
    for step in steps {
        apply(&mut voters, *step);
    }
    voters
}

fn apply(voters: &mut Voters, step: Step) {
    let Some(voters) = voters.get_mut(&step.shard()) else { return };
    if let Step::Move { from, .. } | Step::Drop { from, .. } = step {
        voters.remove(&from);
    }
    if let Step::Move { to, .. } | Step::Add { to, .. } = step {
        voters.insert(to);
    }
}

/// Plans moves that give each group its full number of replicas, spread first over the zones, where the leader
/// zones win every tie, and then evenly over `nodes`.
pub(super) fn spread(view: &View, nodes: &BTreeSet<u64>) -> Vec<Step> {
    let (zones, mut voters) = (Zones::of(view), voters_after(view, &[]));
    let mut steps = Vec::new();
    while let Some(step) = completed(view, &zones, nodes, &voters)
        .or_else(|| rezoned(view, &zones, nodes, &voters))
        .or_else(|| homed(view, &zones, nodes, &voters))
        .or_else(|| evened(view, &zones, nodes, &voters))
    {
        apply(&mut voters, step);
        steps.push(step);
    }
    for (shard, at) in &view.shards {
        let stays = |node: &u64| voters.get(shard).is_some_and(|now| now.contains(node));
        let left = at.learners.iter().filter(|node| !stays(node));
        steps.extend(left.map(|from| Step::Drop { shard: *shard, from: *from }));
    }
    steps
}

fn load(voters: &Voters, node: u64) -> usize {
    voters.values().filter(|voters| voters.contains(&node)).count()
}

/// A learner left behind by an earlier command already has most of the data.
fn is_learner(view: &View, shard: u16, node: u64) -> bool {
    view.shards.get(&shard).is_some_and(|at| at.learners.contains(&node))
}

/// One more replica for a group that has too few.
fn completed(
    view: &View,
    zones: &Zones<'_>,
    nodes: &BTreeSet<u64>,
    voters: &Voters,
) -> Option<Step> {
    let (shard, now) =
        voters.iter().find(|(_, now)| now.len() < view.replication.min(nodes.len()))?;
    let to = nodes.difference(now).copied().min_by_key(|to| {
        let zone = (zones.sharing(now, *to, None), zones.rank(*to));
        (zone, !is_learner(view, *shard, *to), load(voters, *to))
    })?;
    Some(Step::Add { shard: *shard, to })
}

/// One move out of a zone that holds a majority.
fn rezoned(view: &View, zones: &Zones<'_>, nodes: &BTreeSet<u64>, voters: &Voters) -> Option<Step> {
    voters.iter().find_map(|(shard, now)| {
        let (zone, held) = zones.majority(now)?;
        let inside = now.iter().copied().filter(|node| zones.get(*node) == Some(zone));
        let from = inside.max_by_key(|node| (!view.is_up(*node), load(voters, *node)))?;
        let to = nodes.difference(now).copied().min_by_key(|to| {
            let zone = (zones.sharing(now, *to, None), zones.rank(*to));
            (zone, !is_learner(view, *shard, *to), load(voters, *to))
        })?;
        let helps = zones.sharing(now, to, None).saturating_add(1) < held;
        helps.then_some(Step::Move { shard: *shard, from, to })
    })
}

/// One move to a zone that should rather lead, without crowding it.
fn homed(view: &View, zones: &Zones<'_>, nodes: &BTreeSet<u64>, voters: &Voters) -> Option<Step> {
    voters.iter().find_map(|(shard, now)| {
        let moves = now.iter().flat_map(|from| nodes.difference(now).map(move |to| (*from, *to)));
        let moves = moves.filter(|&(from, to)| {
            zones.rank(to) < zones.rank(from)
                && zones.sharing(now, to, Some(from)) <= zones.sharing(now, from, Some(from))
        });
        let (from, to) = moves.min_by_key(|&(from, to)| {
            let ranks = (zones.rank(to), Reverse(zones.rank(from)));
            (ranks, !is_learner(view, *shard, to), load(voters, to), Reverse(load(voters, from)))
        })?;
        Some(Step::Move { shard: *shard, from, to })
    })
}

/// One move from a busy node to a node with at least two fewer replicas, without crowding a zone or leaving a leader zone.
fn evened(view: &View, zones: &Zones<'_>, nodes: &BTreeSet<u64>, voters: &Voters) -> Option<Step> {
    let mut loads: Vec<(usize, u64)> =
        nodes.iter().map(|node| (load(voters, *node), *node)).collect();
    loads.sort_unstable();
    let between = |from: u64, to: u64| {
        let movable = voters.iter().filter(|(_, now)| {
            now.contains(&from)
                && !now.contains(&to)
                && zones.rank(to) <= zones.rank(from)
                && zones.sharing(now, to, Some(from)) <= zones.sharing(now, from, Some(from))
        });
        // Prefer a half-finished move, and then a follower over a leader.
        let shard = movable.map(|(shard, _)| *shard).min_by_key(|shard| {
            let leads = view.shards.get(shard).is_some_and(|at| at.leader == Some(from));
            (!is_learner(view, *shard, to), leads)
        })?;
        Some(Step::Move { shard, from, to })
    };
    loads.iter().rev().find_map(|(most, from)| {
        let mut lighter = loads.iter().take_while(|(least, _)| least.saturating_add(1) < *most);
        lighter.find_map(|(_, to)| between(*from, *to))
    })
}

/// Spreads all leaders evenly over the nodes that may lead, in the best leader zone that has one.
pub(super) fn spread_leaders(view: &View) -> Vec<Step> {
    spread_leaders_of(view, |_| true)
}

/// Spreads the leaders of the groups that may move. As in the nodes' own balancing, the meta group
/// does not count as load and moves last.
pub(super) fn spread_leaders_of(view: &View, may_move: impl Fn(u16) -> bool) -> Vec<Step> {
    let mut leaders: BTreeMap<u16, u64> =
        view.shards.iter().filter_map(|(shard, at)| Some((*shard, at.leader?))).collect();
    let has_payments = |shard: u16| view.meta != Some(shard);
    let (zones, mut steps) = (Zones::of(view), Vec::new());
    loop {
        let gain = |shard: u16, to: u64| {
            let others =
                leaders.iter().filter(|(other, _)| **other != shard && has_payments(**other));
            let count = |node: u64| others.clone().filter(|(_, leader)| **leader == node).count();
            let from = *leaders.get(&shard)?;
            let is_better = (zones.rank(to), count(to)) < (zones.rank(from), count(from));
            let gain = count(from).cast_signed().saturating_sub(count(to).cast_signed());
            (is_better && view.may_lead(to) && may_move(shard))
                .then(|| (Reverse(zones.rank(to)), has_payments(shard), gain))
        };
        let moves = view
            .shards
            .iter()
            .flat_map(|(shard, at)| at.voters.iter().map(move |to| (*shard, *to)));
        let best = moves.filter_map(|(shard, to)| Some((gain(shard, to)?, shard, to))).max();
        let Some((_, shard, node)) = best else { return steps };
        leaders.insert(shard, node);
        steps.push(Step::Lead { shard, node });
    }
}

/// Moves all replicas off a node, to `heir` where the zones allow it. The error is a group that
/// would have too few replicas.
pub(super) fn without(view: &View, node: u64, heir: Option<u64>) -> Result<Vec<Step>, u16> {
    let others = usable_nodes(view).into_iter().chain(heir);
    let others: BTreeSet<u64> =
        others.filter(|other| *other != node && view.is_up(*other)).collect();
    let (zones, mut voters) = (Zones::of(view), voters_after(view, &[]));
    let mut steps = Vec::new();
    for (shard, at) in view.shards.iter().filter(|(_, at)| at.has(node)) {
        let step = if !at.voters.contains(&node) || at.voters.len() > view.replication {
            Step::Drop { shard: *shard, from: node }
        } else {
            let best = others.difference(&at.voters).copied().min_by_key(|to| {
                let sharing = zones.sharing(&at.voters, *to, Some(node));
                let zone = (sharing, heir != Some(*to), zones.rank(*to));
                (zone, !at.learners.contains(to), load(&voters, *to))
            });
            Step::Move { shard: *shard, from: node, to: best.ok_or(*shard)? }
        };
        apply(&mut voters, step);
        steps.push(step);
    }
    Ok(steps)
}

#[cfg(test)]
mod tests;
