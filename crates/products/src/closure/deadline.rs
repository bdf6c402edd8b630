//! When a closure is next due.

use ledger::{Step, Time};

use super::action::encode;
use crate::model::closure::{Body, Dormancy};

/// Days between checks of a wallet's activity. Polling means that payments never have to wake the
/// closure.
const CHECK_DAYS: u16 = 30;

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

impl Dormancy {
    pub(super) fn ends(self) -> Time {
        days_after(self.idle_since, self.idle_days)
    }
}

pub(super) fn days_after(time: Time, days: u16) -> Time {
    time.plus_ms(DAY_MS.saturating_mul(days.into()))
}

impl Body {
    /// Stores the closure of an open wallet. A blocked close is tried again each day.
    pub(super) fn waiting(&self, now: Time) -> Step {
        let due = match &self.notice {
            Some(notice) if now < notice.close_at => notice.review_by().or(Some(notice.close_at)),
            Some(notice) => notice.review_by().or(Some(days_after(now, 1))),
            None if self.dormancy.is_some_and(|it| it.ends() <= now) => Some(days_after(now, 1)),
            None => self.dormancy.map(|it| it.ends().min(days_after(now, CHECK_DAYS))),
        };
        Step::new(encode(self), due)
    }

    /// Stores the closure of a closed wallet.
    pub(super) fn closed(&self) -> Step {
        Step::new(encode(self), None)
    }
}
