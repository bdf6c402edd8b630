//! Credit products. Each is the table `credit.NAME`, and a line keeps the version that it was opened under.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use ledger::{Currency, Directory, Feature, Time};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};

use super::currencies::Scale;
use super::policy::Policy;
use crate::loan::line::{Due, EarlySettlement, LateCharge, Options};
use crate::loan::{Division, PERIODS_MAX, Parts, Remainder, Rounding};
use crate::model::rate::Rate;

pub const CREDIT_PREFIX: &str = "credit.";

/// The shipped product for purchases and cash.
pub const PAY_LATER: &str = "pay-later";

/// The shipped product for cash only.
pub const CASH_LOAN: &str = "cash-loan";

/// The shipped flat fees in ppm, by number of periods, each with the feature that added it.
const FEES: [(u16, u32, Option<Feature>); 5] = [
    (3, 23_000, None),
    (6, 45_000, None),
    (9, 60_000, Some(Feature::MorePlanPeriods)),
    (12, 75_000, None),
    (24, 150_000, Some(Feature::MorePlanPeriods)),
];

/// A credit product's table. Omitted fields take the shipped products' values.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct CreditProduct {
    due: DueRule,
    grace_days: u8,
    reminder_days: u8,
    tolerance_minor: u64,
    minimum_ppm: u32,
    minimum_floor_minor: u64,
    daily_interest_ppm: u32,
    late_charge: LateRule,
    /// The flat fee for each number of periods. When absent, the shipped fees of the feature level.
    #[serde(deserialize_with = "present")]
    instalment_fees_ppm: Option<BTreeMap<u16, u32>>,
    rounding: Rounding,
    parts: Parts,
    remainder: Remainder,
    early_settlement: EarlyRule,
    /// Zero is refused. In a table that release 0.5.0 or an earlier one published, it means no cap.
    cost_cap_ppm: u32,
    /// Likewise.
    exposure_cap_minor: u64,
    /// When absent, true for every product but [`CASH_LOAN`].
    allows_purchases: Option<bool>,
    /// From feature level 3. When absent, only the shipped products take applications.
    application: Option<Policy>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum DueRule {
    AfterDays(u8),
    OnDay(u8),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
enum LateRule {
    DailyPpm(u32),
    DailyOnMinimumPpm(u32),
    Once { fee_ppm: u32, fee_min_minor: u64 },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
enum EarlyRule {
    WaiveFutureFees { fee_ppm: u32 },
    AllFeesDue,
    InterestToDate,
}

fn shipped_fees(has: impl Fn(Feature) -> bool) -> BTreeMap<u16, u32> {
    let offered = FEES.into_iter().filter(|(.., feature)| feature.is_none_or(&has));
    offered.map(|(periods, ppm, _)| (periods, ppm)).collect()
}

/// Reads a value that may be absent, but not `null`.
fn present<'de, D: Deserializer<'de>, T: Deserialize<'de>>(from: D) -> Result<Option<T>, D::Error> {
    T::deserialize(from).map(Some)
}

impl Default for CreditProduct {
    fn default() -> Self {
        Self {
            due: DueRule::AfterDays(8),
            grace_days: 3,
            reminder_days: 3,
            tolerance_minor: 1_000,
            minimum_ppm: 100_000,
            minimum_floor_minor: 1_000,
            daily_interest_ppm: 500,
            late_charge: LateRule::DailyPpm(500),
            instalment_fees_ppm: None,
            rounding: Rounding::HalfEven,
            parts: Parts::Floor,
            remainder: Remainder::Last,
            early_settlement: EarlyRule::InterestToDate,
            cost_cap_ppm: 240_000,
            exposure_cap_minor: 20_000_000,
            allows_purchases: None,
            application: None,
        }
    }
}

impl CreditProduct {
    /// The options of a product at a log time. `None` unless it is shipped or has a table in force.
    #[must_use]
    pub fn at(directory: &Directory, name: &str, now: Time) -> Option<Options> {
        Self::in_currency(directory, name, Currency::CNY, now)
    }

    /// Like [`Self::at`], with the amounts converted to a line's currency.
    #[must_use]
    pub fn in_currency(
        directory: &Directory,
        name: &str,
        currency: Currency,
        now: Time,
    ) -> Option<Options> {
        let published = super::in_force::<Self>(directory, &format!("{CREDIT_PREFIX}{name}"), now);
        let shipped = || Self::is_shipped(name).then(Rc::<Self>::default);
        let mut table = published.or_else(shipped)?;
        if let Some(scale) = Scale::at(directory, currency, now) {
            let Self {
                tolerance_minor, minimum_floor_minor, exposure_cap_minor, late_charge, ..
            } = Rc::make_mut(&mut table);
            let has_cap = *exposure_cap_minor > 0;
            scale.convert([tolerance_minor, minimum_floor_minor, &mut *exposure_cap_minor]);
            // A cap of 0 would be none.
            *exposure_cap_minor = (*exposure_cap_minor).max(has_cap.into());
            if let LateRule::Once { fee_min_minor, .. } = late_charge {
                scale.convert([fee_min_minor]);
            }
        }
        table.options(name, |feature| feature.is_on_at(directory.level())).ok()
    }

    /// The application policy of a product at a log time, and the version of its table. `None` if it takes no applications.
    #[must_use]
    pub fn policy_at(directory: &Directory, name: &str, now: Time) -> Option<(Policy, u64)> {
        let table = directory.table_at(&format!("{CREDIT_PREFIX}{name}"), now);
        let table = table.and_then(|(_, version, it)| Some((super::parsed::<Self>(it)?, version)));
        let (published, version) =
            table.map_or((None, 0), |(it, version)| (it.application.clone(), version));
        let policy = published.or_else(|| Self::defaults(name).application)?;
        (policy.is_open && policy.check().is_ok()).then_some((policy, version))
    }

    /// The names of the shipped products, and of all that have a table.
    #[must_use]
    pub fn names(directory: &Directory) -> BTreeSet<&str> {
        directory.tables_under(CREDIT_PREFIX).chain([PAY_LATER, CASH_LOAN]).collect()
    }

    pub(super) fn is_shipped(name: &str) -> bool {
        [PAY_LATER, CASH_LOAN].contains(&name)
    }

    /// The values that a product's table may leave out.
    pub(super) fn defaults(name: &str) -> Self {
        let instalment_fees_ppm = Some(shipped_fees(|_| true));
        let application = Some(Policy { is_open: Self::is_shipped(name), ..Policy::default() });
        Self {
            instalment_fees_ppm,
            allows_purchases: Some(name != CASH_LOAN),
            application,
            ..Self::default()
        }
    }

    /// Checks that a line could be opened, on some billing day.
    pub(super) fn check(&self, name: &str) -> Result<(), String> {
        // A lender would read 0 as "nothing", and the ledger reads it as "no cap".
        if self.cost_cap_ppm == 0 {
            return Err("cost_cap_ppm: 0 is not a cap; use 1 to 1000000, or for free credit set the interest and the fees to 0".to_owned());
        }
        if self.exposure_cap_minor == 0 {
            return Err("exposure_cap_minor: 0 is not a cap; use 1 to grant no further limit, or the most that one person may borrow".to_owned());
        }
        let options = self.options(name, |_| true)?;
        self.application.as_ref().map_or(Ok(()), Policy::check)?;
        if (2..=31).any(|bill_day| options.check(bill_day).is_ok()) {
            return Ok(());
        }
        options.check(1).map_err(|why| why.to_string())
    }

    fn options(&self, name: &str, has: impl Fn(Feature) -> bool) -> Result<Options, String> {
        let rate = |field: &str, ppm| {
            Rate::from_ppm(ppm).ok_or_else(|| format!("{field}: {ppm} is above 1000000"))
        };
        let listed = |(&periods, &ppm): (&u16, &u32)| {
            if !(1..=PERIODS_MAX).contains(&periods) {
                return Err(format!(
                    "instalment_fees_ppm: {periods} periods; use 1 to {PERIODS_MAX}"
                ));
            }
            Ok((periods, rate("instalment_fees_ppm", ppm)?))
        };
        let Self { rounding, parts, remainder, .. } = *self;
        Ok(Options {
            due: match self.due {
                DueRule::AfterDays(days) => Due::AfterDays(days),
                DueRule::OnDay(day) => Due::OnDay(day),
            },
            grace_days: self.grace_days,
            reminder_days: self.reminder_days,
            tolerance: self.tolerance_minor,
            minimum_rate: rate("minimum_ppm", self.minimum_ppm)?,
            minimum_floor: self.minimum_floor_minor,
            daily_interest: rate("daily_interest_ppm", self.daily_interest_ppm)?,
            late_charge: match self.late_charge {
                LateRule::DailyPpm(ppm) => LateCharge::Daily(rate("late_charge", ppm)?),
                LateRule::DailyOnMinimumPpm(ppm) => {
                    LateCharge::DailyOnMinimum(rate("late_charge", ppm)?)
                }
                LateRule::Once { fee_ppm, fee_min_minor } => {
                    LateCharge::Once(rate("late_charge", fee_ppm)?, fee_min_minor)
                }
            },
            instalment_fees: self
                .instalment_fees_ppm
                .clone()
                .unwrap_or_else(|| shipped_fees(has))
                .iter()
                .map(listed)
                .collect::<Result<_, _>>()?,
            division: Division { rounding, parts, remainder, ..Division::default() },
            early_settlement: match self.early_settlement {
                EarlyRule::WaiveFutureFees { fee_ppm } => {
                    EarlySettlement::WaiveFutureFees(rate("early_settlement", fee_ppm)?)
                }
                EarlyRule::AllFeesDue => EarlySettlement::AllFeesDue,
                EarlyRule::InterestToDate => EarlySettlement::InterestToDate,
            },
            cost_cap: Some(rate("cost_cap_ppm", self.cost_cap_ppm)?)
                .filter(|cap| *cap > Rate::ZERO),
            exposure_cap: Some(self.exposure_cap_minor).filter(|cap| *cap > 0),
            allows_purchases: self.allows_purchases.unwrap_or(name != CASH_LOAN),
        })
    }
}

/// The key in a product's table that releases before feature level 3 cannot read.
const APPLICATION: &str = "application";

/// Whether a table needs [`Feature::CreditApplications`] to be published.
#[must_use]
pub fn has_application_policy(name: &str, content: &str) -> bool {
    name.starts_with(CREDIT_PREFIX)
        && super::read::<Map<String, Value>>(content).is_ok_and(|it| it.contains_key(APPLICATION))
}

/// A table without the keys that a feature level does not know.
#[must_use]
pub fn at_level(name: &str, content: String, level: u32) -> String {
    if Feature::CreditApplications.is_on_at(level) || !has_application_policy(name, &content) {
        return content;
    }
    let mut values: Map<String, Value> = super::read(&content).unwrap_or_default();
    values.remove(APPLICATION);
    serde_json::to_string_pretty(&values).unwrap_or(content)
}
