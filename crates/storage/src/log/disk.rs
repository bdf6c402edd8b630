//! The log's disk interface: one flat directory of files.
//!
//! *All* of the log's IO passes through these two traits. A simulated disk can therefore crash at
//! every single operation, with the production code on top.
//!
//! **Invariant:** the log assumes only the following. After `sync` returns, the bytes written to
//! that file are durable, provided that its name is. After `sync_dir` returns, the names are
//! durable. Before that, any part of any write may be lost. A write never damages durable bytes
//! next to it.

use std::{
    io,
    sync::{Arc, LazyLock},
};

use super::error::{Action, Damage, LogError};

/// A directory of files.
pub trait Disk: Send + Sync + 'static {
    /// Creates an empty file. Fails if the name exists.
    fn create(&self, name: &str) -> io::Result<Arc<dyn DiskFile>>;

    fn open(&self, name: &str) -> io::Result<Arc<dyn DiskFile>>;

    /// Removes a name. Open handles can still read the file.
    fn remove(&self, name: &str) -> io::Result<()>;

    /// All names, in no particular order.
    fn list(&self) -> io::Result<Vec<String>>;

    /// Makes all creations and removals durable. After an error, it is unknown which of them are.
    fn sync_dir(&self) -> io::Result<()>;
}

/// An open file.
#[expect(clippy::len_without_is_empty, reason = "a file is not a collection")]
pub trait DiskFile: Send + Sync + 'static {
    /// Writes all the bytes, and extends the file if needed. After an error, any part of them may
    /// have been written.
    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()>;

    /// Fills the buffer. Fails with `UnexpectedEof` if the file ends first.
    fn read_at(&self, offset: u64, into: &mut [u8]) -> io::Result<()>;

    /// Makes the bytes and the length durable (`fdatasync`). After an error, it is unknown which
    /// bytes are durable, and a retry does not tell.
    fn sync(&self) -> io::Result<()>;

    fn len(&self) -> io::Result<u64>;

    /// Evicts these bytes from the page cache, so that the next read goes to the disk. This is only
    /// a hint, which helps the scrub find bit rot sooner.
    fn forget(&self, _offset: u64, _len: u64) {}

    /// Like [`Self::write_at`], for bytes that will be overwritten in small pieces.
    fn fill_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.write_at(offset, bytes)
    }
}

/// Zeros are written and synced in steps of this size, so that preallocation does not delay the
/// writer's syncs.
pub(super) const ZERO_STEP: u64 = 4 << 20;

static ZEROS: LazyLock<Vec<u8>> =
    LazyLock::new(|| vec![0; usize::try_from(ZERO_STEP).expect("4 MiB fit")]);

/// A file with its name, for error messages.
#[derive(Clone)]
pub(crate) struct NamedFile {
    pub(crate) name: Arc<str>,
    file: Arc<dyn DiskFile>,
}

impl NamedFile {
    pub(crate) fn create(disk: &impl Disk, name: &str) -> Result<Self, LogError> {
        let file = disk.create(name).map_err(|e| refused(name, 0, Action::Create, e))?;
        Ok(Self { name: name.into(), file })
    }

    pub(crate) fn open(disk: &impl Disk, name: &str) -> Result<Self, LogError> {
        let file = disk.open(name).map_err(|e| refused(name, 0, Action::Open, e))?;
        Ok(Self { name: name.into(), file })
    }

    pub(crate) fn write(&self, offset: u64, bytes: &[u8]) -> Result<(), LogError> {
        self.file.write_at(offset, bytes).map_err(|e| refused(&self.name, offset, Action::Write, e))
    }

    pub(crate) fn read(&self, offset: u64, into: &mut [u8]) -> Result<(), LogError> {
        self.file.read_at(offset, into).map_err(|e| refused(&self.name, offset, Action::Read, e))
    }

    pub(crate) fn forget(&self, offset: u64, len: u64) {
        self.file.forget(offset, len);
    }

    pub(crate) fn sync(&self) -> Result<(), LogError> {
        self.file.sync().map_err(|e| refused(&self.name, 0, Action::Sync, e))
    }

    /// Overwrites `from..to` with zeros, and syncs them. A pre-zeroed file syncs a third faster
    /// than one whose space is only reserved, because no sync has to update its metadata.
    pub(crate) fn zero(&self, from: u64, to: u64) -> Result<(), LogError> {
        let mut at = from;
        while at < to {
            let step = to.saturating_sub(at).min(ZERO_STEP);
            let zeros = usize::try_from(step).ok().and_then(|step| ZEROS.get(..step));
            let zeros = zeros.expect("a step is at most as long as the zeros");
            self.file.fill_at(at, zeros).map_err(|e| refused(&self.name, at, Action::Write, e))?;
            self.sync()?;
            at = at.saturating_add(step);
        }
        Ok(())
    }

    pub(crate) fn len(&self) -> Result<u64, LogError> {
        self.file.len().map_err(|e| refused(&self.name, 0, Action::Length, e))
    }

    /// Reads the whole file into `buffer`, which is reused from file to file.
    pub(crate) fn read_all(&self, buffer: &mut Vec<u8>) -> Result<(), LogError> {
        let len = self.len()?;
        let too_large =
            || LogError::Corrupt { file: self.name.to_string(), offset: 0, damage: Damage::Size };
        // Offsets in the index have 32 bits, and no segment is larger than that.
        let len = u32::try_from(len).map_err(|_| too_large())?;
        let len = usize::try_from(len).map_err(|_| too_large())?;
        // `resize` would write every byte once more, which is slow without optimisation.
        if buffer.len() < len {
            *buffer = vec![0; len];
        }
        buffer.truncate(len);
        self.read(0, buffer)
    }
}

pub(crate) fn sync_dir(disk: &impl Disk) -> Result<(), LogError> {
    disk.sync_dir().map_err(|e| refused(".", 0, Action::Sync, e))
}

/// Removes one file, and syncs the directory at once. If two removals shared a sync, a power cut
/// could undo the earlier one but not the later.
pub(crate) fn unlink(disk: &impl Disk, name: &str) -> Result<(), LogError> {
    disk.remove(name).map_err(|e| refused(name, 0, Action::Remove, e))?;
    sync_dir(disk)
}

/// Wraps an IO error with its file, offset and action.
pub(crate) fn refused(name: &str, offset: u64, action: Action, source: io::Error) -> LogError {
    LogError::Disk { file: name.to_owned(), offset, action, source: Arc::new(source) }
}
