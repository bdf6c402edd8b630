//! Drops file contents from the kernel's page cache, on systems that have a call for it.
//!
//! Durability never depends on this. Without it, checkpoints compete with the log for the cache, and a scrub may read
//! a cached page instead of the disk.

use std::{fs::File, num::NonZeroU64};

/// Evicts `len` bytes from `offset`, or the rest of the file if there is no length.
#[cfg(target_os = "linux")]
pub(crate) fn evict(file: &File, offset: u64, len: Option<NonZeroU64>) {
    // This is only advice, so a refusal is not an error.
    let _ = rustix::fs::fadvise(file, offset, len, rustix::fs::Advice::DontNeed);
}

/// Leaves the cache alone: macOS has no `posix_fadvise`.
#[cfg(not(target_os = "linux"))]
pub(crate) fn evict(_file: &File, _offset: u64, _len: Option<NonZeroU64>) {}
