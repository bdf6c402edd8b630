//! The legs of a new transaction: as given, from a split by percentages, and from a currency exchange.

use ledger::batch::LEGS_MAX;
use ledger::{AMOUNT_MAX, Amount, Currency, TransactionLeg, apportion};

use crate::convert::fields::Fields;
use crate::convert::invalid;
use crate::proto::v1;

const PERCENT_PLACES: u32 = 6;
const RATE_PLACES: u32 = 12;

/// 100 percent, in units of the last decimal place.
const WHOLE: u64 = 100 * 10_u64.pow(PERCENT_PLACES);

/// All legs, in order. The result may lack some if a field was wrong.
pub(super) fn read_legs(
    fields: &mut Fields<'_>,
    given: &[v1::TransactionLeg],
    split: Option<&v1::TransactionSplit>,
    exchange: Option<&v1::TransactionExchange>,
) -> Option<Vec<TransactionLeg>> {
    let shares = split.map_or(0, |split| split.shares.len());
    let count = given.len().saturating_add(shares).saturating_add(exchange.map_or(0, |_| 2));
    if count > LEGS_MAX {
        fields.wrong("legs", format!("the transaction has {count} legs; send at most {LEGS_MAX}"));
        return None;
    }
    if count == 0 && split.is_none() {
        fields.wrong(
            "legs",
            format!("missing or empty; send 1 to {LEGS_MAX} legs, a split or an exchange"),
        );
        return None;
    }
    let mut legs = Vec::with_capacity(count);
    for (place, leg) in given.iter().enumerate() {
        let debit = fields.account(format!("legs[{place}].debit_account"), &leg.debit_account);
        let credit = fields.account(format!("legs[{place}].credit_account"), &leg.credit_account);
        let money = read_money(fields, &format!("legs[{place}].amount"), leg.amount.as_ref());
        if let (Some(debit), Some(credit), Some((amount, currency))) = (debit, credit, money) {
            legs.push(TransactionLeg { debit, credit, amount, currency });
        }
    }
    legs.extend(split.and_then(|it| read_split(fields, it)).into_iter().flatten());
    legs.extend(exchange.and_then(|it| read_exchange(fields, it)).into_iter().flatten());
    Some(legs)
}

/// One bit for each leg, the first leg's being the lowest.
pub(super) fn bitmask(flags: impl Iterator<Item = bool>) -> u64 {
    flags.zip(0..u64::BITS).map(|(flag, place)| u64::from(flag).wrapping_shl(place)).sum()
}

/// Reads the money in the field at a path.
pub(super) fn read_money(
    fields: &mut Fields<'_>,
    path: &str,
    money: Option<&v1::Money>,
) -> Option<(Amount, Currency)> {
    let Some(v1::Money { currency_code, units_minor }) = money else {
        fields.wrong(path.to_owned(), "missing; send an amount and its currency");
        return None;
    };
    let currency = Currency::from_code(currency_code).ok();
    if currency.is_none() {
        fields.wrong(format!("{path}.currency_code"), invalid::currency(currency_code));
    }
    fields.amount(format!("{path}.units_minor"), *units_minor).zip(currency)
}

fn read_split(
    fields: &mut Fields<'_>,
    split: &v1::TransactionSplit,
) -> Option<Vec<TransactionLeg>> {
    let debit = fields.account("split.debit_account", &split.debit_account);
    let money = read_money(fields, "split.amount", split.amount.as_ref());
    if split.shares.is_empty() {
        fields.wrong("split.shares", invalid::list(0, LEGS_MAX));
        return None;
    }
    let mut shares = Vec::with_capacity(split.shares.len());
    for (place, v1::SplitShare { credit_account, percent }) in split.shares.iter().enumerate() {
        let credit =
            fields.account(format!("split.shares[{place}].credit_account"), credit_account);
        let weight = read_weight(percent);
        if weight.is_none() {
            let expected =
                "a decimal above 0 and up to 100, with at most 6 places, such as \"2.5\"";
            let why = invalid::text(percent, "is not a valid percentage", expected);
            fields.wrong(format!("split.shares[{place}].percent"), why);
        }
        shares.push(credit.zip(weight));
    }
    let (payees, weights): (Vec<_>, Vec<u64>) = shares.into_iter().collect::<Option<_>>()?;
    let sum: u64 = weights.iter().sum();
    if sum != WHOLE {
        let sum = format!("{}.{:06}", sum / (WHOLE / 100), sum % (WHOLE / 100));
        let sum = sum.trim_end_matches('0').trim_end_matches('.');
        fields.wrong(
            "split.shares",
            format!("the percentages add up to {sum}; make them add up to 100"),
        );
        return None;
    }
    let (debit, (total, currency)) = debit.zip(money)?;
    let legs =
        payees.into_iter().zip(apportion(total.minor(), &weights)).filter_map(|(credit, minor)| {
            Some(TransactionLeg {
                debit,
                credit,
                amount: Amount::from_minor(minor).ok()?,
                currency,
            })
        });
    Some(legs.collect())
}

/// The index at which a valid request lacks its first leg, because a share of its split comes to nothing.
#[must_use]
pub fn first_empty_share(request: &v1::CreateTransactionRequest) -> Option<u8> {
    let split = request.split.as_ref()?;
    let total = u64::try_from(split.amount.as_ref()?.units_minor).ok()?;
    let weights: Option<Vec<_>> = split.shares.iter().map(|it| read_weight(&it.percent)).collect();
    let empty = apportion(total, &weights?).iter().position(|minor| *minor == 0)?;
    u8::try_from(request.legs.len().saturating_add(empty)).ok()
}

/// A percentage, in units of its last decimal place.
fn read_weight(percent: &str) -> Option<u64> {
    u64::try_from(read_decimal(percent, PERCENT_PLACES)?).ok().filter(|weight| *weight <= WHOLE)
}

fn read_exchange(
    fields: &mut Fields<'_>,
    exchange: &v1::TransactionExchange,
) -> Option<[TransactionLeg; 2]> {
    let payer = fields.account("exchange.debit_account", &exchange.debit_account);
    let payee = fields.account("exchange.credit_account", &exchange.credit_account);
    let source =
        fields.account("exchange.source_liquidity_account", &exchange.source_liquidity_account);
    let target =
        fields.account("exchange.target_liquidity_account", &exchange.target_liquidity_account);
    let money = read_money(fields, "exchange.amount", exchange.amount.as_ref());
    let to = fields.currency("exchange.target_currency", &exchange.target_currency);
    let Some(rate) = read_decimal(&exchange.rate, RATE_PLACES) else {
        let expected = "a decimal above 0 with at most 12 places, such as \"0.1385\"";
        fields
            .wrong("exchange.rate", invalid::text(&exchange.rate, "is not a valid rate", expected));
        return None;
    };
    let ((amount, from), to) = money.zip(to)?;
    if from == to {
        let why = invalid::text(to.code(), "is the payer's currency", "another currency");
        fields.wrong("exchange.target_currency", why);
        return None;
    }
    let Some(bought) = convert(amount, from, rate, to) else {
        let [least, most] = [1, AMOUNT_MAX].map(|minor| invalid::amount(minor, to));
        let why = format!(
            "at this rate the payee would not get between {least} and {most}; change the amount or the rate"
        );
        fields.wrong("exchange.amount", why);
        return None;
    };
    Some([
        TransactionLeg { debit: payer?, credit: source?, amount, currency: from },
        TransactionLeg { debit: target?, credit: payee?, amount: bought, currency: to },
    ])
}

/// An amount in another currency, rounded down. The rate is in units of its last decimal place.
fn convert(amount: Amount, from: Currency, rate: u128, to: Currency) -> Option<Amount> {
    let product = u128::from(amount.minor()).checked_mul(rate)?;
    let places = RATE_PLACES.saturating_add(from.exponent());
    let minor = match places.checked_sub(to.exponent()) {
        Some(fewer) => product.checked_div(10_u128.checked_pow(fewer)?)?,
        None => product.checked_mul(10_u128.checked_pow(to.exponent().abs_diff(places))?)?,
    };
    Amount::from_minor(u64::try_from(minor).ok()?).ok()
}

/// Parses a positive decimal with at most `places` decimal places, in units of the last place.
fn read_decimal(text: &str, places: u32) -> Option<u128> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
    let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|it| it.is_ascii_digit());
    let lacking = places.checked_sub(u32::try_from(fraction.len()).ok()?)?;
    let digits: u128 = format!("{whole}{fraction}").parse().ok()?;
    let units = digits.checked_mul(10_u128.checked_pow(lacking)?)?;
    (is_digits(whole) && is_digits(fraction) && units > 0).then_some(units)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_positive_decimals_are_read() {
        assert_eq!(
            ["2.5", "100", "0.000001"].map(|it| read_decimal(it, 6)),
            [2_500_000, 100_000_000, 1].map(Some)
        );
        for bad in ["", "0", "0.0", "-1", "+1", "1.", ".5", "1e2", "1,5", "0.0000001", "5%"] {
            assert_eq!(read_decimal(bad, 6), None, "{bad}");
        }
    }

    #[test]
    fn an_empty_share_is_counted_after_the_listed_legs() {
        let first_empty = |units_minor| {
            let share =
                |percent: &str| v1::SplitShare { percent: percent.into(), ..Default::default() };
            let split = v1::TransactionSplit {
                amount: Some(v1::Money { currency_code: "CNY".into(), units_minor }),
                shares: ["79", "1", "20"].map(share).into(),
                ..Default::default()
            };
            let legs = vec![v1::TransactionLeg::default(); 2];
            first_empty_share(&v1::CreateTransactionRequest {
                legs,
                split: Some(split),
                ..Default::default()
            })
        };
        assert_eq!([10, 100].map(first_empty), [Some(3), None]);
    }

    #[test]
    fn an_exchange_rounds_down_in_the_target_currency() {
        let bought = |minor, from, rate, to| {
            let [from, to] = [from, to].map(|code| Currency::from_code(code).unwrap());
            let rate = read_decimal(rate, RATE_PLACES).unwrap();
            convert(Amount::from_minor(minor).unwrap(), from, rate, to).map(Amount::minor)
        };
        assert_eq!(bought(9_999, "CNY", "0.1385", "USD"), Some(1_384));
        assert_eq!(bought(100, "CNY", "21.79", "JPY"), Some(21));
        assert_eq!(bought(1_000, "JPY", "0.002", "KWD"), Some(2_000));
        assert_eq!(bought(1, "CNY", "0.1385", "USD"), None);
        assert_eq!(bought(AMOUNT_MAX, "USD", "7.2", "CNY"), None);
    }
}
