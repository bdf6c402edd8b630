//! A volume's binary format, and the facts about it that a checkpoint stores.

use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::store::{
    StoreError,
    encoding::{self, Magic},
};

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
    pub records: u64,
    /// The caller's digest over its records, which adds up (wrapping) when volumes are merged.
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Format {
    /// Record by record. Every release reads it.
    Plain,
    /// With [runs](super::Run) and compression. Releases before feature level 3 cannot read it.
    Packed,
}

/// Bytes before the first block.
pub(super) const HEAD_LEN: usize = 8;

impl Format {
    /// First bytes of the file.
    pub(super) const fn head(self) -> [u8; HEAD_LEN] {
        match self {
            Self::Plain => *b"PAYVOL\0\x02",
            Self::Packed => *b"PAYVOL\0\x03",
        }
    }

    /// Last bytes of the file, after the footer's length. No checksum covers the head, so these repeat its version.
    pub(super) const fn tail(self) -> [u8; 8] {
        match self {
            Self::Plain => *b"\x02LOVYAP\0",
            Self::Packed => *b"\x03LOVYAP\0",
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

/// One block's entry in the index. Its first key ends at `key_end` in the index's shared key
/// buffer.
#[derive(Clone, Copy, Debug)]
pub(super) struct BlockAt {
    pub(super) key_end: usize,
    pub(super) offset: u64,
    pub(super) len: usize,
    pub(super) crc: u32,
}

/// Each block's position and first key, and the volume's last key.
#[derive(Debug, Default)]
pub(super) struct Index {
    keys: Vec<u8>,
    pub(super) blocks: Vec<BlockAt>,
    pub(super) last_key: Vec<u8>,
}

impl Index {
    /// Decodes an index whose checksum was verified.
    pub(super) fn decode(mut bytes: &[u8]) -> Option<Self> {
        let mut index = Self::with_room_for(bytes)?;
        let mut key = Vec::new();
        let mut offset = HEAD_LEN as u64;
        let count = encoding::take_varint(&mut bytes)?;
        for _ in 0..count {
            take_key(&mut bytes, &mut key)?;
            let len = encoding::take_varint(&mut bytes)?;
            let crc = encoding::take(&mut bytes, 4)?.try_into().ok()?;
            index.keys.extend_from_slice(&key);
            let crc = u32::from_le_bytes(crc);
            index.blocks.push(BlockAt { key_end: index.keys.len(), offset, len, crc });
            offset = offset.checked_add(len as u64)?;
        }
        take_key(&mut bytes, &mut key)?;
        index.last_key = key;
        bytes.is_empty().then_some(index)
    }

    /// An empty index with exactly the room that its bytes need. It stays in memory as long as its
    /// volume, and vectors that grow by doubling would take up to twice as much.
    fn with_room_for(mut bytes: &[u8]) -> Option<Self> {
        let count = encoding::take_varint(&mut bytes)?;
        let (mut key, mut keys_len) = (Vec::new(), 0_usize);
        for _ in 0..count {
            take_key(&mut bytes, &mut key)?;
            encoding::take_varint(&mut bytes)?;
            encoding::take(&mut bytes, 4)?;
            keys_len = keys_len.checked_add(key.len())?;
        }
        let (keys, blocks) = (Vec::with_capacity(keys_len), Vec::with_capacity(count));
        Some(Self { keys, blocks, last_key: Vec::new() })
    }

    pub(super) fn first_key(&self, block: usize) -> &[u8] {
        let start = block.checked_sub(1).and_then(|before| self.blocks.get(before));
        let end = self.blocks.get(block).map_or(0, |at| at.key_end);
        self.keys.get(start.map_or(0, |at| at.key_end)..end).unwrap_or_default()
    }

    /// The number of blocks whose first key is below `key`, or also equal to it if `or_at`.
    pub(super) fn blocks_below(&self, key: &[u8], or_at: bool) -> usize {
        let (mut low, mut high) = (0, self.blocks.len());
        while low < high {
            let middle = low.midpoint(high);
            let first = self.first_key(middle);
            if first < key || (or_at && first == key) {
                low = middle.saturating_add(1);
            } else {
                high = middle;
            }
        }
        low
    }
}

/// Builds the index's bytes while the volume is written.
#[derive(Default)]
pub(super) struct IndexBuilder {
    bytes: Vec<u8>,
    key_before: Vec<u8>,
    blocks: u64,
}

impl IndexBuilder {
    pub(super) fn add(&mut self, first_key: &[u8], block: &[u8], crc: u32) {
        self.put_key(first_key);
        encoding::put_varint(&mut self.bytes, block.len() as u64);
        self.bytes.extend_from_slice(&crc.to_le_bytes());
        self.blocks = self.blocks.saturating_add(1);
    }

    pub(super) fn finish(mut self, last_key: &[u8]) -> Vec<u8> {
        self.put_key(last_key);
        let mut bytes = Vec::new();
        encoding::put_varint(&mut bytes, self.blocks);
        bytes.append(&mut self.bytes);
        bytes
    }

    fn put_key(&mut self, key: &[u8]) {
        let shared = encoding::shared_len(&self.key_before, key);
        let rest = key.get(shared..).unwrap_or_default();
        encoding::put_varint(&mut self.bytes, shared as u64);
        encoding::put_varint(&mut self.bytes, rest.len() as u64);
        self.bytes.extend_from_slice(rest);
        self.key_before.clear();
        self.key_before.extend_from_slice(key);
    }
}

fn take_key(bytes: &mut &[u8], key: &mut Vec<u8>) -> Option<()> {
    let shared = encoding::take_varint(bytes)?;
    let len = encoding::take_varint(bytes)?;
    let rest = encoding::take(bytes, len)?;
    key.truncate(shared);
    key.extend_from_slice(rest);
    Some(())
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
