//! Business days.

use bincode::{Decode, Encode};

use crate::model::day_offset::DayOffset;
use crate::model::id::Time;

pub(crate) const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// A business date, as days since 1970-01-01.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct Date(pub u64);

impl Date {
    #[inline]
    #[must_use]
    pub fn at(time: Time) -> Self {
        Self::at_offset(time, DayOffset::current())
    }

    #[inline]
    #[must_use]
    pub const fn at_offset(time: Time, offset: DayOffset) -> Self {
        Self(time.0.saturating_add_signed(offset.ms()) / DAY_MS)
    }

    /// The log time at which it begins.
    #[must_use]
    pub fn start(self) -> Time {
        Time(self.0.saturating_mul(DAY_MS).saturating_sub_signed(DayOffset::current().ms()))
    }
}
