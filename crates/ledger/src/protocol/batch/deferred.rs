//! A payment that the risk engine has neither allowed nor denied yet. It has no outcome and can be
//! sent again under the same key, but the verdict is recorded.

use bincode::{Decode, Encode};

use crate::model::amount::Amount;
use crate::model::id::{AccountId, OrderId};
use crate::model::key::{Key, Operation};

/// What a deferred payment waits for. The enum is encoded, so new variants go at the end (A10).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Deferral {
    /// The payer must verify their identity.
    Challenge,
    /// A manual review.
    Review,
}

impl Deferral {
    /// Each deferral has its own operation, so it is recorded once under the payment's key without
    /// using up that key.
    pub(super) const fn operation(self) -> Operation {
        match self {
            Self::Challenge => Operation::Challenge,
            Self::Review => Operation::Review,
        }
    }
}

/// One payer's part of a deferred payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Deferred {
    /// The paying account, or the payee id of the paying order. It is the first field because it is
    /// the subject.
    pub payer: AccountId,
    pub deferral: Deferral,
    /// The payment's key.
    pub key: Key,
    /// The order that it would pay or share, which may not exist yet.
    pub order: Option<OrderId>,
    /// In the payer's currency, if the request has an amount.
    pub amount: Option<Amount>,
}
