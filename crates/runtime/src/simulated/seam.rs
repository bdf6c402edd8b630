//! The simulated implementation of the crate's API, under the same names as in production.

use std::future::{Future, poll_fn};
use std::ops::{Add, RangeInclusive};
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use openraft_rt::AsyncRuntime;
use rand::RngExt;

use super::{Runtime, elapsed};
use crate::Late;

/// A task's result, or an error if it panicked.
pub type JoinHandle<T> = <Runtime as AsyncRuntime>::JoinHandle<T>;

/// A point in simulated time, measured from the start of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Instant(Duration);

impl Instant {
    /// # Panics
    /// Outside a run.
    #[must_use]
    pub fn now() -> Self {
        Self(elapsed())
    }

    #[must_use]
    pub fn checked_add(&self, duration: Duration) -> Option<Self> {
        self.0.checked_add(duration).map(Self)
    }

    /// Saturates at zero.
    #[must_use]
    pub fn duration_since(&self, earlier: Self) -> Duration {
        self.saturating_duration_since(earlier)
    }

    /// Saturates at zero.
    #[must_use]
    pub fn saturating_duration_since(&self, earlier: Self) -> Duration {
        self.0.saturating_sub(earlier.0)
    }

    /// # Panics
    /// Outside a run.
    #[must_use]
    pub fn elapsed(&self) -> Duration {
        Self::now().saturating_duration_since(*self)
    }
}

impl Add<Duration> for Instant {
    type Output = Self;

    fn add(self, duration: Duration) -> Self {
        self.checked_add(duration).expect("the instant does not overflow")
    }
}

/// Spawns a task in the current life. Dropping the handle detaches it.
///
/// # Panics
/// Outside a run.
pub fn spawn<T>(task: T) -> JoinHandle<T::Output>
where
    T: Future + Send + 'static,
    T::Output: Send + 'static,
{
    Runtime::spawn(task)
}

/// # Panics
/// Outside a run.
pub fn sleep(for_: Duration) -> <Runtime as AsyncRuntime>::Sleep {
    Runtime::sleep(for_)
}

/// # Panics
/// Outside a run.
pub fn sleep_until(then: Instant) -> <Runtime as AsyncRuntime>::Sleep {
    Runtime::sleep(then.saturating_duration_since(Instant::now()))
}

/// Runs a future for at most `within`, counted from this call, and drops it on [`Late`]. A future
/// that is ready at the deadline succeeds.
pub fn timeout<F: Future + Send>(
    within: Duration,
    doing: F,
) -> impl Future<Output = Result<F::Output, Late>> + Send {
    Runtime::timeout(within, doing)
}

/// Like [`timeout`], with an absolute deadline.
pub async fn timeout_at<F: Future>(deadline: Instant, doing: F) -> Result<F::Output, Late> {
    let (mut doing, mut late) = (pin!(doing), pin!(sleep_until(deadline)));
    poll_fn(|context| match doing.as_mut().poll(context) {
        Poll::Ready(done) => Poll::Ready(Ok(done)),
        Poll::Pending => late.as_mut().poll(context).map(|()| Err(Late)),
    })
    .await
}

/// A random duration from the run's seeded RNG.
///
/// # Panics
/// Outside a run.
pub fn random_between(range: RangeInclusive<Duration>) -> Duration {
    Runtime::thread_rng().random_range(range)
}

/// Bits from the run's seeded RNG.
///
/// # Panics
/// Outside a run.
#[must_use]
pub fn random_bits() -> u128 {
    Runtime::thread_rng().random()
}
