//! One index over a shard's volumes, which finds a key or shows it to be new in a bounded number of
//! reads, however long the history is.
//!
//! It maps a hash of each key that stays on disk to the *span* of steps whose volume had that key.
//! Steps survive merges and archiving, so those never change the index. It is a stack of at most
//! [`FILES_MAX`] [files](file), each several times as large as the next, and a lookup reads about
//! one page of each. A [filter] of fixed size in memory spares most new keys those reads, until the
//! keys outgrow it.
//!
//! The index is derived from the volumes. It is in no checkpoint, snapshot or backup, and is built
//! again if it is lost.
//!
//! **Invariant:** the index is trusted only for the oldest volumes whose digests add up to one of
//! its *marks*. So an index that is stale, or that belongs to another history, hides no key.

mod file;
mod filter;
mod update;

#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod tests;

use std::cmp::Reverse;
use std::path::Path;
use std::sync::Arc;

use self::file::{Hash, IndexFile};
use self::filter::KeyFilter;
use super::volume::within;
use super::{Files, FilterItem, Pace, StoreError, Volume};

pub(super) const PREFIX: &str = "keys-";

/// Enough for tens of billions of keys. Beyond that, updates rewrite more.
const FILES_MAX: usize = 8;

#[derive(Clone, Debug, Default)]
pub(super) struct KeyIndex {
    /// Largest first. The last one's footer describes the whole index.
    files: Vec<Arc<IndexFile>>,
    /// Keeps clients from choosing keys that share a page.
    salt: u64,
    filter: Option<Arc<KeyFilter>>,
}

impl KeyIndex {
    /// Opens the newest whole index of a directory, and removes all other index files.
    pub(super) fn open(files: &dyn Files, dir: &Path) -> Result<Self, StoreError> {
        let number = |name: &str| name.strip_prefix(PREFIX)?.parse::<u64>().ok();
        let mut numbers: Vec<_> =
            files.list(dir)?.iter().filter_map(|it| number(&it.name)).collect();
        numbers.sort_unstable();
        let open = |number| IndexFile::open(files, dir, number).ok().map(Arc::new);
        let whole = numbers.iter().rev().find_map(|&number| {
            let last = open(number)?;
            let older = last.footer.older.iter();
            let older = older.map(|id| open(id.number).filter(|file| file.footer.id == *id));
            let files = older.chain([Some(last.clone())]).collect::<Option<_>>()?;
            Some(Self { files, salt: last.footer.salt, filter: None })
        });
        let index = whole.unwrap_or_default();
        for number in numbers.into_iter().filter(|number| !index.has_file(*number)) {
            files.remove(&dir.join(file::name(number)))?;
        }
        Ok(index)
    }

    fn has_file(&self, number: u64) -> bool {
        self.files.iter().any(|file| file.footer.id.number == number)
    }

    pub(super) fn bytes(&self) -> u64 {
        file::offset_of(self.files.iter().map(|file| file.footer.pages).sum())
    }

    fn entries(&self) -> u64 {
        self.files.iter().map(|file| file.footer.entries).fold(0, u64::saturating_add)
    }

    /// How many volumes, from the first on, it covers.
    pub(super) fn covers(&self, volumes: &[Arc<Volume>]) -> usize {
        let Some(last) = self.files.last() else { return 0 };
        let covered = marks(volumes).zip(1..).filter(|(mark, _)| last.footer.marks.contains(mark));
        covered.last().map_or(0, |(_, count)| count)
    }

    /// It does no IO, and `false` is certain.
    #[inline]
    pub(super) fn may_contain(&self, item: FilterItem) -> bool {
        self.filter.as_ref().is_none_or(|filter| filter.may_contain(Hash::of(item, self.salt)))
    }

    /// Those of the covered volumes that may have an item, newest first.
    pub(super) fn locate<'a>(
        &self,
        item: FilterItem,
        covered: &'a [Arc<Volume>],
    ) -> Result<Vec<&'a Arc<Volume>>, StoreError> {
        let mut found = Vec::new();
        if !covered.is_empty() && self.may_contain(item) {
            for file in &self.files {
                let add = |(first, last)| found.extend(within(covered, first..=last));
                file.spans_of(Hash::of(item, self.salt), add)?;
            }
        }
        found.sort_unstable_by_key(|volume| Reverse(volume.facts().interval.first));
        found.dedup_by_key(|volume| volume.facts().number);
        Ok(found)
    }

    /// Verifies every page.
    pub(super) fn check(&self, pace: &mut Pace<'_>) -> Result<(), StoreError> {
        self.each_hash(pace, |_| {})
    }

    fn each_hash(&self, pace: &mut Pace<'_>, each: impl Fn(Hash)) -> Result<(), StoreError> {
        for mut pieces in self.files.iter().map(|file| file.pieces()) {
            while let Some(entries) = pieces.next().transpose()? {
                entries.iter().for_each(|entry| each(entry.hash()));
                if !pace(size_of_val(entries.as_slice()) as u64) {
                    return Err(StoreError::GivenUp);
                }
            }
        }
        Ok(())
    }
}

/// The digest of the history up to the end of each volume.
fn marks(volumes: &[Arc<Volume>]) -> impl Iterator<Item = u128> {
    volumes.iter().scan(0_u128, |sum, volume| {
        *sum = sum.wrapping_add(volume.facts().digest);
        Some(*sum)
    })
}
