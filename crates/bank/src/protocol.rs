//! The requests and responses of the bank protocol.

use ledger::OrderId;
use products::repayment::Bank;
use serde::{Deserialize, Serialize};
use wire::convert::{FUNDING, RepaymentId};

/// The header that carries a response's signature.
pub(super) const SIGNATURE: &str = "paycore-signature";

/// Maximum size of a response other than a daily file.
pub(super) const ANSWER_BYTES_MAX: usize = 4 << 10;

/// The header that carries a payment's [`Origin`].
pub(super) const ORIGIN: &str = "paycore-origin";

/// Maximum size of a page of a recovery.
pub(super) const PAGE_BYTES_MAX: usize = 1 << 20;

/// A payment's reference at a bank: the repayment's id. The funding side gets a prefix, because
/// both sides may be at the same bank.
pub(super) fn reference(order: OrderId, side: Bank) -> String {
    match side {
        Bank::Cards => RepaymentId::from(order).to_string(),
        Bank::Payers => format!("{FUNDING}{}", RepaymentId::from(order)),
    }
}

/// The inverse of [`reference()`].
pub(super) fn read_reference(text: &str) -> Option<(RepaymentId, Bank)> {
    let (id, side) = match text.strip_prefix(FUNDING) {
        Some(id) => (id, Bank::Payers),
        None => (text, Bank::Cards),
    };
    Some((id.parse().ok()?, side))
}

/// A request to credit or debit a card.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Payment {
    /// The idempotency key, identical in every retry.
    pub(super) reference: String,
    /// The card's token.
    pub(super) card: String,
    pub(super) amount_minor: u64,
    /// An ISO 4217 code.
    pub(super) currency: String,
    /// The bank must not pay at or after this Unix time.
    pub(super) valid_until_ms: u64,
    /// Whether the card is debited rather than credited.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_debit: bool,
    /// The bank may post an [`Answer`] to this URL, signed like a request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) notify_url: Option<String>,
}

/// Where a payment comes from. It travels in a header, because an adapter may refuse a field that it does not know.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Origin {
    pub(super) cluster: String,
    pub(super) epoch: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) note: Option<String>,
}

/// A request to fence a cluster's earlier epochs, and to list a page of its payments.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Recovery {
    pub(super) cluster: String,
    /// The same in every request of one restored cluster.
    pub(super) restore: String,
    /// The epoch of the cluster that the backup is of.
    pub(super) known_epoch: u64,
    /// Whether it also concerns the payments without an [`Origin`].
    pub(super) unnamed: bool,
    pub(super) since_ms: u64,
    pub(super) limit: usize,
    /// The previous page's `next`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) after: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RecoveryPage {
    pub(super) epoch: u64,
    pub(super) complete_since_ms: u64,
    pub(super) payments: Vec<ListedPayment>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) next: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ListedPayment {
    pub(super) reference: String,
    pub(super) card: String,
    pub(super) amount_minor: u64,
    pub(super) currency: String,
    #[serde(default)]
    pub(super) is_debit: bool,
    pub(super) status: Status,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) note: Option<String>,
}

/// The body of status 409 that refuses a payment or a recovery of an earlier epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "status", rename_all = "SCREAMING_SNAKE_CASE")]
pub(super) enum Fence {
    Fenced,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub(super) enum Status {
    Paid,
    /// Final: the bank has not paid and never will.
    Declined,
    Processing,
    /// The bank does not know this reference.
    NotFound,
}

/// A response or notification with a payment's status.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Answer {
    pub(super) reference: String,
    pub(super) status: Status,
}

/// A request for a card's token. It has no `Debug`, so that the number cannot be logged.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Named {
    /// The card number, digits only.
    pub(super) number: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Token {
    /// Visible ASCII characters that reveal nothing about the number. A card always gets the same
    /// token.
    pub(super) card: String,
    /// `"credit"` or `"debit"`. Any other value is ignored, as unknown fields are.
    #[serde(default)]
    pub(super) funding: serde_json::Value,
}

/// Asks a bank to check a holder's name, and to send a code. It has no `Debug`, so that it cannot be logged.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct NameCheck {
    pub(super) reference: String,
    pub(super) number: String,
    pub(super) holder_name: String,
}

/// Asks a bank to check the code that it sent.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct CodeCheck {
    pub(super) code: String,
}

/// The answer to either check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "status", rename_all = "SCREAMING_SNAKE_CASE")]
pub(super) enum Verdict {
    Match,
    Mismatch,
    Expired,
}

/// A card's bill.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Owed {
    /// The card's token.
    pub(super) card: String,
    pub(super) full_minor: u64,
    pub(super) minimum_minor: u64,
    /// An ISO 4217 code.
    pub(super) currency: String,
    /// Formatted as `2026-12-31`.
    pub(super) due_date: String,
}
