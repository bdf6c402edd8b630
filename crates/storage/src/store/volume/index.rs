//! A volume's block index: each block's first key, length and checksum, and then the last key.
//!
//! The index stays on disk, and is read a page at a time. Memory has only an [`Outline`] of it.

use super::format::{HEAD_LEN, block_crc};
use crate::store::encoding;

/// The blocks of one page, which then takes about 4 KiB and describes 4 MiB.
pub(super) const PAGE_BLOCKS: usize = 256;

/// The position and checksum of a block, or of a page of the index or the filter.
#[derive(Clone, Copy, Debug)]
pub(super) struct BlockAt {
    pub(super) offset: u64,
    pub(super) len: usize,
    pub(super) crc: u32,
}

impl BlockAt {
    pub(super) const fn end(&self) -> u64 {
        self.offset.saturating_add(self.len as u64)
    }
}

#[derive(Debug)]
pub(super) struct Outline {
    pub(super) pages: Vec<IndexPage>,
    pub(super) blocks: usize,
    pub(super) last_key: Vec<u8>,
}

#[derive(Debug)]
pub(super) struct IndexPage {
    pub(super) at: BlockAt,
    pub(super) first_key: Box<[u8]>,
    first_offset: u64,
}

/// Decodes the entries of an index, or of one of its pages.
pub(super) struct Blocks<'a> {
    bytes: &'a [u8],
    /// The first key of the block that was returned last.
    pub(super) key: Vec<u8>,
    offset: u64,
}

impl Outline {
    /// Outlines a verified index, which lies at `offset` in its file.
    pub(super) fn of(index: &[u8], offset: u64) -> Option<Self> {
        let (mut rest, blocks) = Blocks::of_index(index)?;
        let mut pages = Vec::new();
        for first in (0..blocks).step_by(PAGE_BLOCKS) {
            let before = rest.bytes;
            let (first_offset, first_key) = (rest.next()?.offset, rest.key.as_slice().into());
            for _ in 1..blocks.saturating_sub(first).min(PAGE_BLOCKS) {
                rest.next()?;
            }
            let len = before.len().saturating_sub(rest.bytes.len());
            let offset = offset.checked_add(index.len().saturating_sub(before.len()) as u64)?;
            let at = BlockAt { offset, len, crc: block_crc(before.get(..len)?, offset) };
            pages.push(IndexPage { at, first_key, first_offset });
        }
        rest.take_key()?;
        pages.shrink_to_fit();
        rest.bytes.is_empty().then_some(Self { pages, blocks, last_key: rest.key })
    }
}

impl IndexPage {
    pub(super) fn blocks<'a>(&self, bytes: &'a [u8]) -> Blocks<'a> {
        // What the first key shares with the key before it is a prefix of its own.
        Blocks { bytes, key: self.first_key.to_vec(), offset: self.first_offset }
    }
}

impl<'a> Blocks<'a> {
    /// The entries of a whole index, and their number.
    pub(super) fn of_index(mut bytes: &'a [u8]) -> Option<(Self, usize)> {
        let count = encoding::take_varint(&mut bytes)?;
        Some((Self { bytes, key: Vec::new(), offset: HEAD_LEN as u64 }, count))
    }

    fn take_key(&mut self) -> Option<()> {
        self.key.truncate(encoding::take_varint(&mut self.bytes)?);
        let len = encoding::take_varint(&mut self.bytes)?;
        self.key.extend_from_slice(encoding::take(&mut self.bytes, len)?);
        Some(())
    }
}

impl Iterator for Blocks<'_> {
    type Item = BlockAt;

    fn next(&mut self) -> Option<BlockAt> {
        self.take_key()?;
        let len = encoding::take_varint(&mut self.bytes)?;
        let crc = u32::from_le_bytes(encoding::take(&mut self.bytes, 4)?.try_into().ok()?);
        let at = BlockAt { offset: self.offset, len, crc };
        self.offset = at.end();
        Some(at)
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
