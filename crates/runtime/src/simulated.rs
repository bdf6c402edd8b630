//! The simulated runtime: one thread, a virtual clock, a seeded RNG, and processes that can be
//! killed at any moment.
//!
//! [`run`] runs everything from one seed. A [`Life`] represents one simulated process. Tasks
//! inherit the life of the task that spawned them, and stop running when it ends.
//!
//! **Invariant:** equal seeds and equal futures give equal runs, on any machine.

pub(crate) mod seam;

use std::cell::RefCell;
use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use openraft_rt::{AsyncRuntime, OptionalSend};
use openraft_rt_sim::{SimInstant, SimRuntime};

/// Runs a future, and everything that it spawns, from a seed.
///
/// # Panics
/// On a deadlock.
pub fn run<T>(seed: u64, future: impl Future<Output = T>) -> T {
    SimRuntime::with_seed(seed).block_on(future)
}

/// Spawns a task in the current life, if any.
pub fn spawn(task: impl Future<Output = ()> + Send + 'static) {
    let _goes_on = seam::spawn(task);
}

/// Sleeps in simulated time.
pub async fn sleep(duration: Duration) {
    seam::sleep(duration).await;
}

/// Returns `None` on a timeout.
pub async fn timeout<F: Future + Send>(within: Duration, doing: F) -> Option<F::Output> {
    seam::timeout(within, doing).await.ok()
}

/// The simulated time since the run began.
///
/// # Panics
/// Outside a run.
#[must_use]
pub fn elapsed() -> Duration {
    <SimInstant as openraft_rt::Instant>::now().elapsed_since_start()
}

/// One simulated process, from its start to its kill. Clones refer to the same process.
#[derive(Clone, Debug, Default)]
pub struct Life(Arc<State>);

#[derive(Debug, Default)]
struct State {
    is_over: AtomicBool,
    has_panicked: AtomicBool,
    is_paused: AtomicBool,
    /// The tasks that were woken during a pause.
    paused: Mutex<Vec<Waker>>,
}

thread_local! {
    static CURRENT: RefCell<Life> = RefCell::default();
}

impl Life {
    /// Runs a future in this life. After the life ends, the future is dropped at its next poll and
    /// never completes.
    pub fn live<F: Future>(&self, future: F) -> impl Future<Output = F::Output> + use<F> {
        Lived { life: self.clone(), future: Some(Box::pin(future)) }
    }

    /// Spawns a task in this life, from any life.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let _goes_on = SimRuntime::spawn(self.live(task));
    }

    /// Kills the process. None of its tasks runs again.
    pub fn end(&self) {
        self.0.is_over.store(true, Ordering::Relaxed);
    }

    /// Suspends its tasks while time continues, like `SIGSTOP`.
    pub fn pause(&self) {
        self.0.is_paused.store(true, Ordering::Relaxed);
    }

    pub fn resume(&self) {
        self.0.is_paused.store(false, Ordering::Relaxed);
        let paused = std::mem::take(&mut *self.paused());
        paused.into_iter().for_each(Waker::wake);
    }

    /// Whether the caller runs in this life.
    #[must_use]
    pub fn is_running(&self) -> bool {
        CURRENT.with_borrow(|current| Arc::ptr_eq(&current.0, &self.0))
    }

    #[must_use]
    pub fn is_paused(&self) -> bool {
        self.0.is_paused.load(Ordering::Relaxed)
    }

    /// Whether any of its tasks has panicked, which is always a bug.
    #[must_use]
    pub fn has_panicked(&self) -> bool {
        self.0.has_panicked.load(Ordering::Relaxed)
    }

    /// Whether the life is paused. If so, the waker is woken on resume.
    fn holds_back(&self, waker: &Waker) -> bool {
        let is_paused = self.0.is_paused.load(Ordering::Relaxed) && !self.is_over();
        if is_paused {
            self.paused().push(waker.clone());
        }
        is_paused
    }

    fn paused(&self) -> MutexGuard<'_, Vec<Waker>> {
        // Each use is a single call, so a poisoned lock still has consistent data.
        self.0.paused.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_over(&self) -> bool {
        self.0.is_over.load(Ordering::Relaxed)
    }
}

struct Lived<F> {
    life: Life,
    future: Option<Pin<Box<F>>>,
}

/// Restores the previous life after a poll, and records a panic.
struct Turn {
    before: Life,
    life: Life,
}

impl Drop for Turn {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.life.0.has_panicked.store(true, Ordering::Relaxed);
        }
        CURRENT.replace(self.before.clone());
    }
}

impl<F: Future> Future for Lived<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<F::Output> {
        let life = self.life.clone();
        if life.holds_back(context.waker()) {
            return Poll::Pending;
        }
        let turn = Turn { before: CURRENT.replace(life.clone()), life };
        if turn.life.is_over() {
            self.future = None;
        }
        match &mut self.future {
            Some(future) => future.as_mut().poll(context),
            None => Poll::Pending,
        }
    }
}

/// An openraft runtime whose tasks belong to a [`Life`].
#[derive(Debug)]
pub struct Runtime;

impl AsyncRuntime for Runtime {
    type JoinError = <SimRuntime as AsyncRuntime>::JoinError;
    type JoinHandle<T: OptionalSend + 'static> = <SimRuntime as AsyncRuntime>::JoinHandle<T>;
    type Sleep = <SimRuntime as AsyncRuntime>::Sleep;
    type Instant = SimInstant;
    type TimeoutError = <SimRuntime as AsyncRuntime>::TimeoutError;
    type Timeout<R, T: Future<Output = R> + OptionalSend> =
        <SimRuntime as AsyncRuntime>::Timeout<R, T>;
    type ThreadLocalRng = <SimRuntime as AsyncRuntime>::ThreadLocalRng;
    type Mpsc = <SimRuntime as AsyncRuntime>::Mpsc;
    type Watch = <SimRuntime as AsyncRuntime>::Watch;
    type Oneshot = <SimRuntime as AsyncRuntime>::Oneshot;
    type Mutex<T: OptionalSend + 'static> = <SimRuntime as AsyncRuntime>::Mutex<T>;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        let life = CURRENT.with_borrow(Clone::clone);
        SimRuntime::spawn(Lived { life, future: Some(Box::pin(future)) })
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        SimRuntime::sleep(duration)
    }

    fn sleep_until(deadline: Self::Instant) -> Self::Sleep {
        SimRuntime::sleep_until(deadline)
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(
        duration: Duration,
        future: F,
    ) -> Self::Timeout<R, F> {
        SimRuntime::timeout(duration, future)
    }

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(
        deadline: Self::Instant,
        future: F,
    ) -> Self::Timeout<R, F> {
        SimRuntime::timeout_at(deadline, future)
    }

    fn is_panic(join_error: &Self::JoinError) -> bool {
        SimRuntime::is_panic(join_error)
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        SimRuntime::thread_rng()
    }

    fn new(_threads: usize) -> Self {
        Self
    }

    fn block_on<F, T>(&mut self, future: F) -> T
    where
        F: Future<Output = T>,
    {
        SimRuntime::with_seed(0).block_on(future)
    }

    fn spawn_blocking<F, T>(work: F) -> impl Future<Output = Result<T, io::Error>> + Send
    where
        F: FnOnce() -> T + Send + 'static,
        T: Send + 'static,
    {
        std::future::ready(Ok(work()))
    }
}
