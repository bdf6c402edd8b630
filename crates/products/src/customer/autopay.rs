//! Autopay 自动还款: the automatic monthly repayment of a card.

use bincode::{Decode, Encode};
use ledger::{Amount, Time};

use crate::model::calendar::{BusinessDate, MINUTES_A_DAY};
use crate::model::card::CardId;

/// The delay before a failed attempt is retried: 15 minutes of log time.
pub const TRY_AGAIN_MS: u64 = 15 * 60 * 1_000;

/// Maximum attempts in a month, which cover four hours.
pub const TRIES_MAX: u8 = 16;

/// How much autopay repays.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Part {
    /// The full amount of the card's bill.
    Full,
    /// The bill's minimum payment.
    Minimum,
    /// A fixed amount, regardless of the bill unless a plan pays that too.
    Fixed(Amount),
    /// No repayment. The customer is only notified of the amount and the due date.
    Nothing,
}

/// When autopay runs, and how much it repays.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Schedule {
    /// The day of the month, 1 to 31. A shorter month uses its last day.
    pub day: u8,
    /// The minute of that day, 0 to 1,439.
    pub minute: u16,
    pub part: Part,
    /// A fallback card that pays if the account cannot.
    pub or_card: Option<CardId>,
}

/// A card's bill, as reported by its bank.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Bill {
    /// The full amount due, in minor units.
    pub full: u64,
    /// The minimum payment, in minor units.
    pub minimum: u64,
    pub due: BusinessDate,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum End {
    /// The repayment is in progress or done.
    Repaid,
    NothingOwed,
    /// All attempts failed: funds were insufficient, or the bank declined or did not answer.
    Missed,
    /// The customer was notified of the amount due.
    Told,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Autopay {
    pub card: CardId,
    pub schedule: Schedule,
    /// The log time of the next attempt.
    pub next: Time,
    /// Failed attempts in this month's cycle.
    pub tries: u8,
    /// Whether a bill inquiry at the bank is outstanding.
    pub is_asking: bool,
    /// Whether the account could not pay, so that the fallback card is tried.
    pub is_by_card: bool,
    /// The bill, once the bank has reported it.
    pub bill: Option<Bill>,
    /// When and how the last cycle ended.
    pub last: Option<(Time, End)>,
}

impl Schedule {
    /// Whether the day and the minute are in range.
    #[must_use]
    pub fn is_sound(&self) -> bool {
        (1..=31).contains(&self.day) && self.minute < MINUTES_A_DAY
    }

    /// The first scheduled time after `now`.
    #[must_use]
    pub fn after(&self, now: Time) -> Time {
        let month = BusinessDate::at(now).month();
        let minutes = u64::from(self.minute).saturating_mul(60_000);
        let this_month = month.day(self.day).start().plus_ms(minutes);
        if now < this_month {
            this_month
        } else {
            month.next().day(self.day).start().plus_ms(minutes)
        }
    }
}

impl Autopay {
    /// An autopay that waits for its next scheduled time.
    #[must_use]
    pub fn new(card: CardId, schedule: Schedule, now: Time) -> Self {
        let next = schedule.after(now);
        let (is_asking, is_by_card) = (false, false);
        Self { card, schedule, next, tries: 0, is_asking, is_by_card, bill: None, last: None }
    }

    /// Switches to another schedule. A cycle that is being retried continues.
    #[must_use]
    pub fn rescheduled(self, schedule: Schedule, now: Time) -> Self {
        if self.tries > 0 {
            return Self { schedule, is_asking: false, bill: None, ..self };
        }
        Self { last: self.last, ..Self::new(self.card, schedule, now) }
    }

    /// The amount to repay, in minor units. `None` while the bill is unknown.
    #[must_use]
    pub fn amount(&self) -> Option<u64> {
        match self.schedule.part {
            Part::Fixed(amount) => Some(amount.minor()),
            Part::Full | Part::Nothing => self.bill.map(|bill| bill.full),
            Part::Minimum => self.bill.map(|bill| bill.minimum),
        }
    }

    /// Ends this month's cycle, and schedules the next.
    #[must_use]
    pub fn ended(self, end: End, now: Time) -> Self {
        Self { last: Some((now, end)), ..Self::new(self.card, self.schedule, now) }
    }

    /// Counts a failed attempt. Schedules a retry, or ends the cycle as missed.
    #[must_use]
    pub fn tried(self, now: Time) -> Self {
        let tries = self.tries.saturating_add(1);
        if tries >= TRIES_MAX {
            return self.ended(End::Missed, now);
        }
        // The bill may change before the retry, so it is fetched again.
        let (next, is_asking, is_by_card) = (now.plus_ms(TRY_AGAIN_MS), false, false);
        Self { tries, next, is_asking, is_by_card, bill: None, ..self }
    }

    /// Starts again at `next`, with a new bill. It counts one attempt at most, which keeps the cycle open.
    #[must_use]
    pub(super) fn postponed(self, next: Time) -> Self {
        let (tries, is_asking, is_by_card) = (self.tries.max(1), false, false);
        Self { tries, next, is_asking, is_by_card, bill: None, ..self }
    }

    /// Handles a rejected repayment. The fallback card is tried at once, if there is one that has
    /// not been tried.
    #[must_use]
    pub fn refused(self, now: Time) -> Self {
        if self.is_by_card || self.schedule.or_card.is_none() {
            return self.tried(now);
        }
        Self { is_by_card: true, next: now, ..self }
    }

    /// Records the bank's bill, and makes the repayment due now. The inquiry does not count as a
    /// failed attempt.
    #[must_use]
    pub const fn owes(self, bill: Bill, now: Time) -> Self {
        let tries = self.tries.saturating_sub(1);
        Self { tries, next: now, is_asking: false, bill: Some(bill), ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn time(text: &str) -> Time {
        let at: jiff::Timestamp = text.parse().unwrap();
        Time(u64::try_from(at.as_millisecond()).unwrap())
    }

    /// Day 31 at 09:00 China time, across short months.
    #[test]
    fn autopay_runs_monthly_and_on_the_last_day_of_a_short_month() {
        let schedule = Schedule { day: 31, minute: 9 * 60, part: Part::Full, or_card: None };
        let begin = time("2024-01-30T16:00:00Z");
        let times = std::iter::successors(Some(begin), |at| Some(schedule.after(*at)));
        let expected =
            ["2024-01-31T01:00Z", "2024-02-29T01:00Z", "2024-03-31T01:00Z", "2024-04-30T01:00Z"];
        let expected = expected.map(|at| time(&at.replace('Z', ":00Z")));
        assert!(times.skip(1).take(4).eq(expected));
    }

    #[test]
    fn autopay_is_retried_for_four_hours_and_then_missed() {
        let now = time("2026-01-08T01:00:00Z");
        let schedule = Schedule { day: 8, minute: 9 * 60, part: Part::Full, or_card: None };
        let mut autopay = Autopay { next: now, ..Autopay::new(CardId(1), schedule, now) };
        while autopay.last.is_none() {
            assert!(autopay.next < now.plus_ms(4 * 60 * 60 * 1_000));
            autopay = autopay.tried(autopay.next);
        }
        assert_eq!(autopay.last.unwrap().1, End::Missed);
        assert_eq!((autopay.next, autopay.tries), (time("2026-02-08T01:00:00Z"), 0));
    }
}
