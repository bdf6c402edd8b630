//! Rereads checkpoints and volumes to find bit rot.
//!
//! A generation is otherwise read only at startup or for a snapshot, and a volume's block may never
//! be read at all. So the scrub periodically reads everything that `CURRENT` names, bypassing the
//! page cache.

use std::collections::BTreeSet;

use super::{Checkpoint, Checkpoints, Pace, StoreError, Volume, VolumeFacts, current};

impl Checkpoints {
    /// Verifies `CURRENT` and everything that it names. Blocks the caller, but not other work on
    /// the directory. If `pace` returns false, the scrub ends early.
    ///
    /// # Errors
    /// Damage or an IO error, with file and offset.
    pub fn scrub(&self, pace: &mut Pace<'_>) -> Result<(), StoreError> {
        match self.scrub_named(pace) {
            Err(StoreError::GivenUp) => Ok(()),
            // Its files may have been erased meanwhile.
            Err(_) if self.is_closed() => Ok(()),
            scrubbed => scrubbed,
        }
    }

    fn scrub_named(&self, pace: &mut Pace<'_>) -> Result<(), StoreError> {
        let named = {
            let state = self.state();
            if state.has_failed() || state.manifest.checkpoints.is_empty() {
                return Ok(());
            }
            // The lock keeps `CURRENT` from being replaced during the comparison.
            current::check(&*self.parts.files, &self.dir, &state.manifest)?;
            state.manifest.checkpoints.clone()
        };
        let mut seen = BTreeSet::new();
        for checkpoint in &named {
            for facts in &checkpoint.volumes {
                if seen.insert(facts.number) {
                    self.scrub_volume(facts, pace)?;
                }
            }
            self.scrub_generation(checkpoint, pace)?;
        }
        self.cold.key_index().0.check(pace)
    }

    fn scrub_volume(&self, facts: &VolumeFacts, pace: &mut Pace<'_>) -> Result<(), StoreError> {
        let opened = Volume::open(&*self.parts.files, &self.dir, facts, self.parts.runs);
        let found = opened.and_then(|volume| volume.check(pace));
        let is_named = || {
            let names = self.state().manifest.volume_names();
            names.contains(&facts.file_name())
        };
        // The volume may have been merged away meanwhile.
        found.or_else(|error| if is_named() { Err(error) } else { Ok(()) })
    }

    fn scrub_generation(
        &self,
        checkpoint: &Checkpoint,
        pace: &mut Pace<'_>,
    ) -> Result<(), StoreError> {
        let path = self.dir.join(checkpoint.dir_name());
        let found = self.parts.store.check(&path, checkpoint.pages.seal, pace);
        let is_named = || self.state().manifest.dir_names().contains(&checkpoint.dir_name());
        found.or_else(|error| if is_named() { Err(error) } else { Ok(()) })
    }
}
