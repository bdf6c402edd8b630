//! What stands on the lines of a history.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::seen::{
    AccountSeen, BankLine, ChargeSeen, CustomerSeen, Done, EnvelopeSeen, HoldSeen, OfferSeen,
    Picture, RepaymentSeen, Share, StatementLine,
};

/// What a process asks for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "f", content = "value", rename_all = "kebab-case")]
pub(crate) enum Call {
    /// Move money.
    Transfer {
        /// The key's short name.
        id: String,
        /// Who pays.
        from: String,
        /// Who is paid.
        to: String,
        /// Minor units.
        amount: i64,
    },
    /// Set money aside.
    Hold {
        /// The key's short name; also the hold's.
        id: String,
        /// Who will pay.
        from: String,
        /// Who will be paid.
        to: String,
        /// Minor units.
        amount: i64,
        /// How long it lasts.
        ttl_ms: u64,
    },
    /// Move held money.
    Post {
        /// The key's short name.
        id: String,
        /// Which hold.
        hold: String,
        /// Minor units.
        amount: i64,
        /// Whether the rest is released.
        release: bool,
    },
    /// Release held money.
    Void {
        /// The key's short name.
        id: String,
        /// Which hold.
        hold: String,
    },
    /// Freeze an account.
    Freeze {
        /// The key's short name.
        id: String,
        /// Which account.
        account: String,
    },
    /// Lift the freeze.
    Unfreeze {
        /// The key's short name.
        id: String,
        /// Which account.
        account: String,
    },
    /// Send a red envelope, divided by chance.
    Envelope {
        /// The key's short name; also the envelope's.
        id: String,
        /// Who pays.
        from: String,
        /// Minor units.
        total: i64,
        /// Into how many shares it is divided.
        count: u32,
    },
    /// Claim a share of an envelope.
    Grab {
        /// The key's short name.
        id: String,
        /// Which envelope.
        env: String,
        /// For whom.
        user: String,
    },
    /// Charge somebody, whoever pays.
    Charge {
        /// The key's short name; also the charge's.
        id: String,
        /// Who is paid.
        merchant: String,
        /// Minor units.
        amount: i64,
    },
    /// Pay a charge.
    Pay {
        /// The key's short name.
        id: String,
        /// Which charge.
        charge: String,
        /// Who pays.
        payer: String,
        /// Minor units: what it asks for, or it is refused.
        amount: i64,
    },
    /// Let nobody pay a charge any more.
    Close {
        /// The key's short name.
        id: String,
        /// Which charge.
        charge: String,
    },
    /// Give a part of a charge back to whoever has paid it.
    Refund {
        /// The key's short name.
        id: String,
        /// Which charge.
        charge: String,
        /// Minor units.
        amount: i64,
    },
    /// Give a part of a charge to somebody else.
    Share {
        /// The key's short name.
        id: String,
        /// Which charge.
        charge: String,
        /// Who is to have it.
        partner: String,
        /// Minor units.
        amount: i64,
    },
    /// Give back what somebody has of a charge, or some of it.
    ReturnShare {
        /// The key's short name.
        id: String,
        /// Which charge.
        charge: String,
        /// Who has it.
        partner: String,
        /// Minor units.
        amount: i64,
    },
    /// Give its merchant what is left of a charge.
    Settle {
        /// The key's short name.
        id: String,
        /// Which charge.
        charge: String,
    },
    /// Repay a card.
    Repay {
        /// The key's short name; also the repayment's.
        id: String,
        /// Who pays.
        payer: String,
        /// What its bank calls the card.
        card: String,
        /// Minor units.
        amount: i64,
    },
    /// Offer money that its receiver accepts or returns.
    Offer {
        /// The key's short name; also the offer's.
        id: String,
        /// Who pays.
        from: String,
        /// Who may have it.
        to: String,
        /// Minor units.
        amount: i64,
    },
    /// Take what was offered.
    Accept {
        /// The key's short name.
        id: String,
        /// Which offer.
        offer: String,
        /// For whom.
        user: String,
    },
    /// Give it back to its sender.
    ReturnOffer {
        /// The key's short name.
        id: String,
        /// Which offer.
        offer: String,
    },
    /// Pay a shop, within the payer's limits.
    Spend {
        /// The key's short name.
        id: String,
        /// Who pays.
        from: String,
        /// Who is paid.
        to: String,
        /// Minor units.
        amount: i64,
        /// Whether by the shop's printed code, which makes a charge; else by its name.
        is_scanned: bool,
    },
    /// Ask what became of a key that nothing was done under, as far as its callers were told.
    Lookup {
        /// The key's short name.
        id: String,
    },
    /// Read an account as of now.
    Read {
        /// Which.
        account: String,
    },
    /// Read an account as of some time.
    ReadStale {
        /// Which.
        account: String,
    },
    /// Read a hold as of now.
    ReadHold {
        /// Which.
        hold: String,
    },
    /// Read an envelope as of now.
    ReadEnvelope {
        /// Which.
        env: String,
    },
    /// Read a charge as of now.
    ReadCharge {
        /// Which.
        charge: String,
    },
    /// Read a repayment as of now.
    ReadRepayment {
        /// Which.
        repayment: String,
    },
    /// Read an offer as of now.
    ReadOffer {
        /// Which.
        offer: String,
    },
    /// Read a customer as of now.
    ReadCustomer {
        /// His account.
        account: String,
    },
    /// Look at what the bank has paid, by its own list.
    ReadBank,
    /// Read a whole statement.
    Statement {
        /// Whose.
        account: String,
    },
    /// Read everything as one consistent cut.
    ReadAll,
}

impl Call {
    /// The name of what is asked.
    pub(crate) const fn f(&self) -> &'static str {
        match self {
            Self::Transfer { .. } => "transfer",
            Self::Hold { .. } => "hold",
            Self::Post { .. } => "post",
            Self::Void { .. } => "void",
            Self::Freeze { .. } => "freeze",
            Self::Unfreeze { .. } => "unfreeze",
            Self::Envelope { .. } => "envelope",
            Self::Grab { .. } => "grab",
            Self::Charge { .. } => "charge",
            Self::Pay { .. } => "pay",
            Self::Close { .. } => "close",
            Self::Refund { .. } => "refund",
            Self::Share { .. } => "share",
            Self::ReturnShare { .. } => "return-share",
            Self::Settle { .. } => "settle",
            Self::Repay { .. } => "repay",
            Self::Offer { .. } => "offer",
            Self::Accept { .. } => "accept",
            Self::ReturnOffer { .. } => "return-offer",
            Self::Spend { .. } => "spend",
            Self::Lookup { .. } => "lookup",
            Self::Read { .. } => "read",
            Self::ReadStale { .. } => "read-stale",
            Self::ReadHold { .. } => "read-hold",
            Self::ReadEnvelope { .. } => "read-envelope",
            Self::ReadCharge { .. } => "read-charge",
            Self::ReadRepayment { .. } => "read-repayment",
            Self::ReadOffer { .. } => "read-offer",
            Self::ReadCustomer { .. } => "read-customer",
            Self::ReadBank => "read-bank",
            Self::Statement { .. } => "statement",
            Self::ReadAll => "read-all",
        }
    }

    /// Whose money a call sets aside.
    pub(crate) fn holder(&self) -> Option<&str> {
        match self {
            Self::Hold { from, .. } => Some(from),
            Self::Transfer { .. }
            | Self::Post { .. }
            | Self::Void { .. }
            | Self::Freeze { .. }
            | Self::Unfreeze { .. }
            | Self::Envelope { .. }
            | Self::Grab { .. }
            | Self::Charge { .. }
            | Self::Pay { .. }
            | Self::Close { .. }
            | Self::Refund { .. }
            | Self::Share { .. }
            | Self::ReturnShare { .. }
            | Self::Settle { .. }
            | Self::Repay { .. }
            | Self::Offer { .. }
            | Self::Accept { .. }
            | Self::ReturnOffer { .. }
            | Self::Spend { .. }
            | Self::Lookup { .. }
            | Self::Read { .. }
            | Self::ReadStale { .. }
            | Self::ReadHold { .. }
            | Self::ReadEnvelope { .. }
            | Self::ReadCharge { .. }
            | Self::ReadRepayment { .. }
            | Self::ReadOffer { .. }
            | Self::ReadCustomer { .. }
            | Self::ReadBank
            | Self::Statement { .. }
            | Self::ReadAll => None,
        }
    }

    /// The key of a call that may change something.
    pub(crate) fn id(&self) -> Option<&str> {
        match self {
            Self::Transfer { id, .. }
            | Self::Hold { id, .. }
            | Self::Post { id, .. }
            | Self::Void { id, .. }
            | Self::Freeze { id, .. }
            | Self::Unfreeze { id, .. }
            | Self::Envelope { id, .. }
            | Self::Grab { id, .. }
            | Self::Charge { id, .. }
            | Self::Pay { id, .. }
            | Self::Close { id, .. }
            | Self::Refund { id, .. }
            | Self::Share { id, .. }
            | Self::ReturnShare { id, .. }
            | Self::Settle { id, .. }
            | Self::Repay { id, .. }
            | Self::Offer { id, .. }
            | Self::Accept { id, .. }
            | Self::ReturnOffer { id, .. }
            | Self::Spend { id, .. } => Some(id),
            Self::Lookup { .. }
            | Self::Read { .. }
            | Self::ReadStale { .. }
            | Self::ReadHold { .. }
            | Self::ReadEnvelope { .. }
            | Self::ReadCharge { .. }
            | Self::ReadRepayment { .. }
            | Self::ReadOffer { .. }
            | Self::ReadCustomer { .. }
            | Self::ReadBank
            | Self::Statement { .. }
            | Self::ReadAll => None,
        }
    }
}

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
    /// What is still allowed, where a limit said no.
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
