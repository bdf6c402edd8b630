//! Clearing a borrower of a debt that was never owed, or of a default that was not deserved.
//!
//! A cleared amount counts as repaid on the day on which it was billed. The timeline then shows
//! which charges would not have arisen, and which bills would not have been missed.

use ledger::Feature;

use super::debts::{FUTURE, Item, Kind};
use super::disputes::Dispute;
use super::timeline::{Cause, Charged, Charges, Timeline};
use super::{Account, Line, Mark, Outcome, Record, share, sum};
use crate::model::calendar::BusinessDate;
use crate::model::rate::PPM;

/// Two due dates are at least this far apart.
const CYCLE_DAYS_MIN: u32 = 28;

/// Principal that counts as repaid.
struct Relief {
    amount: u64,
    /// The due date of the first bill that could have it.
    first_due: BusinessDate,
    /// The last day on which it could be late.
    until: BusinessDate,
    plans: Vec<PlanShare>,
}

/// The part of a relief that a plan held.
struct PlanShare {
    number: u32,
    start: BusinessDate,
    /// What is still unbilled at the point that the timeline has been read to.
    unbilled: u64,
    /// The periods that the plan billed before it reached this part, which is its last.
    ahead: u64,
}

/// What a relief has undone.
#[derive(Default)]
struct Undone {
    charges: Charges,
    /// The due dates of the bills that would have been paid on time.
    bills: Vec<BusinessDate>,
}

impl Line {
    /// Clears the default of a day, after an upheld appeal. The bill's penalties are given back, and
    /// what is unpaid joins the next bill.
    pub fn excuse_default(&self, date: BusinessDate) -> Outcome {
        let mut next = Outcome::of(self);
        let Some(missed) = self.facts.missed.iter().find(|it| it.date == date) else { return next };
        let is_own =
            |it: &&Charged| matches!(it.cause, Cause::Unpaid(bill) if bill.due == missed.due);
        let amount = self.facts.timeline.0.iter().find(is_own).map_or(0, |it| it.principal);
        let until = missed.ended.unwrap_or(self.today);
        let undone = next.line.undo(Relief { amount, first_due: missed.due, until, plans: vec![] });
        next.line.facts.timeline.keep_interest_of(&self.facts.timeline);
        next.post_accrued();
        for (kind, amount) in undone.charges.whole().filter(|(kind, _)| *kind == Kind::Penalty) {
            let rest = next.cancel_charges(amount.min(next.returnable()), |item| item.kind == kind);
            next.return_charges(kind, rest);
        }
        next.withdraw_defaults(&[missed.due]);
        next.finish(self)
    }

    /// The date of the default that a repayment of `amount` would have averted, had it been booked on the day of its request.
    #[must_use]
    pub fn averted_default(&self, requested: BusinessDate, amount: u64) -> Option<BusinessDate> {
        let bill = self.bills.iter().find(|it| it.is_overdue())?;
        let missed =
            self.facts.missed.iter().find(|it| it.number == bill.number && it.ended.is_none())?;
        let owed = self.debts.sum(|it| it.bill == bill.number && it.kind != Kind::Penalty);
        (requested < missed.date && amount >= owed.saturating_sub(bill.deferrable))
            .then_some(missed.date)
    }

    /// The plans that held a disputed amount: its own, and then those converted since.
    fn plan_shares(&self, dispute: &Dispute) -> Vec<PlanShare> {
        let is_ordinary = |it: Item| it.bill == dispute.place && it.kind.may_revolve();
        let ordinary = if dispute.plan.is_some() { 0 } else { self.debts.sum(is_ordinary) };
        let (amount, mut shares) = (dispute.amount.saturating_sub(ordinary), Vec::new());
        let (entries, bought) = (&self.facts.timeline.0, self.bought_on(dispute));
        for entry in entries {
            if let Cause::Plan { number, start, is_converted } = entry.cause
                && (dispute.plan == Some(number) || (is_converted && start >= bought))
                && shares.iter().all(|it: &PlanShare| it.number != number)
            {
                let whole = self.unbilled_after(number, BusinessDate::default());
                shares.push(PlanShare { number, start, unbilled: 0, ahead: whole });
            }
        }
        shares.sort_by_key(|it| dispute.plan != Some(it.number));
        let mut held: Vec<PlanShare> = Vec::new();
        for plan in shares {
            // A restructuring takes over periods that an earlier plan has billed.
            let kept =
                held.iter().map(|it| it.unbilled.min(self.unbilled_after(it.number, plan.start)));
            let unbilled = amount.saturating_sub(sum(kept)).min(plan.ahead);
            held.push(PlanShare { unbilled, ahead: plan.ahead.saturating_sub(unbilled), ..plan });
        }
        held
    }

    /// The principal that a plan had yet to bill at the end of a day.
    fn unbilled_after(&self, plan: u32, date: BusinessDate) -> u64 {
        let later =
            self.facts.timeline.0.iter().filter(|it| it.plan() == Some(plan) && it.date > date);
        let future = self.debts.sum(|it| it.bill == FUTURE && it.plan == Some(plan));
        sum(later.map(|it| it.principal).chain([future]))
    }

    /// Takes a relief out of the timeline.
    fn undo(&mut self, Relief { amount, first_due, until, mut plans }: Relief) -> Undone {
        let (mut undone, mut is_due) = (Undone::default(), false);
        let deferred = PPM.saturating_sub(self.options.minimum_rate.ppm().into());
        for entry in &mut self.facts.timeline.0 {
            let unbilled =
                sum(plans.iter().filter(|it| it.start < entry.date).map(|it| it.unbilled));
            let billed = if entry.date <= until { amount.saturating_sub(unbilled) } else { 0 };
            let part = match &mut entry.cause {
                Cause::Plan { number, .. } => {
                    let plan = plans.iter_mut().find(|it| it.number == *number);
                    plan.map_or(0, |plan| plan.bill(entry.principal))
                }
                Cause::Late if is_due => billed,
                Cause::Unpaid(bill) if bill.due >= first_due => {
                    is_due = true;
                    let is_first = bill.due.days_since(first_due) < CYCLE_DAYS_MIN;
                    let older = if is_first { 0 } else { billed.min(bill.ahead) };
                    let part = billed.saturating_sub(older);
                    bill.ahead = bill.ahead.saturating_sub(older);
                    if plans.iter().all(|it| it.start >= entry.date) {
                        bill.deferrable =
                            bill.deferrable.saturating_sub(share(part, deferred, PPM));
                    }
                    // What was paid for undone charges would have paid principal.
                    let charges = sum(undone.charges.whole().map(|(_, minor)| minor));
                    let spare = if bill.has_unpaid_charges { 0 } else { charges };
                    let left = entry.principal.saturating_sub(sum([part, spare]));
                    let is_involved = part > 0 || (charges > 0 && entry.principal == 0);
                    if is_involved && left <= bill.deferrable.max(self.options.tolerance) {
                        undone.bills.push(bill.due);
                    }
                    part
                }
                Cause::Late | Cause::Unpaid(_) => 0,
            };
            undone.charges = undone.charges.plus(entry.take(part));
        }
        undone
    }
}

impl PlanShare {
    /// Returns how much of a period's principal belongs to the relief.
    fn bill(&mut self, principal: u64) -> u64 {
        let part = principal.saturating_sub(self.ahead).min(self.unbilled);
        self.ahead = self.ahead.saturating_sub(principal);
        self.unbilled = self.unbilled.saturating_sub(part);
        part
    }
}

impl Outcome {
    /// Undoes the charges and defaults of a disputed amount. The caller then refunds the amount.
    pub(super) fn clear_purchase(&mut self, dispute: &Dispute) {
        if !self.line.has(Feature::CreditFacts) {
            return;
        }
        self.post_accrued();
        let plans = self.line.plan_shares(dispute);
        let held: Vec<_> = plans.iter().filter(|it| it.unbilled > 0).map(|it| it.number).collect();
        let Dispute { amount, first_due, opened: until, place, refunder, .. } = *dispute;
        let mut undone = self.line.undo(Relief { amount, first_due, until, plans });
        undone.bills.extend(self.line.missed_during(dispute));
        for (kind, mut rest) in undone.charges.whole() {
            let is_own = |it: Item| it.kind == kind && it.plan.is_none_or(|it| held.contains(&it));
            rest = rest.min(self.returnable());
            rest = self.cancel_charges(rest, |item| is_own(item) && item.bill == place);
            rest = self.cancel_charges(rest, is_own);
            if self.line.facts.given_up_on.is_some() {
                let forgiven = self.line.servicing.forgiveness.reclaim(refunder, rest, 0);
                self.post(kind.income(), Account::Expense, forgiven);
                rest = rest.saturating_sub(forgiven);
            }
            self.return_charges(kind, rest);
        }
        self.withdraw_defaults(&undone.bills);
        // Without facts, the borrower has the benefit of the doubt.
        let line = &self.line;
        let has_other_arrears =
            line.oldest_overdue().is_some() || line.servicing.charged_off.principal > amount;
        if let Some(until) = line.facts.gap_at(first_due).filter(|_| !has_other_arrears) {
            self.cancel_charges(u64::MAX, |item| item.kind == Kind::Penalty && !item.is_disputed());
            self.withdraw_all(first_due, until);
        }
    }

    /// Runs after a cleared amount is refunded. The timeline divides charges by estimate, and knows no
    /// mark without a default. Once all that the line ever lent is cleared, nothing needs dividing.
    pub(super) fn clear_rest(&mut self, cleared: u64) {
        let line = &mut self.line;
        line.facts.lent = line.facts.lent.saturating_sub(cleared);
        if !line.facts.are_complete() || line.facts.lent > 0 {
            return;
        }
        let (unpaid, paid) = (line.debts.take_all(|_| true), line.facts.payments.take(u64::MAX));
        (line.written_off, line.facts.timeline) = (0, Timeline::default());
        if std::mem::take(&mut line.facts.was_marked) {
            self.records.retain(|it| !matches!(it, Record::Credit(Mark::Amended(_))));
            self.withdraw_all(BusinessDate::default(), self.line.today);
        }
        self.post_paid(Account::Expense, unpaid.into_iter().collect());
        self.post(Account::Expense, Account::Wallet, paid);
    }

    /// What the line has charged and not given back, with this step's entries so far.
    pub(super) fn charged(&self) -> u64 {
        let incomes = Charges::KINDS.map(Kind::income);
        let earned =
            self.entries.iter().filter(|it| incomes.contains(&it.credit)).map(|it| it.amount);
        sum(earned.chain([self.line.facts.charged]))
            .saturating_sub(sum(incomes.map(|it| self.debited(it))))
    }

    /// The most that a case can give back. A bounce can restore charges that were returned already.
    pub(super) fn returnable(&self) -> u64 {
        if self.line.facts.are_complete() { self.charged() } else { u64::MAX }
    }

    /// Cancels unpaid charges, and returns the part of `amount` that they did not cover.
    fn cancel_charges(&mut self, mut amount: u64, wanted: impl Fn(Item) -> bool) -> u64 {
        for (item, part) in self.line.debts.take(&mut amount, wanted) {
            self.post(item.kind.income(), item.kind.receivable(), part);
        }
        amount
    }

    /// Gives back charges that are no longer receivable: off the written-off debt, or in money.
    fn return_charges(&mut self, kind: Kind, amount: u64) {
        let line = &mut self.line;
        let cancelled = amount.min(line.written_off);
        line.written_off = line.written_off.saturating_sub(cancelled);
        let lost = &mut line.servicing.charged_off;
        let lost = if kind == Kind::Interest { &mut lost.interest } else { &mut lost.fees };
        *lost = lost.saturating_sub(cancelled);
        let paid = line.facts.payments.take_charges(kind, amount.saturating_sub(cancelled));
        self.post(kind.income(), Account::Expense, cancelled);
        self.post(kind.income(), Account::Wallet, paid);
        // A refund that paid a charge has left that much other debt unpaid.
        let mut rest = amount.saturating_sub(sum([cancelled, paid]));
        let taken = self.line.debts.take(&mut rest, |item| item.bill != FUTURE);
        self.post_paid(kind.income(), taken.into_iter().collect());
    }
}
