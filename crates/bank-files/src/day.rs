//! A calendar day, as a bank names it.

use std::fmt;

use client::ValueDate;
use serde::{Deserialize, Serialize};

/// Days since 1970.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Day(u16);

impl Day {
    /// Reads the `YYYY-MM-DD` at the start of a text. A time after it is the bank's own, so it is not converted.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let date = text.get(..10).unwrap_or(text).parse::<ValueDate>();
        date.map(Self::from).map_err(|why| format!("`{}` {why}", spreadsheet::shown(text)))
    }

    pub(crate) const fn plus(self, days: i16) -> Self {
        Self(self.0.saturating_add_signed(days))
    }

    pub(crate) const fn distance(self, other: Self) -> u16 {
        self.0.abs_diff(other.0)
    }
}

/// The first and the last day on which something may have happened.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) struct Days(pub(crate) Day, pub(crate) Day);

impl Days {
    pub(crate) fn meet(self, other: Self) -> bool {
        self.0 <= other.1 && other.0 <= self.1
    }

    pub(crate) const fn widened(self, days: i16) -> Self {
        Self(self.0.plus(-days), self.1.plus(days))
    }
}

impl From<Day> for Days {
    fn from(day: Day) -> Self {
        Self(day, day)
    }
}

impl From<ValueDate> for Day {
    fn from(date: ValueDate) -> Self {
        Self(date.days())
    }
}

impl From<Day> for ValueDate {
    fn from(day: Day) -> Self {
        Self::from_days(day.0.into())
    }
}

impl fmt::Display for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        ValueDate::from(*self).fmt(f)
    }
}
