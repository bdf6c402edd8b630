//! Reads and verifies the parts of a volume's file.

use std::path::Path;

use serde::de::DeserializeOwned;
use xxhash_rust::xxh3::{Xxh3, xxh3_64};

use super::Format;
use super::filter::PAGE_LEN;
use super::format::{self, Section, TAIL_LEN, corrupt};
use super::index::BlockAt;
use crate::store::{FileReader, StoreError, encoding, encoding::Magic};

/// An upper bound on the footer's size.
const FOOTER_LEN_MAX: u64 = 4096;

/// How much of a filter is in memory while it is verified.
const FILTER_PIECE_LEN: usize = 64 * PAGE_LEN;

const SECTION_DIFFERS: &str = "the checksum of filter or index differs";

pub(super) fn read_format(file: &dyn FileReader, path: &Path) -> Result<Format, StoreError> {
    let mut head = [0; format::HEAD_LEN];
    file.read_at(&mut head, 0)?;
    let format = [Format::Plain, Format::Packed, Format::Archived]
        .into_iter()
        .find(|format| format.head() == head);
    format.ok_or_else(|| corrupt(path, 0, "the head is not that of a volume"))
}

pub(super) fn read_block(
    file: &dyn FileReader,
    path: &Path,
    at: &BlockAt,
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
        return Err(corrupt(path, section.offset, SECTION_DIFFERS));
    }
    Ok(bytes)
}

fn read_at(file: &dyn FileReader, offset: u64, len: u64) -> Result<Vec<u8>, StoreError> {
    let mut bytes = vec![0; usize::try_from(len).unwrap_or(usize::MAX)];
    file.read_at(&mut bytes, offset)?;
    Ok(bytes)
}

/// Verifies a filter, and returns a checksum for each of its pages, so that they can be read singly.
pub(super) fn filter_checksums(
    file: &dyn FileReader,
    path: &Path,
    filter: Section,
) -> Result<Box<[u32]>, StoreError> {
    let (mut hash, mut checksums) = (Xxh3::new(), Vec::new());
    let end = filter.offset.saturating_add(filter.len);
    for offset in (filter.offset..end).step_by(FILTER_PIECE_LEN) {
        let piece = read_at(file, offset, end.saturating_sub(offset).min(FILTER_PIECE_LEN as u64))?;
        hash.update(&piece);
        let pages = piece.chunks(PAGE_LEN).zip((offset..).step_by(PAGE_LEN));
        checksums.extend(pages.map(|(page, offset)| format::block_crc(page, offset)));
    }
    if hash.digest() != filter.sum {
        return Err(corrupt(path, filter.offset, SECTION_DIFFERS));
    }
    Ok(checksums.into())
}
