//! A person's date of birth, and the age that follows from it.

use std::fmt;

use bincode::{Decode, Encode};
use jiff::civil::Date;

use super::calendar::BusinessDate;

/// An earlier year of birth is assumed to be a typo.
const BIRTH_YEAR_MIN: i16 = 1900;

/// A date of birth. Unlike a business date, it can be before 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct BirthDate {
    year: i16,
    month: i8,
    day: i8,
}

impl fmt::Display for BirthDate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{:02}-{:02}", self.year, self.month, self.day)
    }
}

impl BirthDate {
    /// Reads `YYYY-MM-DD`, from 1900 on.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let date: Date = text.parse().ok()?;
        let born = Self { year: date.year(), month: date.month(), day: date.day() };
        (born.year >= BIRTH_YEAR_MIN && date.to_string() == text).then_some(born)
    }

    pub(crate) const fn end_of_year(self) -> Self {
        Self { month: 12, day: 31, ..self }
    }

    /// Completed years. `None` if the date is in the future.
    #[must_use]
    pub fn age(self, today: BusinessDate) -> Option<u64> {
        let today = today.civil();
        let is_before_birthday = (today.month(), today.day()) < (self.month, self.day);
        today.year().checked_sub(self.year)?.checked_sub(is_before_birthday.into())?.try_into().ok()
    }
}
