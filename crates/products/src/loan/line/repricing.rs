//! Changes of a line's daily interest and of its billing day. Neither changes what was agreed earlier.
//!
//! A new rate goes into the options, so new borrowing needs no rule. Principal that is owed then is
//! marked with its old rate: ordinary principal in the item's `plan`, and a plan in [`Repricing`].
//!
//! A plan's periods follow the billing day, so a new day waits until no plan has periods to bill. It
//! then postpones the next bill, and never brings one forward.

use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};
use ledger::{Feature, Rejection};

use super::billing::Bill;
use super::clock::day_after;
use super::debts::{FUTURE, Item};
use super::options::ppm;
use super::timeline::Charges;
use super::{Line, LineRefusal, Outcome, share};
use crate::model::calendar::BusinessDate;

/// Set in an item's `plan` when the other bits hold a daily rate. No plan number gets this high.
const RATE_MARK: u32 = 1 << 31;

/// Maximum old rates kept for ordinary principal. Beyond that, the highest rate is lowered to the
/// next one.
const OLD_RATES_MAX: usize = 4;

#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Repricing {
    /// The original daily rate of each open plan, if the line's rate has changed since it began.
    plan_ppm: BTreeMap<u32, u32>,
    /// A billing day that is not in force yet.
    bill_day: Option<u8>,
    /// When the billing day last changed.
    moved_on: Option<BusinessDate>,
}

impl Repricing {
    pub(super) fn has_moved_bill_day_since(&self, date: BusinessDate) -> bool {
        self.moved_on.is_some_and(|moved| moved >= date)
    }
}

impl Item {
    /// The mark of an old rate, which ordinary principal keeps wherever it goes.
    pub(super) fn rate_mark(self) -> Option<u32> {
        self.plan.filter(|plan| plan & RATE_MARK != 0)
    }
}

impl Line {
    /// The daily interest that an item bears, or would bear.
    pub(super) fn interest_ppm_of(&self, item: Item) -> u32 {
        let marked = item.rate_mark().map(|mark| mark & !RATE_MARK);
        let of_plan = || self.servicing.repricing.plan_ppm.get(&item.plan?).copied();
        marked.or_else(of_plan).unwrap_or_else(|| self.options.interest_ppm())
    }

    pub(super) fn has_old_rates(&self) -> bool {
        let current = self.options.interest_ppm();
        self.debts.iter().any(|(item, _)| self.interest_ppm_of(item) != current)
    }

    /// Charges principal × days at the mean rate of the wanted items.
    pub(super) fn accrue_interest_of(
        &mut self,
        principal_days: u64,
        wanted: impl Fn(Item) -> bool,
    ) {
        let items: Vec<_> = self.debts.iter().filter(|(item, _)| wanted(*item)).collect();
        let whole = self.debts.sum(wanted);
        if whole == 0 {
            self.interest.add(principal_days, self.options.interest_ppm());
        }
        let mut by_rate: BTreeMap<u32, u64> = BTreeMap::new();
        for (item, amount) in items {
            let sum = by_rate.entry(self.interest_ppm_of(item)).or_default();
            *sum = sum.saturating_add(amount);
        }
        for (rate, amount) in by_rate {
            self.interest.add(share(principal_days, amount, whole), rate);
        }
    }

    /// Charges a bill's grace days: the penalty on the `penalised` part, and interest at the bill's
    /// own rates on the rest.
    pub(super) fn accrue_grace(&mut self, bill: Bill, penalised: u64) -> Charges {
        let before = self.accrued();
        if self.has_old_rates() {
            self.penalty.add(penalised, self.options.penalty_ppm());
            let is_own = |item: Item| item.bill == bill.number && item.kind.is_principal();
            self.accrue_interest_of(bill.grace.saturating_sub(penalised), is_own);
        } else {
            self.accrue_on(bill.grace, penalised);
        }
        self.accrued().minus(before)
    }

    /// Accrues `days` of charges on a line whose debts bear different rates.
    pub(super) fn accrue_at_old_rates(&mut self, days: u64) {
        let charged: BTreeSet<Item> = self
            .debts
            .iter()
            .map(|(item, _)| item)
            .filter(|it| self.is_charged_daily(*it))
            .collect();
        for number in charged.iter().map(|item| item.bill).collect::<BTreeSet<_>>() {
            let is_own = |item: Item| item.bill == number && charged.contains(&item);
            let principal = self.debts.sum(is_own);
            let overdue = self.bills.iter().find(|bill| bill.number == number && bill.is_overdue());
            let penalised = overdue.map_or(0, |bill| bill.penalised(principal, &self.options));
            self.penalty.add(penalised.saturating_mul(days), self.options.penalty_ppm());
            self.accrue_interest_of(
                principal.saturating_sub(penalised).saturating_mul(days),
                is_own,
            );
        }
    }

    /// The billing day that the lender has set, while it is not in force yet.
    #[must_use]
    pub fn coming_bill_day(&self) -> Option<u8> {
        self.servicing.repricing.bill_day
    }

    /// The date of the next bill, with the postponement that a coming billing day will cause.
    #[must_use]
    pub fn next_bill_date(&self) -> BusinessDate {
        let eve = self.next_bill.start().minus_ms(1);
        self.movable_bill_day().map_or(self.next_bill, |day| day_after(BusinessDate::at(eve), day))
    }

    fn movable_bill_day(&self) -> Option<u8> {
        self.coming_bill_day().filter(|_| self.debts.sum(|item| item.bill == FUTURE) == 0)
    }

    /// Puts a coming billing day in force, if that bills nothing sooner and shortens no plan.
    /// On the old billing day it must run before the bill is issued.
    pub(super) fn move_bill_day(&mut self) {
        let Some(day) = self.movable_bill_day() else { return };
        let is_billing = self.today == self.next_bill;
        let next = if is_billing { self.next_bill_date() } else { day_after(self.today, day) };
        if next >= self.next_bill || self.debts.is_empty() {
            (self.bill_day, self.next_bill) = (day, next);
            let today = self.today;
            let repricing = &mut self.servicing.repricing;
            (repricing.bill_day, repricing.moved_on) = (None, Some(today));
        }
    }

    pub(super) fn tidy_repricing(&mut self) {
        self.move_bill_day();
        let open: BTreeSet<u32> = self.plans.keys().copied().collect();
        self.servicing.repricing.plan_ppm.retain(|number, _| open.contains(number));
    }

    /// Marks existing debt with the line's current rate, unless that equals `new_ppm`.
    pub(super) fn keep_rate_apart_from(&mut self, new_ppm: u32) {
        let old = self.options.interest_ppm();
        if old == new_ppm {
            return;
        }
        self.mark_rate(|item| item.kind.is_principal() && item.plan.is_none(), RATE_MARK | old);
        for number in self.plans.keys().copied().collect::<Vec<_>>() {
            self.servicing.repricing.plan_ppm.entry(number).or_insert(old);
        }
    }

    /// Copies the plan rates from an earlier state of the line, because a bounce may reopen those
    /// plans.
    pub(super) fn keep_plan_rates_of(&mut self, earlier: &Self) {
        self.servicing.repricing.plan_ppm.extend(&earlier.servicing.repricing.plan_ppm);
    }

    /// Takes back a move of the billing day that only a bounced repayment made possible.
    pub(super) fn keep_bill_day_of(&mut self, unpaid: &Self) {
        if self.debts.is_empty() && self.bill_day != unpaid.bill_day {
            self.servicing.repricing.bill_day.get_or_insert(self.bill_day);
            (self.bill_day, self.next_bill) = (unpaid.bill_day, unpaid.next_bill);
        }
    }

    fn change_rate(&mut self, daily_ppm: u32) {
        self.keep_rate_apart_from(daily_ppm);
        let marks: BTreeSet<u32> = self.debts.iter().filter_map(|(it, _)| it.rate_mark()).collect();
        if let Some(&highest) = marks.iter().take(OLD_RATES_MAX).next_back() {
            self.mark_rate(|item| item.rate_mark() > Some(highest), highest);
        }
        self.options.daily_interest = ppm(daily_ppm);
    }

    fn mark_rate(&mut self, wanted: impl Fn(Item) -> bool, mark: u32) {
        for (item, amount) in self.debts.take_all(wanted) {
            self.debts.add(Item { plan: Some(mark), ..item }, amount);
        }
    }
}

impl Outcome {
    /// Lends at the rate under which a hold was placed, if that is lower.
    pub(super) fn capture(
        &mut self,
        hold: u128,
        lend: impl FnOnce(&mut Self) -> Result<(), LineRefusal>,
    ) -> Result<(), LineRefusal> {
        let current = self.line.options.interest_ppm();
        let Some(&agreed) = self.line.facts.hold_ppm.get(&hold).filter(|it| **it < current) else {
            return lend(self);
        };
        self.line.change_rate(agreed);
        lend(self)?;
        self.line.change_rate(current);
        Ok(())
    }

    pub(super) fn set_rate(&mut self, daily_ppm: u32) -> Result<(), Rejection> {
        let line = &mut self.line;
        line.check_open()?;
        let max = line.options.interest_ppm_max();
        if daily_ppm > max {
            return Err(Rejection::RateAboveCap { requested: daily_ppm.into(), max: max.into() });
        }
        let old = line.options.interest_ppm();
        if daily_ppm > old && line.has(Feature::CreditFacts) {
            for hold in line.holds.keys() {
                line.facts.hold_ppm.entry(*hold).or_insert(old);
            }
        }
        line.change_rate(daily_ppm);
        Ok(())
    }

    pub(super) fn set_bill_day(&mut self, day: u8) -> Result<(), Rejection> {
        let line = &mut self.line;
        line.check_open()?;
        line.options.check(day)?;
        line.servicing.repricing.bill_day = Some(day).filter(|day| *day != line.bill_day);
        Ok(())
    }
}
