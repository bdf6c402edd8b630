//! The cluster's clock.

use std::time::Duration;

use actix_web::{HttpRequest, HttpResponse};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::convert::Refusal;
use wire::proto::v1;
use wire::proto::v1::advance_clock_request::Target;

use super::extract::{Body, Call, Document, Parameters};
use super::outcome::Answer;
use super::views::time;

/// A reading of the cluster clock.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct ClockReading {
    /// The cluster's time.
    #[schema(format = DateTime)]
    time: String,
    /// Whether the cluster has a test clock.
    is_test_clock: bool,
}

impl From<v1::ClockReading> for ClockReading {
    fn from(reading: v1::ClockReading) -> Self {
        Self { time: time(reading.time), is_test_clock: reading.is_test_clock }
    }
}

/// How far to advance a test clock. Give exactly one of the two fields.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct AdvanceClock {
    /// Advance to this time. Has no effect if the clock is already past it, so it is safe to retry.
    #[schema(format = DateTime, nullable = false)]
    to_time: Option<String>,
    /// Advance by this many milliseconds. Every call advances the clock, so an `Idempotency-Key` is refused.
    #[schema(nullable = false, minimum = 1, example = 86_400_000)]
    duration_ms: Option<u64>,
}

impl Document for AdvanceClock {}

impl AdvanceClock {
    fn target(self, has_key: bool) -> Result<Target, Refusal> {
        match (self.to_time, self.duration_ms) {
            (Some(text), None) => super::rfc3339::read("to_time", &text).map(Target::ToTime),
            (None, Some(_)) if has_key => Err(Refusal::field(
                "duration_ms",
                "advances again on every call, whatever the Idempotency-Key; drop the header, or give to_time, which is safe to repeat",
            )),
            (None, Some(ms)) => match Duration::from_millis(ms).try_into() {
                Ok(duration) if ms > 0 => Ok(Target::Duration(duration)),
                Ok(_) | Err(_) => Err(Refusal::field("duration_ms", "must be at least 1")),
            },
            (None, None) | (Some(_), Some(_)) => {
                Err(Refusal::field("to_time", "give exactly one of to_time and duration_ms"))
            }
        }
    }
}

/// Read the clock
///
/// The cluster clock timestamps payments and decides deadlines.
#[utoipa::path(
    get, path = "/v1/clock", tag = "Clock",
    responses((status = 200, description = "The clock", body = ClockReading)),
)]
pub(super) async fn show_clock(call: Call, request: HttpRequest) -> Answer {
    Parameters::read(&request, &[])?;
    call.charge()?;
    Ok(HttpResponse::Ok().json(ClockReading::from(call.doors.read_clock(call.deadline).await?)))
}

/// Advance a test clock
///
/// On return, every shard has reached the new time and processed everything that came due. Operators only. Returns
/// `TEST_CLOCK_ABSENT` if the cluster was created without a test clock.
#[utoipa::path(
    post, path = "/v1/clock:advance", tag = "Clock",
    request_body = AdvanceClock,
    responses((status = 200, description = "The clock after the advance", body = ClockReading)),
)]
pub(super) async fn advance_clock(
    call: Call,
    request: HttpRequest,
    body: Body<AdvanceClock>,
) -> Answer {
    call.charge()?;
    let target = body.0.target(request.headers().contains_key("idempotency-key"))?;
    let asked = v1::AdvanceClockRequest { target: Some(target) };
    let reading = call.doors.advance_test_clock(&call.grant, &asked, call.deadline).await?;
    Ok(HttpResponse::Ok().json(ClockReading::from(reading)))
}
