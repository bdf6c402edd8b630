//! Volumes: immutable sorted files for the records that have left memory.
//!
//! History, outcomes and closed orders are written once, at up to a million records a second, and
//! are rarely read. A tree row for each would cost more than the transfer. A volume holds the
//! records between two spills, sorted by key. Later, several neighbouring volumes are merged into
//! one.
//!
//! ```text
//! head      magic, version
//! blocks    at most 16 KiB each (one long record may exceed it): records and runs, perhaps compressed
//! filter    a blocked Bloom filter over the items that the caller derives from its records
//! index     per block: first key, length, CRC; then the volume's last key
//! footer    sealed: counts, interval, sums; the position and checksum of filter and index
//! tail      length of the footer, magic
//! ```
//!
//! An *archived* volume has only the records that stay on a node's disk. After its index come a
//! filter and an index for the others, whose blocks are in an object of the archive.
//!
//! A chain of checksums covers every byte. `CURRENT` has the facts that the footer repeats, the
//! footer verifies the filter and the index, and the index verifies each block on every read.
//!
//! - **Invariant:** keys strictly increase within a volume, and a key is in at most one volume of a
//!   checkpoint. Merging refuses a duplicate key.
//! - **Invariant:** a checkpoint's volumes are in log order, and their intervals do not overlap.
//! - **Invariant:** a volume is never modified. It is removed when no checkpoint names it, and none
//!   will.

mod block;
mod compression;
mod filter;
mod format;
mod index;
mod items;
mod left;
mod merge;
mod range;
mod reader;
mod sections;
mod subtract;
mod sweep;
mod writer;

#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod tests;

pub use block::{Run, Runs, Unpack};
pub(super) use filter::{Filter, Probe};
pub(super) use format::PREFIX;
pub use format::{
    FilterItem, FilterOf, Format, Interval, LogIndex, LogTimeMs, MadeMs, Sought, VolumeFacts,
};
pub(super) use items::Items;
pub use left::Left;
pub use merge::at_once;
pub(super) use merge::{due, merge, merge_as};
pub use range::{Range, RangeRev};
pub use reader::Volume;
pub(super) use reader::within;
pub use subtract::Pack;
pub(super) use subtract::Subtraction;
pub use sweep::Stretch;
pub(super) use sweep::Sweep;
pub use writer::{VolumePlan, VolumeWriter};
