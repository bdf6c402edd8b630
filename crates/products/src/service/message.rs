//! The messages between a service order and its service.

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount, Currency, Rejection, codec};

use super::terms::{Policy, encode};

/// What a service order sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Message {
    /// Requests admission for the order. The reply is an [`Admission`].
    Admit(Admit),
    /// Reports on an admitted order. There is no reply.
    Outcome {
        customer: AccountId,
        /// The amount concerned, in minor units.
        amount: u64,
        outcome: Outcome,
    },
}

/// An order's request for admission.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Admit {
    pub merchant: AccountId,
    pub currency: Currency,
    /// The customer who confirms. Without one, the check is provisional and nothing is counted.
    pub customer: Option<AccountId>,
    pub risk_fund: Amount,
}

/// What happened to an admitted order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Outcome {
    /// It is done and nothing is owed.
    Paid,
    /// Its first attempt to collect failed.
    CollectionFailed,
    /// It stayed unpaid until it counted as a default.
    Defaulted,
    Cancelled,
}

/// The reply to [`Message::Admit`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Admission {
    /// The order may go ahead under these rules.
    Granted(Policy),
    Refused(Rejection),
}

impl Message {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }
}

impl Admission {
    #[must_use]
    pub fn read(bytes: &[u8]) -> Option<Self> {
        codec::get_hot(bytes).ok()
    }
}
