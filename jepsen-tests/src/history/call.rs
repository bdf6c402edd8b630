//! What processes ask for.

use serde::{Deserialize, Serialize};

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
        /// For how long it can be claimed; a day, when absent.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ttl_ms: Option<u64>,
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
    /// Pay a shop's printed code with credit.
    Buy {
        /// The key's short name.
        id: String,
        /// The account with the credit line.
        borrower: String,
        /// The merchant.
        shop: String,
        /// Minor units.
        amount: i64,
    },
    /// Move money from or to a customer's debit card.
    Move {
        /// The key's short name; also the repayment's.
        id: String,
        /// Whose card.
        account: String,
        /// Which way.
        route: Route,
        /// Minor units, without the fee.
        amount: i64,
    },
    /// Charge whoever shows a payment code.
    Collect {
        /// The key's short name.
        id: String,
        /// The code's.
        code: String,
        /// Whose code it is.
        payer: String,
        /// Who has read it.
        merchant: String,
        /// Minor units.
        amount: i64,
    },
    /// Show a payment password. Nobody repeats this: it has a key of its own each time.
    Guess {
        /// Whose.
        account: String,
        /// Whether it is his.
        is_right: bool,
    },
    /// Post all legs or none, or hold them.
    Transaction {
        /// The key's short name; also the transaction's.
        id: String,
        /// The legs, in order.
        legs: Vec<Leg>,
        /// How long it is held. Without it, it is posted at once.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ttl_ms: Option<u64>,
    },
    /// Post a held transaction.
    PostTransaction {
        /// The key's short name.
        id: String,
        /// The transaction's short name.
        of: String,
    },
    /// Release a held transaction.
    VoidTransaction {
        /// The key's short name.
        id: String,
        /// The transaction's short name.
        of: String,
    },
    /// Pay back a part of a transaction.
    ReverseTransaction {
        /// The key's short name.
        id: String,
        /// The transaction's short name.
        of: String,
        /// What goes back of each of its legs, in their order.
        legs: Vec<Leg>,
    },
    /// Close an account.
    CloseAccount {
        /// The key's short name.
        id: String,
        /// Which account.
        account: String,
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
    /// Read a credit line as of now.
    ReadLine {
        /// Its account.
        borrower: String,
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

/// One leg of a transaction, in the currency of its accounts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Leg {
    /// Who pays.
    pub(crate) from: String,
    /// Who is paid.
    pub(crate) to: String,
    /// Minor units.
    pub(crate) amount: i64,
}

/// Which way a debit card's money goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Route {
    /// From it into the account.
    TopUp,
    /// From the account to it.
    Withdrawal,
    /// From it to his credit card.
    CardToCard,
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
            Self::Buy { .. } => "buy",
            Self::ReadLine { .. } => "read-line",
            Self::Move { .. } => "move",
            Self::Collect { .. } => "collect",
            Self::Guess { .. } => "guess",
            Self::Transaction { .. } => "transaction",
            Self::PostTransaction { .. } => "post-transaction",
            Self::VoidTransaction { .. } => "void-transaction",
            Self::ReverseTransaction { .. } => "reverse-transaction",
            Self::CloseAccount { .. } => "close-account",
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
            _ => None,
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
            | Self::Move { id, .. }
            | Self::Collect { id, .. }
            | Self::Buy { id, .. }
            | Self::Transaction { id, .. }
            | Self::PostTransaction { id, .. }
            | Self::VoidTransaction { id, .. }
            | Self::ReverseTransaction { id, .. }
            | Self::CloseAccount { id, .. }
            | Self::Spend { id, .. } => Some(id),
            _ => None,
        }
    }
}
