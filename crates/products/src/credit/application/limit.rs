//! The first limit that a policy gives an applicant.

use super::Turnover;
use crate::model::rate::PPM;
use crate::tables::policy::Policy;

/// Turnover adds six months of payments to six months of income, so it is twelve times their
/// monthly mean.
const TURNOVER_MONTHS: u64 = 12;

/// A wage that is spent evenly leaves half of itself in the wallet on average. So a month's turnover
/// counts up to twice the applicant's own money.
const TURNS_A_MONTH: u64 = 2;

impl Policy {
    /// The limit that an applicant's own money supports at most.
    pub(super) fn limit_backed_by(&self, score: u16, own: u64) -> Option<u64> {
        let income = own.saturating_mul(TURNS_A_MONTH * TURNOVER_MONTHS);
        self.limit(score, Turnover { payments: 0, income })
    }

    /// The highest limit of a young history, which is that of the lowest band.
    pub(super) fn young_limit_max(&self) -> u64 {
        self.bands.iter().min_by_key(|it| it.score).map_or(0, |it| it.limit_max_minor)
    }

    /// The limit that a score and a history support. `None` if the score is below every band.
    pub(super) fn limit(&self, score: u16, Turnover { payments, income }: Turnover) -> Option<u64> {
        let band = self.bands.iter().filter(|it| it.score <= score).max_by_key(|it| it.score)?;
        let monthly = u128::from(payments.saturating_add(income) / TURNOVER_MONTHS);
        let share = monthly.saturating_mul(band.turnover_ppm.into()).checked_div(PPM.into())?;
        let limit = u64::try_from(share).unwrap_or(u64::MAX).min(band.limit_max_minor);
        Some(limit.saturating_sub(limit.checked_rem(self.limit_step_minor).unwrap_or(0)))
    }
}
