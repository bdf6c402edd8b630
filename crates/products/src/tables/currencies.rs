//! The table that converts customers' limits and minimum fees from CNY to other currencies.

use std::collections::BTreeMap;

use ledger::{AMOUNT_MAX, Currency, Directory, Feature, Time};
use serde::{Deserialize, Serialize};

pub const LIMIT_CURRENCIES: &str = "limit_currencies";

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct LimitCurrencies {
    /// For each currency code, the minor units that stand for a million in the tables.
    scale_ppm: BTreeMap<String, u64>,
}

impl LimitCurrencies {
    pub(super) fn check(&self) -> Result<(), String> {
        let is_wrong = |(code, ppm): &(&String, &u64)| {
            **ppm == 0
                || !Currency::from_code(code)
                    .is_ok_and(|it| it.code() == *code && it != Currency::CNY)
        };
        self.scale_ppm.iter().find(is_wrong).map_or(Ok(()), |(code, ppm)| {
            Err(format!("scale_ppm: {code:?}: {ppm} is no conversion; give a currency other than CNY at least 1, as in \"USD\": 140000"))
        })
    }
}

/// Converts a table's amounts to one currency.
#[derive(Clone, Copy, Debug)]
pub(super) struct Scale(u64);

impl Scale {
    /// `None` if the tables apply as they are.
    pub(super) fn at(directory: &Directory, currency: Currency, now: Time) -> Option<Self> {
        if currency == Currency::CNY || !directory.has(Feature::CurrencyLimits) {
            return None;
        }
        let table = super::in_force::<LimitCurrencies>(directory, LIMIT_CURRENCIES, now)?;
        table.scale_ppm.get(currency.code()).copied().map(Self)
    }

    pub(super) fn convert<'a>(self, amounts: impl IntoIterator<Item = &'a mut u64>) {
        for minor in amounts {
            let scaled = u128::from(*minor).saturating_mul(self.0.into()) / 1_000_000;
            *minor = u64::try_from(scaled).unwrap_or(AMOUNT_MAX).min(AMOUNT_MAX);
        }
    }
}

/// Whether the tables say what customers may pay in a currency.
pub(crate) fn has_limits(directory: &Directory, currency: Currency, now: Time) -> bool {
    currency == Currency::CNY
        || !directory.has(Feature::CurrencyLimits)
        || Scale::at(directory, currency, now).is_some()
}

/// An amount in the tables' own currency.
#[inline]
pub(crate) fn in_cny(directory: &Directory, minor: u64, currency: Currency, now: Time) -> u64 {
    let Some(Scale(ppm)) = Scale::at(directory, currency, now) else { return minor };
    let converted = u128::from(minor).saturating_mul(1_000_000).checked_div(ppm.into());
    converted.and_then(|it| u64::try_from(it).ok()).unwrap_or(u64::MAX)
}
