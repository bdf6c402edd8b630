//! The wording of validation errors: the value sent, what is wrong with it, and what to send
//! instead.
//!
//! Callers log errors, so a quoted value is shortened. It is withheld if it looks like a card
//! number or a secret that was put into the wrong field. Fields that are meant to hold such values
//! never pass them to this module.

use std::fmt::Display;

use ledger::{Currency, IdError};

use super::customers::CardNumber;
use super::requests::whole_ms;

/// The longest quoted value. A card's full name, the longest valid id, has 73 bytes.
const EXCERPT_BYTES_MAX: usize = 80;
/// The lengths of card numbers.
const CARD_DIGITS_MIN: usize = 12;
const CARD_DIGITS_MAX: usize = 19;
/// The length of an API key without its prefix.
const SECRET_DIGITS_MIN: usize = 64;
/// API keys, webhook secrets and payment codes contain one of these.
const SECRET_MARKERS: [&str; 3] = ["pk_", "whsec_", "payers/"];
const REDACTED: &str = "(redacted)";

/// Describes an invalid string: `"RMB" is not a supported currency; use …`, or `missing; use …` if it is empty.
#[must_use]
pub fn text(value: &str, cause: &str, expected: impl Display) -> String {
    if value.is_empty() {
        return format!("missing; use {expected}");
    }
    format!("{:?} {cause}; use {expected}", excerpt(value))
}

/// Describes a number that is out of range.
#[must_use]
pub fn number(value: impl Display, expected: impl Display) -> String {
    let value = value.to_string();
    let value = if CardNumber::read(&value).is_some() { REDACTED } else { value.as_str() };
    format!("{value} is out of range; use {expected}")
}

/// Like [`number`], for a required field. Protobuf reads a missing number as 0.
#[must_use]
pub fn required_number(value: impl Display, expected: impl Display) -> String {
    match value.to_string().as_str() {
        "0" => format!("missing or 0; use {expected}"),
        value => number(value, expected),
    }
}

/// An amount in the API's units. The CLI recognises this wording, and shows it as money.
pub fn amount(minor: u64, currency: Currency) -> String {
    format!("{minor} minor units of {currency}")
}

/// Describes an enum field that is unset or has a value that the request does not allow.
#[must_use]
pub fn choice(value: i32, expected: &str) -> String {
    match value {
        0 => format!("missing; use {expected}"),
        _ => format!("this value is not allowed here; use {expected}"),
    }
}

#[must_use]
pub fn currency(code: &str) -> String {
    text(code, "is not a supported currency", "an upper-case ISO 4217 code such as CNY")
}

#[must_use]
pub fn alias(value: &str) -> String {
    let expected = "acc_ and 1 to 64 letters, digits, `_`, `-` or `.`, other than 32 hex digits";
    text(value, "is not a valid alias", expected)
}

#[must_use]
pub fn card(value: &str) -> String {
    text(value, "is not a card id", "the id returned when it was bound: card_ and 16 hex digits")
}

pub(super) fn id(value: &str, error: &IdError) -> String {
    let cause = "is not a valid id";
    match error {
        IdError::Prefix(prefix) => {
            text(value, cause, format_args!("an id that starts with {prefix}"))
        }
        IdError::Digits => text(value, cause, "the id as it was issued, with all 32 hex digits"),
        IdError::Transfer => text(value, cause, "tr_SHARD-INDEX-POSITION"),
        IdError::Event => text(value, cause, "evt_SHARD-INDEX-NUMBER-TIME"),
    }
}

/// Describes a list that is empty or too long. The exact length is not given, because the JSON reader truncates long lists.
pub fn list(length: usize, max: usize) -> String {
    match length {
        0 => format!("missing or empty; send 1 to {max} items"),
        _ => format!("has too many items; send at most {max}"),
    }
}

/// Describes a string that is too long or too short, without repeating it.
pub(super) fn length(value: &str, expected: &str) -> String {
    format!("has {} bytes; use {expected}", value.len())
}

/// Describes a missing or invalid lifetime.
pub(super) fn ttl(value: Option<&prost_types::Duration>, max: &str) -> String {
    let expected = format!("1 ms to {max}, in whole milliseconds");
    let Some(value) = value else { return format!("missing; use {expected}") };
    match whole_ms(value) {
        Some(ms) => format!("{ms} ms is out of range; use {expected}"),
        None => format!("{} s and {} ns is not valid; use {expected}", value.seconds, value.nanos),
    }
}

/// As much of a caller's text as an error may repeat.
#[must_use]
pub fn excerpt(value: &str) -> String {
    if looks_secret(value) || has_card_number(value) {
        return REDACTED.to_owned();
    }
    match value.char_indices().find(|(at, _)| *at >= EXCERPT_BYTES_MAX) {
        Some((end, _)) => format!("{}…", value.split_at(end).0),
        None => value.to_owned(),
    }
}

fn looks_secret(value: &str) -> bool {
    SECRET_MARKERS.iter().any(|marker| value.contains(marker))
        || value.split(|c: char| !c.is_ascii_hexdigit()).any(|hex| hex.len() >= SECRET_DIGITS_MIN)
}

/// The checksum is ignored, because a mistyped card number is still sensitive.
fn has_card_number(value: &str) -> bool {
    let is_id =
        |word: &str| word.len() > CARD_DIGITS_MAX && word.bytes().all(|b| b.is_ascii_hexdigit());
    let words = value.split(|c: char| !c.is_alphanumeric()).filter(|word| !is_id(word));
    let mut digits = 0_usize;
    words.flat_map(str::chars).any(|c| {
        digits = if c.is_numeric() { digits.saturating_add(1) } else { 0 };
        digits >= CARD_DIGITS_MIN
    })
}
