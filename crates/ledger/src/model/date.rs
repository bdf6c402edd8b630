//! Business days.

use bincode::{Decode, Encode};

use crate::model::id::Time;

pub(crate) const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// The business day is that of UTC+8, as in bills and limits.
const OFFSET_MS: u64 = 8 * 60 * 60 * 1_000;

/// A business date, as days since 1970-01-01.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct Date(pub u64);

impl Date {
    #[must_use]
    pub const fn at(time: Time) -> Self {
        Self(time.0.saturating_add(OFFSET_MS) / DAY_MS)
    }

    /// The log time at which it begins.
    #[must_use]
    pub const fn start(self) -> Time {
        Time(self.0.saturating_mul(DAY_MS).saturating_sub(OFFSET_MS))
    }
}
