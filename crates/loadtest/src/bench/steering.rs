//! Keyboard steering of a run: inject a fault, pause, change the rate, or stop early.
//!
//! Steering changes when requests start and how many there are, but not their content, so the
//! verdict works as for any run. The clock keeps running during a pause. Requests that would have
//! been due in it are skipped, as is any backlog when the rate changes. A steered run's numbers are
//! therefore not comparable, and its summary notes that.

use serde::{Deserialize, Serialize};

use super::rhythm::RateSchedule;

/// The rate's step and bounds, in percent of the planned rate.
const STEP: u64 = 25;
const PERCENT_MIN: u64 = 25;
const PERCENT_MAX: u64 = 400;

/// How often paused connections poll. A new rate starts this much later, so that their sleep does
/// not count as latency.
const LOOK_AFTER_NS: u64 = 10_000_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Press {
    /// Kill the leader of shard 0.
    Fault,
    /// Pause or resume new requests.
    Pause,
    Faster,
    Slower,
    /// Stop new requests, wait for the open ones, and verify the run.
    Stop,
}

/// The record of a key press.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Steered {
    /// Milliseconds after the start of the run.
    at_ms: u64,
    press: Press,
    /// The resulting rate, in percent of the planned one.
    rate_percent: u64,
}

#[derive(Debug)]
pub(super) struct Steering {
    percent: u64,
    is_paused: bool,
    /// Overrides the planned schedule.
    rhythm: Option<RateSchedule>,
    steered: Vec<Steered>,
}

impl Steering {
    pub(super) const fn none() -> Self {
        Self { percent: 100, is_paused: false, rhythm: None, steered: Vec::new() }
    }

    /// Applies a key press. `next` is the number of the next request.
    pub(super) fn take(&mut self, press: Press, planned: &RateSchedule, next: u64, now: u64) {
        let before = self.rate_percent();
        match press {
            Press::Fault => {}
            Press::Pause => self.is_paused = !self.is_paused,
            Press::Faster => self.percent = self.percent.saturating_add(STEP).min(PERCENT_MAX),
            Press::Slower => self.percent = self.percent.saturating_sub(STEP).max(PERCENT_MIN),
            Press::Stop => self.is_paused = true,
        }
        let rate_percent = self.rate_percent();
        if rate_percent != before {
            let from = now.saturating_add(LOOK_AFTER_NS);
            self.rhythm = Some(planned.rest(next, from, self.percent));
        }
        self.steered.push(Steered { at_ms: now / 1_000_000, press, rate_percent });
    }

    /// The start time of request `n`. During a pause, the time to poll again.
    pub(super) fn start(&self, planned: &RateSchedule, n: u64, now: u64) -> u64 {
        if self.is_paused {
            return now.saturating_add(LOOK_AFTER_NS);
        }
        self.rhythm.as_ref().unwrap_or(planned).start(n)
    }

    /// The number of requests that start before a time. `None` during a pause.
    pub(super) fn due_by(&self, planned: &RateSchedule, ns: u64) -> Option<u64> {
        (!self.is_paused).then(|| self.rhythm.as_ref().unwrap_or(planned).due_by(ns))
    }

    pub(super) const fn is_paused(&self) -> bool {
        self.is_paused
    }

    /// The current rate, in percent of the planned one.
    pub(super) const fn rate_percent(&self) -> u64 {
        if self.is_paused { 0 } else { self.percent }
    }

    pub(super) fn steered(&self) -> &[Steered] {
        &self.steered
    }
}

/// The number of faults requested from the keyboard.
pub(super) fn faults(steered: &[Steered]) -> usize {
    steered.iter().filter(|it| it.press == Press::Fault).count()
}

/// The summary's line for a steered run.
pub(super) fn line(steered: &[Steered]) -> Option<String> {
    let at_ms = steered.first()?.at_ms;
    Some(format!("steered    by hand, from {at_ms} ms on: not comparable with other runs"))
}
