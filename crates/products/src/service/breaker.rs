//! The circuit breaker, which stops new orders while collections are failing.
//!
//! ```text
//! closed ──too many failures──▶ open ──pause──▶ half open ──`probes` successes──▶ closed
//!                                ▲──────────one failure──┘
//! ```
//!
//! An order may be collected days after its admission, or never. A half-open breaker therefore does not
//! wait for its own probes: any collection counts, and each further pause allows new probes.
//! The breaker has no timer, because its state follows from the log time.

use std::ops::RangeInclusive;

use bincode::{Decode, Encode};
use ledger::{Feature, Present, Rejection, Time};

use crate::event::service::ServiceEvent;

/// The window slides in this many steps, which bounds the record's size.
const BUCKETS: u64 = 10;

/// When a breaker opens and closes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct BreakerSettings {
    /// The minimum collections in the window before the breaker can open.
    pub min_calls: u32,
    /// The share of failures that opens it.
    pub failure_percent: u32,
    pub window_seconds: u32,
    pub open_seconds: u32,
    /// The orders that it admits while half open, and the successes that close it.
    pub probes: u32,
}

impl BreakerSettings {
    pub const DEFAULT: Self = Self {
        min_calls: 50,
        failure_percent: 50,
        window_seconds: 10,
        open_seconds: 30,
        probes: 5,
    };
    /// The valid values of `min_calls` and `probes`.
    pub const COUNTS: RangeInclusive<u32> = 1..=1_000_000;
    pub const PERCENTS: RangeInclusive<u32> = 1..=100;
    /// The valid durations: up to a day.
    pub const SECONDS: RangeInclusive<u32> = 1..=86_400;

    pub(super) fn is_valid(self) -> bool {
        [self.min_calls, self.probes].iter().all(|count| Self::COUNTS.contains(count))
            && [self.window_seconds, self.open_seconds].iter().all(|it| Self::SECONDS.contains(it))
            && Self::PERCENTS.contains(&self.failure_percent)
    }

    fn pause_end(self, start: Time) -> Time {
        start.plus_ms(milliseconds(self.open_seconds))
    }
}

fn milliseconds(seconds: u32) -> u64 {
    u64::from(seconds).saturating_mul(1_000)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BreakerState {
    /// Orders are admitted.
    Closed,
    /// No order is admitted before this time.
    Open(Time),
    /// A few orders are admitted.
    HalfOpen,
}

/// The collections in one tenth of the window.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
struct Bucket {
    start: Time,
    calls: u32,
    failures: u32,
}

/// A breaker that is open or half open.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
struct Trip {
    half_open_at: Time,
    probes_left: u32,
    /// When `probes_left` is filled again.
    refill_at: Time,
    successes: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Breaker {
    pub settings: BreakerSettings,
    window: Vec<Bucket>,
    trip: Option<Trip>,
}

impl Breaker {
    pub(super) const fn new(settings: BreakerSettings) -> Self {
        Self { settings, window: Vec::new(), trip: None }
    }

    #[must_use]
    pub fn state(&self, now: Time) -> BreakerState {
        match self.trip {
            None => BreakerState::Closed,
            Some(trip) if now < trip.half_open_at => BreakerState::Open(trip.half_open_at),
            Some(_) => BreakerState::HalfOpen,
        }
    }

    pub(super) fn check(&self, now: Time) -> Result<(), Rejection> {
        let exhausted = self.trip.filter(|trip| trip.probes_left == 0 && now < trip.refill_at);
        exhausted
            .map_or(Ok(()), |trip| Err(Rejection::ServiceBreakerOpen { until: trip.refill_at }))
    }

    /// Counts an order that has passed [`Self::check`].
    pub(super) fn admit(&mut self, now: Time) {
        let Some(trip) = &mut self.trip else { return };
        if trip.refill_at <= now {
            trip.probes_left = self.settings.probes;
            trip.refill_at = self.settings.pause_end(now);
        }
        trip.probes_left = trip.probes_left.saturating_sub(1);
    }

    /// Counts a collection, and returns the event if that opens or closes the breaker.
    pub(super) fn record(
        &mut self,
        has_failed: bool,
        present: Present<'_>,
    ) -> Option<ServiceEvent> {
        let now = present.now;
        match &mut self.trip {
            None => {
                let stretches = present.has(Feature::QuietBreakers);
                self.slide(has_failed, if stretches { self.settings.min_calls } else { 0 }, now);
                self.is_over_limit().then(|| self.open(now))
            }
            Some(trip) if now < trip.half_open_at => None,
            Some(_) if has_failed => Some(self.open(now)),
            Some(trip) => {
                trip.successes = trip.successes.saturating_add(1);
                let recovered = self.trip.take_if(|trip| trip.successes >= self.settings.probes);
                recovered.map(|_| ServiceEvent::BreakerClosed)
            }
        }
    }

    /// The window reaches back as far as it takes to hold `calls_min`. A bucket takes a tenth of them, which bounds the buckets.
    fn slide(&mut self, has_failed: bool, calls_min: u32, now: Time) {
        let window_ms = milliseconds(self.settings.window_seconds);
        let mut newer: u64 = self.window.iter().map(|bucket| u64::from(bucket.calls)).sum();
        self.window.retain(|bucket| {
            newer = newer.saturating_sub(bucket.calls.into());
            now < bucket.start.plus_ms(window_ms) || newer.saturating_add(1) < calls_min.into()
        });
        let is_open = |bucket: &Bucket| {
            now < bucket.start.plus_ms(window_ms / BUCKETS)
                || u64::from(bucket.calls) < u64::from(calls_min) / BUCKETS
        };
        match self.window.last_mut() {
            Some(bucket) if is_open(bucket) => {
                bucket.calls = bucket.calls.saturating_add(1);
                bucket.failures = bucket.failures.saturating_add(has_failed.into());
            }
            Some(_) | None => {
                self.window.push(Bucket { start: now, calls: 1, failures: has_failed.into() });
            }
        }
    }

    fn is_over_limit(&self) -> bool {
        let calls: u64 = self.window.iter().map(|bucket| u64::from(bucket.calls)).sum();
        let failures: u64 = self.window.iter().map(|bucket| u64::from(bucket.failures)).sum();
        calls >= self.settings.min_calls.into()
            && failures.saturating_mul(100)
                >= calls.saturating_mul(self.settings.failure_percent.into())
    }

    fn open(&mut self, now: Time) -> ServiceEvent {
        let until = self.settings.pause_end(now);
        self.window.clear();
        self.trip =
            Some(Trip { half_open_at: until, probes_left: 0, refill_at: until, successes: 0 });
        ServiceEvent::BreakerOpened
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quiet_service_is_judged_by_its_latest_collections() {
        let (settings, mut now) = (BreakerSettings::DEFAULT, Time(0));
        let mut breaker = Breaker::new(settings);
        let mut collect = |has_failed| {
            now = now.plus_ms(60_000);
            breaker.slide(has_failed, settings.min_calls, now);
            assert!(breaker.window.len() <= 12);
            breaker.is_over_limit()
        };
        assert!((0..1_000).all(|_| !collect(false)));
        let failures = (1..=50).find(|_| collect(true));
        assert!(matches!(failures, Some(25..=28)), "{failures:?}");
    }
}
