//! Volumes: what left memory for good, in immutable sorted files.
//!
//! History, outcomes and closed orders are written once and asked for rarely, at a million records a
//! second: a row each in a tree would cost more than the transfer. A volume is the interval between two
//! spills, sorted by key, and later a run of such intervals merged into one.
//!
//! ```text
//! head      magic, version
//! blocks    at most 16 KiB each (one long record may exceed it): records and runs, perhaps compressed
//! filter    a blocked Bloom filter over the items that the caller draws from its records
//! index     per block: first key, length, CRC; then the last key of all
//! footer    sealed: counts, interval, sums; where filter and index lie, and their checksums
//! tail      length of the footer, magic
//! ```
//!
//! A chain of checksums proves every byte: `CURRENT` names the facts that the footer repeats, the footer
//! proves filter and index, the index proves each block each time it is read.
//!
//! - **Invariant:** keys rise strictly within a volume, and a key lies in at most one volume of a
//!   checkpoint. Merging refuses a key that comes twice.
//! - **Invariant:** volumes of a checkpoint lie in log order, and their intervals do not overlap.
//! - **Invariant:** a volume is never changed. It is dropped when no checkpoint names it, and none will.

mod block;
mod compression;
mod filter;
mod format;
mod left;
mod merge;
mod range;
mod reader;
mod sweep;
mod writer;

#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod tests;

pub use block::{Run, Runs, Unpack};
pub(super) use format::PREFIX;
pub use format::{
    FilterItem, FilterOf, Format, Interval, LogIndex, LogTimeMs, MadeMs, Sought, VolumeFacts,
};
pub use left::Left;
pub use merge::at_once;
pub(super) use merge::{due, merge};
pub use range::{Range, RangeRev};
pub use reader::Volume;
pub use sweep::Stretch;
pub(super) use sweep::Sweep;
pub use writer::{VolumePlan, VolumeWriter};
