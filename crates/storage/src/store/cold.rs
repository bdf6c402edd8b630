//! What left memory, for fetch and for statements: the volumes of the newest checkpoint, and those spilled since.
//!
//! One view per shard, shared by every thread. A reader takes the list of volumes under a lock held for
//! two instructions, then reads without any; a checkpoint or a merge swaps the list. A list that is
//! being read keeps its files readable after their names are gone.
//!
//! A key is asked of the newest volume first. It lies in one volume only, so the order decides speed,
//! not the answer.

use std::sync::{Arc, PoisonError, RwLock};

use super::current::Manifest;
use super::volume::Sweep;
use super::{LogIndex, MadeMs, Page, Sought, StoreError, Stretch, Volume};

/// The cold part of one shard's state.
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
}

impl Cold {
    /// The value of a key.
    ///
    /// An error stops the node: no answer is not "absent".
    pub fn get(&self, key: &[u8], sought: Sought) -> Result<Option<Vec<u8>>, StoreError> {
        for volume in candidates(&self.volumes(), sought) {
            if let Some(value) = volume.get(key)? {
                return Ok(Some(value));
            }
        }
        Ok(None)
    }

    /// The last value below `upper` and from `lower` on, in the newest volume that has any.
    pub fn last(
        &self,
        (upper, lower): (&[u8], &[u8]),
        sought: Sought,
    ) -> Result<Option<Vec<u8>>, StoreError> {
        let volumes = self.volumes();
        let last = candidates(&volumes, sought).find_map(|it| it.range_rev(upper, lower).next());
        Ok(last.transpose()?.map(|(_, value)| value))
    }

    /// Whether [`Cold::get`] would have to read the disk. `false` is certain: the record is absent.
    #[must_use]
    pub fn maybe(&self, sought: Sought) -> bool {
        candidates(&self.volumes(), sought).next().is_some()
    }

    /// When the youngest key in any volume was made, of those that tell: a younger one is absent.
    #[must_use]
    pub fn newest(&self) -> Option<MadeMs> {
        self.volumes().iter().filter_map(|volume| volume.facts().newest).max()
    }

    /// Up to `limit` records below `upper` down to and with `lower`, downwards over all volumes; where all of them are `sought` by
    /// the same, over those whose filters know it.
    ///
    /// Keys of the range must rise from volume to volume, as an account's do, which hold the log index
    /// behind the account: then the newest volume's come first and nothing needs merging. Keys that do
    /// not are a bug of the caller, and refused.
    pub fn scan_rev(
        &self,
        (upper, lower): (&[u8], &[u8]),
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

    /// What [`Self::scan_rev`] finds of each of many stretches, for which no block is read twice.
    ///
    /// # Panics
    /// When the stretches do not rise, or overlap.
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

    /// Up to `limit` records from `lower` on and below `upper`, upwards over the volumes that have entries after a log index. Of such keys as
    /// [`Self::scan_rev`] takes.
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

    /// Those of them that the newest checkpoint names, and those that were spilled since.
    pub(super) fn named_and_spilled(&self) -> (Vec<Arc<Volume>>, Vec<Arc<Volume>>) {
        let List { volumes, named } =
            self.list.read().unwrap_or_else(PoisonError::into_inner).clone();
        let (named, spilled) = volumes.split_at(named);
        (named.to_vec(), spilled.to_vec())
    }

    /// Those that the newest checkpoint names.
    pub(super) fn named(&self) -> Vec<Arc<Volume>> {
        self.named_and_spilled().0
    }

    /// Shows these volumes, of which the newest checkpoint of `manifest` names the first ones.
    pub(super) fn set(&self, volumes: Vec<Arc<Volume>>, manifest: &Manifest) {
        let named = manifest.newest().map_or(0, |newest| newest.volumes.len());
        let list = List { volumes: volumes.into(), named };
        *self.list.write().unwrap_or_else(PoisonError::into_inner) = list;
    }
}

/// The volumes that may hold what is sought, newest first.
fn candidates(volumes: &[Arc<Volume>], sought: Sought) -> impl Iterator<Item = &Arc<Volume>> {
    volumes.iter().rev().filter(move |volume| volume.may_contain(sought))
}
