//! The interface of a backend that stores a checkpoint's pages.
//!
//! A *generation* is one checkpoint's pages. It is written once, sealed, and then only read. This
//! avoids a backend's weak spots: small rows, deletes, concurrent writers, and recovery of a
//! half-written tree.
//!
//! The *seal* is a digest of the files, taken after the last sync. A backend checks it before it
//! reads anything, because no backend can be trusted to handle its own corruption.
//!
//! Every backend passes `conformance.rs`.

use std::{fmt, path::Path};

use super::{Pace, StoreError};

/// One key and its value, some tens of KiB of records.
pub type Page = (Vec<u8>, Vec<u8>);

/// The maximum batch size in bytes. sled holds several copies of a batch in memory.
pub const BATCH_LEN_MAX: usize = 1 << 20;

/// The maximum page size in bytes. Aim for 16 to 64 KiB: with pages of 128 KiB, sled needs twice
/// the disk space.
pub const PAGE_LEN_MAX: usize = 256 << 10;

/// A backend. `path` is the generation's own directory, which contains nothing else.
pub trait StateStore: Send + Sync + fmt::Debug {
    /// Begins a generation. What an interrupted attempt left at `path` is removed first.
    fn create(&self, path: &Path) -> Result<Box<dyn GenerationWriter>, StoreError>;

    /// Opens a sealed generation, or refuses with [`StoreError::Corrupt`] when `seal` differs.
    /// At most one reader of a generation is open at a time; it may be shared between threads.
    fn open(&self, path: &Path, seal: u128) -> Result<Box<dyn GenerationReader>, StoreError>;

    /// Verifies a sealed generation on disk, like [`StateStore::open`]. It may be open elsewhere
    /// meanwhile.
    fn check(&self, path: &Path, seal: u128, _pace: &mut Pace<'_>) -> Result<(), StoreError> {
        self.open(path, seal).map(drop)
    }

    /// Removes a generation, sealed or not, if it exists. It must not be open.
    fn remove(&self, path: &Path) -> Result<(), StoreError>;

    /// The names of the generations in `dir`, sealed or not.
    fn list(&self, dir: &Path) -> Result<Vec<String>, StoreError>;
}

/// A generation being written. It is unusable if it is dropped before [`GenerationWriter::finish`].
pub trait GenerationWriter: Send {
    /// Adds at most [`BATCH_LEN_MAX`] bytes of pages. Keys may come in any order, but must be
    /// unique.
    fn put(&mut self, batch: &[Page]) -> Result<(), StoreError>;

    /// Closes the generation, makes everything in its directory durable, and returns its seal. The
    /// caller must sync the directory's own name.
    fn finish(self: Box<Self>) -> Result<u128, StoreError>;
}

/// A sealed generation. Reading changes nothing on the disk.
pub trait GenerationReader: Send + Sync {
    /// The pages whose keys are `from` or above, in key order.
    fn scan<'a>(&'a self, from: &[u8]) -> Box<dyn Iterator<Item = Result<Page, StoreError>> + 'a>;

    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError>;
}

/// Refuses a batch or a page that is too large. Every backend calls this first.
pub(super) fn check_batch(batch: &[Page]) -> Result<(), StoreError> {
    let lens = batch.iter().map(|(key, value)| key.len().saturating_add(value.len()));
    let longest = lens.clone().max().unwrap_or(0);
    if longest > PAGE_LEN_MAX {
        return Err(StoreError::TooLong { what: "a page", len: longest, len_max: PAGE_LEN_MAX });
    }
    let len = lens.sum();
    if len > BATCH_LEN_MAX {
        return Err(StoreError::TooLong { what: "a batch", len, len_max: BATCH_LEN_MAX });
    }
    Ok(())
}
