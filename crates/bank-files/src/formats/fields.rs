//! The values and checks that all formats share.

use client::{Amount, Currency};
use rust_decimal::Decimal;
use spreadsheet::shown;

use crate::statement::Statement;
use crate::text::{clip, tidy};

/// The formats allow 35 characters.
const REFERENCE_BYTES_MAX: usize = 256;

#[derive(Debug)]
pub(super) struct Fault {
    pub(super) line: u64,
    pub(super) cause: String,
}

impl Fault {
    pub(super) fn at(line: u64, cause: impl Into<String>) -> Self {
        Self { line, cause: cause.into() }
    }
}

pub(super) fn currency(code: &str) -> Result<Currency, String> {
    Currency::from_code(code).map_err(|_| format!("`{}` is not a currency code", shown(code)))
}

/// Reads an unsigned amount with a decimal point. Nothing is rounded.
pub(super) fn amount(text: &str, currency: Currency) -> Result<i128, String> {
    let is_plain = text.bytes().all(|byte| byte.is_ascii_digit() || b".+".contains(&byte));
    let number = Decimal::from_str_exact(text).ok().filter(|_| is_plain);
    let number = number.ok_or_else(|| format!("`{}` is not an amount", shown(text)))?;
    if number.is_zero() {
        return Ok(0);
    }
    let amount = Amount::from_decimal(number.normalize(), currency);
    amount.map(|amount| amount.minor().into()).map_err(|_| {
        format!("`{}` is too large, or has more decimals than {currency}", shown(text))
    })
}

/// Empty for the placeholders that stand for no reference.
pub(super) fn reference(text: &str) -> String {
    let placeholders = ["NONREF", "NOTPROVIDED", "NOT PROVIDED", "KREF+", "EREF", "PREF", "N/A"];
    let text = tidy(clip(text, REFERENCE_BYTES_MAX));
    let is_placeholder = placeholders.iter().any(|it| it.eq_ignore_ascii_case(&text));
    if is_placeholder || text.bytes().all(|byte| byte == b'0') { String::new() } else { text }
}

pub(super) fn check_balances(statement: &Statement) -> Result<(), String> {
    let Some([opening, closing]) = statement.balances else { return Ok(()) };
    let sum: i128 = statement.entries.iter().map(|entry| entry.amount).sum();
    if opening.amount + sum == closing.amount {
        return Ok(());
    }
    let [opening, sum, reached, closing] =
        [opening.amount, sum, opening.amount + sum, closing.amount]
            .map(|minor| statement.currency.display(minor));
    Err(format!(
        "the closing balance is {closing}, but the opening balance of {opening} and entries of {sum} give {reached}"
    ))
}
