//! What a freeze stops, and on whose authority.

use bincode::{Decode, Encode};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, Hash)]
pub enum FreezeScope {
    /// Outgoing payments.
    Debit,
    /// Outgoing and incoming payments.
    All,
}

/// Who placed a freeze. Each authority lifts only its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, Hash)]
pub enum Authority {
    /// The owner.
    User,
    /// The risk department. Like the owner's freeze, it allows earlier holds to be posted.
    Risk,
    /// A court. Its freeze also blocks the posting of holds.
    Judicial,
}
