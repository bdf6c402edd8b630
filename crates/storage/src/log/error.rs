//! The log's errors, with advice for the operator.

use std::{fmt, io, sync::Arc};

/// Why a log cannot be opened, or why it stopped. Each variant names the file and the offset.
///
/// Every one of them stops the node, because a node with an unreliable log must not vote.
#[derive(Clone, Debug, thiserror::Error)]
pub enum LogError {
    /// An IO error. Check the kernel's log and the free space. After a full disk, free some space
    /// and restart the node. After a failing disk, replace it and rejoin empty under a new node id.
    #[error("{file}, offset {offset}: {action} failed: {source}")]
    Disk {
        /// The file, or `.` for the directory itself.
        file: String,
        offset: u64,
        action: Action,
        source: Arc<io::Error>,
    },
    /// Synced bytes have changed. Do not truncate anything by hand. Keep the directory for
    /// analysis, and rejoin empty under a new node id. Suspect this machine's disk, controller or
    /// memory.
    #[error("{file}, offset {offset}: corrupt: {damage}")]
    Corrupt {
        /// The segment or the identity file.
        file: String,
        /// The start of the damaged head, frame or record.
        offset: u64,
        damage: Damage,
    },
    /// A segment between two others is missing. Put the file back if it was moved. Otherwise rejoin
    /// empty under a new node id.
    #[error("{file}, offset {offset}: the segment is missing, and a later one is there")]
    MissingSegment {
        file: String,
        /// Always 0.
        offset: u64,
    },
    /// A group's entries start after its purge point, so an old segment that was still needed is
    /// missing. Put the file back, or rejoin empty under a new node id.
    #[error("{file}, offset {offset}: group {group} lacks {first} to {last}, never purged")]
    MissingEntries {
        /// The oldest existing segment.
        file: String,
        /// Always 0.
        offset: u64,
        group: u32,
        first: u64,
        last: u64,
    },
    /// The directory has an identity file but no segments, so the log was lost. Put the segments
    /// back, or rejoin empty under a new node id. Never delete the identity file and keep the node
    /// id: the node would forget its votes.
    #[error("{file}, offset {offset}: an identity without any segment")]
    MissingLog {
        file: String,
        /// Always 0.
        offset: u64,
    },
    /// The directory has segments but no identity file. Put the file back, because the log's owner
    /// cannot be verified without it.
    #[error("{file}, offset {offset}: a segment without an identity file")]
    MissingIdentity {
        /// The oldest segment.
        file: String,
        /// Always 0.
        offset: u64,
    },
    /// The segment belongs to another log, so files were copied between nodes. Put each back where
    /// it came from.
    #[error("{file}, offset {offset}: the segment belongs to another log")]
    Foreign {
        file: String,
        /// Always 0.
        offset: u64,
    },
    /// The file has an unknown format version. Start the release that wrote it.
    #[error("{file}, offset {offset}: format version {found} is not known to this program")]
    Version {
        /// The segment or the identity file.
        file: String,
        /// The offset of the version field.
        offset: u64,
        found: u32,
    },
    /// One of the log's threads panicked. Report it with the node's output. Restarting the node is
    /// safe.
    #[error("{file}, offset {offset}: a thread of the log has died")]
    Died {
        /// The file that the thread was working on, or `.`.
        file: String,
        /// Always 0.
        offset: u64,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Create,
    Open,
    Remove,
    List,
    Write,
    Read,
    /// A sync of a file or of the directory. It is never retried, because the disk's content is
    /// unknown after a failed sync.
    Sync,
    Length,
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Create => "create",
            Self::Open => "open",
            Self::Remove => "remove",
            Self::List => "list",
            Self::Write => "write",
            Self::Read => "read",
            Self::Sync => "sync",
            Self::Length => "length",
        })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Damage {
    #[error("the identity fails its checksum")]
    Identity,
    /// A segment's head fails its checksum, and the segment was in use.
    #[error("the segment's head fails its checksum")]
    Head,
    /// A segment's head disagrees with the state that the earlier segments give.
    #[error("the segment's head contradicts the segments before it")]
    HeadState,
    /// A frame fails its checksum, and later data proves that it was synced.
    #[error("a frame fails its checksum, and was synced")]
    Frame,
    /// A frame is intact, but has the wrong sequence number.
    #[error("a frame is out of order")]
    FrameOrder,
    /// A segment ends before the frame at which the next one begins.
    #[error("frames are missing at the segment's end")]
    FramesMissing,
    /// A frame is intact, but has an invalid record, from a bug or a newer release.
    #[error("a record is invalid")]
    Record,
    /// A record fails its checksum, or is not the entry the index expects here.
    #[error("a record is not what was written")]
    Entry,
    #[error("the segment is larger than any segment may be")]
    Size,
}

/// A request that the log refuses without any change. It means that the caller has a bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Misuse {
    /// Entries must be consecutive.
    #[error("entry {found} does not follow: entry {expected} is due")]
    Gap { expected: u64, found: u64 },
    /// Purged entries were applied, and applied entries must never be truncated.
    #[error("truncation down to entry {from} reaches below the first entry held, {first}")]
    BelowPurge {
        /// The first entry that would have been removed.
        from: u64,
        first: u64,
    },
    /// One request is larger than a frame may be.
    #[error("{bytes} bytes are more than one request may have")]
    TooLarge { bytes: u64 },
    #[error("the log is closed")]
    Closed,
}

/// The advice for a node that has lost votes or entries. Its id must not be reused.
pub const ADVICE_NEW_ID: &str = "what this node promised is lost, so never start it empty under this id: keep the directory \
                                 for study, let an empty node join under a new id, and remove this one \
                                 (`paycore cluster --help`)";

impl LogError {
    #[must_use]
    pub fn advice(&self) -> &'static str {
        match self {
            Self::Disk { source, .. } if source.kind() == io::ErrorKind::StorageFull => {
                "make room on the disk, then start the node again"
            }
            Self::Disk { .. } => {
                "look at the disk and at the kernel's log, then start the node again; if the disk is bad, replace it, and \
                 let an empty node join under a new id"
            }
            Self::Corrupt { .. } | Self::MissingSegment { .. } | Self::MissingEntries { .. } => {
                ADVICE_NEW_ID
            }
            Self::MissingLog { .. } | Self::MissingIdentity { .. } => {
                "bring the missing files back; else what this node promised is lost: let an empty node join under a new id, \
                 and remove this one (`paycore cluster --help`)"
            }
            Self::Foreign { .. } => {
                "files were copied between nodes: put each back where it came from"
            }
            Self::Version { .. } => "start the release that wrote it",
            Self::Died { .. } => {
                "report this with the node's output; starting the node again is safe"
            }
        }
    }
}

impl From<LogError> for io::Error {
    fn from(error: LogError) -> Self {
        let kind = match &error {
            LogError::Disk { source, .. } => source.kind(),
            LogError::Died { .. } => io::ErrorKind::Other,
            LogError::Corrupt { .. }
            | LogError::MissingSegment { .. }
            | LogError::MissingEntries { .. }
            | LogError::MissingLog { .. }
            | LogError::MissingIdentity { .. }
            | LogError::Foreign { .. }
            | LogError::Version { .. } => io::ErrorKind::InvalidData,
        };
        Self::new(kind, error)
    }
}

impl From<Misuse> for io::Error {
    fn from(misuse: Misuse) -> Self {
        Self::new(io::ErrorKind::InvalidInput, misuse)
    }
}
