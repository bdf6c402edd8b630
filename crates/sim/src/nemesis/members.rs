//! Membership changes and leadership transfers, concurrently with the other faults.

use std::sync::Arc;
use std::time::Duration;

use consensus::Change;
use runtime::simulated;

use super::Nemesis;
use crate::faults::Fault;

const NODES_MAX: usize = 9;

/// The maximum number of leadership transfers in a row.
const HANDED_MAX: u64 = 4;

/// The timeout of a leadership transfer.
const LEAD_MAX: Duration = Duration::from_secs(2);

impl Nemesis {
    /// Adds a node, which takes over one replica in each of some groups.
    pub(super) fn join(&mut self) {
        if !self.operator.is_done() || self.cluster.ids().len() >= NODES_MAX {
            return;
        }
        let new = self.cluster.grow();
        self.note(format_args!("node {new} joins"));
        self.start_soon(new);
        for (shard, keepers) in self.operator.group_keepers() {
            let keepers: Vec<u64> = keepers.into_iter().collect();
            let old = self.rng.pick(&keepers);
            if let Some(old) = old.filter(|_| shard == 0 || self.rng.happens(400)) {
                self.operator.replace(shard, old, new, Some(Fault::Join));
            }
        }
    }

    /// Moves a replica to a node that is not in its group.
    pub(super) fn move_replica(&mut self) {
        if !self.operator.is_done() {
            return;
        }
        let shards: Vec<u16> = self.operator.group_keepers().into_keys().collect();
        let shard = self.rng.pick(&shards).unwrap_or(0);
        let keepers = self.operator.group_keepers().remove(&shard).unwrap_or_default();
        let others: Vec<u64> =
            self.cluster.ids().into_iter().filter(|id| !keepers.contains(id)).collect();
        let keepers: Vec<u64> = keepers.into_iter().collect();
        if let (Some(from), Some(to)) = (self.rng.pick(&keepers), self.rng.pick(&others)) {
            self.note(format_args!("shard {shard} moves from node {from} to node {to}"));
            self.operator.replace(shard, from, to, Some(Fault::Move));
        }
    }

    /// Moves all of a node's replicas to other nodes, and removes it.
    pub(super) fn leave(&mut self) {
        let ids = self.cluster.ids();
        let replicas = usize::try_from(self.cluster.plan.replicas).unwrap_or(usize::MAX);
        if !self.operator.is_done() || ids.len() <= replicas {
            return;
        }
        let id = self.victim();
        self.note(format_args!("node {id} is to leave"));
        for (shard, keepers) in self.operator.group_keepers() {
            let others: Vec<u64> =
                ids.iter().copied().filter(|other| !keepers.contains(other)).collect();
            if let Some(to) = self.rng.pick(&others).filter(|_| keepers.contains(&id)) {
                self.operator.replace(shard, id, to, Some(Fault::Leave));
            }
        }
        if !self.operator.is_done() {
            self.operator.retire(id);
        }
    }

    /// Asks some leaders to transfer leadership to another voter.
    pub(super) async fn hand_over(&mut self) {
        let shards: Vec<u16> = self.cluster.plan.shards.groups().collect();
        for _ in 0..self.rng.between(1, HANDED_MAX) {
            let shard = self.rng.pick(&shards).unwrap_or(0);
            let Some((host, replica)) = self.cluster.leader(shard) else { continue };
            let leader = host.node.id();
            let others: Vec<u64> = replica
                .group()
                .status()
                .voters
                .into_iter()
                .filter(|node| *node != leader)
                .collect();
            let Some(node) = self.rng.pick(&others) else { continue };
            let keeper = Arc::clone(&host.node);
            let asking =
                host.life.live(async move { keeper.change(shard, Change::Lead { node }).await });
            let changed = simulated::timeout(LEAD_MAX, asking).await;
            self.note(format_args!("shard {shard} is handed to node {node}: {changed:?}"));
            if matches!(changed, Some(Ok(changed)) if changed.is_new) {
                self.bites.bit(Fault::Lead);
            }
        }
    }
}
