//! Attempts: how often, how soon, and until when.

use std::time::Duration;

use runtime::{Instant, random_between, sleep};

use crate::error::Error;

/// The first pause and the longest, before chance. The gateway tries again by itself, so that what comes back has been tried.
const PAUSE_FIRST: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// Attempts after the first at the most.
const RETRIES_MAX: usize = 20;

/// Pauses between attempts, each about twice as long as the one before. Up to half of each is chance, so that clients do
/// not knock in step.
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
    /// The next one.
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

    /// How much time is left.
    pub(crate) fn left(&self) -> Duration {
        self.deadline.saturating_duration_since(Instant::now())
    }

    /// Waits before the next attempt; `false` when there should be none, and then at once.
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
