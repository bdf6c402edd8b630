//! Tells a data directory from a copy of it.
//!
//! At each start, a node writes a new file that holds its own birth time. A reboot, a remount, a rename and a change of owner
//! keep that time, and copying the file changes it. A snapshot of a whole volume keeps it too, and so goes unnoticed.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

pub(super) fn path(data_dir: &Path) -> PathBuf {
    data_dir.join("ORIGIN")
}

/// False without the file, and on a file system that keeps no birth times.
pub(super) fn is_copy(data_dir: &Path) -> bool {
    let path = path(data_dir);
    let noted = fs::read_to_string(&path).ok().and_then(|text| text.trim().parse::<u128>().ok());
    noted.zip(birth_ms(&path)).is_some_and(|(noted, found)| noted != found)
}

/// Marks the directory as the original. The file differs each time, so even a tool that skips equal files replaces it.
pub(super) fn mark(data_dir: &Path) -> io::Result<()> {
    let (path, new) = (path(data_dir), path(data_dir).with_extension("new"));
    drop(fs::remove_file(&new));
    let mut file = File::create_new(&new)?;
    file.write_all(birth_ms(&new).map(|ms| format!("{ms}\n")).unwrap_or_default().as_bytes())?;
    file.sync_all()?;
    fs::rename(new, path)?;
    File::open(data_dir)?.sync_all()
}

fn birth_ms(path: &Path) -> Option<u128> {
    let birth = path.metadata().ok()?.created().ok()?;
    Some(birth.duration_since(UNIX_EPOCH).ok()?.as_millis())
}
