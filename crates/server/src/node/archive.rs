//! The topology's archive, as a store whose reads always end in time.
//!
//! A read of a network folder can hang beyond any timeout. So each read runs on a thread of its
//! own, which its caller may abandon, and the number of those threads is bounded.

use std::io;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, mpsc};
use std::time::{Duration, Instant};

use app::config::Topology;
use app::exit::Failure;
use consensus::{ArchiveOptions, Fill, ObjectStore};
use objects::{Location, Objects};
use tokio::sync::Semaphore;

/// Below a gateway's two seconds for one attempt, so that the caller learns the cause.
const READ_TIME_MAX: Duration = Duration::from_millis(1_500);

/// A store counts as silent once a read has failed after this long.
const SILENCE_MIN: Duration = Duration::from_millis(500);

/// The wait for a silent store, until a read succeeds. A batch waits for the reads of its
/// reversals, so a silent store must fail them at once.
const SILENT_READ_TIME_MAX: Duration = Duration::from_millis(20);

/// The store gives up an attempt after half of its patience.
const READ_PATIENCE: Duration = READ_TIME_MAX.saturating_mul(2);

/// How long an upload or a download may get no answer.
const TRANSFER_PATIENCE: Duration = Duration::from_secs(15);

/// For one piece of a download: 4 MiB at 1 Mbit/s.
const DOWNLOAD_TIME_MAX: Duration = Duration::from_secs(35);

/// Each read blocks a thread of the pool that apply uses too, which has 512.
const READS_MAX: usize = 64;

/// A folder without this object may be a mount point without its disk, and gets no other.
const MARKER: &str = "store";

pub(super) fn options(topology: &Topology) -> Result<Option<ArchiveOptions>, Failure> {
    let Some(spec) = &topology.archive else { return Ok(None) };
    let unusable =
        |why: &dyn std::fmt::Display| Failure::config(format!("`archive.location`: {why}"));
    let location = match Location::parse(&spec.location).map_err(|why| unusable(&why))? {
        Location::Folder(folder) => Location::Folder(topology.directory().join(folder)),
        bucket @ Location::Bucket { .. } => bucket,
    };
    let [reads, transfers] = [READ_PATIENCE, TRANSFER_PATIENCE].map(|patience| {
        let threads = Arc::new(Semaphore::new(READS_MAX));
        Arc::new(Client {
            location: location.clone(),
            patience,
            objects: OnceLock::new(),
            threads,
            is_silent: false.into(),
        })
    });
    // Missing credentials are a mistake of configuration. A folder may just be away.
    if matches!(location, Location::Bucket { .. }) {
        reads.objects().map_err(|why| unusable(&why))?;
    }
    Ok(Some(ArchiveOptions {
        store: Arc::new(Archive { reads, transfers }),
        after_ms: spec.after_ms(),
    }))
}

struct Archive {
    reads: Arc<Client>,
    transfers: Arc<Client>,
}

impl std::fmt::Debug for Archive {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Archive").field(&self.reads.location).finish()
    }
}

struct Client {
    location: Location,
    patience: Duration,
    objects: OnceLock<Objects>,
    threads: Arc<Semaphore>,
    is_silent: AtomicBool,
}

impl Client {
    fn objects(&self) -> io::Result<&Objects> {
        if let Some(objects) = self.objects.get() {
            return Ok(objects);
        }
        let objects = Objects::open(&self.location, self.patience).map_err(io::Error::other)?;
        Ok(self.objects.get_or_init(|| objects))
    }

    fn read(
        self: &Arc<Self>,
        name: &str,
        range: Range<u64>,
        within: Duration,
    ) -> io::Result<Vec<u8>> {
        let begun = Instant::now();
        let busy = |_| io::Error::other(format!("{READS_MAX} reads are waiting for it already"));
        let thread = Arc::clone(&self.threads).try_acquire_owned().map_err(busy)?;
        let ((done, result), client, name) = (mpsc::channel(), Arc::clone(self), name.to_owned());
        std::thread::Builder::new().name("archive".to_owned()).spawn(move || {
            let read =
                |objects: &Objects| objects.read_range(&name, range).map_err(io::Error::other);
            let (begun, read) = (Instant::now(), client.objects().and_then(read));
            if read.is_ok() && begun.elapsed() < READ_TIME_MAX {
                client.is_silent.store(false, Ordering::Relaxed);
            }
            drop((done.send(read), thread));
        })?;
        let late = |_| io::Error::other(format!("{} gave no answer in {within:?}", self.location));
        let read = result.recv_timeout(within).map_err(late).flatten();
        if read.is_err() && begun.elapsed() > SILENCE_MIN {
            self.is_silent.store(true, Ordering::Relaxed);
        }
        let bytes = read?;
        let missing =
            || io::Error::new(io::ErrorKind::NotFound, format!("not in {}", self.location));
        bytes.map(Vec::from).ok_or_else(missing)
    }
}

impl ObjectStore for Archive {
    fn read(&self, name: &str, range: Range<u64>) -> io::Result<Vec<u8>> {
        let is_silent = self.reads.is_silent.load(Ordering::Relaxed);
        self.reads.read(name, range, if is_silent { SILENT_READ_TIME_MAX } else { READ_TIME_MAX })
    }

    fn download(&self, name: &str, range: Range<u64>) -> io::Result<Vec<u8>> {
        self.transfers.read(name, range, DOWNLOAD_TIME_MAX)
    }

    fn write(&self, name: &str, fill: &mut Fill<'_>) -> io::Result<()> {
        self.transfers.objects()?.write(name, fill).map_err(io::Error::other)
    }

    fn prepare(&self) -> io::Result<()> {
        match self.transfers.objects()?.create(MARKER, b"paycore archive\n".to_vec()) {
            Ok(()) | Err(objects::Error::Taken(_)) => Ok(()),
            Err(why) => Err(io::Error::other(why)),
        }
    }
}
