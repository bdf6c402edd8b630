//! The node's log writer. It takes the queued requests of all groups, writes and syncs them once,
//! and calls their callbacks.
//!
//! Requests for the next frame accumulate while the disk is busy, so the batch size grows with the
//! load. There is no timer: an idle writer writes a request at once.
//!
//! **Invariant:** votes and entries are written in the order of submission, and each callback runs
//! only after the sync. After a failure, every request gets the error and nothing is written.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU32, AtomicU64, Ordering},
    },
    thread::JoinHandle,
    time::{Duration, Instant},
};

use bytes::Bytes;

use super::{
    disk::Disk,
    entry_cache::Change,
    error::LogError,
    failure::{Failure, Watcher},
    group_log::GroupLog,
    index::Index,
    queue::{Done, Queue, Request},
    wal::Wal,
};

/// A frame is closed at this size, and the rest goes into the next. A larger sync is no cheaper per
/// byte, and would delay the earliest requests.
const FRAME_BYTES_AIM: u64 = 8 << 20;

/// The default soft bound of the queue: a quarter of a second at 250 MB/s. It is better to refuse
/// clients than to queue for longer.
const QUEUE_BYTES_MAX: u64 = 64 << 20;

pub struct WriterOptions {
    /// The queue's soft bound.
    pub queue_bytes_max: u64,
    /// Called with the duration of each commit, including the sync. Without it the writer reads no
    /// clock.
    pub on_commit: Option<Box<dyn Fn(Duration) + Send>>,
    /// Called after each request, on the submitter's thread. The simulator uses it to schedule a
    /// drain.
    pub on_work: Option<Box<dyn Fn() + Send + Sync>>,
}

impl Default for WriterOptions {
    fn default() -> Self {
        Self { queue_bytes_max: QUEUE_BYTES_MAX, on_commit: None, on_work: None }
    }
}

pub struct LogWriter;

impl LogWriter {
    /// Moves the log to its own thread, with a second thread for preparing and removing segments.
    ///
    /// # Panics
    /// If a thread cannot be spawned.
    #[must_use]
    pub fn start<D: Disk>(mut wal: Wal<D>, options: WriterOptions) -> Log {
        if let Err(error) = wal.start_helper() {
            wal.failure().set(error);
        }
        let (log, mut core) = assemble(wal, options);
        let run = move || {
            let alarm =
                Alarm { queue: Arc::clone(&core.queue), failure: Arc::clone(core.wal.failure()) };
            while core.queue.wait() {
                core.turn();
            }
            drop(alarm);
        };
        let thread = std::thread::Builder::new().name("log-writer".into()).spawn(run);
        let thread = thread.expect("a thread can be spawned at startup");
        *log.shared.thread.lock().expect("the thread handle's lock is not poisoned") = Some(thread);
        log
    }

    /// A writer without threads. The owner of the [`InlineWriter`] decides when it writes.
    #[must_use]
    pub fn inline<D: Disk>(wal: Wal<D>, options: WriterOptions) -> (Log, InlineWriter<D>) {
        let (log, core) = assemble(wal, options);
        (log, InlineWriter(core))
    }
}

/// A writer that runs only when [`Self::drain`] is called.
pub struct InlineWriter<D: Disk>(Core<D>);

impl<D: Disk> InlineWriter<D> {
    #[must_use]
    pub fn has_work(&self) -> bool {
        self.0.queue.has_work()
    }

    /// Writes all queued requests, and calls their callbacks. Requests that the callbacks submit
    /// wait for the next call.
    pub fn drain(&mut self) {
        self.0.turn();
    }
}

/// A node's log, for all its groups. Cheap to clone. When the last clone and the last [`GroupLog`]
/// are dropped, queued requests are written and the threads end.
#[derive(Clone)]
pub struct Log {
    pub(crate) shared: Arc<Shared>,
}

pub(crate) struct Shared {
    pub(crate) index: Arc<Index>,
    pub(crate) queue: Arc<Queue>,
    pub(crate) failure: Arc<Failure>,
    pub(crate) salt: u64,
    removed: Arc<AtomicU32>,
    written: Arc<Written>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

#[derive(Default)]
struct Written {
    frames: AtomicU64,
    bytes: AtomicU64,
}

impl Log {
    #[must_use]
    pub fn group(&self, group: u32) -> GroupLog {
        GroupLog::new(self.clone(), group, self.shared.index.entry_cache(group))
    }

    /// All groups that are in the log, or that were accessed since it was opened.
    #[must_use]
    pub fn groups(&self) -> Vec<u32> {
        self.shared.index.groups()
    }

    /// The failure that has stopped the log.
    #[must_use]
    pub fn failed(&self) -> Option<LogError> {
        self.shared.failure.get().cloned()
    }

    /// Calls `watcher` once when the log fails, or at once if it already has. The node must then
    /// stop.
    pub fn on_failure(&self, watcher: Watcher) {
        self.shared.failure.watch(watcher);
    }

    /// Bytes of requests that are not durable yet.
    #[must_use]
    pub fn queued_bytes(&self) -> u64 {
        self.shared.queue.bytes()
    }

    /// Calls `call` when the queue is within its bound, which may be at once. Requests never block
    /// or fail for lack of room, so that no async thread is blocked. Callers apply backpressure by
    /// waiting for this first.
    pub fn when_room(&self, call: Box<dyn FnOnce() + Send>) {
        self.shared.queue.when_room(call);
    }

    #[must_use]
    pub fn synced_frames(&self) -> u64 {
        self.shared.written.frames.load(Ordering::Relaxed)
    }

    /// The size of the frames synced since the log was opened.
    #[must_use]
    pub fn bytes_total(&self) -> u64 {
        self.shared.written.bytes.load(Ordering::Relaxed)
    }

    /// For each group, how many bytes of log it keeps from being removed. The largest is the group
    /// that needs a checkpoint.
    #[must_use]
    pub fn bytes_held(&self) -> BTreeMap<u32, u64> {
        let index = &self.shared.index;
        index
            .groups()
            .into_iter()
            .map(|group| (group, index.bytes_held(&index.entry_cache(group))))
            .collect()
    }

    /// Starts a new segment. When `done` is called, all earlier requests are in older segments, which
    /// are removed once their entries are purged.
    pub fn rotate(&self, done: Done) {
        let request = Request::new(0, Some(Change::Rotate), done);
        if let Err((done, misuse)) = self.shared.queue.push(request) {
            done(Err(misuse.into()));
        }
    }

    /// The number of the segment that is being written.
    #[must_use]
    pub fn active_segment(&self) -> u32 {
        self.shared.index.active_segment()
    }

    /// Whether all files before a segment are durably removed. That segment must have been started
    /// since the log was opened.
    #[must_use]
    pub fn has_removed_before(&self, segment: u32) -> bool {
        self.shared.removed.load(Ordering::Acquire).saturating_add(1) >= segment
    }

    /// Refuses further requests, writes the queued ones, and ends the threads. With an
    /// [`InlineWriter`], the next drain writes them.
    pub fn close(&self) {
        self.shared.close();
    }
}

impl Shared {
    fn close(&self) {
        self.queue.close();
        let thread = self.thread.lock().expect("the thread handle's lock is not poisoned").take();
        // The last handle may be dropped by a callback, on the writer's own thread, which ends
        // right after.
        if let Some(thread) =
            thread.filter(|thread| thread.thread().id() != std::thread::current().id())
        {
            // A panic there is already recorded as the log's failure.
            let _ = thread.join();
        }
    }
}

impl Drop for Shared {
    fn drop(&mut self) {
        self.close();
    }
}

/// A guard that fails the log if the writer's thread panics, so that no request waits for ever.
struct Alarm {
    queue: Arc<Queue>,
    failure: Arc<Failure>,
}

impl Drop for Alarm {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.failure.set(LogError::Died { file: ".".to_owned(), offset: 0 });
        }
        self.queue.abandon();
    }
}

/// The writer's logic, shared by the threaded and the inline writer.
struct Core<D: Disk> {
    wal: Wal<D>,
    queue: Arc<Queue>,
    written: Arc<Written>,
    on_commit: Option<Box<dyn Fn(Duration) + Send>>,
    batch: Vec<Request>,
    committed: BTreeMap<u32, Bytes>,
    dones: Vec<Done>,
}

fn assemble<D: Disk>(wal: Wal<D>, options: WriterOptions) -> (Log, Core<D>) {
    let queue = Arc::new(Queue::new(options.queue_bytes_max, options.on_work));
    let written = Arc::new(Written::default());
    let shared = Shared {
        index: Arc::clone(wal.index()),
        queue: Arc::clone(&queue),
        failure: Arc::clone(wal.failure()),
        salt: wal.salt(),
        removed: Arc::clone(&wal.removed),
        written: Arc::clone(&written),
        thread: Mutex::new(None),
    };
    let core = Core {
        wal,
        queue,
        written,
        on_commit: options.on_commit,
        batch: Vec::new(),
        committed: BTreeMap::new(),
        dones: Vec::new(),
    };
    (Log { shared: Arc::new(shared) }, core)
}

impl<D: Disk> Core<D> {
    /// Writes all queued requests.
    fn turn(&mut self) {
        let mut batch = std::mem::take(&mut self.batch);
        self.queue.take(&mut batch, &mut self.committed);
        let is_healthy = self.wal.failure().get().is_none();
        let mut bytes = 0_u64;
        for Request { group, change, done, bytes: its_bytes } in batch.drain(..) {
            if let Some(change) = change.filter(|_| is_healthy) {
                self.wal.put(group, change);
            }
            self.dones.push(done);
            bytes = bytes.saturating_add(its_bytes);
            if self.wal.bytes_pending() >= FRAME_BYTES_AIM {
                self.finish(std::mem::take(&mut bytes));
            }
        }
        // Commit points go last, because they refer to entries appended before them.
        for (group, committed) in std::mem::take(&mut self.committed) {
            if is_healthy {
                self.wal.put(group, Change::Committed(committed));
            }
        }
        self.finish(bytes);
        self.batch = batch;
    }

    fn finish(&mut self, bytes: u64) {
        let begun = self.on_commit.as_ref().map(|hook| (hook, Instant::now()));
        let result = self.wal.commit();
        if let Some((hook, begun)) = begun {
            hook(begun.elapsed());
        }
        let counts = self.wal.counts();
        self.written.frames.store(counts.frames, Ordering::Relaxed);
        self.written.bytes.store(counts.bytes, Ordering::Relaxed);
        self.queue.release(bytes);
        for done in self.dones.drain(..) {
            done(result.clone().map_err(Into::into));
        }
    }
}
