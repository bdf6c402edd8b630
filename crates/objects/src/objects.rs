//! Named objects in a folder or a bucket. All calls block.

use std::fmt;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf as _, Bytes};
use futures::stream::{BoxStream, StreamExt as _, TryStreamExt as _};
use object_store::aws::AmazonS3Builder;
use object_store::buffered::BufWriter;
use object_store::local::LocalFileSystem;
use object_store::path::Path as Key;
use object_store::prefix::PrefixStore;
use object_store::{ObjectStore, ObjectStoreExt as _, PutMode, RetryConfig};
use tokio::io::AsyncWriteExt as _;

use crate::driver::Driver;
use crate::{Error, Location};

/// One of these variables must be set. Otherwise the library would silently query the machine's
/// metadata service for credentials.
const CREDENTIALS: [&str; 5] = [
    "AWS_ACCESS_KEY_ID",
    "AWS_WEB_IDENTITY_TOKEN_FILE",
    "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
    "AWS_CONTAINER_CREDENTIALS_FULL_URI",
    "AWS_METADATA_ENDPOINT",
];

pub struct Objects {
    location: Location,
    store: Arc<dyn ObjectStore>,
    runtime: Arc<Driver>,
}

impl Objects {
    pub fn open(location: &Location, patience: Duration) -> Result<Self, Error> {
        let unusable = |why: &dyn fmt::Display| Error::Config(format!("{location}: {why}"));
        let store: Arc<dyn ObjectStore> = match location {
            Location::Folder(dir) => {
                fs::metadata(dir).map_err(|why| Error::Failed(format!("{location}: {why}")))?;
                let store = LocalFileSystem::new_with_prefix(dir).map_err(|why| unusable(&why))?;
                Arc::new(store.with_automatic_cleanup(true))
            }
            Location::Bucket { bucket, prefix } => {
                if !CREDENTIALS.iter().any(|name| std::env::var_os(name).is_some()) {
                    return Err(unusable(
                        &"no credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
                    ));
                }
                let retry = RetryConfig {
                    retry_timeout: patience,
                    max_retries: 4,
                    ..RetryConfig::default()
                };
                let store =
                    AmazonS3Builder::from_env().with_bucket_name(bucket).with_retry(retry).build();
                Arc::new(PrefixStore::new(store.map_err(|why| unusable(&why))?, prefix.as_str()))
            }
        };
        let runtime = Arc::new(Driver::start().map_err(|why| unusable(&why))?);
        Ok(Self { location: location.clone(), store, runtime })
    }

    pub const fn location(&self) -> &Location {
        &self.location
    }

    fn failed(&self, name: &str, why: impl fmt::Display) -> Error {
        Error::Failed(format!("{}/{name}: {why}", self.location))
    }

    fn taken(&self, name: &str) -> Error {
        Error::Taken(format!("{}/{name}", self.location))
    }

    /// Reads a part of an object, or `None` if the object is missing.
    pub fn read_range(&self, name: &str, range: Range<u64>) -> Result<Option<Bytes>, Error> {
        match self.runtime.block_on(self.store.get_range(&name.into(), range)) {
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            read => read.map(Some).map_err(|why| self.failed(name, why)),
        }
    }

    /// The names and lengths of the objects below a prefix and after a name, sorted.
    pub fn list(&self, prefix: &str, after: &str) -> Result<Vec<(String, u64)>, Error> {
        let key = Key::from(prefix);
        let listed = if after.is_empty() {
            self.store.list(Some(&key))
        } else {
            self.store.list_with_offset(Some(&key), &after.into())
        };
        let listed =
            listed.map_ok(|object| (object.location.to_string(), object.size)).try_collect();
        let mut all: Vec<_> =
            self.runtime.block_on(listed).map_err(|why| self.failed(prefix, why))?;
        all.sort_unstable();
        Ok(all)
    }

    /// Opens an object and returns it with its length, or `None` if it is missing.
    pub fn read(&self, name: &str) -> Result<Option<(Download, u64)>, Error> {
        match self.runtime.block_on(self.store.get(&name.into())) {
            Ok(object) => {
                let (len, runtime) = (object.meta.size, Arc::clone(&self.runtime));
                Ok(Some((
                    Download { pieces: object.into_stream(), piece: Bytes::new(), runtime },
                    len,
                )))
            }
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            Err(why) => Err(self.failed(name, why)),
        }
    }

    /// Stores a small object durably. It fails if the name is taken, so two writers cannot overwrite each other.
    pub fn create(&self, name: &str, bytes: Vec<u8>) -> Result<(), Error> {
        if let Location::Folder(dir) = &self.location {
            let written = write_file(&dir.join(name), false, |file| file.write_all(&bytes));
            let is_taken = |why: &io::Error| why.kind() == io::ErrorKind::AlreadyExists;
            return written.map_err(|why| {
                if is_taken(&why) { self.taken(name) } else { self.failed(name, why) }
            });
        }
        let key = Key::from(name);
        let put = self.store.put_opts(&key, bytes.into(), PutMode::Create.into());
        match self.runtime.block_on(put) {
            Err(object_store::Error::AlreadyExists { .. }) => Err(self.taken(name)),
            put => put.map(drop).map_err(|why| self.failed(name, why)),
        }
    }

    /// Stores an object of any length durably, with what `fill` writes.
    pub fn write(
        &self,
        name: &str,
        fill: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), Error> {
        let written = match &self.location {
            Location::Folder(dir) => write_file(&dir.join(name), true, fill),
            Location::Bucket { .. } => {
                let parts =
                    BufWriter::new(Arc::clone(&self.store), name.into()).with_max_concurrency(2);
                let mut upload = Upload { parts, runtime: &self.runtime };
                match fill(&mut upload) {
                    Ok(()) => self.runtime.block_on(upload.parts.shutdown()),
                    Err(why) => {
                        let _left_to_the_bucket = self.runtime.block_on(upload.parts.abort());
                        Err(why)
                    }
                }
            }
        };
        written.map_err(|why| self.failed(name, why))
    }

    pub fn delete(&self, names: Vec<String>) -> Result<(), Error> {
        let keys = futures::stream::iter(names.into_iter().map(|name| Ok(Key::from(name))));
        let deleted = self.store.delete_stream(keys.boxed()).try_for_each(|_| async { Ok(()) });
        self.runtime.block_on(deleted).map_err(|why| self.failed("", why))
    }
}

/// The library does not sync local files, and a power cut must not leave a name without its bytes.
fn write_file(
    path: &Path,
    replaces: bool,
    fill: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> io::Result<()> {
    let dir = path.parent().unwrap_or(path);
    let new_dirs = dir.ancestors().take_while(|dir| !dir.exists()).count();
    // Never recreate the store's root folder. If it is missing, a disk may have been unmounted.
    if new_dirs > 0 && dir.ancestors().take(3).all(|above| !above.join("store").exists()) {
        return Err(io::ErrorKind::NotFound.into());
    }
    fs::create_dir_all(dir)?;
    let mut file = tempfile::NamedTempFile::new_in(dir)?;
    fill(&mut file)?;
    file.as_file().sync_all()?;
    if replaces { file.persist(path) } else { file.persist_noclobber(path) }?;
    dir.ancestors().take(new_dirs.saturating_add(1)).try_for_each(|dir| File::open(dir)?.sync_all())
}

pub struct Download {
    pieces: BoxStream<'static, object_store::Result<Bytes>>,
    piece: Bytes,
    runtime: Arc<Driver>,
}

impl Read for Download {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        while self.piece.is_empty() {
            let Some(piece) = self.runtime.block_on(self.pieces.next()) else { break };
            self.piece = piece?;
        }
        (&mut self.piece).reader().read(into)
    }
}

struct Upload<'a> {
    parts: BufWriter,
    runtime: &'a Driver,
}

impl Write for Upload<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.runtime.block_on(self.parts.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
