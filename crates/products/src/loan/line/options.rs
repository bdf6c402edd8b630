//! The options of a credit product.
//!
//! A bill's due date and grace days must end within 26 days. So every bill is judged before the
//! next is issued, even in February, and at most one bill is waiting for its due date.

use bincode::{Decode, Encode};

use super::refusal::{LineRefusal, within};
use crate::loan::rounding::{Division, Rounding};
use crate::model::rate::Rate;

const PAYMENT_DAYS_MAX: u64 = 26;
const DAILY_PPM_MAX: u64 = 2_500;
const LISTED_FEES_MAX: u64 = 8;
const FEE_FLOOR_MAX: u64 = 1_000_000_000;

/// The terms of a line.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Options {
    pub due: Due,
    /// Days after the due date on which a payment is still on time.
    pub grace_days: u8,
    /// Days before the due date on which the reminder is sent.
    pub reminder_days: u8,
    /// An unpaid remainder up to this amount still counts as paid.
    pub tolerance: u64,
    /// The share of ordinary principal in the minimum payment.
    pub minimum_rate: Rate,
    /// The lowest minimum payment.
    pub minimum_floor: u64,
    /// Interest for one day, at most 0.25 %.
    pub daily_interest: Rate,
    pub late_charge: LateCharge,
    /// Up to eight plan lengths, in periods, each with its flat fee.
    pub instalment_fees: Vec<(u16, Rate)>,
    pub division: Division,
    pub early_settlement: EarlySettlement,
    /// The cap on interest, fees and penalties together, as a simple annual rate.
    pub cost_cap: Option<Rate>,
    /// The cap on a person's exposure over all credit products.
    pub exposure_cap: Option<u64>,
    /// Whether the line can pay merchants.
    pub allows_purchases: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Due {
    /// This many days after the bill is issued.
    AfterDays(u8),
    /// On the next occurrence of this day of the month.
    OnDay(u8),
}

/// What an overdue bill costs. Principal that bears no penalty bears ordinary interest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum LateCharge {
    /// A daily penalty on all its principal.
    Daily(Rate),
    /// A daily penalty on the principal in its unpaid minimum.
    DailyOnMinimum(Rate),
    /// A single fee: a share of the unpaid minimum, with a floor.
    Once(Rate, u64),
}

/// What it costs to repay a plan early.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum EarlySettlement {
    /// This share of the principal, and the open period's whole interest.
    WaiveFutureFees(Rate),
    /// All future fees, and the open period's whole interest.
    AllFeesDue,
    /// Only the interest accrued to date.
    InterestToDate,
}

pub(super) fn ppm(parts: u32) -> Rate {
    Rate::from_ppm(parts).unwrap_or_default()
}

impl Default for Options {
    fn default() -> Self {
        Self {
            due: Due::AfterDays(8),
            grace_days: 0,
            reminder_days: 3,
            tolerance: 0,
            minimum_rate: ppm(100_000),
            minimum_floor: 1_000,
            daily_interest: ppm(500),
            late_charge: LateCharge::Daily(ppm(500)),
            instalment_fees: Vec::new(),
            division: Division::default(),
            early_settlement: EarlySettlement::WaiveFutureFees(ppm(10_000)),
            cost_cap: None,
            exposure_cap: None,
            allows_purchases: true,
        }
    }
}

impl Options {
    /// The shipped pay-later product.
    #[must_use]
    pub fn pay_later() -> Self {
        Self {
            grace_days: 3,
            tolerance: 1_000,
            instalment_fees: vec![(3, ppm(23_000)), (6, ppm(45_000)), (12, ppm(75_000))],
            division: Division { rounding: Rounding::HalfEven, ..Division::default() },
            early_settlement: EarlySettlement::InterestToDate,
            cost_cap: Some(ppm(240_000)),
            ..Self::default()
        }
    }

    /// The shipped cash-loan product: the same prices, but no purchases.
    #[must_use]
    pub fn cash_loan() -> Self {
        Self { allows_purchases: false, ..Self::pay_later() }
    }

    pub(crate) fn check(&self, bill_day: u8) -> Result<(), LineRefusal> {
        within("billing day", bill_day.into(), 1, 31)?;
        let longest = match self.due {
            Due::AfterDays(days) => days,
            Due::OnDay(day) => {
                within("due day", day.into(), 1, 31)?;
                // From the 28th on, a bill can fall on the last day of its month.
                let month = if day > bill_day && bill_day < 28 { 0 } else { 31 };
                day.saturating_add(month).saturating_sub(bill_day)
            }
        };
        let days = u64::from(longest).saturating_add(self.grace_days.into());
        within("days to pay, with grace", days, 0, PAYMENT_DAYS_MAX)?;
        within("daily interest in ppm", self.daily_interest.ppm().into(), 0, DAILY_PPM_MAX)?;
        within("listed fees", self.instalment_fees.len() as u64, 0, LISTED_FEES_MAX)?;
        match self.late_charge {
            LateCharge::Daily(rate) | LateCharge::DailyOnMinimum(rate) => {
                within("daily penalty in ppm", rate.ppm().into(), 0, DAILY_PPM_MAX)
            }
            LateCharge::Once(_, floor) => within("lowest late fee", floor, 0, FEE_FLOOR_MAX),
        }
    }

    pub(crate) fn interest_ppm(&self) -> u32 {
        self.capped(self.daily_interest)
    }

    /// The highest daily interest that the cost cap does not cut.
    pub(super) fn interest_ppm_max(&self) -> u32 {
        self.capped(ppm(u32::try_from(DAILY_PPM_MAX).unwrap_or(0)))
    }

    pub(super) fn penalty_ppm(&self) -> u32 {
        match self.late_charge {
            LateCharge::Daily(rate) | LateCharge::DailyOnMinimum(rate) => self.capped(rate),
            LateCharge::Once(..) => 0,
        }
    }

    fn capped(&self, daily: Rate) -> u32 {
        daily.ppm().min(self.cost_cap.map_or(u32::MAX, |cap| cap.ppm() / 365))
    }
}
