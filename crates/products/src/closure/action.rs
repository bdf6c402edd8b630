//! What callers send to a closure, and the events that it reports.

use std::ops::RangeInclusive;

use bincode::{Decode, Encode};
use ledger::{AccountId, OrderId, Report, codec};

use crate::event::EventKind;
use crate::event::closure::ClosureEvent;
use crate::model::closure::CardPayout;

/// The idle periods that a tenant may set: a month to ten years.
pub const IDLE_DAYS: RangeInclusive<u16> = 30..=3_650;

pub const IDLE_DAYS_DEFAULT: u16 = 365;

/// Room for about one paragraph.
pub const STATEMENT_BYTES_MAX: usize = 1_024;

/// Creates a closure, which does nothing until it gets an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    pub account: AccountId,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// Closes the wallet and sweeps its balance.
    Close {
        /// The wallet, whose dormant orders are fetched before the closure itself is read.
        account: AccountId,
        /// The whole balance. Without a card it becomes unclaimed money.
        to_card: Option<CardPayout>,
    },
    /// Pays unclaimed money to a card.
    Claim {
        payout: CardPayout,
        /// Whether the operator sent the claim.
        is_approved: bool,
    },
    /// Sets the idle days after which notice is given. `None` turns the timer off.
    SetDormancy(Option<u16>),
    /// The operator gives notice of a forced close for risk reasons.
    ForceClose,
    /// The owner objects to the notice, with a statement.
    Object(String),
    /// The operator withdraws the notice, which upholds an objection.
    Cancel,
    /// The operator dismisses the objection.
    Dismiss,
    /// Erases the closed wallet's personal data. It names the wallet as [`Self::Close`] does.
    Erase(AccountId),
    /// The operator collects, from the unclaimed money, a payout of this wallet that is in suspense. It names the clearing order.
    PayCase(OrderId),
}

impl Terms {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }
}

impl Action {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }

    /// The money that it sends to a card.
    #[must_use]
    pub const fn payout(&self) -> Option<CardPayout> {
        match *self {
            Self::Close { to_card, .. } => to_card,
            Self::Claim { payout, .. } => Some(payout),
            Self::SetDormancy(_)
            | Self::ForceClose
            | Self::Object(_)
            | Self::Cancel
            | Self::Dismiss
            | Self::Erase(_)
            | Self::PayCase(_) => None,
        }
    }
}

impl ClosureEvent {
    pub(super) fn to(self, account: AccountId) -> Option<Report> {
        EventKind::Closure(self).to(account)
    }
}

pub(super) fn encode(content: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(64);
    codec::put_hot(content, &mut bytes);
    bytes
}
