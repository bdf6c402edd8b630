//! Writes a volume in one pass, with memory for one block, the index and the filter.

use std::path::{Path, PathBuf};

use xxhash_rust::xxh3::{Xxh3, xxh3_64};

use super::Format;
use super::block::{self, Run, Runs};
use super::compression::Compressor;
use super::{
    FilterOf, Interval, MadeMs, Sought, VolumeFacts,
    filter::FilterBuilder,
    format::{self, BLOCK_LEN_MAX, FOOTER, Footer, RECORD_LEN_MAX, Reference, Section},
    index::IndexBuilder,
};
use crate::store::{FileWriter, Files, StoreError, encoding};

const WRITE_LEN: usize = 256 << 10;

/// The file is synced after this many bytes. Hundreds of megabytes in one sync would delay the log,
/// and with it all payments.
const SYNC_LEN: usize = 2 << 20;

/// The parameters that a volume needs before its first record.
#[derive(Clone, Copy, Debug)]
pub struct VolumePlan {
    /// Part of the file's name, see [`VolumeFacts::number`].
    pub number: u64,
    pub interval: Interval,
    pub filter_of: FilterOf,
    pub format: Format,
    pub runs: Runs,
    pub filter_items_max: u64,
}

impl VolumePlan {
    pub(in crate::store) fn file_name(&self) -> String {
        self.interval.file_name(self.number)
    }
}

/// A volume being written. It is unusable until [`VolumeWriter::finish`] has returned, and survives
/// a restart only if a checkpoint names it.
pub struct VolumeWriter {
    out: Out,
    plan: VolumePlan,
    filter: FilterBuilder,
    index: IndexBuilder,
    pub(super) compressor: Compressor,
    /// The open block's first key. It is stored in full, so that a block can be decoded on its own.
    block_key: Vec<u8>,
    last_key: Vec<u8>,
    newest: Option<MadeMs>,
    records: u64,
    sum: u128,
}

/// A buffered output file that computes its own digest.
pub(super) struct Out {
    file: Box<dyn FileWriter>,
    format: Format,
    path: PathBuf,
    gathered: Vec<u8>,
    /// How many of those bytes are final. The rest is the open block, which is built in place.
    ended: usize,
    unsynced: usize,
    hash: Xxh3,
    len: u64,
}

impl VolumeWriter {
    /// Starts a new volume in `dir`. Its file must not exist.
    pub fn create(files: &dyn Files, dir: &Path, plan: VolumePlan) -> Result<Self, StoreError> {
        Ok(Self {
            out: Out::create(files, dir.join(plan.file_name()), plan.format)?,
            plan,
            filter: FilterBuilder::new(plan.filter_items_max),
            index: IndexBuilder::default(),
            compressor: Compressor::default(),
            block_key: Vec::new(),
            last_key: Vec::new(),
            newest: None,
            records: 0,
            sum: 0,
        })
    }

    /// Adds a record. Its key must be greater than the previous one.
    pub fn add(&mut self, key: &[u8], value: &[u8]) -> Result<(), StoreError> {
        let alone = Run { first: key, last: key, records: 1, packed: value };
        self.add_entry(alone, |to, shared| block::put_record(to, shared, key, value))?;
        self.add_to_filter(key, value);
        Ok(())
    }

    /// Adds a run to a packed volume. Its first key must be greater than the previous key.
    pub fn add_run(&mut self, run: Run<'_>) -> Result<(), StoreError> {
        self.add_run_with_keys(run, &[])?;
        let keys = self.plan.runs.filter_keys;
        keys(run.first, run.packed, &mut |key, value| self.add_to_filter(key, value))
            .ok_or(StoreError::Refused { what: "a run does not decode" })
    }

    /// Like [`Self::add_run`], without unpacking the run for the filter. `keys` has the keys of
    /// [`Runs::filter_keys`] end to end, each as long as the run's first.
    pub fn add_run_with_keys(&mut self, run: Run<'_>, keys: &[u8]) -> Result<(), StoreError> {
        assert_ne!(self.plan.format, Format::Plain, "a plain volume has no runs");
        self.add_entry(run, |to, shared| block::put_run(to, shared, run))?;
        keys.chunks(run.first.len().max(1)).for_each(|key| self.add_to_filter(key, &[]));
        Ok(())
    }

    /// `put` receives the length of the prefix that the first key shares with the block's previous
    /// key.
    #[inline]
    fn add_entry(
        &mut self,
        Run { first, last, records, packed }: Run<'_>,
        put: impl Fn(&mut Vec<u8>, usize),
    ) -> Result<(), StoreError> {
        let len = first.len().saturating_add(packed.len());
        if len > RECORD_LEN_MAX {
            return Err(StoreError::TooLong { what: "a record", len, len_max: RECORD_LEN_MAX });
        }
        let shared = encoding::shared_len(&self.last_key, first);
        if self.records > 0 && first.get(shared) <= self.last_key.get(shared) {
            return Err(StoreError::Unsorted { path: self.out.path.clone() });
        }
        let before = self.out.gathered.len();
        if before > self.out.ended {
            put(&mut self.out.gathered, shared);
            if self.out.gathered.len().wrapping_sub(self.out.ended) > BLOCK_LEN_MAX {
                self.out.gathered.truncate(before);
                self.end_block()?;
            }
        }
        if self.out.gathered.len() == self.out.ended {
            put(&mut self.out.gathered, 0);
            first.clone_into(&mut self.block_key);
        }
        self.last_key.clear();
        self.last_key.extend_from_slice(last);
        self.records = self.records.saturating_add(records.into());
        self.sum = self.sum.wrapping_add(encoding::record_sum(first, packed));
        Ok(())
    }

    #[inline]
    fn add_to_filter(&mut self, key: &[u8], value: &[u8]) {
        if let Some(Sought { item, made, .. }) = (self.plan.filter_of)(key, value) {
            self.filter.add(item);
            self.newest = self.newest.max(made);
        }
    }

    /// Writes the filter, index and footer, and syncs the file. The caller must sync its name.
    /// `digest` is the caller's digest of all records.
    pub fn finish(self, digest: u128) -> Result<VolumeFacts, StoreError> {
        self.finish_with(digest, |_| Ok(None))
    }

    /// `refer` writes the further sections of an archived volume.
    pub(super) fn finish_with(
        mut self,
        digest: u128,
        refer: impl FnOnce(&mut Out) -> Result<Option<Reference>, StoreError>,
    ) -> Result<VolumeFacts, StoreError> {
        if self.out.gathered.len() > self.out.ended {
            self.end_block()?;
        }
        let filter_items = self.filter.items();
        let filter = self.out.section(&self.filter.finish())?;
        let index = self.out.section(&self.index.finish(&self.last_key))?;
        let (newest, records, sum) = (self.newest, self.records, self.sum);
        let VolumePlan { number, interval, .. } = self.plan;
        let footer = Footer { interval, records, digest, sum, filter_items, newest, filter, index };
        let reference = refer(&mut self.out)?;
        self.out.finish(number, &footer, reference.as_ref())
    }

    #[must_use]
    pub fn records(&self) -> u64 {
        self.records
    }

    /// The store's checksum of the records added so far.
    #[must_use]
    pub fn sum(&self) -> u128 {
        self.sum
    }

    fn end_block(&mut self) -> Result<(), StoreError> {
        if self.plan.format != Format::Plain {
            self.compressor.compress(&mut self.out.gathered, self.out.ended);
        }
        let block = self.out.open_block();
        self.index.add(&self.block_key, block, format::block_crc(block, self.out.len));
        self.out.end()
    }
}

impl Out {
    pub(super) fn create(
        files: &dyn Files,
        path: PathBuf,
        format: Format,
    ) -> Result<Self, StoreError> {
        let file = files.create(&path)?;
        let mut out = Self {
            file,
            format,
            path,
            gathered: Vec::with_capacity(WRITE_LEN + 2 * BLOCK_LEN_MAX),
            ended: 0,
            unsynced: 0,
            hash: Xxh3::new(),
            len: 0,
        };
        out.write(&format.head())?;
        Ok(out)
    }

    pub(super) fn write(&mut self, bytes: &[u8]) -> Result<(), StoreError> {
        self.gathered.extend_from_slice(bytes);
        self.end()
    }

    fn open_block(&self) -> &[u8] {
        self.gathered.get(self.ended..).unwrap_or_default()
    }

    /// Makes all gathered bytes final.
    fn end(&mut self) -> Result<(), StoreError> {
        let bytes = self.gathered.get(self.ended..).unwrap_or_default();
        self.hash.update(bytes);
        self.len = self.len.saturating_add(bytes.len() as u64);
        if self.gathered.len() >= WRITE_LEN {
            self.file.write(&self.gathered)?;
            self.unsynced = self.unsynced.saturating_add(self.gathered.len());
            self.gathered.clear();
        }
        self.ended = self.gathered.len();
        if self.unsynced >= SYNC_LEN {
            self.file.sync()?;
            self.file.forget();
            self.unsynced = 0;
        }
        Ok(())
    }

    pub(super) fn section(&mut self, bytes: &[u8]) -> Result<Section, StoreError> {
        let offset = self.len;
        bytes.chunks(WRITE_LEN).try_for_each(|piece| self.write(piece))?;
        Ok(Section { offset, len: bytes.len() as u64, sum: xxh3_64(bytes) })
    }

    /// Writes the footer and tail, and syncs the file.
    pub(super) fn finish(
        mut self,
        number: u64,
        footer: &Footer,
        reference: Option<&Reference>,
    ) -> Result<VolumeFacts, StoreError> {
        let sealed = match reference {
            None => encoding::seal(FOOTER, footer),
            Some(_) => encoding::seal(FOOTER, &(footer, reference)),
        };
        self.write(&sealed)?;
        let sealed_len = u32::try_from(sealed.len()).expect("a footer is short");
        self.write(&sealed_len.to_le_bytes())?;
        self.write(&self.format.tail())?;
        self.file.write(&self.gathered)?;
        self.file.sync()?;
        self.file.forget();
        let Footer { interval, records, digest, sum, filter_items, newest, .. } = *footer;
        let (len, file_digest) = (self.len, self.hash.digest128());
        Ok(VolumeFacts {
            number,
            interval,
            records,
            digest,
            sum,
            filter_items,
            newest,
            len,
            file_digest,
        })
    }
}
