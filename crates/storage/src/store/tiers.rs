//! What a node's volumes share beside their disk: the cache above it, and the archive below it.

use std::fmt::Debug;
use std::io::{self, Write};
use std::ops::Range;
use std::sync::Arc;

use super::StoreError;
use super::cache::Cache;
use super::error::{DAMAGED, MISSING, SLOW};

/// A folder or a bucket of objects that never change. All calls block. A missing object gives
/// [`io::ErrorKind::NotFound`], and a short one [`io::ErrorKind::UnexpectedEof`]. A store that works
/// but has no time for the caller gives [`io::ErrorKind::ResourceBusy`].
///
/// The provided methods suit a store in the process's memory.
pub trait ObjectStore: Send + Sync + Debug {
    /// Reads for a waiting caller, and so gives up soon.
    fn read(&self, name: &str, range: Range<u64>) -> io::Result<Vec<u8>>;

    /// Reads for work in the background, with more patience.
    fn download(&self, name: &str, range: Range<u64>) -> io::Result<Vec<u8>>;

    /// Stores what `fill` writes, durably. After an error, the object is whole or absent.
    fn write(&self, name: &str, fill: &mut Fill<'_>) -> io::Result<()>;

    /// Fails unless this is the store to which the node is [bound](Self::bind).
    fn prepare(&self) -> io::Result<()>;

    /// Binds the node to the store, or checks that it is the one to which the node is bound.
    /// `known` has some objects that the cluster has archived, if the node knows any.
    fn bind(&self, _known: &[String]) -> io::Result<()> {
        Ok(())
    }

    /// Begins a [read](Self::read) that is likely to follow, and does not wait for it.
    fn read_ahead(&self, _name: &str, _range: Range<u64>, _keep: Keep) {}

    /// A small object of unknown length, if it exists.
    fn note(&self, _name: &str) -> io::Result<Option<Vec<u8>>> {
        Ok(None)
    }

    /// Whether any [read](Self::read) is waiting for the store.
    fn is_awaited(&self) -> bool {
        false
    }

    /// Where the store is, if it is outside the process. Others can then change it, and another
    /// node's settings can lead elsewhere.
    fn location(&self) -> Option<String> {
        None
    }
}

/// Takes the bytes of a successful read.
pub type Keep = Box<dyn FnOnce(&[u8]) + Send>;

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

    pub(super) fn read_ahead(&self, object: &str, range: Range<u64>, keep: Keep) {
        if let Some(store) = &self.archive {
            store.read_ahead(object, range, keep);
        }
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
                io::ErrorKind::NotFound => MISSING,
                io::ErrorKind::UnexpectedEof => DAMAGED,
                io::ErrorKind::ResourceBusy => SLOW,
                _ => "cannot be reached",
            };
            StoreError::Archive { object: object.to_owned(), what, cause: Some(cause) }
        })
    }
}
