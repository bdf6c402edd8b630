//! `timings.json`: a run's seconds and whole latency histograms, which can be added to another's.

use std::collections::BTreeMap;

use hdrhistogram::Histogram;
use serde::{Deserialize, Serialize};

use super::tally::{self, Second, Tally};

#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Timings {
    pub(super) seconds: Vec<Second>,
    pub(super) all: Buckets,
    pub(super) beside: Buckets,
    pub(super) flood: Buckets,
    pub(super) views: Buckets,
    pub(super) phases: Vec<Buckets>,
}

/// The number of requests by their latency in microseconds.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Buckets(BTreeMap<u64, u64>);

impl Buckets {
    fn of(latency: &Histogram<u64>) -> Self {
        let buckets = latency.iter_recorded();
        Self(buckets.map(|it| (it.value_iterated_to(), it.count_at_value())).collect())
    }

    pub(super) fn histogram(&self) -> Histogram<u64> {
        let mut histogram = tally::histogram(3);
        self.0.iter().for_each(|(micros, count)| histogram.saturating_record_n(*micros, *count));
        histogram
    }
}

/// Adds counts to those under the same keys.
pub(super) fn add_counts<K: Ord>(sums: &mut BTreeMap<K, u64>, counts: BTreeMap<K, u64>) {
    for (key, count) in counts {
        let sum = sums.entry(key).or_default();
        *sum = sum.saturating_add(count);
    }
}

impl Timings {
    pub(super) fn of(tally: &Tally) -> Self {
        Self {
            seconds: tally.seconds().to_vec(),
            all: Buckets::of(&tally.latency),
            beside: Buckets::of(&tally.latency_beside),
            flood: Buckets::of(&tally.latency_flood),
            views: Buckets::of(&tally.latency_views),
            phases: tally.parts.iter().map(Buckets::of).collect(),
        }
    }

    /// Adds a run that started `offset_ms` later. Its seconds go to the nearest whole ones, which
    /// keep the highest percentiles of any run.
    pub(super) fn add(&mut self, other: Self, offset_ms: u64) {
        add_counts(&mut self.all.0, other.all.0);
        add_counts(&mut self.beside.0, other.beside.0);
        add_counts(&mut self.flood.0, other.flood.0);
        add_counts(&mut self.views.0, other.views.0);
        self.phases.resize_with(other.phases.len(), Buckets::default);
        for (sums, phase) in self.phases.iter_mut().zip(other.phases) {
            add_counts(&mut sums.0, phase.0);
        }
        let mut seconds: BTreeMap<_, _> = self.seconds.iter().map(|it| (it.at_ms, *it)).collect();
        for second in other.seconds {
            let nearest = second.at_ms.saturating_add(offset_ms).saturating_add(500) / 1_000;
            let at_ms = nearest.max(1).saturating_mul(1_000);
            let empty = Second { at_ms, length_ms: 1_000, ..Second::default() };
            let sum = seconds.entry(at_ms).or_insert(empty);
            *sum = Second {
                offered: sum.offered.saturating_add(second.offered),
                attempts: sum.attempts.saturating_add(second.attempts),
                posted: sum.posted.saturating_add(second.posted),
                rejected: sum.rejected.saturating_add(second.rejected),
                failed: sum.failed.saturating_add(second.failed),
                p50_us: sum.p50_us.max(second.p50_us),
                p99_us: sum.p99_us.max(second.p99_us),
                max_us: sum.max_us.max(second.max_us),
                trickle_max_us: sum.trickle_max_us.max(second.trickle_max_us),
                feed_lag_us: sum.feed_lag_us.max(second.feed_lag_us),
                ..empty
            };
        }
        self.seconds = seconds.into_values().collect();
    }
}
