//! The archive that a released binary wrote, and clusters that start from it.
//!
//! | in the archive | what it is |
//! | --- | --- |
//! | `n1/` | the data directory of a one-node cluster, killed with SIGKILL |
//! | `backup/` | a backup of the same state |
//! | `keys.toml`, `operator.key` | the gateway's key file and the operator's API key |
//! | `recorded.json` | the [`Manifest`]: every request with its key and answer, and the reads |
//!
//! From level 3 on, the node dies in the middle of a [`Prepared`] transaction. A running cluster
//! would complete it, so `backup/` is made from the data directory. The archive also has:
//!
//! | in the archive | what it is |
//! | --- | --- |
//! | `continuous/` | an encrypted continuous backup, which goes on after the node's restart |
//! | `continuous.key` | its private key |
//! | `live-backup/` | a backup of the running cluster, from before that transaction |
//!
//! From level 4 on, `archive/` has the first day's history. The node and all backups need it. The
//! continuous backup's log also has a split and a merge.

use std::path::{Path, PathBuf};
use std::process::Command;

use jiff::{SignedDuration, Timestamp};
use ledger::feature::LEVEL_FLOOR;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tempfile::TempDir;

use super::deployment::{Deployment, KEY_FILES};
use super::evidence::Evidence;
use super::prepared::Prepared;
use super::recording::Recording;
use super::release::{Release, released_binary};
use crate::support::{BINARY, Cluster, until};

pub(super) const DATA: &str = "n1";
pub(super) const BACKUP: &str = "backup";
pub(super) const LIVE_BACKUP: &str = "live-backup";
pub(super) const CONTINUOUS: &str = "continuous";
pub(super) const CONTINUOUS_KEY: &str = "continuous.key";
pub(super) const ARCHIVE: &str = "archive";
pub(super) const MANIFEST: &str = "recorded.json";

/// What the recorder saw.
#[derive(Serialize, Deserialize)]
pub(crate) struct Manifest {
    /// Log time at the end of the recording, in milliseconds since 1970.
    pub(super) ended_at_ms: i64,
    /// The shards, then the meta group.
    pub(super) groups: Vec<GroupLog>,
    /// The audit's totals.
    pub(super) sums: Value,
    pub(crate) recording: Recording,
    /// Absent at level 1.
    pub(super) evidence: Option<Evidence>,
    /// Absent below level 3.
    pub(super) prepared: Option<Prepared>,
}

/// Log indexes of one Raft group.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct GroupLog {
    pub(super) purged: u64,
    pub(super) checkpoint: u64,
    pub(super) applied: u64,
}

impl GroupLog {
    /// Those of all groups on node 1.
    pub(super) fn of_all(deployment: &Deployment) -> Vec<Self> {
        let of = |group| {
            let at = deployment.cluster.status_of(1, group).unwrap();
            Self {
                purged: at.purged_index,
                checkpoint: at.checkpoint_index,
                applied: at.applied_index,
            }
        };
        (0..=u32::from(deployment.shards)).map(of).collect()
    }
}

/// What a cluster starts from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    DataDirectory,
    Backup,
    /// Restored to the time at which the node was dead.
    ContinuousBackup,
}

/// The unpacked archive, and the wall clock of the cluster that starts from it.
pub(crate) struct Fixture {
    pub(super) directory: TempDir,
    pub(crate) manifest: Manifest,
    pub(super) release: Release,
    clock_offset: SignedDuration,
}

impl Fixture {
    pub(crate) fn unpack(release: Release) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let mut tar = Command::new("tar");
        tar.arg("-xzf").arg(release.archive()).arg("-C").arg(directory.path());
        assert!(tar.status().expect("tar is installed").success());
        let manifest = std::fs::read(directory.path().join(MANIFEST)).unwrap();
        let manifest = serde_json::from_slice(&manifest).unwrap();
        Self { directory, manifest, release, clock_offset: SignedDuration::ZERO }
    }

    pub(crate) fn ended_at(&self) -> Timestamp {
        Timestamp::from_millisecond(self.manifest.ended_at_ms).unwrap()
    }

    /// What the cluster's wall clock shows.
    pub(super) fn now(&self) -> Timestamp {
        Timestamp::now() + self.clock_offset
    }

    /// Sets the wall clock of the cluster's processes. It runs on from there.
    pub(crate) fn set_clock(&mut self, time: Timestamp) {
        self.clock_offset = time.duration_since(Timestamp::now());
        // Renamed into place, so that a running process never reads an empty file.
        let new = self.directory.path().join("clock.new");
        std::fs::write(&new, self.clock_offset.as_millis().to_string()).unwrap();
        std::fs::rename(new, self.clock_file()).unwrap();
    }

    fn clock_file(&self) -> PathBuf {
        self.directory.path().join("clock")
    }

    /// Starts a cluster of the binary under test. Call it once: it moves the files.
    pub(crate) fn start(&self, source: Source) -> Deployment {
        let mut deployment = self.launch(source, None, |_| {});
        deployment.await_leaders();
        until("the cluster serves", || deployment.serves_at(LEVEL_FLOOR).then_some(()));
        deployment
    }

    /// Starts the data directory with the last release, which serves it at its own level.
    pub(crate) fn start_as_released(&self) -> Deployment {
        let mut deployment = self.launch(Source::DataDirectory, Some(&released_binary()), |_| {});
        deployment.await_leaders();
        deployment
    }

    /// Starts the processes after `prepare`, and waits for nothing.
    pub(super) fn launch(
        &self,
        source: Source,
        program: Option<&Path>,
        prepare: impl FnOnce(&Cluster),
    ) -> Deployment {
        let builder = Cluster::builder().program(program.unwrap_or(BINARY.as_ref()));
        let (clock, files) = (self.clock_file(), self.directory.path());
        let environment = [("PAYCORE_CLOCK_FILE", clock.to_str().unwrap())];
        let mut deployment =
            Deployment::launch(builder.env(&environment), self.release, |cluster| {
                prepare(cluster);
                let home = cluster.home.path();
                let stored = match source {
                    Source::DataDirectory => DATA,
                    Source::Backup => BACKUP,
                    Source::ContinuousBackup => CONTINUOUS,
                };
                for name in KEY_FILES.into_iter().chain([stored]) {
                    std::fs::rename(files.join(name), home.join(name)).unwrap();
                }
                if self.release.level >= 4 {
                    std::fs::rename(files.join(ARCHIVE), home.join(ARCHIVE)).unwrap();
                    enable_archive(cluster);
                }
                match source {
                    Source::DataDirectory => {}
                    Source::Backup => self.restore(cluster, BACKUP),
                    Source::ContinuousBackup => {
                        std::fs::rename(files.join(CONTINUOUS_KEY), home.join(CONTINUOUS_KEY))
                            .unwrap();
                        self.restore(cluster, &continuous_until(self.ended_at()));
                    }
                }
            });
        deployment.is_restored = source != Source::DataDirectory;
        deployment
    }

    /// Checks a backup. From level 5 on, that needs the archive, which has moved since the recording.
    pub(super) fn check_backup(&self, cluster: &Cluster, backup: &str, archive: &Path) -> Value {
        let moved = format!("--archive {}", archive.display());
        let flag = if self.release.level >= 5 { moved.as_str() } else { "" };
        cluster.json(&format!("cluster check-backup {backup} {flag}"))
    }

    fn restore(&self, cluster: &Cluster, backup: &str) {
        let checked = self.check_backup(cluster, backup, ARCHIVE.as_ref());
        if self.manifest.prepared.is_some() {
            Prepared::assert_in_backup(&checked);
        }
        let restore =
            format!("cluster restore {backup} --topology cluster.toml --node 1 --data {DATA}");
        // Every fixture has cards, which an id without a time would charge again.
        let (code, _, err) = cluster.run(&format!("{restore} --restore-id {}", "5a".repeat(16)));
        assert!(
            code == 64 && err.contains("would repeat card payments"),
            "exit code {code}: {err}"
        );
        cluster.json(&restore);
    }
}

/// Has the nodes archive each day's history when the next day ends.
pub(super) fn enable_archive(cluster: &Cluster) {
    std::fs::create_dir_all(cluster.home.path().join(ARCHIVE)).unwrap();
    cluster.append_config(&format!("[archive]\nlocation = '{ARCHIVE}'\nafter_days = 1\n"));
}

/// The arguments that name the continuous backup as it was at a time.
pub(super) fn continuous_until(time: Timestamp) -> String {
    format!("{CONTINUOUS} --identity {CONTINUOUS_KEY} --until {time}")
}
