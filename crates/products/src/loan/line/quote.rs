//! Everything that a borrower owes, most expensive first.
//!
//! A debt's cost is the simple annual rate that it bears today; equal rates keep the allocation
//! order. The amounts add up to the price of settling every plan and repaying the rest. To rank the
//! debts of several lines, merge their lists by rate.

use std::cmp::Reverse;

use ledger::Feature;

use super::debts::{FUTURE, Item};
use super::{Account, Funds, LateCharge, Line, Outcome, share, sum};

/// The part of the line that holds a debt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Debt {
    /// On the bill with this number.
    Bill(u32),
    /// In the open cycle.
    Unbilled,
    /// In this plan: its unbilled principal and the charges for settling it today.
    Plan(u32),
    WrittenOff,
    /// Withheld by an open dispute.
    Disputed,
}

/// The part of a debt that bears one rate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Owed {
    pub debt: Debt,
    /// The amount that pays it off today.
    pub amount: u64,
    /// Its simple annual rate, in parts per million.
    pub annual_ppm: u32,
}

impl Line {
    /// All debts on the line's date, with accrued charges, most expensive first.
    #[must_use]
    pub fn owed(&self) -> Vec<Owed> {
        let mut posted = Outcome::of(self);
        posted.post_accrued();
        let mut all: Vec<Owed> = Vec::new();
        for (item, mut amount) in posted.line.debts.iter() {
            let mut annual_ppm = self.borne_annual_ppm(item);
            let mut debt =
                if item.bill == self.cycle { Debt::Unbilled } else { Debt::Bill(item.bill) };
            if item.is_disputed() {
                debt = Debt::Disputed;
            } else if let (FUTURE, Some(number)) = (item.bill, item.plan) {
                debt = Debt::Plan(number);
                annual_ppm = self.plans.get(&number).map_or(0, |plan| plan.annual_ppm);
                amount = posted.line.with_settlement(number, amount);
            }
            match all.iter_mut().find(|owed| (owed.debt, owed.annual_ppm) == (debt, annual_ppm)) {
                Some(owed) => owed.amount = owed.amount.saturating_add(amount),
                None => all.push(Owed { debt, amount, annual_ppm }),
            }
        }
        if self.written_off > 0 {
            all.push(Owed { debt: Debt::WrittenOff, amount: self.written_off, annual_ppm: 0 });
        }
        all.sort_by_key(|owed| Reverse(owed.annual_ppm));
        all
    }

    /// A plan's unbilled principal, with the charges and the rebate of settling it.
    fn with_settlement(&self, plan: u32, unbilled: u64) -> u64 {
        let mut trial = Outcome::of(self);
        trial.settle(plan, Funds::Wallet).map_or(unbilled, |()| {
            let debited = |accounts: [Account; 2]| sum(accounts.map(|it| trial.debited(it)));
            let charges = debited([Account::Interest, Account::Fees]);
            let rebate = debited([Account::InterestIncome, Account::FeeIncome]);
            unbilled.saturating_add(charges).saturating_sub(rebate)
        })
    }

    /// If only a bill's minimum bears the penalty, this is the mean over the bill's principal.
    pub(super) fn borne_annual_ppm(&self, item: Item) -> u32 {
        let ranked = self.daily_ppm(item).saturating_mul(365);
        let bill = self.bills.iter().find(|it| it.number == item.bill && it.is_overdue());
        let Some(bill) =
            bill.filter(|_| item.kind.is_principal() && self.has(Feature::CreditFacts))
        else {
            return ranked;
        };
        let principal = self.debts.sum(|it| it.bill == item.bill && it.kind.is_principal());
        let penalised = bill.penalised(principal, &self.options);
        let daily = sum([
            penalised.saturating_mul(self.options.penalty_ppm().into()),
            principal.saturating_sub(penalised).saturating_mul(self.interest_ppm_of(item).into()),
        ]);
        u32::try_from(share(daily, 365_u16, principal)).unwrap_or(ranked)
    }

    /// Overdue principal ranks at the penalty rate, even if only the minimum payment bears the
    /// penalty.
    pub(super) fn daily_ppm(&self, item: Item) -> u32 {
        let has_penalty = !matches!(self.options.late_charge, LateCharge::Once(..));
        if !self.is_charged_daily(item) {
            0
        } else if has_penalty && self.is_overdue(item.bill) {
            self.options.penalty_ppm()
        } else {
            self.interest_ppm_of(item)
        }
    }
}
