//! Backups: writes a cluster's state into folders, verifies them, and restores a new cluster from
//! them.
//!
//! ```text
//! state cut ─▶ StateImage (on each replica) ─▶ pieces ─▶ FolderWriter ─▶ the shard's folder
//!                                                                           │
//!                     Folder::read: verifies every byte and record ◀────────┤
//!                     restore_node: a new node's data directory    ◀────────┘
//! ```
//!
//! A folder has the same content as a snapshot: an offer (its manifest), the checkpoint's pages,
//! and the volumes, with the same checksums and digests. A restore therefore reuses snapshot
//! installation. Records that were still in memory are written into one extra volume at the end.
//!
//! [`Replay`] can also build a folder from checkpoints and the log entries after them. These come
//! from a continuous backup of running nodes (`source`), or from the disks of stopped nodes
//! (`recovery`).
//!
//! - **Invariant:** the images of one state cut together form a consistent state of the whole
//!   cluster ([`ledger::disagreements`]).
//! - **Invariant:** a restored group starts in term 0, which no leader ever has, with all voters at
//!   the same entry. The voters know each other's disk ids before any of them starts.

mod disks;
mod folder;
mod image;
mod left_out;
mod recovery;
mod replay;
mod restore;
mod restore_id;
pub(crate) mod retention;
mod source;

use serde::{Deserialize, Serialize};

use storage::store::{PagesFacts, VolumeFacts};

pub use folder::{Folder, FolderFile, FolderWriter};
pub use image::StateImage;
pub use left_out::LeftOut;
pub use recovery::{Recovery, Survivors};
pub use replay::{Replay, ReplayError, install};
pub use restore::{Raise, RestoreError, Restored, WORK_PREFIX, open_restored, restore_node};
pub(crate) use restore::{UNFINISHED_NAME, await_mark, is_unfinished};
pub use restore_id::RestoreId;
pub use source::{CheckpointHead, EntryKind, LogPage, OpenCheckpoint, ShardFiles, encode_stored};

/// A part of a shard's state, as streamed into a backup folder. Pieces arrive in the order of the
/// variants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Piece {
    /// The header. Sent once, first.
    Head(Vec<u8>),
    /// Raw bytes of the volumes, oldest first.
    Volume(Vec<u8>),
    /// Pages of the ledger image.
    Pages(Vec<u8>),
    /// Records that are not in a volume yet.
    Records(Vec<u8>),
    /// The trailer, with counts and checksums. Sent once, last.
    End(Vec<u8>),
}

/// The content of [`Piece::Head`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Head {
    shard: u16,
    cut: u64,
    index: u64,
    records: u64,
    digest: u128,
    volumes: Vec<VolumeFacts>,
    /// The `recent_*` fields describe the records that are not in a volume yet: their first and
    /// last log time, their digest, and an upper bound on their number.
    recent_ms: (u64, u64),
    recent_digest: u128,
    recent_max: u64,
    /// The feature level that determines the encoding.
    level: u32,
}

/// The content of [`Piece::End`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct End {
    pages: PagesFacts,
    recent: u64,
}

#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod tests;
