//! The states of a transaction, as callers see them.

use std::fmt;

use bincode::{Decode, Encode};

/// The state of a transaction. All but the first are final.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub enum TransactionState {
    /// Its debits are held.
    Held,
    Posted,
    /// It was held, and the caller released it.
    Voided,
    /// It was held until its time ran out.
    Expired,
}

impl TransactionState {
    pub const ALL: [Self; 4] = [Self::Held, Self::Posted, Self::Voided, Self::Expired];

    /// Its public name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Held => "held",
            Self::Posted => "posted",
            Self::Voided => "voided",
            Self::Expired => "expired",
        }
    }
}

impl fmt::Display for TransactionState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
