//! Business dates and months, derived from log time.
//!
//! The business day is the calendar day at the cluster's fixed [`ledger::DayOffset`], so a
//! date depends only on log time. A day of the month that a short month lacks falls on that month's
//! last day. Dates are always computed from the agreed day, so the next month returns to it.

use std::fmt;
use std::str::FromStr;

use bincode::{Decode, Encode};
use jiff::civil::{Date, date};
use jiff::{Span, ToSpan};
use ledger::Time;
use serde::{Deserialize, Serialize, Serializer};

const FIRST: Date = date(1970, 1, 1);
/// 9999-12-31. Log time is unbounded, but dates are clamped to this day.
const DAY_MAX: u32 = 2_932_896;

/// A business date, as days since 1970-01-01; in tables it is written `2026-12-31`.
#[derive(
    Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode, Deserialize,
)]
#[serde(try_from = "String")]
pub struct BusinessDate(u32);

impl BusinessDate {
    #[must_use]
    pub fn at(time: Time) -> Self {
        let days = ledger::days::Date::at(time).0;
        Self(u32::try_from(days).unwrap_or(DAY_MAX).min(DAY_MAX))
    }

    /// Adds days, saturating at the end of the calendar.
    #[must_use]
    pub fn plus_days(self, days: u32) -> Self {
        Self(self.0.saturating_add(days).min(DAY_MAX))
    }

    /// The same day of another month, or that month's last day. `None` outside the calendar.
    #[must_use]
    pub fn plus_months(self, months: i32) -> Option<Self> {
        let moved = self.civil().checked_add(Span::new().try_months(months).ok()?).ok()?;
        (moved >= FIRST).then(|| Self::of(moved))
    }

    pub(crate) fn is_in_leap_year(self) -> bool {
        self.civil().in_leap_year()
    }

    /// Days since 1970-01-01.
    #[must_use]
    pub const fn day(self) -> u32 {
        self.0
    }

    /// The days since `earlier`, or 0 if that date is later.
    #[must_use]
    pub const fn days_since(self, earlier: Self) -> u32 {
        self.0.saturating_sub(earlier.0)
    }

    /// The log time at which the day starts.
    #[must_use]
    pub fn start(self) -> Time {
        ledger::days::Date(self.0.into()).start()
    }

    #[must_use]
    pub fn month(self) -> Month {
        Month(self.civil().first_of_month())
    }

    /// The day of the month, from 1.
    #[must_use]
    pub fn day_of_month(self) -> u8 {
        self.civil().day().unsigned_abs()
    }

    #[must_use]
    pub fn year(self) -> i16 {
        self.civil().year()
    }

    pub(crate) fn civil(self) -> Date {
        // A decoded date can be any number.
        let days = Span::new().days(i64::from(self.0.min(DAY_MAX)));
        FIRST.checked_add(days).expect("a business date is within the calendar")
    }

    fn of(civil: Date) -> Self {
        let days = FIRST.until(civil).map(|span| span.get_days());
        let days = days.ok().and_then(|days| u32::try_from(days).ok());
        Self(days.expect("a month begins in 1970 at the earliest"))
    }
}

impl fmt::Display for BusinessDate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.civil().fmt(f)
    }
}

impl Serialize for BusinessDate {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}

impl FromStr for BusinessDate {
    type Err = NoDate;

    /// Parses `2026-12-31`.
    fn from_str(text: &str) -> Result<Self, NoDate> {
        let civil = text.parse::<Date>().ok().filter(|civil| *civil >= FIRST);
        civil.map(Self::of).ok_or(NoDate)
    }
}

impl TryFrom<String> for BusinessDate {
    type Error = NoDate;

    fn try_from(text: String) -> Result<Self, NoDate> {
        text.parse()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NoDate;

impl fmt::Display for NoDate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a date reads 2026-12-31, and is not before 1970")
    }
}

impl std::error::Error for NoDate {}

impl fmt::Debug for BusinessDate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Month(Date);

impl Month {
    /// The date of a nominal day in this month, or its last day if the month is shorter.
    ///
    /// # Panics
    /// If the day is not between 1 and 31.
    #[must_use]
    pub fn day(self, nominal: u8) -> BusinessDate {
        assert!((1..=31).contains(&nominal), "no month has a day {nominal}");
        let last = self.0.days_in_month();
        let day = i8::try_from(nominal).expect("31 at the most").min(last);
        BusinessDate::of(self.0.with().day(day).build().expect("the month has this day"))
    }

    /// The next month, saturating at the end of the calendar.
    #[must_use]
    pub fn next(self) -> Self {
        self.0.checked_add(1.month()).map_or(self, Self)
    }
}

pub const MINUTES_A_DAY: u16 = 24 * 60;

#[cfg(test)]
mod tests {
    use super::*;

    /// The dates of a nominal day in `months` consecutive months, starting in January.
    fn dates(year: i16, nominal: u8, months: usize) -> Vec<String> {
        let first = Month(date(year, 1, 1));
        let months = std::iter::successors(Some(first), |month| Some(month.next())).take(months);
        months.map(|month| month.day(nominal).to_string()).collect()
    }

    #[test]
    fn a_day_that_a_month_lacks_is_its_last_and_comes_back() {
        assert_eq!(dates(2024, 29, 4), ["2024-01-29", "2024-02-29", "2024-03-29", "2024-04-29"]);
        assert_eq!(dates(2024, 30, 4), ["2024-01-30", "2024-02-29", "2024-03-30", "2024-04-30"]);
        assert_eq!(dates(2024, 31, 4), ["2024-01-31", "2024-02-29", "2024-03-31", "2024-04-30"]);
        assert_eq!(dates(2025, 29, 3), ["2025-01-29", "2025-02-28", "2025-03-29"]);
        assert_eq!(dates(2025, 30, 3), ["2025-01-30", "2025-02-28", "2025-03-30"]);
        assert_eq!(dates(2025, 31, 3), ["2025-01-31", "2025-02-28", "2025-03-31"]);
    }

    #[test]
    fn a_due_date_is_counted_in_days() {
        let due = |year, month, day| BusinessDate::of(date(year, month, day)).plus_days(9);
        assert_eq!(due(2024, 2, 29).to_string(), "2024-03-09");
        assert_eq!(due(2025, 2, 28).to_string(), "2025-03-09");
        assert_eq!(due(2025, 12, 31).to_string(), "2026-01-09");
    }

    #[test]
    fn a_business_day_begins_at_midnight_in_china() {
        let at = |ms| {
            let date = BusinessDate::at(Time(ms));
            (date.day(), date.to_string())
        };
        assert_eq!(at(1_769_875_199_999), (20_484, "2026-01-31".to_owned()));
        assert_eq!(at(1_769_875_200_000), (20_485, "2026-02-01".to_owned()));
        assert_eq!(at(1_709_136_000_000), (19_782, "2024-02-29".to_owned()));
        assert_eq!(at(1_767_196_799_999), (20_453, "2025-12-31".to_owned()));
        assert_eq!(BusinessDate::at(Time(1_769_875_200_000)).start(), Time(1_769_875_200_000));
        let february = BusinessDate::at(Time(1_769_875_200_000)).month();
        assert_eq!(february, BusinessDate::at(Time(1_769_875_199_999)).month().next());
    }

    #[test]
    fn no_log_time_is_without_a_date() {
        assert_eq!(BusinessDate::at(Time(0)).to_string(), "1970-01-01");
        let last = BusinessDate::at(Time(u64::MAX));
        assert_eq!((last.to_string(), last.plus_days(1)), ("9999-12-31".to_owned(), last));
        assert_eq!(last.month().next(), last.month());
    }
}
