//! Rewrites the amounts in the cluster's errors as money. The API takes minor units and answers in them, but the
//! user of a command types decimals.

use ledger::{AMOUNT_MAX, BALANCE_MAX, Currency};

use super::money;

/// The rejections in whose messages every number is an amount in the request's currency.
const WITH_AMOUNTS: [&str; 25] = [
    "BALANCE_LIMIT",
    "CORRECTION_REPEATED",
    "CREDIT_LIMIT_EXCEEDED",
    "CREDIT_OUT_OF_RANGE",
    "ENVELOPE_INDIVISIBLE",
    "EXPOSURE_CAP_EXCEEDED",
    "HOLD_EXCEEDED",
    "INCOME_EXCEEDED",
    "INSUFFICIENT",
    "INVALID_AMOUNT",
    "LENDING_CAP_EXCEEDED",
    "LIMIT_EXCEEDED",
    "LIMIT_IN_USE",
    "OVERDRAFT_CAP_EXCEEDED",
    "QUOTE_EXPIRED",
    "REFUND_EXCEEDED",
    "REFUND_UNFUNDED",
    "RETURNED",
    "RETURN_EXCEEDED",
    "REVERSAL_EXCEEDED",
    "RISK_CAP_EXCEEDED",
    "RISK_FUND_EXCEEDED",
    "SHARE_CAP_EXCEEDED",
    "TOTAL_INCREASED",
    "TOTAL_MISMATCH",
];

pub(crate) const MINOR_UNITS: &str = "minor units";

/// The phrases that name the unit, longest first.
const UNIT_PHRASES: [&str; 4] =
    [" minor units (200.00 CNY)", " whole minor units", ", in minor units", " minor units"];

/// Whether a rejection's message has amounts in minor units.
pub(crate) fn has_minor_units(code: &str, message: &str) -> bool {
    WITH_AMOUNTS.contains(&code) && message.contains(is_digit)
}

/// A rejection's message with its amounts as money: `¥2.00 available, ¥5.00 requested`.
pub fn in_currency(code: &str, message: &str, currency: Currency) -> String {
    if !has_minor_units(code, message) {
        return message.to_owned();
    }
    let plain = message
        .replace("10^15", &AMOUNT_MAX.to_string())
        .replace("10^18", &BALANCE_MAX.to_string());
    let plain = UNIT_PHRASES.iter().fold(plain, |text, phrase| text.replace(phrase, ""));
    let piece = |piece: &str| {
        let digits = piece.trim_end_matches(|c| !is_digit(c));
        let after = piece.trim_start_matches(is_digit);
        digits.parse().map_or_else(|_| piece.to_owned(), |minor| money(minor, currency) + after)
    };
    plain.split_inclusive(|c| !is_digit(c)).map(piece).collect()
}

/// A message with each amount that names its currency, such as `888 minor units of CNY`, as money.
pub(crate) fn in_named_currencies(message: &str) -> String {
    const OF: &str = " minor units of ";
    let mut parts = message.split(OF);
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let is_code = |c: char| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '/';
        let (code, rest) = part.split_at(part.find(|c| !is_code(c)).unwrap_or(part.len()));
        let (before, digits) = text.split_at(text.trim_end_matches(is_digit).len());
        text = match (digits.parse(), Currency::from_code(code)) {
            (Ok(minor), Ok(currency)) => format!("{before}{}{rest}", money(minor, currency)),
            _ => format!("{text}{OF}{part}"),
        };
    }
    text
}

const fn is_digit(c: char) -> bool {
    c.is_ascii_digit()
}

#[cfg(test)]
mod tests {
    use ledger::Rejection;

    use super::*;

    fn shown(rejection: Rejection) -> String {
        in_currency(rejection.code(), &rejection.to_string(), Currency::CNY)
    }

    #[test]
    fn amounts_become_money_and_other_numbers_stay() {
        for (rejection, expected) in [
            (
                Rejection::TotalMismatch { items: 500, discounts: 5 },
                "the total is not the items (¥5.00) less the discounts (¥0.05)",
            ),
            (
                Rejection::CreditOutOfRange { requested: 900, max: 800 },
                "amount: ¥9.00 is out of range; use ¥0.01 to ¥8.00",
            ),
            (Rejection::InvalidAmount, "the amount must be ¥0.01 to ¥10000000000000.00"),
            (Rejection::PasswordWrong { left: 4 }, "the password is wrong; 4 more may be tried"),
        ] {
            assert_eq!(shown(rejection), expected);
        }
    }

    #[test]
    fn no_rejection_is_left_in_minor_units() {
        let mut converted = Vec::new();
        for rejection in wire::reply::every_rejection() {
            let text = shown(rejection);
            assert!(!text.contains(MINOR_UNITS) && !text.contains("CNY"), "{text}");
            converted.extend(text.contains('¥').then_some(rejection.code()));
        }
        // `RETURNED` has an amount for only one of its reasons.
        converted.push("RETURNED");
        converted.sort_unstable();
        assert_eq!(converted, WITH_AMOUNTS);
    }

    #[test]
    fn an_amount_that_names_its_currency_needs_no_other() {
        assert_eq!(
            in_named_currencies(
                "use 1 minor units of USD to 70 minor units of PTS/0; not minor units of it"
            ),
            "use $0.01 to 70 PTS/0; not minor units of it"
        );
    }
}
