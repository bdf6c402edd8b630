//! The schedule of an open loop: a sequence of phases, each with a constant rate.

use std::ops::Range;
use std::time::Duration;

use super::flood;
use super::midnight::{BEFORE, LASTS};

const NS_PER_S: u128 = 1_000_000_000;

/// The phases of `spring-festival`: name, percentage of the duration, and percentage of the peak
/// rate.
const FESTIVAL: [(&str, u32, u32); 5] = [
    ("warm-up", 10, 10),
    ("evening", 20, 30),
    ("countdown", 15, 60),
    ("midnight", 25, 100),
    ("long tail", 30, 25),
];

/// The index of the midnight phase.
const MIDNIGHT: usize = 3;

/// The name of the middle phase of `--surge`.
pub(super) const SURGE: &str = "surge";

/// A phase with a constant rate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Part {
    /// Empty if the run has only one phase.
    pub(super) name: &'static str,
    /// Nanoseconds after the start of the run.
    pub(super) begins: u64,
    /// Requests per second.
    pub(super) rate: u64,
    /// The number of its first request.
    pub(super) first: u64,
}

/// Gives the start time of each request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct RateSchedule(Vec<Part>);

impl RateSchedule {
    /// A constant rate, of at least 1 per second.
    pub(super) fn steady(rate: u64) -> Self {
        Self::beginning_with("", rate)
    }

    /// A steady rate, to be divided with [`Self::split`].
    pub(super) fn beginning_with(name: &'static str, rate: u64) -> Self {
        Self(vec![Part { name, begins: 0, rate: rate.max(1), first: 0 }])
    }

    /// Starts a new phase at the same rate, with the first request that is due at or after `ns`.
    pub(super) fn split(&mut self, name: &'static str, ns: u64) {
        let Some(&last) = self.0.last() else { return };
        let first = self.due_by(ns.max(last.begins));
        self.0.push(Part { name, begins: self.start(first), first, ..last });
    }

    /// The `spring-festival` schedule. `rate` is the peak rate.
    pub(super) fn festival(rate: u64, length: Duration) -> Self {
        let length = length.as_nanos();
        let (mut begins, mut first) = (0_u128, 0_u128);
        let hundredths = |of: u128, how_many: u32| of.saturating_mul(how_many.into()) / 100;
        let parts = FESTIVAL.map(|(name, share, speed)| {
            let rate = hundredths(rate.into(), speed).max(1);
            let part = Part { name, begins: whole(begins), rate: whole(rate), first: whole(first) };
            let takes = hundredths(length, share);
            begins = begins.saturating_add(takes);
            first = first.saturating_add(takes.saturating_mul(rate) / NS_PER_S);
            part
        });
        Self(parts.to_vec())
    }

    /// A constant rate, with phases before, during and after midnight.
    pub(super) fn midnight(rate: u64) -> Self {
        let begins = [Duration::ZERO, BEFORE, BEFORE.saturating_add(LASTS)];
        let part = |(name, begins): (&'static str, Duration)| {
            let begins = begins.as_nanos();
            let first = whole(begins.saturating_mul(rate.into()) / NS_PER_S);
            Part { name, begins: whole(begins), rate, first }
        };
        Self(["before", "midnight", "after"].into_iter().zip(begins).map(part).collect())
    }

    /// A constant rate, plus a flood in the second half. The first tenth is a warm-up that opens
    /// the connections, and is not compared.
    pub(super) fn flood(rate: u64, length: Duration) -> Self {
        let length = whole(length.as_nanos());
        let mut rhythm = Self::beginning_with("warm-up", rate);
        rhythm.split("before", length / 10);
        rhythm.split("during", length / 2);
        if let Some(during) = rhythm.0.last_mut() {
            during.rate = rate.saturating_mul(flood::TIMES.saturating_add(1));
        }
        rhythm
    }

    /// A steady rate, with the `surge` rate between the first and the last eighth of the run.
    pub(super) fn surge(rate: u64, surge: u64, length: Duration) -> Self {
        let eighth = whole(length.as_nanos() / 8);
        let mut rhythm = Self::beginning_with("before", rate);
        for (name, begins, rate) in
            [(SURGE, eighth, surge), ("after", eighth.saturating_mul(7), rate)]
        {
            rhythm.split(name, begins);
            if let Some(part) = rhythm.0.last_mut() {
                part.rate = rate;
            }
        }
        rhythm
    }

    /// The time of the surge, if there is one.
    pub(super) fn surge_time(&self) -> Option<Range<u64>> {
        let [_, surge @ Part { name: SURGE, .. }, after] = self.0.as_slice() else { return None };
        Some(surge.begins..after.begins)
    }

    /// The remaining schedule from time `from`, at which request `first` starts, at `percent` of
    /// the planned rates.
    pub(super) fn rest(&self, mut first: u64, from: u64, percent: u64) -> Self {
        let mut rest: Vec<Part> = Vec::new();
        for part in self.0.iter().skip(self.part_at(from)) {
            let begins = part.begins.max(from);
            if let Some(last) = rest.last() {
                let takes = u128::from(begins.saturating_sub(last.begins));
                let count = takes.saturating_mul(last.rate.into()).div_ceil(NS_PER_S);
                first = first.saturating_add(whole(count));
            }
            let rate = (part.rate.saturating_mul(percent) / 100).max(1);
            rest.push(Part { name: part.name, begins, rate, first });
        }
        Self(rest)
    }

    /// The time of the default leader kill in `spring-festival`: one third into the midnight phase.
    pub(super) fn worst_moment(&self) -> Duration {
        let begins = |part: usize| self.0.get(part).map_or(0, |part| part.begins);
        let (midnight, after) = (begins(MIDNIGHT), begins(MIDNIGHT.saturating_add(1)));
        Duration::from_nanos(midnight.saturating_add(after.saturating_sub(midnight) / 3))
    }

    /// The start time of request `n`, in nanoseconds after the start of the run.
    pub(super) fn start(&self, n: u64) -> u64 {
        let Some(part) = self.0.iter().rfind(|part| part.first <= n) else { return 0 };
        let after = u128::from(n.saturating_sub(part.first)).saturating_mul(NS_PER_S);
        let after = after.checked_div(part.rate.into()).unwrap_or(u128::MAX);
        part.begins.saturating_add(whole(after))
    }

    /// The number of requests that start before a time.
    pub(super) fn due_by(&self, ns: u64) -> u64 {
        let Some(part) = self.0.get(self.part_at(ns)) else { return 0 };
        let since = u128::from(ns.saturating_sub(part.begins));
        part.first.saturating_add(whole(since.saturating_mul(part.rate.into()).div_ceil(NS_PER_S)))
    }

    /// The index of the phase that contains a time.
    pub(super) fn part_at(&self, ns: u64) -> usize {
        self.0.iter().rposition(|part| part.begins <= ns).unwrap_or(0)
    }

    pub(super) fn parts(&self) -> &[Part] {
        &self.0
    }
}

fn whole(wide: u128) -> u64 {
    u64::try_from(wide).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_surge_fills_the_middle_of_a_run() {
        let rhythm = RateSchedule::surge(10, 100, Duration::from_secs(8));
        assert_eq!(
            [10, 110, 610, 620].map(|n| rhythm.start(n) / 1_000_000),
            [1_000, 2_000, 7_000, 8_000]
        );
    }

    #[test]
    fn a_steady_rhythm_is_one_rate() {
        let rhythm = RateSchedule::steady(4);
        let starts: Vec<_> = (0..3).map(|n| rhythm.start(n)).collect();
        assert_eq!(starts, [0, 250_000_000, 500_000_000]);
        assert_eq!(rhythm.part_at(u64::MAX), 0);
    }

    #[test]
    fn the_festival_follows_its_phases() {
        assert_eq!(FESTIVAL.map(|(_, share, _)| share).iter().sum::<u32>(), 100);
        let rhythm = RateSchedule::festival(1_000, Duration::from_secs(100));
        let mut counts = [0_u64; FESTIVAL.len()];
        let (mut n, mut last) = (0, 0);
        while last < 100_000_000_000 {
            counts[rhythm.part_at(last)] += 1;
            n += 1;
            let start = rhythm.start(n);
            assert!(start > last, "request {n}");
            last = start;
        }
        assert_eq!(counts, [1_000, 6_000, 9_000, 25_000, 7_500]);
        let worst = rhythm.worst_moment();
        assert_eq!(worst.as_secs(), 45 + 8);

        // Double the rate from five seconds before the long tail.
        let rest = rhythm.rest(7, 65_000_000_000, 200);
        let starts = [7, 8, 10_007, 10_008].map(|n| rest.start(n) / 1_000);
        assert_eq!(starts, [65_000_000, 65_000_500, 70_000_000, 70_002_000]);
    }
}
