//! Requests to advance a test clock.

use std::time::Duration;

use ledger::Time;

use super::directory::TIME;
use super::{Refusal, read_time, timestamp};
use crate::limits::TEST_CLOCK_MS_MAX;
use crate::proto::v1::AdvanceClockRequest;
use crate::proto::v1::advance_clock_request::Target;

/// The time to which a request advances a clock that shows `now`.
///
/// # Errors
/// [`Refusal::InvalidField`] when the request names no valid time, or one beyond the clock's range.
pub fn advance_target(request: &AdvanceClockRequest, now: Time) -> Result<Time, Refusal> {
    let (field, target) = match request.target {
        None => return Err(Refusal::field("to_time", "missing; give a time or a duration")),
        Some(Target::ToTime(time)) => {
            ("to_time", read_time(&time).ok_or_else(|| Refusal::field("to_time", TIME))?)
        }
        Some(Target::Duration(duration)) => {
            // Converting the most negative duration overflows, so the sign is checked first.
            let forward = Some(duration).filter(|it| it.seconds >= 0 && it.nanos >= 0);
            let ms =
                forward.and_then(|it| Duration::try_from(it).ok()).map_or(0, |it| it.as_millis());
            if ms == 0 {
                let wrong = "must be at least 1 ms; the clock only moves forward";
                return Err(Refusal::field("duration", wrong));
            }
            ("duration", now.plus_ms(u64::try_from(ms).unwrap_or(u64::MAX)))
        }
    };
    if target.0 > TEST_CLOCK_MS_MAX {
        let end = timestamp(Time(TEST_CLOCK_MS_MAX));
        return Err(Refusal::field(field, format!("a test clock cannot be advanced beyond {end}")));
    }
    Ok(target)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Time = Time(1_800_000_000_000);

    fn read(target: Option<Target>) -> Result<Time, String> {
        advance_target(&AdvanceClockRequest { target }, NOW).map_err(|why| why.to_string())
    }

    fn by(seconds: i64) -> Result<Time, String> {
        read(Some(Target::Duration(prost_types::Duration { seconds, nanos: 0 })))
    }

    #[test]
    fn a_target_is_a_time_or_a_positive_duration_within_the_range() {
        assert_eq!(by(90), Ok(NOW.plus_ms(90_000)));
        let end = Time(TEST_CLOCK_MS_MAX);
        assert_eq!(read(Some(Target::ToTime(timestamp(end)))), Ok(end));
        let too_far = read(Some(Target::ToTime(timestamp(end.plus_ms(1))))).unwrap_err();
        assert_eq!(too_far, "to_time: a test clock cannot be advanced beyond 2200-01-01T00:00:00Z");
        for seconds in [0, -1, i64::MIN, i64::MAX] {
            assert!(by(seconds).unwrap_err().starts_with("duration: "), "{seconds}");
        }
        assert!(read(None).unwrap_err().contains("missing"));
    }
}
