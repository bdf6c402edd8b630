//! No-op stand-ins for builds without failpoints. `planted.rs` documents each item.

use super::{Moment, Operation};
use crate::raft::Membership;

/// Does nothing: this build has no failpoints and no planted bugs.
pub const fn arm() {}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {}

impl Traffic {
    #[inline]
    #[must_use]
    pub const fn of(_run: &[u8]) -> Self {
        Self {}
    }

    #[inline]
    #[must_use]
    pub const fn of_batch(_batch: &[u8]) -> Self {
        Self {}
    }

    #[inline]
    #[must_use]
    pub const fn and(self, _other: Self) -> Self {
        self
    }

    #[inline]
    pub const fn reaches(self, _moment: Moment) {}
}

impl Operation {
    #[inline]
    pub const fn reached(self) {}
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct MembershipTracker {}

impl MembershipTracker {
    #[inline]
    pub(crate) const fn next(&mut self, _membership: &Membership) -> Shift {
        Shift {}
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Shift {}

impl Shift {
    #[inline]
    pub(crate) const fn and(self, _other: Self) -> Self {
        self
    }

    #[inline]
    pub(crate) const fn logged(self) {}

    #[inline]
    pub(crate) const fn committed(self) {}
}

#[inline]
#[must_use]
pub const fn loses_payment() -> bool {
    false
}

// These types must cost nothing in production. Test builds have failpoints, so this is checked at
// compile time.
const _: () = assert!(
    size_of::<Traffic>() == 0 && size_of::<MembershipTracker>() == 0 && size_of::<Shift>() == 0
);
