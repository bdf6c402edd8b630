//! Issuing a bill, and judging it once its due date and grace days have passed.
//!
//! | Unpaid | Result |
//! | --- | --- |
//! | Up to the tolerance | Paid. The rest joins the open cycle as it is |
//! | Nothing of the minimum | The rest joins the open cycle, and bears interest until it is repaid |
//! | Part of the minimum | Overdue. The bill stays open until all of it is paid |
//!
//! Grace days are free only if the bill ends as paid. Otherwise they are charged afterwards, on
//! each day's balance. Cash and revolving principal bear their usual interest during them.
//!
//! A rest within the tolerance is billed again each month, and never becomes overdue by itself.
//! A cycle with nothing to bill has no bill. To bound the state, a bill beyond [`BILLS_MAX`] merges
//! the two oldest. Both have finished the arrears ladder by then.

use bincode::{Decode, Encode};

use super::clock::day_after;
use super::debts::{Debts, Kind};
use super::{BillEnd, Due, Event, Line, Options, Outcome, Receivables, Record, Statement, share};
use crate::{BusinessDate, PPM};

/// Maximum open bills of a line.
pub const BILLS_MAX: usize = 6;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Bill {
    pub(super) number: u32,
    pub(super) due: BusinessDate,
    pub(super) reminder: BusinessDate,
    /// The part above the minimum payment.
    pub(super) deferrable: u64,
    /// Interest-free principal × grace days so far.
    pub(super) grace: u64,
    /// The part of `grace` that bears the penalty if the bill becomes overdue.
    pub(super) grace_penalised: u64,
    /// Once overdue, the last day of the ladder that was announced.
    pub(super) ladder: Option<u8>,
}

impl Bill {
    pub(super) const fn is_overdue(&self) -> bool {
        self.ladder.is_some()
    }

    pub(super) fn unpaid(&self, debts: &Debts) -> u64 {
        debts.sum(|item| item.bill == self.number)
    }

    /// Charges and instalments are part of the minimum, in whatever order the bill was paid.
    pub(super) fn unpaid_minimum(&self, debts: &Debts) -> u64 {
        let ordinary = debts.sum(|item| item.bill == self.number && item.kind.may_revolve());
        self.unpaid(debts).saturating_sub(self.deferrable.min(ordinary))
    }

    pub(super) fn judged_on(&self, options: &Options) -> BusinessDate {
        self.due.plus_days(options.grace_days.into()).plus_days(1)
    }
}

impl Line {
    /// The bill that has not been judged yet.
    pub(super) fn current_bill(&self) -> Option<Bill> {
        self.bills.last().copied().filter(|bill| !bill.is_overdue())
    }

    pub(super) fn due_date(&self, billed: BusinessDate) -> BusinessDate {
        match self.options.due {
            Due::AfterDays(days) => billed.plus_days(days.into()),
            Due::OnDay(day) => day_after(billed, day).max(billed),
        }
    }
}

impl Outcome {
    pub(super) fn issue_bill(&mut self) {
        let number = self.line.cycle;
        self.post_accrued_to(number);
        self.bill_periods();
        let line = &mut self.line;
        let billed: Receivables =
            line.debts.iter().filter(|(item, _)| item.bill == number).collect();
        if billed.total() == 0 {
            return;
        }
        let past_due = line.past_due();
        let total = billed.total().saturating_add(past_due);
        let ordinary = line.debts.sum(|item| item.bill == number && item.kind.may_revolve());
        // Rounding the deferrable part down rounds the minimum up.
        let deferrable =
            share(ordinary, PPM.saturating_sub(line.options.minimum_rate.ppm().into()), PPM)
                .min(total.saturating_sub(line.options.minimum_floor));
        let minimum = total.saturating_sub(deferrable);
        let due = line.due_date(line.today);
        let quiet = due.days_since(line.today).saturating_sub(line.options.reminder_days.into());
        let reminder = line.today.plus_days(quiet);
        line.bills.push(Bill { number, due, reminder, deferrable, ..Bill::default() });
        line.cycle = number.saturating_add(1);
        self.events.push(Event::Billed(number));
        self.records.push(Record::Bill(Statement { number, due, billed, past_due, minimum }));
        if line.bills.len() > BILLS_MAX
            && let [oldest, second, ..] = line.bills.as_mut_slice()
        {
            oldest.deferrable = oldest.deferrable.saturating_add(second.deferrable);
            let (from, to) = (second.number, oldest.number);
            self.end_bill(from, BillEnd::Merged, to);
        }
    }

    pub(super) fn judge_bill(&mut self, date: BusinessDate) {
        let line = &mut self.line;
        let Some(bill) = line.current_bill().filter(|bill| bill.judged_on(&line.options) <= date)
        else {
            return;
        };
        let cycle = line.cycle;
        if bill.unpaid(&line.debts) <= line.options.tolerance {
            self.end_bill(bill.number, BillEnd::Paid, cycle);
        } else if bill.unpaid_minimum(&line.debts) == 0 {
            line.accrue_on(bill.grace, 0);
            for (_, amount) in line.debts.take_all(|item| item.bill == bill.number) {
                line.debts.add(Kind::Revolving.on(cycle), amount);
            }
            self.end_bill(bill.number, BillEnd::MinimumPaid, cycle);
        } else {
            self.fall_overdue(bill);
        }
    }

    /// Ends a bill, and moves what is left of it to another.
    pub(super) fn end_bill(&mut self, number: u32, end: BillEnd, rest_to: u32) {
        self.line.debts.roll(number, rest_to);
        self.line.bills.retain(|bill| bill.number != number);
        self.records.push(Record::BillEnded(number, end));
    }
}
