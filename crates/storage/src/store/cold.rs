//! Reads a shard's *cold* records, which have left memory: the volumes of the newest checkpoint,
//! and those spilled since.
//!
//! All threads share one view per shard. A reader clones the list of volumes under a brief lock,
//! and then reads without one. A checkpoint or a merge swaps the list. A reader's list keeps its
//! files readable after they are unlinked.
//!
//! The [key index](super::key_index) covers all but the newest few volumes, whose filters are in
//! memory. Lookups try the newest volume first. A key is in only one volume, so the order affects
//! speed but not the result.

use std::cmp::Ordering;
use std::ops::{Range, RangeInclusive};
use std::sync::{Arc, PoisonError, RwLock};

use super::cache::Pin;
use super::current::Manifest;
use super::key_index::KeyIndex;
use super::volume::{Filter, Probe, Sweep, within};
use super::{MadeMs, Page, ReadAhead, Sought, StoreError, Stretch, Volume};

#[derive(Debug, Default)]
pub struct Cold {
    list: RwLock<Arc<List>>,
}

#[derive(Debug, Default)]
struct List {
    /// Oldest first.
    volumes: Arc<[Arc<Volume>]>,
    /// How many of them, from the first on, the newest checkpoint names.
    named: usize,
    newest: Option<MadeMs>,
    index: Arc<KeyIndex>,
    /// How many of them, from the first on, the index covers.
    indexed: usize,
    /// The others, newest first.
    unindexed: Vec<Unindexed>,
}

#[derive(Debug)]
struct Unindexed {
    volume: Arc<Volume>,
    /// `None` if the cache has no room for it.
    filter: Option<Arc<(Filter, Pin)>>,
}

impl Unindexed {
    /// What the filter says, if that is known without reading the disk.
    #[inline]
    fn matches(&self, sought: Sought, probe: &Probe) -> Option<bool> {
        if sought.is_archivable && self.volume.is_archived() {
            return None;
        }
        Some(!self.volume.is_older(sought) && self.filter.as_ref()?.0.may_contain(probe))
    }
}

impl Cold {
    pub(super) fn new(index: KeyIndex) -> Self {
        Self { list: Arc::new(List { index: index.into(), ..List::default() }).into() }
    }

    fn list(&self) -> Arc<List> {
        self.list.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The value of a key. An error must never be treated as an absent key.
    pub fn get(&self, key: &[u8], sought: Sought) -> Result<Option<Vec<u8>>, StoreError> {
        self.find(sought, |_| true, |volume| volume.get(key))
    }

    /// The first result of `read`, from the wanted volumes that may have what is sought, newest first.
    pub fn find<T>(
        &self,
        sought: Sought,
        is_wanted: impl Fn(&Volume) -> bool,
        mut read: impl FnMut(&Arc<Volume>) -> Result<Option<T>, StoreError>,
    ) -> Result<Option<T>, StoreError> {
        let (list, probe) = (self.list(), Probe::of(sought.item));
        let mut read = |volume: &Arc<Volume>, matches: Option<bool>| {
            let may_contain = || matches.map_or_else(|| volume.may_contain(sought), Ok);
            if is_wanted(volume) && may_contain()? { read(volume) } else { Ok(None) }
        };
        for newer in &list.unindexed {
            if let Some(found) = read(&newer.volume, newer.matches(sought, &probe))? {
                return Ok(Some(found));
            }
        }
        let older = list.volumes.get(..list.indexed).unwrap_or_default();
        if sought.is_archivable {
            return older.iter().rev().find_map(|it| read(it, None).transpose()).transpose();
        }
        let located = list.index.locate(sought.item, older)?;
        located.into_iter().find_map(|it| read(it, Some(true)).transpose()).transpose()
    }

    /// The volumes that may have what is sought, newest first. Their filters may rule out more.
    pub fn candidates(&self, sought: Sought) -> Result<Vec<Arc<Volume>>, StoreError> {
        if sought.is_archivable {
            return Ok(self.volumes().iter().rev().cloned().collect());
        }
        let mut all = Vec::new();
        let add = |volume: &Arc<Volume>| {
            all.push(volume.clone());
            Ok(None::<()>)
        };
        self.find(sought, |_| true, add).map(|_| all)
    }

    /// Whether [`Cold::find`] would have to read the disk. `false` means that the record is
    /// certainly absent.
    #[must_use]
    pub fn maybe(&self, sought: Sought) -> bool {
        let list = self.list.read().unwrap_or_else(PoisonError::into_inner);
        let probe = Probe::of(sought.item);
        list.indexed > 0 && (sought.is_archivable || list.index.may_contain(sought.item))
            || list.unindexed.iter().any(|it| it.matches(sought, &probe) != Some(false))
    }

    /// Starts loading the filters that [`Self::maybe`] will read for the newest volumes, so that their cache misses overlap.
    pub fn prefetch(&self, all_sought: impl Iterator<Item = Sought>) {
        let list = self.list.read().unwrap_or_else(PoisonError::into_inner);
        if list.unindexed.is_empty() {
            return;
        }
        for sought in all_sought {
            let probe = Probe::of(sought.item);
            let younger = list.unindexed.iter().filter(|it| !it.volume.is_older(sought));
            younger.filter_map(|it| it.filter.as_ref()).for_each(|it| it.0.prefetch(&probe));
        }
    }

    /// The latest creation time among the volumes' timestamped keys. A newer key is certainly
    /// absent.
    #[must_use]
    pub fn newest(&self) -> Option<MadeMs> {
        self.list.read().unwrap_or_else(PoisonError::into_inner).newest
    }

    /// Up to `limit` records in `lower..upper`, in descending order. With `sought`, which all of
    /// them must share, volumes are skipped by their filters.
    ///
    /// The range's keys must increase from volume to volume. An account's keys do, because the log
    /// index follows the account id. The results then need no merging. Keys that violate this are a
    /// bug of the caller, and give an error.
    pub fn scan_rev(
        &self,
        upper: &[u8],
        lower: &[u8],
        sought: Option<Sought>,
        limit: usize,
    ) -> Result<Vec<Page>, StoreError> {
        self.scan_rev_within(lower..upper, 0..=u64::MAX, sought, limit)
    }

    /// Like [`Self::scan_rev`], for records that were written in some steps.
    pub fn scan_rev_within(
        &self,
        keys: Range<&[u8]>,
        steps: RangeInclusive<u64>,
        sought: Option<Sought>,
        limit: usize,
    ) -> Result<Vec<Page>, StoreError> {
        let read = |volume: &Arc<Volume>| volume.range_rev(keys.end, keys.start);
        let volumes = Vec::from_iter(within(&self.volumes(), steps).iter().rev().cloned());
        gather(&volumes, keys.end, sought, limit, Ordering::Less, read)
    }

    /// Like [`Self::scan_rev`] for many ranges, reading no block twice.
    ///
    /// # Panics
    /// If the ranges are not ascending, or overlap.
    pub fn scan_rev_each(&self, stretches: &[Stretch]) -> Result<Vec<Vec<Page>>, StoreError> {
        assert!(stretches.is_sorted_by(|one, next| one.upper <= next.lower), "stretches rise");
        let mut found = vec![Vec::<Page>::new(); stretches.len()];
        let Some(first) = stretches.first() else { return Ok(found) };
        let volumes = Vec::from_iter(self.volumes().iter().rev().cloned());
        let mut ahead = ReadAhead::default();
        for (place, volume) in volumes.iter().enumerate() {
            let ask = |volume: &Arc<Volume>| {
                let unfilled =
                    stretches.iter().zip(&found).filter(|(it, has)| has.len() < it.limit);
                unfilled.for_each(|(it, _)| volume.read_ahead(&it.upper, it.sought));
            };
            if volume.is_archived() {
                ask(volume);
                ahead.reach(&volumes, place, ask);
            }
            let mut sweep = Sweep::above(volume, &first.lower);
            for (stretch, found) in stretches.iter().zip(&mut found).rev() {
                sweep.take(stretch, found)?;
            }
        }
        Ok(found)
    }

    /// Like [`Self::scan_rev_within`], in ascending order.
    pub fn scan(
        &self,
        keys: Range<&[u8]>,
        steps: RangeInclusive<u64>,
        sought: Sought,
        limit: usize,
    ) -> Result<Vec<Page>, StoreError> {
        let read = |volume: &Arc<Volume>| volume.range(keys.start, keys.end);
        let volumes = self.volumes();
        gather(within(&volumes, steps), keys.start, Some(sought), limit, Ordering::Greater, read)
    }

    /// The approximate size of the volumes and the key index on disk.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        let list = self.list();
        list.volumes.iter().map(|it| it.facts().len).fold(list.index.bytes(), u64::saturating_add)
    }

    /// The volumes as they are now, oldest first.
    #[must_use]
    pub fn volumes(&self) -> Arc<[Arc<Volume>]> {
        self.list().volumes.clone()
    }

    /// The volumes that the newest checkpoint names, and those spilled since.
    pub(super) fn named_and_spilled(&self) -> (Vec<Arc<Volume>>, Vec<Arc<Volume>>) {
        let list = self.list();
        let (named, spilled) = list.volumes.split_at(list.named);
        (named.to_vec(), spilled.to_vec())
    }

    pub(super) fn named(&self) -> Vec<Arc<Volume>> {
        self.named_and_spilled().0
    }

    /// A merge stops at the end of the index, or its result would have to be indexed again.
    pub(super) fn mergeable(&self) -> Vec<Arc<Volume>> {
        let list = self.list();
        let end = if list.indexed == 0 { list.named } else { list.named.min(list.indexed) };
        list.volumes.iter().take(end).filter(|it| !it.is_archived()).cloned().collect()
    }

    /// The key index, and the volumes that it does not cover.
    pub(super) fn key_index(&self) -> (Arc<KeyIndex>, Backlog) {
        let list = self.list();
        let items = list.unindexed.iter().map(|it| it.volume.facts().filter_items);
        let backlog = Backlog {
            volumes: list.unindexed.len(),
            items: items.fold(0, u64::saturating_add),
            has_all_filters: list.unindexed.iter().all(|it| it.filter.is_some()),
        };
        (list.index.clone(), backlog)
    }

    /// Replaces the volumes. The newest checkpoint of `manifest` names a prefix of them. The caller
    /// holds the directory's lock.
    pub(super) fn set(&self, volumes: Vec<Arc<Volume>>, manifest: &Manifest) {
        let named = manifest.newest().map_or(0, |newest| newest.volumes.len());
        self.replace(volumes.into(), named, self.list().index.clone());
    }

    /// The caller holds the directory's lock.
    pub(super) fn set_index(&self, index: KeyIndex) {
        let list = self.list();
        self.replace(list.volumes.clone(), list.named, index.into());
    }

    fn replace(&self, volumes: Arc<[Arc<Volume>]>, named: usize, index: Arc<KeyIndex>) {
        let (before, indexed) = (self.list(), index.covers(&volumes));
        let unindexed = volumes.iter().skip(indexed).rev().map(|volume| {
            let known = before.unindexed.iter().find(|it| Arc::ptr_eq(&it.volume, volume));
            let filter = known.and_then(|it| it.filter.clone());
            let filter = filter.or_else(|| volume.pin_filter().map(Arc::new));
            Unindexed { volume: volume.clone(), filter }
        });
        let unindexed = unindexed.collect();
        let newest = volumes.iter().filter_map(|volume| volume.facts().newest).max();
        let list = List { volumes, named, newest, index, indexed, unindexed };
        *self.list.write().unwrap_or_else(PoisonError::into_inner) = list.into();
    }
}

/// The volumes that the key index does not cover yet.
pub(super) struct Backlog {
    pub(super) volumes: usize,
    pub(super) items: u64,
    pub(super) has_all_filters: bool,
}

/// Takes records from one volume after another, each from the key `start` on. It reads no further
/// than the limit, because the next block may be in the archive.
fn gather<R: Iterator<Item = Result<Page, StoreError>>>(
    volumes: &[Arc<Volume>],
    start: &[u8],
    sought: Option<Sought>,
    limit: usize,
    order: Ordering,
    read: impl Fn(&Arc<Volume>) -> R,
) -> Result<Vec<Page>, StoreError> {
    let (mut found, mut ahead) = (Vec::<Page>::new(), ReadAhead::default());
    for (place, volume) in volumes.iter().enumerate() {
        let left = limit.saturating_sub(found.len());
        if left == 0 {
            break;
        }
        if let Some(sought) = sought {
            ahead.reach(volumes, place, |volume| volume.read_ahead(start, sought));
        }
        if !sought.map_or(Ok(true), |sought| volume.may_contain(sought))? {
            continue;
        }
        for record in read(volume).take(left) {
            let record = record?;
            if found.last().is_some_and(|(key, _)| record.0.cmp(key) != order) {
                return Err(volume.unsorted());
            }
            found.push(record);
        }
    }
    Ok(found)
}
