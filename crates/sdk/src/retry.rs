//! The retry policy: the number of attempts, the backoff and the deadline.

use std::time::Duration;

use runtime::{Instant, random_between, sleep};

use crate::error::Error;

/// The first and the longest backoff, before jitter. The gateway also retries, so an error that
/// reaches the client has already been retried there.
const PAUSE_FIRST: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// Maximum retries after the first attempt.
const RETRIES_MAX: usize = 20;

/// Exponential backoff. Each pause is drawn between a base and twice that base, so that clients do
/// not retry in step.
#[derive(Debug)]
pub(crate) struct Pauses {
    least: Duration,
}

impl Default for Pauses {
    fn default() -> Self {
        Self { least: PAUSE_FIRST }
    }
}

impl Pauses {
    /// Draws the next pause, and doubles the base.
    pub(crate) fn draw(&mut self) -> Duration {
        let least = self.least;
        let twice = least.saturating_mul(2);
        self.least = twice.min(PAUSE_MAX);
        random_between(least..=twice)
    }
}

/// The attempts of one call.
#[derive(Debug)]
pub(crate) struct Attempts {
    deadline: Instant,
    retries: usize,
    pauses: Pauses,
}

impl Attempts {
    pub(crate) fn new(timeout: Duration) -> Self {
        let now = Instant::now();
        let deadline = now.checked_add(timeout).unwrap_or(now);
        Self { deadline, retries: RETRIES_MAX, pauses: Pauses::default() }
    }

    pub(crate) fn left(&self) -> Duration {
        self.deadline.saturating_duration_since(Instant::now())
    }

    /// Waits before the next attempt. Returns `false` at once if there should be none.
    pub(crate) async fn again(&mut self, after: &Error) -> bool {
        if !after.is_retryable() {
            return false;
        }
        let Some(retries) = self.retries.checked_sub(1) else { return false };
        self.retries = retries;
        let pause = self.pauses.draw().max(after.retry_after().unwrap_or_default());
        if pause >= self.left() {
            return false;
        }
        sleep(pause).await;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_grow_up_to_a_bound() {
        let mut pauses = Pauses::default();
        for least in [20, 40, 80, 160, 320, 640, 1_000, 1_000] {
            let pause = pauses.draw();
            assert!((least..=2 * least).contains(&pause.as_millis()), "{pause:?} after {least} ms");
        }
    }
}
