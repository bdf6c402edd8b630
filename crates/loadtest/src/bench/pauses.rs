//! Measures the longest time for which a shard left waiting requests unanswered.
//!
//! A pause is the time between two final outcomes on one shard, counted only while a request is
//! waiting. Idle time therefore does not lengthen it, and responses from other shards do not
//! shorten it.

use std::collections::VecDeque;

/// Every shard's pauses, in nanoseconds of the run's clock.
#[derive(Clone, Debug)]
pub(super) struct Pauses {
    shards: Vec<Waiting>,
    longest: u64,
}

/// The requests that wait for one shard.
#[derive(Clone, Debug, Default)]
struct Waiting {
    open: u64,
    /// When the current pause started.
    since: u64,
    /// The start times of requests that are not due yet, in order.
    ahead: VecDeque<u64>,
}

impl Pauses {
    pub(super) fn of(shards: u16) -> Self {
        Self { shards: vec![Waiting::default(); usize::from(shards)], longest: 0 }
    }

    /// Records a request that waits for a shard from `start` on.
    pub(super) fn begun(&mut self, shard: u16, start: u64) {
        if let Some(waiting) = self.shards.get_mut(usize::from(shard)) {
            waiting.ahead.push_back(start);
        }
    }

    /// Records that a request got its final outcome, or was given up.
    pub(super) fn ended(&mut self, shard: u16, now: u64) {
        let Some(waiting) = self.shards.get_mut(usize::from(shard)) else { return };
        waiting.catch_up(now);
        self.longest = self.longest.max(now.saturating_sub(waiting.since));
        waiting.since = now;
        waiting.open = waiting.open.saturating_sub(1);
    }

    pub(super) const fn longest(&self) -> u64 {
        self.longest
    }
}

impl Waiting {
    /// Starts counting the requests that have become due.
    fn catch_up(&mut self, now: u64) {
        while let Some(start) = self.ahead.pop_front_if(|start| *start <= now) {
            if self.open == 0 {
                self.since = self.since.max(start);
            }
            self.open = self.open.saturating_add(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_lasts_while_requests_wait_and_their_shard_answers_none() {
        let mut pauses = Pauses::of(2);
        pauses.begun(0, 10);
        pauses.begun(1, 10);
        pauses.begun(0, 10);
        pauses.ended(0, 15);
        assert_eq!(pauses.longest(), 5);
        // Shard 1 answers often; that does not make shard 0's pause shorter.
        for now in [20, 30, 40] {
            pauses.ended(1, now);
            pauses.begun(1, now);
        }
        assert_eq!(pauses.longest(), 10);
        pauses.ended(0, 41);
        assert_eq!(pauses.longest(), 26);
    }

    #[test]
    fn idle_time_is_not_a_pause() {
        let mut pauses = Pauses::of(1);
        pauses.begun(0, 0);
        pauses.ended(0, 3);
        // Requests do not wait before they are due.
        pauses.begun(0, 100);
        pauses.begun(0, 200);
        pauses.ended(0, 104);
        pauses.ended(0, 202);
        assert_eq!(pauses.longest(), 4);
        // For a request that became due while another was open, the pause starts with the other's
        // outcome.
        pauses.begun(0, 210);
        pauses.begun(0, 211);
        pauses.ended(0, 215);
        pauses.ended(0, 216);
        assert_eq!(pauses.longest(), 5);
    }
}
