//! The business day on which a posting counts, as opposed to the time at which it was booked.

use std::fmt;
use std::num::NonZeroU16;
use std::str::FromStr;

use bincode::{Decode, Encode};

use crate::model::date::Date;
use crate::model::id::Time;

const FIRST_YEAR: u16 = 1970;

/// A business day, from 1970-01-02 to 2149-06-06. An optional one takes two bytes, and so
/// fits into the padding of a cross-shard payment.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct ValueDate(NonZeroU16);

impl ValueDate {
    pub const MAX: Self = Self(NonZeroU16::MAX);

    /// The date `days` days after 1970-01-01, clamped to the valid range.
    #[must_use]
    pub fn from_days(days: u64) -> Self {
        let days = u16::try_from(days).unwrap_or(u16::MAX);
        Self(NonZeroU16::new(days).unwrap_or(NonZeroU16::MIN))
    }

    #[must_use]
    pub fn at(time: Time) -> Self {
        Self::from_days(Date::at(time).0)
    }

    /// Days since 1970-01-01.
    #[must_use]
    pub const fn days(self) -> u16 {
        self.0.get()
    }

    /// The log time at which the next day begins.
    #[must_use]
    pub fn end(self) -> Time {
        Date(u64::from(self.days()).saturating_add(1)).start()
    }
}

fn month_lengths(year: u16) -> [u16; 12] {
    let is_leap = year.is_multiple_of(4) && (!year.is_multiple_of(100) || year.is_multiple_of(400));
    [31, if is_leap { 29 } else { 28 }, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]
}

/// The year, number and length of every month from 1970 on.
fn months() -> impl Iterator<Item = (u16, u16, u16)> {
    (FIRST_YEAR..2150).flat_map(|year| {
        (1..).zip(month_lengths(year)).map(move |(month, length)| (year, month, length))
    })
}

impl fmt::Display for ValueDate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut rest = self.days();
        for (year, month, length) in months() {
            match rest.checked_sub(length) {
                Some(later) => rest = later,
                None => return write!(f, "{year}-{month:02}-{:02}", rest.saturating_add(1)),
            }
        }
        Err(fmt::Error)
    }
}

impl fmt::Debug for ValueDate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ValueDateError {
    #[error("is not a date; write it as YYYY-MM-DD, such as 2026-12-31, without a time")]
    Form,
    #[error("is not a day of the calendar; write it as YYYY-MM-DD")]
    NoSuchDay,
    #[error("is out of range; use a date from 1970-01-02 to 2149-06-06")]
    OutOfRange,
}

impl FromStr for ValueDate {
    type Err = ValueDateError;

    fn from_str(text: &str) -> Result<Self, ValueDateError> {
        let mut parts = text.split('-');
        let mut number = |digits: usize| {
            let is_digits = |part: &&str| part.bytes().all(|byte| byte.is_ascii_digit());
            let part = parts.next().filter(|part| part.len() == digits).filter(is_digits);
            part.and_then(|part| part.parse::<u16>().ok()).ok_or(ValueDateError::Form)
        };
        let (year, month, day) = (number(4)?, number(2)?, number(2)?);
        if parts.next().is_some() {
            return Err(ValueDateError::Form);
        }
        let mut lengths = (1..).zip(month_lengths(year));
        if !lengths.any(|(number, length)| number == month && (1..=length).contains(&day)) {
            return Err(ValueDateError::NoSuchDay);
        }
        let mut earlier = months().take_while(|(y, m, _)| (*y, *m) < (year, month));
        let days = earlier.try_fold(day.saturating_sub(1), |sum, (.., days)| sum.checked_add(days));
        let days = days.filter(|_| year >= FIRST_YEAR).and_then(NonZeroU16::new);
        days.map(Self).ok_or(ValueDateError::OutOfRange)
    }
}
