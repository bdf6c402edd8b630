//! Debt that the lender gives up.
//!
//! A waiver reverses income, and every other correction is an expense. Beyond the debt, a correction
//! that says so returns what the borrower has paid. `forgiveness.rs` ensures that a later refund does not pay out
//! forgiven debt again.

use ledger::{Feature, Rejection};

use super::debts::{FUTURE, Item, Kind};
use super::refusal::within;
use super::timeline::{Charges, Timeline};
use super::{
    Account, CaseKind, Decision, Event, Line, Mark, Outcome, Receivables, Record, share, sum,
};

impl Line {
    /// Posted and written-off debt.
    pub(super) fn claim(&self) -> u64 {
        self.receivables().total().saturating_add(self.written_off)
    }

    /// Checks that a plain waiver or credit only cancels debt, and pays nothing out.
    pub(crate) fn check_within_debt(&self, decision: Decision) -> Result<(), Rejection> {
        let accrued = || {
            let mut next = Outcome::of(self);
            next.post_accrued();
            next.line
        };
        if let Decision::Waive(Some(amount)) = decision {
            check_amount(amount, accrued().unpaid_charges())
        } else if let Decision::Credit(amount) = decision {
            check_amount(amount, accrued().claim())
        } else {
            Ok(())
        }
    }

    /// Checks that no debt is forgiven during a dispute. Upholding it would count as a refund, from
    /// which the lender takes forgiven debt back.
    pub(crate) fn check_undisputed(&self, decision: Decision) -> Result<(), Rejection> {
        let forgives = matches!(
            decision,
            Decision::Credit(_) | Decision::CreditIncludingPaid(_) | Decision::SettleForLess(_)
        );
        if forgives && !self.disputes().is_empty() { Err(Rejection::DisputeOpen) } else { Ok(()) }
    }

    fn unpaid_charges(&self) -> u64 {
        self.debts.sum(|item| !item.kind.is_principal())
    }

    /// Drops the written-off charges on principal that a dispute cancelled after its write-off.
    pub(super) fn drop_written_off_charges(&mut self, cancelled: u64) {
        let parts = &mut self.servicing.charged_off;
        let principal = cancelled.min(parts.principal);
        let [interest, fees] =
            [parts.interest, parts.fees].map(|it| share(it, principal, parts.principal));
        *parts = Receivables {
            principal: parts.principal.saturating_sub(principal),
            interest: parts.interest.saturating_sub(interest),
            fees: parts.fees.saturating_sub(fees),
        };
        self.written_off = self.written_off.saturating_sub(sum([interest, fees]));
    }

    pub(super) fn note_waived(&mut self, taken: &[(Item, u64)]) {
        for (item, amount) in taken.iter().filter(|(item, _)| !item.kind.is_principal()) {
            self.facts.timeline.discount(Charges::of(item.kind, *amount), item.plan);
            if let Some(number) = item.plan {
                let waived = self.servicing.waived.entry(number).or_default();
                *waived = waived.saturating_add(*amount);
            }
        }
    }

    /// Counts paid charges that were returned against the open plans, so that no rebate repeats them.
    fn note_returned(&mut self, kind: Kind, mut amount: u64) {
        for (number, plan) in self.plans.iter().rev().filter(|(_, it)| it.charge_kind() == kind) {
            let part = amount.min(self.net_charges(*number, plan));
            if part > 0 {
                let waived = self.servicing.waived.entry(*number).or_default();
                (*waived, amount) = (waived.saturating_add(part), amount.saturating_sub(part));
            }
        }
    }

    fn forgive_as_credit(&mut self, amount: u64) {
        if amount > 0 && self.has(Feature::KeptCredits) {
            let later = &mut self.later;
            later.credits = sum([later.credits.min(self.servicing.forgiveness.total()), amount]);
            later.credited_goods = later.goods;
        }
        self.forgive(amount);
    }

    fn forgive(&mut self, amount: u64) {
        let (unforgiven, today) = (self.payable_purchases(), self.today);
        self.servicing.forgiveness.forgive(amount, unforgiven, today);
    }
}

fn check_amount(amount: u64, most: u64) -> Result<(), Rejection> {
    if most == 0 {
        return Err(Rejection::NoEligibleDebt);
    }
    Ok(within("amount", amount, 1, most)?)
}

impl Outcome {
    /// Penalties go first, then fees, then interest; unpaid ones before paid ones.
    pub(super) fn waive(&mut self, amount: Option<u64>) -> Result<u64, Rejection> {
        self.post_accrued();
        let charges = self.line.unpaid_charges();
        let amount = amount.unwrap_or(charges);
        let payments = &self.line.facts.payments;
        let paid = sum(Charges::KINDS.map(|kind| payments.charges(kind))).min(payments.total());
        check_amount(amount, if amount == 0 { charges } else { sum([charges, paid]) })?;
        let mut rest = amount;
        for kind in Charges::KINDS {
            let taken = self.line.debts.take(&mut rest, |item| item.kind == kind);
            self.post_waived(&taken);
        }
        for kind in Charges::KINDS {
            let facts = &mut self.line.facts;
            let paid = facts.payments.take_charges(kind, rest.min(facts.payments.charges(kind)));
            facts.timeline.discount(Charges::of(kind, paid), None);
            self.line.note_returned(kind, paid);
            rest = rest.saturating_sub(paid);
            self.post(kind.income(), Account::Wallet, paid);
        }
        Ok(amount)
    }

    pub(super) fn post_waived(&mut self, charges: &[(Item, u64)]) {
        self.line.note_waived(charges);
        for &(item, amount) in charges {
            self.post(item.kind.income(), item.kind.receivable(), amount);
        }
    }

    /// Forgives debt in repayment order, then the plans' last periods, then written-off debt.
    pub(super) fn give_credit(&mut self, amount: u64) -> Result<u64, Rejection> {
        self.post_accrued();
        check_amount(amount, sum([self.line.claim(), self.line.facts.payments.total()]))?;
        let mut rest = amount;
        let taken = self.line.debts.take(&mut rest, |_| true);
        for (item, _) in taken.iter().filter(|(item, _)| item.bill == FUTURE) {
            item.plan.into_iter().for_each(|number| self.record_schedule(number));
        }
        self.line.note_waived(&taken);
        let taken: Receivables = taken.into_iter().collect();
        self.post_paid(Account::Expense, taken);
        let paid = self.line.facts.payments.take(rest.saturating_sub(self.line.written_off));
        self.post(Account::Expense, Account::Wallet, paid);
        self.line.written_off = self.line.written_off.saturating_sub(rest);
        self.line.forgive_as_credit(sum([taken.principal, rest]));
        Ok(amount)
    }

    /// The agreed sum stays as a written-off claim, which bears no interest and can be paid in parts.
    pub(super) fn settle_for_less(&mut self, agreed: u64) -> Result<u64, Rejection> {
        self.post_accrued();
        check_amount(agreed, self.line.claim().saturating_sub(1))?;
        Ok(self.give_up_all_but(agreed, Mark::SettledForLess))
    }

    pub(super) fn write_off_fraud(&mut self) -> Result<u64, Rejection> {
        self.post_accrued();
        check_amount(1, self.line.claim())?;
        self.line.servicing.is_fraud = true;
        if self.line.has(Feature::FraudBounces) {
            self.line.later.frauds = self.line.later.frauds.saturating_add(1);
        }
        let unpaid = self.line.facts.missed.iter().filter(|it| it.ended.is_none()).map(|it| it.due);
        let since = unpaid.chain(self.line.facts.payments.owing_since()).min();
        let paid = self.line.facts.payments.take_stakes();
        let forgiven = self.give_up_all_but(0, Mark::Fraud);
        self.post(Account::Expense, Account::Wallet, paid);
        self.line.forgive(paid);
        if let Some(since) = since {
            self.line.facts.timeline = Timeline::default();
            self.withdraw_all(since, self.line.today);
        }
        Ok(sum([forgiven, paid]))
    }

    /// Writes off debt that a bounce or a late capture adds after a fraud, so that the victim does
    /// not owe it or fall into arrears. Without [`Feature::FraudBounces`], a repayment that both the
    /// lender and the bank have returned stays owed.
    pub(super) fn repeat_fraud_write_off(&mut self) {
        let line = &mut self.line;
        let kept = line.facts.payments.returned_twice.min(line.claim());
        line.facts.payments.returned_twice = kept;
        if line.servicing.is_fraud && (line.claim() > kept || !line.debts.is_empty()) {
            self.post_accrued();
            self.line.facts.timeline = Timeline::default();
            let amount = self.give_up_all_but(kept, Mark::Fraud);
            self.events.retain(|event| !matches!(event, Event::Overdue(..)));
            self.records
                .retain(|it| !matches!(it, Record::Credit(Mark::Overdue(..) | Mark::Bounced(_))));
            self.note_case(CaseKind::Fraud, amount, "");
        }
    }

    fn give_up_all_but(&mut self, kept: u64, mark: fn(u64) -> Mark) -> u64 {
        let forgiven = self.line.claim().saturating_sub(kept);
        let due = self.line.due_date_of(kept);
        self.charge_off();
        self.line.written_off = kept;
        self.bill_settlement(due);
        self.line.servicing.charged_off = Receivables::default();
        self.line.forgive(forgiven);
        self.mark(mark(forgiven));
        self.close();
        forgiven
    }
}
