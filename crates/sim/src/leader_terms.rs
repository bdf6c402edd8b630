//! Who led which group in which term.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use ledger::GroupId;

/// A group and a term, and who leads it there.
type ByTerm = BTreeMap<(GroupId, u64), u64>;

/// All leader terms of a run. Clones are the same ones.
#[derive(Clone, Debug, Default)]
pub(crate) struct LeaderTerms(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    leaders: ByTerm,
    broken: Vec<String>,
}

impl LeaderTerms {
    /// A node begins to lead. Within a term there is one leader, and no other.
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

    /// How often a group got another leader term.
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
