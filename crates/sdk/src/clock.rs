//! The cluster's clock, and advancing a test clock.

use std::time::Duration;

use ledger::{DayOffset, Time};
use wire::convert::timestamp;
use wire::proto::v1;
use wire::proto::v1::advance_clock_request::Target;

use crate::client::Client;
use crate::error::Error;
use crate::posted::time;

/// A reading of the cluster clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ClockReading {
    /// The cluster's time, which timestamps payments and decides deadlines.
    pub time: Time,
    /// Whether the cluster has a test clock.
    pub is_test_clock: bool,
}

impl ClockReading {
    fn read(reading: v1::ClockReading) -> Result<Self, Error> {
        let time = time(reading.time.as_ref()).ok_or(Error::Unreadable("clock"))?;
        Ok(Self { time, is_test_clock: reading.is_test_clock })
    }
}

impl Client {
    /// Reads the cluster's clock.
    ///
    /// # Errors
    /// When the cluster does not answer.
    pub async fn clock(&self) -> Result<ClockReading, Error> {
        ClockReading::read(self.read(v1::GetClockRequest {}).await?)
    }

    /// The offset from UTC at which the cluster's business days end.
    ///
    /// # Errors
    /// When the gateway does not answer.
    pub async fn day_offset(&self) -> Result<DayOffset, Error> {
        match self.read(v1::GetCallerRequest {}).await?.day_offset.as_str() {
            "" => Ok(DayOffset::DEFAULT),
            text => text.parse().map_err(|_| Error::Unreadable("day_offset")),
        }
    }

    /// Advances a test clock by `duration`. Retries within the call advance it only once, but a second call advances it again:
    /// use [`Client::advance_clock_to`] if you need to repeat the call.
    ///
    /// # Errors
    /// As [`Client::advance_clock_to`].
    pub async fn advance_clock(&self, duration: Duration) -> Result<ClockReading, Error> {
        let ms = u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
        self.advance_clock_to(self.clock().await?.time.plus_ms(ms)).await
    }

    /// Advances a test clock to `time`, unless it is already past that. On return, every shard is
    /// at the new time and has processed everything that came due. Operators only.
    ///
    /// # Errors
    /// `TEST_CLOCK_ABSENT` if the cluster was not created with a test clock. After
    /// [`Error::Unknown`], repeat the call.
    pub async fn advance_clock_to(&self, time: Time) -> Result<ClockReading, Error> {
        let request = v1::AdvanceClockRequest { target: Some(Target::ToTime(timestamp(time))) };
        ClockReading::read(self.read(request).await?)
    }
}
