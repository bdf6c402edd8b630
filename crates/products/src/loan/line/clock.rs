//! Lazy time.
//!
//! Between timers, interest is principal × rate × days, so those days need no work. A line without
//! debt has no timer. A day starts by judging the bill whose time is up, then accrues, climbs the
//! arrears ladder, bills, and announces autopay and reminders.
//!
//! Catching up stops at each timer. That bounds a step, and lets the caller repay an
//! [`Event::AutopayDue`] on its own date, however late the timer runs.

use super::billing::Bill;
use super::{Autopay, Event, Line, Outcome, sum};
use crate::model::calendar::BusinessDate;

/// The first date after `date` with this nominal day. At the end of the calendar it may not be
/// later.
pub(super) fn day_after(date: BusinessDate, nominal: u8) -> BusinessDate {
    let (month, nominal) = (date.month(), nominal.clamp(1, 31));
    Some(month.day(nominal)).filter(|day| *day > date).unwrap_or_else(|| month.next().day(nominal))
}

impl Line {
    /// The date of the next timer. It is always after [`Line::today`].
    #[must_use]
    pub fn next_timer(&self) -> Option<BusinessDate> {
        let of_bill = |bill: &Bill| {
            if bill.is_overdue() {
                return [bill.next_step(&self.facts.missed), None, None];
            }
            let autopay = (self.autopay != Autopay::Off).then_some(bill.due);
            [Some(bill.reminder), autopay, Some(bill.judged_on(&self.options))]
        };
        let billing = (!self.debts.is_empty()).then_some(self.next_bill);
        self.bills
            .iter()
            .flat_map(of_bill)
            .flatten()
            .chain(billing)
            .chain(self.settlement_timers())
            .filter(|date| *date > self.today)
            .min()
    }

    /// Moves to `until`, or to the next timer if that is earlier. A past date changes nothing.
    pub fn advance(&self, until: BusinessDate) -> Outcome {
        let mut next = Outcome::of(self);
        if until <= self.today {
            return next;
        }
        let date = self.next_timer().map_or(until, |timer| timer.min(until));
        next.line.drawn_today = 0;
        next.line.accrue(date.days_since(self.today).saturating_sub(1));
        next.judge_bill(date);
        next.line.accrue(1);
        next.climb_ladder();
        next.line.move_bill_day();
        if date == next.line.next_bill {
            next.issue_bill();
        }
        if date >= next.line.next_bill {
            next.line.next_bill = day_after(date, next.line.bill_day);
        }
        next.announce();
        next.announce_settlement();
        next.finish(self)
    }

    /// What autopay would collect now. A manual repayment lowers it.
    #[must_use]
    pub fn autopay_amount(&self) -> u64 {
        let current = self.current_bill();
        let owed = match self.autopay {
            Autopay::Off => return 0,
            Autopay::Minimum => current.map(|bill| bill.unpaid_minimum(&self.debts)),
            Autopay::Full => current.map(|bill| bill.unpaid(&self.debts)),
        };
        let penalty = self.oldest_overdue().map_or(0, |_| self.penalty.whole());
        let settlement = self.settlement().filter(|it| current.is_none() && it.due <= self.today);
        sum([owed.unwrap_or(0), self.past_due(), penalty])
            .max(settlement.map_or(0, |it| it.payable))
    }
}

impl Outcome {
    fn announce(&mut self) {
        let line = &self.line;
        let Some(bill) = line.current_bill() else { return };
        if bill.due == line.today && line.autopay_amount() > 0 {
            self.events.push(Event::AutopayDue(bill.number, line.autopay_amount()));
        }
        if bill.reminder == line.today {
            self.events.push(Event::Reminder(bill.number, line.open_bill(&bill).payable));
        }
    }
}
