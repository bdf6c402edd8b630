//! Keeps automatic leader moves away from a node whose disk is slow.
//!
//! Such a node answers every heartbeat, so its peers find it steady. But it cannot sync its vote in time, or stalls as a
//! leader, and either costs the group an election. So the node itself declines [offers](super::lead_offer) after a slow sync.
//!
//! A disk may be slow only under a leader's load, or have nothing to write as a follower. Only a move shows that, so each
//! move that a slow sync follows doubles the wait for the next.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::runtime::Instant;

/// The longest wait, and how long a disk must be fast after a move for that move to count as a success.
const BACKOFF_MAX: Duration = Duration::from_secs(600);

#[derive(Debug, Default)]
pub(super) struct SlowDisk(Mutex<Record>);

#[derive(Debug, Default)]
struct Record {
    declines_until: Option<Instant>,
    /// When the node last accepted an offer, if no sync has been slow since.
    accepted_at: Option<Instant>,
    /// The wait after the last move that failed.
    backoff: Duration,
}

impl SlowDisk {
    /// Records a slow sync. `steady_after` is the time for which any node must be fit before leaders move to it.
    pub(super) fn note_slow_sync(&self, now: Instant, steady_after: Duration) {
        let mut record = self.lock();
        let mut wait = steady_after.saturating_mul(2).min(BACKOFF_MAX);
        match record.accepted_at.take().map(|at| now.saturating_duration_since(at)) {
            Some(passed) if passed < BACKOFF_MAX => {
                wait = record.backoff.max(wait).saturating_mul(2).min(BACKOFF_MAX);
                record.backoff = wait;
            }
            Some(_) => record.backoff = Duration::ZERO,
            None => {}
        }
        if record.declines_until.is_none_or(|until| until <= now) {
            tracing::warn!(?wait, "the log's disk is slow: no leader moves here until it is fast");
        }
        record.declines_until = record.declines_until.max(now.checked_add(wait));
    }

    pub(super) fn note_accepted(&self, now: Instant) {
        self.lock().accepted_at = Some(now);
    }

    pub(super) fn declines(&self, now: Instant) -> bool {
        self.lock().declines_until.is_some_and(|until| now < until)
    }

    fn lock(&self) -> MutexGuard<'_, Record> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STEADY_AFTER: Duration = Duration::from_secs(15);

    /// The seconds of an hour at which a node accepts a leader, if it loses it at each slow sync.
    fn moves(is_slow: impl Fn(u64, bool) -> bool) -> Vec<u64> {
        let (disk, start) = (SlowDisk::default(), Instant::now());
        let (mut moves, mut leads) = (Vec::new(), false);
        for second in 0..3_600 {
            let now = start.checked_add(Duration::from_secs(second)).unwrap();
            if is_slow(second, leads) {
                disk.note_slow_sync(now, STEADY_AFTER);
                leads = false;
            } else if !leads && !disk.declines(now) {
                disk.note_accepted(now);
                moves.push(second);
                leads = true;
            }
        }
        moves
    }

    #[test]
    fn a_disk_that_is_often_slow_gets_no_leader_until_it_has_recovered() {
        assert_eq!(moves(|second, _| second <= 1_000 && second.is_multiple_of(20)), [1_030]);
    }

    #[test]
    fn a_disk_that_is_slow_only_as_a_leader_is_tried_ever_less_often() {
        assert_eq!(moves(|_, leads| leads), [0, 61, 182, 423, 904, 1_505, 2_106, 2_707, 3_308]);
    }

    #[test]
    fn ten_good_minutes_as_a_leader_end_the_backoff() {
        let slow = [1, 62, 1_000, 1_031];
        assert_eq!(moves(|second, _| slow.contains(&second)), [0, 61, 182, 1_030, 1_091]);
    }
}
