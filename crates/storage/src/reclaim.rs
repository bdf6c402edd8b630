//! Frees the space of large deleted files gradually.
//!
//! A file system frees a whole file when its name and its last handle are gone. With discard
//! enabled, that keeps the device busy: a gigabyte was measured to block the log's syncs for half a
//! second. So a large file is unlinked at once, and a thread truncates it in steps after its last
//! reader has closed it.
//!
//! **Invariant:** a file is truncated only when it has no name and no [`Handle`]. A reader that
//! opened it by other means, such as another process, may see it shrink. A hard link keeps it
//! whole.
//!
//! Correctness does not depend on the thread: whatever is left is freed when the process exits.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::ops::Deref;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::mpsc::{self, SyncSender};
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Instant;

/// The bytes freed per step, which take a few milliseconds on a device with discard.
const STEP_BYTES: u64 = 8 << 20;

/// The capacity of the thread's queue. Further files are freed at once.
const WAITING_MAX: usize = 128;

/// The number of attempts to open a file that is being replaced concurrently.
const OPEN_TRIES_MAX: usize = 8;

/// A file's identity: device and inode.
type Inode = (u64, u64);

/// The open handles of one file.
#[derive(Default)]
struct Users {
    handles: usize,
    /// The file, once it was removed.
    removed: Option<File>,
}

static OPEN: Mutex<BTreeMap<Inode, Users>> = Mutex::new(BTreeMap::new());

static SHRINKING: LazyLock<SyncSender<File>> = LazyLock::new(|| {
    let (sender, waiting) = mpsc::sync_channel(WAITING_MAX);
    let work = move || waiting.into_iter().for_each(|file| drop(shrink(&file)));
    // If the thread cannot start, sends fail and files are freed at once.
    let _refused = thread::Builder::new().name("reclaim".to_owned()).spawn(work);
    sender
});

/// An open file that is not truncated while the handle exists, even if it is removed.
#[derive(Debug)]
pub(crate) struct Handle {
    file: File,
    inode: Inode,
}

impl Handle {
    pub(crate) fn open(path: &Path, options: &OpenOptions) -> io::Result<Self> {
        for _ in 0..OPEN_TRIES_MAX {
            let file = options.open(path)?;
            let about = file.metadata()?;
            let inode = (about.dev(), about.ino());
            let mut open = open_files();
            let users = open.entry(inode).or_default();
            users.handles = users.handles.saturating_add(1);
            drop(open);
            let handle = Self { file, inode };
            // A file that was unlinked before the handle was counted may already be truncated.
            if handle.metadata()?.nlink() > 0 {
                return Ok(handle);
            }
        }
        Err(io::ErrorKind::NotFound.into())
    }
}

impl Deref for Handle {
    type Target = File;

    fn deref(&self) -> &File {
        &self.file
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        let mut open = open_files();
        let Some(users) = open.get_mut(&self.inode) else { return };
        users.handles = users.handles.saturating_sub(1);
        if users.handles == 0 {
            let removed = open.remove(&self.inode).and_then(|users| users.removed);
            drop(open);
            if let Some(file) = removed {
                let _freed_at_once = SHRINKING.try_send(file);
            }
        }
    }
}

/// A large unlinked file. If it is dropped, it is freed all at once.
#[must_use]
pub(crate) struct Removed(Handle);

/// Unlinks a file, and returns it if it is large.
pub(crate) fn remove(path: &Path) -> io::Result<Option<Removed>> {
    let is_large = |about: fs::Metadata| about.is_file() && about.len() > STEP_BYTES;
    let large = fs::symlink_metadata(path).is_ok_and(is_large);
    let handle = large.then(|| Handle::open(path, File::options().write(true)).ok()).flatten();
    fs::remove_file(path)?;
    Ok(handle.map(Removed))
}

impl Removed {
    /// Frees the file gradually once it has no readers. Until its directory is synced, a power cut
    /// may bring the name back with a truncated file.
    pub(crate) fn reclaim(self) {
        let Self(handle) = self;
        let file = handle.try_clone().ok();
        if let Some(users) = open_files().get_mut(&handle.inode) {
            users.removed = file;
        }
    }
}

/// Truncates a file in steps, and pauses twice as long as each step took.
fn shrink(file: &File) -> io::Result<()> {
    let about = file.metadata()?;
    let mut len = if about.nlink() == 0 { about.len() } else { 0 };
    while len > 0 {
        len = len.saturating_sub(STEP_BYTES);
        let begun = Instant::now();
        file.set_len(len)?;
        thread::sleep(begun.elapsed().saturating_mul(2));
    }
    Ok(())
}

fn open_files() -> MutexGuard<'static, BTreeMap<Inode, Users>> {
    // The lock guards only counters, so poisoning is harmless.
    OPEN.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    const LEN: u64 = 3 * STEP_BYTES;

    /// Creates a large file, and returns a descriptor that does not count as a [`Handle`].
    fn large(path: &Path) -> File {
        let file = File::create_new(path).unwrap();
        file.set_len(LEN).unwrap();
        file
    }

    fn len(file: &File) -> u64 {
        file.metadata().unwrap().len()
    }

    fn wait_until_empty(file: &File) {
        let begun = Instant::now();
        while len(file) > 0 {
            assert!(begun.elapsed() < Duration::from_secs(60), "it is not freed");
            thread::yield_now();
        }
    }

    /// Files are freed in order, so once a new one is empty, the thread has handled all earlier
    /// ones.
    fn wait_for_the_thread(dir: &Path) {
        let later = large(&dir.join("later"));
        remove(&dir.join("later")).unwrap().unwrap().reclaim();
        wait_until_empty(&later);
    }

    #[test]
    fn a_removed_file_is_freed_only_after_its_last_reader() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("volume");
        let look = large(&path);
        let [one, other] =
            [(); 2].map(|()| Handle::open(&path, File::options().read(true)).unwrap());
        remove(&path).unwrap().unwrap().reclaim();
        assert!(!path.exists());
        drop(one);
        wait_for_the_thread(dir.path());
        assert_eq!(len(&other), LEN);
        drop(other);
        wait_until_empty(&look);
    }

    #[test]
    fn what_has_another_name_stays_whole() {
        let dir = tempfile::tempdir().unwrap();
        let [path, linked, pointer] =
            ["volume", "linked", "pointer"].map(|name| dir.path().join(name));
        let look = large(&path);
        fs::hard_link(&path, &linked).unwrap();
        std::os::unix::fs::symlink(&linked, &pointer).unwrap();
        remove(&path).unwrap().unwrap().reclaim();
        assert!(remove(&pointer).unwrap().is_none());
        wait_for_the_thread(dir.path());
        assert_eq!(len(&look), LEN);
    }

    #[test]
    fn a_removal_that_may_not_last_leaves_the_file_whole() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("segment");
        let look = large(&path);
        drop(remove(&path).unwrap().unwrap());
        wait_for_the_thread(dir.path());
        assert_eq!(len(&look), LEN);
    }
}
