//! Quarantines damaged files for analysis.
//!
//! ```text
//! shard-03/bad/000001-vol-000000000001-000000000930-000004
//! shard-03/bad/000002-CURRENT
//! ```
//!
//! These files are never read again. The prefix is the order in which they were found. Only the
//! last two are kept, and none after an erasure, so move them elsewhere to keep them.

use std::path::{Component, Path};

use super::{Files, Parts, StoreError, files};

/// The quarantine's name in the shard's directory.
pub(super) const DIR_NAME: &str = "bad";

/// The number of files kept. Each may be as large as the whole state.
const KEPT_MAX: usize = 2;

/// Quarantines the file or generation directory that contains `bad`. Returns whether it existed.
///
/// The directories are synced, so that a crash cannot bring it back after it was replaced. An
/// earlier crash leaves all or part of it in place, and the damage is then found again.
pub(super) fn set_aside(parts: &Parts, dir: &Path, bad: &Path) -> Result<bool, StoreError> {
    let files = &*parts.files;
    let inside = bad.strip_prefix(dir).ok().and_then(|rest| rest.components().next());
    let Some(Component::Normal(name)) = inside else { return Ok(false) };
    let name = name.to_string_lossy();
    let Some(entry) = files.list(dir)?.into_iter().find(|entry| entry.name == name) else {
        return Ok(false);
    };
    let aside = dir.join(DIR_NAME);
    files.create_dir(&aside)?;
    files.sync_dir(dir)?;
    let number = make_room(files, &aside)?;
    let (from, to) = (dir.join(&entry.name), aside.join(format!("{number:06}-{name}")));
    if entry.is_dir {
        files::move_tree(files, &from, &to)?;
    } else {
        files.rename(&from, &to)?;
    }
    files.sync_dir(&aside)?;
    files.sync_dir(dir)?;
    tracing::error!(file = %from.display(), to = %to.display(), "a damaged file was set aside");
    Ok(true)
}

/// Removes the oldest files to make room for one more, and returns its number.
fn make_room(files: &dyn Files, aside: &Path) -> Result<u64, StoreError> {
    let mut kept: Vec<_> = files.list(aside)?;
    kept.sort();
    let number = |name: &str| name.split('-').next().and_then(|number| number.parse::<u64>().ok());
    let last = kept.iter().filter_map(|entry| number(&entry.name)).max().unwrap_or(0);
    let excess = kept.len().saturating_add(1).saturating_sub(KEPT_MAX);
    for entry in kept.iter().take(excess) {
        let path = aside.join(&entry.name);
        if entry.is_dir {
            files::remove_tree(files, &path)?;
        } else {
            files.remove(&path)?;
        }
    }
    Ok(last.saturating_add(1))
}
