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
    /// What it has paid to other shards has not arrived there yet, and may come back.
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
    /// Whether nothing is in the way.
    #[must_use]
    pub const fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Its members, in the order of their bits.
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
        for (place, blocker) in self.iter().enumerate() {
            let comma = if place == 0 { "" } else { ", " };
            write!(f, "{comma}{blocker}")?;
        }
        Ok(())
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
