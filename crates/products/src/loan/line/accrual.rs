//! Daily interest and penalties, exact to a millionth of a minor unit.
//!
//! Each day accrues interest on the principal outstanding at its start; charges never bear interest. Whole
//! units are posted on the billing day and before a payment, and the fraction is carried:
//! `posted × 10^6 + carry + dropped = Σ principal × ppm` over all days.
//!
//! Posted interest joins the open cycle. A penalty posted before a payment joins the oldest
//! overdue bill, so arrears are cured only when it is paid too.
//!
//! The cost cap cuts each daily rate to a 365th of the cap, and each one-off charge to what
//! [`Cost`] leaves. Only an early settlement or a case takes back a posted charge.

use bincode::{Decode, Encode};

use super::debts::{Item, Kind};
use super::{Line, Outcome, share};
use crate::model::calendar::BusinessDate;
use crate::model::rate::{PPM, Rate};

/// The divisor that turns principal × days × an annual rate in ppm into minor units.
pub(super) const YEAR: u64 = 365 * PPM;

/// Principal × the days after `from`, up to and including `until`.
pub(super) fn lent_days(principal: u64, from: BusinessDate, until: BusinessDate) -> u64 {
    principal.saturating_mul(until.days_since(from).into())
}

/// An accumulator, in millionths of a minor unit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Accrual {
    /// Accrued and not yet posted.
    pub carry: u128,
    /// The fractions forgiven whenever the line became free of debt.
    pub dropped: u128,
}

impl Accrual {
    pub(super) fn add(&mut self, principal_days: u64, ppm: u32) {
        self.carry =
            self.carry.saturating_add(u128::from(principal_days).saturating_mul(ppm.into()));
    }

    pub(super) fn whole(self) -> u64 {
        share(self.carry, 1_u8, PPM)
    }

    fn take_whole(&mut self) -> u64 {
        let whole = self.whole();
        self.carry = self.carry.rem_euclid(PPM.into());
        whole
    }

    pub(super) fn drop_carry(&mut self) {
        self.dropped = self.dropped.saturating_add(std::mem::take(&mut self.carry));
    }
}

/// How much was lent for how long, and what was charged for it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Cost {
    pub(super) principal_days: u64,
    pub(super) charged: u64,
}

impl Cost {
    fn lend(&mut self, principal: u64, days: u64) {
        self.principal_days = self.principal_days.saturating_add(principal.saturating_mul(days));
    }

    /// What may still be charged under a cap.
    pub(super) fn headroom(self, cap: Option<Rate>) -> u64 {
        cap.map_or(u64::MAX, |cap| self.allowed(cap).saturating_sub(self.charged))
    }

    /// What was charged above a cap.
    pub(super) fn excess(self, cap: Option<Rate>) -> u64 {
        cap.map_or(0, |cap| self.charged.saturating_sub(self.allowed(cap)))
    }

    fn allowed(self, cap: Rate) -> u64 {
        share(self.principal_days, cap.ppm(), YEAR)
    }

    /// Adds the difference between two costs.
    pub(super) const fn shift(&mut self, from: Self, to: Self) {
        self.principal_days = self
            .principal_days
            .saturating_add(to.principal_days)
            .saturating_sub(from.principal_days);
        self.charged = self.charged.saturating_add(to.charged).saturating_sub(from.charged);
    }
}

impl Line {
    /// Advances the date across days on which no principal and no bill's status changes.
    pub(super) fn accrue(&mut self, days: u32) {
        let first = self.today.plus_days(1);
        self.today = self.today.plus_days(days);
        let days = u64::from(days);
        let bearing = self.debts.sum(|item| self.is_charged_daily(item));
        let (mut penalised, mut in_grace) = (0_u64, 0_u64);
        let is_daily = |item: Item| {
            item.plan.and_then(|it| self.plan_details.get(&it)).is_some_and(|it| it.is_daily)
        };
        for bill in &mut self.bills {
            let principal = |item: Item| item.bill == bill.number && item.kind.is_principal();
            if bill.is_overdue() {
                penalised = penalised
                    .saturating_add(bill.penalised(self.debts.sum(principal), &self.options));
            } else {
                let free = self.debts.sum(|item| principal(item) && !item.kind.bears_interest());
                let late = days.min(self.today.days_since(bill.due).into());
                // A daily-interest plan has billed its interest only up to the due date.
                let daily = self.debts.sum(|item| principal(item) && is_daily(item));
                let free = free.saturating_sub(daily);
                in_grace = daily.saturating_mul(late);
                let at_risk = bill.penalised(free, &self.options).saturating_mul(late);
                bill.grace = bill.grace.saturating_add(free.saturating_mul(late));
                bill.grace_penalised = bill.grace_penalised.saturating_add(at_risk);
            }
        }
        if self.has_old_rates() {
            let current = self.current_bill().map(|bill| bill.number);
            let items = self.debts.iter().map(|(item, _)| item);
            let daily_in_grace: Vec<_> = items
                .filter(|it| Some(it.bill) == current && it.kind.is_principal() && is_daily(*it))
                .collect();
            self.accrue_at_old_rates(days);
            self.accrue_interest_of(in_grace, |item| daily_in_grace.contains(&item));
        } else {
            self.accrue_on(bearing.saturating_mul(days), penalised.saturating_mul(days));
            self.accrue_on(in_grace, 0);
        }
        self.note_late_days(first, days, penalised);
        if in_grace > 0 {
            self.note_grace_days(days);
        }
        self.cost.lend(self.receivables().principal, days);
        for (number, plan) in &mut self.plans {
            // Principal that bears a daily charge adds no headroom for other charges.
            let is_overdue =
                |number| self.bills.iter().any(|bill| bill.number == number && bill.is_overdue());
            let counts = |item: Item| {
                item.plan == Some(*number)
                    && item.kind == Kind::Instalment
                    && !is_overdue(item.bill)
            };
            plan.cost.lend(self.debts.sum(counts), days);
            if let Some(details) = self.plan_details.get_mut(number) {
                let unbilled = self.debts.of(plan.future).saturating_mul(days);
                details.lent_days = details.lent_days.saturating_add(unbilled);
            }
        }
    }

    /// Charges the penalty on the penalised part of principal × days, and interest on the rest.
    pub(super) fn accrue_on(&mut self, principal_days: u64, penalised: u64) {
        self.interest.add(principal_days.saturating_sub(penalised), self.options.interest_ppm());
        self.penalty.add(penalised, self.options.penalty_ppm());
    }

    pub(super) fn is_charged_daily(&self, item: Item) -> bool {
        item.kind.bears_interest() || item.kind.is_principal() && self.is_overdue(item.bill)
    }
}

impl Outcome {
    /// Posts what has accrued, before a payment.
    pub(super) fn post_accrued(&mut self) {
        self.post_accrued_to(self.line.oldest_overdue().unwrap_or(self.line.cycle));
    }

    pub(super) fn post_accrued_to(&mut self, penalty_bill: u32) {
        let (interest, penalty) = (self.line.interest.take_whole(), self.line.penalty.take_whole());
        self.charge(Kind::Interest.on(self.line.cycle), interest);
        self.charge(Kind::Penalty.on(penalty_bill), penalty);
    }

    /// Adds interest, a fee or a penalty to the debt, and posts the income.
    pub(super) fn charge(&mut self, item: Item, amount: u64) {
        self.post(item.kind.receivable(), item.kind.income(), amount);
        self.line.debts.add(item, amount);
        self.line.cost.charged = self.line.cost.charged.saturating_add(amount);
        if let Some(plan) = item.plan.and_then(|number| self.line.plans.get_mut(&number)) {
            plan.cost.charged = plan.cost.charged.saturating_add(amount);
        }
    }
}
