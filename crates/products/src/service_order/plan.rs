//! When an unpaid order is retried, and when it climbs the overdue ladder.

use bincode::{Decode, Encode};
use ledger::Time;

use crate::model::calendar::BusinessDate;

pub(super) const HOUR_MS: u64 = 60 * 60 * 1_000;

/// Days from the receipt of pay-later goods to their collection.
const RETURN_DAYS: u32 = 7;
/// Hours after the due time at which the first attempts start.
const FIRST_HOURS: [u64; 4] = [0, 1, 4, 12];
/// The time of day of the later attempts: 10:00, when the customer can react.
const RETRY_AT_MS: u64 = 10 * HOUR_MS;
/// Days after the due date on which an order defaults. Until then it is retried daily.
const DEFAULT_DAY: u32 = 30;
/// Days between attempts after the default.
const LATE_RETRY_DAYS: u32 = 7;
/// Days after the due date: the reminder, personal contact, legal recovery, and the default.
const LADDER: [u32; 4] = [1, 3, 7, DEFAULT_DAY];

/// The total of a completed order, and the progress of its collection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Collection {
    /// The total, in minor units.
    pub total: u64,
    pub completed_at: Time,
    /// When the total is first due.
    pub due_at: Time,
    /// The attempts started so far.
    pub attempts: u32,
    /// When the next automatic attempt starts.
    pub next_attempt: Time,
    /// The last step reached before the default, or 0.
    pub overdue_day: u32,
    pub is_defaulted: bool,
}

fn end_of_returns(from: Time) -> Time {
    BusinessDate::at(from).plus_days(RETURN_DAYS).start()
}

impl Collection {
    pub(super) fn new(total: u64, is_pay_later: bool, now: Time) -> Self {
        let due_at = if is_pay_later { end_of_returns(now) } else { now };
        Self {
            total,
            completed_at: now,
            due_at,
            attempts: 0,
            next_attempt: due_at,
            overdue_day: 0,
            is_defaulted: false,
        }
    }

    /// Adds a second return period.
    pub(super) fn postpone(&mut self) {
        self.due_at = end_of_returns(self.due_at);
        self.next_attempt = self.due_at;
    }

    /// Makes the total due now, or at the end of the first return period if that is later.
    pub(super) fn end_postponement(&mut self, now: Time) {
        self.due_at = self.due_at.min(now.max(end_of_returns(self.completed_at)));
    }

    /// Plans the first attempt after `now`. Attempts that were missed are not made up.
    pub(super) fn plan_attempt(&mut self, now: Time) {
        let due_on = BusinessDate::at(self.due_at);
        let first = FIRST_HOURS.map(|hours| self.due_at.plus_ms(hours.saturating_mul(HOUR_MS)));
        let today = BusinessDate::at(now).days_since(due_on).max(1);
        let later = (today..=today.saturating_add(LATE_RETRY_DAYS))
            .filter(|day| day.saturating_sub(DEFAULT_DAY).is_multiple_of(LATE_RETRY_DAYS))
            .map(|day| due_on.plus_days(day).start().plus_ms(RETRY_AT_MS));
        let next = first.into_iter().chain(later).filter(|at| *at > now).min();
        self.next_attempt = next.unwrap_or(Time(u64::MAX));
    }

    /// Takes the next step of the ladder if its day has come, and returns whether it did.
    pub(super) fn climb(&mut self, now: Time) -> bool {
        match self.next_step().filter(|(_, at)| *at <= now) {
            Some((DEFAULT_DAY, _)) => self.is_defaulted = true,
            Some((day, _)) => self.overdue_day = day,
            None => return false,
        }
        true
    }

    pub(super) fn deadline(self, ladder_start: Time) -> Time {
        self.next_step()
            .map_or(self.next_attempt, |(_, at)| at.max(ladder_start).min(self.next_attempt))
    }

    pub(super) const fn first_retry(self) -> Time {
        self.due_at.plus_ms(FIRST_HOURS[1].saturating_mul(HOUR_MS))
    }

    /// The collection without the steps of the ladder that came after a time.
    pub(super) fn rewound(self, to: Time) -> Self {
        let mut then = Self { overdue_day: 0, is_defaulted: false, ..self };
        while then != self && self.first_retry() <= to && then.climb(to) {}
        then
    }

    fn next_step(self) -> Option<(u32, Time)> {
        let day = LADDER.into_iter().find(|day| *day > self.overdue_day && !self.is_defaulted)?;
        Some((day, BusinessDate::at(self.due_at).plus_days(day).start()))
    }
}
