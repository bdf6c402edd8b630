//! Writes new volumes. A spilled volume is readable at once, and is named by the first checkpoint
//! that covers it.
//!
//! **Invariant:** until then, only this process's lookups rely on it. It is not merged, sent or
//! reused for a snapshot, the log is not purged for it, and opening the directory removes it.
//!
//! Such a volume is opened before it is removed, because replaying the log regenerates the same
//! history. If the digest and the interval match, the old bytes are verified and copied, which
//! saves sorting and encoding them again.

use std::collections::VecDeque;
use std::path::Path;
use std::sync::PoisonError;

use super::Format;
use super::current::{self, Manifest};
use super::{
    Checkpoints, Files, Interval, Left, LogIndex, StoreError, VolumeFacts, VolumePlan, VolumeWriter,
};

/// The maximum number of volumes from before a restart that are kept open: twice as many as a
/// replay can produce.
const LEFT_MAX: usize = 64;

/// How the volumes spilled before a restart relate to a log entry.
#[derive(Debug)]
pub enum Earlier {
    /// No volume covers this or a later entry.
    Nothing,
    /// A volume ends at a later entry.
    GoesOn,
    /// This volume ends at the entry.
    Ends(Box<Left>),
}

/// Opens the complete volumes that were spilled after the newest checkpoint.
pub(super) fn left(
    files: &dyn Files,
    dir: &Path,
    manifest: &Manifest,
) -> Result<VecDeque<Left>, StoreError> {
    let named = manifest.newest().map(|newest| newest.log_index);
    let names = files.list(dir)?.into_iter().filter(|entry| !entry.is_dir).map(|entry| entry.name);
    let unnamed = names.filter(|name| current::is_leftover_file(manifest, name));
    let opened = unnamed.filter_map(|name| Left::open(files, dir.join(name)));
    let mut left: Vec<Left> =
        opened.filter(|left| named < Some(left.interval().first)).take(LEFT_MAX).collect();
    left.sort_by_key(|left| left.interval().last);
    Ok(left.into())
}

impl Checkpoints {
    /// The last log entry whose history is in a checkpoint or a spilled volume.
    #[must_use]
    pub fn written_upto(&self) -> Option<LogIndex> {
        self.state().manifest.newest().map(|newest| newest.log_index).max(self.spilled_upto())
    }

    /// Writes a volume, and makes it visible to readers. Only one spill can be in progress. `fill`
    /// adds the records in strictly increasing key order, with at most `filter_items_max` filter
    /// items, and returns their digest.
    ///
    /// # Errors
    /// [`StoreError::Superseded`] if `interval` does not follow everything written, or a snapshot
    /// was installed meanwhile. After any error the file is removed.
    pub fn spill(
        &self,
        interval: Interval,
        format: Format,
        filter_items_max: u64,
        fill: impl FnOnce(&mut VolumeWriter) -> Result<u128, StoreError>,
    ) -> Result<(), StoreError> {
        let (files, filter_of, runs) = (&*self.parts.files, self.parts.filter_of, self.parts.runs);
        let written = self.spill_by(interval, |number| {
            let plan = VolumePlan { number, interval, filter_of, format, runs, filter_items_max };
            let mut writer = VolumeWriter::create(files, &self.dir, plan)?;
            let digest = fill(&mut writer)?;
            writer.finish(digest).map(Some)
        });
        written.map(drop)
    }

    /// Looks for a volume from before the restart that ends at `applied`, and drops those that end
    /// earlier.
    #[must_use]
    pub fn spilled_earlier(&self, applied: LogIndex) -> Earlier {
        let mut left = self.left.lock().unwrap_or_else(PoisonError::into_inner);
        while let Some(next) = left.pop_front_if(|next| next.interval().last <= applied) {
            if next.interval().last == applied {
                return Earlier::Ends(Box::new(next));
            }
        }
        if left.is_empty() { Earlier::Nothing } else { Earlier::GoesOn }
    }

    /// Drops the volumes from before the restart. A snapshot makes them useless, and may need their
    /// space.
    pub(super) fn drop_earlier_spills(&self) {
        self.left.lock().unwrap_or_else(PoisonError::into_inner).clear();
    }

    /// Like [`Self::spill`], but copies a volume from before the restart. Returns `false`, and does
    /// nothing, if that has another interval or digest, or is damaged.
    pub fn spill_again(
        &self,
        interval: Interval,
        digest: u128,
        left: &Left,
    ) -> Result<bool, StoreError> {
        if (left.interval(), left.digest()) != (interval, digest) {
            return Ok(false);
        }
        self.spill_by(interval, |number| left.copy(&*self.parts.files, &self.dir, number))
    }

    /// Calls `write` with a new file number, and makes the volume visible unless it returns `None`.
    /// Its bytes are durable, and its name becomes so when a checkpoint syncs the directory.
    fn spill_by(
        &self,
        interval: Interval,
        write: impl FnOnce(u64) -> Result<Option<VolumeFacts>, StoreError>,
    ) -> Result<bool, StoreError> {
        let _turn = self.turn("spill")?;
        let (number, installs) = {
            let mut state = self.state();
            (state.take_number(), state.installs)
        };
        let open = |facts| self.parts.open_volume(&self.dir, &facts);
        let Some(written) = write(number).transpose().map(|facts| facts.and_then(open)) else {
            self.discard(&interval.file_name(number));
            return Ok(false);
        };

        let state = self.state();
        let is_in_order = self.spilled_upto() < Some(interval.first)
            && interval.first <= interval.last
            && state.manifest.newest().is_none_or(|newest| newest.log_index < interval.last);
        let is_wanted = is_in_order && state.installs == installs;
        match written.and_then(|volume| is_wanted.then_some(volume).ok_or(StoreError::Superseded)) {
            Ok(volume) => {
                let mut volumes = self.cold.volumes().to_vec();
                volumes.push(volume);
                self.cold.set(volumes, &state.manifest);
                Ok(true)
            }
            Err(error) => {
                drop(state);
                self.discard(&interval.file_name(number));
                Err(error)
            }
        }
    }

    fn spilled_upto(&self) -> Option<LogIndex> {
        self.cold.volumes().last().map(|volume| volume.facts().interval.last)
    }
}

#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod tests;
