//! The simulated runtime: one thread, a virtual clock, a seeded RNG, and processes that can be
//! killed at any moment.
//!
//! [`run`] runs everything from one seed. A [`Life`] represents one simulated process. Tasks
//! inherit the life of the task that spawned them, and stop running when it ends.
//!
//! **Invariant:** equal seeds and equal futures give equal runs, on any machine.

mod clock;
mod executor;
pub(crate) mod seam;
mod watch;

use std::cell::RefCell;
use std::future::Future;
use std::io;
use std::ops::{Add, Sub};
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use openraft_rt::{AsyncRuntime, Instant, OptionalSend};
use openraft_rt_tokio::{TokioMpsc, TokioMutex, TokioOneshot};
use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;
use tokio::sync::oneshot;

use self::clock::{Moment, Sleep, Timeout};
use crate::Late;

/// Runs a future, and everything that it spawns, from a seed.
///
/// # Panics
/// On a deadlock, or if a task spins without letting time pass.
pub fn run<T>(seed: u64, future: impl Future<Output = T>) -> T {
    executor::run(seed, future)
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
    Moment::now().sub(Moment::START)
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
        executor::spawn(self.live(task));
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
    type JoinError = oneshot::error::RecvError;
    type JoinHandle<T: OptionalSend + 'static> = oneshot::Receiver<T>;
    type Sleep = Sleep;
    type Instant = Moment;
    type TimeoutError = Late;
    type Timeout<R, T: Future<Output = R> + OptionalSend> = Timeout<T>;
    type ThreadLocalRng = Xoshiro256PlusPlus;
    // These three of tokio's need no runtime, and wake in a fixed order.
    type Mpsc = TokioMpsc;
    type Oneshot = TokioOneshot;
    type Mutex<T: OptionalSend + 'static> = TokioMutex<T>;
    type Watch = watch::OrderedWatch;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        let (lived, (done, handle)) =
            (CURRENT.with_borrow(Clone::clone).live(future), oneshot::channel());
        executor::spawn(async move {
            let _detached = done.send(lived.await);
        });
        handle
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        Sleep::until(Moment::now().add(duration))
    }

    fn sleep_until(deadline: Self::Instant) -> Self::Sleep {
        Sleep::until(deadline)
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(
        duration: Duration,
        future: F,
    ) -> Self::Timeout<R, F> {
        Timeout::at(Moment::now().add(duration), future)
    }

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(
        deadline: Self::Instant,
        future: F,
    ) -> Self::Timeout<R, F> {
        Timeout::at(deadline, future)
    }

    /// Nothing else ends a task without a result. The tasks of an ended life just never complete.
    fn is_panic(_: &Self::JoinError) -> bool {
        true
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        executor::with_world(|world| Xoshiro256PlusPlus::from_rng(&mut world.rng))
    }

    fn new(_threads: usize) -> Self {
        Self
    }

    fn block_on<F, T>(&mut self, future: F) -> T
    where
        F: Future<Output = T>,
    {
        run(0, future)
    }

    fn spawn_blocking<F, T>(work: F) -> impl Future<Output = Result<T, io::Error>> + Send
    where
        F: FnOnce() -> T + Send + 'static,
        T: Send + 'static,
    {
        std::future::ready(Ok(work()))
    }
}
