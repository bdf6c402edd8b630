//! `CURRENT`, the manifest that lists a shard's checkpoints.
//!
//! It is replaced atomically: write a new file, sync, rename, and sync the directory. The files
//! that it names are durable before that, and those that it no longer names are removed afterwards.
//! So a crash can leave only unnamed files, which opening removes.
//!
//! An empty `CURRENT` is written when the directory is created. A directory with checkpoints and no
//! `CURRENT` has therefore lost it, and is refused.

use std::collections::BTreeSet;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::{
    Files, LogIndex, RealFiles, StoreError, VolumeFacts,
    encoding::{self, Magic},
    files,
    volume::PREFIX,
};

pub(super) const NAME: &str = "CURRENT";
const NAME_NEW: &str = "CURRENT.new";
const MAGIC: Magic = *b"PAYCURR";

pub(super) const GENERATION_PREFIX: &str = "gen-";

/// The number of checkpoints kept: the newest, and a fallback.
pub(super) const GENERATIONS_MAX: usize = 2;

/// The maximum size of [`Checkpoint::meta`]. A log id and a membership take a few hundred bytes.
pub const META_LEN_MAX: usize = 1 << 20;

/// A durable state from which a shard can restart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checkpoint {
    /// The unique number in its directory's name.
    pub number: u64,
    /// The shard's last step whose effect is in the image.
    pub log_index: LogIndex,
    /// The caller's opaque label.
    pub meta: Vec<u8>,
    /// Number of logical records in the image, counted by the caller.
    pub records: u64,
    /// The caller's digest of those records.
    pub digest: u128,
    /// The image as the state store has it.
    pub pages: PagesFacts,
    /// The volumes with all history up to this checkpoint, oldest first.
    pub volumes: Vec<VolumeFacts>,
    /// The feature level of the image's encoding. A release that does not know it cannot read the
    /// pages.
    pub level: u32,
}

/// A summary of a generation's pages, available without opening it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PagesFacts {
    pub count: u64,
    /// Length of all pages as a snapshot streams them.
    pub stream_len: u64,
    /// The store's checksum of all pages, independent of the backend.
    pub sum: u128,
    /// The backend's digest of the generation's files. It differs between replicas.
    pub seal: u128,
}

impl Checkpoint {
    #[must_use]
    pub fn dir_name(&self) -> String {
        dir_name(self.number)
    }
}

pub(super) fn dir_name(number: u64) -> String {
    format!("{GENERATION_PREFIX}{number:06}")
}

/// The content of `CURRENT`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Manifest {
    /// Numbers from here on were never named.
    pub(super) next_number: u64,
    /// Oldest first, at most [`GENERATIONS_MAX`].
    pub(super) checkpoints: Vec<Checkpoint>,
}

impl Manifest {
    pub(super) fn newest(&self) -> Option<&Checkpoint> {
        self.checkpoints.last()
    }

    /// The file names of all named volumes.
    pub(super) fn volume_names(&self) -> Vec<String> {
        let volumes = self.checkpoints.iter().flat_map(|checkpoint| &checkpoint.volumes);
        // Two checkpoints have most of their volumes in common.
        let names: BTreeSet<String> = volumes.map(VolumeFacts::file_name).collect();
        names.into_iter().collect()
    }

    pub(super) fn dir_names(&self) -> Vec<String> {
        self.checkpoints.iter().map(Checkpoint::dir_name).collect()
    }
}

/// The checkpoints in a shard's `CURRENT`, oldest first. It changes nothing, and does not need the
/// directory to be open.
///
/// # Errors
/// If `CURRENT` is missing or damaged.
pub fn named(dir: &Path) -> Result<Vec<Checkpoint>, StoreError> {
    named_in(&RealFiles, dir)
}

/// Like [`named`], on any disk.
pub fn named_in(files: &dyn Files, dir: &Path) -> Result<Vec<Checkpoint>, StoreError> {
    Ok(read(files, &dir.join(NAME))?.checkpoints)
}

/// Drops the newest checkpoint of a directory that is not open. Opening it then removes the files.
pub fn roll_back(files: &dyn Files, dir: &Path) -> Result<(), StoreError> {
    let mut manifest = read(files, &dir.join(NAME))?;
    manifest.checkpoints.pop();
    remove_half_written(files, dir)?;
    write(files, dir, &manifest)
}

/// Reads `CURRENT`, or creates the directory with an empty one.
pub(super) fn read_or_create(files: &dyn Files, dir: &Path) -> Result<Manifest, StoreError> {
    let entries = files.list(dir)?;
    if entries.iter().any(|entry| entry.name == NAME) {
        return read(files, &dir.join(NAME));
    }
    let is_used = |name: &str| name.starts_with(GENERATION_PREFIX) || name.starts_with(PREFIX);
    if entries.iter().any(|entry| is_used(&entry.name)) {
        let what = "it is missing, though checkpoints are there";
        return Err(StoreError::Corrupt { path: dir.join(NAME), offset: 0, what });
    }
    files.create_dir(dir)?;
    remove_half_written(files, dir)?;
    let manifest = Manifest { next_number: 1, checkpoints: Vec::new() };
    write(files, dir, &manifest)?;
    if let Some(above) = dir.parent() {
        files.sync_dir(above)?;
    }
    Ok(manifest)
}

/// Replaces `CURRENT` durably. After an error, it is unknown which version is on disk.
pub(super) fn write(files: &dyn Files, dir: &Path, manifest: &Manifest) -> Result<(), StoreError> {
    let (path, path_new) = (dir.join(NAME), dir.join(NAME_NEW));
    let mut file = files.create(&path_new)?;
    file.write(&encoding::seal(MAGIC, manifest))?;
    file.sync()?;
    files.rename(&path_new, &path)?;
    files.sync_dir(dir)
}

/// Removes a `CURRENT.new` that a crash left before its rename.
pub(super) fn remove_half_written(files: &dyn Files, dir: &Path) -> Result<(), StoreError> {
    if files.list(dir)?.iter().any(|entry| entry.name == NAME_NEW) {
        files.remove(&dir.join(NAME_NEW))?;
    }
    Ok(())
}

/// The number in the name of a generation or a volume.
pub(super) fn number_of(name: &str) -> Option<u64> {
    let is_ours = name.starts_with(GENERATION_PREFIX) || name.starts_with(PREFIX);
    name.rsplit('-').next().filter(|_| is_ours)?.parse().ok()
}

/// Whether a file is a leftover: a volume that `CURRENT` does not name, or `CURRENT.new`.
pub(super) fn is_leftover_file(manifest: &Manifest, name: &str) -> bool {
    let is_volume = name.starts_with(PREFIX) && !manifest.volume_names().iter().any(|n| n == name);
    is_volume || name == NAME_NEW
}

/// Checks that `CURRENT` on disk equals the manifest that was written last.
pub(super) fn check(files: &dyn Files, dir: &Path, manifest: &Manifest) -> Result<(), StoreError> {
    let path = dir.join(NAME);
    if read(files, &path)? == *manifest {
        return Ok(());
    }
    let what = "it is not what was written last";
    Err(StoreError::Corrupt { path, offset: 0, what })
}

fn read(files: &dyn Files, path: &Path) -> Result<Manifest, StoreError> {
    let mut bytes = Vec::new();
    files::read_through(&*files.open(path)?, |piece| bytes.extend_from_slice(piece))?;
    encoding::unseal(MAGIC, &bytes, path)
}
