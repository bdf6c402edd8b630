//! One file of the key index: a sorted hash table, which needs nothing in memory to find a page.
//!
//! ```text
//! pages    1 KiB each: 127 entries or blanks, and a checksum
//! footer   sealed: the spans that the entries name, the older files, and the marks
//! tail     the footer's length
//! ```
//!
//! An entry's *home* is its hash scaled by the number of homes. It lies in that page, or in the
//! first later one with room.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::PREFIX;
use crate::store::encoding::{self, Magic};
use crate::store::{FileReader, FileWriter, Files, FilterItem, StoreError, files};

const MAGIC: Magic = *b"PAYKEYS";

const PAGE_LEN: usize = 1 << 10;
const PAGE_ENTRIES: usize = 127;

/// The mean number of entries in a page. About one page in ten then overflows, by a few entries.
const PAGE_FILL: u64 = 112;

/// An upper bound on the disk that an entry takes.
pub(super) const ENTRY_BYTES: u64 = 10;

/// The bytes that are read or written at once when a whole file is.
const PIECE_LEN: usize = 256 * PAGE_LEN;

/// The file is synced after this many pages, for the same reason as a volume.
const SYNC_PAGES: u64 = 2 << 10;

const FOOTER_LEN_MAX: u32 = 4 << 20;

/// The first and the last step of a volume.
pub(super) type Span = (u64, u64);

/// A key's hash, in the high 48 bits. Among ten billion keys, one new key in 28,000 shares it with
/// another, which costs the read of one block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Hash(u64);

/// A hash, and the number of a span in the low 16 bits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Entry(u64);

impl Hash {
    #[inline]
    pub(super) fn of(item: FilterItem, salt: u64) -> Self {
        Entry(xxh3_64_with_seed(&item.0.to_le_bytes(), salt)).hash()
    }

    /// A number below `bound` that rises with the hash.
    #[inline]
    pub(super) fn scaled(self, bound: u64) -> u64 {
        u64::try_from(u128::from(self.0).wrapping_mul(bound.into()) >> 64).unwrap_or(0)
    }

    /// Bits that are independent of [`Self::scaled`].
    #[inline]
    pub(super) fn stirred(self) -> u64 {
        xxh3_64(&self.0.to_le_bytes())
    }

    pub(super) fn in_span(self, span: u16) -> Entry {
        Entry(self.0 | u64::from(span))
    }
}

impl Entry {
    /// Sorts after every entry, because no span has the highest number.
    const BLANK: Self = Self(u64::MAX);

    pub(super) const fn hash(self) -> Hash {
        Hash(self.0 & !0xffff)
    }

    pub(super) const fn span(self) -> usize {
        (self.0 & 0xffff) as usize
    }
}

/// Tells a file from any other with its number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct FileId {
    pub(super) number: u64,
    pub(super) sum: u64,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Footer {
    pub(super) id: FileId,
    pub(super) salt: u64,
    pub(super) entries: u64,
    pub(super) homes: u64,
    pub(super) pages: u64,
    pub(super) spans: Vec<Span>,
    /// The other files of the index, largest first.
    pub(super) older: Vec<FileId>,
    pub(super) marks: BTreeSet<u128>,
}

impl Footer {
    fn checksum(&self, page: u64, entries: &[u8]) -> [u8; 8] {
        xxh3_64_with_seed(entries, self.salt ^ self.id.number.rotate_left(40) ^ page).to_le_bytes()
    }
}

pub(super) fn name(number: u64) -> String {
    format!("{PREFIX}{number:06}")
}

pub(super) struct IndexFile {
    path: PathBuf,
    file: Box<dyn FileReader>,
    pub(super) footer: Footer,
}

impl std::fmt::Debug for IndexFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("IndexFile").field("path", &self.path).finish_non_exhaustive()
    }
}

impl IndexFile {
    pub(super) fn open(files: &dyn Files, dir: &Path, number: u64) -> Result<Self, StoreError> {
        let path = dir.join(name(number));
        let file = files.open(&path)?;
        let (mut tail, tail_at) = ([0; 4], file.file_len()?.saturating_sub(4));
        file.read_at(&mut tail, tail_at)?;
        let mut sealed = vec![0; u32::from_le_bytes(tail).min(FOOTER_LEN_MAX) as usize];
        let offset = tail_at.saturating_sub(sealed.len() as u64);
        file.read_at(&mut sealed, offset)?;
        let footer: Footer = encoding::unseal(MAGIC, &sealed, &path)?;
        if (footer.id.number, offset_of(footer.pages)) != (number, offset) {
            return Err(StoreError::Corrupt { path, offset, what: "the footer is another file's" });
        }
        Ok(Self { path, file, footer })
    }

    pub(super) fn spans_of(
        &self,
        hash: Hash,
        mut each: impl FnMut(Span),
    ) -> Result<(), StoreError> {
        let mut bytes = [0; PAGE_LEN];
        for page in hash.scaled(self.footer.homes)..self.footer.pages {
            self.file.read_at(&mut bytes, offset_of(page))?;
            for entry in self.entries(page, &bytes)?.skip_while(|entry| entry.hash() < hash) {
                match self.footer.spans.get(entry.span()).filter(|_| entry.hash() == hash) {
                    Some(span) => each(*span),
                    None => return Ok(()),
                }
            }
        }
        Ok(())
    }

    /// All entries in ascending order, some at a time.
    pub(super) fn pieces(&self) -> impl Iterator<Item = Result<Vec<Entry>, StoreError>> {
        let mut pages = 0..;
        files::pieces(offset_of(self.footer.pages), PIECE_LEN).map(move |(offset, len)| {
            let (mut bytes, mut entries) = (vec![0; len], Vec::with_capacity(len / 8));
            self.file.read_at(&mut bytes, offset)?;
            for (bytes, page) in bytes.as_chunks().0.iter().zip(&mut pages) {
                entries.extend(self.entries(page, bytes)?.take_while(|it| *it != Entry::BLANK));
            }
            Ok(entries)
        })
    }

    /// Verifies a page, and returns its entries and blanks.
    fn entries(
        &self,
        page: u64,
        bytes: &[u8; PAGE_LEN],
    ) -> Result<impl Iterator<Item = Entry>, StoreError> {
        let (entries, checksum) = bytes.split_at(PAGE_ENTRIES * 8);
        if checksum != self.footer.checksum(page, entries) {
            let (path, what) = (self.path.clone(), "the checksum of a page differs");
            return Err(StoreError::Corrupt { path, offset: offset_of(page), what });
        }
        Ok(entries.as_chunks().0.iter().map(|entry| Entry(u64::from_le_bytes(*entry))))
    }
}

pub(super) const fn offset_of(page: u64) -> u64 {
    page.saturating_mul(PAGE_LEN as u64)
}

pub(super) struct Writer {
    file: Box<dyn FileWriter>,
    footer: Footer,
    page: Vec<[u8; 8]>,
    piece: Vec<u8>,
    last: Entry,
}

impl Writer {
    /// Starts the file that `footer` describes. The writer fills in its counts.
    pub(super) fn create(
        files: &dyn Files,
        dir: &Path,
        footer: Footer,
        entries_max: u64,
    ) -> Result<Self, StoreError> {
        let file = files.create(&dir.join(name(footer.id.number)))?;
        let footer = Footer { homes: entries_max.div_ceil(PAGE_FILL), ..footer };
        Ok(Self { file, footer, page: Vec::new(), piece: Vec::new(), last: Entry::BLANK })
    }

    /// Entries must come in the order of their hashes. One that repeats the last is skipped.
    #[inline]
    pub(super) fn add(&mut self, entry: Entry) -> Result<(), StoreError> {
        if std::mem::replace(&mut self.last, entry) != entry {
            let home = entry.hash().scaled(self.footer.homes);
            while self.footer.pages < home || self.page.len() == PAGE_ENTRIES {
                self.end_page()?;
            }
            self.page.push(entry.0.to_le_bytes());
        }
        Ok(())
    }

    fn end_page(&mut self) -> Result<(), StoreError> {
        let Self { file, footer, page, piece, .. } = self;
        footer.entries = footer.entries.saturating_add(page.len() as u64);
        page.resize(PAGE_ENTRIES, Entry::BLANK.0.to_le_bytes());
        let checksum = footer.checksum(footer.pages, page.as_flattened());
        piece.extend_from_slice(page.as_flattened());
        piece.extend_from_slice(&checksum);
        page.clear();
        footer.id.sum = footer.id.sum.wrapping_add(u64::from_le_bytes(checksum));
        footer.pages = footer.pages.saturating_add(1);
        if piece.len() >= PIECE_LEN {
            file.write(piece)?;
            piece.clear();
        }
        if footer.pages.is_multiple_of(SYNC_PAGES) { file.sync() } else { Ok(()) }
    }

    /// The pages are synced before the footer is written, so a file with a footer is whole.
    pub(super) fn finish(mut self) -> Result<(), StoreError> {
        self.end_page()?;
        self.file.write(&self.piece)?;
        self.file.sync()?;
        let sealed = encoding::seal(MAGIC, &self.footer);
        let len = u32::try_from(sealed.len()).unwrap_or(u32::MAX);
        self.file.write(&[sealed.as_slice(), &len.to_le_bytes()].concat())?;
        self.file.sync()
    }
}
