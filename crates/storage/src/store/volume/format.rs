//! A volume's binary format, and the facts about it that a checkpoint stores.

use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::store::{StoreError, encoding::Magic};

/// A position in the shard's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct LogIndex(pub u64);

/// Log time in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct LogTimeMs(pub u64);

/// The hash of a record's lookup key, which is its whole key or a part of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FilterItem(pub u64);

/// The creation time that a key encodes, in milliseconds by its creator's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct MadeMs(pub u64);

/// What a lookup tests a volume's filter with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sought {
    pub item: FilterItem,
    /// The key's creation time, if it encodes one. A volume whose keys are all older is skipped.
    /// That matters because nearly every new key is looked up and not found.
    pub made: Option<MadeMs>,
    /// Whether the key has one of the [archivable prefixes](crate::store::Tiers::new).
    pub is_archivable: bool,
}

/// Maps a record's key and value to its filter item. With `None`, the record can be found only by a
/// scan.
///
/// It is a function of the record, so that a merge can rebuild the filter. It must never change, or
/// existing filters would give false negatives.
pub type FilterOf = fn(&[u8], &[u8]) -> Option<Sought>;

/// The inclusive range of the log that a volume's records came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Interval {
    pub first: LogIndex,
    pub last: LogIndex,
    pub first_ms: LogTimeMs,
    pub last_ms: LogTimeMs,
}

impl Interval {
    /// The interval from the start of this one to the end of `later`.
    #[must_use]
    pub fn until(self, later: Self) -> Self {
        Self { last: later.last, last_ms: later.last_ms, ..self }
    }

    /// A volume's file name. The log indexes in it are only for human readers.
    pub(in crate::store) fn file_name(&self, number: u64) -> String {
        format!("{PREFIX}{:012}-{:012}-{number:06}", self.first.0, self.last.0)
    }
}

/// A volume's description in a checkpoint or a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumeFacts {
    /// The unique number in the file's name.
    pub number: u64,
    pub interval: Interval,
    /// The records in the file.
    pub records: u64,
    /// The caller's digest over its records, including archived ones. It adds up (wrapping) when volumes are merged.
    pub digest: u128,
    /// The store's checksum of the records and runs as stored.
    pub sum: u128,
    /// The number of items added to the filter. Consecutive duplicates count once.
    pub filter_items: u64,
    /// The latest creation time among the keys that encode one.
    pub newest: Option<MadeMs>,
    pub len: u64,
    /// Digest of the file, byte for byte.
    pub file_digest: u128,
}

impl VolumeFacts {
    #[must_use]
    pub fn file_name(&self) -> String {
        self.interval.file_name(self.number)
    }

    /// Whether two volumes are the same file, whatever their names.
    #[must_use]
    pub fn is_same_file(&self, other: &Self) -> bool {
        Self { number: 0, ..*self } == Self { number: 0, ..*other }
    }
}

pub(in crate::store) const PREFIX: &str = "vol-";

/// The maximum block size in bytes. Each lookup reads a whole block, so it is small. A larger one
/// would save little, because 16 KiB already hold two hundred records.
pub(super) const BLOCK_LEN_MAX: usize = 16 << 10;

/// The maximum record size. A record larger than a block gets its own, which readers hold in
/// memory.
pub(in crate::store) const RECORD_LEN_MAX: usize = 1 << 20;

/// How a volume's blocks are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Format {
    /// Record by record. Every release reads it.
    Plain,
    /// With [runs](super::Run) and compression. Releases before feature level 3 cannot read it.
    Packed,
    /// Like [`Self::Packed`], with its archivable records in an object. Needs feature level 4.
    Archived,
}

/// Bytes before the first block.
pub(super) const HEAD_LEN: usize = 8;

impl Format {
    /// First bytes of the file.
    pub(super) const fn head(self) -> [u8; HEAD_LEN] {
        match self {
            Self::Plain => *b"PAYVOL\0\x02",
            Self::Packed => *b"PAYVOL\0\x03",
            Self::Archived => *b"PAYVOL\0\x04",
        }
    }

    /// Last bytes of the file, after the footer's length. No checksum covers the head, so these repeat its version.
    pub(super) const fn tail(self) -> [u8; 8] {
        match self {
            Self::Plain => *b"\x02LOVYAP\0",
            Self::Packed => *b"\x03LOVYAP\0",
            Self::Archived => *b"\x04LOVYAP\0",
        }
    }
}

pub(super) const TAIL_LEN: u64 = 12;

/// The footer's magic word.
pub(super) const FOOTER: Magic = *b"PAYVOLF";

/// The position and checksum of a part of the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Section {
    pub(super) offset: u64,
    pub(super) len: u64,
    pub(super) sum: u64,
}

/// The summary at the end of the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Footer {
    pub(super) interval: Interval,
    pub(super) records: u64,
    pub(super) digest: u128,
    pub(super) sum: u128,
    pub(super) filter_items: u64,
    pub(super) newest: Option<MadeMs>,
    pub(super) filter: Section,
    pub(super) index: Section,
}

/// The second part of an archived volume's footer: how to read the records that are in the archive.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Reference {
    pub(super) object: String,
    pub(super) object_len: u64,
    pub(super) format: Format,
    /// The filter of those records, in the local file.
    pub(super) filter: Section,
    /// A copy of the object's index, in the local file.
    pub(super) index: Section,
}

/// A block's checksum. It includes the offset, so that a misdirected read is detected.
pub(super) fn block_crc(block: &[u8], offset: u64) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&offset.to_le_bytes());
    hasher.update(block);
    hasher.finalize()
}

pub(super) fn corrupt(path: &Path, offset: u64, what: &'static str) -> StoreError {
    StoreError::Corrupt { path: path.to_path_buf(), offset, what }
}
