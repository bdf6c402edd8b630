//! The annual rate of charge 年化利率: what a schedule really costs, fees included.
//!
//! It comes from the monthly internal rate of return, at which the payments are worth the principal.
//! Their worth falls as the rate rises, so bisection finds it in a fixed number of steps.

use rust_decimal::{Decimal, RoundingStrategy};

use super::schedule::Period;

/// Above every monthly rate that bounded terms can have.
const MONTHLY_MAX: u8 = 4;

/// Halvings of the interval. They leave an error below 10^-13.
const STEPS: usize = 46;

const MONTHS: u8 = 12;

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
        let growth = high.saturating_add(Decimal::ONE);
        let year = (0..MONTHS).fold(Decimal::ONE, |grown, _| grown.saturating_mul(growth));
        Self {
            simple_percent: percent(high.saturating_mul(MONTHS.into())),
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

fn percent(rate: Decimal) -> Decimal {
    let exact = rate.saturating_mul(Decimal::ONE_HUNDRED);
    let mut rounded = exact.round_dp_with_strategy(2, RoundingStrategy::MidpointAwayFromZero);
    rounded.rescale(2);
    rounded
}
