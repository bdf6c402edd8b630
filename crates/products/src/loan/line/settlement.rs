//! The bill for the sum of a settlement for less.
//!
//! The sum stays a written-off claim, and bears no charges. Its bill gives it a due date, a reminder
//! and autopay. It is never due sooner than the debt that it replaces.

use bincode::{Decode, Encode};
use ledger::Feature;

use super::billing::Bill;
use super::debts::FUTURE;
use super::{
    Autopay, BillEnd, Event, Line, Mark, OpenBill, Outcome, Receivables, Record, Statement, sum,
};
use crate::model::calendar::BusinessDate;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Settlement(Bill);

impl Line {
    /// The bill of an unpaid settlement.
    #[must_use]
    pub fn settlement(&self) -> Option<OpenBill> {
        let Settlement(bill @ Bill { number, due, .. }) = self.facts.settlement?;
        let unpaid = self.written_off;
        // A repayment first pays any debt that a bounce has brought back.
        let ahead = self.debts.sum(|item| item.bill != FUTURE);
        let payable = sum([unpaid, ahead, self.interest.whole(), self.penalty.whole()]);
        Some(OpenBill {
            number,
            due,
            unpaid,
            unpaid_minimum: unpaid,
            payable,
            payable_minimum: payable,
            is_overdue: bill.judged_on(&self.options) <= self.today,
        })
    }

    pub(super) fn settlement_timers(&self) -> impl Iterator<Item = BusinessDate> {
        let dates = |Settlement(bill)| [bill.reminder, bill.due, bill.judged_on(&self.options)];
        self.facts.settlement.into_iter().flat_map(dates)
    }

    /// The first due date, from the next bill's on, by which this much of the debt is due.
    pub(super) fn due_date_of(&self, amount: u64) -> BusinessDate {
        let mut coming = self.coming_due();
        coming.sort_unstable();
        let mut rest = amount.saturating_sub(self.past_due());
        let mut last = self.due_date(self.next_bill);
        for (due, part) in coming {
            if rest > 0 {
                (last, rest) = (last.max(due), rest.saturating_sub(part));
            }
        }
        last
    }
}

impl Outcome {
    /// Bills what is left of the written-off debt, in place of any earlier settlement.
    pub(super) fn bill_settlement(&mut self, due: BusinessDate) {
        self.end_settlement(BillEnd::WrittenOff);
        let line = &mut self.line;
        let (number, minimum) = (line.cycle, line.written_off);
        if minimum == 0 || !line.has(Feature::CreditFacts) {
            return;
        }
        line.cycle = number.saturating_add(1);
        let bill = Bill { number, due, reminder: line.reminder_date(due), ..Bill::default() };
        line.facts.settlement = Some(Settlement(bill));
        let billed = Receivables { principal: minimum, ..Receivables::default() };
        self.records.push(Record::Bill(Statement { number, due, billed, past_due: 0, minimum }));
    }

    pub(super) fn announce_settlement(&mut self) {
        let line = &self.line;
        let Some(Settlement(bill)) = line.facts.settlement else { return };
        if bill.due == line.today && line.autopay != Autopay::Off {
            self.events.push(Event::AutopayDue(bill.number, line.written_off));
        }
        if bill.reminder == line.today {
            self.events.push(Event::Reminder(bill.number, line.written_off));
        }
        if bill.judged_on(&line.options) == line.today {
            self.events.push(Event::Overdue(bill.number, 1));
        }
    }

    /// Gives up on a missed settlement, and returns whether there was one. The claim stays.
    pub(super) fn write_off_settlement(&mut self) -> bool {
        let is_missed = self.line.settlement().is_some_and(|bill| bill.is_overdue);
        if is_missed {
            self.mark(Mark::WrittenOff(self.line.written_off));
            self.end_settlement(BillEnd::WrittenOff);
        }
        is_missed
    }

    pub(super) fn end_settlement_if_paid(&mut self) {
        if self.line.written_off == 0 {
            self.end_settlement(BillEnd::Settled);
        }
    }

    pub(super) fn end_settlement(&mut self, end: BillEnd) {
        if let Some(Settlement(bill)) = self.line.facts.settlement.take() {
            self.records.push(Record::BillEnded(bill.number, end));
        }
    }
}
