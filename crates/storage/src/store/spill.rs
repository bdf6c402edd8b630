//! How a volume comes to be: it is read at once, named by the first checkpoint that reaches to its end, and rubbish if none comes.
//!
//! **Invariant:** nothing counts on a spilled volume but this process's look-ups. It is neither merged nor sent nor held against a snapshot,
//! the log is not purged for it, and opening the directory removes it.
//!
//! But it is opened before it is removed. Applying the log again makes the same history, and where that has the same digest over the same
//! entries, the old bytes are checked and copied: nothing is sorted or encoded anew.

use std::collections::VecDeque;
use std::path::Path;
use std::sync::{Arc, PoisonError};

use super::Format;
use super::current::{self, Manifest};
use super::{
    Checkpoints, Files, Interval, Left, LogIndex, StoreError, Volume, VolumeFacts, VolumePlan,
    VolumeWriter,
};

/// Volumes of an earlier life that are kept open: twice as many as a log that is applied again may have.
const LEFT_MAX: usize = 64;

/// What an earlier life had spilled of a log entry.
#[derive(Debug)]
pub enum Earlier {
    /// Nothing, nor of any later one.
    Nothing,
    /// A volume ends later.
    GoesOn,
    /// This volume ends with it.
    Ends(Box<Left>),
}

/// Opens what was spilled behind the newest checkpoint, as far as it is whole.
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
    /// The last log entry of which a checkpoint or a spilled volume has the history.
    #[must_use]
    pub fn written_upto(&self) -> Option<LogIndex> {
        self.state().manifest.newest().map(|newest| newest.log_index).max(self.spilled_upto())
    }

    /// Writes a volume, and shows it to readers. `fill` adds its records, whose keys rise strictly and of which at most `filter_items_max`
    /// items are drawn, and returns their digest. One at a time.
    ///
    /// # Errors
    /// [`StoreError::Superseded`] when `interval` does not lie behind all that is written, or a snapshot was installed meanwhile; or what the
    /// disk says. Nothing of it stays.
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

    /// What an earlier life had spilled of the entry that was applied last. What ends before it is let go.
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

    /// A snapshot has no use for what an earlier life had spilled, and may need its room.
    pub(super) fn let_go_of_earlier(&self) {
        self.left.lock().unwrap_or_else(PoisonError::into_inner).clear();
    }

    /// As [`Self::spill`] of the records that have this digest, by a copy of an earlier life's volume. `false`: that has others, or bad bytes,
    /// and nothing was done.
    ///
    /// # Errors
    /// As [`Self::spill`].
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

    /// Shows what `write` makes under a number, unless it gives up. Its bytes last; its name does when the checkpoint syncs the directory.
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
        let open = |facts| Volume::open(&*self.parts.files, &self.dir, &facts, self.parts.runs);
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
                volumes.push(Arc::new(volume));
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
