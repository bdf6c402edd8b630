//! Power cuts, and disks that fail under a running node.
//!
//! Evidence of a power cut: unsynced data that was written just before it is gone. Evidence of a
//! failure: the node stops by itself, and logs the error.

use std::time::Duration;

use anyhow::Context;
use launcher::Process;

use super::{DiskFault, FaultEffect, Nemesis};
use crate::checkers::DIED;
use crate::hosts::disks::{Disks, NEARLY_FULL_BYTES};
use crate::hosts::{Role, TestBedFailed};

/// A node stays down for the fault's duration divided by this, so that it has to catch up under
/// load.
const DARK_PART: u32 = 2;

/// The time allowed for a node to notice a failed disk. It writes constantly.
pub(super) const NOTICE_MAX: Duration = Duration::from_secs(30);

/// The exit status of a node whose disk has failed.
const STOPPED: &str = "exit status: 70";

/// The start of the log message with which a node stops.
const STOP_MESSAGE: &str = "the node stops";

/// The operating system's errors for a failed disk. The second occurs if the file system noticed
/// the failure before the node did.
const FAILED: &[&str] = &["Input/output error", "Read-only file system"];

impl Nemesis<'_> {
    /// Injects a disk fault. A disk that cannot be restored afterwards is a failure of the test
    /// bed.
    pub(super) async fn ail(
        &mut self,
        ailment: DiskFault,
        stays: Duration,
    ) -> anyhow::Result<FaultEffect> {
        match ailment {
            DiskFault::PowerCut => {
                let node = self.any_node();
                self.cut_power(&[node], stays).await.context(TestBedFailed)
            }
            DiskFault::PowerCutAll => {
                self.cut_power(&self.cluster.nodes(), stays).await.context(TestBedFailed)
            }
            DiskFault::FailSync => self.fail(Disks::fail_syncs, stays).await.context(TestBedFailed),
            DiskFault::FailDisk => {
                let fail = |disks: &Disks, node| disks.cut_power(&[node]).map(drop);
                self.fail(fail, stays).await.context(TestBedFailed)
            }
            DiskFault::Full => {
                let shard = self.any_shard();
                let leader = self.cluster.leader(shard).await?;
                self.fill(&[leader], NEARLY_FULL_BYTES, stays).await
            }
            DiskFault::FullAll => self.fill(&self.cluster.nodes(), NEARLY_FULL_BYTES, stays).await,
            DiskFault::NoSpace => self.no_space(stays).await,
        }
    }

    /// Cuts the power of these nodes' disks, and kills their processes.
    async fn cut_power(&self, nodes: &[u64], stays: Duration) -> anyhow::Result<FaultEffect> {
        let disks = self.cluster.disks()?;
        let mut before = Vec::new();
        for node in nodes {
            before.push(self.cluster.process(Role::Node(*node), |process| process.pid())?);
        }
        let written = disks.cut_power(nodes)?;
        for node in nodes {
            self.cluster.process(Role::Node(*node), Process::kill)??;
            // A node may have noticed and stopped before it was killed, which is not a crash.
            self.cluster.process(Role::Node(*node), Process::take_exits)?;
        }
        tokio::time::sleep(stays.checked_div(DARK_PART).unwrap_or(stays)).await;
        let mut bite = FaultEffect { bit: !nodes.is_empty(), ..FaultEffect::default() };
        for (node, pid) in nodes.iter().zip(before) {
            let left = disks.come_back(*node)?;
            let now = self.cluster.process(Role::Node(*node), Process::start)??;
            let lost = written.saturating_sub(left);
            bite.targets.push(format!("n{node}"));
            bite.bit &= lost > 0 && pid.is_some_and(|pid| pid != now);
            let pid = pid.map_or_else(|| "none".to_owned(), |pid| pid.to_string());
            bite.evidence.push(format!(
                "n{node}: {lost} bytes lost of {written} that were not synced; process {pid} restarted as {now}"
            ));
        }
        Ok(bite)
    }

    /// Fails a disk under its node, which must stop by itself and log the error.
    async fn fail(
        &mut self,
        fail: impl FnOnce(&Disks, u64) -> anyhow::Result<()>,
        stays: Duration,
    ) -> anyhow::Result<FaultEffect> {
        let node = self.any_node();
        let disks = self.cluster.disks()?;
        let said = self.cluster.process(Role::Node(node), |process| process.log_len())?;
        fail(disks, node)?;
        let stopped = self.stopped_by(node, said, FAILED).await?;
        let mut bite = match stopped {
            Some(bite) => bite,
            None => self.went_on(node)?,
        };
        tokio::time::sleep(stays.checked_div(DARK_PART).unwrap_or(stays)).await;
        disks.come_back(node)?;
        let pid = self.cluster.process(Role::Node(node), Process::start)??;
        bite.evidence.push(format!("restarted on the restored disk as process {pid}"));
        Ok(bite)
    }

    /// Records a violation for a node that kept running on a failed disk, and kills it.
    fn went_on(&self, node: u64) -> anyhow::Result<FaultEffect> {
        let role = Role::Node(node);
        let what = format!("{role} kept running for {NOTICE_MAX:?} on a failed disk");
        self.recorder.phase(&format!("{DIED}{what}"))?;
        self.cluster.process(role, Process::kill)??;
        Ok(FaultEffect { targets: vec![role.to_string()], bit: true, evidence: vec![what] })
    }

    /// Waits for a node to stop, and checks that it logged one of `errors` after the offset `said`.
    /// `None` if it keeps running.
    pub(super) async fn stopped_by(
        &self,
        node: u64,
        said: usize,
        errors: &[&str],
    ) -> anyhow::Result<Option<FaultEffect>> {
        let role = Role::Node(node);
        let Some(how) = self.until_stopped(role, NOTICE_MAX).await? else { return Ok(None) };
        let said = self.cluster.process(role, |process| process.log_since(said))?;
        let is_named = |line: &&str| errors.iter().any(|error| line.contains(error));
        let reason = said.lines().rfind(|line| line.contains(STOP_MESSAGE) && is_named(line));
        let words = reason.unwrap_or("no reason").trim();
        let evidence = vec![format!("{role}: it stopped, {how}: {words}")];
        let bit = how == STOPPED && reason.is_some();
        Ok(Some(FaultEffect { targets: vec![role.to_string()], bit, evidence }))
    }
}
