//! The simulated operator. It has a planned placement for each group, and changes memberships one
//! step at a time until they match.
//!
//! It keeps no other state. As in the real cluster commands, each step is computed from the
//! leader's status, and is retried if there is no reply.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use consensus::{Change, ReplicaStatus};
use futures::future::join_all;
use ledger::GroupId;
use runtime::simulated;

use crate::cluster::Cluster;
use crate::faults::{Fault, FaultCounts};
use crate::host::address;
use crate::invariants::Keepers;

/// The timeout after which a step is retried.
const STEP_MAX: Duration = Duration::from_secs(4);

const LOOK_EVERY: Duration = Duration::from_millis(150);

/// A group that stays sealed this long shares too few nodes with the group that should absorb it.
const STRANDED_AFTER: Duration = Duration::from_secs(8);

/// A handle to the operator. Clones share its plan.
#[derive(Clone)]
pub(crate) struct Operator {
    cluster: Cluster,
    bites: FaultCounts,
    plan: Arc<Mutex<Plan>>,
}

struct Plan {
    keepers: Keepers,
    /// Nodes to switch off once they have no replicas.
    leaving: BTreeSet<u64>,
    /// The faults that count as having taken effect when the plan is complete.
    under_way: Vec<Fault>,
    is_done: bool,
    /// Whether replicas may be moved for a merge.
    may_align: bool,
}

impl Plan {
    /// Places these shards on the same nodes as the first of them.
    fn align(&mut self, shards: RangeInclusive<u16>) {
        let first = self.keepers.get(shards.start()).cloned().unwrap_or_default();
        for (_, keepers) in self.keepers.range_mut(shards).filter(|(_, keepers)| **keepers != first)
        {
            keepers.clone_from(&first);
            self.is_done = false;
        }
    }
}

impl Operator {
    pub(crate) fn new(cluster: Cluster, bites: FaultCounts) -> Self {
        let keepers = Keepers::new();
        let (leaving, under_way) = (BTreeSet::new(), Vec::new());
        let plan = Plan { keepers, leaving, under_way, is_done: true, may_align: true };
        Self { cluster, bites, plan: Arc::new(Mutex::new(plan)) }
    }

    /// The planned nodes of each shard.
    pub(crate) fn keepers(&self) -> Keepers {
        self.plan().keepers.clone()
    }

    /// The planned nodes of each group, by its first shard.
    pub(crate) fn group_keepers(&self) -> Keepers {
        let (mut keepers, groups) = (self.keepers(), self.cluster.owners.current());
        keepers.retain(|shard, _| {
            !groups.iter().any(|group| group.has(*shard) && group.first() != *shard)
        });
        keepers
    }

    /// Plans the same nodes for these shards, if nothing else is planned. Returns whether replicas
    /// have to move.
    pub(crate) fn align(&self, shards: RangeInclusive<u16>) -> bool {
        let mut plan = self.plan();
        if !plan.is_done || !plan.may_align {
            return false;
        }
        plan.align(shards);
        !plan.is_done
    }

    pub(crate) fn allow_aligning(&self, may_align: bool) {
        self.plan().may_align = may_align;
    }

    /// Whether the cluster matches the plan.
    pub(crate) fn is_done(&self) -> bool {
        self.plan().is_done
    }

    /// Plans to move a replica of the group that begins with `shard` from `old` to `new`. The fault
    /// `why` counts once that is done.
    pub(crate) fn replace(&self, shard: u16, old: u64, new: u64, why: Option<Fault>) {
        let mut plan = self.plan();
        if let Some(keepers) = plan.keepers.get_mut(&shard)
            && keepers.remove(&old)
        {
            keepers.insert(new);
            plan.under_way.extend(why);
            plan.is_done = false;
        }
        self.follow_groups(&mut plan);
    }

    /// Plans to switch a node off once it has no replicas.
    pub(crate) fn retire(&self, node: u64) {
        self.plan().leaving.insert(node);
    }

    /// Takes a new cluster's placement as the plan, and works until the run ends.
    pub(crate) async fn work(self) {
        self.plan().keepers = self.cluster.keepers();
        let mut sealed_since = BTreeMap::new();
        loop {
            if let Some((shard, keepers)) = self.rescue(&mut sealed_since) {
                self.plan().is_done = false;
                self.step(shard, &keepers).await;
            } else if !self.is_done() {
                let keepers = self.group_keepers();
                let steps = keepers.iter().map(|(shard, keepers)| self.step(*shard, keepers));
                let done = join_all(steps).await;
                if done.into_iter().all(|is_done| is_done) && self.group_keepers() == keepers {
                    self.carried_out();
                }
            }
            simulated::sleep(LOOK_EVERY).await;
        }
    }

    /// A group that must move to the nodes of a stranded donor before the plan can continue, as
    /// `paycore cluster scale` would move it.
    fn rescue(
        &self,
        sealed_since: &mut BTreeMap<GroupId, Duration>,
    ) -> Option<(u16, BTreeSet<u64>)> {
        let (groups, now) = (self.cluster.owners.current(), simulated::elapsed());
        groups.iter().zip(groups.iter().skip(1)).find_map(|(below, donor)| {
            let replicas = self.cluster.replicas(donor.first());
            let mut statuses = replicas.iter().map(|(_, replica)| replica.group().status());
            let sealed = statuses.find(|status| status.group == *donor && status.is_sealed)?;
            let since = *sealed_since.entry(*donor).or_insert(now);
            if now.saturating_sub(since) < STRANDED_AFTER || !self.plan().may_align {
                return None;
            }
            self.cluster.leader(below.first())?;
            let alive = self.cluster.ids().into_iter().filter(|node| sealed.voters.contains(node));
            Some((below.first(), alive.collect()))
        })
    }

    fn carried_out(&self) {
        let leaving = {
            let mut plan = self.plan();
            plan.is_done = true;
            std::mem::take(&mut plan.under_way).into_iter().for_each(|fault| self.bites.bit(fault));
            std::mem::take(&mut plan.leaving)
        };
        for node in leaving {
            self.cluster.remove_for_good(node);
        }
        self.cluster.plan.trace.note(format_args!("the operator is done"));
    }

    /// Takes the next step for one group. Returns `true` if there was nothing to do.
    async fn step(&self, shard: u16, keepers: &BTreeSet<u64>) -> bool {
        let Some((host, replica)) = self.cluster.leader(shard) else { return false };
        let status = replica.group().status();
        if !status.is_leader {
            return false;
        }
        let Some(change) = next(&status, keepers, host.node.id()) else {
            return !status.is_changing;
        };
        let asking = host.life.live({
            let (node, change) = (Arc::clone(&host.node), change.clone());
            async move { node.change(shard, change).await }
        });
        let changed = simulated::timeout(STEP_MAX, asking).await;
        self.cluster.plan.trace.note(format_args!("shard {shard}: {change:?}: {changed:?}"));
        false
    }

    /// Gives all shards of a group the placement of its first shard, since a merge may have
    /// overtaken the plan.
    fn follow_groups(&self, plan: &mut Plan) {
        self.cluster.owners.current().into_iter().for_each(|group| plan.align(group.shards()));
    }

    fn plan(&self) -> MutexGuard<'_, Plan> {
        let mut plan = self.plan.lock().unwrap_or_else(PoisonError::into_inner);
        self.follow_groups(&mut plan);
        plan
    }
}

/// The next change that moves a group towards `keepers`. `None` if it is there.
fn next(status: &ReplicaStatus, keepers: &BTreeSet<u64>, leader: u64) -> Option<Change> {
    let voters: BTreeSet<u64> = status.voters.iter().copied().collect();
    let members: BTreeSet<u64> = status.members.keys().copied().collect();
    if let Some(node) = keepers.difference(&members).next() {
        return Some(Change::AddLearner { node: *node, address: address(*node) });
    }
    let add = keepers.difference(&voters).next().copied();
    // The leader is removed last, so that it has a successor even if all voters change.
    let remove = voters.difference(keepers).copied().min_by_key(|node| *node == leader);
    if remove == Some(leader) {
        let matched: BTreeMap<u64, Option<u64>> = status.matched.iter().copied().collect();
        let heirs = voters.intersection(keepers);
        let heir = heirs.max_by_key(|node| matched.get(*node).copied().flatten());
        return heir.map(|node| Change::Lead { node: *node });
    }
    if add.is_some() || remove.is_some() {
        return Some(Change::Voters { add, remove });
    }
    let left = members.difference(keepers).next();
    left.map(|node| Change::Remove { node: *node })
}
