//! Disk amnesia: a node restarts with an empty disk, or with an older copy of its own. It has
//! forgotten votes and entries that it acknowledged, so it must not rejoin, and has to stop by
//! itself. Evidence: it exited.
//!
//! A node that lost everything is then replaced by a new one with a new id, as an operator would
//! do. A node with a stale disk gets its real disk back.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use launcher::Process;
use tokio::time::Instant;

use super::members::said;
use super::{FaultEffect, Nemesis};
use crate::hosts::disks::copy_dir;
use crate::hosts::{Role, TestBedFailed};

/// The time allowed for the node to detect the loss. It has to contact its peers first.
const NOTICE_MAX: Duration = Duration::from_secs(20);

impl Nemesis<'_> {
    /// Restarts a node with an empty disk, and then replaces it with a new node.
    pub(super) async fn lose_disk(&mut self) -> anyhow::Result<FaultEffect> {
        let node = self.any_node();
        let keeps = self.cluster.status().await?.kept_by(node);
        self.cluster.process(Role::Node(node), Process::kill)??;
        let (aside, mut bite) = self.comes_back(node, None).await?;
        if !bite.bit {
            return Ok(bite);
        }
        for disk in [&aside, &self.cluster.data(node)] {
            std::fs::remove_dir_all(disk).context("deleting a disk")?;
        }
        let (heir, address, pid) = self.newcomer()?;
        let (dead, new) = (node.to_string(), heir.to_string());
        let told = self.until_done(&["replace-node", &dead, &new, &address, "--yes"]).await;
        if told.is_ok() {
            self.cluster.forget(node, Some(heir))?;
        }
        let now = self.cluster.status().await?;
        let (kept, left) = (now.kept_by(heir), now.kept_by(node));
        bite.bit = told.is_ok() && kept == keeps && left == 0;
        bite.evidence.push(format!("replaced by n{heir}, process {pid}: {}", said(told)));
        bite.evidence.push(format!(
            "n{node} kept {keeps} replicas before, and {left} now; n{heir} keeps {kept}"
        ));
        Ok(bite)
    }

    /// Restarts a node with an older copy of its disk.
    pub(super) async fn stale_disk(&mut self, stays: Duration) -> anyhow::Result<FaultEffect> {
        let node = self.any_node();
        let (role, data) = (Role::Node(node), self.cluster.data(node));
        self.cluster.process(role, Process::kill)??;
        let old = data.with_extension("old");
        copy_dir(&data, &old)?;
        self.cluster.process(role, Process::start)??;
        tokio::time::sleep(stays).await;
        // Wait until the node has new data to forget. It may need a while to catch up after the
        // restart.
        let began = Instant::now();
        while bytes(&data) <= bytes(&old) && began.elapsed() < NOTICE_MAX {
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
        self.cluster.process(role, Process::kill)??;
        let (aside, mut bite) = self.comes_back(node, Some(&old)).await?;
        if bite.bit {
            let given =
                std::fs::remove_dir_all(&data).and_then(|()| std::fs::rename(&aside, &data));
            given.context("restoring the disk").context(TestBedFailed)?;
            let pid = self.cluster.process(role, Process::start)??;
            bite.evidence.push(format!("restarted on its own disk as process {pid}"));
        }
        Ok(bite)
    }

    /// Starts a node on another disk, where it must stop by itself. Returns the location of its
    /// real disk.
    async fn comes_back(
        &self,
        node: u64,
        with: Option<&Path>,
    ) -> anyhow::Result<(PathBuf, FaultEffect)> {
        let (role, data) = (Role::Node(node), self.cluster.data(node));
        let aside = data.with_extension("aside");
        // If the swap fails halfway, the node must not be started again.
        std::fs::rename(&data, &aside).context("moving a disk aside").context(TestBedFailed)?;
        if let Some(with) = with {
            std::fs::rename(with, &data)
                .context("installing an old disk")
                .context(TestBedFailed)?;
        }
        self.cluster.process(role, Process::start)??;
        let stopped = self.until_stopped(role, NOTICE_MAX).await?;
        let lost = bytes(&aside).saturating_sub(bytes(&data));
        if stopped.is_none() {
            // The node has rejoined, so it keeps this disk. Remove the other one, whose path the
            // next fault needs.
            std::fs::remove_dir_all(&aside).context("deleting a disk").context(TestBedFailed)?;
        }
        let evidence = vec![
            format!("n{node}: restarted with {lost} bytes less"),
            match &stopped {
                Some(how) => format!("it stopped: {how}"),
                // Only this disk has what the node acknowledged since, so it stays. The checkers
                // decide whether harm was done.
                None => "it did not stop, and rejoined".to_owned(),
            },
        ];
        let targets = vec![role.to_string()];
        Ok((aside, FaultEffect { targets, bit: stopped.is_some(), evidence }))
    }
}

/// The non-zero bytes in a directory tree. File sizes would mislead, because logs are preallocated.
fn bytes(dir: &Path) -> u64 {
    let Ok(entries) = std::fs::read_dir(dir) else { return 0 };
    let of = |path: &Path| match path.is_dir() {
        true => bytes(path),
        false => {
            let read = std::fs::read(path).unwrap_or_default();
            u64::try_from(read.iter().filter(|byte| **byte != 0).count()).unwrap_or(u64::MAX)
        }
    };
    entries.flatten().map(|entry| of(&entry.path())).fold(0, u64::saturating_add)
}
