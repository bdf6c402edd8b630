//! Iterates over a volume in ascending or descending key order, one block at a time.

use std::sync::Arc;

use super::Volume;
use super::block::Entries;
use crate::store::{Page, StoreError};

/// A cursor evicts what it has passed from the page cache in steps of this size.
const FORGET_LEN: u64 = 4 << 20;

/// An ascending cursor over a volume's records and runs, which does not copy them.
pub(super) struct Cursor {
    volume: Arc<Volume>,
    next_block: usize,
    pub(super) entries: Entries,
    /// The offset up to which the file was evicted from the page cache.
    forgotten: u64,
}

impl Cursor {
    /// A cursor before the first entry.
    pub(super) fn new(volume: Arc<Volume>) -> Self {
        Self { volume, next_block: 0, entries: Entries::default(), forgotten: 0 }
    }

    /// Goes to the start of the block that would hold `key`, if that is a later block.
    pub(super) fn skip_to(&mut self, key: &[u8]) -> Result<(), StoreError> {
        let block = self.volume.blocks_below(key, true)?.saturating_sub(1);
        if block >= self.next_block {
            (self.next_block, self.entries) = (block, Entries::default());
        }
        Ok(())
    }

    /// Like [`Self::advance`], but unpacks runs.
    pub(super) fn next_record(&mut self) -> Result<bool, StoreError> {
        let has_more = self.advance()?;
        if has_more && self.entries.run().is_some() {
            self.unpack(|_, _| {})?;
        }
        Ok(has_more)
    }

    /// Steps to the next entry; `false` at the end.
    #[inline]
    pub(super) fn advance(&mut self) -> Result<bool, StoreError> {
        while self.entries.is_at_end() {
            if self.next_block >= self.volume.index.blocks {
                return Ok(false);
            }
            self.entries = self.volume.block(self.next_block)?;
            self.next_block = self.next_block.saturating_add(1);
        }
        self.entries.advance().ok_or_else(|| self.undecodable())?;
        Ok(true)
    }

    /// See [`Entries::unpack`].
    pub(super) fn unpack(&mut self, each: impl FnMut(&[u8], &[u8])) -> Result<(), StoreError> {
        self.entries.unpack(self.volume.runs, each).ok_or_else(|| self.undecodable())
    }

    pub(super) fn undecodable(&self) -> StoreError {
        self.volume.undecodable(self.next_block.saturating_sub(1))
    }

    /// Evicts the blocks already passed from the page cache, once there are enough.
    pub(super) fn forget_behind(&mut self) {
        let at = self.volume.block_at(self.next_block).map_or(0, |(block, _)| block.offset);
        let behind = at.saturating_sub(self.forgotten);
        if behind >= FORGET_LEN {
            self.volume.forget(self.forgotten, behind);
            self.forgotten = at;
        }
    }

    pub(super) fn key(&self) -> &[u8] {
        self.entries.first_key()
    }

    pub(super) fn value(&self) -> &[u8] {
        self.entries.value()
    }
}

/// An ascending iterator; see [`Volume::range`]. It ends after an error.
pub struct Range {
    cursor: Cursor,
    from: Vec<u8>,
    to: Vec<u8>,
    is_over: bool,
}

impl Range {
    pub(super) fn new(volume: Arc<Volume>, from: &[u8], to: &[u8]) -> Self {
        let cursor = Cursor::new(volume);
        Self { cursor, from: from.to_vec(), to: to.to_vec(), is_over: from >= to }
    }

    fn step(&mut self) -> Result<Option<Page>, StoreError> {
        if self.cursor.next_block == 0 {
            self.cursor.skip_to(&self.from)?;
        }
        while self.cursor.advance()? {
            if self.cursor.key() >= self.to.as_slice() {
                return Ok(None);
            }
            if self.cursor.entries.run().is_some_and(|run| run.last >= self.from.as_slice()) {
                self.cursor.unpack(|_, _| {})?;
            }
            if self.cursor.key() >= self.from.as_slice() {
                return Ok(Some((self.cursor.key().to_vec(), self.cursor.value().to_vec())));
            }
        }
        Ok(None)
    }
}

impl Iterator for Range {
    type Item = Result<Page, StoreError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.is_over {
            return None;
        }
        let stepped = self.step().transpose();
        self.is_over = !matches!(stepped, Some(Ok(_)));
        stepped
    }
}

/// A descending iterator; see [`Volume::range_rev`]. It ends after an error.
pub struct RangeRev {
    volume: Arc<Volume>,
    lower: Vec<u8>,
    upper: Vec<u8>,
    /// Blocks below this one are still to be read.
    blocks: usize,
    has_begun: bool,
    /// Whether no further block has keys of the range.
    is_over: bool,
    /// The remaining entries of the current block, with the next one last.
    entries: Vec<Entry>,
}

/// A block can pack thousands of records, so a run is unpacked only when the reader reaches it.
enum Entry {
    Record(Page),
    /// Its first key and its packed bytes.
    Run(Page),
}

impl RangeRev {
    pub(super) fn new(volume: Arc<Volume>, upper: &[u8], lower: &[u8]) -> Self {
        let is_over = lower >= upper || lower > volume.index.last_key.as_slice();
        let (lower, upper) = (lower.to_vec(), upper.to_vec());
        Self { volume, lower, upper, blocks: 0, has_begun: false, is_over, entries: Vec::new() }
    }

    fn step(&mut self) -> Result<Option<Page>, StoreError> {
        loop {
            match self.entries.pop() {
                Some(Entry::Record(record)) => return Ok(Some(record)),
                Some(Entry::Run((first, packed))) => self.unpack(&first, &packed)?,
                None if self.is_over => return Ok(None),
                None if self.has_begun => self.read_block()?,
                None => {
                    self.blocks = self.volume.blocks_below(&self.upper, false)?;
                    (self.has_begun, self.is_over) = (true, self.blocks == 0);
                }
            }
        }
    }

    fn read_block(&mut self) -> Result<(), StoreError> {
        self.blocks = self.blocks.saturating_sub(1);
        self.is_over = self.blocks == 0 || self.volume.block_at(self.blocks)?.1 <= self.lower;
        let mut block = self.volume.block(self.blocks)?;
        while !block.is_at_end() {
            block.advance().ok_or_else(|| self.volume.undecodable(self.blocks))?;
            if block.first_key() >= self.upper.as_slice() {
                break;
            }
            if block.last_key() >= self.lower.as_slice() {
                let entry = if block.run().is_some() { Entry::Run } else { Entry::Record };
                self.entries.push(entry((block.first_key().to_vec(), block.value().to_vec())));
            }
        }
        Ok(())
    }

    fn unpack(&mut self, first: &[u8], packed: &[u8]) -> Result<(), StoreError> {
        let mut keep = |key: &[u8], value: &[u8]| {
            if self.lower.as_slice() <= key && key < self.upper.as_slice() {
                self.entries.push(Entry::Record((key.to_vec(), value.to_vec())));
            }
        };
        (self.volume.runs.records)(first, packed, &mut keep)
            .ok_or_else(|| self.volume.undecodable(self.blocks))
    }
}

impl Iterator for RangeRev {
    type Item = Result<Page, StoreError>;

    fn next(&mut self) -> Option<Self::Item> {
        let stepped = self.step();
        if stepped.is_err() {
            self.is_over = true;
            self.entries.clear();
        }
        stepped.transpose()
    }
}
