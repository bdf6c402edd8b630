//! The calls that folders and buckets have in common.

use std::io::{self, Read, Write};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use crate::bucket::Bucket;
use crate::folder::Folder;
use crate::{Error, Lease, Location};

/// An open store. Many threads may call it at once.
pub struct Objects {
    location: Location,
    backend: Backend,
}

enum Backend {
    Folder(Folder),
    Bucket(Arc<Bucket>),
}

/// An object's bytes. Every error that it returns wraps an [`Error`].
pub struct Download {
    path: String,
    input: Box<dyn Read + Send>,
}

impl Objects {
    /// Sends no request. A bucket is configured by the `AWS_*` variables. `patience` is how long
    /// silence and retries may last in one call.
    pub fn open(location: &Location, patience: Duration) -> Result<Self, Error> {
        let variables = std::env::vars_os()
            .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
        Self::open_with(location, patience, variables)
    }

    /// Like [`Self::open`], with these variables in place of the process's.
    pub fn open_with(
        location: &Location,
        patience: Duration,
        variables: impl IntoIterator<Item = (String, String)>,
    ) -> Result<Self, Error> {
        let backend = match location {
            Location::Folder(dir) => Folder::open(dir)
                .map(Backend::Folder)
                .map_err(|why| Error::Failed(format!("{location}: {why}")))?,
            Location::Bucket { bucket, prefix } => {
                Bucket::open(bucket, prefix, patience, variables)
                    .map(|bucket| Backend::Bucket(Arc::new(bucket)))
                    .map_err(|why| Error::Config(format!("{location}: {why}")))?
            }
        };
        Ok(Self { location: location.clone(), backend })
    }

    /// For a folder that several users share: what is written there gets the folder's group, and its
    /// permissions for owner and group, whatever the process's umask.
    #[must_use]
    pub fn shared(mut self) -> Self {
        if let Backend::Folder(folder) = &mut self.backend {
            folder.is_shared = true;
        }
        self
    }

    /// Gives those permissions to this user's earlier objects too: to the root's entries that
    /// `is_ours` accepts, and to their own entries.
    pub fn share_existing(&self, is_ours: impl Fn(&str) -> bool) {
        if let Backend::Folder(folder) = &self.backend {
            folder.share_existing(is_ours);
        }
    }

    pub const fn location(&self) -> &Location {
        &self.location
    }

    /// The names and lengths of the objects below a folder and after a name, sorted. A bucket's
    /// empty objects are left out, because consoles create such markers to show folders.
    pub fn list(&self, prefix: &str, after: &str) -> Result<Vec<(String, u64)>, Error> {
        let listed = match &self.backend {
            Backend::Folder(folder) => folder.list(prefix),
            Backend::Bucket(bucket) => bucket.list(prefix, after),
        };
        let mut all = listed.map_err(|why| self.failed(prefix, &why))?;
        all.retain(|(name, _)| name.as_str() > after);
        all.sort_unstable();
        Ok(all)
    }

    /// Opens an object and returns it with its length, or `None` if it is missing.
    pub fn read(&self, name: &str) -> Result<Option<(Download, u64)>, Error> {
        self.download(name, None)
    }

    /// Reads a part of an object, with one request if the store is healthy. `None` if the object is
    /// missing. An object that ends before the range does is an error.
    pub fn read_range(&self, name: &str, range: Range<u64>) -> Result<Option<Bytes>, Error> {
        let Some((mut download, len)) = self.download(name, Some(range.clone()))? else {
            return Ok(None);
        };
        if len < range.end {
            return Err(Error::Short(self.path(name)));
        }
        let mut bytes = vec![0; range.count()];
        download.input.read_exact(&mut bytes).map_err(|why| self.failed(name, &why))?;
        Ok(Some(bytes.into()))
    }

    /// Reads a small object, of which bytes beyond `len_max` are left out.
    pub fn read_small(&self, name: &str, len_max: u64) -> Result<Option<Vec<u8>>, Error> {
        let Some((download, _)) = self.read(name)? else { return Ok(None) };
        let mut bytes = Vec::new();
        download
            .input
            .take(len_max)
            .read_to_end(&mut bytes)
            .map_err(|why| self.failed(name, &why))?;
        Ok(Some(bytes))
    }

    fn download(
        &self,
        name: &str,
        range: Option<Range<u64>>,
    ) -> Result<Option<(Download, u64)>, Error> {
        let opened = match &self.backend {
            Backend::Folder(folder) => folder.read(name, range.map_or(0, |range| range.start)),
            Backend::Bucket(bucket) => bucket.read(name, range),
        };
        let opened = opened.map_err(|why| match why.kind() {
            io::ErrorKind::UnexpectedEof => Error::Short(self.path(name)),
            _ => self.failed(name, &why),
        })?;
        Ok(opened.map(|(input, len)| (Download { path: self.path(name), input }, len)))
    }

    /// Stores a small object. It fails if the name is taken, so two writers cannot overwrite each other.
    pub fn create(&self, name: &str, bytes: Vec<u8>) -> Result<(), Error> {
        let created = match &self.backend {
            Backend::Folder(folder) => folder.write(name, false, |file| file.write_all(&bytes)),
            Backend::Bucket(bucket) => bucket.create(name, &bytes.into()),
        };
        created.map_err(|why| match why.kind() {
            io::ErrorKind::AlreadyExists => Error::Taken(self.path(name)),
            _ => self.failed(name, &why),
        })
    }

    /// Whether [`Self::create`] keeps two writers apart here. It tries to create an existing small object again, with the same
    /// bytes, because some stores ignore the condition without an error.
    pub fn creates_exclusively(&self, existing: &str) -> Result<bool, Error> {
        let Backend::Bucket(bucket) = &self.backend else { return Ok(true) };
        let Some(bytes) = self.read_small(existing, u64::MAX)? else { return Ok(false) };
        bucket
            .refuses_to_replace(existing, &bytes.into())
            .map_err(|why| self.failed(existing, &why))
    }

    /// A lease on a bucket's location, which is yet to be taken. `None` for a folder, which can be locked.
    pub fn lease(&self) -> Option<Lease> {
        let Backend::Bucket(bucket) = &self.backend else { return None };
        let backend = Backend::Bucket(Arc::clone(bucket));
        Some(Lease::new(Self { location: self.location.clone(), backend }))
    }

    /// Stores or replaces an object of any length, with what `fill` writes.
    pub fn write(
        &self,
        name: &str,
        fill: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), Error> {
        let written = match &self.backend {
            Backend::Folder(folder) => folder.write(name, true, fill),
            Backend::Bucket(bucket) => bucket.write(name, fill),
        };
        written.map_err(|why| self.failed(name, &why))
    }

    /// When and by which rule the store will delete an object, in its own words. This needs no permission beyond reading the
    /// object. `None` if the store announces nothing, or the object is missing.
    pub fn expiry(&self, name: &str) -> Result<Option<String>, Error> {
        match &self.backend {
            Backend::Folder(_) => Ok(None),
            Backend::Bucket(bucket) => bucket.expiry(name).map_err(|why| self.failed(name, &why)),
        }
    }

    /// Deletes objects. One that is missing is no error.
    pub fn delete(&self, names: Vec<String>) -> Result<(), Error> {
        let deleted = match &self.backend {
            Backend::Folder(folder) => names.into_iter().try_for_each(|name| folder.delete(&name)),
            Backend::Bucket(bucket) => bucket.delete(&names),
        };
        deleted.map_err(|why| self.failed("", &why))
    }

    fn path(&self, name: &str) -> String {
        format!("{}/{name}", self.location)
    }

    fn failed(&self, name: &str, why: &io::Error) -> Error {
        Error::Failed(format!("{}: {why}", self.path(name)))
    }
}

impl Read for Download {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let failed = |why| io::Error::other(Error::Failed(format!("{}: {why}", self.path)));
        self.input.read(into).map_err(failed)
    }
}
