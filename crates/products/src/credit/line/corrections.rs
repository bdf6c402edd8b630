//! Debt that the lender gives up.
//!
//! A waiver reverses income, and every other correction is an expense. No correction can exceed the
//! debt, so none pays into the wallet. `forgiveness.rs` ensures that a later refund does not pay
//! out forgiven debt either.

use ledger::Rejection;

use super::debts::{FUTURE, Item, Kind};
use super::refusal::within;
use super::{Account, CaseKind, Event, Line, Mark, Outcome, Receivables, Record, share, sum};

impl Line {
    /// Posted and written-off debt.
    fn claim(&self) -> u64 {
        self.receivables().total().saturating_add(self.written_off)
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

    fn note_waived(&mut self, taken: &[(Item, u64)]) {
        for (item, amount) in taken.iter().filter(|(item, _)| !item.kind.is_principal()) {
            if let Some(number) = item.plan {
                let waived = self.servicing.waived.entry(number).or_default();
                *waived = waived.saturating_add(*amount);
            }
        }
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
    /// Penalties go first, then fees, then interest.
    pub(super) fn waive(&mut self, amount: Option<u64>) -> Result<u64, Rejection> {
        self.post_accrued();
        let charges = self.line.debts.sum(|item| !item.kind.is_principal());
        let amount = amount.unwrap_or(charges);
        check_amount(amount, charges)?;
        let mut rest = amount;
        for kind in [Kind::Penalty, Kind::Fee, Kind::Interest] {
            let taken = self.line.debts.take(&mut rest, |item| item.kind == kind);
            self.post_waived(&taken);
        }
        Ok(amount)
    }

    pub(super) fn post_waived(&mut self, charges: &[(Item, u64)]) {
        self.line.note_waived(charges);
        for &(item, amount) in charges {
            if item.kind == Kind::Interest {
                self.post(Account::InterestIncome, Account::Interest, amount);
            } else if item.kind == Kind::Penalty {
                self.post(Account::PenaltyIncome, Account::Fees, amount);
            } else {
                self.post(Account::FeeIncome, Account::Fees, amount);
            }
        }
    }

    /// Forgives debt in repayment order, then the plans' last periods, then written-off debt.
    pub(super) fn give_credit(&mut self, amount: u64) -> Result<u64, Rejection> {
        self.post_accrued();
        check_amount(amount, self.line.claim())?;
        let mut rest = amount;
        let taken = self.line.debts.take(&mut rest, |_| true);
        for (item, _) in taken.iter().filter(|(item, _)| item.bill == FUTURE) {
            item.plan.into_iter().for_each(|number| self.record_schedule(number));
        }
        self.line.note_waived(&taken);
        let taken: Receivables = taken.into_iter().collect();
        self.post_paid(Account::Expense, taken);
        self.line.written_off = self.line.written_off.saturating_sub(rest);
        self.line.forgive(sum([taken.principal, rest]));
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
        Ok(self.give_up_all_but(0, Mark::Fraud))
    }

    /// Writes off debt that a bounce or a late capture adds after a fraud, so that the victim does
    /// not owe it or fall into arrears.
    pub(super) fn repeat_fraud_write_off(&mut self) {
        if self.line.servicing.is_fraud
            && self.line.claim() > 0
            && let Ok(amount) = self.write_off_fraud()
        {
            self.events.retain(|event| !matches!(event, Event::Overdue(..)));
            self.records
                .retain(|it| !matches!(it, Record::Credit(Mark::Overdue(..) | Mark::Bounced(_))));
            self.note_case(CaseKind::Fraud, amount, "");
        }
    }

    fn give_up_all_but(&mut self, kept: u64, mark: fn(u64) -> Mark) -> u64 {
        let forgiven = self.line.claim().saturating_sub(kept);
        self.charge_off();
        self.line.written_off = kept;
        self.line.servicing.charged_off = Receivables::default();
        self.line.forgive(forgiven);
        self.mark(mark(forgiven));
        self.close();
        forgiven
    }
}
