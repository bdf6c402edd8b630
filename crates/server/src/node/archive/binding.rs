//! Binds a node to one archive.
//!
//! An archive has a *marker* with a random id. A node remembers the marker that it has seen, in its
//! data directory, and writes only to a store that has the same one. So a bare mount point or
//! another cluster's bucket gets nothing, and a copy of the archive is the archive.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, Once, PoisonError};

use serde::{Deserialize, Serialize};

use super::Client;

pub(super) const MARKER: &str = "store";

/// Every archive of feature level 4 has this marker. Its id is added in [`ADDED_ID`], since no object
/// is ever overwritten.
const NO_ID: &str = "paycore archive\n";
const ADDED_ID: &str = "store.id";

/// The file in the data directory.
const RECORD: &str = "archive.json";

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Record {
    location: String,
    marker: String,
}

pub(super) struct Binding {
    client: Arc<Client>,
    data: PathBuf,
    record: Mutex<Option<Record>>,
    shared: Once,
}

impl Binding {
    /// A record that cannot be read is made again, as on a new node.
    pub(super) fn open(client: Arc<Client>, data: &Path) -> Self {
        let bytes = std::fs::read(data.join(RECORD)).unwrap_or_default();
        let record = Mutex::new(serde_json::from_slice(&bytes).ok());
        Self { client, data: data.to_owned(), record, shared: Once::new() }
    }

    pub(super) fn check(&self) -> io::Result<()> {
        let record = self.record().clone().ok_or(io::ErrorKind::ResourceBusy)?;
        match self.marker()? {
            Some(marker) if marker == record.marker => self.client.check_kept(MARKER),
            found => Err(self.not_ours(found.is_some())),
        }
    }

    /// `known` has some of the cluster's objects. A store that has one is the cluster's archive,
    /// whatever has become of its marker.
    pub(super) fn bind(&self, known: &[String]) -> io::Result<()> {
        let objects = self.client.objects()?;
        self.shared
            .call_once(|| objects.share_existing(|it| it == MARKER || it.starts_with("shard-")));
        let (record, found) = (self.record().clone(), self.marker()?);
        let location = self.client.location.to_string();
        let is_ours = match (&record, &found) {
            // A continuous backup has an object of the same name.
            (_, Some(found)) if !found.starts_with(NO_ID.trim_end()) => false,
            (Some(record), Some(found)) => record.marker == *found || known.is_empty(),
            (None, Some(_)) => true,
            // Until there is history in it, the operator may choose another place.
            (Some(record), None) => known.is_empty() && record.location != location,
            (None, None) => known.is_empty(),
        };
        if !is_ours && !self.has_any(known)? {
            return Err(self.not_ours(found.is_some()));
        }
        let marker = match found {
            Some(marker) if marker != NO_ID => marker,
            found => {
                let name = if found.is_some() { ADDED_ID } else { MARKER };
                self.create_marker(name, record.as_ref().filter(|_| !known.is_empty()))?
            }
        };
        let new = Record { location, marker };
        if record.as_ref() != Some(&new) {
            self.store(&new)?;
            *self.record() = Some(new);
        }
        // A rule may have been added since the last object was written.
        self.client.check_kept(MARKER)?;
        known.first().map_or(Ok(()), |name| self.client.check_kept(name))
    }

    fn has_any(&self, names: &[String]) -> io::Result<bool> {
        for name in names {
            if self.client.objects()?.read(name)?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the marker that is then there, which may be another node's.
    fn create_marker(&self, name: &str, lost: Option<&Record>) -> io::Result<String> {
        let new = || format!("paycore archive {}\n", uuid::Uuid::now_v7());
        let marker = lost.map_or_else(new, |record| record.marker.clone());
        match self.client.objects()?.create(name, marker.into_bytes()) {
            Ok(()) | Err(objects::Error::Taken(_)) => {}
            Err(why) => return Err(why.into()),
        }
        self.marker()?.ok_or_else(|| self.not_ours(false))
    }

    fn marker(&self) -> io::Result<Option<String>> {
        let mut marker = self.client.note(MARKER)?;
        if marker.as_deref() == Some(NO_ID.as_bytes()) {
            marker = self.client.note(ADDED_ID)?.or(marker);
        }
        Ok(marker.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
    }

    fn store(&self, record: &Record) -> io::Result<()> {
        let new = self.data.join(format!("{RECORD}.new"));
        let mut file = std::fs::File::create(&new)?;
        file.write_all(&serde_json::to_vec(record)?)?;
        file.sync_all()?;
        std::fs::rename(new, self.data.join(RECORD))?;
        std::fs::File::open(&self.data)?.sync_all()
    }

    fn not_ours(&self, has_marker: bool) -> io::Error {
        let location = &self.client.location;
        io::Error::other(if has_marker {
            format!(
                "{location} is another archive than this cluster's, or a backup; check `archive.location`"
            )
        } else {
            format!("{location} lacks the marker `{MARKER}`; is it mounted, and copied whole?")
        })
    }

    fn record(&self) -> MutexGuard<'_, Option<Record>> {
        self.record.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
