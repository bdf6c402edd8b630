//! An envelope as an order of the ledger's: made, paid by its sender, opened, and over when it is empty or has expired.
//!
//! ```text
//! made ──paid──▶ open ──last share──▶ over
//!   └─15 min─▶ over └────24 h────▶ over, what is left goes back to the sender
//! ```
//!
//! Its sender may give it less than 24 hours. He hears that it is paid and how it ended, wherever he lives; whoever opens it hears of his share when he has it.

use bincode::{Decode, Encode};
use ledger::lists::Listing;
use ledger::{
    AccountId, AccountKind, Amount, Effect, Feature, Input, Movement, Order, OrderId, Payout,
    Present, Product, Rejection, Step, Time, Trigger, codec,
};

use super::{Division, Envelope, OPEN_MS, Opening, Secret, Share};
use crate::event::EventKind;
use crate::{feature, lists};

/// How long an envelope waits to be paid: 15 minutes in log time.
pub const PAY_MS: u64 = 15 * 60 * 1_000;

/// Room for an envelope of which every share was opened, so that none is moved while it is written.
const BYTES: usize = 2_560;

/// All that a command to create an envelope carries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewEnvelope {
    pub terms: Terms,
    /// As in [`Terms::encode_lasting`].
    pub ttl_ms: u64,
}

/// What an envelope is made with.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    /// Who pays, and has back what nobody opens.
    pub sender: AccountId,
    /// How much is in it.
    pub total: Amount,
    /// How many shares, 1 … [`super::SHARES_MAX`].
    pub shares: u16,
    /// How it is divided.
    pub split: Split,
}

/// How an envelope is to be divided. See [`Division`].
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Split {
    /// Into equal shares.
    Even,
    /// By chance.
    Lucky,
    /// Among people who are named.
    Directed(Vec<Share>),
}

/// What is asked of an envelope.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// A share for somebody; the one he has, if he has one.
    Open {
        /// For whom.
        receiver: AccountId,
    },
}

impl Terms {
    /// As a command carries them.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }
}

impl Action {
    /// As a command carries it.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }
}

/// What the ledger keeps of an envelope.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Body {
    /// Who pays, and has back what nobody opens.
    pub sender: AccountId,
    /// Whether it was paid.
    pub is_paid: bool,
    /// The envelope. Until it is paid, it expires when its time to be paid is over.
    pub envelope: Envelope,
    /// How long it will be open, where its sender has said so; 0 otherwise. Level 1 clears it on payment.
    pub(super) ttl_ms: u64,
}

impl Body {
    /// Reads the envelope in an order.
    ///
    /// # Panics
    /// When the order is no envelope.
    #[must_use]
    pub fn of(order: &Order) -> Self {
        codec::get_hot(&order.body).expect("an envelope's body was written here")
    }

    const fn open_ms(&self) -> u64 {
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

/// Who is to have a share; `None` where something else is asked.
#[must_use]
pub fn receiver(action: &[u8]) -> Option<AccountId> {
    let Action::Open { receiver } = codec::get_hot(action).ok()?;
    Some(receiver)
}

/// The rules of red envelopes.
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
        // Every claim asks, so the shares are not copied.
        let (sender, is_paid) = codec::peek_hot(&order.body).ok()?;
        let state = match order.ended_at {
            Some(_) if Body::of(order).envelope.left == 0 => lists::ENVELOPE_EMPTY,
            Some(_) => lists::ENVELOPE_EXPIRED,
            None if is_paid => lists::ENVELOPE_OPEN,
            None => lists::ENVELOPE_UNPAID,
        };
        Some(Listing { kind: lists::ENVELOPES, state, accounts: [sender; 2] })
    }

    /// Level 1 forgets a shorter lifetime on payment, which makes this up to a day too early.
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
    // A card's payment waits no longer than that for what comes back.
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

/// Its sender pays exactly what is to be in it, once.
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
    // Such an id names no account, wherever it says it is.
    if AccountKind::reserves(receiver) || OrderId::of_payee(receiver).is_some() {
        return Err(Rejection::AccountNotFound);
    }
    let mut body = Body::of(order);
    if !body.is_paid {
        return Err(Rejection::OrderNotFound);
    }
    let share = |share: Share| u32::try_from(share.amount.minor()).expect("below its cap");
    match body.envelope.open(receiver, now)? {
        Opening::Again(again) => Ok(Step::unchanged(order).with(Effect::Share(share(again)))),
        Opening::New(new) => {
            body.envelope.keep(new);
            let paid_at = Time(body.envelope.expires_at.0.saturating_sub(body.open_ms()));
            let payout =
                Movement::pay([Payout { receiver, amount: new.amount }]).agreed_at(paid_at);
            let step = body.step().post(payout).with(Effect::Share(share(new)));
            if body.envelope.left > 0 {
                return Ok(step);
            }
            let emptied = EventKind::EnvelopeEmptied { total: body.envelope.total };
            Ok(step.report(emptied.to(body.sender)).end())
        }
    }
}

/// What nobody has opened goes back.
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
