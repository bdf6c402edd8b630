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

/// Who has placed a risk or a judicial freeze.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Placer {
    Tenant,
    /// The operator's risk department.
    Operator,
    Court,
}

impl Placer {
    pub(crate) const ALL: [Self; 3] = [Self::Tenant, Self::Operator, Self::Court];

    /// The placer of a freeze that is not marked as the operator's. `None` for the owner's.
    pub(crate) const fn of(authority: Authority) -> Option<Self> {
        match authority {
            Authority::User => None,
            Authority::Risk => Some(Self::Tenant),
            Authority::Judicial => Some(Self::Court),
        }
    }

    #[must_use]
    pub const fn authority(self) -> Authority {
        match self {
            Self::Tenant | Self::Operator => Authority::Risk,
            Self::Court => Authority::Judicial,
        }
    }
}
