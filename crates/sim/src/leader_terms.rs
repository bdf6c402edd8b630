//! Records the leader of each group and term, and checks that there is only one.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use ledger::GroupId;

type ByTerm = BTreeMap<(GroupId, u64), u64>;

/// All leader terms of a run. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct LeaderTerms(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    leaders: ByTerm,
    broken: Vec<String>,
}

impl LeaderTerms {
    /// Records that a node has become leader. A second leader in the same term is a violation.
    pub(crate) fn begin(&self, group: GroupId, term: u64, node: u64) {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let leader = *state.leaders.entry((group, term)).or_insert(node);
        if leader != node {
            let what = format!("group {group}: nodes {leader} and {node} lead in term {term}");
            state.broken.push(what);
        }
    }

    /// Terms with two leaders.
    pub(crate) fn broken(&self) -> Vec<String> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).broken.clone()
    }

    /// The number of leader changes in all groups.
    pub(crate) fn changes(&self) -> u64 {
        let state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut by_group: BTreeMap<GroupId, u64> = BTreeMap::new();
        for (group, _) in state.leaders.keys() {
            let count = by_group.entry(*group).or_default();
            *count = count.saturating_add(1);
        }
        by_group.values().map(|count| count.saturating_sub(1)).sum()
    }
}
