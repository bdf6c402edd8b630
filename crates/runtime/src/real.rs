//! The production runtime: tokio's tasks and time, and the thread's RNG.

use std::future::Future;
use std::ops::RangeInclusive;
use std::time::Duration;

pub use tokio::task::JoinHandle;
pub use tokio::time::{Instant, sleep, sleep_until};

use crate::Late;

/// Spawns a task. Dropping the handle detaches it.
///
/// # Panics
/// Outside a runtime.
pub fn spawn<T>(task: T) -> JoinHandle<T::Output>
where
    T: Future + Send + 'static,
    T::Output: Send + 'static,
{
    tokio::spawn(task)
}

/// Runs a future for at most `within`, counted from this call, and drops it on [`Late`]. A future
/// that is ready at the deadline succeeds.
pub fn timeout<F: Future>(
    within: Duration,
    doing: F,
) -> impl Future<Output = Result<F::Output, Late>> {
    let doing = tokio::time::timeout(within, doing);
    async { doing.await.map_err(|_late| Late) }
}

/// Like [`timeout`], with an absolute deadline.
pub async fn timeout_at<F: Future>(deadline: Instant, doing: F) -> Result<F::Output, Late> {
    tokio::time::timeout_at(deadline, doing).await.map_err(|_late| Late)
}

/// A uniformly random duration.
pub fn random_between(range: RangeInclusive<Duration>) -> Duration {
    rand::random_range(range)
}

/// Bits from a cryptographically secure generator.
#[must_use]
pub fn random_bits() -> u128 {
    rand::random()
}
