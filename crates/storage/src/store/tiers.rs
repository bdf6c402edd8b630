//! What a node's volumes share beside their disk: the cache above it, and the archive below it.

use std::fmt::Debug;
use std::io::{self, Write};
use std::ops::Range;
use std::sync::Arc;

use super::StoreError;
use super::cache::Cache;

/// A folder or a bucket of objects that never change. All calls block. A missing object gives
/// [`io::ErrorKind::NotFound`].
pub trait ObjectStore: Send + Sync + Debug {
    /// Reads for a waiting caller, and so gives up soon.
    fn read(&self, name: &str, range: Range<u64>) -> io::Result<Vec<u8>>;

    /// Reads for work in the background, with more patience.
    fn download(&self, name: &str, range: Range<u64>) -> io::Result<Vec<u8>>;

    /// Stores what `fill` writes, durably. After an error, the object is whole or absent.
    fn write(&self, name: &str, fill: &mut Fill<'_>) -> io::Result<()>;

    /// Readies the store for a shard's first object.
    fn prepare(&self) -> io::Result<()>;
}

pub type Fill<'a> = dyn FnMut(&mut dyn Write) -> io::Result<()> + 'a;

#[derive(Debug)]
pub struct Tiers {
    pub(super) cache: Cache,
    archivable: &'static [&'static [u8]],
    archive: Option<Arc<dyn ObjectStore>>,
}

impl Tiers {
    /// The cache of a command that reads volumes without a node. It builds no key index, and so
    /// needs room for many filters.
    pub const OFFLINE_CACHE_BYTES: u64 = 2 << 30;

    /// `archivable` has the ascending prefixes of the keys whose records leave the disk once they
    /// are archived. All other records stay, and are in the key index. The list is part of the
    /// stored format.
    #[must_use]
    pub fn new(
        cache_bytes: u64,
        archivable: &'static [&'static [u8]],
        archive: Option<Arc<dyn ObjectStore>>,
    ) -> Arc<Self> {
        Arc::new(Self { cache: Cache::new(cache_bytes), archivable, archive })
    }

    /// For a caller that archives nothing.
    #[must_use]
    pub fn local() -> Arc<Self> {
        Self::new(Self::OFFLINE_CACHE_BYTES, &[], None)
    }

    #[inline]
    pub(super) fn archivable_prefix(&self, key: &[u8]) -> Option<&'static [u8]> {
        let is_prefix = |prefix: &&[u8]| prefix.first() == key.first() && key.starts_with(prefix);
        self.archivable.iter().copied().find(is_prefix)
    }

    /// Makes a request about an object, and names the object in its error.
    pub(super) fn request<T>(
        &self,
        object: &str,
        request: impl FnOnce(&dyn ObjectStore) -> io::Result<T>,
    ) -> Result<T, StoreError> {
        let Some(store) = &self.archive else {
            let what = "cannot be read, because the node's topology has no [archive] section";
            return Err(StoreError::archive(object, what));
        };
        request(&**store).map_err(|cause| {
            let what = match cause.kind() {
                io::ErrorKind::NotFound => "is missing",
                io::ErrorKind::UnexpectedEof => "is damaged",
                _ => "cannot be reached",
            };
            StoreError::Archive { object: object.to_owned(), what, cause: Some(cause) }
        })
    }
}
