//! The store's file system interface.
//!
//! Every create, write, sync, rename and unlink passes through [`Files`], so a test can replace the
//! disk, cut the power between any two operations, and keep or lose unsynced data.
//!
//! The contract: bytes are durable after [`FileWriter::sync`], and names after [`Files::sync_dir`]
//! of their directory. A rename is atomic.

use std::{
    fmt, fs, io,
    num::NonZeroU64,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
};

use super::StoreError;
use crate::page_cache;
use crate::reclaim::{self, Handle};

/// A tree of files.
pub trait Files: Send + Sync + fmt::Debug {
    /// Creates a file. Fails if it exists.
    fn create(&self, path: &Path) -> Result<Box<dyn FileWriter>, StoreError>;
    fn append(&self, path: &Path) -> Result<Box<dyn FileWriter>, StoreError>;
    fn open(&self, path: &Path) -> Result<Box<dyn FileReader>, StoreError>;
    /// A directory's entries, sorted by name. A missing directory is empty.
    fn list(&self, dir: &Path) -> Result<Vec<Entry>, StoreError>;
    /// Creates a directory and any missing parents.
    fn create_dir(&self, path: &Path) -> Result<(), StoreError>;
    /// Renames a file, replacing any file at `to`.
    fn rename(&self, from: &Path, to: &Path) -> Result<(), StoreError>;
    /// Removes a file. Until its directory is synced, a power cut may bring it back, possibly
    /// truncated.
    fn remove(&self, path: &Path) -> Result<(), StoreError>;
    /// Removes an empty directory.
    fn remove_dir(&self, path: &Path) -> Result<(), StoreError>;
    /// Makes a directory's names durable.
    fn sync_dir(&self, path: &Path) -> Result<(), StoreError>;
}

/// An append-only file.
pub trait FileWriter: Send {
    fn write(&mut self, bytes: &[u8]) -> Result<(), StoreError>;
    /// Makes all bytes written so far durable.
    fn sync(&mut self) -> Result<(), StoreError>;
    /// Evicts the synced bytes from the page cache, to leave the cache to the log.
    fn forget(&self) {}
}

/// A file being read. It stays readable after it is unlinked.
pub trait FileReader: Send + Sync {
    /// Fills the buffer from an offset. Fails if the file ends first.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<(), StoreError>;
    fn file_len(&self) -> Result<u64, StoreError>;
    /// Evicts these bytes from the page cache, so that the next read goes to the disk. This is only
    /// a hint, which helps the scrub find bit rot sooner.
    fn forget(&self, _offset: u64, _len: u64) {}
}

/// A throttle that is called with the size of each read, and may sleep. Returning false cancels the
/// work.
pub type Pace<'a> = dyn FnMut(u64) -> bool + 'a;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Entry {
    /// The name, without the directory.
    pub name: String,
    pub is_dir: bool,
    pub len: u64,
}

#[derive(Clone, Copy, Debug, Default)]
pub struct RealFiles;

struct RealFile {
    file: Handle,
    path: PathBuf,
}

/// Wraps an IO error with its operation and path.
pub(super) fn io<'a>(
    doing: &'static str,
    path: &'a Path,
) -> impl FnOnce(io::Error) -> StoreError + 'a {
    move |source| StoreError::Io { doing, path: path.to_path_buf(), source }
}

impl Files for RealFiles {
    fn create(&self, path: &Path) -> Result<Box<dyn FileWriter>, StoreError> {
        let file = Handle::open(path, fs::File::options().write(true).create_new(true));
        let file = file.map_err(io("create", path))?;
        Ok(Box::new(RealFile { file, path: path.to_path_buf() }))
    }

    fn append(&self, path: &Path) -> Result<Box<dyn FileWriter>, StoreError> {
        let file =
            Handle::open(path, fs::File::options().append(true)).map_err(io("open", path))?;
        Ok(Box::new(RealFile { file, path: path.to_path_buf() }))
    }

    fn open(&self, path: &Path) -> Result<Box<dyn FileReader>, StoreError> {
        let file = Handle::open(path, fs::File::options().read(true)).map_err(io("open", path))?;
        Ok(Box::new(RealFile { file, path: path.to_path_buf() }))
    }

    fn list(&self, dir: &Path) -> Result<Vec<Entry>, StoreError> {
        let listed = match fs::read_dir(dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            listed => listed.map_err(io("list", dir))?,
        };
        let about = |entry: io::Result<fs::DirEntry>| {
            let entry = entry?;
            let about = match entry.metadata() {
                // The file was removed after it was listed.
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
                about => about?,
            };
            let name = entry.file_name().to_string_lossy().into_owned();
            Ok(Some(Entry { name, is_dir: about.is_dir(), len: about.len() }))
        };
        let entries: io::Result<Vec<_>> =
            listed.map(about).filter_map(io::Result::transpose).collect();
        let mut entries = entries.map_err(io("list", dir))?;
        entries.sort();
        Ok(entries)
    }

    fn create_dir(&self, path: &Path) -> Result<(), StoreError> {
        fs::create_dir_all(path).map_err(io("create", path))
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), StoreError> {
        fs::rename(from, to).map_err(io("rename", from))
    }

    fn remove(&self, path: &Path) -> Result<(), StoreError> {
        if let Some(removed) = reclaim::remove(path).map_err(io("remove", path))? {
            removed.reclaim();
        }
        Ok(())
    }

    fn remove_dir(&self, path: &Path) -> Result<(), StoreError> {
        fs::remove_dir(path).map_err(io("remove", path))
    }

    fn sync_dir(&self, path: &Path) -> Result<(), StoreError> {
        fs::File::open(path).and_then(|dir| dir.sync_all()).map_err(io("sync", path))
    }
}

impl FileWriter for RealFile {
    fn write(&mut self, bytes: &[u8]) -> Result<(), StoreError> {
        io::Write::write_all(&mut &*self.file, bytes).map_err(io("write", &self.path))
    }

    fn sync(&mut self) -> Result<(), StoreError> {
        self.file.sync_data().map_err(io("sync", &self.path))
    }

    fn forget(&self) {
        page_cache::evict(&self.file, 0, None);
    }
}

impl FileReader for RealFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<(), StoreError> {
        self.file.read_exact_at(buffer, offset).map_err(io("read", &self.path))
    }

    fn file_len(&self) -> Result<u64, StoreError> {
        Ok(self.file.metadata().map_err(io("read", &self.path))?.len())
    }

    fn forget(&self, offset: u64, len: u64) {
        if let Some(len) = NonZeroU64::new(len) {
            page_cache::evict(&self.file, offset, Some(len));
        }
    }
}

/// The buffer size for reading a whole file.
const READ_LEN: usize = 1 << 20;

/// The offset and length of each piece of a file.
pub(super) fn pieces(file_len: u64, piece_len: usize) -> impl Iterator<Item = (u64, usize)> {
    let rest = move |offset| usize::try_from(file_len.saturating_sub(offset)).unwrap_or(piece_len);
    (0..file_len).step_by(piece_len).map(move |offset| (offset, rest(offset).min(piece_len)))
}

/// Passes a whole file to `visit` in pieces, and returns its length.
pub fn read_through(file: &dyn FileReader, visit: impl FnMut(&[u8])) -> Result<u64, StoreError> {
    read_at_pace(file, None, visit)
}

/// Like [`read_through`]. With a `pace`, it also bypasses the page cache.
pub(super) fn read_at_pace(
    file: &dyn FileReader,
    mut pace: Option<&mut Pace<'_>>,
    mut visit: impl FnMut(&[u8]),
) -> Result<u64, StoreError> {
    let len = file.file_len()?;
    let mut buffer = vec![0; usize::try_from(len).map_or(READ_LEN, |len| len.min(READ_LEN))];
    for (offset, want) in pieces(len, READ_LEN) {
        buffer.truncate(want);
        if pace.is_some() {
            file.forget(offset, want as u64);
        }
        file.read_at(&mut buffer, offset)?;
        visit(&buffer);
        if pace.as_deref_mut().is_some_and(|pace| !pace(want as u64)) {
            return Err(StoreError::GivenUp);
        }
    }
    Ok(len)
}

/// Every file and directory under `root`, with directories after their content and the root last.
pub(super) fn walk(files: &dyn Files, root: &Path) -> Result<Vec<(PathBuf, bool)>, StoreError> {
    let mut found = Vec::new();
    let mut waiting = vec![root.to_path_buf()];
    while let Some(dir) = waiting.pop() {
        for entry in files.list(&dir)? {
            let path = dir.join(&entry.name);
            if entry.is_dir {
                waiting.push(path);
            } else {
                found.push((path, false));
            }
        }
        found.push((dir, true));
    }
    // A path sorts after its ancestors, so the reverse order puts every directory after its
    // content.
    found.sort_by_key(|(path, is_dir)| (*is_dir, std::cmp::Reverse(path.clone())));
    Ok(found)
}

/// Makes every file and every name under `root` durable.
pub(super) fn sync_tree(files: &dyn Files, root: &Path) -> Result<(), StoreError> {
    for (path, is_dir) in walk(files, root)? {
        if is_dir {
            files.sync_dir(&path)?;
        } else {
            files.append(&path)?.sync()?;
        }
    }
    Ok(())
}

/// Moves everything under `from` to `to`, and removes `from`.
pub(super) fn move_tree(files: &dyn Files, from: &Path, to: &Path) -> Result<(), StoreError> {
    for (path, is_dir) in walk(files, from)? {
        let inside = path.strip_prefix(from).unwrap_or(&path);
        if is_dir {
            files.create_dir(&to.join(inside))?;
            files.remove_dir(&path)?;
        } else {
            let target = to.join(inside);
            files.create_dir(target.parent().unwrap_or(to))?;
            files.rename(&path, &target)?;
        }
    }
    Ok(())
}

/// The names of the subdirectories of `dir`.
pub(super) fn directories(files: &dyn Files, dir: &Path) -> Result<Vec<String>, StoreError> {
    let inside = files.list(dir)?.into_iter();
    Ok(inside.filter(|entry| entry.is_dir).map(|entry| entry.name).collect())
}

/// Removes `root` and everything under it, if it exists.
pub(super) fn remove_tree(files: &dyn Files, root: &Path) -> Result<(), StoreError> {
    let above = root.parent().unwrap_or(root);
    let name = root.file_name().unwrap_or_default().to_string_lossy();
    if !files.list(above)?.iter().any(|entry| entry.name == name) {
        return Ok(());
    }
    for (path, is_dir) in walk(files, root)? {
        if is_dir {
            files.remove_dir(&path)?;
        } else {
            files.remove(&path)?;
        }
    }
    Ok(())
}
