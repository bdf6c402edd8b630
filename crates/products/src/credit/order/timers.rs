//! Bringing a line up to date.
//!
//! A deadline runs one timer. A request first runs all overdue timers within its own step, so its
//! result never depends on the shard's progress through a billing day.
//!
//! A card repayment counts on the day on which it was requested. The line's date therefore waits
//! for the bank, for at most [`super::BANK_WAIT_MS`].

use ledger::Time;

use super::draft::Draft;
use super::journal::Route;
use super::pending::Pending;
use crate::model::calendar::BusinessDate;

impl Draft<'_> {
    pub(super) fn catch_up(&mut self) {
        while self.advance() {}
        self.review_restore();
    }

    /// Moves to the next timer or towards today. Returns whether anything was due.
    pub(super) fn advance(&mut self) -> bool {
        self.restart_bank_waits();
        self.collect_prepaid();
        self.book_confirmed();
        if self.retry_autopay() {
            return true;
        }
        let stops = self.body.pending.iter().filter(|pending| pending.stops_clock(self.now));
        let until = stops.map(|pending| pending.activity.date).fold(self.last_date(), Ord::min);
        let before = self.body.line.today();
        let until = self.autopay_due().map_or(until, |_| until.min(before.plus_days(1)));
        if until > before {
            self.avert_arrears();
            let advanced = self.body.line.advance(until);
            self.spare_card(&advanced.line);
            self.commit(advanced, Route::Direct);
            self.book_confirmed();
        }
        self.body.line.today() > before
    }

    pub(super) fn deadline(&self) -> Option<Time> {
        let (line, all) = (&self.body.line, self.body.pending.iter());
        if all.clone().any(Pending::is_unsent) || self.prepaid_debt() > 0 {
            return Some(self.now);
        }
        let stops = all.filter(|pending| pending.stops_clock(self.now));
        let reached = stops.clone().filter(|pending| pending.activity.date <= line.today());
        reached.map(Pending::waits_until).max().or_else(|| self.next_try()).or_else(|| {
            let dates = stops.map(|pending| pending.activity.date).chain(line.next_timer());
            let next_day = self.autopay_due().map(|_| line.today().plus_days(1));
            dates.chain(next_day).min().map(BusinessDate::start)
        })
    }
}
