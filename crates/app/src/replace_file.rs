//! Replaces a file atomically and keeps its owner, group and mode.
//!
//! The new content is written beside the file and renamed over it, so a reader sees the old file or the new one. The
//! renamed file belongs to its writer unless the permissions are copied: after `sudo paycore keys new`, a gateway could
//! no longer read its own key file. Access control lists and extended attributes are not copied.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, fchown};
use std::path::{Path, PathBuf};

use crate::exit::Failure;

/// The mode of a file that did not exist before. It may hold a secret.
const PRIVATE: u32 = 0o600;

/// Locks out other writers of `path` until the result is dropped. The lock is a separate file,
/// because `path` gets a new inode with every write.
pub(crate) fn lock(path: &Path) -> Result<File, Failure> {
    let target = resolve(path);
    let path = target.with_extension("lock");
    let open = || match File::create_new(&path) {
        Ok(lock) => {
            // If this is refused, `write` is refused too and reports why.
            drop(copy_permissions(&target, &lock));
            Ok(lock)
        }
        // Another user may have created it. A local file can be locked without write access.
        Err(why) if why.kind() == ErrorKind::AlreadyExists => {
            File::options().write(true).open(&path).or_else(|_| File::open(&path))
        }
        Err(why) => Err(why),
    };
    let locked = open().and_then(|lock| lock.lock().map(|()| lock));
    locked.map_err(|why| Failure::io(path.display(), &why))
}

/// Replaces the content of `path` durably. Concurrent writers must hold a lock.
///
/// # Errors
/// When it cannot be written, or its owner cannot be kept.
pub fn write(path: &Path, content: &str) -> Result<(), Failure> {
    let target = resolve(path);
    let new = target.with_added_extension("new");
    let failed = |why: io::Error| Failure::io(path.display(), &why);
    // A writer that was killed may have left this behind, with any mode.
    drop(fs::remove_file(&new));
    let replace = || {
        let file = File::options().write(true).create_new(true).mode(PRIVATE).open(&new);
        let mut file = file.map_err(failed)?;
        copy_permissions(&target, &file).map_err(|why| {
            Failure::io(format!("{}: cannot keep its owner and group", path.display()), &why)
                .with_hint("the file is unchanged; run the command as root")
        })?;
        file.write_all(content.as_bytes()).and_then(|()| file.sync_all()).map_err(failed)?;
        fs::rename(&new, &target).map_err(failed)
    };
    replace().inspect_err(|_| drop(fs::remove_file(&new)))?;
    let directory = target.parent().filter(|parent| !parent.as_os_str().is_empty());
    File::open(directory.unwrap_or(Path::new("."))).and_then(|dir| dir.sync_all()).map_err(failed)
}

/// Gives `new` the owner, group and mode of the file at `old`, if there is one.
///
/// # Errors
/// When this user may not assign that owner or group. The mode is copied even then.
pub fn copy_permissions(old: &Path, new: &File) -> io::Result<()> {
    let old = match fs::metadata(old) {
        Err(why) if why.kind() == ErrorKind::NotFound => return Ok(()),
        old => old?,
    };
    let current = new.metadata()?;
    let owned = if (current.uid(), current.gid()) == (old.uid(), old.gid()) {
        Ok(())
    } else {
        fchown(new, Some(old.uid()), Some(old.gid()))
    };
    new.set_permissions(old.permissions()).and(owned)
}

/// Follows symbolic links, so that a link stays a link and its target is replaced.
fn resolve(path: &Path) -> PathBuf {
    fs::canonicalize(path).unwrap_or_else(|_| path.to_owned())
}
