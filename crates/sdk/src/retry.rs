//! The retry policy: the number of attempts, their gateways, the backoff and the deadline.

use std::time::Duration;

use runtime::{Instant, random_between, sleep};

use crate::error::Error;
use crate::gateways::Gateways;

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
pub(crate) struct Attempts<'a> {
    gateways: &'a Gateways,
    /// The gateway of the latest attempt.
    gateway: usize,
    attempt_max: Duration,
    deadline: Instant,
    retries: usize,
    pauses: Pauses,
}

impl<'a> Attempts<'a> {
    /// With several gateways an attempt gets half of the timeout, so that a silent one leaves time for the next.
    pub(crate) fn new(gateways: &'a Gateways, timeout: Duration) -> Self {
        let parts = if gateways.are_several() { 2 } else { 1 };
        let attempt_max = timeout.checked_div(parts).unwrap_or(timeout);
        Self { attempt_max, ..Self::undivided(gateways, timeout) }
    }

    /// For a call whose one attempt may need the whole timeout.
    pub(crate) fn undivided(gateways: &'a Gateways, timeout: Duration) -> Self {
        let now = Instant::now();
        Self {
            gateways,
            gateway: gateways.current(),
            attempt_max: timeout,
            deadline: now.checked_add(timeout).unwrap_or(now),
            retries: RETRIES_MAX,
            pauses: Pauses::default(),
        }
    }

    /// Begins an attempt, and returns how long it may take.
    pub(crate) fn begin(&mut self) -> Duration {
        self.gateway = self.gateways.current();
        self.left().min(self.attempt_max)
    }

    fn left(&self) -> Duration {
        self.deadline.saturating_duration_since(Instant::now())
    }

    /// Waits before the next attempt. Returns `false` at once if there should be none.
    pub(crate) async fn again(&mut self, after: &Error) -> bool {
        self.gateways.leave_after(self.gateway, after);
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
