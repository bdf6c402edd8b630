//! The effective values of a table at a given time: the published ones, and the defaults for the
//! rest.

use ledger::Time;
use serde_json::{Map, Value, to_value};

use super::currencies::{LIMIT_CURRENCIES, LimitCurrencies};
use super::tariff::wechat;
use super::{
    AUTHORIZATIONS, Authorizations, BANK_DAYS, BankDays, CARDS, CHARGES, CREDIT_PREFIX, Cards,
    Charges, Cost, CreditProduct, PAYMENTS, Payments, SCORE, ScoreTable,
};
use crate::model::calendar::BusinessDate;
use crate::model::rate::Rate;

/// All effective values of a table at a log time, as JSON. `None` if no product reads a table of
/// this name.
///
/// `published` is the content in force at that time, if any. `fee` and `share_cap` are the merchant
/// rates that apply without a table.
#[must_use]
pub fn applied(
    name: &str,
    published: Option<&str>,
    at: Time,
    fee: Rate,
    share_cap: Rate,
) -> Option<String> {
    if name.strip_prefix(CREDIT_PREFIX).is_some_and(|product| !CreditProduct::is_shipped(product)) {
        published?;
    }
    let Value::Object(mut values) = built_in(name, at, fee, share_cap)? else { return None };
    if let Some(published) = published {
        let named: Map<String, Value> = serde_json::from_str(published).ok()?;
        values.extend(named.into_iter().filter(|(_, value)| !value.is_null()));
    }
    serde_json::to_string_pretty(&values).ok()
}

/// Whether a product reads the table of this name. Such a table applies to every tenant.
#[must_use]
pub fn is_built_in(name: &str) -> bool {
    built_in(name, Time(0), Rate::ZERO, Rate::ZERO).is_some()
}

fn built_in(name: &str, at: Time, fee: Rate, share_cap: Rate) -> Option<Value> {
    let values = match name {
        CARDS => to_value(Cards { repayment: Some(repayment(at)), ..Cards::default() }),
        PAYMENTS => to_value(Payments::default()),
        CHARGES => to_value(Charges { fee_ppm: fee.ppm(), share_cap_ppm: share_cap.ppm() }),
        SCORE => to_value(ScoreTable::default()),
        BANK_DAYS => to_value(BankDays::default()),
        AUTHORIZATIONS => to_value(Authorizations::default()),
        LIMIT_CURRENCIES => to_value(LimitCurrencies::default()),
        _ => to_value(CreditProduct::defaults(name.strip_prefix(CREDIT_PREFIX)?)),
    };
    values.ok()
}

/// The built-in tariff of that day. Before the first one, repayments are free.
pub(super) fn repayment(at: Time) -> Cost {
    let tariff = wechat().on(BusinessDate::at(at)).copied();
    let (fee, quota) = tariff.map(|tariff| (tariff.fee, tariff.quota)).unwrap_or_default();
    Cost { fee_ppm: fee.rate.ppm(), fee_min_minor: fee.min, month_free_minor: quota }
}

#[cfg(test)]
mod tests {
    use super::super::{check, read};
    use super::*;

    fn cards(published: Option<&str>, day: &str) -> Cards {
        let at = day.parse::<BusinessDate>().unwrap().start();
        read(&applied(CARDS, published, at, Rate::ZERO, Rate::ZERO).unwrap()).unwrap()
    }

    #[test]
    fn each_day_has_its_built_in_tariff() {
        let costs = ["2017-11-30", "2017-12-01", "2018-07-31", "2018-08-01"].map(|day| {
            let cost = cards(None, day).repayment.unwrap();
            (cost.fee_ppm, cost.fee_min_minor, cost.month_free_minor)
        });
        assert_eq!(
            costs,
            [(0, 0, 0), (1_000, 10, 2_000_000), (1_000, 10, 500_000), (1_000, 10, 0)]
        );
    }

    #[test]
    fn omitted_fields_have_their_defaults() {
        let published = r#"{ "order_max_minor": 7, "repayment": null }"#;
        let expected = Cards { order_max_minor: 7, ..cards(None, "2018-03-01") };
        assert_eq!(cards(Some(published), "2018-03-01"), expected);
    }

    #[test]
    fn the_defaults_can_be_published() {
        for name in [SCORE, CARDS, PAYMENTS, CHARGES, BANK_DAYS, AUTHORIZATIONS] {
            let content = applied(name, None, Time(0), Rate::ZERO, Rate::ZERO).unwrap();
            assert_eq!(check(name, &content), Ok(()), "{content}");
        }
        assert_eq!(applied("holidays", Some("{}"), Time(0), Rate::ZERO, Rate::ZERO), None);
    }
}
