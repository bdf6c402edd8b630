//! Objects as files.

use std::fs::{self, File, Permissions};
use std::io::{self, Read, Seek as _, SeekFrom, Write};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

/// The object that marks a store's root. Without it, the folder may be the mount point of a disk
/// that is not mounted.
const ROOT_MARK: &str = "store";

pub(crate) struct Folder {
    root: PathBuf,
    pub(crate) is_shared: bool,
}

fn if_present<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(why) if why.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

impl Folder {
    pub(crate) fn open(root: &Path) -> io::Result<Self> {
        root.canonicalize().map(|root| Self { root, is_shared: false })
    }

    /// Files may be renamed or deleted meanwhile.
    pub(crate) fn list(&self, prefix: &str) -> io::Result<Vec<(String, u64)>> {
        let (mut found, mut dirs) = (Vec::new(), vec![PathBuf::from(prefix)]);
        while let Some(dir) = dirs.pop() {
            for entry in if_present(fs::read_dir(self.root.join(&dir)))?.into_iter().flatten() {
                let name = dir.join(entry?.file_name());
                match if_present(fs::metadata(self.root.join(&name)))? {
                    Some(about) if about.is_dir() => dirs.push(name),
                    Some(about) => found.push((name.to_string_lossy().into_owned(), about.len())),
                    None => {}
                }
            }
        }
        Ok(found)
    }

    pub(crate) fn read(
        &self,
        name: &str,
        from: u64,
    ) -> io::Result<Option<(Box<dyn Read + Send>, u64)>> {
        let Some(mut file) = if_present(File::open(self.root.join(name)))? else { return Ok(None) };
        let len = file.metadata()?.len();
        file.seek(SeekFrom::Start(from))?;
        Ok(Some((Box::new(file), len)))
    }

    /// Syncs before it renames, because a power cut must not leave a name without its bytes.
    pub(crate) fn write(
        &self,
        name: &str,
        replaces: bool,
        fill: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> io::Result<()> {
        let path = self.root.join(name);
        let dir = path.parent().unwrap_or(&self.root);
        if !dir.exists() {
            if !self.root.join(ROOT_MARK).exists() {
                return Err(io::Error::other("the folder holds no store; is its disk mounted?"));
            }
            fs::create_dir_all(dir)?;
            self.share(dir);
        }
        // Only the root is sure to pass on its group: a service may not set the set-group-ID bit.
        let mut file =
            tempfile::NamedTempFile::new_in(if self.is_shared { &self.root } else { dir })?;
        self.share(file.path());
        fill(&mut file)?;
        file.as_file().sync_all()?;
        if replaces { file.persist(&path) } else { file.persist_noclobber(&path) }?;
        // Another thread may have made a folder above, and not synced it yet.
        let mut dirs = dir.ancestors().take_while(|dir| dir.starts_with(&self.root));
        dirs.try_for_each(|dir| File::open(dir)?.sync_all())
    }

    /// Adds the root's permissions for owner and group to a folder's, and their read permissions to a file's. Other users get none,
    /// because a plain `mkdir` lets them in. This fails for another user's files, and on a file system whose mount sets the permissions.
    fn share(&self, path: &Path) {
        let Ok([root, own]) = fs::metadata(&self.root).and_then(|it| Ok([it, path.metadata()?]))
        else {
            return;
        };
        let passed_on = root.mode() & if own.is_dir() { 0o770 } else { 0o440 };
        let wanted = own.mode() & 0o770 | passed_on;
        if self.is_shared && own.mode() & 0o777 != wanted {
            let _not_ours = fs::set_permissions(path, Permissions::from_mode(wanted));
        }
    }

    pub(crate) fn share_existing(&self, is_ours: impl Fn(&str) -> bool) {
        let entries =
            |dir: &Path| dir.read_dir().into_iter().flatten().flatten().map(|it| it.path());
        let is_ours =
            |path: &PathBuf| path.file_name().and_then(|it| it.to_str()).is_some_and(&is_ours);
        for path in entries(&self.root).filter(is_ours) {
            self.share(&path);
            entries(&path).for_each(|path| self.share(&path));
        }
    }

    pub(crate) fn delete(&self, name: &str) -> io::Result<()> {
        let path = self.root.join(name);
        if_present(fs::remove_file(&path))?;
        let mut dirs = path.ancestors().skip(1).take_while(|dir| *dir != self.root);
        let _not_empty = dirs.try_for_each(fs::remove_dir);
        Ok(())
    }
}
