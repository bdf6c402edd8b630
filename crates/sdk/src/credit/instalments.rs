//! The terms of a new plan.

use wire::proto::v1::{DayCount, InstalmentPricing as Pricing, InstalmentTerms};

/// The monthly periods and the price of a plan. Rates are parts per million: 49,000 is 4.9%.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub struct Instalments(InstalmentTerms);

impl Instalments {
    /// A plan at the product's listed flat fee for that many periods.
    pub fn listed(periods: u16) -> Self {
        Self::new(periods, Pricing::Listed, None)
    }

    /// Equal principal with the line's daily interest.
    pub fn daily(periods: u16) -> Self {
        Self::new(periods, Pricing::Daily, None)
    }

    /// The merchant bears the listed fee. Lender only.
    pub fn merchant_paid(periods: u16) -> Self {
        Self::new(periods, Pricing::MerchantPaid, None)
    }

    /// A plan with one flat fee on the principal. Lender only.
    pub fn flat_fee(periods: u16, fee_ppm: u32) -> Self {
        Self::new(periods, Pricing::FlatFee, Some(fee_ppm))
    }

    /// Equal payments. Lender only.
    pub fn annuity(periods: u16, annual_ppm: u32) -> Self {
        Self::new(periods, Pricing::Annuity, Some(annual_ppm))
    }

    /// Equal principal, and interest on the balance. Lender only.
    pub fn equal_principal(periods: u16, annual_ppm: u32) -> Self {
        Self::new(periods, Pricing::EqualPrincipal, Some(annual_ppm))
    }

    /// Sets a period's share of the annual rate. The default is 30/360.
    pub fn with_day_count(mut self, day_count: DayCount) -> Self {
        self.0.set_day_count(day_count);
        self
    }

    fn new(periods: u16, pricing: Pricing, rate_ppm: Option<u32>) -> Self {
        Self(InstalmentTerms {
            periods: periods.into(),
            pricing: pricing.into(),
            rate_ppm,
            day_count: 0,
        })
    }
}

impl From<Instalments> for InstalmentTerms {
    fn from(plan: Instalments) -> Self {
        plan.0
    }
}
