//! Bringing a line up to date.
//!
//! A deadline runs one timer. A request first runs all timers that are late, within its own step, so
//! its result never depends on how far the shard has got with a billing day.
//!
//! A card repayment counts on the day on which it was asked for. The line's date therefore waits for
//! the bank, for at most [`super::BANK_WAIT_MS`].

use ledger::Time;

use super::action::funds;
use super::draft::Draft;
use super::journal::Route;
use super::pending::Pending;
use super::{Activity, ActivityId, ActivityKind, CreditEvent};
use crate::BusinessDate;
use crate::credit::line::{Allocation, Operation};
use crate::customer::credit::CreditUse;

impl Draft<'_> {
    pub(super) fn catch_up(&mut self) {
        while self.advance() {}
    }

    /// Moves to the next timer or towards today. Returns whether the date has changed.
    pub(super) fn advance(&mut self) -> bool {
        self.book_confirmed();
        let stops = self.body.pending.iter().filter(|pending| pending.stops_clock(self.now));
        let until = stops.map(|pending| pending.activity.date).fold(self.today(), Ord::min);
        let before = self.body.line.today();
        if until > before {
            self.commit(self.body.line.advance(until), Route::Direct);
            self.book_confirmed();
        }
        self.body.line.today() > before
    }

    pub(super) fn deadline(&self) -> Option<Time> {
        let (line, all) = (&self.body.line, self.body.pending.iter());
        if all.clone().any(Pending::is_unsent) {
            return Some(self.now);
        }
        let stops = all.filter(|pending| pending.stops_clock(self.now));
        let reached = stops.clone().filter(|pending| pending.activity.date <= line.today());
        reached.map(Pending::waits_until).max().or_else(|| {
            let dates = stops.map(|pending| pending.activity.date).chain(line.next_timer());
            dates.min().map(BusinessDate::start)
        })
    }

    /// Collects as much as the wallet has or the card's limit allows, and reports the rest as missed.
    pub(super) fn autopay(&mut self, bill: u32, owed: u64) {
        let card = self.body.autopay_card;
        let most = match (card, &self.borrower) {
            (None, _) => self.spendable(),
            (Some(_), borrower) => borrower.as_ref().map_or(owed, |it| it.card_order_max()),
        };
        let (id, date, minor) = (ActivityId::Autopay(bill), self.body.line.today(), owed.min(most));
        let activity = Activity { card, ..Activity::new(id, ActivityKind::Repayment, date, minor) };
        let operation = Operation::Repay(funds(card), minor, Allocation::OldestFirst);
        let collected = self.collect(activity, operation, CreditUse::Autopay(card));
        let missing = collected.map_or(owed, |()| owed.saturating_sub(minor));
        if missing > 0 {
            self.report(CreditEvent::AutopayMissed { bill, missing });
        }
    }
}
