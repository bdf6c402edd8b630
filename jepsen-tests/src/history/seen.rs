//! What a process was told, and saw.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The ledger did it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Done {
    /// The transfer's name, or where it stands in the log.
    pub(crate) transfer: String,
    /// Whether it had been done before.
    pub(crate) replayed: bool,
}

/// The ledger gave a share.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Share {
    /// That it did.
    #[serde(flatten)]
    pub(crate) done: Done,
    /// Minor units.
    pub(crate) amount: i64,
}

/// An envelope as it was read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct EnvelopeSeen {
    /// Which.
    pub(crate) envelope: String,
    /// Who sent it.
    pub(crate) from: String,
    /// What was in it.
    pub(crate) total: i64,
    /// Into how many shares it is divided.
    pub(crate) count: u32,
    /// What nobody has claimed.
    pub(crate) remaining: i64,
    /// Whether that has gone back.
    #[serde(default)]
    pub(crate) is_expired: bool,
    /// Who has how much, in the order of the claims.
    pub(crate) shares: Vec<(String, i64)>,
}

/// An account as it was read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AccountSeen {
    /// Which.
    pub(crate) account: String,
    /// Its balance.
    pub(crate) posted: i64,
    /// What is set aside of it.
    pub(crate) held: i64,
    /// What it can pay.
    pub(crate) available: i64,
    /// How often it has changed.
    pub(crate) version: u64,
    /// The log index of the shard that answered.
    pub(crate) at: u64,
}

/// Where a hold is in its life.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum HoldStage {
    /// Something is held.
    Active,
    /// Posted to the end.
    Posted,
    /// Released by request.
    Voided,
    /// Released by time.
    Expired,
}

/// A hold as it was read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HoldSeen {
    /// Which.
    pub(crate) hold: String,
    /// Who pays.
    pub(crate) from: String,
    /// Where it is.
    pub(crate) stage: HoldStage,
    /// What it began with.
    pub(crate) amount: i64,
    /// What has moved.
    pub(crate) posted: i64,
    /// What is held.
    pub(crate) remaining: i64,
}

/// Why money moved, as far as it matters here.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum LineKind {
    /// An opening balance.
    Opening,
    /// A transfer.
    Transfer,
    /// Held money.
    Post,
    /// An undone transfer.
    Reversal,
    /// Money that came back.
    Return,
    /// Money for an envelope, or from one.
    Order,
    /// A leg of a transaction, or of its reversal.
    Transaction,
}

/// One line of a statement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StatementLine {
    /// The transfer.
    pub(crate) transfer: String,
    /// Its leg.
    pub(crate) leg: u32,
    /// What the account gained; negative when it paid.
    pub(crate) amount: i64,
    /// The balance after it.
    pub(crate) balance: i64,
    /// The account on the other side.
    pub(crate) counter: String,
    /// Why.
    pub(crate) kind: LineKind,
    /// Log time, in milliseconds.
    pub(crate) at_ms: u64,
}

/// Everything, as one cut found it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Picture {
    /// The customers' accounts.
    pub(crate) accounts: Vec<AccountSeen>,
    /// Active holds.
    pub(crate) holds: Vec<HoldSeen>,
    /// Money on its way between shards, in either direction.
    pub(crate) under_way: i64,
    /// Money that came back to nobody.
    pub(crate) suspense: i64,
    /// What the cluster itself says is wrong.
    pub(crate) discrepancies: Vec<String>,
    /// The traders' accounts. All of the above is in yuan, and these are not.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) traders: Vec<AccountSeen>,
    /// Their money on its way between shards, by currency.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) traded_under_way: BTreeMap<String, i64>,
}

/// Where a charge is in its life.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ChargeStage {
    /// Nobody has paid it.
    Unpaid,
    /// Nobody has, and nobody can.
    Closed,
    /// The money waits with it.
    Paid,
    /// Its merchant has the money.
    Settled,
}

/// A charge as it was read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ChargeSeen {
    /// Which.
    pub(crate) charge: String,
    /// Who is paid.
    pub(crate) merchant: String,
    /// Minor units.
    pub(crate) amount: i64,
    /// Where it is.
    pub(crate) stage: ChargeStage,
    /// Who has paid it.
    pub(crate) payer: Option<String>,
    /// What has gone back to him.
    pub(crate) refunded: i64,
    /// What others have of it.
    #[serde(default)]
    pub(crate) shared: i64,
    /// What its merchant was charged, less what he has had back.
    pub(crate) fee: i64,
}

/// Where an offer is in its life.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum OfferStage {
    /// Nobody has paid it.
    Unpaid,
    /// Its receiver may have it.
    Open,
    /// He has it.
    Accepted,
    /// Its sender has it back.
    Returned,
}

/// An offer as it was read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct OfferSeen {
    /// Which.
    pub(crate) offer: String,
    /// Who pays.
    pub(crate) from: String,
    /// Who may have it.
    pub(crate) to: String,
    /// Minor units.
    pub(crate) amount: i64,
    /// Where it is.
    pub(crate) stage: OfferStage,
}

/// Where a repayment is in its life.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum RepaymentStage {
    /// Made, and not paid for.
    Unpaid,
    /// Its bank has not said for certain what it did.
    UnderWay,
    /// The card is repaid.
    Done,
    /// The payer has his money back.
    Refunded,
}

/// A repayment as it was read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RepaymentSeen {
    /// Which.
    pub(crate) repayment: String,
    /// Who pays.
    pub(crate) payer: String,
    /// What its bank calls the card.
    pub(crate) card: String,
    /// Minor units.
    pub(crate) amount: i64,
    /// What it costs beside that.
    pub(crate) fee: i64,
    /// Where it is.
    pub(crate) stage: RepaymentStage,
}

/// A customer as he was read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CustomerSeen {
    /// His account.
    pub(crate) account: String,
    /// What counts as ever paid out of it.
    pub(crate) paid: i64,
    /// Log time, in milliseconds.
    pub(crate) at_ms: u64,
}

/// A payment that a bank has made, by its own list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BankLine {
    /// For which repayment.
    pub(crate) repayment: String,
    /// Into which card, or out of which.
    pub(crate) card: String,
    /// Whether the card has paid.
    #[serde(default)]
    pub(crate) is_debit: bool,
    /// Minor units.
    pub(crate) amount: i64,
}

/// A credit line, in minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LineSeen {
    /// What has been lent.
    pub(crate) principal: i64,
    /// What is reserved for purchases in flight.
    pub(crate) held: i64,
    /// The rest of the limit.
    pub(crate) available: i64,
}
