//! Tells whether a replica is far behind its group, so that gateways can send stale reads elsewhere.
//!
//! A count of entries says little about age, and an idle group's log time stands still. So a replica that hears from its
//! leader notes the commit index and the time. Once it has applied that entry, it has all that was committed by then.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use crate::group::Group;
use crate::runtime::{self, Instant};

/// A replica that may lack older entries is behind. It is longer than an election after a silent leader takes to begin.
const AGE_MAX: Duration = Duration::from_secs(2);

/// A replica that may lack older entries serves no stale reads. It is far longer than an election or a restart.
const STALENESS_MAX: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(crate) struct Freshness {
    is_behind: AtomicBool,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    /// A commit index that is not applied yet, and until when applying it would make the replica fresh.
    target: Option<(u64, Instant)>,
    /// `None` while nothing is known of the replica's age.
    fresh_until: Option<Instant>,
}

impl Freshness {
    /// A replica that starts from its disk is behind until it has heard from a leader. That of a split or a merge is not.
    pub(crate) fn new(is_fresh: bool) -> Self {
        let fresh_until = is_fresh.then(|| runtime::instant_in(AGE_MAX));
        let state = Mutex::new(State { target: None, fresh_until });
        Self { is_behind: AtomicBool::new(!is_fresh), state }
    }

    /// Called at each heartbeat. `committed` is the leader's commit index, if it has just been heard.
    pub(crate) fn update(&self, committed: Option<u64>, applied: u64) {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let newest = committed.map(|index| (index, runtime::instant_in(AGE_MAX)));
        let mut waiting = None;
        for (index, until) in state.target.take().into_iter().chain(newest) {
            if index <= applied {
                state.fresh_until = Some(until);
            } else {
                waiting = waiting.or(Some((index, until)));
            }
        }
        state.target = waiting;
        self.is_behind.store(state.fresh_until.is_none_or(runtime::is_past), Ordering::Relaxed);
    }

    /// It reads the clock, because a process that was paused has had no heartbeat.
    fn is_too_old(&self, now: Instant) -> bool {
        let fresh_until = self.state.lock().unwrap_or_else(PoisonError::into_inner).fresh_until;
        let age = |until| now.saturating_duration_since(until).saturating_add(AGE_MAX);
        fresh_until.is_none_or(|until| age(until) >= STALENESS_MAX)
    }
}

impl Group {
    /// Whether this replica may lack entries that were committed more than two seconds ago.
    #[must_use]
    pub fn is_behind(&self) -> bool {
        self.freshness.is_behind.load(Ordering::Relaxed)
    }

    /// Whether this replica may lack entries that were committed more than a minute ago.
    #[must_use]
    pub fn is_too_old(&self) -> bool {
        self.freshness.is_too_old(Instant::now())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_is_too_old_until_it_has_caught_up_and_a_minute_after_that() {
        let freshness = Freshness::new(false);
        freshness.update(Some(7), 6);
        assert!(freshness.is_too_old(Instant::now()));
        freshness.update(None, 7);
        assert!(!freshness.is_too_old(runtime::instant_in(STALENESS_MAX / 2)));
        assert!(freshness.is_too_old(runtime::instant_in(STALENESS_MAX)));
    }
}
