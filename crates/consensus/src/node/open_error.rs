//! Why a node cannot be opened, with advice for the operator.

use std::io;
use std::path::PathBuf;

use storage::log::{self, LogError};
use storage::store::StoreError;

#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The configuration does not name this node among the peers. Compare it with the topology.
    #[error("node {0} is not among its peers")]
    NotAPeer(u64),
    /// A restore into the data directory did not finish. Empty it, and restore it again.
    #[error("the restoration of the data directory was not finished")]
    HalfRestored,
    #[error(
        "the data directory was created with the real clock, and a test clock cannot be switched on for existing data"
    )]
    CreatedWithRealClock,
    #[error("the data directory was created with a test clock, which cannot be switched off")]
    CreatedWithTestClock,
    #[error("`shards` is {configured} in the topology, but the data was created with {stored}")]
    ShardCount { stored: u16, configured: u16 },
    /// A new data directory would lie inside an existing one, or directly above it.
    #[error("--data {} holds no node's data, but {} does", given.display(), existing.display())]
    Nested {
        given: PathBuf,
        /// The data directory above or below it.
        existing: PathBuf,
    },
    #[error("--data {} is a backup, not a data directory", .0.display())]
    IsBackup(PathBuf),
    #[error("--id is {given}, but the data directory belongs to node {owner}")]
    OtherNode { given: u64, owner: u64 },
    /// The in-memory store would discard the checkpoints on the disk.
    #[error("`store.kind` is \"memory\", but the data directory has checkpoints on disk")]
    CheckpointsOnDisk,
    /// The data directory is locked by another process, or the operating system refuses access.
    #[error("the data directory: {0}")]
    Disk(#[from] io::Error),
    #[error("the log: {0}")]
    Log(#[from] LogError),
    /// There are checkpoints, but no log. Put the log back, or rejoin with an empty directory under
    /// a new node id.
    #[error("shard {shard} has a checkpoint, but there is no log")]
    LogMissing {
        /// The first shard that has one.
        shard: u16,
    },
    /// The directory has been part of a cluster, and its log is gone. As [`OpenError::LogMissing`].
    #[error("the data directory has been part of a cluster, but there is no log")]
    LogGone,
    #[error("shard {shard}: {error}")]
    Store { shard: u16, error: StoreError },
    /// The roster file cannot be read. Put it back, or rejoin with an empty directory under a new
    /// node id.
    #[error("the roster: {error}")]
    Roster { error: StoreError },
}

impl OpenError {
    /// Whether the data is sound, and the flags or the topology are wrong.
    #[must_use]
    pub const fn is_configuration(&self) -> bool {
        matches!(
            self,
            Self::CreatedWithRealClock
                | Self::CreatedWithTestClock
                | Self::ShardCount { .. }
                | Self::Nested { .. }
                | Self::IsBackup(_)
                | Self::OtherNode { .. }
                | Self::CheckpointsOnDisk
        )
    }

    #[must_use]
    pub fn advice(&self) -> &'static str {
        match self {
            Self::NotAPeer(_) => "compare --id with the topology",
            Self::HalfRestored => "empty the directory, and restore it again",
            Self::CreatedWithRealClock => {
                "start it without a test clock, or use an empty data directory"
            }
            Self::CreatedWithTestClock => {
                "add [test_clock] to the topology, or use an empty data directory"
            }
            Self::ShardCount { .. } => {
                "set `shards` back; a cluster keeps the count that it was created with"
            }
            Self::Nested { .. } => {
                "pass the existing directory as --data; for a new node, choose a directory that is neither inside nor above it"
            }
            Self::IsBackup(_) => "make a data directory from it with `paycore cluster restore`",
            Self::OtherNode { .. } => "correct --id or --data; nothing is lost",
            Self::CheckpointsOnDisk => "set `store.kind` to \"sled\" or \"redb\"",
            Self::Disk(_) => "check its permissions, and that no other process is using it",
            Self::Log(error) => error.advice(),
            Self::LogMissing { .. } | Self::LogGone => log::ADVICE_NEW_ID,
            Self::Store { error, .. } => error.advice(),
            Self::Roster { error } => match error.advice() {
                _ if matches!(error, StoreError::Corrupt { .. }) => log::ADVICE_NEW_ID,
                other => other,
            },
        }
    }
}
