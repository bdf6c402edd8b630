//! Reads the times in queries and bodies.

use prost_types::Timestamp;
use wire::convert::Refusal;

/// Reads an RFC 3339 time of any precision. A time without a zone is refused, because guessing UTC would shift a Chinese
/// business day by eight hours.
pub(super) fn read(field: &'static str, text: &str) -> Result<Timestamp, Refusal> {
    let wrong = |why: &str| Refusal::field(field, format!("{text:?} {why}"));
    let Ok(time) = text.parse() else {
        return Err(wrong("is not a time such as 2026-12-31T00:00:00+08:00 (RFC 3339)"));
    };
    match text.split_once(':') {
        Some((_, rest)) if rest.contains(['Z', 'z', '+', '-']) => Ok(time),
        Some(_) => Err(wrong(&format!("has no time zone; write {text}+08:00 or {text}Z"))),
        None => Err(wrong(&format!("has no time zone; write {text}T00:00:00+08:00"))),
    }
}

/// The same in a query, where an offset's unescaped plus sign arrives as a space.
pub(super) fn read_query(field: &'static str, text: &str) -> Result<Timestamp, Refusal> {
    match text.split_once(':') {
        Some((hour, rest)) => read(field, &format!("{hour}:{}", rest.replace(' ', "+"))),
        None => read(field, text),
    }
}
