//! What a freeze stops, and on whose authority.

use bincode::{Decode, Encode};

/// What a frozen account may no longer do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, Hash)]
pub enum FreezeScope {
    /// Pay.
    Debit,
    /// Pay and be paid.
    All,
}

/// On whose authority an account is frozen. Each lifts only its own freeze.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, Hash)]
pub enum Authority {
    /// The owner.
    User,
    /// The risk department. Like the owner's, it does not stop posting a hold that was placed before it.
    Risk,
    /// A court. It stops posting holds too.
    Judicial,
}
