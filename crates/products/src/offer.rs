//! Offers 待确认收款: transfers that the receiver must accept, as orders of the ledger.
//!
//! The sender pays at once. The receiver accepts or returns the money. After a day without an
//! answer it is refunded automatically.
//!
//! ```text
//! created ──paid──▶ open ──accepted──▶ ended, paid to the receiver
//!    │               └─returned, or 24 h─▶ ended, refunded to the sender
//!    └─15 min─▶ ended
//! ```
//!
//! The receiver gets an event when the offer is paid, and both sides get one when it ends.

mod level;

#[cfg(next_level)]
mod reminder;

use bincode::{Decode, Encode};
use ledger::{
    AccountId, AccountKind, Amount, Input, Links, Movement, Order, OrderId, Payout, Present,
    Product, Rejection, Step, Time, Trigger, codec,
};

use crate::event::EventKind;
use crate::feature;

/// How long an offer waits to be paid: 15 minutes in log time.
pub const PAY_MS: u64 = 15 * 60 * 1_000;

/// How long its receiver may accept it: 24 hours in log time.
pub const OPEN_MS: u64 = 24 * 60 * 60 * 1_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    pub sender: AccountId,
    /// The only account that may accept it.
    pub receiver: AccountId,
    pub amount: Amount,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    Accept {
        /// Must match the offer's receiver.
        receiver: AccountId,
    },
    /// Returns the money to the sender.
    Return,
    /// Reminds its receiver. Test build only; keep it last.
    #[cfg(next_level)]
    Remind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum State {
    Unpaid,
    /// Paid, and waiting for the receiver.
    Open,
    Accepted,
    /// Refunded to the sender, or never paid.
    Returned,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Body {
    pub terms: Terms,
    pub state: State,
    /// The first millisecond of log time at which the offer is expired.
    pub expires_at: Time,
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

impl Body {
    /// Decodes the offer in an order.
    ///
    /// # Panics
    /// If the order is not an offer.
    #[must_use]
    pub fn of(order: &Order) -> Self {
        codec::get_hot(&order.body).expect("a stored offer body decodes")
    }

    fn step(&self) -> Step {
        Step::new(encode(self), self.expires_at)
    }
}

fn encode(content: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(64);
    codec::put_hot(content, &mut bytes);
    bytes
}

/// The account that an action pays within its own step.
fn receiver(action: &[u8]) -> Option<AccountId> {
    match codec::get_hot(action).ok()? {
        Action::Accept { receiver } => Some(receiver),
        Action::Return => None,
        #[cfg(next_level)]
        Action::Remind => None,
    }
}

pub(crate) struct Offers;

impl Product for Offers {
    fn decide(
        &self,
        order: &Order,
        trigger: Trigger<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        let now = present.now;
        match trigger {
            #[cfg(next_level)]
            Trigger::Paid { payer, amount, .. } if present.has(ledger::Feature::NextRelease) => {
                pay(Body::of(order), payer, amount, now).map(|step| reminder::schedule(step, now))
            }
            #[cfg(next_level)]
            Trigger::Due if now < Body::of(order).expires_at => Ok(reminder::send(Body::of(order))),
            Trigger::Made { terms, seed: _ } => make(order, terms, present),
            Trigger::Paid { payer, amount, .. } => {
                let body = Body::of(order);
                // An unpaid offer does not keep its receiver open.
                present.check_deliverable(body.terms.receiver, order.currency)?;
                pay(body, payer, amount, now)
            }
            Trigger::Asked(action) => {
                let action = codec::get_hot(action).map_err(|_| Rejection::InvalidCommand)?;
                ask(order, action, present)
            }
            Trigger::Told(_)
            | Trigger::Received { .. }
            | Trigger::Undelivered { .. }
            | Trigger::Refused(_)
            | Trigger::Spent { .. } => Err(Rejection::InvalidCommand),
            Trigger::Due => Ok(end(Body::of(order), order.balance)),
        }
    }

    fn level(&self, input: Input<'_>) -> u32 {
        feature::of_input::<Terms, Action>(input)
    }

    fn recipients(&self, input: Input<'_>, each: &mut dyn FnMut(AccountId)) {
        let recipient = match input {
            Input::Terms(terms) => codec::get_hot(terms).ok().map(|terms: Terms| terms.sender),
            Input::Action(action) => receiver(action),
        };
        recipient.into_iter().for_each(each);
    }

    /// The receiver's account stays open until the offer is answered.
    fn links(&self, order: &Order) -> Links {
        let Body { terms, state, .. } = Body::of(order);
        Links { awaits: (state == State::Open).then_some(terms.receiver), ..Links::default() }
    }

    fn keeps_payer(&self) -> bool {
        true
    }
}

fn make(order: &Order, terms: &[u8], present: Present<'_>) -> Result<Step, Rejection> {
    let terms = codec::get_hot::<Terms>(terms).map_err(|_| Rejection::InvalidCommand)?;
    // Reserved ids and order ids are not accounts on any shard.
    if AccountKind::reserves(terms.receiver) || OrderId::of_payee(terms.receiver).is_some() {
        return Err(Rejection::AccountNotFound);
    }
    if terms.receiver == terms.sender {
        return Err(Rejection::SameAccount);
    }
    present.check_receiver(terms.receiver, order.tenant)?;
    present.check_deliverable(terms.receiver, order.currency)?;
    let event = EventKind::OfferCreated { amount: terms.amount }.to(terms.sender);
    let body = Body { terms, state: State::Unpaid, expires_at: present.now.plus_ms(PAY_MS) };
    Ok(body.step().report(event))
}

/// Accepts the sender's one payment of the exact amount.
fn pay(body: Body, payer: AccountId, amount: Amount, now: Time) -> Result<Step, Rejection> {
    let Terms { sender, receiver, amount: offered } = body.terms;
    let is_waiting = body.state == State::Unpaid && now < body.expires_at;
    if !is_waiting || payer != sender || amount != offered {
        return Err(Rejection::OrderNotPayable);
    }
    let step = Body { state: State::Open, expires_at: now.plus_ms(OPEN_MS), ..body }.step();
    Ok(step.report(EventKind::OfferPaid { payer, amount }.to(receiver)))
}

/// Repeating an action that has already taken effect succeeds, and changes nothing.
fn ask(order: &Order, action: Action, present: Present<'_>) -> Result<Step, Rejection> {
    let (body, now) = (Body::of(order), present.now);
    let Terms { sender, receiver, amount } = body.terms;
    if matches!(action, Action::Accept { receiver: who } if who != receiver) {
        return Err(Rejection::OfferForAnother);
    }
    match (body.state, action) {
        #[cfg(next_level)]
        (_, Action::Remind) => reminder::ask(body, now),
        (State::Unpaid, Action::Accept { .. } | Action::Return) => Err(Rejection::OrderNotFound),
        (State::Accepted, Action::Accept { .. }) | (State::Returned, Action::Return) => {
            Ok(Step::unchanged(order))
        }
        (State::Accepted, Action::Return) | (State::Returned, Action::Accept { .. }) => {
            Err(Rejection::OfferEnded)
        }
        (State::Open, Action::Accept { .. } | Action::Return) if body.expires_at <= now => {
            Err(Rejection::OfferEnded)
        }
        (State::Open, Action::Accept { .. }) => {
            // An offer from before the feature was never checked.
            present.check_deliverable(receiver, order.currency)?;
            let body = Body { state: State::Accepted, ..body };
            let paid_at = Time(body.expires_at.0.saturating_sub(OPEN_MS));
            let payout = Movement::pay([Payout { receiver, amount }]).agreed_at(paid_at);
            let accepted = EventKind::OfferAccepted { amount }.to_both(receiver, sender);
            Ok(body.step().post(payout).report(accepted).end())
        }
        // The offer becomes due at once, and its timer refunds the money.
        (State::Open, Action::Return) => {
            Ok(Body { state: State::Returned, expires_at: now, ..body }.step())
        }
    }
}

/// Ends an offer that was not accepted, and refunds any balance.
fn end(body: Body, balance: u64) -> Step {
    let Terms { sender, receiver, amount } = body.terms;
    let rest = Amount::from_minor(balance).ok();
    let pays = rest.map(|amount| Payout { receiver: sender, amount });
    let event = match body.state {
        State::Open => EventKind::OfferExpired { amount }.to_both(receiver, sender),
        State::Returned => EventKind::OfferReturned { amount }.to_both(receiver, sender),
        // The receiver was never notified of an unpaid offer.
        State::Unpaid => EventKind::OfferClosed { amount }.to(sender),
        State::Accepted => None,
    };
    let body = Body { state: State::Returned, ..body };
    body.step().post(Movement::refund(pays)).report(event).end()
}
