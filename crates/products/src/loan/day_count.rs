//! The interest rate of one period, as an exact fraction.
//!
//! 4.9 % a year is no whole number of parts per million a month, and rounding it would change a
//! mortgage payment of 5,307.27 to 5,307.02.

use bincode::{Decode, Encode};
use serde::{Deserialize, Serialize};

use super::rounding::Rounding;
use crate::model::calendar::BusinessDate;
use crate::model::rate::{PPM, Rate};

/// How a period's share of the annual rate is counted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode, Serialize, Deserialize)]
pub enum DayCount {
    /// A twelfth. An odd first period counts in proportion to the month before its due date.
    #[default]
    #[serde(rename = "30/360")]
    Thirty360,
    /// The period's days, divided by 365.
    #[serde(rename = "actual/365")]
    Actual365,
    /// Each day, divided by the length of its year.
    #[serde(rename = "actual/actual")]
    ActualActual,
}

/// The days of a period: those after `start`, up to and including `due`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Span {
    pub(super) start: BusinessDate,
    pub(super) due: BusinessDate,
    /// Where a whole month would have started.
    pub(super) regular_start: BusinessDate,
}

/// `numerator / denominator` of the balance.
#[derive(Clone, Copy, Debug)]
pub(super) struct PeriodRate {
    pub(super) numerator: u64,
    pub(super) denominator: u64,
}

impl DayCount {
    pub(super) fn rate(self, annual: Rate, Span { start, due, regular_start }: Span) -> PeriodRate {
        let days = due.days_since(start);
        let (share, whole) = match self {
            Self::Thirty360 => (days, due.days_since(regular_start).saturating_mul(12)),
            Self::Actual365 => (days, 365),
            Self::ActualActual => {
                let weight = |day| if start.plus_days(day).is_in_leap_year() { 365 } else { 366 };
                ((1..=days).map(weight).fold(0, u32::saturating_add), 365 * 366)
            }
        };
        PeriodRate {
            numerator: u64::from(annual.ppm()).saturating_mul(share.into()),
            denominator: PPM.saturating_mul(whole.into()),
        }
    }
}

impl PeriodRate {
    pub(super) fn of(self, balance: u64, rounding: Rounding) -> u64 {
        let exact = u128::from(balance).saturating_mul(self.numerator.into());
        rounding.divide(exact, self.denominator.into())
    }
}
