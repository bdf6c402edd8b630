//! What keeps an account from being closed.

use std::fmt;

use bincode::{Decode, Encode};

/// Something that has to be over before an account is closed: its money would have nowhere to go.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Blocker {
    /// It has money.
    Balance,
    /// It has active holds.
    Holds,
    /// What it has paid to other shards may still come back, or a prepared transaction names it.
    Payments,
    /// Its own charges that are unpaid or not yet settled.
    Charges,
    /// Repayments, withdrawals or top-ups that may still pay it.
    Repayments,
    /// Offers that wait for its word.
    Offers,
    /// Money that it could not take, and that it is offered again.
    Unclaimed,
    /// Buckets. Its shard cannot know what is pending in them, so this is never over.
    Buckets,
    /// Envelopes and offers that it has paid, and that are not over: they may come back.
    Sent,
}

impl Blocker {
    /// All of them, in the order of their bits.
    pub const ALL: [Self; 9] = [
        Self::Balance,
        Self::Holds,
        Self::Payments,
        Self::Charges,
        Self::Repayments,
        Self::Offers,
        Self::Unclaimed,
        Self::Buckets,
        Self::Sent,
    ];

    /// What programs call it.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Balance => "balance",
            Self::Holds => "holds",
            Self::Payments => "payments",
            Self::Charges => "charges",
            Self::Repayments => "repayments",
            Self::Offers => "offers",
            Self::Unclaimed => "unclaimed",
            Self::Buckets => "buckets",
            Self::Sent => "sent",
        }
    }

    /// Its place in the set: bits are only ever added at the end (A10).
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

/// For a person: what the account still has.
impl fmt::Display for Blocker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Balance => "a balance",
            Self::Holds => "holds",
            Self::Payments => "payments under way to other shards",
            Self::Charges => "charges that are unpaid or not settled",
            Self::Repayments => "repayments under way",
            Self::Offers => "offers to answer",
            Self::Unclaimed => "money that it could not take",
            Self::Buckets => "buckets",
            Self::Sent => "envelopes or offers that it has sent",
        })
    }
}

/// Some of them, a bit for each.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Blockers(u16);

impl Blockers {
    /// Unpaid credit. [`Blocker`] is a closed enum of the SDK, so newer blockers are constants.
    pub const DEBT: Self = Self(1 << 9);
    /// Service orders that are not over.
    pub const SERVICE_ORDERS: Self = Self(1 << 10);
    /// A court's freeze. It blocks only a forced close.
    pub const COURT_ORDER: Self = Self(1 << 11);

    /// The newer blockers, each with its name and description.
    const ADDED: [(Self, &'static str, &'static str); 3] = [
        (Self::DEBT, "debt", "unpaid credit"),
        (Self::SERVICE_ORDERS, "service_orders", "open service orders"),
        (Self::COURT_ORDER, "court_order", "a judicial freeze"),
    ];

    /// The members of both sets.
    #[must_use]
    pub const fn union(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    /// This set without one blocker.
    #[must_use]
    pub const fn without(self, blocker: Blocker) -> Self {
        Self(self.0 & !blocker.bit())
    }

    /// Whether it has all members of another set.
    #[must_use]
    pub const fn contains(self, other: Self) -> bool {
        self.0 & other.0 == other.0
    }

    /// Every blocker as a set of one, with its name.
    pub fn each() -> impl Iterator<Item = (Self, &'static str)> {
        let released = Blocker::ALL.map(|blocker| (Self(blocker.bit()), blocker.name()));
        released.into_iter().chain(Self::ADDED.map(|(one, name, _)| (one, name)))
    }

    /// The names of all its members.
    pub fn names(self) -> impl Iterator<Item = &'static str> {
        Self::each().filter(move |(one, _)| self.contains(*one)).map(|(_, name)| name)
    }

    /// Whether nothing is in the way.
    #[must_use]
    pub const fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Its members that are a [`Blocker`], in the order of their bits.
    pub fn iter(self) -> impl Iterator<Item = Blocker> {
        Blocker::ALL.into_iter().filter(move |blocker| self.0 & blocker.bit() != 0)
    }

    /// As a number.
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
        let bits = Blocker::ALL.map(|blocker| Blockers::from_iter([blocker]).bits());
        assert_eq!(bits, [1, 2, 4, 8, 16, 32, 64, 128, 256]);
        let all: Blockers = Blocker::ALL.into_iter().collect();
        assert!(all.iter().eq(Blocker::ALL));
    }
}
