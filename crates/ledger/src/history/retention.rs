//! Retention: how long the ledger remembers keys and transfers.
//!
//! Keys, ended holds and the data for reversals are kept for 400 days. After that, a logged command
//! may advance the *cut-off*, and records before it are *forgotten*: they no longer affect any
//! outcome. The ledger enforces this itself, because replicas have different volumes and must still
//! give the same answers. Storage may thus delete those records at any time, or never. Child
//! records must stay, because one can be the current version of an object.
//!
//! A forgotten UUIDv7 key is refused, because its timestamp shows that it may have been used. A
//! forgotten free-form key or hold id counts as new. A forgotten transfer cannot be reversed.
//!
//! Invariant: the cut-off is the start of a UTC day, never moves back, and is at least 400 days
//! before log time.

use std::collections::VecDeque;

use bincode::{Decode, Encode};

use crate::model::date::DAY_MS;
use crate::model::id::Time;

/// The log index at which a day began.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
struct Day {
    begins: Time,
    index: u64,
}

/// The cut-off, and the first log index of each day since.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) struct Retention {
    cut_off: Time,
    days: VecDeque<Day>,
}

impl Retention {
    /// Records before this time are forgotten. Zero if none are.
    pub(crate) const fn cut_off(&self) -> Time {
        self.cut_off
    }

    pub(crate) fn forgets(&self, at: Time) -> bool {
        at < self.cut_off
    }

    /// Whether a record of this log index is forgotten, that is, whether its log time is before the
    /// cut-off.
    pub(crate) fn forgets_index(&self, index: u64) -> bool {
        self.cut_off > Time(0) && self.days.front().is_some_and(|day| index < day.index)
    }

    /// Records that the entry at `index` has advanced log time to `now`.
    pub(crate) fn passes(&mut self, now: Time, index: u64) {
        let begins = day_of(now);
        if self.days.back().is_none_or(|last| last.begins < begins) {
            self.days.push_back(Day { begins, index });
        }
    }

    /// Advances the cut-off to the start of the day of `before`. It never moves back.
    pub(crate) fn forget(&mut self, before: Time) {
        self.cut_off = self.cut_off.max(day_of(before));
        while self.days.front().is_some_and(|day| day.begins < self.cut_off) {
            self.days.pop_front();
        }
    }
}

fn day_of(at: Time) -> Time {
    Time(at.0.saturating_sub(at.0 % DAY_MS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_index_is_forgotten_when_its_time_is() {
        let mut retention = Retention::default();
        let times = [5, DAY_MS - 1, DAY_MS, DAY_MS, 4 * DAY_MS + 7, 5 * DAY_MS, 900 * DAY_MS];
        for (index, at) in (10..).zip(times) {
            retention.passes(Time(at), index);
        }
        for before in [0, DAY_MS - 1, DAY_MS + 1, 3 * DAY_MS, 2 * DAY_MS, 5 * DAY_MS, 500 * DAY_MS]
        {
            retention.forget(Time(before));
            assert_eq!(retention.cut_off().0 % DAY_MS, 0);
            for (index, at) in (10..).zip(times) {
                let by_time = retention.forgets(Time(at));
                assert_eq!(
                    retention.forgets_index(index),
                    by_time,
                    "{index} at {at}, before {before}"
                );
            }
        }
        assert_eq!(retention.cut_off(), Time(500 * DAY_MS), "never back");
        assert_eq!(retention.days.len(), 1);
    }
}
