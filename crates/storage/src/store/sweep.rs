//! Removes the files in a shard's directory that `CURRENT` does not name.

use std::path::Path;

use super::{
    Parts, StoreError,
    current::{self, Manifest},
};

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
