//! A run's counters and latency histograms.
//!
//! At the end, `requests = posted + rejected + not done + unknown`. `attempts` includes retries and
//! attempts without a response, so `attempts = posted + rejected + failed`.

use std::collections::BTreeMap;

use hdrhistogram::Histogram;
use serde::{Deserialize, Serialize};

use super::trace::TraceId;

/// The histograms' upper bound: one hour, far longer than any request stays open.
const LATENCY_MAX_US: u64 = 3_600_000_000;

/// The number of slowest requests to report.
pub(super) const SLOWEST: usize = 10;

/// Counters and latencies, in total and per second.
#[derive(Debug)]
pub(super) struct Tally {
    /// Requests that were due at the last tick, whether or not they were sent.
    pub(super) offered: u64,
    /// Completed attempts, including failed ones.
    pub(super) attempts: u64,
    /// Requests that moved money.
    pub(super) posted: u64,
    /// Requests that were sent again.
    pub(super) retries: u64,
    /// Requests without a final outcome.
    pub(super) unknown: u64,
    /// Requests that certainly had no effect.
    pub(super) not_done: u64,
    /// When the last open request ended, in nanoseconds after the start.
    pub(super) ended_at: u64,
    /// The longest time for which a shard left waiting requests unanswered. Set at the end of the
    /// run.
    pub(super) pause_max_us: u64,
    /// From a request's scheduled start to its final outcome, in microseconds.
    pub(super) latency: Histogram<u64>,
    /// The latency of transfers that did not pay the hot merchant, if there is one.
    pub(super) latency_beside: Histogram<u64>,
    /// The latency of a flood's requests, which count in no phase.
    pub(super) latency_flood: Histogram<u64>,
    /// The latency of requests that no fault delayed.
    pub(super) latency_calm: Histogram<u64>,
    /// The latency of envelope views that no fault delayed.
    pub(super) latency_views: Histogram<u64>,
    /// The same for the sends of envelopes.
    pub(super) latency_sends: Histogram<u64>,
    /// The latency in each phase of an open loop.
    pub(super) parts: Vec<Histogram<u64>>,
    /// The latency in each phase, of requests that no fault delayed.
    pub(super) calm_parts: Vec<Histogram<u64>>,
    /// The requests that were posted during each phase.
    pub(super) parts_posted: Vec<u64>,
    /// The requests of each phase that ended without effect.
    pub(super) parts_shed: Vec<u64>,
    /// The slowest requests, slowest first.
    pub(super) slowest: Vec<Slow>,
    /// The total of the claimed envelope shares, in minor units.
    pub(super) shared: u64,
    rejected: BTreeMap<String, u64>,
    failed: BTreeMap<String, u64>,
    seconds: Vec<Second>,
    now: Second,
    now_latency: Histogram<u64>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Slow {
    /// Its number, from which the request and its key can be regenerated with `run.json`.
    pub(super) request: u64,
    /// The scheduled start, in milliseconds after the start of the run.
    pub(super) at_ms: u64,
    /// From the scheduled start to the final outcome.
    pub(super) took_us: u64,
    /// The trace of the last attempt, if frames were traced.
    #[serde(skip_deserializing, skip_serializing_if = "Option::is_none")]
    pub(super) trace: Option<TraceId>,
}

/// One second of a run.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Second {
    /// The end of the interval, in milliseconds after the start of the run.
    pub(super) at_ms: u64,
    pub(super) length_ms: u64,
    pub(super) offered: u64,
    pub(super) attempts: u64,
    pub(super) posted: u64,
    pub(super) rejected: u64,
    pub(super) failed: u64,
    pub(super) p50_us: u64,
    pub(super) p99_us: u64,
    pub(super) max_us: u64,
    /// The slowest payment of the trickle that was due in it.
    #[serde(default)]
    pub(super) trickle_max_us: u64,
    /// The longest that one of its events took to reach the feed's consumer.
    #[serde(default)]
    pub(super) feed_lag_us: u64,
}

/// Selects the histograms in which a latency is recorded.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Took {
    /// Whether the run has a hot merchant, and this transfer paid another account.
    pub(super) is_beside: bool,
    pub(super) is_flood: bool,
    /// The phase of its scheduled start.
    pub(super) part: Option<usize>,
    /// Whether no fault delayed it.
    pub(super) is_calm: bool,
}

impl Tally {
    /// `parts` is the number of phases.
    pub(super) fn new(parts: usize) -> Self {
        Self {
            offered: 0,
            attempts: 0,
            posted: 0,
            retries: 0,
            unknown: 0,
            not_done: 0,
            ended_at: 0,
            pause_max_us: 0,
            latency: histogram(3),
            latency_beside: histogram(3),
            latency_flood: histogram(3),
            latency_calm: histogram(3),
            latency_views: histogram(3),
            latency_sends: histogram(3),
            parts: vec![histogram(3); parts],
            calm_parts: vec![histogram(3); parts],
            parts_posted: vec![0; parts],
            parts_shed: vec![0; parts],
            slowest: Vec::with_capacity(SLOWEST.saturating_add(1)),
            shared: 0,
            rejected: BTreeMap::new(),
            failed: BTreeMap::new(),
            seconds: Vec::new(),
            now: Second::default(),
            now_latency: histogram(2),
        }
    }

    pub(super) fn add_part(&mut self) {
        self.parts.push(Histogram::new_from(&self.latency));
        self.calm_parts.push(Histogram::new_from(&self.latency));
        self.parts_posted.push(0);
        self.parts_shed.push(0);
    }

    pub(super) fn count_rejected(&mut self, code: &str) {
        count(&mut self.rejected, code);
        self.now.rejected = self.now.rejected.saturating_add(1);
    }

    pub(super) fn count_failed(&mut self, code: &str) {
        count(&mut self.failed, code);
        self.now.failed = self.now.failed.saturating_add(1);
    }

    /// Records the latency of a final outcome.
    pub(super) fn took(&mut self, micros: u64, Took { is_beside, is_flood, part, is_calm }: Took) {
        self.latency.saturating_record(micros);
        if is_beside {
            self.latency_beside.saturating_record(micros);
        }
        if is_flood {
            self.latency_flood.saturating_record(micros);
        }
        if is_calm {
            self.latency_calm.saturating_record(micros);
        }
        if let Some(part) = part.and_then(|part| self.parts.get_mut(part)) {
            part.saturating_record(micros);
        }
        if let Some(part) = part.filter(|_| is_calm).and_then(|part| self.calm_parts.get_mut(part))
        {
            part.saturating_record(micros);
        }
        self.now_latency.saturating_record(micros);
    }

    /// Records the latency of a request of the warm-up, which only its second shows.
    pub(super) fn took_in_warm_up(&mut self, micros: u64) {
        self.now_latency.saturating_record(micros);
    }

    /// Records a request if it is among the slowest.
    pub(super) fn note(&mut self, slow: Slow) {
        let last = self.slowest.last().map_or(0, |last| last.took_us);
        if self.slowest.len() >= SLOWEST && slow.took_us <= last {
            return;
        }
        let place = self.slowest.partition_point(|other| other.took_us >= slow.took_us);
        self.slowest.insert(place, slow);
        self.slowest.truncate(SLOWEST);
    }

    /// Rejections by code.
    pub(super) const fn rejected(&self) -> &BTreeMap<String, u64> {
        &self.rejected
    }

    /// Failed attempts by code.
    pub(super) const fn failed(&self) -> &BTreeMap<String, u64> {
        &self.failed
    }

    pub(super) fn seconds(&self) -> &[Second] {
        &self.seconds
    }

    /// The closed second that contains a time.
    pub(super) fn second_at(&mut self, ms: u64) -> Option<&mut Second> {
        let place = self.seconds.partition_point(|second| second.at_ms <= ms);
        self.seconds.get_mut(place)
    }

    /// Closes the current second, and returns it.
    pub(super) fn tick(&mut self, now_ms: u64) -> Second {
        let sum = |field: fn(&Second) -> u64, of: &[Second]| of.iter().map(field).sum::<u64>();
        let before = self.seconds.last().map_or(0, |second| second.at_ms);
        let second = Second {
            at_ms: now_ms,
            length_ms: now_ms.saturating_sub(before),
            offered: self.offered.saturating_sub(sum(|second| second.offered, &self.seconds)),
            attempts: self.attempts.saturating_sub(sum(|second| second.attempts, &self.seconds)),
            posted: self.posted.saturating_sub(sum(|second| second.posted, &self.seconds)),
            p50_us: self.now_latency.value_at_quantile(0.5),
            p99_us: self.now_latency.value_at_quantile(0.99),
            max_us: self.now_latency.max(),
            ..self.now
        };
        self.now = Second::default();
        self.now_latency.reset();
        self.seconds.push(second);
        second
    }
}

pub(super) fn histogram(digits: u8) -> Histogram<u64> {
    Histogram::new_with_bounds(1, LATENCY_MAX_US, digits).expect("bounds and digits are allowed")
}

pub(super) fn count_in(parts: &mut [u64], part: Option<usize>) {
    if let Some(count) = part.and_then(|part| parts.get_mut(part)) {
        *count = count.saturating_add(1);
    }
}

fn count(codes: &mut BTreeMap<String, u64>, code: &str) {
    if let Some(count) = codes.get_mut(code) {
        *count = count.saturating_add(1);
        return;
    }
    codes.insert(code.to_owned(), 1);
}

/// Converts a count over `ms` milliseconds to a rate per second.
pub(super) fn per_second(count: u64, ms: u64) -> u64 {
    let scaled = u128::from(count).saturating_mul(1_000);
    u64::try_from(scaled.checked_div(u128::from(ms)).unwrap_or(0)).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_second_counts_its_own() {
        let mut tally = Tally::new(0);
        tally.attempts = 10;
        tally.posted = 8;
        tally.count_failed("NO_LEADER");
        tally.took(1_000, Took::default());
        let first = tally.tick(1_000);
        assert_eq!(
            (first.attempts, first.posted, first.failed, first.max_us / 10),
            (10, 8, 1, 100)
        );
        tally.attempts = 15;
        let second = tally.tick(2_100);
        assert_eq!((second.attempts, second.posted, second.failed, second.max_us), (5, 0, 0, 0));
        assert_eq!((second.at_ms, second.length_ms), (2_100, 1_100));
        tally.took(70_000_000, Took::default());
        assert_eq!((tally.latency.max() / 100_000, tally.latency.min()), (700, 1_000));
    }

    #[test]
    fn the_slowest_are_named() {
        let mut tally = Tally::new(0);
        for request in 0..100 {
            let took_us = request * 37 % 100;
            tally.note(Slow { request, at_ms: 0, took_us, trace: None });
        }
        let slowest: Vec<u64> = tally.slowest.iter().map(|slow| slow.took_us).collect();
        assert_eq!(slowest, (90..100).rev().collect::<Vec<_>>());
    }

    #[test]
    fn rates_are_whole_numbers() {
        assert_eq!(per_second(3, 2_000), 1);
        assert_eq!(per_second(12_000_000, 30_003), 399_960);
        assert_eq!(per_second(5, 0), 0);
    }
}
