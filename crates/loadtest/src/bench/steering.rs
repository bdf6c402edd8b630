//! What a person who looks on does to a run: a fault, a pause, another rate, an early end.
//!
//! It changes when requests begin and how many there are, never what request `n` is nor when one has ended: so the verdict is reached as
//! for any other run. The clock goes on through a pause. What would have been due in it is never asked, nor is what was late when the rate
//! changed: so the numbers of such a run compare with no other's, and it says so.

use serde::Serialize;

use super::rhythm::Rhythm;

/// One step of the rate and its bounds, in hundredths of the planned one. The lowest is no pause; the highest is soon undone.
const STEP: u64 = 25;
const PERCENT_MIN: u64 = 25;
const PERCENT_MAX: u64 = 400;

/// How often connections look whether a pause is over. A new rate begins as much later, so that their sleep is nobody's latency.
const LOOK_AFTER_NS: u64 = 10_000_000;

/// What a key asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Press {
    /// The leader of shard 0 is killed.
    Fault,
    /// No new requests are made, or they are again.
    Pause,
    /// More of them.
    Faster,
    /// Fewer.
    Slower,
    /// No more; those that are open come to their end, and the run is judged.
    Stop,
}

/// A press, and what it left.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct Steered {
    /// When, in milliseconds after the beginning.
    at_ms: u64,
    press: Press,
    /// Hundredths of the planned rate from then on.
    rate_percent: u64,
}

/// How a run stands with whoever steers it.
#[derive(Debug)]
pub(super) struct Steering {
    percent: u64,
    is_paused: bool,
    /// What holds instead of the plan's.
    rhythm: Option<Rhythm>,
    steered: Vec<Steered>,
}

impl Steering {
    /// Nobody has touched it.
    pub(super) const fn none() -> Self {
        Self { percent: 100, is_paused: false, rhythm: None, steered: Vec::new() }
    }

    /// Takes a press at a time at which request `next` is the next.
    pub(super) fn take(&mut self, press: Press, planned: &Rhythm, next: u64, now: u64) {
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
            self.rhythm = Some(planned.rest((next, from), self.percent));
        }
        self.steered.push(Steered { at_ms: now / 1_000_000, press, rate_percent });
    }

    /// When request `n` begins; in a pause, when to ask again.
    pub(super) fn start(&self, planned: &Rhythm, n: u64, now: u64) -> u64 {
        if self.is_paused {
            return now.saturating_add(LOOK_AFTER_NS);
        }
        self.rhythm.as_ref().unwrap_or(planned).start(n)
    }

    /// Whether no new requests are made.
    pub(super) const fn is_paused(&self) -> bool {
        self.is_paused
    }

    /// Hundredths of the planned rate now.
    pub(super) const fn rate_percent(&self) -> u64 {
        if self.is_paused { 0 } else { self.percent }
    }

    /// Every press so far.
    pub(super) fn steered(&self) -> &[Steered] {
        &self.steered
    }
}

/// How many faults were asked for.
pub(super) fn faults(steered: &[Steered]) -> usize {
    steered.iter().filter(|it| it.press == Press::Fault).count()
}

/// A line of a summary, if the run was steered.
pub(super) fn line(steered: &[Steered]) -> Option<String> {
    let at_ms = steered.first()?.at_ms;
    Some(format!("steered    by hand, from {at_ms} ms on: its numbers compare with no other run's"))
}
