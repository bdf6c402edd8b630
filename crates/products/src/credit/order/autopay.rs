//! Autopay.
//!
//! It collects at the start of the due date. From feature level 3, it tries again for what is missing
//! every six hours until the grace days end. A day's last try is at the midnight that ends it, and
//! runs before the line's date moves on. So money that arrives at any time of the last grace day is on time.

use ledger::{Feature, Time};

use super::action::funds;
use super::draft::Draft;
use super::pending::Pending;
use super::{Activity, ActivityId, ActivityKind, CreditEvent};
use crate::credit::line::{Allocation, OpenBill, Operation};
use crate::customer::credit::CreditUse;

const TRY_EVERY_MS: u64 = 6 * 60 * 60 * 1_000;

impl Draft<'_> {
    /// The first attempt. Any shortfall is reported as missed.
    pub(super) fn autopay(&mut self, bill: u32, owed: u64) {
        let missing = owed.saturating_sub(self.collect_by_autopay(ActivityId::Autopay(bill), owed));
        if missing > 0 {
            self.report(CreditEvent::AutopayMissed { bill, missing });
        }
    }

    /// The bill that is due, if autopay has not collected all of it yet.
    pub(super) fn retried_bill(&self) -> Option<OpenBill> {
        let line = &self.body.line;
        let bill = line.bills().last().filter(|it| !it.is_overdue && it.due <= line.today());
        bill.filter(|_| line.has(Feature::AutopayRetries) && line.autopay_amount() > 0)
    }

    /// The next attempt on the line's date. There is none while a pending repayment may still cover
    /// the bill.
    pub(super) fn next_try(&self) -> Option<Time> {
        self.retried_bill()?;
        let may_cover = |it: &Pending| {
            it.activity.kind == ActivityKind::Repayment
                && (it.stops_clock(self.now) || self.body.autopay_card.is_some())
        };
        if self.body.pending.iter().any(may_cover) {
            return None;
        }
        self.tries().find(|at| *at > self.body.personal.tried_until)
    }

    fn tries(&self) -> impl Iterator<Item = Time> + use<> {
        let start = self.body.line.today().start();
        (1..=4_u64).map(move |number| start.plus_ms(number.saturating_mul(TRY_EVERY_MS)))
    }

    /// Makes a single attempt in place of all those that are due on the line's date. Returns
    /// whether any was due.
    pub(super) fn retry_autopay(&mut self) -> bool {
        let is_due = self.next_try().is_some_and(|at| at <= self.now);
        let latest = self.tries().take_while(|at| *at <= self.now).last();
        let Some((bill, at)) = self.retried_bill().zip(latest).filter(|_| is_due) else {
            return false;
        };
        self.body.personal.tried_until = at;
        let number = at.0.saturating_sub(bill.due.start().0) / TRY_EVERY_MS;
        let id = ActivityId::AutopayRetry(bill.number, number.try_into().unwrap_or(u16::MAX));
        self.collect_by_autopay(id, self.body.line.autopay_amount());
        true
    }

    /// Collects up to the wallet's balance or the limit of one card order, and returns the amount
    /// collected.
    fn collect_by_autopay(&mut self, id: ActivityId, owed: u64) -> u64 {
        let card = self.body.autopay_card;
        let most = match (card, &self.borrower) {
            (None, _) => self.spendable(),
            (Some(_), borrower) => borrower.as_ref().map_or(owed, |it| it.card_order_max()),
        };
        let (date, minor) = (self.body.line.today(), owed.min(most));
        let activity = Activity { card, ..Activity::new(id, ActivityKind::Repayment, date, minor) };
        let operation = Operation::Repay(funds(card), minor, Allocation::OldestFirst);
        self.collect(activity, operation, CreditUse::Autopay(card)).map_or(0, |()| minor)
    }
}
