//! Gives the room of large files back to the disk piece by piece.
//!
//! A file system frees a file when its name and its last handle have gone, all at once, and one that discards keeps the device busy
//! meanwhile: half a second for a gigabyte was measured, in which no sync of the log returned. So a large file loses its name at once, and
//! when nobody reads it any more a thread makes it shorter step by step.
//!
//! - **Invariant:** a file becomes shorter only when it has no name, and no [`Handle`] of it is left. Whoever has it open by other means,
//!   in another process for one, may find it shorter; a second name keeps it whole.
//!
//! Nothing but time hangs on the thread: what it has not come to is freed when the process ends.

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

/// What is freed in one step: some milliseconds of a device that discards.
const STEP_BYTES: u64 = 8 << 20;

/// Files that wait for the thread. One more is freed at once.
const WAITING_MAX: usize = 128;

/// How often a name is opened whose file is replaced in that very moment.
const OPEN_TRIES_MAX: usize = 8;

/// A file, whatever its names: device and inode.
type Inode = (u64, u64);

/// Who has a file open.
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
    // Without the thread nothing can be sent, and files are freed at once.
    let _refused = thread::Builder::new().name("reclaim".to_owned()).spawn(work);
    sender
});

/// An open file that stays whole, also when it is removed.
#[derive(Debug)]
pub(crate) struct Handle {
    file: File,
    inode: Inode,
}

impl Handle {
    /// Opens a file.
    ///
    /// # Errors
    /// What the system says.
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
            // One that lost its name before it was counted may be shorter already.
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

/// A large file without a name. Dropped, it is freed like any other.
#[must_use]
pub(crate) struct Removed(Handle);

/// Removes a name, and returns its file if that is large.
///
/// # Errors
/// What the system says.
pub(crate) fn remove(path: &Path) -> io::Result<Option<Removed>> {
    let is_large = |about: fs::Metadata| about.is_file() && about.len() > STEP_BYTES;
    let large = fs::symlink_metadata(path).is_ok_and(is_large);
    let handle = large.then(|| Handle::open(path, File::options().write(true)).ok()).flatten();
    fs::remove_file(path)?;
    Ok(handle.map(Removed))
}

impl Removed {
    /// Has it freed piece by piece, once nobody reads it. Until its directory is synced a power cut may bring the name back, and then with
    /// a part of the file only.
    pub(crate) fn reclaim(self) {
        let Self(handle) = self;
        let file = handle.try_clone().ok();
        if let Some(users) = open_files().get_mut(&handle.inode) {
            users.removed = file;
        }
    }
}

/// Leaves the device to others for twice as long as each step has taken.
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
    // Counting is all that is done under it.
    OPEN.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    const LEN: u64 = 3 * STEP_BYTES;

    /// A large file, and a look at it that does not count as a use.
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

    /// Files are freed in turn: when a later one is, the thread has done what it would do to those before.
    fn wait_for_the_thread(dir: &Path) {
        let later = large(&dir.join("later"));
        remove(&dir.join("later")).unwrap().unwrap().reclaim();
        wait_until_empty(&later);
    }

    #[test]
    fn a_removed_file_is_whole_while_anybody_reads_it_and_freed_then() {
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
