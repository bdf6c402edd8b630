//! The reasons why an account cannot be closed.

use std::fmt;

use bincode::{Decode, Encode};
use strum::{EnumIter, IntoEnumIterator as _, IntoStaticStr};

/// A reason why an account cannot be closed: it has money, or may still receive some.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumIter, IntoStaticStr)]
#[strum(serialize_all = "snake_case", const_into_str)]
pub enum Blocker {
    Balance,
    Holds,
    /// A payment to another shard may still be returned, or a prepared transaction names the
    /// account.
    Payments,
    /// It has charges that are unpaid or not yet settled.
    Charges,
    /// Repayments, withdrawals or top-ups may still credit it.
    Repayments,
    /// It has offers to accept or decline.
    Offers,
    /// Unclaimed funds are waiting to be credited to it.
    Unclaimed,
    /// It has buckets. Its shard cannot know what is pending in them, so this blocker is permanent.
    Buckets,
    /// Envelopes or offers that it has paid are still open, and may be refunded.
    Sent,
    /// It owes on a credit line.
    Debt,
    ServiceOrders,
    /// A court's freeze. It blocks only a forced close or an erasure.
    CourtOrder,
    /// A closed wallet's payout that a bank may still decline. It blocks only an erasure.
    Payout,
}

impl Blocker {
    /// Its name in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.into_str()
    }

    /// Bits are stored, so new ones go at the end (A10).
    const fn bit(self) -> u16 {
        match self {
            Self::Balance => 1,
            Self::Holds => 1 << 1,
            Self::Payments => 1 << 2,
            Self::Charges => 1 << 3,
            Self::Repayments => 1 << 4,
            Self::Offers => 1 << 5,
            Self::Unclaimed => 1 << 6,
            Self::Buckets => 1 << 7,
            Self::Sent => 1 << 8,
            Self::Debt => 1 << 9,
            Self::ServiceOrders => 1 << 10,
            Self::CourtOrder => 1 << 11,
            Self::Payout => 1 << 12,
        }
    }
}

/// Completes the sentence "the account still has …".
impl fmt::Display for Blocker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Balance => "a balance",
            Self::Holds => "holds",
            Self::Payments => "payments under way to other shards",
            Self::Charges => "charges that are unpaid or not settled",
            Self::Repayments => "repayments under way",
            Self::Offers => "offers to answer",
            Self::Unclaimed => "unclaimed funds",
            Self::Buckets => "buckets",
            Self::Sent => "envelopes or offers that it has sent",
            Self::Debt => "unpaid credit",
            Self::ServiceOrders => "open service orders",
            Self::CourtOrder => "a judicial freeze",
            Self::Payout => "a payout under way",
        })
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Blockers(u16);

impl Blockers {
    pub const DEBT: Self = Self(Blocker::Debt.bit());
    pub const COURT_ORDER: Self = Self(Blocker::CourtOrder.bit());
    pub const PAYOUT: Self = Self(Blocker::Payout.bit());

    #[must_use]
    pub const fn union(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    #[must_use]
    pub const fn without(self, blocker: Blocker) -> Self {
        Self(self.0 & !blocker.bit())
    }

    #[must_use]
    pub const fn contains(self, other: Self) -> bool {
        self.0 & other.0 == other.0
    }

    /// Every blocker as a set of one, with its name.
    pub fn each() -> impl Iterator<Item = (Self, &'static str)> {
        Blocker::iter().map(|blocker| (Self(blocker.bit()), blocker.name()))
    }

    pub fn names(self) -> impl Iterator<Item = &'static str> {
        self.iter().map(Blocker::name)
    }

    #[must_use]
    pub const fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Its members, in the order of their bits.
    pub fn iter(self) -> impl Iterator<Item = Blocker> {
        Blocker::iter().filter(move |blocker| self.0 & blocker.bit() != 0)
    }

    #[must_use]
    pub const fn bits(self) -> u16 {
        self.0
    }
}

impl FromIterator<Blocker> for Blockers {
    fn from_iter<T: IntoIterator<Item = Blocker>>(blockers: T) -> Self {
        Self(blockers.into_iter().fold(0, |bits, blocker| bits | blocker.bit()))
    }
}

impl fmt::Display for Blockers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all: Vec<_> = self.iter().map(|blocker| blocker.to_string()).collect();
        f.write_str(&all.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_has_a_bit_of_its_own() {
        let bits = Blocker::iter().map(|blocker| Blockers::from_iter([blocker]).bits());
        assert!(bits.eq([1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 2048, 4096]));
        let all: Blockers = Blocker::iter().collect();
        assert!(all.iter().eq(Blocker::iter()));
    }
}
