//! Detects from a file's metadata whether it has changed.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::SystemTime;

/// The metadata that identifies one version of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stamp {
    changed: Option<SystemTime>,
    bytes: u64,
    /// Detects an atomic replacement even within one tick of the modification time.
    inode: u64,
}

impl Stamp {
    /// Returns `None` if the file's metadata cannot be read.
    pub fn of(path: &Path) -> Option<Self> {
        let about = std::fs::metadata(path).ok()?;
        Some(Self { changed: about.modified().ok(), bytes: about.len(), inode: about.ino() })
    }
}
