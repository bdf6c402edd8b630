//! The lines of a history.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::DAY_MS;
use super::call::Call;
use super::seen::{
    AccountSeen, BankLine, ChargeSeen, CustomerSeen, Done, EnvelopeSeen, FeedLine, HoldSeen,
    LineSeen, OfferSeen, ReadAllResult, RepaymentSeen, Share, StatementLine,
};

/// The result of a successful call. Each variant matches the [`Call`] of the same name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "f", content = "value", rename_all = "kebab-case")]
pub(crate) enum Answer {
    Transfer(Done),
    Hold(Done),
    Post(Done),
    Void(Done),
    Freeze(Done),
    Unfreeze(Done),
    Envelope(Done),
    Grab(Share),
    Charge(Done),
    Pay(Done),
    Close(Done),
    Refund(Done),
    Share(Done),
    ReturnShare(Done),
    Settle(Done),
    /// The payer is debited. The bank may not have responded yet.
    Repay(Done),
    Offer(Done),
    Accept(Done),
    ReturnOffer(Done),
    Spend(Done),
    Buy(Done),
    /// The operation has started. The bank may not have responded yet.
    Move(Done),
    Collect(Done),
    Guess(Done),
    /// The transaction is posted or held.
    Transaction(Done),
    PostTransaction(Done),
    VoidTransaction(Done),
    ReverseTransaction(Done),
    CloseAccount(Done),
    RevokeDevice(Done),
    /// The key turned out to be posted.
    Lookup(Done),
    Read(AccountSeen),
    ReadStale(AccountSeen),
    ReadHold(HoldSeen),
    ReadEnvelope(EnvelopeSeen),
    ViewEnvelope(EnvelopeSeen),
    ReadFeed(Vec<FeedLine>),
    ReadCharge(ChargeSeen),
    ReadRepayment(RepaymentSeen),
    ReadOffer(OfferSeen),
    ReadCustomer(CustomerSeen),
    ReadLine(LineSeen),
    ReadBank(Vec<BankLine>),
    /// A statement, oldest first.
    Statement(Vec<StatementLine>),
    ReadAll(ReadAllResult),
}

/// The first line of a history.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Meta {
    /// Opening balances.
    pub(crate) accounts: BTreeMap<String, i64>,
    pub(crate) overdraft: bool,
    #[serde(default)]
    pub(crate) seed: u64,
    #[serde(default)]
    pub(crate) workloads: Vec<String>,
    /// The requested faults.
    #[serde(default)]
    pub(crate) faults: Vec<String>,
    /// The requested faults that could not be injected, with the reasons.
    #[serde(default)]
    pub(crate) refused: Vec<String>,
    /// How the processes were hosted.
    #[serde(default)]
    pub(crate) hosts: String,
    /// The duration of the workload.
    #[serde(default)]
    pub(crate) duration_ms: u64,
    /// The limits of the customers that have some.
    #[serde(default)]
    pub(crate) limits: BTreeMap<String, Limits>,
    /// The accounts that have a payment password.
    #[serde(default)]
    pub(crate) guarded: BTreeSet<String>,
    /// Each borrower's credit limit.
    #[serde(default)]
    pub(crate) credit_limits: BTreeMap<String, i64>,
    /// The accounts of transactions. They are not among `accounts`, which are in yuan.
    #[serde(default)]
    pub(crate) traders: BTreeMap<String, Trader>,
    /// The accounts that pay with a device key.
    #[serde(default)]
    pub(crate) signers: BTreeSet<String>,
    /// The run's own tenant, in a cluster that it did not start.
    #[serde(default)]
    pub(crate) tenant: Option<u32>,
    /// Each account's shard.
    #[serde(default)]
    pub(crate) shards: BTreeMap<String, u16>,
    /// The offset from UTC at which business days end, in minutes. China's if absent.
    #[serde(default)]
    pub(crate) day_offset: Option<i64>,
}

impl Meta {
    /// The business day's offset from UTC. A negative one is a day larger, which only renumbers the days.
    pub(crate) fn day_offset_ms(&self) -> u64 {
        let minutes = self.day_offset.unwrap_or(8 * 60).rem_euclid(24 * 60);
        minutes.unsigned_abs().saturating_mul(60_000)
    }

    /// The number of the business day of a log time.
    pub(crate) fn day(&self, at_ms: u64) -> u64 {
        at_ms.saturating_add(self.day_offset_ms()) / DAY_MS
    }
}

/// An account that transactions use. It opens with a zero balance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Trader {
    /// The code of its currency or asset.
    pub(crate) currency: String,
    pub(crate) kind: TraderKind,
    /// How far it may go below zero, in minor units.
    pub(crate) limit: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum TraderKind {
    /// Never goes below zero.
    Wallet,
    /// May go below zero, up to its limit.
    Overdraft,
    /// Mirrors money outside the ledger.
    External,
}

/// A customer's spending limits, in minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Limits {
    /// The customer's own daily limit.
    pub(crate) own_day: i64,
    /// The daily limit for static QR codes.
    pub(crate) static_code_day: i64,
    /// The lifetime limit.
    pub(crate) ever: i64,
}

/// An injected fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FaultWindow {
    pub(crate) name: String,
    /// The start time, in nanoseconds.
    pub(crate) began: u64,
    /// When it was healed.
    pub(crate) ended: u64,
    pub(crate) targets: Vec<String>,
    /// Whether there is evidence that it took effect.
    pub(crate) bit: bool,
    /// The evidence that it took effect.
    pub(crate) evidence: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct JournalLine {
    /// The key's short name, or the transfer id if the key is unknown.
    pub(crate) id: String,
    pub(crate) from: String,
    pub(crate) to: String,
    /// Minor units.
    pub(crate) amount: i64,
}

/// Details of a call that had no effect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NoEffect {
    /// Whether the ledger rejected it, which is final.
    pub(crate) rejected: bool,
    pub(crate) replayed: bool,
    /// The remaining allowance after a limit rejection, or the remaining tries after a wrong
    /// password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) left: Option<i64>,
}

/// One line. `time` is in nanoseconds since the start of the run, and `index` is the line's own
/// number.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "lowercase")]
pub(crate) enum Event {
    Meta(Meta),
    Invoke {
        process: u64,
        time: u64,
        index: u64,
        #[serde(flatten)]
        call: Call,
    },
    Ok {
        process: u64,
        time: u64,
        index: u64,
        #[serde(flatten)]
        answer: Answer,
    },
    /// The call had no effect.
    Fail {
        process: u64,
        time: u64,
        index: u64,
        f: String,
        value: NoEffect,
        /// The error code, in lower case.
        error: String,
    },
    /// The call's outcome is unknown.
    Info {
        process: u64,
        time: u64,
        index: u64,
        f: String,
        error: String,
    },
    /// A fault, recorded after it was healed.
    Fault {
        fault: FaultWindow,
    },
    Phase {
        /// For example `liveness`, `final` or `end`.
        name: String,
        time: u64,
    },
    /// The books after all calls have ended.
    Final {
        balances: BTreeMap<String, i64>,
        /// Every transfer.
        journal: Vec<JournalLine>,
    },
}
