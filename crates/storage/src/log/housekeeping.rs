//! Making the next segment and removing old ones: slow work that no commit should wait for.
//!
//! Beside the writer thread a helper thread does it. Without threads, in the simulator and in
//! tests, the log does it itself, right after the commit that made it necessary, so that it happens
//! at the same operation on each run.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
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

/// A segment that is zeroed, synced and named, and holds nothing yet.
pub(crate) struct Spare {
    pub(crate) number: u32,
    pub(crate) file: NamedFile,
    pub(crate) len: u64,
}

/// Who does the slow work.
pub(crate) trait Housekeeping: Send {
    /// Asks for a segment to be made.
    fn prepare(&mut self, number: u32) -> Result<(), LogError>;

    /// The segment asked for. Waits until it is made.
    fn spare(&mut self, number: u32) -> Result<Spare, LogError>;

    /// Removes a segment, after those it was asked to remove before.
    fn unlink(&mut self, number: u32) -> Result<(), LogError>;

    /// Lets the system's cache go of a segment of this length that is full, if there is a thread to do it: the next one then takes that
    /// memory, and not more of it. The latest entries are in the log's own cache.
    fn forget(&mut self, _file: NamedFile, _len: u64) {}

    /// Gives up the segment it has in hand, for its successor in the office.
    fn release(&mut self) -> Option<Spare>;
}

/// How long a log's first segment is; each of the next is twice as long as the one before, until
/// they have their full length. So a new node starts at once, and a small log is small.
const FIRST_SEGMENT_BYTES: u64 = 4 << 20;

/// The helper spreads a segment's zeros over about half of the time that the last segment lasted. All replicas ask at the same moment,
/// and a disk with a rate limit answers such a burst by holding up the log's syncs.
const RESTS_PER_SEGMENT: u32 = 32;

/// After a quiet time, a segment is still ready within four seconds.
const REST_MAX: Duration = Duration::from_millis(200);

/// The work itself.
pub(crate) struct SegmentFactory<D> {
    pub(crate) disk: Arc<D>,
    /// The full length of a segment.
    pub(crate) segment_bytes: u64,
}

impl<D: Disk> SegmentFactory<D> {
    /// Makes a segment of zeros, durable in bytes and name before anybody may use it.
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

    /// How long a segment is made, unless a frame needs a longer one.
    fn len_of(&self, number: u32) -> u64 {
        let doubled = 1_u64.checked_shl(number.saturating_sub(1)).unwrap_or(u64::MAX);
        FIRST_SEGMENT_BYTES.saturating_mul(doubled).min(self.segment_bytes)
    }

    fn unlink(&self, number: u32) -> Result<(), LogError> {
        unlink(&*self.disk, &segment_name(number))
    }
}

/// Does the work on the spot.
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

/// Lets a thread do the work. At most one segment is being made; removals wait in order, and are as
/// many as there are segments.
pub(crate) struct BackgroundHousekeeping {
    /// `None` only while the helper is being dropped.
    chores: Option<mpsc::Sender<Job>>,
    made: mpsc::Receiver<Result<Spare, LogError>>,
    spare: Option<Spare>,
    is_asked: bool,
    /// The writer waits for the helper, which then does not rest.
    is_urgent: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl BackgroundHousekeeping {
    /// Starts the thread. What fails there is set as the log's failure at once.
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
                        // Nobody listens when the log is closed meanwhile; the next start finds the
                        // segment.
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
        let thread = thread.expect("the system has a thread left when a node starts");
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
        // Only advice: a helper that has died is found out when it is asked for the next segment.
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
            // A panic there was its own report; what it left undone, the next start finds.
            let _ = thread.join();
        }
    }
}
