//! Setting an order's total, and lowering it.

use ledger::{Plant, Rejection};

use super::body::Stage;
use super::plan::Collection;
use super::terms::Lines;
use super::transition::{Ruling, Transition};
use crate::event::service_order::{Change, PaidBy};

impl Transition<'_> {
    pub(super) fn complete(&mut self, lines: Lines, total: u64) -> Ruling {
        if self.body.stage != Stage::Confirmed {
            return Err(self.wrong_state());
        }
        lines.check_total(total)?;
        if total > self.body.cap {
            return Err(Rejection::RiskFundExceeded { cap: self.body.cap, requested: total });
        }
        let collection = Collection::new(total, self.body.terms.is_pay_later, self.present.now);
        (self.body.terms.lines, self.body.collection) = (lines, Some(collection));
        self.body.stage = Stage::Unpaid;
        self.report(Change::Completed);
        self.return_deposit(total);
        if total == 0 {
            self.end(Stage::Done, Change::Waived);
        } else if self.body.is_deposit_paid {
            self.body.paid_by = Some(PaidBy::Deposit);
            self.body.stage = Stage::Collected { lender: None, request: None };
        } else if !self.body.terms.is_pay_later {
            return self.collect();
        }
        Ok(())
    }

    pub(super) fn modify(&mut self, lines: Lines, total: u64, reason: String) -> Ruling {
        if !(Plant::ModifyInFlight.is_on() && self.body.is_collecting()) {
            self.check_unpaid()?;
        }
        lines.check_total(total)?;
        if total > self.amount() {
            return Err(Rejection::TotalIncreased { total: self.amount(), requested: total });
        }
        self.collection()?.total = total;
        (self.body.terms.lines, self.body.reason) = (lines, reason);
        self.body.requested_return = self.body.requested_return.map(|it| it.min(total));
        self.report(Change::Modified);
        self.lower_default(total);
        if total == 0 {
            self.end(Stage::Done, Change::Waived);
        }
        Ok(())
    }

    pub(super) fn mark_paid_elsewhere(&mut self) -> Ruling {
        if Plant::SyncInFlight.is_on() && self.body.is_collecting() {
            self.body.paid_by = Some(PaidBy::Elsewhere);
            return Ok(());
        }
        self.check_unpaid()?;
        self.end_paid(PaidBy::Elsewhere)
    }
}
