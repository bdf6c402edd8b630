//! What stands on the lines of a history.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::call::Call;
use super::seen::{
    AccountSeen, BankLine, ChargeSeen, CustomerSeen, Done, EnvelopeSeen, HoldSeen, LineSeen,
    OfferSeen, Picture, RepaymentSeen, Share, StatementLine,
};

/// What a process was told.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "f", content = "value", rename_all = "kebab-case")]
pub(crate) enum Answer {
    /// Money moved.
    Transfer(Done),
    /// Money is set aside.
    Hold(Done),
    /// Held money moved.
    Post(Done),
    /// Held money is free.
    Void(Done),
    /// The account is frozen.
    Freeze(Done),
    /// It is not any more.
    Unfreeze(Done),
    /// The envelope can be claimed.
    Envelope(Done),
    /// A share of an envelope.
    Grab(Share),
    /// The charge can be paid.
    Charge(Done),
    /// It is paid.
    Pay(Done),
    /// Nobody can pay it.
    Close(Done),
    /// A part went back.
    Refund(Done),
    /// Somebody else has a part.
    Share(Done),
    /// He has given it back.
    ReturnShare(Done),
    /// Its merchant has the money.
    Settle(Done),
    /// It is paid for, and its bank is asked.
    Repay(Done),
    /// It may be accepted.
    Offer(Done),
    /// Its receiver has it.
    Accept(Done),
    /// Its sender has it back.
    ReturnOffer(Done),
    /// It is paid, and counts against its payer's limits.
    Spend(Done),
    /// It is paid with credit.
    Buy(Done),
    /// A bank is asked.
    Move(Done),
    /// The code has paid.
    Collect(Done),
    /// It is his password.
    Guess(Done),
    /// The transaction is posted or held.
    Transaction(Done),
    /// It is posted.
    PostTransaction(Done),
    /// It is released.
    VoidTransaction(Done),
    /// A part of it went back.
    ReverseTransaction(Done),
    /// The account is closed.
    CloseAccount(Done),
    /// Something was done under the key after all.
    Lookup(Done),
    /// An account.
    Read(AccountSeen),
    /// An account, perhaps of long ago.
    ReadStale(AccountSeen),
    /// A hold.
    ReadHold(HoldSeen),
    /// An envelope.
    ReadEnvelope(EnvelopeSeen),
    /// A charge.
    ReadCharge(ChargeSeen),
    /// A repayment.
    ReadRepayment(RepaymentSeen),
    /// An offer.
    ReadOffer(OfferSeen),
    /// A customer.
    ReadCustomer(CustomerSeen),
    /// A credit line.
    ReadLine(LineSeen),
    /// Everything that the bank has paid.
    ReadBank(Vec<BankLine>),
    /// A statement, oldest first.
    Statement(Vec<StatementLine>),
    /// Everything.
    ReadAll(Picture),
}

/// The beginning of a history.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Meta {
    /// Opening balances.
    pub(crate) accounts: BTreeMap<String, i64>,
    /// Whether balances may be below zero.
    pub(crate) overdraft: bool,
    /// The seed.
    #[serde(default)]
    pub(crate) seed: u64,
    /// What was run.
    #[serde(default)]
    pub(crate) workloads: Vec<String>,
    /// What went wrong on purpose.
    #[serde(default)]
    pub(crate) faults: Vec<String>,
    /// What was to go wrong and could not, and why.
    #[serde(default)]
    pub(crate) refused: Vec<String>,
    /// How the processes were hosted.
    #[serde(default)]
    pub(crate) hosts: String,
    /// How long calls were made, in milliseconds.
    #[serde(default)]
    pub(crate) duration_ms: u64,
    /// The limits of those who pay within some.
    #[serde(default)]
    pub(crate) limits: BTreeMap<String, Limits>,
    /// Those who have a payment password.
    #[serde(default)]
    pub(crate) guarded: BTreeSet<String>,
    /// Each borrower's credit limit.
    #[serde(default)]
    pub(crate) credit_limits: BTreeMap<String, i64>,
    /// The accounts of transactions. They are not among `accounts`, which are in yuan.
    #[serde(default)]
    pub(crate) traders: BTreeMap<String, Trader>,
}

/// An account that transactions use. It opens with nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Trader {
    /// The code of its currency or asset.
    pub(crate) currency: String,
    /// Its kind.
    pub(crate) kind: TraderKind,
    /// How far it may go below zero, in minor units.
    pub(crate) limit: i64,
}

/// The kind of a trader's account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum TraderKind {
    /// It never goes below zero.
    Wallet,
    /// It may, up to its limit.
    Overdraft,
    /// It mirrors money outside.
    External,
}

/// What a customer may pay, in minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Limits {
    /// In a day, by his own wish.
    pub(crate) own_day: i64,
    /// In a day, by printed codes.
    pub(crate) static_code_day: i64,
    /// Ever.
    pub(crate) ever: i64,
}

/// A fault that was there for a while.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FaultWindow {
    /// What.
    pub(crate) name: String,
    /// When it began, in nanoseconds.
    pub(crate) began: u64,
    /// When all was well again.
    pub(crate) ended: u64,
    /// Whom it struck.
    pub(crate) targets: Vec<String>,
    /// Whether the operating system says that it bit.
    pub(crate) bit: bool,
    /// How it says so.
    pub(crate) evidence: Vec<String>,
}

/// A line of a journal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct JournalLine {
    /// The key's short name, or the transfer's when no key is known.
    pub(crate) id: String,
    /// Who paid.
    pub(crate) from: String,
    /// Who was paid.
    pub(crate) to: String,
    /// Minor units.
    pub(crate) amount: i64,
}

/// Nothing was done.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Refusal {
    /// Whether the ledger said no, for ever.
    pub(crate) rejected: bool,
    /// Whether it had said so before.
    pub(crate) replayed: bool,
    /// What is still allowed, where a limit said no; how many tries are left, where a password was wrong.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) left: Option<i64>,
}

/// One line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "lowercase")]
pub(crate) enum Event {
    /// The beginning.
    Meta(Meta),
    /// A call begins.
    Invoke {
        /// Who calls.
        process: u64,
        /// When.
        time: u64,
        /// Which line.
        index: u64,
        /// What.
        #[serde(flatten)]
        call: Call,
    },
    /// It was done.
    Ok {
        /// Who called.
        process: u64,
        /// When.
        time: u64,
        /// Which line.
        index: u64,
        /// What came of it.
        #[serde(flatten)]
        answer: Answer,
    },
    /// It was not done.
    Fail {
        /// Who called.
        process: u64,
        /// When.
        time: u64,
        /// Which line.
        index: u64,
        /// What was asked.
        f: String,
        /// In what way.
        value: Refusal,
        /// The code, in lower case.
        error: String,
    },
    /// Nobody knows.
    Info {
        /// Who called.
        process: u64,
        /// When.
        time: u64,
        /// Which line.
        index: u64,
        /// What was asked.
        f: String,
        /// In words.
        error: String,
    },
    /// A fault that is over.
    Fault {
        /// Which.
        fault: FaultWindow,
    },
    /// Something of the run itself.
    Phase {
        /// What begins: `liveness`, `final`, `end`.
        name: String,
        /// When.
        time: u64,
    },
    /// The books when all was quiet.
    Final {
        /// Balances.
        balances: BTreeMap<String, i64>,
        /// Every transfer.
        journal: Vec<JournalLine>,
    },
}
