//! The fee of a repayment: a table for each time, and a quota a month that is free.
//!
//! The quota belongs to the person who pays, over all his accounts, and to the month in which the order was made. The fee is fixed
//! then, from what all his orders of that month have taken, and stays however long the bank takes. Money that is in the wallet
//! already repays for nothing and uses no quota.

use ledger::Limit;

use crate::calendar::BusinessDate;
use crate::rate::{Fee, Rate};
use crate::refused::Refused;
use crate::used::Used;

/// The most that one order may repay on the payer's own card, in minor units, unless a table says otherwise: 50,000 yuan.
pub const ORDER_MAX_OWN: u64 = 5_000_000;

/// The most that one order may repay on somebody else's card, in minor units, unless a table says otherwise: 10,000 yuan.
pub const ORDER_MAX_OTHER: u64 = 1_000_000;

/// What a withdrawal costs, unless a table says otherwise: 0.1 %, and 0.10 yuan at the least.
pub const WITHDRAWAL: Fee = Fee { rate: Rate::THOUSANDTH, min: 10 };

/// Where the money comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Funding {
    /// The wallet 零钱.
    Wallet,
    /// A debit card 储蓄卡.
    Card,
}

/// What applies from one date on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tariff {
    /// The first day.
    pub from: BusinessDate,
    /// On what is above the quota.
    pub fee: Fee,
    /// What is free in a month, in minor units.
    pub quota: u64,
}

/// What a repayment costs, and what it takes of the month's quota.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cost {
    /// The fee, in minor units.
    pub fee: u64,
    /// The month's orders with this one reserved.
    pub used: Used,
}

/// Tariffs in the order of their dates. Before the first one nothing costs anything.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tariffs(Vec<Tariff>);

impl Tariffs {
    /// Tariffs in any order; of two from the same day the later one in the list counts.
    #[must_use]
    pub fn new(mut tariffs: Vec<Tariff>) -> Self {
        tariffs.sort_by_key(|tariff| tariff.from);
        Self(tariffs)
    }

    /// What applies on a date.
    #[must_use]
    pub fn on(&self, date: BusinessDate) -> Option<&Tariff> {
        let begun = self.0.partition_point(|tariff| tariff.from <= date);
        self.0.get(begun.checked_sub(1)?)
    }

    /// What a repayment costs, made on a date by somebody whose orders of that month have taken `used`.
    ///
    /// # Errors
    /// [`Refused::LimitExceeded`] when an order may not move so much; on whose card it is says `most`.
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

/// What WeChat Pay has taken for repaying a card from a bank card, by its notices: from December 2017 on 0.1 % and at least 0.10
/// yuan above 5,000 yuan a month, 20,000 yuan in that first month; from August 2018 on of everything.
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
    fn what_is_above_the_quota_costs() {
        let card = |minor, before| fee(17_591, Funding::Card, minor, before);
        assert_eq!(card(300_000, 420_000), Ok((220, 720_000)));
        assert_eq!(card(80_001, 420_000), Ok((10, 500_001)));
        assert_eq!(card(123_456, 500_000), Ok((123, 623_456)));
        assert_eq!(card(5_000_000, 0), Ok((4_500, 5_000_000)));
        let limit = Limit::Single;
        let refused = Refused::LimitExceeded { limit, left: 5_000_000, requested: 5_000_001 };
        assert_eq!(card(5_000_001, 0), Err(refused));
        // From the wallet it is free, and the quota stays.
        assert_eq!(fee(17_591, Funding::Wallet, 300_000, 420_000), Ok((0, 420_000)));
    }

    #[test]
    fn the_same_repayment_costs_what_its_day_says() {
        // 2017-11-30, 2017-12-15, 2018-03-01, 2018-08-01.
        let fees = [17_500, 17_515, 17_591, 17_744]
            .map(|day| fee(day, Funding::Card, 1_000_000, 0).unwrap().0);
        assert_eq!(fees, [0, 0, 500, 1_000]);
    }
}
