//! The calls that a history can contain.

use serde::{Deserialize, Serialize};

/// A call and its arguments.
///
/// Amounts are in minor units. `id` is the short name of the idempotency key, and also names the
/// object that the call creates.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "f", content = "value", rename_all = "kebab-case")]
pub(crate) enum Call {
    Transfer {
        id: String,
        from: String,
        to: String,
        amount: i64,
    },
    Hold {
        id: String,
        from: String,
        to: String,
        amount: i64,
        ttl_ms: u64,
    },
    /// Post all or part of a hold.
    Post {
        id: String,
        hold: String,
        amount: i64,
        /// Whether the remainder is released.
        release: bool,
    },
    Void {
        id: String,
        hold: String,
    },
    Freeze {
        id: String,
        account: String,
    },
    Unfreeze {
        id: String,
        account: String,
    },
    /// Send a red envelope with random shares.
    Envelope {
        id: String,
        from: String,
        total: i64,
        count: u32,
        /// Its lifetime. One day if absent.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ttl_ms: Option<u64>,
    },
    /// Claim a share of an envelope.
    Grab {
        id: String,
        env: String,
        user: String,
    },
    Charge {
        id: String,
        merchant: String,
        amount: i64,
    },
    Pay {
        id: String,
        charge: String,
        payer: String,
        /// Must equal the charge's amount, or the payment is rejected.
        amount: i64,
    },
    /// Close an unpaid charge.
    Close {
        id: String,
        charge: String,
    },
    /// Refund part of a charge.
    Refund {
        id: String,
        charge: String,
        amount: i64,
    },
    /// Share part of a charge with a partner.
    Share {
        id: String,
        charge: String,
        partner: String,
        amount: i64,
    },
    /// Return all or part of a partner's share.
    ReturnShare {
        id: String,
        charge: String,
        partner: String,
        amount: i64,
    },
    /// Settle a charge to its merchant.
    Settle {
        id: String,
        charge: String,
    },
    Repay {
        id: String,
        payer: String,
        /// The card's token.
        card: String,
        amount: i64,
    },
    /// Offer money that its receiver accepts or returns.
    Offer {
        id: String,
        from: String,
        to: String,
        amount: i64,
    },
    Accept {
        id: String,
        offer: String,
        user: String,
    },
    ReturnOffer {
        id: String,
        offer: String,
    },
    /// Pay a shop, within the payer's limits.
    Spend {
        id: String,
        from: String,
        to: String,
        amount: i64,
        /// Whether it pays the shop's static QR code, which creates a charge, rather than its
        /// account id.
        is_scanned: bool,
    },
    /// Pay a shop's static QR code with credit.
    Buy {
        id: String,
        /// The account with the credit line.
        borrower: String,
        shop: String,
        amount: i64,
    },
    /// Move money from or to a customer's debit card.
    Move {
        id: String,
        account: String,
        route: Route,
        /// Excludes the fee.
        amount: i64,
    },
    /// Collect a payment with a customer's payment code.
    Collect {
        id: String,
        /// The code's short name.
        code: String,
        payer: String,
        merchant: String,
        amount: i64,
    },
    /// Check a payment password. It is never retried, and has a new key each time.
    Guess {
        account: String,
        is_right: bool,
    },
    /// Post all legs or none, or hold them.
    Transaction {
        id: String,
        legs: Vec<Leg>,
        /// How long it is held. Without it, it is posted at once.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ttl_ms: Option<u64>,
    },
    /// Post a held transaction.
    PostTransaction {
        id: String,
        /// The transaction's short name.
        of: String,
    },
    /// Release a held transaction.
    VoidTransaction {
        id: String,
        /// The transaction's short name.
        of: String,
    },
    /// Reverse part of a transaction.
    ReverseTransaction {
        id: String,
        /// The transaction's short name.
        of: String,
        /// The amount to reverse of each leg, in order.
        legs: Vec<Leg>,
    },
    CloseAccount {
        id: String,
        account: String,
    },
    /// End an account's device key.
    RevokeDevice {
        id: String,
        account: String,
        /// Whether it ends by a change of the password.
        by_password: bool,
    },
    /// Look up the outcome of a key whose calls all failed without effect.
    Lookup {
        id: String,
    },
    /// A linearizable read of an account.
    Read {
        account: String,
    },
    /// A read of an account that may be stale.
    ReadStale {
        account: String,
    },
    /// A linearizable read of a hold.
    ReadHold {
        hold: String,
    },
    /// A linearizable read of an envelope.
    ReadEnvelope {
        env: String,
    },
    /// A read of an envelope that may be stale, or cached by the gateway.
    ViewEnvelope {
        env: String,
    },
    /// Read one part of the divided feed for a while, from its stored cursor.
    ReadFeed {
        part: usize,
        parts: usize,
    },
    /// A linearizable read of a charge.
    ReadCharge {
        charge: String,
    },
    /// A linearizable read of a repayment.
    ReadRepayment {
        repayment: String,
    },
    /// A linearizable read of an offer.
    ReadOffer {
        offer: String,
    },
    /// A linearizable read of a customer.
    ReadCustomer {
        account: String,
    },
    /// A linearizable read of a credit line.
    ReadLine {
        borrower: String,
    },
    /// Read the bank's own list of payments.
    ReadBank,
    /// Read a whole statement.
    Statement {
        account: String,
    },
    /// Read everything as one consistent cut.
    ReadAll,
}

/// One leg of a transaction, in the currency of its accounts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Leg {
    pub(crate) from: String,
    pub(crate) to: String,
    pub(crate) amount: i64,
}

/// The direction of a debit card operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Route {
    /// From the debit card to the account.
    TopUp,
    /// From the account to the debit card.
    Withdrawal,
    /// From the debit card to the customer's credit card.
    CardToCard,
}

impl Call {
    /// The call's `f` value in the history.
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
            Self::RevokeDevice { .. } => "revoke-device",
            Self::ViewEnvelope { .. } => "view-envelope",
            Self::ReadFeed { .. } => "read-feed",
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

    /// The payer, if the call places a hold.
    pub(crate) fn holder(&self) -> Option<&str> {
        match self {
            Self::Hold { from, .. } => Some(from),
            _ => None,
        }
    }

    /// The key's short name, if the call is a write.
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
            | Self::RevokeDevice { id, .. }
            | Self::Spend { id, .. } => Some(id),
            _ => None,
        }
    }
}
