//! Checks that a data directory is the one that the operator meant, before anything is written to
//! it.
//!
//! A path that is off by one level looks like a new node. If every node is given such a path, they
//! form an empty cluster that reports ready and balanced.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use super::OpenError;
use crate::backup::{UNFINISHED_NAME, is_unfinished};
use crate::config::{NodeConfig, StoreKind};
use crate::peers::register;

pub(super) fn check(config: &NodeConfig) -> Result<(), OpenError> {
    let dir = &config.data_dir;
    if is_unfinished(dir) {
        return Err(OpenError::HalfRestored);
    }
    let has_checkpoint = |group: PathBuf| names(&group).any(|name| name.starts_with("gen-"));
    if config.store == StoreKind::Memory && group_dirs(dir).any(has_checkpoint) {
        return Err(OpenError::CheckpointsOnDisk);
    }
    if is_data_dir(dir) {
        return Ok(());
    }
    if dir.join("meta/offer").exists() || dir.join("bases").is_dir() {
        return Err(OpenError::IsBackup(dir.clone()));
    }
    // A joining node creates no cluster, and may keep its predecessor's directory below its own.
    let below =
        || names(dir).map(|name| dir.join(name)).find(|child| !config.joins && is_data_dir(child));
    match enclosing_data_dir(dir).or_else(below) {
        Some(existing) => Err(OpenError::Nested { given: dir.clone(), existing }),
        None => Ok(()),
    }
}

/// The data directory that contains `dir`, which need not exist.
pub(crate) fn enclosing_data_dir(dir: &Path) -> Option<PathBuf> {
    let absolute = std::path::absolute(dir).ok()?;
    let existing = absolute.ancestors().find_map(|above| above.canonicalize().ok())?;
    existing.ancestors().find(|above| is_data_dir(above)).map(Path::to_path_buf)
}

fn is_data_dir(dir: &Path) -> bool {
    dir.join(register::NAME).is_file()
        || dir.join("log/identity").is_file()
        || dir.join(UNFINISHED_NAME).exists()
}

/// The directories that hold the groups' checkpoints.
pub(super) fn group_dirs(data_dir: &Path) -> impl Iterator<Item = PathBuf> {
    names(data_dir)
        .filter(|name| name == "meta" || name.starts_with("shard-"))
        .map(|name| data_dir.join(name))
}

/// The names in a directory; none if it cannot be listed.
pub(super) fn names(dir: &Path) -> impl Iterator<Item = String> + use<> {
    let entries = dir.read_dir().into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().into_string().ok())
}

/// Whether the directory has been part of a cluster.
#[must_use]
pub fn has_roster(data_dir: &Path) -> bool {
    data_dir.join(crate::peers::register::NAME).exists()
}

/// Durably creates an empty file.
pub(super) fn create_mark(data_dir: &Path, name: &str) -> io::Result<()> {
    File::create(data_dir.join(name))?.sync_all()?;
    File::open(data_dir)?.sync_all()
}
