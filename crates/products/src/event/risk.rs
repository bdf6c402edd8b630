//! The verdicts on payments, and what they are about.

use bincode::{Decode, Encode};
use ledger::{HoldId, Key, OrderId, TransferId};

use crate::model::card::CardId;

/// The subject of a verdict. It is encoded, so variants are only added at the end (A10).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Judged {
    /// The order that was created, paid or shared.
    Order(OrderId),
    Transfer(TransferId),
    Hold(HoldId),
    /// A card's autopay or repayment plan.
    Autopay(CardId),
    /// A deferred payment, which has no id yet except its idempotency key.
    Request(Key),
}

/// What the rules say of a payment, from least to most strict. It is encoded (A10).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub enum Verdict {
    #[default]
    Allow,
    /// It pays, and the tenant is told.
    Flag,
    /// It pays once the customer has answered with the password.
    Challenge,
    /// It does not pay now, and may be sent again.
    Hold,
    Deny,
}

impl Verdict {
    pub const ALL: [Self; 5] = [Self::Allow, Self::Flag, Self::Challenge, Self::Hold, Self::Deny];

    /// Its word in a rule file.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Allow => "allow",
            Self::Flag => "flag",
            Self::Challenge => "challenge",
            Self::Hold => "hold",
            Self::Deny => "deny",
        }
    }
}

/// Why a payment was stopped, in terms that a customer may see. The first that applies is given. It is encoded (A10).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub enum Reason {
    ReportedPayee,
    NewDevice,
    UnusualAmount,
    Frequency,
    #[default]
    Other,
}

impl Reason {
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::ReportedPayee => "reported_payee",
            Self::NewDevice => "new_device",
            Self::UnusualAmount => "unusual_amount",
            Self::Frequency => "frequency",
            Self::Other => "other",
        }
    }
}
