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
        })
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Blockers(u16);

impl Blockers {
    /// Unpaid credit. [`Blocker`] is a closed enum of the SDK, so newer blockers are constants.
    pub const DEBT: Self = Self(1 << 9);
    pub const SERVICE_ORDERS: Self = Self(1 << 10);
    /// A court's freeze. It blocks only a forced close or an erasure.
    pub const COURT_ORDER: Self = Self(1 << 11);
    /// A closed wallet's payout that a bank may still decline. It blocks only an erasure.
    pub const PAYOUT: Self = Self(1 << 12);

    /// The newer blockers, each with its name and description.
    const ADDED: [(Self, &'static str, &'static str); 4] = [
        (Self::DEBT, "debt", "unpaid credit"),
        (Self::SERVICE_ORDERS, "service_orders", "open service orders"),
        (Self::COURT_ORDER, "court_order", "a judicial freeze"),
        (Self::PAYOUT, "payout", "a payout under way"),
    ];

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
        let released = Blocker::iter().map(|blocker| (Self(blocker.bit()), blocker.name()));
        released.chain(Self::ADDED.map(|(one, name, _)| (one, name)))
    }

    pub fn names(self) -> impl Iterator<Item = &'static str> {
        Self::each().filter(move |(one, _)| self.contains(*one)).map(|(_, name)| name)
    }

    #[must_use]
    pub const fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Its members that are a [`Blocker`], in the order of their bits.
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
        let added = Self::ADDED.into_iter().filter(|(one, ..)| self.contains(*one));
        let released = self.iter().map(|blocker| blocker.to_string());
        let all: Vec<_> = released.chain(added.map(|(.., text)| text.to_owned())).collect();
        f.write_str(&all.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_has_a_bit_of_its_own() {
        let bits = Blocker::iter().map(|blocker| Blockers::from_iter([blocker]).bits());
        assert!(bits.eq([1, 2, 4, 8, 16, 32, 64, 128, 256]));
        let all: Blockers = Blocker::iter().collect();
        assert!(all.iter().eq(Blocker::iter()));
    }
}
