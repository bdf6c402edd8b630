//! The stored state of a service order.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, Effect, Feature, Order, OrderId, Present, Rejection, ServiceOrderState, Time,
    TransferId,
};

use super::plan::{Collection, HOUR_MS};
use super::terms::Terms;
use crate::event::service_order::PaidBy;
use crate::message::score::Decision;
use crate::message::service_order::{Source, decode, encode};
use crate::model::ids::{digest, is_service_order};
use crate::model::rate::Rate;

/// How long an order waits for its confirmation: 30 days.
const CONFIRM_MS: u64 = 30 * 24 * HOUR_MS;

/// How long an order that is not completed keeps a deposit: 90 days, which is longer than most rentals.
const DEPOSIT_MS: u64 = 90 * 24 * HOUR_MS;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Body {
    /// Its terms, with the latest lines.
    pub terms: Terms,
    /// Identifies the original terms, to tell a retry from a conflict.
    pub(super) fingerprint: u128,
    pub(super) stage: Stage,
    pub created_at: Time,
    /// Its customer and the time of confirmation.
    pub confirmed: Option<(AccountId, Time)>,
    /// The largest total, in minor units.
    pub(super) cap: u64,
    /// Whether the customer paid the deposit, and it has not gone back for its age.
    pub is_deposit_paid: bool,
    /// Pay Score's decision on the latest confirmation.
    pub decision: Option<Decision>,
    /// Its total and schedule, once it is completed.
    pub collection: Option<Collection>,
    /// The number of payments that it has requested.
    pub(super) payments: u32,
    pub paid_by: Option<PaidBy>,
    /// The reason for its cancellation or last modification.
    pub reason: String,
    /// When it reached its final state.
    pub ended_at: Option<Time>,
    /// Whether its risk fund counts against an authorization's daily total, and so caps its own total.
    pub(super) is_counted: bool,
    /// Whether an appeal against its default was upheld. It then counts against nobody.
    pub(super) is_cleared: bool,
    /// What the customer has asked to return and the merchant has not recorded, in minor units.
    pub requested_return: Option<u64>,
}

/// The public states, and the waits between them. A `request` is a call that awaits its outcome.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) enum Stage {
    Created,
    /// The checks of a confirmation are in progress.
    Confirming {
        customer: AccountId,
        request: TransferId,
        awaits_deposit: bool,
    },
    Confirmed,
    /// Completed, and between attempts.
    Unpaid,
    /// An attempt is open. `asked` is the source whose money or refusal is awaited.
    Collecting {
        asked: Option<Source>,
        rest: Vec<Source>,
        request: Option<TransferId>,
    },
    /// The order holds its total, and has yet to hand it to the charge. `lender` is the line that paid.
    Collected {
        lender: Option<OrderId>,
        request: Option<TransferId>,
    },
    Done,
    /// Holds the rejection, if an order without confirmation could not start.
    Revoked(Option<Rejection>),
    Expired,
}

impl Body {
    pub(super) fn new(terms: Terms, now: Time) -> Self {
        Self {
            fingerprint: fingerprint(terms.clone()),
            cap: terms.risk_fund.minor(),
            terms,
            stage: Stage::Created,
            created_at: now,
            confirmed: None,
            is_deposit_paid: false,
            decision: None,
            collection: None,
            payments: 0,
            paid_by: None,
            reason: String::new(),
            ended_at: None,
            is_counted: false,
            is_cleared: false,
            requested_return: None,
        }
    }

    /// `None` if the order is not a service order.
    #[must_use]
    pub fn read(order: &Order) -> Option<Self> {
        is_service_order(order.id).then(|| decode(&order.body).ok())?
    }

    /// Its state at a log time. It expires at its deadline, even if the timer is late.
    #[must_use]
    pub fn state(&self, now: Time) -> ServiceOrderState {
        match self.stage {
            Stage::Created if self.expires_at() <= now => ServiceOrderState::Expired,
            Stage::Created | Stage::Confirming { .. } => ServiceOrderState::Created,
            Stage::Confirmed => ServiceOrderState::Confirmed,
            Stage::Unpaid | Stage::Collecting { .. } | Stage::Collected { .. } => {
                ServiceOrderState::Completed
            }
            Stage::Done => ServiceOrderState::Done,
            Stage::Revoked(_) => ServiceOrderState::Revoked,
            Stage::Expired => ServiceOrderState::Expired,
        }
    }

    /// The customer who confirmed it.
    #[must_use]
    pub fn customer(&self) -> Option<AccountId> {
        self.confirmed.map(|(customer, _)| customer)
    }

    /// Whether money may be on its way to the merchant.
    #[must_use]
    pub const fn is_collecting(&self) -> bool {
        matches!(self.stage, Stage::Collecting { .. } | Stage::Collected { .. })
    }

    /// The charge that got the money of the order `id`.
    #[must_use]
    pub fn charge(&self, id: OrderId) -> Option<OrderId> {
        self.paid_by.filter(|_| self.stage == Stage::Done)?.charge(id)
    }

    pub(super) const fn expires_at(&self) -> Time {
        self.created_at.plus_ms(CONFIRM_MS)
    }

    /// When the deposit of a confirmed order goes back.
    pub(super) fn deposit_ends_at(&self, present: Present<'_>) -> Option<Time> {
        let (_, confirmed_at) = self.confirmed.filter(|_| self.is_deposit_paid)?;
        present.has(Feature::ReturnedDeposits).then(|| confirmed_at.plus_ms(DEPOSIT_MS))
    }

    pub(super) fn was_created_with(&self, terms: Terms, present: Present<'_>) -> bool {
        present.is_fingerprint(self.fingerprint, fingerprint(terms)) == Some(true)
    }

    /// The customer whom its text is about.
    pub(super) fn person(&self) -> Option<AccountId> {
        self.customer().or(self.terms.customer)
    }

    pub(crate) fn texts(&mut self) -> impl Iterator<Item = &mut String> {
        let Terms { description, lines, .. } = &mut self.terms;
        let items = lines.items.iter_mut().chain(&mut lines.discounts);
        items
            .flat_map(|it| [&mut it.name, &mut it.description])
            .chain([description, &mut self.reason])
    }

    /// Encrypts the text of an order that is ending. Until then it is live state, and its customer
    /// may be unknown.
    pub(super) fn protect(&mut self, id: OrderId, present: Present<'_>) -> Option<Effect> {
        let wallet = self.person()?;
        let cipher = present.cipher(wallet);
        self.texts().for_each(|text| *text = cipher.text(text));
        self.fingerprint = cipher.fingerprint(self.fingerprint);
        Some(Effect::ShareKey { wallet, reader: id.payee() })
    }

    pub(crate) fn stored(&self) -> Vec<u8> {
        encode(self)
    }
}

/// The fee is not the merchant's choice, and may change between two requests.
fn fingerprint(terms: Terms) -> u128 {
    digest(&Terms { fee: Rate::ZERO, ..terms })
}
