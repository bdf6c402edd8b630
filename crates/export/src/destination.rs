//! The files of an export, and their names.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::fs::{self, File, TryLockError};
use std::io::Read as _;
use std::path::Path;
use std::time::Duration;

use ledger::ValueDate;
use objects::{Lease, Location, Objects};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::tables::{self, Table};
use crate::{Error, Format, format};

/// How long a bucket may be silent or failing in one call.
pub(crate) const PATIENCE: Duration = Duration::from_secs(60);

/// Says whose export this is. `objects` also tells a folder from an empty mount point by it.
const MARK: &str = "store";
pub(crate) const PROGRESS: &str = "_progress";

/// A file of one shard. They sort by date.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FileId {
    pub(crate) date: u16,
    pub(crate) part: u32,
    pub(crate) table: &'static str,
}

/// A shard's files with their sizes.
pub(crate) type Files = BTreeMap<FileId, u64>;

pub(crate) struct Destination {
    objects: Objects,
    format: Format,
    /// A folder has a lock, and a bucket a lease.
    _lock: Option<File>,
    lease: Option<Lease>,
}

impl Destination {
    pub(crate) fn open(location: &Location, format: Format) -> Result<Self, Error> {
        let lock = match location {
            Location::Folder(folder) => Some(lock(folder)?),
            Location::Bucket { .. } => None,
        };
        let objects = Objects::open(location, PATIENCE)?;
        Ok(Self { lease: objects.lease(), objects, format, _lock: lock })
    }

    pub(crate) fn take_lease(&self) -> Result<(), Error> {
        Ok(self.lease.as_ref().map_or(Ok(()), Lease::take)?)
    }

    /// The store, for a change.
    fn leased(&self) -> Result<&Objects, Error> {
        self.lease.as_ref().map_or(Ok(()), Lease::check)?;
        Ok(&self.objects)
    }

    pub(crate) fn unusable(&self, why: impl Display) -> Error {
        Error::Unusable(format!("{} {why}", self.objects.location()))
    }

    /// Marks a new location, or checks that it holds the same export.
    pub(crate) fn claim(&self, tenant: u32, shards: u16) -> Result<(), Error> {
        let format = self.format.extension();
        let own = format!("paycore-export/1 format={format} tenant={tenant} shards={shards}");
        if self.read(MARK)?.is_none() {
            for table in tables::NAMES {
                if !self.objects.list(table, "")?.is_empty() {
                    return Err(self.unusable(format!(
                        "has other files in {table}/; choose another location"
                    )));
                }
            }
            self.create(MARK, own.clone().into_bytes())?;
        }
        let found = self.read(MARK)?.unwrap_or_default();
        if found == own.as_bytes() {
            return Ok(());
        }
        let found: String = String::from_utf8_lossy(&found).chars().take(80).collect();
        Err(self.unusable(format!("holds {found:?}, and this is {own:?}; choose another location")))
    }

    /// Each shard's files. Deletes the temporary files that a killed exporter has left.
    pub(crate) fn list(&self) -> Result<BTreeMap<u16, Files>, Error> {
        let (mut shards, mut temporary) = (BTreeMap::<u16, Files>::new(), Vec::new());
        for folder in tables::NAMES.into_iter().chain([PROGRESS]) {
            for (name, bytes) in self.objects.list(folder, "")? {
                if let Some((shard, file)) = self.parse(folder, &name) {
                    shards.entry(shard).or_default().insert(file, bytes);
                } else if name.rsplit('/').next().is_some_and(|it| it.starts_with(".tmp")) {
                    temporary.push(name);
                }
            }
        }
        self.objects.delete(temporary)?;
        Ok(shards)
    }

    fn name(&self, shard: u16, FileId { date, part, table }: FileId) -> String {
        let (day, extension) = (format::date(date), self.format.extension());
        format!("{table}/day={day}/{shard:04}-{part:05}.{extension}")
    }

    fn parse(&self, table: &'static str, name: &str) -> Option<(u16, FileId)> {
        let (day, file) = name.split_once("/day=")?.1.split_once('/')?;
        let (shard, part) = file.split_once('.')?.0.split_once('-')?;
        let (shard, date) = (shard.parse().ok()?, day.parse::<ValueDate>().ok()?.days());
        let file = FileId { date, part: part.parse().ok()?, table };
        (self.name(shard, file) == name).then_some((shard, file))
    }

    /// Replaces a file in one step, and returns its size.
    pub(crate) fn write<R>(
        &self,
        shard: u16,
        file: FileId,
        table: &Table<R>,
        rows: &[&R],
    ) -> Result<u64, Error> {
        let name = self.name(shard, file);
        let bytes = self.format.encode(table.columns, rows).map_err(|why| failed(&name, why))?;
        self.leased()?.write(&name, |to| to.write_all(&bytes))?;
        Ok(bytes.len() as u64)
    }

    pub(crate) fn delete(&self, shard: u16, files: &Files) -> Result<(), Error> {
        Ok(self.leased()?.delete(files.keys().map(|file| self.name(shard, *file)).collect())?)
    }

    /// Copies a file to `_lost/LABEL`. An earlier copy stays, since the file may have been replaced since.
    pub(crate) fn set_aside(
        &self,
        shard: u16,
        file: FileId,
        label: impl Display,
    ) -> Result<(), Error> {
        let name = self.name(shard, file);
        let Some(bytes) = self.read(&name)? else { return Ok(()) };
        self.create(&format!("_lost/{label}/{name}"), bytes)
    }

    pub(crate) fn load<T: DeserializeOwned + Default>(&self, shard: u16) -> Result<T, Error> {
        let name = progress_name(shard);
        let Some(bytes) = self.read(&name)? else { return Ok(T::default()) };
        serde_json::from_slice(&bytes).map_err(|why| {
            self.unusable(format!(
                "has a damaged {name}: {why}; delete it to export that shard again"
            ))
        })
    }

    pub(crate) fn save(&self, shard: u16, progress: &impl Serialize) -> Result<(), Error> {
        let name = progress_name(shard);
        Ok(self.leased()?.write(&name, |to| to.write_all(&serde_json::to_vec(progress)?))?)
    }

    fn create(&self, name: &str, bytes: Vec<u8>) -> Result<(), Error> {
        match self.objects.create(name, bytes) {
            Ok(()) | Err(objects::Error::Taken(_)) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    fn read(&self, name: &str) -> Result<Option<Vec<u8>>, Error> {
        let Some((mut download, _)) = self.objects.read(name)? else { return Ok(None) };
        let mut bytes = Vec::new();
        download.read_to_end(&mut bytes).map_err(|why| objects::Error::Failed(why.to_string()))?;
        Ok(Some(bytes))
    }
}

fn progress_name(shard: u16) -> String {
    format!("{PROGRESS}/{shard:04}.json")
}

/// The lock ends with the process, however that ends.
fn lock(folder: &Path) -> Result<File, Error> {
    let name = folder.display();
    let file = fs::create_dir_all(folder).and_then(|()| File::create(folder.join("_lock")));
    let file = file.map_err(|why| failed(&name, why))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::Error(why)) => Err(failed(name, why)),
        Err(TryLockError::WouldBlock) => Err(Error::Unusable(format!(
            "another export is writing to {name}; wait for it, or stop it"
        ))),
    }
}

fn failed(name: impl Display, why: impl Display) -> Error {
    objects::Error::Failed(format!("{name}: {why}")).into()
}
