//! Reads a shard's *cold* records, which have left memory: the volumes of the newest checkpoint,
//! and those spilled since.
//!
//! All threads share one view per shard. A reader clones the list of volumes under a brief lock,
//! and then reads without one. A checkpoint or a merge swaps the list. A reader's list keeps its
//! files readable after they are unlinked.
//!
//! Lookups try the newest volume first. A key is in only one volume, so the order affects speed but
//! not the result.

use std::sync::{Arc, PoisonError, RwLock};

use super::current::Manifest;
use super::volume::{Probe, Sweep};
use super::{LogIndex, MadeMs, Page, Sought, StoreError, Stretch, Volume};

#[derive(Debug, Default)]
pub struct Cold {
    list: RwLock<List>,
}

#[derive(Clone, Debug, Default)]
struct List {
    /// Oldest first.
    volumes: Arc<[Arc<Volume>]>,
    /// How many of them, from the first on, the newest checkpoint names.
    named: usize,
    newest: Option<MadeMs>,
}

impl Cold {
    /// The value of a key. An error must stop the node, and must never be treated as an absent key.
    pub fn get(&self, key: &[u8], sought: Sought) -> Result<Option<Vec<u8>>, StoreError> {
        for volume in candidates(&self.volumes(), sought) {
            if let Some(value) = volume.get(key)? {
                return Ok(Some(value));
            }
        }
        Ok(None)
    }

    /// The last value in `lower..upper`, from the newest volume that has one.
    pub fn last(
        &self,
        upper: &[u8],
        lower: &[u8],
        sought: Sought,
    ) -> Result<Option<Vec<u8>>, StoreError> {
        let volumes = self.volumes();
        let last = candidates(&volumes, sought).find_map(|it| it.range_rev(upper, lower).next());
        Ok(last.transpose()?.map(|(_, value)| value))
    }

    /// Whether [`Cold::get`] would have to read the disk. `false` means that the record is
    /// certainly absent.
    #[must_use]
    pub fn maybe(&self, sought: Sought) -> bool {
        let list = self.list.read().unwrap_or_else(PoisonError::into_inner);
        candidates(&list.volumes, sought).next().is_some()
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
        let mut found: Vec<Page> = Vec::new();
        let volumes = self.volumes();
        let may_have = |volume: &&Arc<Volume>| sought.is_none_or(|it| volume.may_contain(it));
        for volume in volumes.iter().rev().filter(may_have) {
            for record in volume.range_rev(upper, lower) {
                if found.len() >= limit {
                    return Ok(found);
                }
                let record = record?;
                if found.last().is_some_and(|(key, _)| *key <= record.0) {
                    return Err(volume.unsorted());
                }
                found.push(record);
            }
        }
        Ok(found)
    }

    /// Like [`Self::scan_rev`] for many ranges, reading no block twice.
    ///
    /// # Panics
    /// If the ranges are not ascending, or overlap.
    pub fn scan_rev_each(&self, stretches: &[Stretch]) -> Result<Vec<Vec<Page>>, StoreError> {
        assert!(stretches.is_sorted_by(|one, next| one.upper <= next.lower), "stretches rise");
        let mut found = vec![Vec::new(); stretches.len()];
        for volume in self.volumes().iter().rev() {
            let mut sweep = Sweep::above(volume);
            for (stretch, found) in stretches.iter().zip(&mut found).rev() {
                sweep.take(stretch, found)?;
            }
        }
        Ok(found)
    }

    /// Up to `limit` records in `lower..upper`, in ascending order, from the volumes that end at or
    /// after `after`. The keys must meet the condition of [`Self::scan_rev`].
    pub fn scan(
        &self,
        (lower, upper): (&[u8], &[u8]),
        after: LogIndex,
        (sought, limit): (Sought, usize),
    ) -> Result<Vec<Page>, StoreError> {
        let mut found: Vec<Page> = Vec::new();
        let volumes = self.volumes();
        let later = volumes.iter().filter(|volume| volume.facts().interval.last >= after);
        for volume in later.filter(|volume| volume.may_contain(sought)) {
            for record in volume.range(lower, upper) {
                if found.len() >= limit {
                    return Ok(found);
                }
                let record = record?;
                if found.last().is_some_and(|(key, _)| *key >= record.0) {
                    return Err(volume.unsorted());
                }
                found.push(record);
            }
        }
        Ok(found)
    }

    /// The volumes as they are now, oldest first.
    #[must_use]
    pub fn volumes(&self) -> Arc<[Arc<Volume>]> {
        self.list.read().unwrap_or_else(PoisonError::into_inner).volumes.clone()
    }

    /// The volumes that the newest checkpoint names, and those spilled since.
    pub(super) fn named_and_spilled(&self) -> (Vec<Arc<Volume>>, Vec<Arc<Volume>>) {
        let List { volumes, named, .. } =
            self.list.read().unwrap_or_else(PoisonError::into_inner).clone();
        let (named, spilled) = volumes.split_at(named);
        (named.to_vec(), spilled.to_vec())
    }

    pub(super) fn named(&self) -> Vec<Arc<Volume>> {
        self.named_and_spilled().0
    }

    /// Replaces the list. The newest checkpoint of `manifest` names a prefix of it.
    pub(super) fn set(&self, volumes: Vec<Arc<Volume>>, manifest: &Manifest) {
        let named = manifest.newest().map_or(0, |newest| newest.volumes.len());
        let newest = volumes.iter().filter_map(|volume| volume.facts().newest).max();
        let list = List { volumes: volumes.into(), named, newest };
        *self.list.write().unwrap_or_else(PoisonError::into_inner) = list;
    }
}

/// The volumes that may hold what is sought, newest first.
fn candidates(volumes: &[Arc<Volume>], sought: Sought) -> impl Iterator<Item = &Arc<Volume>> {
    let probe = Probe::of(sought.item);
    volumes.iter().rev().filter(move |volume| volume.matches(sought, &probe))
}
