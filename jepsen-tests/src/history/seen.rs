//! The values that calls return. Amounts are in minor units, and objects are given by their short
//! names.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// An acknowledged write.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Done {
    /// The transfer id, or the write's log position.
    pub(crate) transfer: String,
    pub(crate) replayed: bool,
}

/// An acknowledged envelope claim.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Share {
    #[serde(flatten)]
    pub(crate) done: Done,
    pub(crate) amount: i64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct EnvelopeSeen {
    pub(crate) envelope: String,
    pub(crate) from: String,
    pub(crate) total: i64,
    /// The number of shares.
    pub(crate) count: u32,
    /// The unclaimed amount.
    pub(crate) remaining: i64,
    /// Whether it has expired, which refunds the remainder.
    #[serde(default)]
    pub(crate) is_expired: bool,
    /// Users and amounts, in claim order.
    pub(crate) shares: Vec<(String, i64)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AccountSeen {
    pub(crate) account: String,
    pub(crate) posted: i64,
    pub(crate) held: i64,
    pub(crate) available: i64,
    /// Increases with every change.
    pub(crate) version: u64,
    /// The log index of the shard that answered.
    pub(crate) at: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum HoldStage {
    Active,
    /// Fully posted, or posted with the remainder released.
    Posted,
    /// Released on request.
    Voided,
    /// Released at its deadline.
    Expired,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HoldSeen {
    pub(crate) hold: String,
    pub(crate) from: String,
    pub(crate) stage: HoldStage,
    /// The original amount.
    pub(crate) amount: i64,
    /// The amount posted so far.
    pub(crate) posted: i64,
    /// The amount still held.
    pub(crate) remaining: i64,
}

/// The kind of a statement line, as far as the checkers distinguish them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum LineKind {
    Opening,
    Transfer,
    /// A posted hold.
    Post,
    Reversal,
    /// A returned transfer.
    Return,
    /// A payment to or from an order.
    Order,
    /// A leg of a transaction, or of its reversal.
    Transaction,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StatementLine {
    pub(crate) transfer: String,
    pub(crate) leg: u32,
    /// Negative for a debit.
    pub(crate) amount: i64,
    /// The balance after it.
    pub(crate) balance: i64,
    /// The counterparty.
    pub(crate) counter: String,
    pub(crate) kind: LineKind,
    pub(crate) at_ms: u64,
}

/// A posting that the feed delivered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FeedLine {
    pub(crate) account: String,
    pub(crate) transfer: String,
    /// The balance after it.
    pub(crate) balance: i64,
}

/// The result of a `read-all`: one consistent cut of all shards.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ReadAllResult {
    /// The customers' accounts.
    pub(crate) accounts: Vec<AccountSeen>,
    pub(crate) holds: Vec<HoldSeen>,
    /// Money in transit between shards, in either direction.
    pub(crate) under_way: i64,
    /// Money outside customer accounts and not in transit, such as in suspense or in orders.
    /// In a cluster with other tenants, it includes their money, less their opening balances.
    pub(crate) suspense: i64,
    /// The discrepancies that the cluster itself reports.
    pub(crate) discrepancies: Vec<String>,
    /// The traders' accounts. Unlike the fields above, they are not in yuan.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) traders: Vec<AccountSeen>,
    /// The traders' money in transit between shards, by currency.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) traded_under_way: BTreeMap<String, i64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ChargeStage {
    Unpaid,
    /// Closed without payment.
    Closed,
    /// Paid, but not settled yet.
    Paid,
    Settled,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ChargeSeen {
    pub(crate) charge: String,
    pub(crate) merchant: String,
    pub(crate) amount: i64,
    pub(crate) stage: ChargeStage,
    pub(crate) payer: Option<String>,
    pub(crate) refunded: i64,
    /// The amount that is currently shared with partners.
    #[serde(default)]
    pub(crate) shared: i64,
    /// The merchant's fee, less the part that refunds returned.
    pub(crate) fee: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum OfferStage {
    Unpaid,
    /// Paid, and waiting for the receiver.
    Open,
    Accepted,
    Returned,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct OfferSeen {
    pub(crate) offer: String,
    pub(crate) from: String,
    pub(crate) to: String,
    pub(crate) amount: i64,
    pub(crate) stage: OfferStage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum RepaymentStage {
    /// Created, but not paid.
    Unpaid,
    /// Waiting for the bank's final result.
    UnderWay,
    /// The card is repaid.
    Done,
    /// The money was returned to the payer.
    Refunded,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RepaymentSeen {
    pub(crate) repayment: String,
    pub(crate) payer: String,
    /// The card's token.
    pub(crate) card: String,
    pub(crate) amount: i64,
    pub(crate) fee: i64,
    pub(crate) stage: RepaymentStage,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CustomerSeen {
    pub(crate) account: String,
    /// The lifetime total that counts against the customer's limits.
    pub(crate) paid: i64,
    pub(crate) at_ms: u64,
}

/// A payment in the bank's own list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BankLine {
    pub(crate) repayment: String,
    /// The card's token.
    pub(crate) card: String,
    /// Whether the card was debited.
    #[serde(default)]
    pub(crate) is_debit: bool,
    pub(crate) amount: i64,
}

/// A credit line, in minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LineSeen {
    /// The amount lent.
    pub(crate) principal: i64,
    /// The amount reserved for purchases in flight.
    pub(crate) held: i64,
    /// The rest of the limit.
    pub(crate) available: i64,
}
