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
//! From level 3:
//!
//! - A bill ends as paid only if something was paid, and nothing is past due. Otherwise it is
//!   merged.
//! - A remainder is tolerated once. If the next bill does not pay it, that bill has no tolerance.
//! - A bill without principal joins an overdue bill, if there is one, instead of starting new
//!   arrears. Penalties alone never start arrears, and join the open cycle.
//!
//! Debt from level 2 must never become more expensive. So it keeps its tolerance forever, and a
//! bill for its charges stays separate, to be paid after the overdue principal. That bill skips the
//! arrears ladder.
//!
//! A cycle with nothing to bill has no bill. To bound the state, a bill beyond [`BILLS_MAX`] merges
//! the two oldest. Both have finished the arrears ladder by then.

use bincode::{Decode, Encode};
use ledger::Feature;

use super::clock::day_after;
use super::debts::{Debts, Item, Kind};
use super::{BillEnd, Due, Event, Line, Options, Outcome, Receivables, Record, Statement, share};
use crate::model::calendar::BusinessDate;
use crate::model::rate::PPM;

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

/// What level 3 needs to judge a small bill.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Rest {
    /// Whether anything was paid since the latest bill.
    pub(super) has_payment: bool,
    /// The remainder that the previous bill left within the tolerance, less later payments.
    pub(super) tolerated: u64,
    /// The penalties that the previous bill left, which level 2 would have kept on a separate bill.
    pub(super) carried: u64,
}

impl Bill {
    pub(super) const fn is_overdue(&self) -> bool {
        self.ladder.is_some()
    }

    pub(super) fn unpaid(&self, debts: &Debts) -> u64 {
        debts.sum(|item| item.bill == self.number)
    }

    /// The bill's unpaid interest, fees and penalties, excluding those of plans.
    pub(super) fn charges(&self, debts: &Debts) -> u64 {
        debts.sum(|it| it.bill == self.number && !it.kind.is_principal() && it.plan.is_none())
    }

    pub(super) fn penalties(&self, debts: &Debts) -> u64 {
        debts.sum(|item| item.bill == self.number && item.kind == Kind::Penalty)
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

    /// The part of a bill's ordinary principal that is above its minimum payment.
    pub(super) fn deferrable(&self, ordinary: u64, total: u64) -> u64 {
        // Rounding this part down rounds the minimum up.
        share(ordinary, PPM.saturating_sub(self.options.minimum_rate.ppm().into()), PPM)
            .min(total.saturating_sub(self.options.minimum_floor))
    }

    pub(super) fn reminder_date(&self, due: BusinessDate) -> BusinessDate {
        let quiet = due.days_since(self.today).saturating_sub(self.options.reminder_days.into());
        self.today.plus_days(quiet)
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
        self.withhold_disputed(true);
        let line = &mut self.line;
        let billed = line.debts.sum(|item| item.bill == number);
        if billed == 0 {
            return;
        }
        let total = billed.saturating_add(line.past_due());
        let ordinary = line.debts.sum(|item| item.bill == number && item.kind.may_revolve());
        let deferrable = line.deferrable(ordinary, total);
        let due = line.due_date(line.today);
        let reminder = line.reminder_date(due);
        let bill = Bill { number, due, reminder, deferrable, ..Bill::default() };
        line.bills.push(bill);
        line.cycle = number.saturating_add(1);
        line.rest.has_payment = false;
        self.record_bill(bill);
        self.merge_oldest_bills();
    }

    pub(super) fn record_bill(&mut self, Bill { number, due, deferrable, .. }: Bill) {
        let line = &self.line;
        let billed: Receivables =
            line.debts.iter().filter(|(item, _)| item.bill == number).collect();
        let past_due = line.debts.sum(|item| item.bill < number && line.is_overdue(item.bill));
        let minimum = billed.total().saturating_add(past_due).saturating_sub(deferrable);
        self.events.push(Event::Billed(number));
        self.records.push(Record::Bill(Statement { number, due, billed, past_due, minimum }));
        self.record_parts(number);
    }

    pub(super) fn merge_oldest_bills(&mut self) {
        while self.line.bills.len() > BILLS_MAX
            && let [oldest, second, ..] = self.line.bills.as_mut_slice()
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
        if !line.has(Feature::SmallBills) || line.has_earlier_debt {
            return self.judge_earlier_bill(bill);
        }
        let rest = std::mem::take(&mut line.rest);
        let (cycle, arrears) = (line.cycle, line.oldest_overdue());
        let unpaid = bill.unpaid(&line.debts);
        if bill.penalties(&line.debts) == unpaid
            || (arrears.is_some() && bill.charges(&line.debts) == unpaid)
        {
            self.end_bill(bill.number, BillEnd::Merged, arrears.unwrap_or(cycle));
        } else if unpaid <= line.options.tolerance && rest.tolerated == 0 {
            line.rest.tolerated = unpaid;
            let is_paid = rest.has_payment && arrears.is_none();
            let end = if is_paid { BillEnd::Paid } else { BillEnd::Merged };
            self.end_bill(bill.number, end, cycle);
        } else if bill.unpaid_minimum(&line.debts) == 0 {
            self.revolve(
                bill,
                if arrears.is_some() { BillEnd::Merged } else { BillEnd::MinimumPaid },
            );
        } else {
            self.fall_overdue(bill, 0);
        }
    }

    /// Ends a bill whose minimum is paid. The remainder bears interest in the open cycle.
    pub(super) fn revolve(&mut self, bill: Bill, end: BillEnd) {
        let line = &mut self.line;
        let cycle = line.cycle;
        let grace = line.accrue_grace(bill, 0);
        line.note_unpaid_bill(bill, grace);
        for (item, amount) in line.debts.take_all(|item| item.bill == bill.number) {
            line.debts.add(Item { plan: item.rate_mark(), ..Kind::Revolving.on(cycle) }, amount);
        }
        self.end_bill(bill.number, end, cycle);
    }

    /// Ends a bill, and moves what is left of it to another.
    pub(super) fn end_bill(&mut self, number: u32, end: BillEnd, rest_to: u32) {
        self.line.debts.roll(number, rest_to);
        self.line.bills.retain(|bill| bill.number != number);
        self.records.push(Record::BillEnded(number, end));
    }
}
