//! Tracks which group owns each shard at each step (I17). Every replica reports each step that it
//! applies, including during replay.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use consensus::failpoint::ShardStep;
use ledger::GroupId;

/// The groups and steps of a run. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Owners(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// Every group that has run on any node, oldest epoch first.
    groups: BTreeSet<GroupId>,
    /// The first report of each step, by shard and step.
    steps: BTreeMap<(u16, u64), ShardStep>,
    /// The first violation only: all later steps of that shard would repeat it.
    broken: Option<String>,
}

impl Owners {
    /// Records that a node runs a group. Groups that share a shard must have different epochs.
    pub(crate) fn opened(&self, group: GroupId) {
        let mut state = self.lock();
        let is_rival = |other: &GroupId| {
            *other != group && other.overlaps(group) && other.epoch() == group.epoch()
        };
        if let Some(rival) = state.groups.iter().copied().find(is_rival) {
            let what = format!("groups {rival} and {group} both have epoch {}", group.epoch());
            state.broken.get_or_insert(what);
        }
        state.groups.insert(group);
    }

    /// Records a replica's step. It must be equal on all replicas, and a new step must be the
    /// shard's highest and come from its newest group.
    pub(crate) fn stepped(&self, step: ShardStep) {
        let mut state = self.lock();
        let ShardStep { shard, index, group, .. } = step;
        let last = state.steps.range((shard, 0)..=(shard, u64::MAX)).next_back();
        let what = if let Some(first) = state.steps.get(&(shard, index)) {
            (*first != step).then(|| format!("a step was {first:?}, and then {step:?}"))
        } else if let Some(newer) = state.groups.iter().find(|other| other.supersedes(group)) {
            Some(format!("group {group} applies to shard {shard} after group {newer} has started"))
        } else {
            last.filter(|(_, last)| last.index > index)
                .map(|(_, last)| format!("{step:?} comes after {last:?}"))
        };
        state.broken = state.broken.take().or(what);
        state.steps.entry((shard, index)).or_insert(step);
    }

    /// Whether no successor of a group has started anywhere.
    pub(crate) fn is_current(&self, group: GroupId) -> bool {
        !self.lock().groups.iter().any(|other| other.supersedes(group))
    }

    /// The current groups in the order of their shards, so with the meta group last.
    pub(crate) fn current(&self) -> Vec<GroupId> {
        let mut groups: Vec<GroupId> = self.lock().groups.iter().copied().collect();
        groups.retain(|group| self.is_current(*group));
        groups.sort_by_key(|group| group.first());
        groups
    }

    /// How many splits and how many merges there were.
    pub(crate) fn splits_and_merges(&self) -> (u64, u64) {
        let state = self.lock();
        // Each has one successor that begins with the same shard as a predecessor.
        let is_split = |group: &GroupId| {
            let before = state.groups.range(..*group).rfind(|old| old.has(group.first()))?;
            (before.first() == group.first()).then(|| before.last() > group.last())
        };
        let count = |wanted: bool| {
            state.groups.iter().filter(|group| is_split(group) == Some(wanted)).count() as u64
        };
        (count(true), count(false))
    }

    pub(crate) fn broken(&self) -> Option<String> {
        self.lock().broken.clone()
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
