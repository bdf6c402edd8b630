//! The time from each leader kill to the next success on its shard.
//!
//! Only a request that began after the kill counts. An earlier one may have been committed by the old leader.

/// The shard whose leader `leader-kill` kills.
const SHARD: u16 = 0;

/// A run's leader kills, in nanoseconds of its clock.
#[derive(Clone, Debug, Default)]
pub(super) struct Failovers {
    kills: Vec<u64>,
    /// The first success after each kill, for those that have had one.
    successes: Vec<u64>,
}

impl Failovers {
    pub(super) fn killed(&mut self, now: u64) {
        self.kills.push(now);
    }

    /// Records a posted request, with its shard and the time at which it began.
    pub(super) fn posted(&mut self, shard: u16, start: u64, now: u64) {
        while shard == SHARD
            && self.kills.get(self.successes.len()).is_some_and(|kill| *kill <= start)
        {
            self.successes.push(now);
        }
    }

    /// The failover time of each kill. Trailing kills that no success followed are omitted.
    pub(super) fn times_us(&self) -> Vec<u64> {
        let pairs = self.kills.iter().zip(&self.successes);
        pairs.map(|(kill, success)| success.saturating_sub(*kill) / 1_000).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failover_ends_with_a_request_that_began_after_the_kill_on_the_same_shard() {
        let mut failovers = Failovers::default();
        failovers.killed(10_000);
        failovers.posted(0, 9_000, 11_000);
        failovers.posted(1, 12_000, 13_000);
        assert!(failovers.times_us().is_empty());
        failovers.posted(0, 12_000, 50_000);
        failovers.posted(0, 13_000, 60_000);
        failovers.killed(100_000);
        assert_eq!(failovers.times_us(), [40]);
        failovers.posted(0, 100_000, 107_000);
        assert_eq!(failovers.times_us(), [40, 7]);
    }
}
