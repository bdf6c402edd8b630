//! The `Retry-After` header: a number of seconds, or an HTTP date (RFC 9110).

use std::time::SystemTime;

use reqwest::header::{DATE, HeaderMap, RETRY_AFTER};

/// The pause that a response asks for, in seconds. `None` if the header is absent, malformed or past.
///
/// A date counts from the response's own `Date` where it has one, so the clocks need not agree.
pub(super) fn pause_s(headers: &HeaderMap, now: SystemTime) -> Option<u32> {
    let text = |name| headers.get(name)?.to_str().ok().map(str::trim);
    let date = |text| httpdate::parse_http_date(text).ok();
    let value = text(RETRY_AFTER).filter(|value| !value.is_empty())?;
    if value.bytes().all(|byte| byte.is_ascii_digit()) {
        return Some(value.parse().unwrap_or(u32::MAX));
    }
    let pause = date(value)?.duration_since(text(DATE).and_then(date).unwrap_or(now)).ok()?;
    Some(u32::try_from(pause.as_millis().div_ceil(1_000)).unwrap_or(u32::MAX))
}
