//! Reads a volume. The index and the filter are in memory, and each lookup reads one block from
//! disk.

use std::{
    fmt,
    path::{Path, PathBuf},
    sync::Arc,
};

use serde::de::DeserializeOwned;
use xxhash_rust::xxh3::{Xxh3, xxh3_64};

use super::block::{Entries, Runs};
use super::{Format, compression};
use super::{
    Range, RangeRev, Sought, VolumeFacts,
    filter::{Filter, Probe},
    format::{self, FOOTER, Footer, Index, Section, TAIL_LEN, corrupt},
};
use crate::store::{FileReader, Files, Pace, StoreError, encoding, encoding::Magic, files};

/// An upper bound on the footer's size.
const FOOTER_LEN_MAX: u64 = 4096;

/// An open volume. It may be read from many threads, and stays readable after its file is removed.
pub struct Volume {
    path: PathBuf,
    file: Box<dyn FileReader>,
    facts: VolumeFacts,
    index: Index,
    filter: Filter,
    pub(super) format: Format,
    pub(super) runs: Runs,
}

impl fmt::Debug for Volume {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Volume").field("path", &self.path).field("facts", &self.facts).finish()
    }
}

impl Volume {
    /// Opens the volume that `facts` describe, and checks all of it but the blocks, which are checked
    /// each time they are read.
    pub fn open(
        files: &dyn Files,
        dir: &Path,
        facts: &VolumeFacts,
        runs: Runs,
    ) -> Result<Self, StoreError> {
        let path = &dir.join(facts.file_name());
        let file = files.open(path)?;
        let len = file.file_len()?;
        if len != facts.len {
            return Err(corrupt(path, len, "the length is not that of the checkpoint"));
        }
        let format = read_format(&*file, path)?;
        let footer: Footer = read_footer(&*file, path, len, FOOTER)?;
        if !footer.tells(facts) {
            return Err(corrupt(path, len, "the footer is not that of the checkpoint"));
        }
        let filter = read_section(&*file, path, footer.filter)?;
        let filter = Filter::from_bytes(filter)
            .ok_or_else(|| corrupt(path, footer.filter.offset, "the filter has an odd length"))?;
        let index = read_section(&*file, path, footer.index)?;
        let index = Index::decode(&index)
            .ok_or_else(|| corrupt(path, footer.index.offset, "the index does not decode"))?;
        Ok(Self { path: path.clone(), file, facts: *facts, index, filter, format, runs })
    }

    #[must_use]
    pub fn facts(&self) -> &VolumeFacts {
        &self.facts
    }

    /// Whether the volume may have the record. It does no IO, and `false` is certain.
    #[must_use]
    pub fn may_contain(&self, sought: Sought) -> bool {
        self.matches(sought, &Probe::of(sought.item))
    }

    /// [`Self::may_contain`], with the probe of what is sought.
    #[inline]
    pub(crate) fn matches(&self, sought: Sought, probe: &Probe) -> bool {
        let is_younger = sought.made.is_some_and(|made| self.facts.newest < Some(made));
        !is_younger && self.filter.may_contain(probe)
    }

    /// The value of a key. It does not consult the filter.
    pub fn get(&self, wanted: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let below = self.index.blocks_below(wanted, true);
        if below == 0 || wanted > self.index.last_key.as_slice() {
            return Ok(None);
        }
        let (mut found, next) = (None, [wanted, &[0]].concat());
        self.visit(below.saturating_sub(1), wanted..&next, |_, value| {
            found = Some(value.to_vec());
        })?;
        Ok(found)
    }

    /// The records in `from..to`, in ascending order.
    #[must_use]
    pub fn range(self: &Arc<Self>, from: &[u8], to: &[u8]) -> Range {
        Range::new(self.clone(), from, to)
    }

    /// The records in `lower..upper`, in descending order.
    #[must_use]
    pub fn range_rev(self: &Arc<Self>, upper: &[u8], lower: &[u8]) -> RangeRev {
        RangeRev::new(self.clone(), upper, lower)
    }

    /// See [`FileReader::forget`].
    pub(super) fn forget(&self, offset: u64, len: u64) {
        self.file.forget(offset, len);
    }

    /// Reads the file's raw bytes for a snapshot. The receiver verifies the whole file.
    pub fn read_raw(&self, bytes: &mut [u8], at: u64) -> Result<(), StoreError> {
        self.file.read_at(bytes, at)
    }

    /// Verifies the whole file against its digest, bypassing the page cache.
    pub(in crate::store) fn check(&self, pace: &mut Pace<'_>) -> Result<(), StoreError> {
        let mut hash = Xxh3::new();
        files::read_at_pace(&*self.file, Some(pace), |bytes| hash.update(bytes))?;
        if hash.digest128() == self.facts.file_digest {
            return Ok(());
        }
        for number in 0..self.index.blocks.len() {
            self.block(number)?;
        }
        let last = self.index.blocks.last();
        let behind = last.map_or(0, |last| last.offset.saturating_add(last.len as u64));
        Err(corrupt(&self.path, behind, "filter, index or footer are not those that were written"))
    }

    /// The error for keys that do not increase from volume to volume.
    pub(in crate::store) fn unsorted(&self) -> StoreError {
        StoreError::Unsorted { path: self.path.clone() }
    }

    pub(super) fn index(&self) -> &Index {
        &self.index
    }

    /// Reads a block, and refuses one whose checksum differs.
    pub(super) fn block(&self, number: usize) -> Result<Entries, StoreError> {
        let Some(at) = self.index.blocks.get(number) else { return Ok(Entries::default()) };
        let stored = read_block(&*self.file, &self.path, at)?;
        let block = match self.format {
            Format::Plain => Some(stored),
            Format::Packed => compression::expand(stored),
        };
        block.map(Entries::new).ok_or_else(|| self.undecodable(number))
    }

    /// Passes a block's records within a key range to `each`, in ascending order.
    pub(super) fn visit(
        &self,
        number: usize,
        keys: std::ops::Range<&[u8]>,
        mut each: impl FnMut(&[u8], &[u8]),
    ) -> Result<(), StoreError> {
        let mut entries = self.block(number)?;
        while !entries.is_at_end() {
            entries.advance().ok_or_else(|| self.undecodable(number))?;
            if entries.last_key() < keys.start {
                continue;
            }
            if entries.first_key() >= keys.end {
                break;
            }
            if let Some(run) = entries.run() {
                let mut within = |key: &[u8], value: &[u8]| {
                    if keys.start <= key && key < keys.end {
                        each(key, value);
                    }
                };
                (self.runs.records)(run.first, run.packed, &mut within)
                    .ok_or_else(|| self.undecodable(number))?;
            } else {
                each(entries.first_key(), entries.value());
            }
        }
        Ok(())
    }

    pub(super) fn undecodable(&self, block: usize) -> StoreError {
        let offset = self.index.blocks.get(block).map_or(0, |block| block.offset);
        corrupt(&self.path, offset, "a block does not decode")
    }
}

impl Footer {
    fn tells(&self, facts: &VolumeFacts) -> bool {
        let Self { interval, records, digest, sum, filter_items, newest, filter: _, index: _ } =
            *self;
        let told = VolumeFacts { interval, records, digest, sum, filter_items, newest, ..*facts };
        told == *facts
    }
}

pub(super) fn read_format(file: &dyn FileReader, path: &Path) -> Result<Format, StoreError> {
    let mut head = [0; format::HEAD_LEN];
    file.read_at(&mut head, 0)?;
    let format = [Format::Plain, Format::Packed].into_iter().find(|format| format.head() == head);
    format.ok_or_else(|| corrupt(path, 0, "the head is not that of a volume"))
}

pub(super) fn read_block(
    file: &dyn FileReader,
    path: &Path,
    at: &format::BlockAt,
) -> Result<Vec<u8>, StoreError> {
    let mut block = vec![0; at.len];
    file.read_at(&mut block, at.offset)?;
    if format::block_crc(&block, at.offset) != at.crc {
        return Err(corrupt(path, at.offset, "the checksum of a block differs"));
    }
    Ok(block)
}

pub(super) fn read_footer<T: DeserializeOwned>(
    file: &dyn FileReader,
    path: &Path,
    len: u64,
    magic: Magic,
) -> Result<T, StoreError> {
    let no_tail = || corrupt(path, len, "the tail is not that of a volume");
    let tail_at = len.checked_sub(TAIL_LEN).ok_or_else(no_tail)?;
    let mut tail = [0; 12];
    file.read_at(&mut tail, tail_at)?;
    let (footer_len, mark) = tail.split_first_chunk::<4>().ok_or_else(no_tail)?;
    let footer_len = u64::from(u32::from_le_bytes(*footer_len));
    if mark != read_format(file, path)?.tail() || footer_len > FOOTER_LEN_MAX {
        return Err(no_tail());
    }
    let offset = tail_at.checked_sub(footer_len).ok_or_else(no_tail)?;
    let footer = read_at(file, offset, footer_len)?;
    encoding::unseal(magic, &footer, path)
}

pub(super) fn read_section(
    file: &dyn FileReader,
    path: &Path,
    section: Section,
) -> Result<Vec<u8>, StoreError> {
    let bytes = read_at(file, section.offset, section.len)?;
    if xxh3_64(&bytes) != section.sum {
        return Err(corrupt(path, section.offset, "the checksum of filter or index differs"));
    }
    Ok(bytes)
}

fn read_at(file: &dyn FileReader, offset: u64, len: u64) -> Result<Vec<u8>, StoreError> {
    let mut bytes = vec![0; usize::try_from(len).unwrap_or(usize::MAX)];
    file.read_at(&mut bytes, offset)?;
    Ok(bytes)
}
