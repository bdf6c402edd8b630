//! A payment that the risk department neither allows nor denies yet. It has no outcome, and may be made later under its own key; what was
//! said of it is kept all the same.

use bincode::{Decode, Encode};

use crate::model::amount::Amount;
use crate::model::id::{AccountId, OrderId};
use crate::model::key::{Key, Operation};

/// What a payment waits for. Encoded: it only grows at the end (A10).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Deferral {
    /// The payer has to prove who he is.
    Challenge,
    /// Somebody has to look at it.
    Review,
}

impl Deferral {
    /// Each is an operation of its own: so under the payment's key it is kept once, and takes nothing from the payment.
    pub(super) const fn operation(self) -> Operation {
        match self {
            Self::Challenge => Operation::Challenge,
            Self::Review => Operation::Review,
        }
    }
}

/// One payer's part of a payment that waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Deferred {
    /// Whose money it is: an account, or an order as the payee that it is. It stands first, for it is the subject.
    pub payer: AccountId,
    /// What it waits for.
    pub deferral: Deferral,
    /// The payment's key.
    pub key: Key,
    /// The order that it would pay or share, made already or not.
    pub order: Option<OrderId>,
    /// How much, in the payer's currency, where the request says so.
    pub amount: Option<Amount>,
}
