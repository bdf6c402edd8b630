//! Named objects in a folder or a bucket. All calls block.

use std::fmt;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use app::exit::{Failure, IO};
use bytes::{Buf as _, Bytes};
use futures::stream::{BoxStream, StreamExt as _, TryStreamExt as _};
use object_store::aws::AmazonS3Builder;
use object_store::buffered::BufWriter;
use object_store::local::LocalFileSystem;
use object_store::path::Path as Key;
use object_store::prefix::PrefixStore;
use object_store::{ObjectStore, ObjectStoreExt as _, PutMode, RetryConfig};
use tokio::io::AsyncWriteExt as _;
use tokio::runtime::Runtime;

/// How long a failed request to a bucket is retried.
const RETRY_FOR: Duration = Duration::from_secs(10);

/// One of these variables must be set. Otherwise the library would silently query the machine's
/// metadata service for credentials.
const CREDENTIALS: [&str; 5] = [
    "AWS_ACCESS_KEY_ID",
    "AWS_WEB_IDENTITY_TOKEN_FILE",
    "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
    "AWS_CONTAINER_CREDENTIALS_FULL_URI",
    "AWS_METADATA_ENDPOINT",
];

#[derive(Clone, Debug)]
pub(crate) enum Location {
    Folder(PathBuf),
    Bucket { bucket: String, prefix: String },
}

impl Location {
    /// Reads a path, or `s3://BUCKET/PREFIX`.
    pub(crate) fn of(path: &Path) -> Result<Self, Failure> {
        match path.to_str().and_then(|text| text.split_once("://")) {
            None => Ok(Self::Folder(path.to_owned())),
            Some(("s3", rest)) if !rest.is_empty() && !rest.starts_with('/') => {
                let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
                Ok(Self::Bucket {
                    bucket: bucket.to_owned(),
                    prefix: prefix.trim_matches('/').to_owned(),
                })
            }
            Some(_) => Err(Failure::usage(format!(
                "{}: write a directory, or s3://BUCKET/PREFIX",
                path.display()
            ))),
        }
    }

    /// Whether the location is a continuous backup and not a single backup's folder.
    pub(crate) fn is_store(&self) -> bool {
        match self {
            Self::Folder(dir) => {
                ["store", "bases", "log"].iter().any(|name| dir.join(name).exists())
                    && !dir.join("ROSTER").exists()
            }
            Self::Bucket { .. } => true,
        }
    }
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Folder(dir) => write!(f, "{}", dir.display()),
            Self::Bucket { bucket, prefix } if prefix.is_empty() => write!(f, "s3://{bucket}"),
            Self::Bucket { bucket, prefix } => write!(f, "s3://{bucket}/{prefix}"),
        }
    }
}

pub(super) struct Objects {
    pub(super) location: Location,
    store: Arc<dyn ObjectStore>,
    runtime: Arc<Runtime>,
}

impl Objects {
    pub(super) fn open(location: &Location) -> Result<Self, Failure> {
        let unusable = |why: &dyn fmt::Display| Failure::config(format!("{location}: {why}"));
        let store: Arc<dyn ObjectStore> = match location {
            Location::Folder(dir) => {
                fs::metadata(dir).map_err(|why| Failure::io(dir.display(), &why))?;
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
                    retry_timeout: RETRY_FOR,
                    max_retries: 4,
                    ..RetryConfig::default()
                };
                let store =
                    AmazonS3Builder::from_env().with_bucket_name(bucket).with_retry(retry).build();
                Arc::new(PrefixStore::new(store.map_err(|why| unusable(&why))?, prefix.as_str()))
            }
        };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = Arc::new(runtime.map_err(|why| Failure::io("cannot start a runtime", &why))?);
        Ok(Self { location: location.clone(), store, runtime })
    }

    pub(super) fn failed(&self, name: &str, why: impl fmt::Display) -> Failure {
        Failure::new(IO, format!("{}/{name}: {why}", self.location))
    }

    pub(super) fn damaged(&self, name: &str, why: impl fmt::Display) -> Failure {
        Failure::coded("BACKUP_DAMAGED", format!("{}/{name}: {why}", self.location)).with_hint(
            "an earlier --until may not need it; if it is the last object in log/, you can delete it",
        )
    }

    fn taken(&self, name: &str) -> Failure {
        self.failed(name, "it exists already; is another process writing this backup?")
    }

    /// The names and lengths of the objects below a prefix and after a name, sorted.
    pub(super) fn list(&self, prefix: &str, after: &str) -> Result<Vec<(String, u64)>, Failure> {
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
    pub(super) fn read(&self, name: &str) -> Result<Option<(Download, u64)>, Failure> {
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
    pub(super) fn create(&self, name: &str, bytes: Vec<u8>) -> Result<(), Failure> {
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
    pub(super) fn write(
        &self,
        name: &str,
        fill: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), Failure> {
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

    pub(super) fn delete(&self, names: Vec<String>) -> Result<(), Failure> {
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

pub(super) struct Download {
    pieces: BoxStream<'static, object_store::Result<Bytes>>,
    piece: Bytes,
    runtime: Arc<Runtime>,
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
    runtime: &'a Runtime,
}

impl Write for Upload<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.runtime.block_on(self.parts.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
