//! Notices that the cluster was restored from a backup.
//!
//! A restored log continues at the time of the restore in microseconds, or at least 2^40 entries on. So it is far ahead of
//! where the last run in the backup saw it.

use client::{Time, ValueDate};
use serde::{Deserialize, Serialize};

use crate::day::{Day, Days};
use crate::mirror::Mirror;

/// A restore takes more than a second.
const JUMP_MIN: u64 = 1_000_000;
/// No log grows by this much.
const JUMP_SURE: u64 = 1 << 40;
/// A lower index is not a time, because the operator chose the restore id.
const TIMED_INDEX_MIN: u64 = 1 << 50;

/// Where a run saw the mirror's log.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Watch {
    index: u64,
    millis: u64,
    /// The days whose payouts a restore may have lost, until a person has confirmed that all are accounted for.
    pub(crate) lost: Option<Days>,
}

impl Watch {
    /// What this run must record, if anything.
    pub(super) fn next(self, mirror: &Mirror) -> Option<Self> {
        let (index, millis) = (mirror.log_index, mirror.now.0);
        let day = |millis| Day::from(ValueDate::at(Time(millis)));
        let jump = (self.millis * 1_000).saturating_sub(self.index).clamp(JUMP_MIN, JUMP_SURE);
        let jump = if self.index < JUMP_SURE { JUMP_SURE - self.index } else { jump };
        if index.saturating_sub(self.index) < jump {
            return (day(self.millis) < mirror.today()).then_some(Self { index, millis, ..self });
        }
        let restored = if index < TIMED_INDEX_MIN { millis } else { millis.min(index / 1_000) };
        // The bank's day may be behind ours.
        let first = self.lost.map_or_else(|| day(self.millis).plus(-1), |it| it.0);
        Some(Self { index, millis, lost: Some(Days(first, day(restored))) })
    }

    pub(crate) const fn confirmed(self) -> Self {
        Self { lost: None, ..self }
    }
}
