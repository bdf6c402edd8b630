//! Keeps the number of volumes small by merging runs of neighbours. Only volumes that a checkpoint
//! names are merged.

use std::{ops, sync::Arc};

use super::{Checkpoints, Pace, StoreError, Volume, VolumeFacts, volume};

impl Checkpoints {
    /// The inputs of the next merge. Empty if none is due.
    pub fn merge_due(&self) -> Vec<VolumeFacts> {
        let facts: Vec<_> = self.cold.named().iter().map(|volume| *volume.facts()).collect();
        volume::due(&facts).and_then(|run| facts.get(run)).unwrap_or_default().to_vec()
    }

    /// The number of volumes that wait to be merged, in all runs that are due.
    pub fn merge_backlog(&self) -> usize {
        let mut facts: Vec<_> = self.cold.named().iter().map(|volume| *volume.facts()).collect();
        let runs = std::iter::from_fn(|| {
            let run = volume::due(&facts)?;
            facts.truncate(run.start);
            Some(run.len())
        });
        runs.sum()
    }

    /// Merges the next run that is due, if any, and returns the new volume. Call it until it
    /// returns `None`. Blocks, and calls `pace` between steps. If `pace` returns false or the
    /// directory is closed, the run stays unchanged.
    ///
    /// The new volume replaces the run in every checkpoint that names all of it. A checkpoint that
    /// names only a part keeps its volumes. A read error must stop the node, like any other.
    pub fn merge_once(&self, pace: &mut Pace<'_>) -> Result<Option<VolumeFacts>, StoreError> {
        let _turn = self.turn("merge")?;
        let volumes = self.cold.named();
        let facts: Vec<_> = volumes.iter().map(|volume| *volume.facts()).collect();
        let Some(run) = volume::due(&facts).and_then(|run| volumes.get(run)) else {
            return Ok(None);
        };
        let merged = match self.merge_run(run, pace) {
            Err(StoreError::GivenUp) => return Ok(None),
            Err(StoreError::Unsorted { path }) => {
                // A key was forgotten and then reused. Lookups try the newest volume first, so the
                // volumes can stay unmerged.
                tracing::error!(path = %path.display(), "volumes that share a name are not merged");
                return Ok(None);
            }
            merged => merged?,
        };
        let run: Vec<_> = run.iter().map(|volume| *volume.facts()).collect();
        let facts = *merged.facts();

        let state = self.state();
        let mut manifest = state.manifest.clone();
        for checkpoint in &mut manifest.checkpoints {
            if let Some(place) = place_of(&run, &checkpoint.volumes) {
                checkpoint.volumes.splice(place, [facts]);
            }
        }
        let mut volumes = self.cold.volumes().to_vec();
        let shown: Vec<_> = volumes.iter().map(|volume| *volume.facts()).collect();
        let mut awaited = state.awaited.iter().flat_map(|awaited| &awaited.volumes);
        let is_awaited = awaited.any(|number| run.iter().any(|volume| volume.number == *number));
        let Some(place) = place_of(&run, &shown).filter(|_| !is_awaited) else {
            // A snapshot was installed meanwhile, or an incoming one needs these volumes.
            drop(state);
            self.discard(&facts.file_name());
            return Ok(None);
        };
        volumes.splice(place, [Arc::new(merged)]);
        self.publish(state, manifest, volumes)?;
        Ok(Some(facts))
    }

    /// Writes the union of a run as a durable volume, without publishing it.
    fn merge_run(&self, run: &[Arc<Volume>], pace: &mut Pace<'_>) -> Result<Volume, StoreError> {
        let number = self.state().take_number();
        let files = &*self.parts.files;
        let pace: &mut Pace<'_> = &mut |bytes| !self.is_closed() && pace(bytes);
        let facts = volume::merge(files, &self.dir, run, number, self.parts.filter_of, pace)?;
        files.sync_dir(&self.dir)?;
        Volume::open(files, &self.dir, &facts, self.parts.runs)
    }
}

/// The position of a run in a list. `None` if the list does not have all of it.
fn place_of(run: &[VolumeFacts], volumes: &[VolumeFacts]) -> Option<ops::Range<usize>> {
    let first = volumes.windows(run.len()).position(|window| window == run)?;
    Some(first..first.saturating_add(run.len()))
}
