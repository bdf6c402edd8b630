//! Running totals of a gateway's writes, for the cluster status. The metrics recorder cannot be read back, and may be absent.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use group_commit::Priority;
use wire::proto::v1;

/// The upper bounds of the latency buckets, in microseconds, up to the longest deadline.
const BOUNDS: [u64; 20] = [
    250, 500, 1_000, 2_000, 3_000, 5_000, 7_500, 10_000, 15_000, 25_000, 50_000, 75_000, 100_000,
    250_000, 500_000, 1_000_000, 2_500_000, 5_000_000, 10_000_000, 60_000_000,
];

/// The totals since the gateway started.
#[derive(Debug)]
pub(crate) struct Traffic {
    since: Instant,
    /// Posted, rejected, refused, failed and unknown.
    requests: [AtomicU64; 5],
    calls: [AtomicU64; BOUNDS.len()],
    priorities: [PriorityTotals; Priority::COUNT],
}

#[derive(Debug, Default)]
struct PriorityTotals {
    calls: AtomicU64,
    micros: AtomicU64,
    shed: AtomicU64,
}

impl Traffic {
    pub(crate) fn new() -> Self {
        let (requests, calls, priorities) = Default::default();
        Self { since: Instant::now(), requests, calls, priorities }
    }

    /// Counts one call, and its requests by outcome.
    pub(crate) fn record(&self, took: Duration, requests: [u64; 5]) {
        let bucket = BOUNDS.partition_point(|bound| u128::from(*bound) < took.as_micros());
        if let Some(calls) = self.calls.get(bucket).or(self.calls.last()) {
            calls.fetch_add(1, Ordering::Relaxed);
        }
        for (total, count) in self.requests.iter().zip(requests).filter(|(_, count)| *count > 0) {
            total.fetch_add(count, Ordering::Relaxed);
        }
    }

    pub(crate) fn waited(&self, priority: Priority, took: Duration) {
        let totals = priority.of(&self.priorities);
        totals.calls.fetch_add(1, Ordering::Relaxed);
        totals.micros.fetch_add(took.as_micros().try_into().unwrap_or(0), Ordering::Relaxed);
    }

    pub(crate) fn shed(&self, priority: Priority, requests: u64) {
        priority.of(&self.priorities).shed.fetch_add(requests, Ordering::Relaxed);
    }

    pub(crate) fn read(&self) -> v1::GatewayTraffic {
        let [posted, rejected, refused, failed, unknown] =
            self.requests.each_ref().map(|total| total.load(Ordering::Relaxed));
        let latency = BOUNDS.into_iter().zip(&self.calls).map(|(max_micros, calls)| {
            v1::LatencyBucket { max_micros, calls: calls.load(Ordering::Relaxed) }
        });
        let priorities = Priority::ALL.iter().zip(&self.priorities).map(|(priority, totals)| {
            v1::PriorityTraffic {
                priority: priority.name().to_owned(),
                calls: totals.calls.load(Ordering::Relaxed),
                total_micros: totals.micros.load(Ordering::Relaxed),
                shed: totals.shed.load(Ordering::Relaxed),
            }
        });
        v1::GatewayTraffic {
            priorities: priorities.collect(),
            uptime: self.since.elapsed().try_into().ok(),
            posted,
            rejected: rejected.saturating_add(refused),
            failed: failed.saturating_add(unknown),
            latency: latency.collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_counts_in_the_first_bucket_that_holds_it() {
        let traffic = Traffic::new();
        traffic.record(Duration::from_micros(250), [3, 1, 1, 0, 0]);
        traffic.record(Duration::from_micros(251), [1, 0, 0, 0, 0]);
        traffic.record(Duration::from_secs(100), [0, 0, 0, 1, 2]);
        let read = traffic.read();
        assert_eq!((read.posted, read.rejected, read.failed), (4, 2, 3));
        let used = read.latency.iter().filter(|bucket| bucket.calls == 1);
        let bounds: Vec<_> = used.map(|bucket| bucket.max_micros).collect();
        assert_eq!(bounds, [250, 500, 60_000_000]);
    }
}
