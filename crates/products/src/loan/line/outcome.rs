//! The result of one step: the new line, and what to post, announce and store.

use bincode::{Decode, Encode};
use ledger::Feature;

use super::accrual::Cost;
use super::billing::Rest;
use super::{BillEnd, Line, Mark, Receivables, Record, Status, sum};

/// One step. Everything in it has the date of its line, and must be committed together.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub struct Outcome {
    pub line: Line,
    /// The journal. In this order, no entry overdraws a receivable.
    pub entries: Vec<Entry>,
    pub events: Vec<Event>,
    /// History, which the line does not keep.
    pub records: Vec<Record>,
}

/// An account's role in a journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub enum Account {
    /// The line's principal receivable.
    Principal,
    /// The line's interest receivable.
    Interest,
    /// The line's receivable for fees and penalties.
    Fees,
    Wallet,
    /// The merchant of a purchase or refund.
    Merchant,
    /// Clearing of money from a bank.
    BankInbound,
    /// Clearing of money to a bank.
    BankOutbound,
    InterestIncome,
    FeeIncome,
    /// Income from penalties and late fees.
    PenaltyIncome,
    Expense,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Entry {
    pub debit: Account,
    pub credit: Account,
    /// Never zero.
    pub amount: u64,
}

/// An event that needs a notice or an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Event {
    Status(Status),
    /// The bill with this number was issued.
    Billed(u32),
    /// A bill is due soon, with this much unpaid.
    Reminder(u32, u64),
    /// A bill is due, and autopay should collect this amount before the line advances.
    AutopayDue(u32, u64),
    /// A bill has reached this day of the arrears ladder.
    Overdue(u32, u8),
    /// The merchant owes this instalment fee when the purchase is settled.
    MerchantFee(u64),
}

impl Outcome {
    pub(super) fn of(line: &Line) -> Self {
        Self { line: line.clone(), entries: Vec::new(), events: Vec::new(), records: Vec::new() }
    }

    /// The sum of an account's debits, such as the price of a settlement from the wallet.
    #[must_use]
    pub fn debited(&self, account: Account) -> u64 {
        sum(self.entries.iter().filter(|entry| entry.debit == account).map(|entry| entry.amount))
    }

    pub(super) fn post(&mut self, debit: Account, credit: Account, amount: u64) {
        if amount > 0 && debit != credit {
            self.entries.push(Entry { debit, credit, amount });
        }
    }

    pub(super) fn post_paid(&mut self, source: Account, paid: Receivables) {
        for (receivable, amount) in paid.by_account() {
            self.post(source, receivable, amount);
        }
        if self.line.has(Feature::SmallBills) && paid.total() > 0 {
            let rest = &mut self.line.rest;
            rest.has_payment = true;
            rest.tolerated = rest.tolerated.saturating_sub(paid.total());
        }
    }

    pub(super) fn mark(&mut self, mark: Mark) {
        self.records.push(Record::Credit(mark));
    }

    /// Ends the bills and plans that have nothing left, whichever rule emptied them.
    pub(super) fn finish(mut self, before: &Line) -> Self {
        self.tidy_servicing();
        let has_arrears = self.line.has(Feature::SmallBills) && self.line.past_due() > 0;
        let Line { bills, plans, debts, holds, plan_details, earlier_holds, .. } = &mut self.line;
        for bill in bills.extract_if(.., |bill| bill.unpaid(debts) == 0) {
            let end = match (bill.is_overdue(), has_arrears) {
                (true, _) => BillEnd::Settled,
                (false, true) => BillEnd::Merged,
                (false, false) => BillEnd::Paid,
            };
            self.records.push(Record::BillEnded(bill.number, end));
        }
        let is_repaid = |number| debts.sum(|item| item.plan == Some(number)) == 0;
        for (number, plan) in plans.extract_if(.., |number, _| is_repaid(*number)) {
            self.records.push(Record::PlanEnded(number, plan.end));
        }
        plan_details.retain(|number, _| plans.contains_key(number));
        earlier_holds.retain(|id| holds.contains_key(id));
        if debts.is_empty() {
            self.line.rest = Rest::default();
            self.line.interest.drop_carry();
            self.line.penalty.drop_carry();
            self.line.cost = Cost::default();
            self.line.has_earlier_debt &= !self.line.earlier_holds.is_empty();
        }
        self.update_standing(before);
        self
    }
}
