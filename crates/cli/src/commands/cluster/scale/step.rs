//! The steps of `cluster scale`, and what each needs next.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::RangeInclusive;

use wire::proto::cluster::regroup_request::Change;
use wire::proto::cluster::{GroupMerge, GroupSplit, RegroupRequest};

use crate::commands::cluster::admin_client::Ask;
use crate::commands::cluster::plan::{self, Next, Step};
use crate::commands::cluster::view::{ShardView, View};

/// Neighbouring shards.
pub(super) type Run = RangeInclusive<u16>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ScaleStep {
    /// Completes a change of voters that a failed leader left half done.
    CompleteChange {
        group: u16,
    },
    Split {
        shards: Run,
        into: Vec<Run>,
    },
    /// The groups of these shards, which have the same voters, become one.
    Merge {
        shards: Run,
    },
    Replica(Step),
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Action {
    /// Continue as in any other cluster command.
    Advance(Next),
    /// Send the request to this address.
    Regroup { leader: String, request: RegroupRequest },
    /// The groups are not as the plan expects.
    Replan,
}

impl ScaleStep {
    /// The first shard that the step affects.
    pub(super) fn group(&self) -> u16 {
        match self {
            Self::CompleteChange { group } => *group,
            Self::Split { shards, .. } | Self::Merge { shards } => *shards.start(),
            Self::Replica(step) => step.shard(),
        }
    }

    pub(super) fn next(&self, view: &View) -> Action {
        let Some(group) = view.shards.get(&self.group()) else { return Action::Replan };
        match self {
            Self::Split { shards, into } => split(view, group, shards, into),
            Self::Merge { shards } => merge(view, shards),
            _ if group.is_sealed => Action::Replan,
            _ if !is_ready(view, group) => Action::Advance(Next::Wait),
            Self::Replica(step) => Action::Advance(plan::next(view, *step)),
            // A leader completes the pending change before any other, so removing a nonexistent
            // learner triggers it.
            Self::CompleteChange { .. } if group.is_changing => {
                Action::Advance(Next::Ask(Ask::RemoveLearner(u64::MAX)))
            }
            // Only now is it known which voters remain.
            Self::CompleteChange { .. } => Action::Replan,
        }
    }
}

impl fmt::Display for ScaleStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::CompleteChange { group } => {
                write!(f, "group {group}: complete the change of voters")
            }
            Self::Split { shards, into } => {
                let into: Vec<String> = into.iter().map(name).collect();
                write!(f, "split shards {} into {}", name(shards), into.join(", "))
            }
            Self::Merge { shards } => write!(f, "merge shards {} into one group", name(shards)),
            Self::Replica(step) => write!(f, "{step}"),
        }
    }
}

fn name(run: &Run) -> String {
    let (first, last) = (run.start(), run.end());
    if first == last { first.to_string() } else { format!("{first}-{last}") }
}

/// Whether a group has a leader, and its reachable replicas have completed its last split or merge and know its voters.
/// The node that begins a merge judges the other groups by its own replicas of them.
pub(super) fn is_ready(view: &View, group: &ShardView) -> bool {
    let knows_voters = |node: &u64| {
        view.replica(group.id.first(), *node).is_some_and(|replica| {
            let voters = replica.members.iter().filter(|member| member.is_voter);
            voters.map(|member| member.node_id).collect::<BTreeSet<u64>>() == group.voters
        })
    };
    let mut reachable = group.voters.iter().filter(|node| view.is_up(**node));
    group.leader.is_some() && !view.is_regrouping(group) && reachable.all(knows_voters)
}

fn split(view: &View, group: &ShardView, shards: &Run, into: &[Run]) -> Action {
    if into.iter().all(|run| view.shards.values().any(|group| group.id.shards() == *run)) {
        return Action::Advance(Next::Done);
    }
    if group.id.shards() != *shards || group.is_changing {
        return Action::Replan;
    }
    if !is_ready(view, group) {
        return Action::Advance(Next::Wait);
    }
    let before = into.iter().skip(1).map(|run| u32::from(*run.start())).collect();
    regroup(view, group, Change::Split(GroupSplit { before }))
}

fn merge(view: &View, shards: &Run) -> Action {
    let sources: Vec<&ShardView> = view.shards.range(shards.clone()).map(|(_, at)| at).collect();
    let Some(last) = sources.last().filter(|last| last.id.last() == *shards.end()) else {
        return Action::Replan;
    };
    if sources.len() == 1 {
        return Action::Advance(Next::Done);
    }
    if sources.iter().any(|source| source.voters != last.voters || source.is_changing) {
        return Action::Replan;
    }
    if !sources.iter().all(|source| is_ready(view, source)) {
        return Action::Advance(Next::Wait);
    }
    let merge = GroupMerge { first: u32::from(*shards.start()), last: u32::from(*shards.end()) };
    regroup(view, last, Change::Merge(merge))
}

fn regroup(view: &View, group: &ShardView, change: Change) -> Action {
    let request = RegroupRequest { group_id: group.id.to_bits(), change: Some(change) };
    match group.leader.and_then(|leader| view.nodes.get(&leader)) {
        Some(leader) => Action::Regroup { leader: leader.address.clone(), request },
        None => Action::Advance(Next::Wait),
    }
}
