//! Why a leg failed on another shard. A rejection carries one of these.

use std::fmt;

use bincode::{Decode, Encode};
use strum::{EnumIter, VariantArray};

use crate::protocol::rejection::Rejection;

/// Why the payee's shard refused a payment. The enum is encoded, so new variants go at the end
/// (A10).
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode, EnumIter, VariantArray,
)]
pub enum Refusal {
    /// There is no such account.
    AccountNotFound,
    /// The account is closed.
    AccountClosed,
    /// The account is frozen for credits.
    AccountFrozen,
    /// The account has another currency.
    CurrencyMismatch,
    /// The balance would exceed its maximum.
    BalanceLimit,
    /// The order does not exist, or does not accept this payment.
    OrderNotPayable,
}

impl Refusal {
    /// The rejection that a same-shard payee would have caused.
    #[must_use]
    pub const fn rejection(self) -> Rejection {
        match self {
            Self::AccountNotFound => Rejection::AccountNotFound,
            Self::AccountClosed => Rejection::AccountClosed,
            Self::AccountFrozen => Rejection::AccountFrozen,
            Self::CurrencyMismatch => Rejection::CurrencyMismatch,
            Self::BalanceLimit => Rejection::BalanceLimit,
            Self::OrderNotPayable => Rejection::OrderNotPayable,
        }
    }
}

/// Why a leg was rejected: the rejection that a transfer would have received, and which account
/// caused it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct LegCause {
    /// The rejection's [number](Rejection::number).
    pub number: u16,
    /// Whether the credited account caused it.
    pub is_credit: bool,
}

impl LegCause {
    /// The rejection's public code.
    #[must_use]
    pub fn code(self) -> &'static str {
        let known = Rejection::CODES.iter().find(|(number, _)| *number == self.number);
        known.map_or("UNKNOWN", |(_, code)| code)
    }

    #[must_use]
    pub const fn side(self) -> &'static str {
        if self.is_credit { "credit" } else { "debit" }
    }
}

impl fmt::Display for LegCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} on its {} account", self.code(), self.side())
    }
}
