//! Objects as files.

use std::fs::{self, File};
use std::io::{self, Read, Seek as _, SeekFrom, Write};
use std::path::{Path, PathBuf};

/// The object that marks a store's root. Without it, the folder may be the mount point of a disk
/// that is not mounted.
const ROOT_MARK: &str = "store";

pub(crate) struct Folder(PathBuf);

fn if_present<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(why) if why.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

impl Folder {
    pub(crate) fn open(root: &Path) -> io::Result<Self> {
        root.canonicalize().map(Self)
    }

    /// Files may be renamed or deleted meanwhile.
    pub(crate) fn list(&self, prefix: &str) -> io::Result<Vec<(String, u64)>> {
        let (mut found, mut dirs) = (Vec::new(), vec![PathBuf::from(prefix)]);
        while let Some(dir) = dirs.pop() {
            for entry in if_present(fs::read_dir(self.0.join(&dir)))?.into_iter().flatten() {
                let name = dir.join(entry?.file_name());
                match if_present(fs::metadata(self.0.join(&name)))? {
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
        let Some(mut file) = if_present(File::open(self.0.join(name)))? else { return Ok(None) };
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
        let path = self.0.join(name);
        let dir = path.parent().unwrap_or(&self.0);
        if !dir.exists() {
            if !self.0.join(ROOT_MARK).exists() {
                return Err(io::Error::other("the folder holds no store; is its disk mounted?"));
            }
            fs::create_dir_all(dir)?;
        }
        let mut file = tempfile::NamedTempFile::new_in(dir)?;
        fill(&mut file)?;
        file.as_file().sync_all()?;
        if replaces { file.persist(&path) } else { file.persist_noclobber(&path) }?;
        // Another thread may have made a folder above, and not synced it yet.
        let mut dirs = dir.ancestors().take_while(|dir| dir.starts_with(&self.0));
        dirs.try_for_each(|dir| File::open(dir)?.sync_all())
    }

    pub(crate) fn delete(&self, name: &str) -> io::Result<()> {
        let path = self.0.join(name);
        if_present(fs::remove_file(&path))?;
        let mut dirs = path.ancestors().skip(1).take_while(|dir| *dir != self.0);
        let _not_empty = dirs.try_for_each(fs::remove_dir);
        Ok(())
    }
}
