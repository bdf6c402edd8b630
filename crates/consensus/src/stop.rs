//! Why a node must stop. The first reason stands; the binary ends the process.

use std::sync::Arc;

use ledger::{BatchError, Corrupt, LevelUnknown};
use tokio::sync::watch;

use crate::peers::witness::Forgotten;
use storage::log::{ADVICE_NEW_ID, LogError};
use storage::store::{ADVICE_NEWER, StoreError};

/// A bug, corruption, or a disk that said no: nothing that a node may go on from.
#[derive(Clone, Debug, thiserror::Error)]
pub enum StopReason {
    /// The log failed. What to do depends on the error; see there.
    #[error("the log stopped: {0}")]
    Log(#[from] LogError),
    /// A checkpoint or a volume could not be written or read. Look at the disk, then start the node again.
    #[error("shard {shard}: {error}")]
    Store {
        /// The shard.
        shard: u16,
        /// What the store says.
        error: Arc<StoreError>,
    },
    /// The roster's file could not be written. Look at the disk, then start the node again.
    #[error("the roster: {error}")]
    Roster {
        /// What the store says.
        error: Arc<StoreError>,
    },
    /// An entry of the log cannot be read. Keep the data directory for study; this is a bug or corruption.
    #[error("shard {shard}, entry {index}: {error}")]
    Entry {
        /// The shard.
        shard: u16,
        /// The entry.
        index: u64,
        /// What is wrong with it.
        error: BatchError,
    },
    /// A record in a volume cannot be read. Keep the data directory for study; this is a bug or corruption.
    #[error("shard {shard}: {error}")]
    Record {
        /// The shard.
        shard: u16,
        /// What is wrong with it.
        error: Corrupt,
    },
    /// The cluster's feature level was raised above what this release knows. Start the newer release.
    #[error("shard {shard}, entry {index}: {unknown}")]
    Newer {
        /// The shard.
        shard: u16,
        /// The entry that raises it.
        index: u64,
        /// The level.
        unknown: LevelUnknown,
    },
    /// The ledger refused to go on: a bug, or a log that is wrong. Report it: the other nodes will stop there too.
    #[error("shard {shard}, entry {index}: the ledger panicked: {why}")]
    Ledger {
        /// The shard.
        shard: u16,
        /// The entry that was being applied.
        index: u64,
        /// What it said.
        why: Arc<str>,
    },
    /// This replica differs from a majority. Keep the data directory for study; let the node rejoin under a new id.
    #[error("shard {shard}: the ledger differs from a majority's at entry {index} (DIVERGED)")]
    Diverged {
        /// The shard.
        shard: u16,
        /// The entry after which they differ.
        index: u64,
    },
    /// The disk has lost writes that were promised to last. The node must rejoin under a new id.
    #[error("shard {shard}: the disk went backwards: {forgotten}")]
    Forgot {
        /// The shard.
        shard: u16,
        /// What is missing.
        forgotten: Forgotten,
    },
    /// The leader's log lacks entries that this node knows to be committed, so a majority of disks went backwards.
    #[error(
        "shard {shard}: entries up to {committed} were committed, but the leader of term {term} has another history"
    )]
    CommittedLost {
        /// The shard.
        shard: u16,
        /// The last entry that this node knows to be committed.
        committed: u64,
        /// The leader's term.
        term: u64,
    },
    /// A shard's checkpoints are bad, its log does not reach back to its beginning, and nobody else keeps it. Restore the
    /// cluster from a backup; keep the data directory until that is done.
    #[error(
        "shard {shard}: the state is lost, the log begins behind entry {from}, and no other node keeps the shard"
    )]
    StateLost {
        /// The shard.
        shard: u16,
        /// The last entry that the log has let go.
        from: u64,
    },
    /// The cluster knows this node id with another data directory. The node must rejoin under a new id.
    #[error("the cluster knows this node with another data directory")]
    DiskReplaced,
    /// Raft itself stopped. Report it with the node's output; starting the node again is safe.
    #[error("shard {shard}: Raft stopped: {error}")]
    Raft {
        /// The shard.
        shard: u16,
        /// What it said.
        error: Arc<str>,
    },
}

impl StopReason {
    /// Whether the disk returned other bytes than were written, or a checkpoint's database failed.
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

    /// What an operator does about it.
    #[must_use]
    pub fn advice(&self) -> &'static str {
        match self {
            Self::Log(error) => error.advice(),
            Self::Store { error, .. } | Self::Roster { error } => error.advice(),
            Self::Forgot { .. } | Self::Diverged { .. } => ADVICE_NEW_ID,
            Self::DiskReplaced => {
                "check --data, and that the volume is mounted: with its own directory the node starts as usual. Only if that \
                 directory is lost, let an empty node join under a new id (`paycore cluster replace-node --help`). If it was just \
                 restored, restore it with the same backup, restore id and `groups` as the other nodes"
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

/// Turned once, by whoever finds a reason first.
#[derive(Clone, Debug)]
pub(crate) struct StopSwitch(Arc<watch::Sender<Option<StopReason>>>);

impl StopSwitch {
    pub(crate) fn new() -> Self {
        Self(Arc::new(watch::Sender::new(None)))
    }

    /// Stops the node, unless it stops already. Gives the first reason: of whatever else fails then, it is the cause.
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

    /// The reason, once there is one.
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

    /// A group that cannot apply an entry ends, and openraft says so too: an operator must hear of the entry.
    #[test]
    fn what_fails_because_the_node_stops_is_not_why_it_does() {
        let switch = StopSwitch::new();
        let newer = StopReason::Newer { shard: 4, index: 7, unknown: LevelUnknown { level: 9 } };
        assert!(matches!(switch.stop(newer), StopReason::Newer { .. }));
        let stands = switch.stop(StopReason::Raft { shard: 4, error: "a fatal error".into() });
        assert!(matches!(stands, StopReason::Newer { index: 7, .. }), "{stands}");
        assert_eq!(stands.advice(), ADVICE_NEWER);
    }
}
