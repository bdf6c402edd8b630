//! Reads and writes times.

use jiff::fmt::temporal::DateTimePrinter;
use prost_types::Timestamp;
use wire::convert::invalid;

/// Reads an RFC 3339 time of any precision. A time without a zone is refused, because guessing UTC would shift a Chinese
/// business day by eight hours.
pub(crate) fn read(text: &str) -> Result<Timestamp, String> {
    let wrong = |why: &str| format!("{text:?} {why}");
    let Ok(time) = text.parse() else {
        let text = invalid::excerpt(text);
        return Err(format!("{text:?} is not a time such as 2026-12-31T00:00:00+08:00 (RFC 3339)"));
    };
    match text.split_once(':') {
        Some((_, rest)) if rest.contains(['Z', 'z', '+', '-']) => Ok(time),
        Some(_) => Err(wrong(&format!("has no time zone; write {text}+08:00 or {text}Z"))),
        None => Err(wrong(&format!("has no time zone; write {text}T00:00:00+08:00"))),
    }
}

/// A time as JSON shows it: in UTC, with 0, 3, 6 or 9 decimals. The text equals that of `Display`, which takes longer.
#[must_use]
pub fn time_text(time: Timestamp) -> String {
    let Timestamp { seconds, nanos } = time;
    let is_usual = seconds >= 0 && (0..1_000_000_000).contains(&nanos);
    let Some(usual) = jiff::Timestamp::new(seconds, nanos).ok().filter(|_| is_usual) else {
        return time.to_string();
    };
    let decimals = match nanos {
        0 => 0,
        _ if nanos % 1_000_000 == 0 => 3,
        _ if nanos % 1_000 == 0 => 6,
        _ => 9,
    };
    DateTimePrinter::new().precision(Some(decimals)).timestamp_to_string(&usual)
}

/// In a query, an offset's unescaped plus sign arrives as a space.
pub(crate) fn restore_plus(text: &str) -> String {
    match text.split_once(':') {
        Some((hour, rest)) => format!("{hour}:{}", rest.replace(' ', "+")),
        None => text.to_owned(),
    }
}
