//! The annual rate of charge 年化利率: what a schedule really costs, fees included.
//!
//! It is derived from the monthly internal rate of return, at which the present value of the
//! payments equals the principal. That value falls as the rate rises, so bisection finds the rate
//! in a fixed number of steps.
//!
//! The calculator counts each period as one month. A line's plan has real dates, and its first
//! period can last nine days or forty. For those, a month is a twelfth of 365 days.

use rust_decimal::{Decimal, RoundingStrategy};

use super::schedule::Period;
use crate::model::calendar::BusinessDate;

/// An upper bound on the monthly rate of any valid terms.
const MONTHLY_MAX: u8 = 4;

/// Halvings of the interval. They leave an error below 10^-13.
const STEPS: usize = 46;

const MONTHS: u8 = 12;

/// The binary places of a discount factor. Its product with a payment or another factor fits in 128 bits.
const PLACES: u32 = 62;
const ONE: u128 = 1 << PLACES;

/// A day has 12 ticks and a month 365, so that both are whole powers of one discount factor.
const TICKS_A_DAY: u32 = 12;
const TICKS_A_MONTH: u32 = 365;

/// A schedule's annual rate, in percent with two decimals.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AnnualRate {
    /// Twelve times the monthly rate.
    pub simple_percent: Decimal,
    /// The monthly rate, compounded twelve times.
    pub compound_percent: Decimal,
}

impl AnnualRate {
    /// The rate of a schedule. Each period counts as one month.
    #[must_use]
    pub fn of(periods: &[Period]) -> Self {
        let principal = periods.iter().map(|period| period.principal).fold(0, u64::saturating_add);
        let (mut low, mut high) = (Decimal::ZERO, Decimal::from(MONTHLY_MAX));
        for _ in 0..STEPS {
            let middle = low.saturating_add(high).saturating_mul(Decimal::new(5, 1));
            if present_value(periods, middle) > principal.into() {
                low = middle;
            } else {
                high = middle;
            }
        }
        Self::of_monthly(high)
    }

    /// The rate of a schedule whose principal is paid out on `start`, and repaid on its due dates.
    #[must_use]
    pub fn on_dates(start: BusinessDate, periods: &[Period]) -> Self {
        let principal = periods.iter().map(|period| period.principal).fold(0, u64::saturating_add);
        let (mut low, mut high) = (ONE / 2, ONE);
        while high.saturating_sub(low) > 1 {
            let middle = low.midpoint(high);
            if dated_value(start, periods, middle) < u128::from(principal) << PLACES {
                low = middle;
            } else {
                high = middle;
            }
        }
        let decimal = |factor| Decimal::from(u64::try_from(factor).unwrap_or(u64::MAX));
        let growth = decimal(ONE).checked_div(decimal(power(high, TICKS_A_MONTH).max(1)));
        Self::of_monthly(growth.unwrap_or_default().saturating_sub(Decimal::ONE))
    }

    #[must_use]
    pub fn simple_ppm(self) -> u32 {
        u32::try_from(self.simple_percent.saturating_mul(Decimal::from(10_000))).unwrap_or(u32::MAX)
    }

    fn of_monthly(monthly: Decimal) -> Self {
        let growth = monthly.saturating_add(Decimal::ONE);
        let year = (0..MONTHS).fold(Decimal::ONE, |grown, _| grown.saturating_mul(growth));
        Self {
            simple_percent: percent(monthly.saturating_mul(MONTHS.into())),
            compound_percent: percent(year.saturating_sub(Decimal::ONE)),
        }
    }
}

fn present_value(periods: &[Period], monthly: Decimal) -> Decimal {
    let growth = monthly.saturating_add(Decimal::ONE);
    periods.iter().rfold(Decimal::ZERO, |later, period| {
        later.saturating_add(period.payment().into()).checked_div(growth).unwrap_or_default()
    })
}

/// The present value of the payments on `start`, with [`PLACES`] binary places, given the discount
/// factor for one tick.
fn dated_value(start: BusinessDate, periods: &[Period], tick: u128) -> u128 {
    let (day, mut date, mut factor, mut value) = (power(tick, TICKS_A_DAY), start, ONE, 0_u128);
    for period in periods {
        factor = times(factor, power(day, period.due.days_since(date)));
        value = value.saturating_add(factor.saturating_mul(period.payment().into()));
        date = period.due;
    }
    value
}

const fn power(mut factor: u128, mut exponent: u32) -> u128 {
    let mut result = ONE;
    while exponent > 0 {
        if exponent % 2 == 1 {
            result = times(result, factor);
        }
        (factor, exponent) = (times(factor, factor), exponent / 2);
    }
    result
}

const fn times(factor: u128, other: u128) -> u128 {
    factor.saturating_mul(other) >> PLACES
}

fn percent(rate: Decimal) -> Decimal {
    let exact = rate.saturating_mul(Decimal::ONE_HUNDRED);
    let mut rounded = exact.round_dp_with_strategy(2, RoundingStrategy::MidpointAwayFromZero);
    rounded.rescale(2);
    rounded
}
