//! The topology's archive, as a store whose calls always end in time.
//!
//! A read of a network folder can hang beyond any timeout. So each read runs on another thread,
//! which its caller may abandon, and the number of those threads is bounded.

mod binding;
mod reads;

use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, OnceLock, mpsc};
use std::time::Duration;

use app::config::Topology;
use app::exit::Failure;
use consensus::{ArchiveOptions, Fill, Keep, ObjectStore};
use objects::{Location, Objects};
use tokio::sync::Semaphore;

use binding::Binding;
use reads::Reads;

/// How long an upload or a download may get no answer.
const TRANSFER_PATIENCE: Duration = Duration::from_secs(15);

/// For one piece of a download: 4 MiB at 1 Mbit/s.
const DOWNLOAD_TIME_MAX: Duration = Duration::from_secs(35);

/// Downloads at once, including abandoned ones.
const DOWNLOADS_MAX: usize = 128;

/// A note has an object's description, or a reason from the audit log.
const NOTE_BYTES_MAX: u64 = 64 << 10;

pub(super) fn options(topology: &Topology, data: &Path) -> Result<Option<ArchiveOptions>, Failure> {
    let (Some(spec), Some(location)) = (&topology.archive, topology.archive_location()) else {
        return Ok(None);
    };
    let unusable =
        |why: &dyn std::fmt::Display| Failure::config(format!("`archive.location`: {why}"));
    let location = Location::parse(&location).map_err(|why| unusable(&why))?;
    let [reads, transfers] = [reads::PATIENCE, TRANSFER_PATIENCE].map(|patience| {
        Arc::new(Client { location: location.clone(), patience, objects: OnceLock::new() })
    });
    // Missing credentials are a mistake of configuration. A folder may just be away.
    if matches!(location, Location::Bucket { .. }) {
        reads.objects().map_err(|why| unusable(&why))?;
    }
    let store = Archive {
        reads: Reads::new(reads),
        binding: Arc::new(Binding::open(Arc::clone(&transfers), data)),
        transfers,
        downloads: Arc::new(Semaphore::new(DOWNLOADS_MAX)),
    };
    Ok(Some(ArchiveOptions { store: Arc::new(store), after_ms: spec.after_ms() }))
}

struct Archive {
    reads: Arc<Reads>,
    transfers: Arc<Client>,
    binding: Arc<Binding>,
    downloads: Arc<Semaphore>,
}

impl std::fmt::Debug for Archive {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Archive").field(&self.transfers.location).finish()
    }
}

struct Client {
    location: Location,
    patience: Duration,
    objects: OnceLock<Objects>,
}

impl Client {
    fn objects(&self) -> io::Result<&Objects> {
        if let Some(objects) = self.objects.get() {
            return Ok(objects);
        }
        let objects = Objects::open(&self.location, self.patience)?.shared();
        Ok(self.objects.get_or_init(|| objects))
    }

    fn read(&self, name: &str, range: Range<u64>) -> io::Result<Vec<u8>> {
        let missing =
            || io::Error::new(io::ErrorKind::NotFound, format!("not in {}", self.location));
        self.objects()?.read_range(name, range)?.map(Vec::from).ok_or_else(missing)
    }

    fn note(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        Ok(self.objects()?.read_small(name, NOTE_BYTES_MAX)?)
    }

    /// Fails if the store will delete an object, which may be the only copy of its records.
    fn check_kept(&self, name: &str) -> io::Result<()> {
        let Some(expiry) = self.objects()?.expiry(name)? else { return Ok(()) };
        let location = &self.location;
        Err(io::Error::other(format!(
            "a lifecycle rule will delete {location}/{name} ({expiry}); remove that rule from the bucket"
        )))
    }

    fn no_answer(&self, within: Duration) -> io::Error {
        io::Error::other(format!("{} gave no answer in {within:?}", self.location))
    }
}

impl Archive {
    fn in_time<T: Send + 'static>(
        &self,
        call: impl FnOnce() -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let busy = |_| io::Error::other(format!("{DOWNLOADS_MAX} downloads are waiting already"));
        let turn = Arc::clone(&self.downloads).try_acquire_owned().map_err(busy)?;
        let (done, result) = mpsc::channel();
        let thread = std::thread::Builder::new().name("archive".to_owned());
        thread.spawn(move || drop((done.send(call()), turn)))?;
        let late = |_| self.transfers.no_answer(DOWNLOAD_TIME_MAX);
        result.recv_timeout(DOWNLOAD_TIME_MAX).map_err(late)?
    }
}

impl ObjectStore for Archive {
    fn read(&self, name: &str, range: Range<u64>) -> io::Result<Vec<u8>> {
        self.reads.read(name, range)
    }

    fn read_ahead(&self, name: &str, range: Range<u64>, keep: Keep) {
        self.reads.read_ahead(name, range, keep);
    }

    fn is_awaited(&self) -> bool {
        self.reads.is_awaited()
    }

    fn download(&self, name: &str, range: Range<u64>) -> io::Result<Vec<u8>> {
        let (client, name) = (Arc::clone(&self.transfers), name.to_owned());
        self.in_time(move || client.read(&name, range))
    }

    fn note(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        let (client, name) = (Arc::clone(&self.transfers), name.to_owned());
        self.in_time(move || client.note(&name))
    }

    fn write(&self, name: &str, fill: &mut Fill<'_>) -> io::Result<()> {
        self.transfers.objects()?.write(name, fill)?;
        // A rule for large objects, or for one folder, does not show on the marker.
        self.transfers.check_kept(name)
    }

    fn prepare(&self) -> io::Result<()> {
        let binding = Arc::clone(&self.binding);
        self.in_time(move || binding.check())
    }

    fn bind(&self, known: &[String]) -> io::Result<()> {
        let (binding, known) = (Arc::clone(&self.binding), known.to_vec());
        self.in_time(move || binding.bind(&known))
    }

    fn location(&self) -> Option<String> {
        Some(self.transfers.location.to_string())
    }
}
