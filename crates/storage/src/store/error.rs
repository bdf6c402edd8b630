//! The store's errors, with advice for the operator.
//!
//! None of them ever becomes a request's outcome. A read error of the disk stops a running node. At startup, a
//! damaged checkpoint falls back to the previous one.

use std::{
    io,
    path::{Path, PathBuf},
};

/// The advice for data written by a newer release.
pub const ADVICE_NEWER: &str = "start the release that wrote it, or a newer one";

pub(super) const MISSING: &str = "is missing";
pub(super) const DAMAGED: &str = "is damaged";
pub(super) const SLOW: &str = "has not arrived yet";

#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// An IO error. The node stops, and never retries a failed write or sync, because its effect is
    /// unknown. Check the disk, then restart the node.
    #[error("cannot {doing} {path}: {source}")]
    Io {
        /// The operation, as a verb.
        doing: &'static str,
        path: PathBuf,
        source: io::Error,
    },
    /// Damaged data. At startup the affected checkpoint is skipped, and a running node stops. If it
    /// happens again, replace the disk or move the replica.
    #[error("{path} is corrupt at byte {offset}: {what}")]
    Corrupt {
        /// The file, or the directory of a generation.
        path: PathBuf,
        offset: u64,
        what: &'static str,
    },
    /// A file has an unknown format version. Run the release that wrote it.
    #[error("{path} has the unknown format version {version}")]
    Version { path: PathBuf, version: u8 },
    /// The state has a feature level that this release does not know. Run the newer release.
    #[error("the state is of feature level {level}, and this release knows up to {level_max}")]
    Newer { level: u32, level_max: u32 },
    /// The backend failed. Handle it like [`StoreError::Io`].
    #[error("the state store failed at {path}: {source}")]
    Backend { path: PathBuf, source: Box<dyn std::error::Error + Send + Sync> },
    /// A generation is open elsewhere. Two processes must not share a data directory.
    #[error("{path} is still open elsewhere")]
    StillOpen { path: PathBuf },
    /// A key, value, batch or chunk exceeds its limit, which is a bug of the caller.
    #[error("{what} of {len} bytes, at most {len_max} are allowed")]
    TooLong { what: &'static str, len: usize, len_max: usize },
    /// Keys are not strictly increasing within a file, or two volumes have the same key. This is a
    /// bug of the caller.
    #[error("keys do not rise strictly in {path}")]
    Unsorted { path: PathBuf },
    /// The caller rejected an image because of its count, its digest or a record.
    #[error("the image was refused: {what}")]
    Refused { what: &'static str },
    /// The checkpoint or snapshot is older than the current one. Discard it.
    #[error("a newer checkpoint is already named")]
    Superseded,
    /// The same kind of work is already running. Retry when it has finished.
    #[error("a {what} is already under way")]
    Busy { what: &'static str },
    /// An earlier write of `CURRENT` failed, or the directory is closed. Restart the node if it has
    /// stopped.
    #[error("the store has stopped: a write failed, or it was closed")]
    Stopped,
    /// The caller's [`Pace`](super::Pace) cancelled the read.
    #[error("the read was cancelled")]
    GivenUp,
    /// The directory has no usable checkpoint. The node rebuilds the state from its log if that is
    /// complete, and otherwise from a peer ([`super::Checkpoints::open_anew`]).
    #[error("no usable checkpoint in {dir}: {why}")]
    Rebuild {
        dir: PathBuf,
        /// The error of the oldest checkpoint.
        #[source]
        why: Box<StoreError>,
    },
    /// The newest checkpoint ends before the log begins: it is an old copy, or files are missing.
    /// Handle it like [`StoreError::Rebuild`].
    #[error("{dir} ends with entry {}, and the log begins after entry {purged}", checkpoint.unwrap_or(0))]
    Behind {
        dir: PathBuf,
        /// The last entry that the newest checkpoint covers, if there is one.
        checkpoint: Option<u64>,
        purged: u64,
    },
    /// The archive failed. The node goes on, and the read or the archiving can be tried again.
    #[error("archive object {object} {what}")]
    Archive {
        object: String,
        what: &'static str,
        /// Only for operators, because it may name the store's address.
        #[source]
        cause: Option<io::Error>,
    },
}

impl StoreError {
    pub(super) fn archive(object: &str, what: &'static str) -> Self {
        Self::Archive { object: object.to_owned(), what, cause: None }
    }

    /// The archive object that the store has lost or damaged.
    #[must_use]
    pub fn lost_object(&self) -> Option<&str> {
        let Self::Archive { object, what: MISSING | DAMAGED, .. } = self else { return None };
        Some(object)
    }

    /// Whether the archive works, and only had no time for the caller.
    #[must_use]
    pub fn is_archive_slow(&self) -> bool {
        matches!(self, Self::Archive { what: SLOW, .. })
    }

    #[must_use]
    pub fn path(&self) -> Option<&Path> {
        match self {
            Self::Io { path, .. }
            | Self::Corrupt { path, .. }
            | Self::Version { path, .. }
            | Self::Backend { path, .. }
            | Self::StillOpen { path }
            | Self::Unsorted { path } => Some(path),
            Self::Rebuild { why, .. } => why.path(),
            _ => None,
        }
    }

    #[must_use]
    pub fn advice(&self) -> &'static str {
        match self {
            Self::Io { source, .. } if source.kind() == io::ErrorKind::StorageFull => {
                "make room on the disk, then start the node again"
            }
            Self::Io { .. } | Self::Backend { .. } => {
                "make room on the disk if it is full, else look at it and at the kernel's log; then start the node again"
            }
            Self::Corrupt { .. }
            | Self::Unsorted { .. }
            | Self::Refused { .. }
            | Self::Rebuild { .. }
            | Self::Behind { .. } => {
                "start the node again: it sets the bad file aside and recovers the state from its log or its peers; if this \
                 happens again, replace the disk"
            }
            Self::Archive { .. } => {
                "check the archive's store, and put back any object that it has lost"
            }
            Self::Version { .. } => "start the release that wrote it",
            Self::Newer { .. } => ADVICE_NEWER,
            Self::StillOpen { .. } => "end the other process that uses this data directory",
            Self::TooLong { .. }
            | Self::Superseded
            | Self::Busy { .. }
            | Self::GivenUp
            | Self::Stopped => "start the node again, and report this",
        }
    }
}
