//! Temporary working directories of replays.

use std::path::Path;

use app::exit::Failure;
use consensus::backup::WORK_PREFIX;

/// Whether a path is a working directory, perhaps of a command that was killed.
pub(crate) fn is_work(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(WORK_PREFIX))
}

/// A working directory inside `dir`, which is removed when it is dropped.
pub(crate) fn work_in(dir: &Path) -> Result<tempfile::TempDir, Failure> {
    let made = tempfile::Builder::new().prefix(WORK_PREFIX).tempdir_in(dir);
    made.map_err(|why| {
        Failure::io(format!("cannot make a working directory in {}", dir.display()), &why)
    })
}
