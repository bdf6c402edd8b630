//! How the wire format writes ids, times and amounts.

use std::fmt::Display;
use std::time::{SystemTime, UNIX_EPOCH};

use client::{Currency, RefundId, Time};
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::{self, TimeZone};
use ring::digest::{SHA256, digest};
use serde_json::Value;

/// Most ids and numbers of the format have at most this many characters. Merchants size their columns by it.
pub(crate) const ID_CHARS_MAX: usize = 32;
const NOTIFICATION_ID_CHARS_MAX: usize = 36;

/// The format's three ways to write a time, all in UTC+8.
pub(crate) const RFC_3339: &str = "%Y-%m-%dT%H:%M:%S%:z";
pub(crate) const COMPACT: &str = "%Y%m%d%H%M%S";
pub(crate) const IN_BILLS: &str = "%Y-%m-%d %H:%M:%S";

const CHINA: TimeZone = TimeZone::fixed(tz::offset(8));

pub(crate) fn china_time(time: Time, pattern: &str) -> String {
    let time = i64::try_from(time.0).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
    time.unwrap_or(Timestamp::MAX).to_zoned_datetime(CHINA).strftime(pattern).to_string()
}

/// Reads an RFC 3339 time.
pub(crate) fn parse_time(text: &str) -> Option<Time> {
    log_time(text.parse::<Timestamp>().ok()?)
}

/// Reads an RFC 3339 time that may lie far outside the range of log time, and moves it into that range.
pub(crate) fn parse_deadline(text: &str) -> Option<Time> {
    // The calendar library ends just before 9999-12-31, which is a common way to say "never".
    let time: Timestamp = text.replacen("9999-12-", "9998-12-", 1).parse().ok()?;
    Some(log_time(time).unwrap_or(Time(0)))
}

pub(crate) fn parse_compact_time(text: &str) -> Option<Time> {
    log_time(CHINA.to_timestamp(DateTime::strptime(COMPACT, text).ok()?).ok()?)
}

/// Converts a protobuf or calendar-library timestamp to log time.
pub(crate) fn log_time(time: impl TryInto<SystemTime>) -> Option<Time> {
    time.try_into().ok()?.duration_since(UNIX_EPOCH).ok()?.as_millis().try_into().ok().map(Time)
}

/// What follows the prefix of a paycore id or name, such as the 32 digits of `charges/chg_…`.
pub(crate) fn digits(id: impl Display) -> String {
    id.to_string().rsplit('_').next().unwrap_or_default().to_owned()
}

/// A refund's own id is too long for the format. No call takes a `refund_id`, so a hash will do.
pub(crate) fn refund_id(id: RefundId) -> String {
    format!("{:.ID_CHARS_MAX$}", hash(&id.to_string()))
}

/// An event's id, or its hash if it is too long for the format.
pub(crate) fn notification_id(event: &str) -> String {
    if event.len() <= NOTIFICATION_ID_CHARS_MAX {
        return event.to_owned();
    }
    format!("{:.ID_CHARS_MAX$}", hash(event))
}

/// SHA-256, as 64 digits.
pub(crate) fn hash(text: &str) -> String {
    hex::encode(digest(&SHA256, text.as_bytes()))
}

pub(crate) fn yuan(fen: i128) -> String {
    Currency::CNY.display(fen).to_string()
}

/// The format omits a field that is not set.
pub(crate) fn without_nulls(value: Value) -> Value {
    match value {
        Value::Object(fields) => {
            let set = fields.into_iter().filter(|(_, value)| !value.is_null());
            set.map(|(name, value)| (name, without_nulls(value))).collect()
        }
        Value::Array(items) => items.into_iter().map(without_nulls).collect(),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => value,
    }
}

#[cfg(test)]
mod tests {
    use super::notification_id;

    /// Such long event ids need a long log or a large batch, so cluster tests never produce them.
    #[test]
    fn a_notification_id_fits_the_format_and_stays_unique() {
        let longest = "evt_12-123456789-65792-1803859216276";
        assert_eq!(notification_id(longest), longest);
        let [first, second] =
            ["evt_12-1234567890-65792-1803859216276", "evt_12-1234567890-65792-1803859216277"]
                .map(notification_id);
        assert_eq!((first.len(), second.len()), (32, 32));
        assert_ne!(first, second);
    }
}
