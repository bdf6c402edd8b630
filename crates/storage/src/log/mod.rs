//! A node's Raft log and votes: segment files with one stream for all groups.
//!
//! Every acknowledged write depends on this module. So it is small and independent of Raft
//! (entries, votes, commit points and purge points are opaque bytes), and its tests crash it at
//! every disk operation.
//!
//! # The idea
//!
//! The requests of all groups are collected in one *frame*. One write and one sync make them
//! durable atomically. A frame is written only after the previous frame's sync has returned. So an
//! intact frame proves that all earlier ones were synced, and a bad frame with anything after it is
//! corruption, not a torn write.
//!
//! ```text
//! identity              {magic, version, disk id, crc}
//! 0000000006.log        [head][frame][frame][frame]0000
//! 0000000007.log        [head][frame][frame][frame][frame]00000000000000000000
//! 0000000008.log        00000000000000000000000000000000000000000000000000000     prepared
//!
//! head     magic 8 | version 4 | segment 4 | first frame 8 | salt 8 | len 4 | crc 4 | records
//! frame    magic 4 | len 4 | sequence 8 | salt 8 | payload crc 4 | crc 4            | records
//! record   kind 1, zero 3 | group 4 | index 8 | len 4 | crc 4                       | body
//!
//! kinds    1 append    2 truncate from    3 purge up to    4 vote    5 committed    6 begin at
//!          7 next is (in heads only)
//! ```
//!
//! A segment is zeroed and made durable before it is used. Later syncs then change no metadata, and
//! everything after the last frame is known to be zero.
//!
//! A segment's head repeats every group's vote, commit point, purge point and range of entries, so
//! old segments need not be kept for those. Recovery checks each head against the earlier segments.
//! The salt is derived from the disk id, and identifies segments of another log.
//!
//! Checksums are CRC-32. A frame's header has its own, so that the length is known even if the
//! payload is bad. A vote is acknowledged only after a second, empty frame is synced after it, so
//! that a corrupt vote never looks like a torn write.
//!
//! # Recovery rules
//!
//! 1. A bad frame with anything written after it, or in any but the newest segment, is corrupt. The
//!    log is refused, and never truncated.
//! 2. A bad frame with nothing after it is torn. It is zeroed, synced and reported. A corrupt last
//!    frame looks the same, so the peers' record of the node's promises decides whether it may
//!    vote.
//! 3. A missing segment in the middle is refused. One at the front is accepted only if all its
//!    entries were purged.
//! 4. An identity without segments is refused, and so are segments without an identity. An empty
//!    directory is a new node.
//! 5. Nothing is written after the first failed write or sync. A failed sync is never retried.
//!
//! No log can detect a tail that has vanished completely. The peers must detect that.
//!
//! # Structure
//!
//! ```text
//! GroupLog ─▶ entry cache (readable at once) ─▶ queue ─▶ writer: Wal::put … Wal::commit ─▶ Disk ─▶ done
//!     ▲                                                        │
//!     └─ read: bodies in memory, else places on disk ◀─ index ─┘    helper: prepares, unlinks
//! ```
//!
//! [`Wal`] is the whole log with a single owner, and uses no thread or clock. [`LogWriter`] moves
//! it to a thread, and hands out [`Log`] and [`GroupLog`]. [`InlineWriter`] does the same without
//! threads, for the simulator. [`RealDisk`] and [`sim_disk::SimDisk`] are the disks.

mod disk;
mod entry_cache;
mod error;
mod failure;
mod format;
mod group_log;
mod housekeeping;
mod index;
mod inspect;
mod queue;
mod real_disk;
mod recovery;
mod replay;
mod scrub;
mod segment;
pub mod sim_disk;
mod standing;
mod wal;
mod writer;

#[cfg(test)]
mod tests;

// The queue imports these from here, so that `make loom` can replace them.
use std::{sync, thread};

pub use disk::{Disk, DiskFile};
pub use entry_cache::REQUEST_BYTES_MAX;
pub use error::{ADVICE_NEW_ID, Action, Damage, LogError, Misuse};
pub use failure::Watcher;
pub use format::DiskId;
pub use group_log::GroupLog;
pub use inspect::{Finding, has_log, inspect};
pub use queue::{Done, Wakeup};
pub use real_disk::RealDisk;
pub use recovery::{Cut, Recovered};
pub use sim_disk::SimDisk;
pub use wal::{Counts, Options, Wal};
pub use writer::{InlineWriter, Log, LogWriter, WriterOptions};
