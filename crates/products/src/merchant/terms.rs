//! The terms and actions of a charge.

use bincode::{Decode, Encode};
use ledger::{AccountId, AccountKind, Amount, OrderId, codec};

use super::refund::RefundRequest;
use crate::message::household::BillTerms;
use crate::model::rate::Rate;
use crate::model::trade_no::Numbered;

/// The default time to pay a charge: 7 days.
pub const PAY_MS: u64 = 7 * 24 * 60 * 60 * 1_000;

/// The maximum time to pay: 30 days. An unpaid charge stays in memory.
pub const TTL_MS_MAX: u64 = 30 * 24 * 60 * 60 * 1_000;

/// The seed of a charge that a payer creates by scanning a merchant's static code. A charge needs no
/// randomness, and a seed is not part of a request's fingerprint. So the request is the same at every
/// feature level, and its retry is recognised across a raise.
pub const SCAN_SEED: [u8; 32] = *b"paycore/charge of a printed code";

/// The full payload of a command that creates a charge.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewCharge {
    pub terms: Terms,
    /// The merchant's order number, or empty.
    pub out_trade_no: String,
    /// The time to pay, if it is not [`PAY_MS`].
    pub ttl_ms: Option<u64>,
    /// A bill always has a `ttl_ms`, which counts from the end of its due date.
    pub bill: Option<BillTerms>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    /// The account that is paid. The charge is in one of its buckets.
    pub merchant: AccountId,
    pub amount: Amount,
    /// The fee rate, unless a table sets another.
    pub fee: Rate,
    /// The part that may be shared, unless a table sets another. With zero, the charge is settled on the next day.
    pub share_cap: Rate,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// Closes an unpaid charge.
    Close,
    Refund(Amount),
    /// Pays parts of it to 1 to [`super::RECEIVERS_MAX`] partners.
    Share(Vec<(AccountId, Amount)>),
    /// Settles it now.
    Settle,
    /// Refunds with a number or a reason.
    RefundWith(RefundRequest),
}

impl Terms {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }

    /// Encodes the terms with the merchant's order number, which may be empty.
    #[must_use]
    pub fn encode_numbered(&self, out_trade_no: &str) -> Vec<u8> {
        self.encode_lasting(out_trade_no, None)
    }

    /// Also encodes a time to pay, which needs feature level 2.
    #[must_use]
    pub fn encode_lasting(&self, out_trade_no: &str, ttl_ms: Option<u64>) -> Vec<u8> {
        encode(&(self, Numbered(out_trade_no, ttl_ms)))
    }

    /// Encodes a household bill. By default it can be paid for 30 days after its due date.
    #[must_use]
    pub fn encode_bill(self, out_trade_no: &str, ttl_ms: Option<u64>, bill: BillTerms) -> Vec<u8> {
        let (out_trade_no, ttl_ms) = (out_trade_no.to_owned(), ttl_ms.or(Some(TTL_MS_MAX)));
        encode(&NewCharge { terms: self, out_trade_no, ttl_ms, bill: Some(bill) })
    }
}

impl Action {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }
}

/// A plain refund keeps its level-1 bytes, so that its retry replays after an upgrade.
impl From<RefundRequest> for Action {
    fn from(request: RefundRequest) -> Self {
        let is_plain = request.number.is_none() && request.reason.is_empty();
        if is_plain { Self::Refund(request.amount) } else { Self::RefundWith(request) }
    }
}

pub(super) fn encode(content: &impl Encode) -> Vec<u8> {
    // Room for a paid charge's body.
    let mut bytes = Vec::with_capacity(256);
    codec::put_hot(content, &mut bytes);
    bytes
}

/// The merchant in an order's encoded terms. `None` unless the order is a charge.
#[must_use]
pub fn merchant_of(order: OrderId, terms: &[u8]) -> Option<AccountId> {
    order.kind().filter(|kind| *kind == AccountKind::Charge)?;
    let NewCharge { terms, .. } = codec::get_hot(terms).ok()?;
    Some(terms.merchant)
}
