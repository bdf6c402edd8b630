//! Operator actions under load: adding and removing a node, and transferring leadership. Evidence:
//! the cluster's status before and after.

use std::time::Duration;

use anyhow::Context;
use tokio::time::Instant;

use super::{FaultEffect, Nemesis};
use crate::hosts::Role;

/// Bounds on the number of spare nodes in a run. Each has its own id, which is never reused.
const SPARE_MIN: u64 = 4;
const SPARE_MAX: u64 = 60;

/// The minimum interval between two joins.
const JOIN_EVERY_S: u64 = 6;

/// The number of spare nodes for a run of this duration.
pub(crate) fn spare(duration: Duration) -> u64 {
    (duration.as_secs() / JOIN_EVERY_S).clamp(SPARE_MIN, SPARE_MAX)
}

impl Nemesis<'_> {
    /// Starts a spare node. Returns its node id, its address and its process id.
    pub(super) fn newcomer(&mut self) -> anyhow::Result<(u64, String, u32)> {
        self.joined = self.joined.saturating_add(1);
        let id = self.cluster.plan().nodes.saturating_add(self.joined);
        let address = self.cluster.address(Role::Node(id));
        let address = address.context("no node is left that could join")?;
        Ok((id, address, self.cluster.join(id)?))
    }

    /// Adds a node, which gets its share of the replicas, and removes it again.
    pub(super) async fn change_members(&mut self) -> anyhow::Result<FaultEffect> {
        let (id, address, pid) = self.newcomer()?;
        let number = id.to_string();
        let joined = self.until_done(&["add-node", &number, &address, "--yes"]).await;
        let there = self.cluster.status().await?;
        let left = self.until_done(&["remove-node", &number, "--yes"]).await;
        let gone = self.cluster.status().await?;
        // Stop the node only if it was removed. Otherwise its shards would lose a replica.
        if left.is_ok() {
            self.cluster.forget(id, None)?;
        }
        let (kept, keeps) = (there.kept_by(id), gone.kept_by(id));
        let evidence = vec![
            format!(
                "n{id}: process {pid}; it had {kept} replicas, and {keeps} after it was removed"
            ),
            format!("joining: {}", said(joined)),
            format!("leaving: {}", said(left)),
        ];
        Ok(FaultEffect { targets: vec![format!("n{id}")], bit: kept > 0 && keeps == 0, evidence })
    }

    /// Retries a cluster command, which is safe because it plans from the current state. Returns
    /// the number of attempts.
    pub(super) async fn until_done(&self, words: &[&str]) -> anyhow::Result<u64> {
        let mut last = None;
        for attempt in 1..=5 {
            match self.cluster.command(words).await {
                Ok(_) => return Ok(attempt),
                Err(why) => last = Some(why),
            }
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
        Err(last.context("no attempt was made")?)
    }

    /// Transfers the leadership of random shards to the next node, repeatedly.
    pub(super) async fn hand_over(&mut self, stays: Duration) -> anyhow::Result<FaultEffect> {
        let began = Instant::now();
        let mut bite = FaultEffect::default();
        while began.elapsed() < stays {
            let shard = self.any_shard();
            let old = self.cluster.leader(shard).await?;
            let nodes = self.cluster.nodes();
            let next = nodes.iter().find(|node| **node > old).or(nodes.first());
            let new = *next.context("the cluster has no nodes")?;
            let (of, to) = (shard.to_string(), new.to_string());
            let told = self.cluster.command(&["transfer-leader", &of, &to, "--yes"]).await;
            let now = self.cluster.leader(shard).await.ok();
            bite.bit |= now == Some(new);
            bite.targets.push(format!("n{old}"));
            let told = told.err().map(|why| format!(": {why:#}")).unwrap_or_default();
            bite.evidence
                .push(format!("shard {shard}: from n{old} to n{new}, led by {now:?}{told}"));
        }
        Ok(bite)
    }
}

/// Describes a command's number of attempts, or its error.
pub(super) fn said(what: anyhow::Result<u64>) -> String {
    match what {
        Ok(times) => format!("done at attempt {times}"),
        Err(why) => format!("{why:#}"),
    }
}
