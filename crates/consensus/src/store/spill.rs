//! How a volume comes to be: it is read at once, named by the first checkpoint that reaches to its end, and rubbish if none comes.
//!
//! **Invariant:** nothing counts on a spilled volume but this process's look-ups. It is neither merged nor sent nor held against a snapshot,
//! the log is not purged for it, and opening the directory removes it.

use std::sync::Arc;

use super::{Checkpoints, Interval, LogIndex, StoreError, Volume, VolumePlan, VolumeWriter};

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
        filter_items_max: u64,
        fill: impl FnOnce(&mut VolumeWriter) -> Result<u128, StoreError>,
    ) -> Result<(), StoreError> {
        let _turn = self.turn("spill")?;
        let (number, installs) = {
            let mut state = self.state();
            (state.take_number(), state.installs)
        };
        let plan =
            VolumePlan { number, interval, filter_of: self.parts.filter_of, filter_items_max };
        let written = self.write_volume(plan, fill);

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
                Ok(())
            }
            Err(error) => {
                drop(state);
                self.discard(&plan.file_name());
                Err(error)
            }
        }
    }

    /// Its bytes last; its name does when the checkpoint syncs the directory.
    fn write_volume(
        &self,
        plan: VolumePlan,
        fill: impl FnOnce(&mut VolumeWriter) -> Result<u128, StoreError>,
    ) -> Result<Volume, StoreError> {
        let files = &*self.parts.files;
        let mut writer = VolumeWriter::create(files, &self.dir, plan)?;
        let digest = fill(&mut writer)?;
        Volume::open(files, &self.dir, &writer.finish(digest)?)
    }

    fn spilled_upto(&self) -> Option<LogIndex> {
        self.cold.volumes().last().map(|volume| volume.facts().interval.last)
    }
}

#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod tests;
