//! The topology's `[test_clock]`: a new cluster gets a clock that `paycore clock advance` can move. For tests only.
//!
//! ```toml
//! [test_clock]
//! start = "2027-01-31T09:00:00+08:00"   # optional; the present when absent
//! ```

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use ledger::Time;
use serde::Deserialize;
use utoipa::ToSchema;
use wire::limits::{TEST_CLOCK_MS_MAX, TEST_CLOCK_MS_MIN};

/// A cluster's test clock.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct TestClockSpec {
    /// Start time: a date (midnight UTC) or an RFC 3339 time, as a string. The current time if unset.
    #[serde(default)]
    start: Option<String>,
}

impl TestClockSpec {
    pub(super) fn start(&self) -> Result<Time, String> {
        let start = self.start.as_deref().map_or(Ok(Time(runtime::wall_ms())), test_time);
        start.map_err(|why| format!("`test_clock.start`: {why}"))
    }
}

/// Reads a time for a test clock: RFC 3339, or a date, which means midnight UTC.
///
/// # Errors
/// When the text is neither, or outside the clock's range.
pub fn test_time(text: &str) -> Result<Time, String> {
    let midnight = || {
        // The date parser also accepts a prefix of a longer text, which would silently drop a time
        // of day that has no zone.
        let date = text.parse::<Date>().ok().filter(|date| date.to_string() == text)?;
        Some(date.to_zoned_datetime(TimeZone::UTC).ok()?.timestamp())
    };
    let time = text.parse::<Timestamp>().ok().or_else(midnight).ok_or_else(|| {
        format!("{text:?} is not a date or a time with a zone; write 2027-01-31 or 2027-01-31T09:00:00+08:00")
    })?;
    u64::try_from(time.as_millisecond())
        .ok()
        .filter(|ms| (TEST_CLOCK_MS_MIN..=TEST_CLOCK_MS_MAX).contains(ms))
        .map(Time)
        .ok_or_else(|| {
            format!("{text:?} is outside a test clock's range, 2000-01-01 to 2200-01-01")
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_time_is_a_date_or_has_a_zone_and_lies_in_the_range() {
        assert_eq!(test_time("2000-01-01"), Ok(Time(TEST_CLOCK_MS_MIN)));
        assert_eq!(test_time("2200-01-01T08:00:00+08:00"), Ok(Time(TEST_CLOCK_MS_MAX)));
        for unreadable in ["", "tomorrow", "2027-01-31T09:00:00", "2027-02-30"] {
            assert!(test_time(unreadable).unwrap_err().contains("not a date"), "{unreadable}");
        }
        for outside in ["1969-01-01", "1999-12-31", "2200-01-02"] {
            assert!(test_time(outside).unwrap_err().contains("range"), "{outside}");
        }
    }
}
