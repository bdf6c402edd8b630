//! Prepares the next segment and removes old ones, so that commits do not wait for that.
//!
//! With a writer thread, a helper thread does this work. In the simulator and in tests, the log
//! does it inline right after the commit that requires it, so that runs are deterministic.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU32, Ordering},
        mpsc,
    },
    thread::JoinHandle,
    time::{Duration, Instant},
};

use super::{
    disk::{Disk, NamedFile, ZERO_STEP, sync_dir, unlink},
    error::LogError,
    failure::Failure,
    format::segment_name,
};

/// An unused segment that is zeroed and durable.
pub(crate) struct Spare {
    pub(crate) number: u32,
    pub(crate) file: NamedFile,
    pub(crate) len: u64,
}

/// Prepares and removes segments, inline or on a thread.
pub(crate) trait Housekeeping: Send {
    /// Starts preparing a segment.
    fn prepare(&mut self, number: u32) -> Result<(), LogError>;

    /// Waits until the requested segment is ready, and returns it.
    fn spare(&mut self, number: u32) -> Result<Spare, LogError>;

    /// Removes a segment. Removals happen in the order of the calls.
    fn unlink(&mut self, number: u32) -> Result<(), LogError>;

    /// Evicts a full segment from the page cache, if there is a helper thread, so that the next
    /// segment reuses that memory. The newest entries are in the log's own cache.
    fn forget(&mut self, _file: NamedFile, _len: u64) {}

    /// Hands over the prepared segment, for the implementation that replaces this one.
    fn release(&mut self) -> Option<Spare>;
}

/// The size of a log's first segment. Each further one is twice as large, up to the full size. So a
/// new node starts quickly, and a small log stays small.
const FIRST_SEGMENT_BYTES: u64 = 4 << 20;

/// The helper spreads the zeroing over about half of the time that the last segment lasted. All
/// replicas rotate at the same moment, and a rate-limited disk would delay the log's syncs after
/// such a burst.
const RESTS_PER_SEGMENT: u32 = 32;

/// Limits the pause, so that a segment is ready within four seconds even after a quiet period.
const REST_MAX: Duration = Duration::from_millis(200);

/// Creates and removes segment files.
pub(crate) struct SegmentFactory<D> {
    pub(crate) disk: Arc<D>,
    pub(crate) segment_bytes: u64,
    /// The last segment that was removed since the log was opened.
    pub(crate) removed: Arc<AtomicU32>,
}

impl<D: Disk> SegmentFactory<D> {
    /// Creates a zeroed segment, and makes its content and name durable.
    pub(crate) fn prepare(&self, number: u32) -> Result<Spare, LogError> {
        self.prepare_in_steps(number, || {})
    }

    fn prepare_in_steps(&self, number: u32, mut rest: impl FnMut()) -> Result<Spare, LogError> {
        let file = NamedFile::create(&*self.disk, &segment_name(number))?;
        let len = self.len_of(number);
        let mut at = 0;
        while at < len {
            if at > 0 {
                rest();
            }
            let end = at.saturating_add(ZERO_STEP).min(len);
            file.zero(at, end)?;
            at = end;
        }
        sync_dir(&*self.disk)?;
        Ok(Spare { number, file, len })
    }

    /// A segment's size, unless a frame needs a larger one.
    fn len_of(&self, number: u32) -> u64 {
        let doubled = 1_u64.checked_shl(number.saturating_sub(1)).unwrap_or(u64::MAX);
        FIRST_SEGMENT_BYTES.saturating_mul(doubled).min(self.segment_bytes)
    }

    fn unlink(&self, number: u32) -> Result<(), LogError> {
        unlink(&*self.disk, &segment_name(number))?;
        self.removed.store(number, Ordering::Release);
        Ok(())
    }
}

pub(crate) struct InlineHousekeeping<D> {
    pub(crate) factory: SegmentFactory<D>,
    pub(crate) spare: Option<Spare>,
}

impl<D: Disk> Housekeeping for InlineHousekeeping<D> {
    fn prepare(&mut self, number: u32) -> Result<(), LogError> {
        if self.spare.is_none() {
            self.spare = Some(self.factory.prepare(number)?);
        }
        Ok(())
    }

    fn spare(&mut self, number: u32) -> Result<Spare, LogError> {
        match self.spare.take().filter(|spare| spare.number == number) {
            Some(spare) => Ok(spare),
            None => self.factory.prepare(number),
        }
    }

    fn unlink(&mut self, number: u32) -> Result<(), LogError> {
        self.factory.unlink(number)
    }

    fn release(&mut self) -> Option<Spare> {
        self.spare.take()
    }
}

enum Job {
    Prepare(u32),
    Unlink(u32),
    Forget(NamedFile, u64),
}

/// Does the work on a helper thread. At most one segment is being prepared. Removals are queued in
/// order, and are bounded by the number of segments.
pub(crate) struct BackgroundHousekeeping {
    /// `None` only while the helper is being dropped.
    chores: Option<mpsc::Sender<Job>>,
    made: mpsc::Receiver<Result<Spare, LogError>>,
    spare: Option<Spare>,
    is_asked: bool,
    /// The writer is waiting for the helper, which then skips its pauses.
    is_urgent: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl BackgroundHousekeeping {
    /// Starts the thread. An error there becomes the log's failure at once.
    pub(crate) fn start<D: Disk>(
        factory: SegmentFactory<D>,
        spare: Option<Spare>,
        failure: Arc<Failure>,
    ) -> Self {
        let (chores, todo) = mpsc::channel();
        let (report, made) = mpsc::channel();
        let is_urgent = Arc::new(AtomicBool::new(false));
        let (must_hurry, mut asked_at) = (Arc::clone(&is_urgent), Instant::now());
        let work = move || {
            for chore in todo {
                match chore {
                    Job::Prepare(number) => {
                        let lasted = std::mem::replace(&mut asked_at, Instant::now()).elapsed();
                        let pause =
                            lasted.checked_div(RESTS_PER_SEGMENT).unwrap_or_default().min(REST_MAX);
                        let rest = || {
                            if !must_hurry.load(Ordering::Relaxed) {
                                std::thread::park_timeout(pause);
                            }
                        };
                        let spare = factory
                            .prepare_in_steps(number, rest)
                            .inspect_err(|error| failure.set(error.clone()));
                        // The log may have been closed meanwhile. The next start finds the segment.
                        let _ = report.send(spare);
                    }
                    Job::Forget(file, len) => file.forget(0, len),
                    Job::Unlink(number) => {
                        if failure.get().is_none()
                            && let Err(error) = factory.unlink(number)
                        {
                            failure.set(error);
                        }
                    }
                }
            }
        };
        let thread = std::thread::Builder::new().name("log-helper".into()).spawn(work);
        let thread = thread.expect("a thread can be spawned at startup");
        Self { chores: Some(chores), made, spare, is_asked: false, is_urgent, thread: Some(thread) }
    }

    fn hurry(&self) {
        self.is_urgent.store(true, Ordering::Relaxed);
        if let Some(helper) = &self.thread {
            helper.thread().unpark();
        }
    }

    fn ask(&self, number: u32, chore: Job) -> Result<(), LogError> {
        let sent = self.chores.as_ref().and_then(|chores| chores.send(chore).ok());
        sent.ok_or_else(|| LogError::Died { file: segment_name(number), offset: 0 })
    }
}

impl Housekeeping for BackgroundHousekeeping {
    fn prepare(&mut self, number: u32) -> Result<(), LogError> {
        if self.spare.is_none() && !self.is_asked {
            self.is_urgent.store(false, Ordering::Relaxed);
            self.ask(number, Job::Prepare(number))?;
            self.is_asked = true;
        }
        Ok(())
    }

    fn spare(&mut self, number: u32) -> Result<Spare, LogError> {
        self.prepare(number)?;
        if let Some(spare) = self.spare.take() {
            return Ok(spare);
        }
        self.is_asked = false;
        self.hurry();
        self.made
            .recv()
            .unwrap_or_else(|_| Err(LogError::Died { file: segment_name(number), offset: 0 }))
    }

    fn unlink(&mut self, number: u32) -> Result<(), LogError> {
        self.ask(number, Job::Unlink(number))
    }

    fn forget(&mut self, file: NamedFile, len: u64) {
        // This is only a hint. A dead helper is detected at the next request for a segment.
        let _ = self.ask(0, Job::Forget(file, len));
    }

    fn release(&mut self) -> Option<Spare> {
        self.spare.take()
    }
}

impl Drop for BackgroundHousekeeping {
    fn drop(&mut self) {
        self.chores = None;
        self.hurry();
        if let Some(thread) = self.thread.take() {
            // A panic there has already been printed, and the next start finishes its work.
            let _ = thread.join();
        }
    }
}
