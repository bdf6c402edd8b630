//! Call deadlines.

use std::time::Duration;

use runtime::Instant;
use tonic::metadata::MetadataMap;
use wire::convert::{Refusal, invalid};
use wire::limits::{DEADLINE_DEFAULT, DEADLINE_MAX};

use crate::outer::Outer;

/// The header that says how long a caller waits, on gRPC and HTTP.
pub const TIMEOUT: &str = "grpc-timeout";

/// The gateway answers early by a tenth of the timeout, up to this margin. The answer needs time to
/// arrive, and is more informative than the caller's own timeout.
const MARGIN_MAX: Duration = Duration::from_millis(100);

/// The deadline from a call's `grpc-timeout`: 10 s by default, and at most a minute.
pub(crate) fn of_call(metadata: &MetadataMap) -> Instant {
    if let Some(outer) = Outer::current() {
        return outer.deadline;
    }
    let said = metadata.get(TIMEOUT).and_then(|said| read(said.as_bytes()));
    within(said.unwrap_or(DEADLINE_DEFAULT))
}

/// The deadline of an HTTP call, from the same header with the same default and bound. HTTP callers
/// write the header by hand, so an invalid value is an error.
pub fn of_header(said: Option<&[u8]>) -> Result<Instant, Refusal> {
    let timeout = match said {
        Some(said) => read(said).ok_or_else(|| {
            let expected = "one to eight digits and a unit (H, M, S, m, u or n), such as 500m";
            let sent = String::from_utf8_lossy(said);
            Refusal::field(TIMEOUT, invalid::text(&sent, "is not a timeout", expected))
        })?,
        None => DEADLINE_DEFAULT,
    };
    Ok(within(timeout))
}

/// The deadline of a session's frame. 0 selects the default.
pub(crate) fn of_frame(timeout_ms: u32) -> Instant {
    match timeout_ms {
        0 => within(DEADLINE_DEFAULT),
        said => within(Duration::from_millis(said.into())),
    }
}

/// The deadline of work that starts now and may take this long.
pub fn within(timeout: Duration) -> Instant {
    let timeout = timeout.min(DEADLINE_MAX);
    let margin = timeout.checked_div(10).unwrap_or(timeout).min(MARGIN_MAX);
    let now = Instant::now();
    now.checked_add(timeout.saturating_sub(margin)).unwrap_or(now)
}

/// Reads a `grpc-timeout`: one to eight digits and a unit.
fn read(said: &[u8]) -> Option<Duration> {
    let (unit, digits) = said.split_last()?;
    if !(1..=8).contains(&digits.len()) || !digits.iter().all(u8::is_ascii_digit) {
        return None;
    }
    let value: u64 = std::str::from_utf8(digits).ok()?.parse().ok()?;
    match unit {
        b'H' => Some(Duration::from_secs(value.checked_mul(3_600)?)),
        b'M' => Some(Duration::from_secs(value.checked_mul(60)?)),
        b'S' => Some(Duration::from_secs(value)),
        b'm' => Some(Duration::from_millis(value)),
        b'u' => Some(Duration::from_micros(value)),
        b'n' => Some(Duration::from_nanos(value)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_grpc_timeout_is_digits_and_a_unit() {
        assert_eq!(read(b"2H"), Some(Duration::from_secs(7_200)));
        assert_eq!(read(b"10S"), Some(Duration::from_secs(10)));
        assert_eq!(read(b"99999999n"), Some(Duration::from_nanos(99_999_999)));
        for bad in
            [&b""[..], b"S", b"10", b"10s", b"-1S", b"+1S", b"123456789m", b"1 S", "１S".as_bytes()]
        {
            assert_eq!(read(bad), None, "{bad:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_deadline_has_a_margin_and_a_bound() {
        let now = Instant::now();
        let left = |deadline: Instant| deadline.duration_since(now);
        let mut metadata = MetadataMap::new();
        assert_eq!(left(of_call(&metadata)), Duration::from_millis(9_900));
        for (said, ms) in
            [("100m", 90), ("0S", 0), ("1S", 900), ("24H", 59_900), ("nonsense", 9_900)]
        {
            metadata.insert("grpc-timeout", said.parse().unwrap());
            assert_eq!(left(of_call(&metadata)), Duration::from_millis(ms), "{said}");
        }
        assert_eq!(left(of_header(None).unwrap()), Duration::from_millis(9_900));
        assert_eq!(left(of_header(Some(b"24H")).unwrap()), Duration::from_millis(59_900));
        assert!(of_header(Some(b"nonsense")).is_err());
        assert_eq!(left(of_frame(0)), Duration::from_millis(9_900));
        assert_eq!(left(of_frame(10)), Duration::from_millis(9));
        assert_eq!(left(of_frame(u32::MAX)), Duration::from_millis(59_900));
    }
}
