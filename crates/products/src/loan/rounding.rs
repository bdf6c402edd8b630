//! How amounts are rounded, and divided into equal parts.

use std::cmp::Ordering;
use std::num::NonZeroU64;

use bincode::{Decode, Encode};
use serde::{Deserialize, Serialize};

/// How an exact half is rounded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Rounding {
    #[default]
    HalfUp,
    HalfEven,
}

impl Rounding {
    /// The nearest whole quotient. It saturates, and is zero for a divisor of zero.
    #[must_use]
    pub fn divide(self, dividend: u128, divisor: u128) -> u64 {
        let (Some(floor), Some(rest)) =
            (dividend.checked_div(divisor), dividend.checked_rem(divisor))
        else {
            return 0;
        };
        let is_up = match rest.saturating_mul(2).cmp(&divisor) {
            Ordering::Less => false,
            Ordering::Equal => self == Self::HalfUp || floor % 2 == 1,
            Ordering::Greater => true,
        };
        u64::try_from(floor.saturating_add(is_up.into())).unwrap_or(u64::MAX)
    }
}

/// The size of the equal parts of a total.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Parts {
    #[default]
    Floor,
    Nearest,
}

/// Which period takes the remainder.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Remainder {
    #[default]
    Last,
    First,
}

/// A lender's rules for rounding a schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Division {
    /// For the total fee, each period's interest, the level payment and [`Parts::Nearest`].
    pub rounding: Rounding,
    pub parts: Parts,
    pub remainder: Remainder,
    /// An annuity's payment, or else the principal part, is a multiple of this many minor units.
    pub unit: NonZeroU64,
}

impl Default for Division {
    fn default() -> Self {
        let (rounding, parts, remainder) = Default::default();
        Self { rounding, parts, remainder, unit: NonZeroU64::MIN }
    }
}

impl Division {
    /// Parts that add up to the total. If parts that were rounded up exhaust it, the others are zero.
    pub(super) fn split(self, total: u64, count: u16) -> Vec<u64> {
        let divisor = self.unit.get().saturating_mul(count.into());
        let units = match self.parts {
            Parts::Floor => total.checked_div(divisor).unwrap_or(0),
            Parts::Nearest => self.rounding.divide(total.into(), divisor.into()),
        };
        let (equal, mut left) = (units.saturating_mul(self.unit.get()), total);
        let mut parts = Vec::with_capacity(count.into());
        for _ in 1..count {
            parts.push(equal.min(left));
            left = left.saturating_sub(equal);
        }
        match self.remainder {
            Remainder::Last => parts.push(left),
            Remainder::First => parts.insert(0, left),
        }
        parts
    }
}
