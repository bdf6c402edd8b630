//! The offset from UTC at which a cluster's business days end.
//!
//! A cluster keeps its offset for ever, and a process serves one cluster. So the offset is set once
//! for the process, like a time zone, instead of being passed to every rule that needs a date. It
//! changes the result of apply: nodes, gateways and restores refuse data and peers that have another.

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::sync::atomic::{AtomicI16, Ordering};

/// The offsets of the world's time zones, in minutes.
const MINUTES: RangeInclusive<i16> = -12 * 60..=14 * 60;

static CURRENT: AtomicI16 = AtomicI16::new(DayOffset::DEFAULT.0);

/// A fixed offset from UTC, written `-05:00`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DayOffset(i16);

impl DayOffset {
    /// China Standard Time, which is the offset of all data that records none.
    pub const DEFAULT: Self = Self(8 * 60);

    /// The offset at which this process turns times into dates.
    #[inline]
    #[must_use]
    pub fn current() -> Self {
        Self(CURRENT.load(Ordering::Relaxed))
    }

    /// Makes this the offset of the whole process. Call it before any date is computed.
    pub fn adopt(self) {
        CURRENT.store(self.0, Ordering::Relaxed);
    }

    /// What files and messages record. They leave the default out, so that earlier releases read them.
    #[must_use]
    pub fn unless_default(self) -> Option<Self> {
        (self != Self::DEFAULT).then_some(self)
    }

    #[inline]
    pub(crate) const fn ms(self) -> i64 {
        (self.0 as i64).saturating_mul(60_000)
    }
}

impl Default for DayOffset {
    fn default() -> Self {
        Self::DEFAULT
    }
}

impl fmt::Display for DayOffset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (sign, minutes) = (if self.0 < 0 { '-' } else { '+' }, self.0.unsigned_abs());
        write!(f, "{sign}{:02}:{:02}", minutes / 60, minutes % 60)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("not an offset from UTC; write one from -12:00 to +14:00, such as -05:00 or +05:30")]
pub struct DayOffsetError;

impl FromStr for DayOffset {
    type Err = DayOffsetError;

    fn from_str(text: &str) -> Result<Self, DayOffsetError> {
        let parse = || {
            let (hours, minutes) = text.get(1..)?.split_once(':')?;
            let minutes =
                hours.parse::<i16>().ok()?.checked_mul(60)?.checked_add(minutes.parse().ok()?)?;
            Some(Self(if text.starts_with('-') { minutes.checked_neg()? } else { minutes }))
        };
        parse().filter(|it| MINUTES.contains(&it.0) && it.to_string() == text).ok_or(DayOffsetError)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_offset_has_one_spelling() {
        for (text, minutes) in [("+00:00", 0), ("-03:30", -210), ("+14:00", 840), ("-12:00", -720)]
        {
            assert_eq!(text.parse(), Ok(DayOffset(minutes)));
        }
        for text in
            ["", "8", "08:00", "+8:00", "+07:60", "+14:01", "--5:00", "−05:00", "Asia/Tokyo"]
        {
            assert_eq!(text.parse::<DayOffset>(), Err(DayOffsetError), "{text}");
        }
    }
}
