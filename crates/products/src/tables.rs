//! The tables of fees and limits that the operator publishes (`paycore tables`). Each version takes
//! effect at its own time.
//!
//! An order follows the table in force at its creation, and keeps those values. Without a table,
//! the defaults match WeChat Pay's. A table is a JSON object with integer values. Fields omitted
//! from `cards`, `payments` and `bank_days` keep their defaults, while `charges` needs both of its
//! fields.
//!
//! `cards`:
//!
//! ```json
//! { "order_max_minor": 5000000, "others_order_max_minor": 1000000, "others_month_max_minor": 1000000,
//!   "day_max_minor": [1000000, 2000000, 5000000, 10000000, 20000000],
//!   "repayment": { "fee_ppm": 1000, "fee_min_minor": 10, "month_free_minor": 500000 },
//!   "withdrawal": { "fee_ppm": 1000, "fee_min_minor": 10 } }
//! ```
//!
//! `payments`, with the limits of the People's Bank of China (银发〔2017〕296号 for codes, 〔2015〕43号 for
//! accounts):
//!
//! ```json
//! { "static_code_day_max_minor": 50000, "code_day_max_minor": 100000, "confirmed_code_day_max_minor": 500000,
//!   "class_1_ever_max_minor": 100000, "class_2_year_max_minor": 10000000, "class_3_year_max_minor": 20000000 }
//! ```
//!
//! `bank_days`, for banks with a cut-off at 22:00 that are closed on holidays:
//!
//! ```json
//! { "cut_off_minute": 1320, "closed": ["2027-02-06", "2027-02-07"] }
//! ```

mod applied;
mod authorizations;
mod changes;
mod credit;
mod currencies;
mod parsed;
pub(crate) mod policy;
pub(crate) mod score;
pub(crate) mod tariff;

use std::collections::BTreeSet;
use std::rc::Rc;

use ledger::directory::Name;
use ledger::{AMOUNT_MAX, AccountId, Currency, Directory, TenantId, Time};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use self::currencies::{LimitCurrencies, Scale};
use self::parsed::parsed;
use crate::model::calendar::{BusinessDate, MINUTES_A_DAY};
use crate::model::rate::{Fee, Rate};
use tariff::{DAY_MAX, ORDER_MAX_OTHER, ORDER_MAX_OWN, Tariff, Tariffs, WITHDRAWAL, wechat};

pub use applied::{applied, is_built_in};
pub use authorizations::{AUTHORIZATIONS, Authorizations};
pub use changes::{Change, changes, complete, resets};
pub use credit::{
    CASH_LOAN, CREDIT_PREFIX, CreditProduct, PAY_LATER, at_level, has_application_policy,
};
pub use currencies::LIMIT_CURRENCIES;
pub(crate) use currencies::{has_limits, in_cny};
pub use score::{SCORE, ScoreTable, Uplift};

pub const CARDS: &str = "cards";

pub const PAYMENTS: &str = "payments";

pub const CHARGES: &str = "charges";

pub const BANK_DAYS: &str = "bank_days";

/// Fees and limits for money that moves between accounts and cards.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Cards {
    /// The limit per order to or from the payer's own card, in minor units.
    pub order_max_minor: u64,
    /// The limit per repayment to another person's card, in minor units.
    pub others_order_max_minor: u64,
    /// The monthly limit on repayments to other people's cards, in minor units.
    pub others_month_max_minor: u64,
    /// The daily limit on repayments and withdrawals for customer levels 1 to 5, in minor units.
    pub day_max_minor: [u64; 5],
    /// The fee for repaying a card from another card. Defaults to WeChat Pay's published tariffs.
    repayment: Option<Cost>,
    withdrawal: Cost,
}

/// A fee with a free quota.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Cost {
    fee_ppm: u32,
    #[serde(default)]
    fee_min_minor: u64,
    /// The free monthly quota, in minor units.
    #[serde(default)]
    month_free_minor: u64,
}

/// Limits on customers' payments, in minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Payments {
    /// Per day, by static codes.
    pub static_code_day_max_minor: u64,
    /// Per day, by other codes, if the payer was not verified.
    code_day_max_minor: u64,
    /// Per day, by other codes, if the payer was verified.
    confirmed_code_day_max_minor: u64,
    /// Lifetime payments from the balance of a class I account.
    class_1_ever_max_minor: u64,
    /// Per year, from the balance of a class II account.
    class_2_year_max_minor: u64,
    /// Per year, from the balance of a class III account.
    class_3_year_max_minor: u64,
}

/// The rates for merchants. A charge keeps the rates in force at its creation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Charges {
    /// The operator's fee on a payment, in parts per million.
    fee_ppm: u32,
    /// The cap on profit sharing, in parts per million.
    share_cap_ppm: u32,
}

/// How many days to search for an open day. No bank is closed for a month.
const CLOSED_DAYS_MAX: usize = 31;

/// The banks' calendar, which gives a card repayment its value date.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct BankDays {
    /// The minute of the day from which a payment counts on the next day, 0 to 1,440.
    cut_off_minute: u16,
    closed: BTreeSet<BusinessDate>,
}

impl Default for BankDays {
    /// Open every day, until midnight.
    fn default() -> Self {
        Self { cut_off_minute: MINUTES_A_DAY, closed: BTreeSet::new() }
    }
}

impl BankDays {
    fn at(directory: &Directory, now: Time) -> Rc<Self> {
        in_force::<Self>(directory, BANK_DAYS, now).filter(|it| it.is_sound()).unwrap_or_default()
    }

    /// The value date of a payment made at a log time. Each day is checked against the table in
    /// force on that day.
    #[must_use]
    pub fn value_date(directory: &Directory, paid_at: Time) -> BusinessDate {
        let today = BusinessDate::at(paid_at);
        let cut_off_minute = Self::at(directory, paid_at).cut_off_minute;
        let is_late =
            paid_at >= today.start().plus_ms(u64::from(cut_off_minute).saturating_mul(60_000));
        let first = today.plus_days(is_late.into());
        let is_open = |day: &BusinessDate| {
            let table = Self::at(directory, day.start().max(paid_at));
            !table.closed.contains(day)
        };
        let days = std::iter::successors(Some(first), |day| Some(day.plus_days(1)));
        days.take(CLOSED_DAYS_MAX).find(is_open).unwrap_or(first)
    }

    fn is_sound(&self) -> bool {
        self.cut_off_minute <= MINUTES_A_DAY
    }
}

impl Default for Cards {
    fn default() -> Self {
        let Fee { rate, min } = WITHDRAWAL;
        Self {
            order_max_minor: ORDER_MAX_OWN,
            others_order_max_minor: ORDER_MAX_OTHER,
            others_month_max_minor: ORDER_MAX_OTHER,
            day_max_minor: DAY_MAX,
            repayment: None,
            withdrawal: Cost { fee_ppm: rate.ppm(), fee_min_minor: min, month_free_minor: 0 },
        }
    }
}

impl Default for Payments {
    fn default() -> Self {
        Self {
            static_code_day_max_minor: 50_000,
            code_day_max_minor: 100_000,
            confirmed_code_day_max_minor: 500_000,
            class_1_ever_max_minor: 100_000,
            class_2_year_max_minor: 10_000_000,
            class_3_year_max_minor: 20_000_000,
        }
    }
}

impl Payments {
    #[must_use]
    pub fn at(directory: &Directory, currency: Currency, now: Time) -> Self {
        let mut table = sound_or_default(directory, PAYMENTS, now, Self::is_sound);
        if let Some(scale) = Scale::at(directory, currency, now) {
            scale.convert([
                &mut table.static_code_day_max_minor,
                &mut table.code_day_max_minor,
                &mut table.confirmed_code_day_max_minor,
                &mut table.class_1_ever_max_minor,
                &mut table.class_2_year_max_minor,
                &mut table.class_3_year_max_minor,
            ]);
        }
        table
    }

    /// The daily limit for codes other than static ones.
    #[must_use]
    pub const fn code_day_max(&self, is_confirmed: bool) -> u64 {
        if is_confirmed { self.confirmed_code_day_max_minor } else { self.code_day_max_minor }
    }

    /// The lifetime and yearly limits on payments from the balance, for an account class.
    #[must_use]
    pub const fn balance_max(&self, class: u8) -> (u64, u64) {
        match class {
            2 => (u64::MAX, self.class_2_year_max_minor),
            3 => (u64::MAX, self.class_3_year_max_minor),
            _ => (self.class_1_ever_max_minor, u64::MAX),
        }
    }

    fn is_sound(&self) -> bool {
        let Self {
            static_code_day_max_minor,
            code_day_max_minor,
            confirmed_code_day_max_minor,
            class_1_ever_max_minor,
            class_2_year_max_minor,
            class_3_year_max_minor,
        } = *self;
        let codes = [static_code_day_max_minor, code_day_max_minor, confirmed_code_day_max_minor];
        let classes = [class_1_ever_max_minor, class_2_year_max_minor, class_3_year_max_minor];
        codes.iter().chain(&classes).all(|limit| *limit <= AMOUNT_MAX)
    }
}

impl Cost {
    fn fee(self) -> Option<Fee> {
        let is_small = self.fee_min_minor <= AMOUNT_MAX;
        let rate = Rate::from_ppm(self.fee_ppm).filter(|_| is_small)?;
        Some(Fee { rate, min: self.fee_min_minor })
    }
}

impl Cards {
    #[must_use]
    pub fn at(directory: &Directory, currency: Currency, now: Time) -> Self {
        let mut table = sound_or_default(directory, CARDS, now, Self::is_sound);
        if let Some(scale) = Scale::at(directory, currency, now) {
            let repayment = table.repayment.get_or_insert_with(|| applied::repayment(now));
            scale.convert(&mut table.day_max_minor);
            scale.convert([
                &mut table.order_max_minor,
                &mut table.others_order_max_minor,
                &mut table.others_month_max_minor,
                &mut repayment.fee_min_minor,
                &mut repayment.month_free_minor,
                &mut table.withdrawal.fee_min_minor,
            ]);
        }
        table
    }

    #[must_use]
    pub const fn order_max(&self, is_others: bool) -> u64 {
        if is_others { self.others_order_max_minor } else { self.order_max_minor }
    }

    /// The tariffs for repaying a card from another card.
    #[must_use]
    pub fn repayment(&self) -> Tariffs {
        let Some(cost) = self.repayment else { return wechat() };
        let (fee, quota) = (cost.fee().unwrap_or_default(), cost.month_free_minor);
        Tariffs::new(vec![Tariff { from: BusinessDate::default(), fee, quota }])
    }

    #[must_use]
    pub fn withdrawal(&self) -> Fee {
        self.withdrawal.fee().unwrap_or_default()
    }

    fn is_sound(&self) -> bool {
        let costs = self.repayment.iter().chain([&self.withdrawal]);
        let limits = self.day_max_minor.iter();
        let orders =
            [self.order_max_minor, self.others_order_max_minor, self.others_month_max_minor];
        let mut limits = limits.chain(&orders);
        costs.copied().all(|cost| cost.fee().is_some()) && limits.all(|limit| *limit <= AMOUNT_MAX)
    }
}

impl Charges {
    /// The fee rate and the sharing cap in force at a log time, if a table is published.
    #[must_use]
    pub fn at(directory: &Directory, now: Time) -> Option<(Rate, Rate)> {
        in_force::<Self>(directory, CHARGES, now)?.rates()
    }

    fn rates(self) -> Option<(Rate, Rate)> {
        Rate::from_ppm(self.fee_ppm).zip(Rate::from_ppm(self.share_cap_ppm))
    }
}

/// The fee rate that the operator has set for a merchant. It overrides the rate in [`Charges`].
#[must_use]
pub fn own_fee(directory: &Directory, tenant: TenantId, merchant: AccountId) -> Option<Rate> {
    Rate::from_ppm(directory.number(&Name::MerchantFee(tenant, merchant))?.try_into().ok()?)
}

/// The version of a table in force. An unreadable one is ignored: [`check`] reports it when it is
/// published.
fn in_force<T: DeserializeOwned + 'static>(
    directory: &Directory,
    name: &str,
    now: Time,
) -> Option<Rc<T>> {
    let (_, _, content) = directory.table_at(name, now)?;
    parsed(content)
}

fn sound_or_default<T: Clone + Default + DeserializeOwned + 'static>(
    directory: &Directory,
    name: &str,
    now: Time,
    is_sound: impl FnOnce(&T) -> bool,
) -> T {
    in_force::<T>(directory, name, now)
        .filter(|it| is_sound(it))
        .map_or_else(T::default, Rc::unwrap_or_clone)
}

/// Parses a JSON object. The derived deserializer alone would also accept an array, and read the
/// fields by position.
fn read<T: DeserializeOwned>(content: &str) -> serde_json::Result<T> {
    let object: Map<String, Value> = serde_json::from_str(content)?;
    serde_json::from_value(Value::Object(object))
}

/// Validates a table's content for its name. Tables with unknown names are accepted.
///
/// # Errors
/// A description of what is wrong.
pub fn check(name: &str, content: &str) -> Result<(), String> {
    let wrong = |is_sound: bool| {
        if is_sound {
            Ok(())
        } else {
            Err("a rate is above 1,000,000 ppm, an amount above 10^15, or a minute above 1,440"
                .to_owned())
        }
    };
    match name {
        CARDS => {
            let table: Cards = read(content).map_err(|why| why.to_string())?;
            wrong(table.is_sound())
        }
        CHARGES => {
            let table: Charges = read(content).map_err(|why| why.to_string())?;
            wrong(table.rates().is_some())
        }
        PAYMENTS => {
            let table: Payments = read(content).map_err(|why| why.to_string())?;
            wrong(table.is_sound())
        }
        AUTHORIZATIONS => {
            let table: Authorizations = read(content).map_err(|why| why.to_string())?;
            wrong(table.is_sound())
        }
        LIMIT_CURRENCIES => {
            read::<LimitCurrencies>(content).map_err(|why| why.to_string())?.check()
        }
        SCORE => read::<ScoreTable>(content).map_err(|why| why.to_string())?.check(),
        BANK_DAYS => {
            let table: BankDays = read(content).map_err(|why| why.to_string())?;
            wrong(table.is_sound())
        }
        _ => name.strip_prefix(CREDIT_PREFIX).map_or(Ok(()), |product| {
            read::<CreditProduct>(content).map_err(|why| why.to_string())?.check(product)
        }),
    }
}

#[cfg(test)]
mod tests {
    use ledger::directory::Record;

    use super::tariff::Funding;
    use super::*;
    use crate::model::used::Used;

    const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

    /// WeChat Pay's successive tariffs, published as tables.
    #[test]
    fn the_fee_follows_the_table_of_the_date() {
        let mut directory = Directory::default();
        let days = [(17_501, 2_000_000), (17_532, 500_000), (17_744, 0_u64)];
        for (version, (day, free)) in (1..).zip(days) {
            let since = BusinessDate::default().plus_days(day).start();
            let table = format!(
                r#"{{ "repayment": {{ "fee_ppm": 1000, "fee_min_minor": 10, "month_free_minor": {free} }} }}"#
            );
            check(CARDS, &table).unwrap();
            directory.take(Name::Table(CARDS.to_owned(), since), version, Record::Table(table));
        }
        let fee = |day: u32| {
            let date = BusinessDate::default().plus_days(day);
            let cards = Cards::at(&directory, Currency::CNY, date.start().plus_ms(DAY_MS / 2));
            let most = cards.order_max(false);
            let cost = cards.repayment().cost(date, Funding::Card, 1_000_000, Used::NONE, most);
            cost.unwrap().fee
        };
        // 2017-11-30 (before any table, so the built-in tariff applies), 2017-12-15, 2018-03-01 and
        // 2018-08-01.
        assert_eq!([17_500, 17_515, 17_591, 17_744].map(fee), [0, 0, 500, 1_000]);
    }

    #[test]
    fn a_bank_counts_late_money_on_the_next_day_on_which_it_is_open() {
        let at = |text: &str| {
            let at: jiff::Timestamp = text.parse().unwrap();
            Time(u64::try_from(at.as_millisecond()).unwrap())
        };
        let mut directory = Directory::default();
        for (version, since, table) in [
            (
                1,
                "2026-12-01",
                r#"{ "cut_off_minute": 1320, "closed": ["2026-12-25", "2026-12-26"] }"#,
            ),
            (2, "2027-01-01", r#"{ "closed": ["2027-01-01"] }"#),
        ] {
            check(BANK_DAYS, table).unwrap();
            let since = since.parse::<BusinessDate>().unwrap().start();
            let name = Name::Table(BANK_DAYS.to_owned(), since);
            directory.take(name, version, Record::Table(table.to_owned()));
        }
        let none = Directory::default();
        for (paid, counts, without) in [
            ("2026-12-23T21:59:59.999+08:00", "2026-12-23", "2026-12-23"),
            ("2026-12-23T22:00:00+08:00", "2026-12-24", "2026-12-23"),
            ("2026-12-24T22:00:00+08:00", "2026-12-27", "2026-12-24"),
            ("2026-12-25T10:00:00+08:00", "2026-12-27", "2026-12-25"),
            ("2026-12-26T23:59:59.999+08:00", "2026-12-27", "2026-12-26"),
            ("2026-12-31T22:30:00+08:00", "2027-01-02", "2026-12-31"),
            ("2027-01-02T23:59:59.999+08:00", "2027-01-02", "2027-01-02"),
        ] {
            let date = |directory| BankDays::value_date(directory, at(paid)).to_string();
            assert_eq!((date(&directory), date(&none)), (counts.into(), without.into()), "{paid}");
        }
        for bad in [r#"{ "cut_off_minute": 1441 }"#, r#"{ "closed": ["2026-02-30"] }"#] {
            assert!(check(BANK_DAYS, bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn a_table_is_validated_by_its_name() {
        for good in ["{}", r#"{ "order_max_minor": 1 }"#, r#"{ "withdrawal": { "fee_ppm": 0 } }"#] {
            assert_eq!(check(CARDS, good), Ok(()), "{good}");
        }
        for bad in [
            "",
            "[]",
            r#"{ "order_max": 1 }"#,
            r#"{ "order_max_minor": -1 }"#,
            r#"{ "order_max_minor": 1.5 }"#,
            r#"{ "day_max_minor": [1] }"#,
            r#"{ "withdrawal": { "fee_ppm": 1000001 } }"#,
            r#"{ "order_max_minor": 1000000000000001 }"#,
        ] {
            assert!(check(CARDS, bad).is_err(), "{bad}");
        }
        assert_eq!(check(CHARGES, r#"{ "fee_ppm": 6000, "share_cap_ppm": 300000 }"#), Ok(()));
        assert!(check(CHARGES, "{}").is_err());
        assert_eq!(check(PAYMENTS, r#"{ "static_code_day_max_minor": 0 }"#), Ok(()));
        assert!(check(PAYMENTS, r#"{ "static_code_day_max": 0 }"#).is_err());
        assert_eq!(check("holidays", "whatever"), Ok(()));
    }
}
