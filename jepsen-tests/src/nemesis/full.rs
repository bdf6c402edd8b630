//! Full disks. The evidence depends on the fault:
//!
//! - One nearly full disk: its node reports that, and gives up its leaderships.
//! - All disks nearly full: callers get `DISK_FULL`.
//! - A completely full disk: the node stops by itself, and logs the error.

use std::time::Duration;

use launcher::Process;
use tokio::time::Instant;

use super::power::NOTICE_MAX;
use super::{FaultEffect, LOOK, Nemesis};
use crate::hosts::Role;
use crate::hosts::disks::FREE_BYTES_MIN;

/// The error code that callers get.
const REFUSED: &str = "disk_full";

/// The operating system's error message.
const FULL: &[&str] = &["No space left"];

impl Nemesis<'_> {
    /// Fills these nodes' disks until `leave` bytes are free. Frees them once the fault has taken
    /// effect and `stays` has passed.
    pub(super) async fn fill(
        &self,
        nodes: &[u64],
        leave: u64,
        stays: Duration,
    ) -> anyhow::Result<FaultEffect> {
        let disks = self.cluster.disks()?;
        let (began, since) = (Instant::now(), self.recorder.now());
        let before = self.cluster.status().await?;
        let mut bite = FaultEffect::default();
        for node in nodes {
            let left = disks.fill(*node, leave)?;
            let leads = before.led_by(*node);
            bite.targets.push(format!("n{node}"));
            bite.evidence.push(format!("n{node}: led {leads} shards, {left} bytes are left"));
        }
        while !bite.bit && began.elapsed() < NOTICE_MAX {
            tokio::time::sleep(LOOK).await;
            // If the status is unavailable, poll again.
            bite.bit = self.has_effect(nodes, since).await.unwrap_or(false);
        }
        tokio::time::sleep(stays.saturating_sub(began.elapsed())).await;
        let now = self.cluster.status().await;
        nodes.iter().try_for_each(|node| disks.make_room(*node))?;
        for node in nodes {
            let leads = now.as_ref().map_or(0, |now| now.led_by(*node));
            bite.evidence.push(format!("n{node}: leads {leads} shards when space is freed"));
        }
        let told = self.recorder.told(REFUSED, since);
        bite.evidence.push(format!("{told} calls got {REFUSED}"));
        Ok(bite)
    }

    /// With one full disk, its node must give up its leaderships. With all full, callers must be
    /// refused.
    async fn has_effect(&self, nodes: &[u64], since: u64) -> anyhow::Result<bool> {
        if nodes.len() > 1 {
            return Ok(self.recorder.told(REFUSED, since) > 0);
        }
        let now = self.cluster.status().await?;
        let seen = |node: &u64| {
            let at = now.nodes.iter().find(|at| at.node == *node);
            at.and_then(|at| at.free_bytes).is_some_and(|free| free < FREE_BYTES_MIN)
        };
        Ok(nodes.iter().all(|node| seen(node) && now.led_by(*node) == 0))
    }

    /// Fills a node's disk completely. The node must stop by itself with that error, and is
    /// restarted once there is space.
    pub(super) async fn no_space(&mut self, stays: Duration) -> anyhow::Result<FaultEffect> {
        let node = self.any_node();
        let disks = self.cluster.disks()?;
        let began = Instant::now();
        let said = self.cluster.process(Role::Node(node), |process| process.log_len())?;
        let left = disks.fill(node, 0)?;
        let stopped = self.stopped_by(node, said, FULL).await?;
        tokio::time::sleep(stays.saturating_sub(began.elapsed())).await;
        disks.make_room(node)?;
        let pid = self.cluster.process(Role::Node(node), Process::start)??;
        // A node that needed no new space in that time may keep running.
        let mut bite = stopped.unwrap_or_default();
        bite.evidence.insert(0, format!("n{node}: {left} bytes are left"));
        bite.evidence.push(format!("restarted with free space as process {pid}"));
        Ok(bite)
    }
}
