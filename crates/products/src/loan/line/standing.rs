//! What stands against a borrower on one line.
//!
//! Disputes, bounces, corrections and imports only move debt. [`Outcome::update_standing`] runs after
//! each of them, and derives the rest:
//!
//! | Standing | Holds while |
//! | --- | --- |
//! | Past due | A bill is overdue, or a dispute withholds debt that was |
//! | In arrears | The line is past due, or written-off debt is unpaid |
//! | A default, with its marks | Its bill was missed, and no case has cleared it |
//! | A restructuring or write-off, with its mark | One of the defaults that led to it stands |

use bincode::{Decode, Encode};
use ledger::Feature;

use super::amendment::Amendment;
use super::billing::Bill;
use super::debts::{Item, Kind};
use super::{Account, BillEnd, Entry, Event, Line, Mark, Outcome, Record, Status, sum};
use crate::model::calendar::BusinessDate;

/// More than the bills of the time in which a purchase can be disputed, and all open ones.
const MISSED_MAX: usize = 24;

/// A default that stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct MissedBill {
    pub(super) number: u32,
    pub(super) due: BusinessDate,
    /// When it was found overdue.
    pub(super) date: BusinessDate,
    /// When it stopped being past due.
    pub(super) ended: Option<BusinessDate>,
    /// The days on which a dispute withheld all of it. They do not count as overdue.
    pub(super) paused_days: u32,
}

impl Line {
    #[must_use]
    pub fn status(&self) -> Status {
        if self.is_closed {
            if self.debts.is_empty() && self.holds.is_empty() {
                Status::Closed
            } else {
                Status::ClosedWithDebt
            }
        } else if self.is_frozen {
            Status::Frozen
        } else if self.is_past_due() {
            Status::Suspended
        } else {
            Status::Active
        }
    }

    fn is_past_due(&self) -> bool {
        self.oldest_overdue().is_some() || self.has_paused_arrears()
    }

    #[must_use]
    pub fn is_in_arrears(&self) -> bool {
        self.is_past_due() || self.written_off > 0
    }

    pub(crate) const fn is_restructured(&self) -> bool {
        self.facts.restructured_on.is_some()
    }

    /// When the lender wrote debt off or settled it for less, if that stands.
    #[must_use]
    pub const fn given_up_on(&self) -> Option<BusinessDate> {
        self.facts.given_up_on
    }

    /// The date from which the days of the oldest overdue bill count.
    #[must_use]
    pub fn overdue_since(&self) -> Option<BusinessDate> {
        let overdue = self.bills().filter(|bill| bill.is_overdue);
        overdue.map(|bill| bill.due.plus_days(paused_days(&self.facts.missed, bill.number))).min()
    }

    pub(super) fn track_missed_bills(&mut self, date: impl Fn(&Self, &Bill) -> BusinessDate) {
        let mut missed = std::mem::take(&mut self.facts.missed);
        for it in missed.iter_mut().filter(|it| it.ended.is_none()) {
            it.ended =
                (!self.is_overdue(it.number) && !self.is_paused(it.number)).then_some(self.today);
        }
        for bill @ &Bill { number, due, .. } in self.bills.iter().filter(|it| it.is_overdue()) {
            if !missed.iter().any(|it| it.number == number && it.ended.is_none()) {
                let date = date(self, bill);
                missed.push(MissedBill { number, due, date, ended: None, paused_days: 0 });
            }
        }
        while missed.len() > MISSED_MAX {
            missed.remove(missed.iter().position(|it| it.ended.is_some()).unwrap_or(0));
        }
        self.facts.missed = missed;
    }
}

pub(super) fn paused_days(missed: &[MissedBill], bill: u32) -> u32 {
    missed
        .iter()
        .filter(|it| it.number == bill)
        .map(|it| it.paused_days)
        .fold(0, u32::saturating_add)
}

impl Outcome {
    pub(super) fn update_standing(&mut self, before: &Line) {
        if self.line.has(Feature::CreditFacts) {
            self.end_settlement_if_paid();
            self.line.forget_ended();
            self.line.track_missed_bills(|line, _| line.today);
            self.track_decisions();
            self.track_lending();
            self.track_stakes(before);
        }
        let is_cured = before.is_past_due() && !self.line.is_past_due();
        if is_cured && self.line.written_off <= before.written_off {
            self.mark(Mark::Cured);
        }
        if self.line.status() != before.status() {
            self.events.push(Event::Status(self.line.status()));
        }
    }

    fn track_lending(&mut self) {
        // A bounce restores debt against these two, and counts for itself what is new.
        let lends = |it: &&Entry| {
            it.debit == Account::Principal
                && !matches!(it.credit, Account::BankInbound | Account::FeeIncome)
        };
        let is_adverse = |it: &Record| matches!(it, Record::Credit(mark) if mark.is_adverse());
        self.line.facts.charged = self.charged();
        let facts = &mut self.line.facts;
        facts.lent = sum(self.entries.iter().filter(lends).map(|it| it.amount).chain([facts.lent]));
        facts.was_marked |= !facts.missed.is_empty() || self.records.iter().any(is_adverse);
    }

    fn track_decisions(&mut self) {
        let Line { facts, today, .. } = &mut self.line;
        for record in &self.records {
            if let Record::Credit(Mark::Restructured(_)) = record {
                facts.restructured_on.get_or_insert(*today);
            } else if let Record::Credit(Mark::WrittenOff(_) | Mark::SettledForLess(_)) = record {
                facts.given_up_on.get_or_insert(*today);
            }
        }
    }

    /// Withdraws the defaults of the bills with these due dates, and what only they led to.
    pub(super) fn withdraw_defaults(&mut self, dues: &[BusinessDate]) {
        let missed = &mut self.line.facts.missed;
        let cleared: Vec<_> = missed.extract_if(.., |it| dues.contains(&it.due)).collect();
        let Some(from) = cleared.first().map(|it| it.date) else { return };
        let ends = cleared.iter().map(|it| it.ended.unwrap_or(self.line.today));
        let until = ends.max().unwrap_or(from);
        let overlaps = |it: &MissedBill| it.date <= until && it.ended.is_none_or(|end| end >= from);
        let is_alone = !missed.iter().any(overlaps);
        let is_latest = missed.iter().all(|it| it.date <= until);
        for MissedBill { number, date, .. } in cleared {
            self.bill_again(number);
            if !is_alone {
                self.mark(Mark::Amended(Amendment::Cleared {
                    bill: Some(number),
                    from: date,
                    until: date,
                }));
            }
        }
        if is_alone {
            // A settlement can follow the write-off that ended the bills.
            let is_given_up = is_latest && self.line.facts.given_up_on == Some(until);
            self.withdraw_all(from, if is_given_up { self.line.today } else { until });
        }
    }

    /// Withdraws everything that came to stand against the borrower between two dates.
    pub(super) fn withdraw_all(&mut self, from: BusinessDate, until: BusinessDate) {
        let (facts, days) = (&mut self.line.facts, from..=until);
        facts.missed.retain(|it| !days.contains(&it.date));
        facts.restructured_on.take_if(|date| days.contains(date));
        facts.given_up_on.take_if(|date| days.contains(date));
        self.mark(Mark::Amended(Amendment::Cleared { bill: None, from, until }));
    }

    /// Moves the rest of a bill that no longer counts as missed to the next bill.
    fn bill_again(&mut self, number: u32) {
        let line = &mut self.line;
        line.facts.pauses.forget_bill(number);
        if line.is_overdue(number) {
            for (item, amount) in
                line.debts.take_all(|it| it.bill == number && it.kind.may_revolve())
            {
                line.debts.add(Item { kind: Kind::Revolving, ..item }, amount);
            }
            self.end_bill(number, BillEnd::Merged, self.line.cycle);
        }
    }
}
