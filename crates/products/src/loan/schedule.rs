//! Repayment schedules 还款计划表.
//!
//! Invariant: the principal parts of a schedule add up to its principal, and the fees to the total fee.

use std::num::NonZeroU64;

use bincode::{Decode, Encode};
use ledger::Amount;
use rust_decimal::Decimal;
use rust_decimal::prelude::ToPrimitive;

use super::day_count::{DayCount, PeriodRate, Span};
use super::rounding::Division;
use crate::model::calendar::BusinessDate;
use crate::model::rate::{PPM, Rate};

/// Maximum monthly periods: thirty years.
pub const PERIODS_MAX: u16 = 360;

const FIRST_DAYS_MAX: u32 = 366;

/// The level payment is cut to millionths of a minor unit before it is rounded, so that the error
/// of 28-digit decimals cannot change how an exact half rounds.
const FINE: u64 = 1_000_000;

/// What a plan costs, and how it is repaid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Model {
    /// A fee on the principal for the whole plan. Both are divided equally.
    FlatFee(Rate),
    /// Equal payments at an annual rate 等额本息.
    Annuity(Rate, DayCount),
    /// Equal principal parts, and interest on the balance at an annual rate 等额本金.
    EqualPrincipal(Rate, DayCount),
}

/// Everything that determines a schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    pub principal: Amount,
    /// The number of monthly periods, 1 to [`PERIODS_MAX`].
    pub periods: u16,
    pub model: Model,
    /// The day of the loan.
    pub start: BusinessDate,
    /// The first due date. Later periods use the same day of the month, or the start's day if this
    /// is `None`.
    pub first_due: Option<BusinessDate>,
    pub division: Division,
}

/// One payment of a schedule, in minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Period {
    pub due: BusinessDate,
    pub principal: u64,
    pub interest: u64,
    /// Its part of a flat fee.
    pub fee: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TermsError {
    #[error("periods: {0} is out of range; use 1 to {PERIODS_MAX}")]
    Periods(u16),
    #[error("first-due: {0} must be 1 to {FIRST_DAYS_MAX} days after the start, {1}")]
    FirstDue(BusinessDate, BusinessDate),
    #[error("start: a schedule from {0} does not fit between the years 1970 and 9999")]
    Calendar(BusinessDate),
}

impl Period {
    #[must_use]
    pub const fn payment(&self) -> u64 {
        self.principal.saturating_add(self.interest).saturating_add(self.fee)
    }
}

impl Terms {
    /// The annual rate of its schedule. A first period that is not a month long counts by its days.
    #[must_use]
    pub fn annual_rate(&self, periods: &[Period]) -> super::AnnualRate {
        if self.first_due.is_some_and(|due| Some(due) != self.start.plus_months(1)) {
            super::AnnualRate::on_dates(self.start, periods)
        } else {
            super::AnnualRate::of(periods)
        }
    }

    pub fn schedule(&self) -> Result<Vec<Period>, TermsError> {
        Ok(self.schedule_over(&self.spans()?))
    }

    /// The schedule for given dates, one span for each period.
    pub(super) fn schedule_over(&self, spans: &[Span]) -> Vec<Period> {
        let (fee, annual, day_count) = match self.model {
            Model::FlatFee(fee) => (fee, Rate::ZERO, DayCount::default()),
            Model::Annuity(annual, days) | Model::EqualPrincipal(annual, days) => {
                (Rate::ZERO, annual, days)
            }
        };
        let rates: Vec<PeriodRate> =
            spans.iter().map(|span| day_count.rate(annual, *span)).collect();
        let is_level = matches!(self.model, Model::Annuity(..)) && annual > Rate::ZERO;
        let level = is_level.then(|| self.level_payment(&rates)).flatten();

        let mut balance = self.principal.minor();
        let parts = self.division.split(balance, self.periods).into_iter().zip(self.fees(fee));
        let mut periods = Vec::with_capacity(spans.len());
        for ((span, rate), (part, fee)) in spans.iter().zip(rates).zip(parts) {
            let interest = rate.of(balance, self.division.rounding);
            let principal = level.map_or(part, |level| level.saturating_sub(interest)).min(balance);
            balance = balance.saturating_sub(principal);
            periods.push(Period { due: span.due, principal, interest, fee });
        }
        if let Some(last) = periods.last_mut() {
            last.principal = last.principal.saturating_add(balance);
        }
        periods
    }

    fn spans(&self) -> Result<Vec<Span>, TermsError> {
        if !(1..=PERIODS_MAX).contains(&self.periods) {
            return Err(TermsError::Periods(self.periods));
        }
        // Every date is counted from one anchor, so that a short month does not move the later ones.
        let (anchor, first) = match self.first_due {
            None => (self.start, 1_i32),
            Some(due) if (1..=FIRST_DAYS_MAX).contains(&due.days_since(self.start)) => (due, 0),
            Some(due) => return Err(TermsError::FirstDue(due, self.start)),
        };
        let span = |months: i32| {
            let regular_start = anchor.plus_months(months.saturating_sub(1))?;
            let start = if months == first { self.start } else { regular_start };
            Some(Span { start, due: anchor.plus_months(months)?, regular_start })
        };
        let spans: Option<_> = (first..).take(self.periods.into()).map(span).collect();
        spans.ok_or(TermsError::Calendar(self.start))
    }

    /// The total fee is rounded once, and then divided.
    fn fees(&self, rate: Rate) -> Vec<u64> {
        let rate = PeriodRate { numerator: rate.ppm().into(), denominator: PPM };
        let total = rate.of(self.principal.minor(), self.division.rounding);
        Division { unit: NonZeroU64::MIN, ..self.division }.split(total, self.periods)
    }

    /// The principal divided by the present value of one unit paid in each period. Always `Some`
    /// for terms within bounds.
    fn level_payment(&self, rates: &[PeriodRate]) -> Option<u64> {
        let value = rates.iter().try_rfold(Decimal::ZERO, |later, rate| {
            let grown = rate.denominator.checked_add(rate.numerator)?;
            later
                .checked_add(Decimal::ONE)?
                .checked_mul(rate.denominator.into())?
                .checked_div(grown.into())
        })?;
        let fine =
            Decimal::from(self.principal.minor()).checked_mul(FINE.into())?.checked_div(value)?;
        let Division { rounding, unit, .. } = self.division;
        let divisor = u128::from(unit.get()).saturating_mul(FINE.into());
        Some(rounding.divide(fine.round().to_u128()?, divisor).saturating_mul(unit.get()))
    }
}
