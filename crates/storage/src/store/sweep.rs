//! Removes the files in a shard's directory that `CURRENT` does not name.

use std::path::Path;

use super::{
    Checkpoints, Offer, Parts, StoreError, aside,
    current::{self, Manifest},
    files, install,
};

impl Checkpoints {
    /// Removes the copies of state from before the oldest checkpoint: quarantined files, and a
    /// snapshot that was partly received. Returns `false` if an older generation is left, as one is
    /// while it is being sent.
    pub fn remove_older_state(&self) -> Result<bool, StoreError> {
        let _turn = self.turn("install")?;
        let oldest = self.state().manifest.checkpoints.first().map(|it| (it.number, it.log_index));
        let Some((number, log_index)) = oldest else { return Ok(false) };
        let (files, incoming) = (&*self.parts.files, self.dir.join(install::DIR_NAME));
        let offer = Offer::decode(&install::staged_offer(files, &incoming)?, &incoming);
        if !offer.is_ok_and(|offer| offer.checkpoint.log_index >= log_index) {
            files::remove_tree(files, &incoming)?;
        }
        files::remove_tree(files, &self.dir.join(aside::DIR_NAME))?;
        let has_older = self.parts.store.list(&self.dir)?.iter().any(|name| {
            name.starts_with(current::GENERATION_PREFIX) && current::number_of(name) < Some(number)
        });
        files.sync_dir(&self.dir)?;
        Ok(!has_older)
    }
}

/// Removes the leftovers of a crash or a damaged checkpoint. No write may be in progress.
pub(super) fn sweep(parts: &Parts, dir: &Path, manifest: &Manifest) -> Result<(), StoreError> {
    sweep_among(parts, dir, manifest, |_| true)
}

/// Like [`sweep`], but only for numbers below `first`. Later files may be in use although unnamed,
/// as spills or as files being written.
pub(super) fn sweep_below(
    parts: &Parts,
    dir: &Path,
    manifest: &Manifest,
    first: u64,
) -> Result<(), StoreError> {
    sweep_among(parts, dir, manifest, |name| {
        current::number_of(name).is_some_and(|number| number < first)
    })
}

fn sweep_among(
    parts: &Parts,
    dir: &Path,
    manifest: &Manifest,
    may_go: impl Fn(&str) -> bool,
) -> Result<(), StoreError> {
    for entry in parts.files.list(dir)? {
        if !entry.is_dir && current::is_leftover_file(manifest, &entry.name) && may_go(&entry.name)
        {
            parts.files.remove(&dir.join(&entry.name))?;
        }
    }
    let named = manifest.dir_names();
    for name in parts.store.list(dir)? {
        let is_generation = name.starts_with(current::GENERATION_PREFIX);
        if is_generation && !named.contains(&name) && may_go(&name) {
            parts.store.remove(&dir.join(name))?;
        }
    }
    parts.files.sync_dir(dir)
}

#[cfg(test)]
mod tests {
    use crate::store::sample::{self, dir, sim_parts};
    use crate::store::{Files, SimFiles};

    #[test]
    fn snapshots_in_transit_are_older_state_only_after_two_checkpoints() {
        let disk = SimFiles::default();
        let (checkpoints, _) = sample::open(sim_parts(&disk), &dir()).unwrap();
        let is_staged = || !disk.list(&dir().join("incoming")).unwrap().is_empty();
        sample::write(&checkpoints, 1).unwrap();
        let outgoing = checkpoints.snapshot().unwrap().unwrap();
        drop(checkpoints.install(outgoing.offer().clone()).unwrap());
        sample::write(&checkpoints, 2).unwrap();
        assert!(checkpoints.remove_older_state().unwrap() && is_staged());
        sample::write(&checkpoints, 3).unwrap();
        assert!(!checkpoints.remove_older_state().unwrap() && !is_staged());
        drop(outgoing);
        assert!(checkpoints.remove_older_state().unwrap());
    }
}
