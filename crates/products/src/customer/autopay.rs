//! Autopay 自动还款: a card that is repaid by itself on its day of each month.

use bincode::{Decode, Encode};
use ledger::{Amount, Time};

use super::CardId;
use crate::calendar::BusinessDate;

/// Minutes of a business day.
pub const MINUTES_A_DAY: u16 = 24 * 60;

/// How long after a try that failed the next one is made: 15 minutes in log time.
pub const TRY_AGAIN_MS: u64 = 15 * 60 * 1_000;

/// How often it is tried in a month at the most: for four hours.
pub const TRIES_MAX: u8 = 16;

/// How much is repaid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Part {
    /// Everything that the card's bill asks for.
    Full,
    /// The least that it asks for.
    Minimum,
    /// So much, whatever it says.
    Fixed(Amount),
    /// Nothing: its customer is told what is owed, and until when.
    Nothing,
}

/// When, and how much.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Schedule {
    /// The day of the month, 1 to 31: its last one, where a month is shorter.
    pub day: u8,
    /// The minute of that day, 0 to 1,439.
    pub minute: u16,
    /// How much.
    pub part: Part,
    /// The card that pays where the account cannot, if any does.
    pub or_card: Option<CardId>,
}

/// What a card's bank asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Bill {
    /// Everything, in minor units.
    pub full: u64,
    /// The least of it, in minor units.
    pub minimum: u64,
    /// Until when.
    pub due: BusinessDate,
}

/// How a month's autopay ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum End {
    /// The repayment is under way or done.
    Repaid,
    /// The bill asked for nothing.
    NothingOwed,
    /// It was tried as often as it may, and nobody could pay, or its bank said nothing or declined.
    Missed,
    /// Its customer was told what is owed.
    Told,
}

/// A card that is repaid by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Autopay {
    /// Which card.
    pub card: CardId,
    /// When, and how much.
    pub schedule: Schedule,
    /// When it is next done or tried, in log time.
    pub next: Time,
    /// How often this month's was tried in vain.
    pub tries: u8,
    /// Whether the bank is asked for the bill.
    pub is_asking: bool,
    /// Whether the account could not pay, and the other card is asked.
    pub is_by_card: bool,
    /// What the bank has said.
    pub bill: Option<Bill>,
    /// How the last month's ended, and when.
    pub last: Option<(Time, End)>,
}

impl Schedule {
    /// Whether there is such a day and minute.
    #[must_use]
    pub fn is_sound(&self) -> bool {
        (1..=31).contains(&self.day) && self.minute < MINUTES_A_DAY
    }

    /// The first time after another.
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
    /// One that waits for its day.
    #[must_use]
    pub fn new(card: CardId, schedule: Schedule, now: Time) -> Self {
        let next = schedule.after(now);
        let (is_asking, is_by_card) = (false, false);
        Self { card, schedule, next, tries: 0, is_asking, is_by_card, bill: None, last: None }
    }

    /// The same by another schedule. What is being tried goes on to be.
    #[must_use]
    pub fn rescheduled(self, schedule: Schedule, now: Time) -> Self {
        if self.tries > 0 {
            return Self { schedule, is_asking: false, bill: None, ..self };
        }
        Self { last: self.last, ..Self::new(self.card, schedule, now) }
    }

    /// How much is to be repaid, in minor units; `None` while the bill is not known.
    #[must_use]
    pub fn amount(&self) -> Option<u64> {
        match self.schedule.part {
            Part::Fixed(amount) => Some(amount.minor()),
            Part::Full | Part::Nothing => self.bill.map(|bill| bill.full),
            Part::Minimum => self.bill.map(|bill| bill.minimum),
        }
    }

    /// The same after this month's has ended.
    #[must_use]
    pub fn ended(self, end: End, now: Time) -> Self {
        Self { last: Some((now, end)), ..Self::new(self.card, self.schedule, now) }
    }

    /// The same after it was tried in vain: once more, or not before the next month.
    #[must_use]
    pub fn tried(self, now: Time) -> Self {
        let tries = self.tries.saturating_add(1);
        if tries >= TRIES_MAX {
            return self.ended(End::Missed, now);
        }
        // By then the bill may ask for something else.
        let (next, is_asking, is_by_card) = (now.plus_ms(TRY_AGAIN_MS), false, false);
        Self { tries, next, is_asking, is_by_card, bill: None, ..self }
    }

    /// The same after the account could not pay: the other card is asked at once, if there is one and it was not asked yet.
    #[must_use]
    pub fn refused(self, now: Time) -> Self {
        if self.is_by_card || self.schedule.or_card.is_none() {
            return self.tried(now);
        }
        Self { is_by_card: true, next: now, ..self }
    }

    /// The same after its bank has said what it asks for: it is due now. To have asked was no try in vain.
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

    /// The golden dates of a nominal day, at nine in the morning in China.
    #[test]
    fn it_comes_once_a_month_and_on_the_last_day_of_a_short_one() {
        let schedule = Schedule { day: 31, minute: 9 * 60, part: Part::Full, or_card: None };
        let begin = time("2024-01-30T16:00:00Z");
        let times = std::iter::successors(Some(begin), |at| Some(schedule.after(*at)));
        let expected =
            ["2024-01-31T01:00Z", "2024-02-29T01:00Z", "2024-03-31T01:00Z", "2024-04-30T01:00Z"];
        let expected = expected.map(|at| time(&at.replace('Z', ":00Z")));
        assert!(times.skip(1).take(4).eq(expected));
    }

    #[test]
    fn it_is_tried_for_four_hours_and_then_missed() {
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
