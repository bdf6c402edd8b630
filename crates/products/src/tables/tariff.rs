//! The fee of a repayment: dated tariffs, each with a free monthly quota.
//!
//! The quota belongs to the person who pays, across all accounts, and to the month in which the
//! order was created. The fee is fixed at that time from the month's usage, however long the bank
//! takes. A repayment from the wallet is free and uses no quota.

use ledger::Limit;

use crate::model::calendar::BusinessDate;
use crate::model::rate::{Fee, Rate};
use crate::model::refused::Refused;
use crate::model::used::Used;

/// The default limit per repayment to the payer's own card, in minor units: 50,000 yuan.
pub const ORDER_MAX_OWN: u64 = 5_000_000;

/// The default limit per repayment to another person's card, in minor units: 10,000 yuan.
pub const ORDER_MAX_OTHER: u64 = 1_000_000;

/// The default withdrawal fee: 0.1 %, and at least 0.10 yuan.
pub const WITHDRAWAL: Fee = Fee { rate: Rate::THOUSANDTH, min: 10 };

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Funding {
    /// The wallet 零钱.
    Wallet,
    /// A debit card 储蓄卡.
    Card,
}

/// The fee and the quota from a date on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tariff {
    pub from: BusinessDate,
    /// The fee on the amount above the quota.
    pub fee: Fee,
    /// The free monthly quota, in minor units.
    pub quota: u64,
}

/// A repayment's fee, and the month's usage after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cost {
    /// The fee, in minor units.
    pub fee: u64,
    /// The month's usage, including this repayment's reservation.
    pub used: Used,
}

/// Tariffs in order of date. Before the first one, repayments are free.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tariffs(Vec<Tariff>);

impl Tariffs {
    /// Accepts tariffs in any order. Of two with the same date, the later one in the list wins.
    #[must_use]
    pub fn new(mut tariffs: Vec<Tariff>) -> Self {
        tariffs.sort_by_key(|tariff| tariff.from);
        Self(tariffs)
    }

    /// The tariff in force on a date.
    #[must_use]
    pub fn on(&self, date: BusinessDate) -> Option<&Tariff> {
        let begun = self.0.partition_point(|tariff| tariff.from <= date);
        self.0.get(begun.checked_sub(1)?)
    }

    /// The cost of a repayment on a date, given the month's usage so far.
    ///
    /// # Errors
    /// [`Refused::LimitExceeded`] if the amount exceeds `most`, the limit per order.
    pub fn cost(
        &self,
        date: BusinessDate,
        funding: Funding,
        minor: u64,
        used: Used,
        most: u64,
    ) -> Result<Cost, Refused> {
        if minor > most {
            let limit = Limit::Single;
            return Err(Refused::LimitExceeded { limit, left: most, requested: minor });
        }
        if funding == Funding::Wallet {
            return Ok(Cost { fee: 0, used });
        }
        let fee = self.on(date).map_or(0, |tariff| {
            let free = tariff.quota.saturating_sub(used.sum());
            tariff.fee.on(minor.saturating_sub(free))
        });
        Ok(Cost { fee, used: used.reserve(minor, Limit::Month, u64::MAX)? })
    }
}

/// WeChat Pay's published fees for repaying a card from a bank card: 0.1 %, and at least 0.10 yuan.
/// The free monthly quota was 20,000 yuan in December 2017, then 5,000 yuan, and zero from August
/// 2018.
#[must_use]
pub fn wechat() -> Tariffs {
    let fee = Fee { rate: Rate::THOUSANDTH, min: 10 };
    let from = |day| BusinessDate::default().plus_days(day);
    Tariffs::new(vec![
        Tariff { from: from(17_501), fee, quota: 2_000_000 },
        Tariff { from: from(17_532), fee, quota: 500_000 },
        Tariff { from: from(17_744), fee, quota: 0 },
    ])
}

/// The default daily limit on repayments and withdrawals for customer levels 1 to 5, in minor
/// units: 10,000 to 200,000 yuan. A table can override it.
pub const DAY_MAX: [u64; 5] = [1_000_000, 2_000_000, 5_000_000, 10_000_000, 20_000_000];

#[cfg(test)]
mod tests {
    use super::*;

    fn used(minor: u64) -> Used {
        Used::default().reserve(minor, Limit::Month, u64::MAX).unwrap()
    }

    fn fee(day: u32, funding: Funding, minor: u64, before: u64) -> Result<(u64, u64), Refused> {
        let date = BusinessDate::default().plus_days(day);
        let cost = wechat().cost(date, funding, minor, used(before), ORDER_MAX_OWN)?;
        Ok((cost.fee, cost.used.sum()))
    }

    #[test]
    fn the_tariffs_begin_on_their_days() {
        let days: Vec<_> = wechat().0.iter().map(|tariff| tariff.from.to_string()).collect();
        assert_eq!(days, ["2017-12-01", "2018-01-01", "2018-08-01"]);
    }

    /// 2018-03-01: the quota is 5,000 yuan a month.
    #[test]
    fn the_fee_applies_above_the_quota() {
        let card = |minor, before| fee(17_591, Funding::Card, minor, before);
        assert_eq!(card(300_000, 420_000), Ok((220, 720_000)));
        assert_eq!(card(80_001, 420_000), Ok((10, 500_001)));
        assert_eq!(card(123_456, 500_000), Ok((123, 623_456)));
        assert_eq!(card(5_000_000, 0), Ok((4_500, 5_000_000)));
        let limit = Limit::Single;
        let refused = Refused::LimitExceeded { limit, left: 5_000_000, requested: 5_000_001 };
        assert_eq!(card(5_000_001, 0), Err(refused));
        // A repayment from the wallet is free, and uses no quota.
        assert_eq!(fee(17_591, Funding::Wallet, 300_000, 420_000), Ok((0, 420_000)));
    }

    #[test]
    fn the_fee_follows_the_tariff_of_the_date() {
        // 2017-11-30, 2017-12-15, 2018-03-01, 2018-08-01.
        let fees = [17_500, 17_515, 17_591, 17_744]
            .map(|day| fee(day, Funding::Card, 1_000_000, 0).unwrap().0);
        assert_eq!(fees, [0, 0, 500, 1_000]);
    }
}
