//! How much of a limit or a quota is used up.
//!
//! An order reserves its amount when it is made, and later either commits it or releases it, in the period in which it was
//! made, however long it took. What is used is what open and done orders have asked for together (I8).

use bincode::{Decode, Encode};
use ledger::Limit;

use crate::refused::Refused;

/// What the orders of one period have taken, in minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Used {
    reserved: u64,
    committed: u64,
}

impl Used {
    /// Nobody has taken anything.
    pub const NONE: Self = Self { reserved: 0, committed: 0 };

    /// What orders have taken that have not ended, in minor units.
    #[must_use]
    pub const fn reserved(&self) -> u64 {
        self.reserved
    }

    /// Open and done orders together.
    #[must_use]
    pub const fn sum(&self) -> u64 {
        self.reserved.saturating_add(self.committed)
    }

    /// Together with what other orders have taken.
    pub(crate) const fn plus(self, other: Self) -> Self {
        Self {
            reserved: self.reserved.saturating_add(other.reserved),
            committed: self.committed.saturating_add(other.committed),
        }
    }

    /// With an order more, if the limit allows it.
    ///
    /// # Errors
    /// [`Refused::LimitExceeded`].
    pub const fn reserve(self, minor: u64, limit: Limit, most: u64) -> Result<Self, Refused> {
        let left = most.saturating_sub(self.sum());
        if minor > left {
            return Err(Refused::LimitExceeded { limit, left, requested: minor });
        }
        Ok(Self { reserved: self.reserved.saturating_add(minor), ..self })
    }

    /// With one of the open orders done.
    ///
    /// # Panics
    /// When no open order has reserved so much.
    #[must_use]
    pub fn commit(self, minor: u64) -> Self {
        let Self { reserved, committed } = self.release(minor);
        Self { reserved, committed: committed.saturating_add(minor) }
    }

    /// Without money of a done order that came back.
    pub(crate) const fn give_back(self, minor: u64) -> Self {
        Self { committed: self.committed.saturating_sub(minor), ..self }
    }

    /// Without one of the open orders.
    ///
    /// # Panics
    /// When no open order has reserved so much.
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
