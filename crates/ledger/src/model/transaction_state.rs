//! The states of a transaction, as callers see them.

use std::fmt;

use bincode::{Decode, Encode};
use strum::{EnumIter, IntoStaticStr};

/// The state of a transaction. All but the first are final.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode, EnumIter, IntoStaticStr)]
#[strum(serialize_all = "snake_case", const_into_str)]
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
    /// Its public name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.into_str()
    }
}

impl fmt::Display for TransactionState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
