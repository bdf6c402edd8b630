//! The messages between a service order, its customer's record and its authorization. A request is
//! refused with a rejection, which the ledger returns to the sender.

use std::fmt;
use std::str::FromStr;

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount, Effect, OrderId, Rejection, TransferId, codec};

use super::consent::RequestDigest;
use crate::model::card::{CardId, NoCard};

/// A message to a customer's record.
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub(crate) enum ToCustomer {
    /// [`Self::ConsentTo`] below feature level 3.
    Consent,
    /// Requests the funding order.
    Sources,
    /// Pays the sender from a card or the wallet. The money itself is the answer.
    Pay { amount: Amount, card: Option<CardId>, number: u32 },
    /// The authorization from this request has been stored.
    Granted(TransferId),
    /// Consumes the consent to this request, if the customer has a password.
    ConsentTo(RequestDigest),
    /// [`Self::Pay`] for a total that an earlier attempt left unpaid, from feature level 3. No limit stops it.
    PayDebt { amount: Amount, card: Option<CardId>, number: u32 },
    /// [`Self::ConsentTo`] for a caller that may use a password check instead, from feature level 4.
    ConsentOrCheck(RequestDigest),
    /// [`Self::Sources`] for a retry, from feature level 4. A locked password does not stop it.
    DebtSources,
    /// [`Self::PayDebt`] for a retry that the customer did not request, from feature level 4. Neither
    /// a locked password nor the holder's own freeze stops it.
    Collect { amount: Amount, card: Option<CardId>, number: u32 },
    /// [`Self::Pay`] for a merchant who has been reported for fraud, from feature level 6.
    PayReported { amount: Amount, card: Option<CardId>, number: u32, merchant: AccountId },
}

/// A message to a customer's authorization of a service.
#[derive(Clone, Debug, Encode, Decode)]
pub(crate) enum ToAuthorization {
    /// The customer authorizes the service.
    Grant(Grant),
    /// The sender becomes one of the customer's open orders.
    Join { parties: Parties, needs_grant: bool },
    /// The sender is no longer open.
    Leave,
    /// [`Self::Join`] for an order without confirmation, from feature level 3.
    JoinUnconfirmed { parties: Parties, risk_fund: Amount },
    /// [`Self::Leave`] for an order that counts against a daily total, with its final cost in minor
    /// units.
    LeavePaid(u64),
    /// Whether the sender is overdue and unpaid, from feature level 3.
    Overdue(bool),
}

#[derive(Clone, Debug)]
pub(crate) struct Grant {
    pub(crate) parties: Parties,
    pub(crate) code: String,
    pub(crate) request: TransferId,
    pub(crate) bounds: Option<Bounds>,
}

/// A message to a service order.
#[derive(Clone, Debug, Encode, Decode)]
pub(crate) enum Reply {
    /// Answers [`ToCustomer::Consent`].
    Consented,
    /// Answers [`ToAuthorization::Join`].
    Joined,
    /// Answers [`ToCustomer::Sources`].
    Sources(Vec<Source>),
    /// The payment was requested from a card's bank. That can take days.
    BankAsked,
    /// The payment with this number will never arrive.
    NotPaid(u32),
    /// [`Self::Joined`], if the risk fund counts against a daily total.
    Counted,
}

/// Identifies one payment that an order has requested, so that a late answer cannot end a later
/// one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Ticket {
    pub(crate) order: OrderId,
    pub(crate) number: u32,
}

macro_rules! messages {
    ($($name:ty),*) => {$(
        impl $name {
            pub(crate) fn to(&self, order: OrderId) -> Effect {
                Effect::Send(order, encode(self))
            }

            pub(crate) fn read(bytes: &[u8]) -> Result<Self, Rejection> {
                decode(bytes)
            }
        }
    )*};
}

messages!(ToCustomer, ToAuthorization, Reply);

/// Uses short integers, so that 130 lines fit into one request.
pub(crate) fn encode(content: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(128);
    codec::put_cold(content, &mut bytes);
    bytes
}

pub(crate) fn decode<T: Decode<()>>(bytes: &[u8]) -> Result<T, Rejection> {
    codec::get_cold(bytes).map_err(|_| Rejection::InvalidCommand)
}

/// The limits that a customer sets on a grant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Bounds {
    /// The daily total for orders placed without confirmation.
    pub day_max: Option<Amount>,
    /// The lifetime, up to ten years.
    pub ttl_ms: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Parties {
    pub customer: AccountId,
    /// The service's record.
    pub service: OrderId,
    /// The service's merchant.
    pub merchant: AccountId,
}

/// Where a customer's money comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Source {
    Wallet,
    Card(CardId),
    Credit,
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Wallet => f.write_str("wallet"),
            Self::Card(card) => card.fmt(f),
            Self::Credit => f.write_str("credit"),
        }
    }
}

impl FromStr for Source {
    type Err = NoCard;

    fn from_str(text: &str) -> Result<Self, NoCard> {
        match text {
            "wallet" => Ok(Self::Wallet),
            "credit" => Ok(Self::Credit),
            card => card.parse().map(Self::Card),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Messages wait in checkpoints and in the log.
    #[test]
    fn messages_keep_their_bytes() {
        let [customer, merchant] = [11, 13].map(ledger::AccountId::from_u128);
        let parties = || Parties { customer, service: OrderId::from_u128(12), merchant };
        let request = TransferId { shard: 21, index: 22, position: 23 };
        let (amount, card) = (Amount::from_minor(31).unwrap(), Some(CardId(32)));
        let grant = ToAuthorization::Grant(Grant {
            parties: parties(),
            code: "a".into(),
            request,
            bounds: None,
        });
        let join = ToAuthorization::Join { parties: parties(), needs_grant: true };
        assert_eq!(encode(&ToCustomer::Consent), [0]);
        assert_eq!(encode(&ToCustomer::Sources), [1]);
        assert_eq!(encode(&ToCustomer::Pay { amount, card, number: 33 }), [2, 31, 1, 32, 33]);
        assert_eq!(encode(&ToCustomer::Granted(request)), [3, 21, 22, 23]);
        assert_eq!(encode(&grant), [0, 11, 12, 13, 1, 97, 21, 22, 23]);
        assert_eq!(encode(&join), [1, 11, 12, 13, 1]);
        assert_eq!(encode(&ToAuthorization::Leave), [2]);
        let join = ToAuthorization::JoinUnconfirmed { parties: parties(), risk_fund: amount };
        assert_eq!(encode(&join), [3, 11, 12, 13, 31]);
        assert_eq!(encode(&ToAuthorization::LeavePaid(31)), [4, 31]);
        assert_eq!(encode(&Reply::Consented), [0]);
        assert_eq!(encode(&Reply::Joined), [1]);
        assert_eq!(encode(&Reply::Sources(vec![Source::Credit])), [2, 1, 2]);
        assert_eq!(encode(&Reply::BankAsked), [3]);
        assert_eq!(encode(&Reply::NotPaid(33)), [4, 33]);
        assert_eq!(encode(&Reply::Counted), [5]);
    }
}
