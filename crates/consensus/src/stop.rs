//! The reasons for which a node must stop. The first reason is kept, and the binary then exits.

use std::path::PathBuf;
use std::sync::Arc;

use ledger::{BatchError, Corrupt, LevelUnknown};
use tokio::sync::watch;

use crate::peers::witness::Forgotten;
use storage::log::{ADVICE_NEW_ID, LogError};
use storage::store::{ADVICE_NEWER, StoreError};

/// A bug, corruption or a disk error, after which the node must not continue.
#[derive(Clone, Debug, thiserror::Error)]
pub enum StopReason {
    /// The log failed. The advice depends on the error.
    #[error("the log stopped: {0}")]
    Log(#[from] LogError),
    /// A checkpoint or a volume could not be written or read. Check the disk, then restart the
    /// node.
    #[error("shard {shard}: {error}")]
    Store { shard: u16, error: Arc<StoreError> },
    /// The roster file could not be written. Check the disk, then restart the node.
    #[error("the roster: {error}")]
    Roster { error: Arc<StoreError> },
    /// A log entry cannot be decoded, because of a bug or corruption. Keep the data directory for
    /// analysis.
    #[error("shard {shard}, entry {index}: {error}")]
    Entry { shard: u16, index: u64, error: BatchError },
    /// A record in a volume cannot be decoded, because of a bug or corruption. Keep the data
    /// directory for analysis.
    #[error("shard {shard}: {error}")]
    Record { shard: u16, error: Corrupt },
    /// The cluster's feature level was raised above what this release knows. Start the newer release.
    #[error("shard {shard}, entry {index}: {unknown}")]
    Newer {
        shard: u16,
        /// The entry that raises the level.
        index: u64,
        unknown: LevelUnknown,
    },
    /// The ledger panicked, because of a bug or a wrong log. Report it: the other replicas will
    /// stop at the same entry.
    #[error("shard {shard}, entry {index}: the ledger panicked: {why}")]
    Ledger { shard: u16, index: u64, why: Arc<str> },
    /// This replica differs from a majority. Keep the data directory for analysis, and rejoin under
    /// a new id.
    #[error("shard {shard}: the ledger differs from a majority's at entry {index} (DIVERGED)")]
    Diverged {
        shard: u16,
        /// The entry after which they differ.
        index: u64,
    },
    /// This replica's records of a day differ from a majority's. Keep the data directory for analysis, and rejoin under a new id.
    #[error(
        "shard {shard}'s group: the hash of a day's books differs from a majority's (DIVERGED)"
    )]
    OtherBooks { shard: u16 },
    /// The disk has lost writes that the node had acknowledged. The node must rejoin under a new
    /// id.
    #[error("shard {shard}: the disk went backwards: {forgotten}")]
    Forgot { shard: u16, forgotten: Forgotten },
    /// The data directory is a copy, and no peer remembers what the node has acknowledged.
    #[error("{} shows that the data directory is a copy, and no running node can tell whether it is current", mark.display())]
    Copied { mark: PathBuf },
    /// The leader's log lacks entries that this node knows to be committed, so a majority of disks
    /// was rolled back.
    #[error(
        "shard {shard}: entries up to {committed} were committed, but the leader of term {term} has another history"
    )]
    CommittedLost {
        shard: u16,
        /// The last entry that this node knows to be committed.
        committed: u64,
        term: u64,
    },
    /// A shard has no usable checkpoint, its log is partly purged, and no other node has a replica.
    /// Restore the cluster from a backup, and keep the data directory until that is done.
    #[error(
        "shard {shard}: the state is lost, the log begins after entry {from}, and no other node keeps the shard"
    )]
    StateLost {
        shard: u16,
        /// The last purged entry.
        from: u64,
    },
    /// The cluster knows this node id with another data directory. The node must rejoin under a new id.
    #[error("the cluster knows this node with another data directory")]
    DiskReplaced,
    /// Raft itself stopped. Report it with the node's output. Restarting the node is safe.
    #[error("shard {shard}: Raft stopped: {error}")]
    Raft { shard: u16, error: Arc<str> },
}

impl StopReason {
    /// Whether the disk returned different bytes than were written, or a checkpoint's database
    /// failed.
    #[must_use]
    pub fn is_damage(&self) -> bool {
        matches!(self, Self::Store { error, .. } if matches!(**error, StoreError::Corrupt { .. } | StoreError::Backend { .. }))
            || matches!(
                self,
                Self::Record { .. }
                    | Self::Log(
                        LogError::Corrupt { .. }
                            | LogError::MissingSegment { .. }
                            | LogError::MissingEntries { .. }
                    )
            )
    }

    #[must_use]
    pub fn advice(&self) -> &'static str {
        match self {
            Self::Log(error) => error.advice(),
            Self::Store { error, .. } | Self::Roster { error } => error.advice(),
            Self::Forgot { .. } | Self::Diverged { .. } | Self::OtherBooks { .. } => ADVICE_NEW_ID,
            Self::DiskReplaced => {
                "check --data, and that the volume is mounted: with its own directory the node starts as usual. Only if that \
                 directory is lost, let an empty node join under a new id (`paycore cluster replace-node --help`). If it was just \
                 restored, restore it with the same backup, restore id and `groups` as the other nodes"
            }
            Self::Copied { .. } => {
                "an old copy would forget acknowledged payments, so start the node on its own directory. If the node has not run \
                 since the copy was made, delete that file and start it again"
            }
            Self::CommittedLost { .. } => {
                "stop the gateways and copy this data directory: it may hold the only record of acknowledged payments. \
                 The other nodes were probably started from old copies of their disks; put their current ones back"
            }
            Self::Newer { .. } => ADVICE_NEWER,
            Self::StateLost { .. } => {
                "keep the data directory, and restore the cluster from a backup"
            }
            Self::Entry { .. } | Self::Record { .. } | Self::Ledger { .. } | Self::Raft { .. } => {
                "keep the data directory, and report this with the node's output"
            }
        }
    }
}

/// Holds the first reason to stop.
#[derive(Clone, Debug)]
pub(crate) struct StopSwitch(Arc<watch::Sender<Option<StopReason>>>);

impl StopSwitch {
    pub(crate) fn new() -> Self {
        Self(Arc::new(watch::Sender::new(None)))
    }

    /// Stops the node, unless it is already stopping. Returns the first reason, since later
    /// failures follow from it.
    pub(crate) fn stop(&self, reason: StopReason) -> StopReason {
        let mut stands = reason.clone();
        self.0.send_if_modified(|first| {
            if let Some(first) = first {
                stands.clone_from(first);
                return false;
            }
            tracing::error!(%reason, "the node stops");
            *first = Some(reason);
            true
        });
        stands
    }

    pub(crate) fn watch(&self) -> watch::Receiver<Option<StopReason>> {
        self.0.subscribe()
    }

    pub(crate) fn is_stopped(&self) -> bool {
        self.0.borrow().is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// When a group cannot apply an entry, openraft also reports a fatal error. The operator must
    /// see the original reason.
    #[test]
    fn a_later_failure_does_not_replace_the_first_stop_reason() {
        let switch = StopSwitch::new();
        let newer = StopReason::Newer { shard: 4, index: 7, unknown: LevelUnknown { level: 9 } };
        assert!(matches!(switch.stop(newer), StopReason::Newer { .. }));
        let stands = switch.stop(StopReason::Raft { shard: 4, error: "a fatal error".into() });
        assert!(matches!(stands, StopReason::Newer { index: 7, .. }), "{stands}");
        assert_eq!(stands.advice(), ADVICE_NEWER);
    }
}
