//! A node's memory for parts of its volumes: whole filters of the newest volumes, and the pages
//! that were read last.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use lru::LruCache;

use super::StoreError;

/// What a page takes beside its bytes.
const PAGE_OVERHEAD: u64 = 96;

/// An open file, and an offset in it.
pub(super) type PageId = (u64, u64);

#[derive(Debug)]
pub(super) struct Cache {
    bytes_max: u64,
    pinned: Arc<AtomicU64>,
    files: AtomicU64,
    pages: Mutex<Pages>,
}

#[derive(Debug)]
struct Pages {
    by_use: LruCache<PageId, Arc<[u8]>>,
    bytes: u64,
}

/// Memory that is lent out of the cache until this is dropped.
#[derive(Debug)]
pub(super) struct Pin {
    pinned: Arc<AtomicU64>,
    bytes: u64,
}

impl Drop for Pin {
    fn drop(&mut self) {
        self.pinned.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

impl Cache {
    pub(super) fn new(bytes_max: u64) -> Self {
        let pages = Mutex::new(Pages { by_use: LruCache::unbounded(), bytes: 0 });
        Self { bytes_max, pinned: Arc::default(), files: AtomicU64::new(0), pages }
    }

    /// An id that no other open file has.
    pub(super) fn new_file(&self) -> u64 {
        self.files.fetch_add(1, Ordering::Relaxed)
    }

    /// `None` if that would leave less than a quarter of the cache for pages.
    pub(super) fn pin(&self, bytes: u64) -> Option<Pin> {
        let total = self.pinned.fetch_add(bytes, Ordering::Relaxed).saturating_add(bytes);
        let pin = Pin { pinned: Arc::clone(&self.pinned), bytes };
        let pin = (total <= (self.bytes_max / 4).saturating_mul(3)).then_some(pin)?;
        self.evict(&mut self.pages());
        Some(pin)
    }

    /// A page, from the cache or else from `read`, which must verify it. No lock is held meanwhile.
    pub(super) fn page(
        &self,
        id: PageId,
        read: impl FnOnce() -> Result<Vec<u8>, StoreError>,
    ) -> Result<Arc<[u8]>, StoreError> {
        if let Some(page) = self.pages().by_use.get(&id) {
            return Ok(Arc::clone(page));
        }
        let page: Arc<[u8]> = read()?.into();
        let mut pages = self.pages();
        if pages.by_use.put(id, Arc::clone(&page)).is_none() {
            pages.bytes = pages.bytes.saturating_add(weight(&page));
        }
        self.evict(&mut pages);
        Ok(page)
    }

    pub(super) fn has(&self, id: PageId) -> bool {
        self.pages().by_use.contains(&id)
    }

    pub(super) fn remove(&self, ids: impl Iterator<Item = PageId>) {
        let mut pages = self.pages();
        let freed = ids.filter_map(|id| pages.by_use.pop(&id)).map(|page| weight(&page)).sum();
        pages.bytes = pages.bytes.saturating_sub(freed);
    }

    fn evict(&self, pages: &mut Pages) {
        let room = self.bytes_max.saturating_sub(self.pinned.load(Ordering::Relaxed));
        while pages.bytes > room
            && let Some((_, oldest)) = pages.by_use.pop_lru()
        {
            pages.bytes = pages.bytes.saturating_sub(weight(&oldest));
        }
    }

    fn pages(&self) -> MutexGuard<'_, Pages> {
        self.pages.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

const fn weight(page: &[u8]) -> u64 {
    PAGE_OVERHEAD.saturating_add(page.len() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_and_pins_share_one_bound() {
        let cache = Cache::new(10_000);
        let is_cached = |page| cache.page((0, page), || Err(StoreError::GivenUp)).is_ok();
        (0..20).for_each(|page| drop(cache.page((0, page), || Ok(vec![0; 904]))));
        assert!((0..20).filter(|page| is_cached(*page)).eq(10..20));

        let pin = cache.pin(7_000).unwrap();
        assert!((0..20).filter(|page| is_cached(*page)).eq(17..20));
        assert!(cache.pin(1_000).is_none());
        drop(pin);
        assert!(cache.pin(7_500).is_some());
    }
}
