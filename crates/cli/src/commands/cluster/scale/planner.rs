//! Plans a change of the number of groups. Each step is applied to a copy of the view, and the next is planned from that.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use ledger::{GroupId, Shards};

use super::step::{Run, ScaleStep};
use crate::commands::cluster::floor::check_knows_level;
use crate::commands::cluster::plan::{self, Step};
use crate::commands::cluster::view::{ShardView, View};
use crate::commands::cluster::zones::Zones;
use app::exit::Failure;

/// The desired groups, and the nodes to spread them over.
#[derive(Debug)]
pub(super) struct Target {
    runs: Vec<Run>,
    nodes: BTreeSet<u64>,
}

impl Target {
    /// Checks that the cluster can have this many groups.
    pub(super) fn new(view: &View, groups: u16) -> Result<Self, Failure> {
        let count = view.meta.unwrap_or(0);
        let runs = Shards::new(count).and_then(|shards| shards.runs(groups)).ok_or_else(|| {
            Failure::usage(format!(
                "--groups is {groups}; use 1 to {count}, the cluster's number of shards"
            ))
        })?;
        view.shards.values().try_for_each(|group| check_replicas(view, group))?;
        // With few groups a node may have no replica, and then only the topology names it.
        let mut nodes: BTreeSet<u64> = view.nodes.keys().copied().collect();
        nodes.retain(|node| view.is_up(*node) && !view.is_retired(*node));
        nodes.difference(&view.members()).try_for_each(|node| check_idle_node(view, *node))?;
        view.shards.values().try_for_each(|group| check_zones(view, group, &nodes))?;
        Ok(Self { runs, nodes })
    }

    /// Plans every step except the spreading of leaders.
    pub(super) fn plan(&self, view: &View) -> Vec<ScaleStep> {
        let mut draft = Draft { view: view.clone(), steps: Vec::new() };
        for (group, _) in view.shards.iter().filter(|(_, at)| at.is_changing && !at.is_sealed) {
            draft.push(ScaleStep::CompleteChange { group: *group });
        }
        // A group that has already yielded can only merge into the one below it, whatever the
        // target.
        while let Some(run) = draft.begun_merge() {
            draft.merge(&run, &self.nodes);
        }
        draft.split(&self.runs);
        self.runs.iter().for_each(|run| draft.merge(run, &self.nodes));
        for step in plan::spread(&draft.view, &self.nodes) {
            draft.push(ScaleStep::Replica(step));
        }
        draft.steps
    }
}

fn check_replicas(view: &View, group: &ShardView) -> Result<(), Failure> {
    let first = group.id.first();
    let what = match group.voters.iter().chain(&group.learners).find(|node| !view.is_up(**node)) {
        Some(node) => format!("node {node} has a replica of group {first}, and is down"),
        None if group.voters.is_empty() => format!("no replica of shard {first} answers"),
        None => return Ok(()),
    };
    Err(Failure::coded("NODE_UNREACHABLE", what)
        .with_hint("start or replace the nodes that are down, and run the command again"))
}

fn check_zones(view: &View, group: &ShardView, nodes: &BTreeSet<u64>) -> Result<(), Failure> {
    let wanted = group.voters.len();
    if group.is_changing || common_voters(view, std::slice::from_ref(group), nodes).len() == wanted
    {
        return Ok(());
    }
    let what = format!(
        "too few zones: one would hold a majority of the {wanted} replicas of group {}",
        group.id.first()
    );
    Err(Failure::coded("REPLICATION_AT_RISK", what)
        .with_hint("start or add a node in another zone"))
}

fn check_idle_node(view: &View, node: u64) -> Result<(), Failure> {
    let Some(changed) = view.changed_setting(node) else { return check_knows_level(view, node) };
    Err(Failure::coded("NODE_MISMATCH", format!("node {node}: {changed}"))
        .with_hint("correct that node, or stop it"))
}

/// The steps so far, and the cluster as it will be after them.
struct Draft {
    view: View,
    steps: Vec<ScaleStep>,
}

impl Draft {
    fn push(&mut self, step: ScaleStep) {
        apply(&mut self.view, &step);
        self.steps.push(step);
    }

    /// The shards of an unfinished merge: the first run of sealed groups, and the group below it.
    fn begun_merge(&self) -> Option<Run> {
        let mut groups = self.view.shards.values().peekable();
        while let Some(below) = groups.next() {
            if groups.peek().is_some_and(|next| next.is_sealed) {
                let last = groups.take_while(|group| group.is_sealed).last()?;
                return Some(below.id.first()..=last.id.last());
            }
        }
        None
    }

    /// Splits every group that has shards of several runs.
    fn split(&mut self, runs: &[Run]) {
        let ids: Vec<GroupId> = self.view.shards.values().map(|group| group.id).collect();
        for id in ids {
            let parts =
                runs.iter().map(|run| id.first().max(*run.start())..=id.last().min(*run.end()));
            let into: Vec<Run> = parts.filter(|part| !part.is_empty()).collect();
            if into.len() > 1 {
                self.push(ScaleStep::Split { shards: id.shards(), into });
            }
        }
    }

    /// Brings the groups of a run onto the same voters, and merges them.
    fn merge(&mut self, run: &Run, nodes: &BTreeSet<u64>) {
        let sources: Vec<ShardView> =
            self.view.shards.range(run.clone()).map(|(_, at)| at.clone()).collect();
        if sources.len() < 2 {
            return;
        }
        let voters = match sources.iter().find(|source| source.is_sealed) {
            Some(sealed) => sealed.voters.clone(),
            None => common_voters(&self.view, &sources, nodes),
        };
        for source in sources.iter().filter(|source| !source.is_sealed) {
            for step in moves(&self.view, source, &voters) {
                self.push(ScaleStep::Replica(step));
            }
        }
        self.push(ScaleStep::Merge { shards: run.clone() });
    }
}

/// The voter set that these groups can reach in the fewest moves: the nodes that host most of the
/// groups, as far as zones allow.
fn common_voters(view: &View, sources: &[ShardView], nodes: &BTreeSet<u64>) -> BTreeSet<u64> {
    // Add replicas to a group that has too few, rather than remove any from the others.
    let sizes = sources.iter().map(|source| source.voters.len());
    let wanted = view.replication.clamp(sizes.clone().min().unwrap_or(0), sizes.max().unwrap_or(0));
    let mut ranked: Vec<u64> = nodes.iter().copied().collect();
    ranked.sort_by_key(|node| {
        let votes = sources.iter().filter(|source| source.voters.contains(node)).count();
        let learns = sources.iter().filter(|source| source.learners.contains(node)).count();
        (Reverse((votes, learns)), !view.may_lead(*node), view.load(*node))
    });
    let (zones, mut voters) = (Zones::of(view), BTreeSet::new());
    for node in ranked {
        if voters.len() < wanted && zones.sharing(&voters, node, None) < (wanted / 2).max(1) {
            voters.insert(node);
        }
    }
    voters
}

/// The steps that give a group exactly these voters, and no learner.
fn moves(view: &View, group: &ShardView, voters: &BTreeSet<u64>) -> Vec<Step> {
    let (shard, zones) = (group.id.first(), Zones::of(view));
    let drop = |from: &u64| Step::Drop { shard, from: *from };
    let mut steps: Vec<Step> = group.learners.difference(voters).map(drop).collect();
    let mut leaving: BTreeSet<u64> = group.voters.difference(voters).copied().collect();
    let mut from_other_zones = Vec::new();
    // Moves within a zone come first, so that no zone has a majority in between.
    for &to in voters.difference(&group.voters) {
        let neighbour = leaving.iter().copied().find(|from| zones.get(*from) == zones.get(to));
        match neighbour.and_then(|from| leaving.take(&from)) {
            Some(from) => steps.push(Step::Move { shard, from, to }),
            None => from_other_zones.push(to),
        }
    }
    for to in from_other_zones {
        steps.push(leaving.pop_first().map_or(Step::Add { shard, to }, |from| Step::Move {
            shard,
            from,
            to,
        }));
    }
    steps.extend(leaving.iter().map(drop));
    steps
}

/// Changes a view as a completed step changes the cluster.
pub(super) fn apply(view: &mut View, step: &ScaleStep) {
    let Some(group) = view.shards.get_mut(&step.group()) else { return };
    let (shards, runs) = match step {
        ScaleStep::CompleteChange { .. } => {
            group.is_changing = false;
            return;
        }
        ScaleStep::Replica(step) => {
            if let Step::Add { to, .. } | Step::Move { to, .. } = step {
                group.learners.remove(to);
                group.voters.insert(*to);
            }
            if let Step::Drop { from, .. } | Step::Move { from, .. } = step {
                group.learners.remove(from);
                group.voters.remove(from);
            }
            return;
        }
        ScaleStep::Split { shards, into } => (shards, into.as_slice()),
        ScaleStep::Merge { shards } => (shards, std::slice::from_ref(shards)),
    };
    let old = group.clone();
    view.shards.retain(|first, _| !shards.contains(first));
    for id in
        runs.iter().filter_map(|run| GroupId::new(run.clone(), old.id.epoch().saturating_add(1)))
    {
        view.shards.insert(id.first(), ShardView { id, is_sealed: false, ..old.clone() });
    }
}
