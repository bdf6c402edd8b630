//! Slow disks and bit rot.
//!
//! A slow disk is a limit on one process's writes, set in the kernel's block IO controller.
//! Evidence: the kernel counted writes under the limit.
//!
//! Bit rot flips a bit in the log while the node is down. The node must then either stop with an
//! error, or be unaffected.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use launcher::Process;

use super::{FaultEffect, Nemesis};
use crate::hosts::Role;
use crate::hosts::shell::{run, works};

/// The write limit of a slow disk.
const WRITES_A_SECOND: u64 = 25;

/// The usual mount point of the block IO controller.
const CONTROLLER: &str = "/sys/fs/cgroup/blkio";

/// The time allowed for a node to detect a corrupt log.
const NOTICE_MAX: Duration = Duration::from_secs(10);

impl Nemesis<'_> {
    /// Throttles the disk writes of a leader.
    pub(super) async fn slow_disk(&mut self, stays: Duration) -> anyhow::Result<FaultEffect> {
        let shard = self.any_shard();
        let leader = self.cluster.leader(shard).await?;
        let pid = self.cluster.process(Role::Node(leader), |process| process.pid())?;
        let pid = pid.context("the leader is not running")?.to_string();
        let disk = std::fs::metadata(self.cluster.data(leader))?.dev();
        let disk = format!("{}:{}", disk / 256 % 4_096, disk % 256);
        let controller = Controller::find(&self.cluster.plan().dir)?;
        let group = controller.at.join(format!("jepsen-{}", std::process::id()));
        std::fs::create_dir(&group).context("making a control group")?;
        let slow = async {
            std::fs::write(
                group.join("blkio.throttle.write_iops_device"),
                format!("{disk} {WRITES_A_SECOND}"),
            )?;
            std::fs::write(group.join("cgroup.procs"), &pid)?;
            tokio::time::sleep(stays).await;
            Ok(std::fs::read_to_string(group.join("blkio.throttle.io_serviced"))?)
        };
        let counted: anyhow::Result<String> = slow.await;
        // Always move the process back and remove the cgroup, even after an error.
        let back = std::fs::write(controller.at.join("cgroup.procs"), &pid);
        let gone = std::fs::remove_dir(&group);
        back.context("leaving the control group")?;
        gone.context("removing the control group")?;
        let writes = writes(&counted?);
        let evidence = format!(
            "n{leader}: {writes} writes to {disk} carried out, at most {WRITES_A_SECOND} a second"
        );
        Ok(FaultEffect {
            targets: vec![format!("n{leader}")],
            bit: writes > 0,
            evidence: vec![evidence],
        })
    }

    /// Flips a bit in a node's log while it is down. If the node then stops, the file is restored
    /// and the node restarted.
    pub(super) async fn flip_bits(&mut self, stays: Duration) -> anyhow::Result<FaultEffect> {
        let node = self.any_node();
        let role = Role::Node(node);
        self.cluster.process(role, Process::kill)??;
        let (file, at, before) = flip(&self.cluster.data(node).join("log"))?;
        self.cluster.process(role, Process::start)??;
        let mut evidence = vec![format!("n{node}: byte {at} of {} changed", file.display())];
        if let Some(how) = self.until_stopped(role, NOTICE_MAX.max(stays)).await? {
            evidence.push(format!("it stopped: {how}"));
            std::fs::write(&file, before)?;
            let pid = self.cluster.process(role, Process::start)??;
            evidence.push(format!("restarted with the original file as process {pid}"));
        } else {
            evidence.push("it kept running with the changed file".to_owned());
        }
        Ok(FaultEffect { targets: vec![role.to_string()], bit: true, evidence })
    }
}

/// The mount point of the block IO controller. It is unmounted on drop if it was mounted here.
struct Controller {
    at: PathBuf,
    is_ours: bool,
}

impl Controller {
    fn find(dir: &Path) -> anyhow::Result<Self> {
        let usual = PathBuf::from(CONTROLLER);
        if usual.join("blkio.throttle.write_iops_device").exists() {
            return Ok(Self { at: usual, is_ours: false });
        }
        // `ip netns exec` remounts `/sys`, which hides the usual mount point.
        let at = dir.join("blkio");
        std::fs::create_dir_all(&at)?;
        run(&["mount", "-t", "cgroup", "-o", "blkio", "none", &at.display().to_string()])
            .context("no block controller here")?;
        Ok(Self { at, is_ours: true })
    }
}

impl Drop for Controller {
    fn drop(&mut self) {
        if self.is_ours {
            // At the latest, it disappears with the tester's mount namespace.
            let _ = works(&["umount", &self.at.display().to_string()]);
            let _ = std::fs::remove_dir(&self.at);
        }
    }
}

/// Writes that the controller has counted.
fn writes(text: &str) -> u64 {
    let lines = text.lines().filter_map(|line| line.split_once(" Write "));
    let counts = lines.filter_map(|(_, count)| count.trim().parse::<u64>().ok());
    counts.fold(0, u64::saturating_add)
}

/// Flips a bit in the middle of the written part of a log's first file. Returns the file, the
/// offset and the original content.
fn flip(log: &Path) -> anyhow::Result<(PathBuf, usize, Vec<u8>)> {
    let mut files: Vec<PathBuf> =
        std::fs::read_dir(log)?.map(|entry| Ok(entry?.path())).collect::<anyhow::Result<_>>()?;
    files.retain(|file| file.extension().is_some_and(|end| end == "log"));
    files.sort();
    let file = files.into_iter().next().context("the log has no file")?;
    let before = std::fs::read(&file)?;
    let written = before.iter().rposition(|byte| *byte != 0).context("the log is empty")?;
    let at = written / 2;
    let mut after = before.clone();
    let byte = after.get_mut(at).context("the offset is outside the file")?;
    *byte ^= 0x10;
    std::fs::write(&file, after)?;
    Ok((file, at, before))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_byte_in_the_middle_changes_and_can_be_put_back() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("identity"), b"x").unwrap();
        std::fs::write(dir.path().join("2.log"), [1, 2, 3]).unwrap();
        std::fs::write(dir.path().join("1.log"), [9, 8, 7, 6, 5, 0, 0, 0, 0, 0]).unwrap();
        let (file, at, before) = flip(dir.path()).unwrap();
        assert_eq!((at, std::fs::read(&file).unwrap()[2]), (2, 7 ^ 0x10));
        assert_eq!(before, [9, 8, 7, 6, 5, 0, 0, 0, 0, 0]);
        assert_eq!(writes("254:0 Read 4\n254:0 Write 32\n254:0 Sync 36\nTotal 36\n"), 32);
    }
}
