//! The key of a child record: its parent, and its place among that parent's children.
//!
//! `history::children` stores and reads the records.

use bincode::{Decode, Encode};

use crate::collections::by_id::Ranked;
use crate::model::id::Time;
use crate::{codec, hash};

/// The kind of a parent's children. The numbers are stored and never reused. Products define
/// further families.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct Family(pub u8);

impl Family {
    /// The versions of a dormant order.
    pub const DORMANT: Self = Self(80);
    /// A page of the dormant orders that fall due in one period.
    pub const DEADLINES: Self = Self(81);
    /// The dormant order that watches an order's refunds.
    pub const WATCHERS: Self = Self(82);
}

/// What child records belong to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct Parent {
    pub family: Family,
    /// An id, or the hash of a name.
    pub owner: u128,
}

impl Parent {
    /// The parent with a name of any length. The hash is cryptographic because callers choose names,
    /// and must not be able to reach another tenant's records through a collision.
    #[must_use]
    pub fn named(family: Family, name: &impl Encode) -> Self {
        let mut bytes = Vec::with_capacity(64);
        codec::put_cold(name, &mut bytes);
        Self { family, owner: hash::name(&bytes) }
    }
}

impl Ranked for Parent {
    #[inline]
    fn rank(self) -> u128 {
        u128::from(self.family.0) << (u128::BITS - u8::BITS) | self.owner >> u8::BITS
    }
}

/// A child's position among its siblings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct Sequence {
    /// The log time of the entry that wrote it, or an earlier time if it was backdated.
    pub at: Time,
    /// That entry's index.
    pub index: u64,
    /// Its number among all children of that entry.
    pub number: u32,
}

impl Sequence {
    pub const MIN: Self = Self::start_of(Time(0));
    pub const MAX: Self = Self::start_of(Time(u64::MAX));

    /// Before every child of a time, and after all earlier ones.
    #[must_use]
    pub const fn start_of(at: Time) -> Self {
        Self { at, index: 0, number: 0 }
    }
}
