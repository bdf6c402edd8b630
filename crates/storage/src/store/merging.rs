//! Keeps the number of volumes small by merging runs of neighbours. Only volumes that a checkpoint
//! names are merged.

use std::{ops, sync::Arc};

use super::{Checkpoints, LogIndex, Pace, StoreError, Volume, VolumeFacts, volume};

impl Checkpoints {
    /// The inputs of the next merge. Empty if none is due.
    pub fn merge_due(&self) -> Vec<VolumeFacts> {
        facts_of(&self.runs_due().into_iter().next().unwrap_or_default())
    }

    /// The number of volumes that wait to be merged, in all runs that are due.
    pub fn merge_backlog(&self) -> usize {
        self.runs_due().iter().map(Vec::len).sum()
    }

    /// The runs to merge, newest first.
    fn runs_due(&self) -> Vec<Vec<Arc<Volume>>> {
        let (volumes, mut runs) = (self.cold.mergeable(), Vec::new());
        let period =
            |it: &Volume| self.parts.periods.map(|all| all.of(it.facts().interval.last_ms));
        for volumes in volumes.chunk_by(|one, next| period(one) == period(next)).rev() {
            let mut facts = facts_of(volumes);
            while let Some(run) = volume::due(&facts) {
                facts.truncate(run.start);
                runs.extend(volumes.get(run).map(<[_]>::to_vec));
            }
        }
        runs
    }

    /// Merges the next run that is due, if any, and returns the new volume. Call it until it
    /// returns `None`. Blocks, and calls `pace` between steps. If `pace` returns false or the
    /// directory is closed, the run stays unchanged.
    ///
    /// The new volume replaces the run in every checkpoint that names all of it. A checkpoint that
    /// names only a part keeps its volumes. A read error must stop the node, like any other.
    pub fn merge_once(&self, pace: &mut Pace<'_>) -> Result<Option<VolumeFacts>, StoreError> {
        let _turn = self.turn("merge")?;
        let Some(run) = self.runs_due().into_iter().next() else { return Ok(None) };
        let (files, number) = (&*self.parts.files, self.state().take_number());
        let pace: &mut Pace<'_> = &mut |bytes| !self.is_closed() && pace(bytes);
        let facts = match volume::merge(files, &self.dir, &run, number, self.parts.filter_of, pace)
        {
            Err(StoreError::GivenUp) => return Ok(None),
            Err(StoreError::Unsorted { path }) => {
                // A key was forgotten and then reused. Lookups try the newest volume first, so the
                // volumes can stay unmerged.
                tracing::error!(path = %path.display(), "volumes that share a name are not merged");
                return Ok(None);
            }
            merged => merged?,
        };
        Ok(self.replace(&run, &[facts], LogIndex(0))?.then_some(facts))
    }

    /// Publishes new files in place of a run with the same history, in the checkpoints from step
    /// `from` on. If the run is gone, it removes the new files and returns `false`.
    pub(super) fn replace(
        &self,
        run: &[Arc<Volume>],
        with: &[VolumeFacts],
        from: LogIndex,
    ) -> Result<bool, StoreError> {
        self.parts.files.sync_dir(&self.dir)?;
        let opened = with.iter().map(|facts| self.parts.open_volume(&self.dir, facts));
        let (opened, run) = (opened.collect::<Result<Vec<_>, _>>()?, facts_of(run));

        let state = self.state();
        let mut manifest = state.manifest.clone();
        for checkpoint in manifest.checkpoints.iter_mut().filter(|it| it.log_index >= from) {
            if let Some(place) = place_of(&run, &checkpoint.volumes) {
                checkpoint.volumes.splice(place, with.iter().copied());
            }
        }
        let mut volumes = self.cold.volumes().to_vec();
        let mut awaited = state.awaited.iter().flat_map(|awaited| &awaited.volumes);
        let is_awaited = awaited.any(|number| run.iter().any(|volume| volume.number == *number));
        let Some(place) = place_of(&run, &facts_of(&volumes)).filter(|_| !is_awaited) else {
            // The volumes were replaced meanwhile, or an incoming snapshot needs them.
            drop(state);
            with.iter().for_each(|facts| self.discard(&facts.file_name()));
            return Ok(false);
        };
        volumes.splice(place, opened);
        self.publish(state, manifest, volumes).map(|()| true)
    }
}

fn facts_of(volumes: &[Arc<Volume>]) -> Vec<VolumeFacts> {
    volumes.iter().map(|volume| *volume.facts()).collect()
}

/// The position of a run in a list. `None` if the list does not have all of it.
fn place_of(run: &[VolumeFacts], volumes: &[VolumeFacts]) -> Option<ops::Range<usize>> {
    let first = volumes.windows(run.len()).position(|window| window == run)?;
    Some(first..first.saturating_add(run.len()))
}
