//! A red envelope as an order of the ledger.
//!
//! ```text
//! created ──paid──▶ open ──last share──▶ ended
//!    │               └────24 h────▶ ended, what is left returns to the sender
//!    └─15 min─▶ ended
//! ```
//!
//! The sender may choose a lifetime below 24 hours. The sender, on any shard, gets an event when
//! the envelope is paid and when it ends. A receiver gets one when the share is credited.

use bincode::{Decode, Encode};
use ledger::lists::Listing;
use ledger::{
    AccountId, Amount, Effect, Feature, Input, Movement, NewShare, Order, Payout, Present, Product,
    Rejection, Step, Time, Trigger, codec,
};

use super::{Claims, Division, Envelope, OPEN_MS, Opening, Secret, Share};
use crate::event::EventKind;
use crate::{feature, lists};

/// How long an envelope waits to be paid: 15 minutes in log time.
pub const PAY_MS: u64 = 15 * 60 * 1_000;

/// Capacity for an envelope without shares or named receivers.
const BYTES: usize = 128;

/// The full payload of a command that creates an envelope.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewEnvelope {
    pub terms: Terms,
    /// As in [`Terms::encode_lasting`].
    pub ttl_ms: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    /// Pays the envelope, and gets back what is not claimed.
    pub sender: AccountId,
    pub total: Amount,
    /// The number of shares, 1 to [`super::SHARES_MAX`].
    pub shares: u16,
    pub split: Split,
}

/// How an envelope is to be divided. See [`Division`].
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Split {
    Even,
    Lucky,
    Directed(Vec<Share>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// Claims a share, or returns the one that the receiver already has.
    Open { receiver: AccountId },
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
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Body {
    /// Pays the envelope, and gets back what is not claimed.
    pub sender: AccountId,
    pub is_paid: bool,
    /// Until the envelope is paid, its expiry is the payment deadline.
    pub envelope: Envelope,
    /// The lifetime that the sender chose, or 0 for the default. Level 1 clears it on payment.
    pub(super) ttl_ms: u64,
}

impl Body {
    /// Decodes the envelope in an order.
    ///
    /// # Panics
    /// If the order is not an envelope.
    #[must_use]
    pub fn of(order: &Order) -> Self {
        codec::get_hot(&order.body).expect("a stored envelope body decodes")
    }

    pub(super) const fn open_ms(&self) -> u64 {
        if self.ttl_ms == 0 { OPEN_MS } else { self.ttl_ms }
    }

    fn step(&self) -> Step {
        let mut bytes = Vec::with_capacity(BYTES);
        codec::put_hot(self, &mut bytes);
        Step::new(bytes, self.envelope.expires_at)
    }
}

pub(super) fn encode(content: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(64);
    codec::put_hot(content, &mut bytes);
    bytes
}

/// The receiver of an encoded claim. `None` if the action is not a claim.
#[must_use]
pub fn receiver(action: &[u8]) -> Option<AccountId> {
    let Action::Open { receiver } = codec::get_hot(action).ok()?;
    Some(receiver)
}

pub(crate) struct Envelopes;

impl Product for Envelopes {
    fn decide(
        &self,
        order: &Order,
        trigger: Trigger<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        let now = present.now;
        match trigger {
            Trigger::Made { terms, seed } => make(terms, seed, now),
            Trigger::Paid { payer, amount, .. } => pay(Body::of(order), payer, amount, present),
            Trigger::Asked(action) => {
                let action = codec::get_hot(action).map_err(|_| Rejection::InvalidCommand)?;
                let Action::Open { receiver } = action;
                open(order, receiver, now)
            }
            Trigger::Told(_)
            | Trigger::Received { .. }
            | Trigger::Undelivered { .. }
            | Trigger::Refused(_)
            | Trigger::Spent { .. } => Err(Rejection::InvalidCommand),
            Trigger::Due => Ok(expire(&Body::of(order), order.balance)),
        }
    }

    fn new_share(&self, order: &Order, action: &[u8], now: Time) -> Option<NewShare> {
        let claims = Claims::of(order);
        let Ok(Opening::New(share)) = claims.open(receiver(action)?, now) else { return None };
        Some(claims.take(share))
    }

    fn person(&self, order: Option<&Order>, input: Input<'_>) -> Option<AccountId> {
        match input {
            Input::Terms(terms) => Some(codec::peek_hot::<Terms>(terms).ok()?.sender),
            Input::Action(_) => Some(Body::of(order?).sender),
        }
    }

    fn level(&self, input: Input<'_>) -> u32 {
        feature::of_input::<NewEnvelope, Action>(input)
    }

    fn recipients(&self, input: Input<'_>, each: &mut dyn FnMut(AccountId)) {
        let recipient = match input {
            Input::Terms(terms) => {
                codec::get_hot(terms).ok().map(|it: NewEnvelope| it.terms.sender)
            }
            Input::Action(action) => receiver(action),
        };
        recipient.into_iter().for_each(each);
    }

    fn listing(&self, order: &Order) -> Option<Listing> {
        let (sender, is_paid) = codec::peek_hot(&order.body).ok()?;
        let state = match order.ended_at {
            Some(_) if Claims::of(order).shares_left() == Some(0) => lists::ENVELOPE_EMPTY,
            Some(_) => lists::ENVELOPE_EXPIRED,
            None if is_paid => lists::ENVELOPE_OPEN,
            None => lists::ENVELOPE_UNPAID,
        };
        Some(Listing { kind: lists::ENVELOPES, state, accounts: [sender; 2] })
    }

    /// Level 1 forgets a shorter lifetime on payment, so the result can be up to a day too early.
    fn level_1_time(&self, order: &Order) -> Option<Time> {
        let body = Body::of(order);
        let lifetime = if body.is_paid { body.open_ms() } else { PAY_MS };
        Some(body.envelope.expires_at.minus_ms(lifetime))
    }

    fn keeps_payer(&self) -> bool {
        true
    }
}

fn make(terms: &[u8], seed: &[u8; 32], now: Time) -> Result<Step, Rejection> {
    let NewEnvelope { terms, ttl_ms } =
        codec::get_hot(terms).map_err(|_| Rejection::InvalidCommand)?;
    // A card payment waits no longer than this for a refund.
    if ttl_ms > OPEN_MS {
        return Err(Rejection::InvalidCommand);
    }
    let division = match terms.split {
        Split::Even => Division::Even,
        Split::Lucky => Division::Lucky(Secret::of(seed)),
        Split::Directed(named) => Division::Directed(named),
    };
    let mut envelope = Envelope::new(terms.total, terms.shares.into(), division, now)?;
    envelope.expires_at = now.plus_ms(PAY_MS);
    let body = Body { sender: terms.sender, is_paid: false, envelope, ttl_ms };
    Ok(body.step().report(EventKind::EnvelopeCreated { total: terms.total }.to(terms.sender)))
}

/// Accepts the sender's one payment of the exact total.
fn pay(
    mut body: Body,
    payer: AccountId,
    amount: Amount,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let now = present.now;
    let is_late = body.envelope.expires_at <= now;
    if body.is_paid || is_late || payer != body.sender || amount != body.envelope.total {
        return Err(Rejection::OrderNotPayable);
    }
    body.is_paid = true;
    body.envelope.expires_at = now.plus_ms(body.open_ms());
    if !present.has(Feature::EnvelopeLifetimes) {
        body.ttl_ms = 0;
    }
    Ok(body.step().report(EventKind::EnvelopePaid { total: amount }.to(payer)))
}

fn open(order: &Order, receiver: AccountId, now: Time) -> Result<Step, Rejection> {
    let claims = Claims::of(order);
    Ok(match claims.open(receiver, now)? {
        Opening::New(share) => claims.take(share).step(order),
        Opening::Again(share) => {
            let minor = u32::try_from(share.amount.minor()).expect("below its cap");
            Step::unchanged(order).with(Effect::Share(minor))
        }
    })
}

/// Refunds what was not claimed.
fn expire(body: &Body, balance: u64) -> Step {
    let rest = Amount::from_minor(balance).ok();
    let pays = rest.map(|amount| Payout { receiver: body.sender, amount });
    let event = if body.is_paid {
        rest.and_then(|rest| EventKind::EnvelopeExpired { rest }.to(body.sender))
    } else {
        EventKind::EnvelopeClosed { amount: body.envelope.total }.to(body.sender)
    };
    Step::END.post(Movement::refund(pays)).report(event)
}
