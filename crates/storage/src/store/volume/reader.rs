//! Reads a volume. Its index and its filter are read through the cache, and each lookup reads one
//! block from disk.
//!
//! An archived volume has a second *part*, which is a [`Volume`] too. That part's index and filter
//! are in the local file and its blocks are in the archive, so a lookup takes one request.

use std::{
    fmt,
    ops::RangeInclusive,
    path::{Path, PathBuf},
    sync::Arc,
};

use xxhash_rust::xxh3::Xxh3;

use super::block::{Entries, Runs};
use super::filter::{self, Filter, Probe};
use super::format::{FOOTER, Footer, Reference, Section, block_crc, corrupt};
use super::index::{BlockAt, Blocks, Outline, PAGE_BLOCKS};
use super::sections::{filter_checksums, read_block, read_footer, read_format, read_section};
use super::{Format, Range, RangeRev, Sought, VolumeFacts, compression};
use crate::failpoint::Failpoint;
use crate::store::cache::Pin;
use crate::store::error::DAMAGED;
use crate::store::{FileReader, Files, ObjectStore, Pace, StoreError, Tiers, files};

/// The blocks of one request to the archive: at most 256 KiB, or several pages of a statement.
const REQUEST_BLOCKS: usize = 16;

const _: () = assert!(PAGE_BLOCKS.is_multiple_of(REQUEST_BLOCKS));

/// An open volume. It may be read from many threads, and stays readable after its file is removed.
pub struct Volume {
    path: PathBuf,
    file: Arc<dyn FileReader>,
    /// Names the file's pages in the cache.
    file_id: u64,
    facts: VolumeFacts,
    index_at: Section,
    pub(super) index: Outline,
    filter_at: Section,
    filter_checksums: Box<[u32]>,
    pub(super) format: Format,
    pub(super) runs: Runs,
    pub(super) tiers: Arc<Tiers>,
    blocks_in: Place,
}

enum Place {
    File,
    /// Those of the archivable records are in this part.
    FileAnd(Arc<Volume>),
    Object {
        name: String,
        len: u64,
        file_id: u64,
    },
}

/// The neighbouring blocks that one request to the archive reads.
struct Request {
    range: std::ops::Range<u64>,
    blocks: Vec<BlockAt>,
}

impl Request {
    fn cut<'a>(&self, block: &BlockAt, answer: &'a [u8]) -> Option<&'a [u8]> {
        let start = usize::try_from(block.offset.checked_sub(self.range.start)?).ok()?;
        answer.get(start..start.checked_add(block.len)?)
    }

    /// Whether an answer has these blocks, undamaged.
    fn is(&self, answer: &[u8]) -> bool {
        let crc = |at: &BlockAt| Some(block_crc(self.cut(at, answer)?, at.offset));
        self.blocks.iter().all(|at| crc(at) == Some(at.crc))
    }
}

impl fmt::Debug for Volume {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Volume").field("path", &self.path).field("facts", &self.facts).finish()
    }
}

/// A merge reads every page of its inputs' indexes, and they would crowd out live pages.
impl Drop for Volume {
    fn drop(&mut self) {
        self.tiers.cache.remove(self.index.pages.iter().map(|page| (self.file_id, page.at.offset)));
    }
}

impl Volume {
    /// Opens a volume by itself. Only the records in its file can be read.
    pub fn open(
        files: &dyn Files,
        dir: &Path,
        facts: &VolumeFacts,
        runs: Runs,
    ) -> Result<Self, StoreError> {
        Self::open_with(files, dir, facts, runs, &Tiers::local())
    }

    /// Opens the volume that `facts` describe, and checks all of it but the blocks, which are checked
    /// each time they are read. It does not contact the archive.
    pub(in crate::store) fn open_with(
        files: &dyn Files,
        dir: &Path,
        facts: &VolumeFacts,
        runs: Runs,
        tiers: &Arc<Tiers>,
    ) -> Result<Self, StoreError> {
        let path = &dir.join(facts.file_name());
        let file: Arc<dyn FileReader> = files.open(path)?.into();
        let len = file.file_len()?;
        if len != facts.len {
            return Err(corrupt(path, len, "the length is not that of the checkpoint"));
        }
        let format = read_format(&*file, path)?;
        let (footer, reference): (Footer, Option<Reference>) = match format {
            Format::Plain | Format::Packed => (read_footer(&*file, path, len, FOOTER)?, None),
            Format::Archived => read_footer(&*file, path, len, FOOTER)?,
        };
        if !footer.tells(facts) {
            return Err(corrupt(path, len, "the footer is not that of the checkpoint"));
        }
        let part = |format, filter_at, index_at: Section, blocks_in| {
            let index = Outline::of(&read_section(&*file, path, index_at)?, index_at.offset);
            Ok::<_, StoreError>(Self {
                path: path.clone(),
                file: Arc::clone(&file),
                file_id: tiers.cache.new_file(),
                facts: *facts,
                index_at,
                index: index.ok_or_else(|| corrupt(path, index_at.offset, BAD_INDEX))?,
                filter_at,
                filter_checksums: filter_checksums(&*file, path, filter_at)?,
                format,
                runs,
                tiers: Arc::clone(tiers),
                blocks_in,
            })
        };
        let place = match reference {
            None => Place::File,
            Some(Reference { object: name, object_len: len, format, filter, index }) => {
                let object = Place::Object { name, len, file_id: tiers.cache.new_file() };
                Place::FileAnd(Arc::new(part(format, filter, index, object)?))
            }
        };
        part(format, footer.filter, footer.index, place)
    }

    #[must_use]
    pub fn facts(&self) -> &VolumeFacts {
        &self.facts
    }

    #[must_use]
    pub fn is_archived(&self) -> bool {
        self.object().is_some()
    }

    /// The name and length of its object in the archive.
    #[must_use]
    pub fn object(&self) -> Option<(&str, u64)> {
        match &self.blocks_in {
            Place::File => None,
            Place::FileAnd(part) => part.object(),
            Place::Object { name, len, .. } => Some((name, *len)),
        }
    }

    /// The archived part, if a key belongs there.
    pub(super) fn archived_part(&self, key: &[u8]) -> Option<&Arc<Self>> {
        let Place::FileAnd(part) = &self.blocks_in else { return None };
        self.tiers.archivable_prefix(key).map(|_| part)
    }

    /// Whether the volume may have the record. `false` is certain. It may read one page of the
    /// disk, but never the archive.
    pub fn may_contain(&self, sought: Sought) -> Result<bool, StoreError> {
        if let Place::FileAnd(part) = &self.blocks_in
            && sought.is_archivable
        {
            return part.may_contain(sought);
        }
        let probe = Probe::of(sought.item);
        let (page, within) = probe.place(self.filter_at.len);
        let Some(&crc) = self.filter_checksums.get(page).filter(|_| !self.is_older(sought)) else {
            return Ok(false);
        };
        let start = page.saturating_mul(filter::PAGE_LEN) as u64;
        let rest = usize::try_from(self.filter_at.len.saturating_sub(start)).unwrap_or(usize::MAX);
        let offset = self.filter_at.offset.saturating_add(start);
        let page = self.page(&BlockAt { offset, len: rest.min(filter::PAGE_LEN), crc })?;
        Ok(probe.is_in(&page, within))
    }

    /// Whether all of its keys were created before the one that is sought.
    #[inline]
    pub(in crate::store) fn is_older(&self, sought: Sought) -> bool {
        sought.made.is_some_and(|made| self.facts.newest < Some(made))
    }

    /// The whole filter of the file's records, if the cache has room. An error is left for
    /// [`Self::may_contain`] to report.
    pub(in crate::store) fn pin_filter(&self) -> Option<(Filter, Pin)> {
        let pin = self.tiers.cache.pin(self.filter_at.len)?;
        let bits = read_section(&*self.file, &self.path, self.filter_at).ok()?;
        Some((Filter::from_bytes(bits)?, pin))
    }

    /// The value of a key. It does not consult the filter.
    pub fn get(&self, wanted: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        if let Some(part) = self.archived_part(wanted) {
            return part.get(wanted);
        }
        let below = self.blocks_below(wanted, true)?;
        if below == 0 || wanted > self.index.last_key.as_slice() {
            return Ok(None);
        }
        let (mut found, next) = (None, [wanted, &[0]].concat());
        self.visit(below.saturating_sub(1), wanted..&next, |_, value| {
            found = Some(value.to_vec());
        })?;
        Ok(found)
    }

    /// The records in `from..to`, in ascending order. In an archived volume, `from` decides which
    /// part is read.
    #[must_use]
    pub fn range(self: &Arc<Self>, from: &[u8], to: &[u8]) -> Range {
        Range::new(self.archived_part(from).unwrap_or(self).clone(), from, to)
    }

    /// Like [`Self::range`], in descending order.
    #[must_use]
    pub fn range_rev(self: &Arc<Self>, upper: &[u8], lower: &[u8]) -> RangeRev {
        RangeRev::new(self.archived_part(lower).unwrap_or(self).clone(), upper, lower)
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
        for number in 0..self.index.blocks {
            self.block(number)?;
        }
        let what = "filter, index or footer are not those that were written";
        Err(corrupt(&self.path, self.filter_at.offset, what))
    }

    /// The error for keys that do not increase from volume to volume.
    pub(in crate::store) fn unsorted(&self) -> StoreError {
        StoreError::Unsorted { path: self.path.clone() }
    }

    pub(super) fn whole_index(&self) -> Result<Vec<u8>, StoreError> {
        read_section(&*self.file, &self.path, self.index_at)
    }

    fn page(&self, at: &BlockAt) -> Result<Arc<[u8]>, StoreError> {
        let read = || read_block(&*self.file, &self.path, at);
        self.tiers.cache.page((self.file_id, at.offset), read)
    }

    /// Passes the index's entries from a block to the end of its page to `read`.
    fn with_index<T>(
        &self,
        block: usize,
        read: impl FnOnce(Blocks<'_>) -> Option<T>,
    ) -> Result<T, StoreError> {
        let bad = || corrupt(&self.path, self.index_at.offset, BAD_INDEX);
        let page = self.index.pages.get(block / PAGE_BLOCKS).ok_or_else(bad)?;
        let bytes = self.page(&page.at)?;
        let mut blocks = page.blocks(&bytes);
        blocks.by_ref().take(block % PAGE_BLOCKS).for_each(drop);
        read(blocks).ok_or_else(bad)
    }

    /// A block's position and first key.
    pub(super) fn block_at(&self, number: usize) -> Result<(BlockAt, Vec<u8>), StoreError> {
        self.with_index(number, |mut blocks| Some((blocks.next()?, blocks.key)))
    }

    /// The number of blocks whose first key is below `key`, or also equal to it if `or_at`.
    pub(super) fn blocks_below(&self, key: &[u8], or_at: bool) -> Result<usize, StoreError> {
        let is_below = |first: &[u8]| first < key || (or_at && first == key);
        let pages = self.index.pages.partition_point(|page| is_below(&page.first_key));
        let Some(page) = pages.checked_sub(1) else { return Ok(0) };
        let first = page.saturating_mul(PAGE_BLOCKS);
        self.with_index(first, |mut blocks| {
            (first..usize::MAX).find(|_| blocks.next().is_none() || !is_below(&blocks.key))
        })
    }

    /// Reads a block, and refuses one whose checksum differs.
    pub(super) fn block(&self, number: usize) -> Result<Entries, StoreError> {
        let stored = match &self.blocks_in {
            Place::Object { name, file_id, .. } => match self.fetch(name, *file_id, number) {
                Err(_) if Failpoint::SkipUnreadable.hit() => return Ok(Entries::default()),
                fetched => fetched?,
            },
            _ => read_block(&*self.file, &self.path, &self.block_at(number)?.0)?,
        };
        let block = match self.format {
            Format::Plain => Some(stored),
            Format::Packed | Format::Archived => compression::expand(stored),
        };
        block.map(Entries::new).ok_or_else(|| self.undecodable(number))
    }

    /// Reads a block from the archive, and caches its neighbours.
    fn fetch(&self, object: &str, file_id: u64, number: usize) -> Result<Vec<u8>, StoreError> {
        let request = self.request_for(number)?;
        let damaged = || StoreError::archive(object, DAMAGED);
        let bytes = self.tiers.cache.page((file_id, request.range.start), || {
            let read = |store: &dyn ObjectStore| store.read(object, request.range.clone());
            Some(self.tiers.request(object, read)?).filter(|it| request.is(it)).ok_or_else(damaged)
        })?;
        let block = request.blocks.get(number % REQUEST_BLOCKS);
        block.and_then(|at| request.cut(at, &bytes)).map(<[u8]>::to_vec).ok_or_else(damaged)
    }

    fn request_for(&self, block: usize) -> Result<Request, StoreError> {
        self.with_index(block.saturating_sub(block % REQUEST_BLOCKS), |blocks| {
            let blocks: Vec<_> = blocks.take(REQUEST_BLOCKS).collect();
            Some(Request { range: blocks.first()?.offset..blocks.last()?.end(), blocks })
        })
    }

    /// Begins to fetch the block that holds a key, if it is in the archive and the volume may have
    /// what is sought. Errors are left for the read to report.
    pub fn read_ahead(&self, key: &[u8], sought: Sought) {
        let Some(part) = self.archived_part(key) else { return };
        let Place::Object { name, file_id, .. } = &part.blocks_in else { return };
        let request = || {
            part.may_contain(sought).ok().filter(|may| *may)?;
            part.request_for(part.blocks_below(key, true).ok()?.saturating_sub(1)).ok()
        };
        let Some(request) = request() else { return };
        let (page, tiers) = ((*file_id, request.range.start), Arc::clone(&self.tiers));
        if !tiers.cache.has(page) {
            let range = request.range.clone();
            let keep = move |bytes: &[u8]| {
                if request.is(bytes) {
                    drop(tiers.cache.page(page, || Ok(bytes.to_vec())));
                }
            };
            self.tiers.read_ahead(name, range, Box::new(keep));
        }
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
        if let Place::Object { name, .. } = &self.blocks_in {
            return StoreError::archive(name, DAMAGED);
        }
        let offset = self.block_at(block).map_or(0, |(at, _)| at.offset);
        corrupt(&self.path, offset, "a block does not decode")
    }
}

/// Those of a shard's volumes that have any of some steps.
pub(in crate::store) fn within(
    volumes: &[Arc<Volume>],
    steps: RangeInclusive<u64>,
) -> &[Arc<Volume>] {
    let start = volumes.partition_point(|it| it.facts.interval.last.0 < *steps.start());
    let end = volumes.partition_point(|it| it.facts.interval.first.0 <= *steps.end());
    volumes.get(start..end).unwrap_or_default()
}

const BAD_INDEX: &str = "the index does not decode";

impl Footer {
    fn tells(&self, facts: &VolumeFacts) -> bool {
        let Self { interval, records, digest, sum, filter_items, newest, filter: _, index: _ } =
            *self;
        let told = VolumeFacts { interval, records, digest, sum, filter_items, newest, ..*facts };
        told == *facts
    }
}
