//! The usage of a limit or a quota.
//!
//! An order reserves its amount when it is created, and later commits or releases it. Both apply to
//! the period of its creation, however long the order takes. The usage is the sum of open and
//! completed orders (I8).

use bincode::{Decode, Encode};
use ledger::Limit;

use super::refused::Refused;

/// The usage in one period, in minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Used {
    reserved: u64,
    committed: u64,
}

impl Used {
    pub const NONE: Self = Self { reserved: 0, committed: 0 };

    /// The amount reserved by open orders, in minor units.
    #[must_use]
    pub const fn reserved(&self) -> u64 {
        self.reserved
    }

    /// The amount of open and completed orders together.
    #[must_use]
    pub const fn sum(&self) -> u64 {
        self.reserved.saturating_add(self.committed)
    }

    pub(crate) const fn plus(self, other: Self) -> Self {
        Self {
            reserved: self.reserved.saturating_add(other.reserved),
            committed: self.committed.saturating_add(other.committed),
        }
    }

    pub const fn reserve(self, minor: u64, limit: Limit, most: u64) -> Result<Self, Refused> {
        let left = most.saturating_sub(self.sum());
        if minor > left {
            return Err(Refused::LimitExceeded { limit, left, requested: minor });
        }
        Ok(Self { reserved: self.reserved.saturating_add(minor), ..self })
    }

    /// Commits an open order's reservation.
    ///
    /// # Panics
    /// If less than `minor` is reserved.
    #[must_use]
    pub fn commit(self, minor: u64) -> Self {
        let Self { reserved, committed } = self.release(minor);
        Self { reserved, committed: committed.saturating_add(minor) }
    }

    /// Subtracts money that was returned from a completed order.
    pub(crate) const fn give_back(self, minor: u64) -> Self {
        Self { committed: self.committed.saturating_sub(minor), ..self }
    }

    /// Releases an open order's reservation.
    ///
    /// # Panics
    /// If less than `minor` is reserved.
    #[must_use]
    pub fn release(self, minor: u64) -> Self {
        let reserved = self.reserved.checked_sub(minor);
        Self { reserved: reserved.expect("I8: an open order has reserved its amount"), ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_reserved_counts_until_it_is_released() {
        let (limit, most) = (Limit::Day, 1_000);
        let used = Used::default().reserve(600, limit, most).unwrap();
        let refused = Refused::LimitExceeded { limit: Limit::Day, left: 400, requested: 401 };
        assert_eq!(used.reserve(401, limit, most), Err(refused));
        let used = used.reserve(400, limit, most).unwrap().commit(600);
        assert_eq!(used.sum(), 1_000);
        let used = used.release(400);
        assert_eq!((used.sum(), used.reserve(400, limit, most).is_ok()), (600, true));
    }
}
