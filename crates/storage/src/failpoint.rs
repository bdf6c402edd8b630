//! The places where a test build may crash the process or plant a bug.
//!
//! The crate above installs a hook that decides what happens. Without the feature `planted` there is no hook, and a
//! failpoint compiles to nothing.

/// A place in the storage code that a test can act on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failpoint {
    /// Planted bug: the log does not sync a frame.
    SkipSync,
    /// Planted bug: recovery mistakes corruption in the middle of the log for a torn tail.
    CutCorruptMiddle,
    /// A received snapshot's files are in place, but `CURRENT` does not refer to them yet.
    SnapshotInstalled,
    /// `CURRENT` refers to the snapshot, but the call has not returned.
    SnapshotNamed,
    /// Planted bug: an object is not read back after its upload.
    TrustUpload,
    /// Planted bug: a block that the archive does not give counts as empty.
    SkipUnreadable,
    /// An object is ready, but not uploaded.
    ArchiveMerged,
    /// An object is uploaded, but not read back.
    ArchiveUploaded,
    /// An object is downloaded, but not compared.
    ArchiveDownloaded,
    /// The archived volume is written, but `CURRENT` does not refer to it.
    ArchiveCompared,
}

#[cfg(feature = "planted")]
static HOOK: std::sync::OnceLock<fn(Failpoint) -> bool> = std::sync::OnceLock::new();

/// Sets the process-wide hook, once. The hook may end the process, and returns whether a planted
/// bug is on.
#[cfg(feature = "planted")]
pub fn set_hook(hook: fn(Failpoint) -> bool) {
    HOOK.get_or_init(|| hook);
}

impl Failpoint {
    /// Calls the hook, and returns whether this planted bug is on.
    #[cfg(feature = "planted")]
    pub(crate) fn hit(self) -> bool {
        HOOK.get().is_some_and(|hook| hook(self))
    }

    #[cfg(not(feature = "planted"))]
    #[inline]
    pub(crate) const fn hit(self) -> bool {
        false
    }
}
