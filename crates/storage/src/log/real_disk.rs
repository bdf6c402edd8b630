//! A directory of the operating system as a [`Disk`].

use std::{
    fs::{File, OpenOptions, TryLockError},
    io,
    num::NonZeroU64,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use super::disk::{Disk, DiskFile};
use crate::page_cache;
use crate::reclaim::{self, Handle, Removed};

/// A directory on a real disk.
///
/// It holds a lock on the directory, because two processes that append to one log would destroy it.
pub struct RealDisk {
    path: PathBuf,
    dir: File,
    is_writable: bool,
    /// Segments removed since the last directory sync. They are not shrunk before that, because one
    /// that reappeared truncated would look damaged.
    removed: Mutex<Vec<Removed>>,
}

impl RealDisk {
    /// Opens and locks a directory, and creates it if it is missing.
    ///
    /// # Errors
    /// `ResourceBusy` if another process, or another log of this one, holds the lock.
    pub fn new(path: impl Into<PathBuf>) -> io::Result<Self> {
        let path = path.into();
        let missing: Vec<&Path> = path.ancestors().take_while(|dir| !dir.exists()).collect();
        std::fs::create_dir_all(&path)?;
        for parent in missing.iter().filter_map(|dir| dir.parent()) {
            // Sync the new directory's name too, or a power cut could lose the whole log.
            let parent = if parent.as_os_str().is_empty() { Path::new(".") } else { parent };
            File::open(parent)?.sync_all()?;
        }
        let disk = Self { is_writable: true, ..Self::look(&path)? };
        match disk.dir.try_lock() {
            Ok(()) => Ok(disk),
            Err(TryLockError::WouldBlock) => Err(io::ErrorKind::ResourceBusy.into()),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }

    /// Opens an existing directory read-only and without the lock, for inspection.
    pub fn look(path: impl Into<PathBuf>) -> io::Result<Self> {
        let path = path.into();
        let dir = File::open(&path)?;
        Ok(Self { path, dir, is_writable: false, removed: Mutex::default() })
    }

    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    fn removed(&self) -> MutexGuard<'_, Vec<Removed>> {
        self.removed.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Disk for RealDisk {
    fn create(&self, name: &str) -> io::Result<Arc<dyn DiskFile>> {
        let mut options = OpenOptions::new();
        options.read(true).write(true).create_new(true);
        Ok(Arc::new(RealFile(Handle::open(&self.path.join(name), &options)?)))
    }

    fn open(&self, name: &str) -> io::Result<Arc<dyn DiskFile>> {
        let mut options = OpenOptions::new();
        options.read(true).write(self.is_writable);
        Ok(Arc::new(RealFile(Handle::open(&self.path.join(name), &options)?)))
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        let removed = reclaim::remove(&self.path.join(name))?;
        self.removed().extend(removed);
        Ok(())
    }

    fn list(&self) -> io::Result<Vec<String>> {
        let entries = std::fs::read_dir(&self.path)?;
        entries.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect()
    }

    fn sync_dir(&self) -> io::Result<()> {
        let removed = std::mem::take(&mut *self.removed());
        self.dir.sync_all()?;
        removed.into_iter().for_each(Removed::reclaim);
        Ok(())
    }
}

/// The size of each write when zeroing. Linux caches a file in folios as large as the writes that
/// created it, up to 2 MiB, and every later write and sync walks all blocks of the folio that it
/// touches.
const FILL_BYTES: usize = 64 << 10;

struct RealFile(Handle);

impl DiskFile for RealFile {
    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.0.write_all_at(bytes, offset)
    }

    fn fill_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let mut pieces = bytes.chunks(FILL_BYTES).zip((offset..).step_by(FILL_BYTES));
        pieces.try_for_each(|(piece, offset)| self.write_at(offset, piece))
    }

    fn read_at(&self, offset: u64, into: &mut [u8]) -> io::Result<()> {
        self.0.read_exact_at(into, offset)
    }

    fn sync(&self) -> io::Result<()> {
        self.0.sync_data()
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.0.metadata()?.len())
    }

    fn forget(&self, offset: u64, len: u64) {
        let Some(len) = NonZeroU64::new(len) else { return };
        page_cache::evict(&self.0, offset, Some(len));
    }
}
