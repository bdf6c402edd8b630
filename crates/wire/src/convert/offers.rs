//! Offers: converts API requests to ledger commands, and stored offers to API responses.

use ledger::{Command, Order, TenantId, Time};
use products::customer::{Payment, Way};
use products::offer::{Action, Body, State, Terms};

use super::answers::{Made, timestamp};
use super::context::TenantContext;
use super::derive::derived_offer;
use super::envelopes::money;
use super::fields::Fields;
use super::names::{OfferId, account_name, key, offer_name};
use super::new_order::NewOrder;
use super::payments::pays;
use super::refusal::Refusal;
use super::requests::{Intent, ToIntent, intent};
use crate::proto::v1;

pub fn new_offer<'a>(
    asked: &v1::CreateOfferRequest,
    context: impl Into<TenantContext<'a>>,
) -> Result<NewOrder, Refusal> {
    let context = context.into();
    let tenant = context.tenant;
    let key = key(&asked.idempotency_key)?;
    let mut fields = Fields::of(context);
    let sender = fields.account("sender_account", &asked.sender_account);
    let receiver = fields.account("receiver_account", &asked.receiver_account);
    let money = fields.money(asked.amount.as_ref());
    let ((sender, receiver), (amount, currency)) = fields.done(sender.zip(receiver).zip(money))?;

    let order = derived_offer(tenant, key, sender, receiver);
    let terms = Terms { sender, receiver, amount }.encode();
    // An offer needs no random seed.
    let make = intent(key, tenant, Command::Make { order, currency, terms, seed: [0; 32] });
    let (debit, credit) = (sender, order.payee());
    let pay = if asked.is_within_limits {
        let (payee, way, is_confirmed, from, until) = (credit, Way::Online, false, None, None);
        let payment = Payment { payee, amount, currency, way, is_confirmed, from, until };
        pays(key, tenant, sender, payment)
    } else {
        intent(key, tenant, Command::Transfer { debit, credit, amount, currency })
    };
    let make = Some(make);
    Ok(NewOrder { make, pay: Intent { made: Some(Made::Offer(order.into())), ..pay } })
}

impl ToIntent for v1::AcceptOfferRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context = context.into();
        let tenant = context.tenant;
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        let offer = fields.offer("name", &self.name);
        let receiver = fields.account("receiver_account", &self.receiver_account);
        let (offer, receiver) = fields.done(offer.zip(receiver))?;
        let action = Action::Accept { receiver }.encode();
        Ok(intent(key, tenant, Command::Act { order: offer.order(), action }))
    }
}

impl ToIntent for v1::ReturnOfferRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context = context.into();
        let tenant = context.tenant;
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        let offer = fields.offer("name", &self.name);
        let order = fields.done(offer)?.order();
        Ok(intent(key, tenant, Command::Act { order, action: Action::Return.encode() }))
    }
}

pub fn offer_id(field: &'static str, name: &str) -> Result<OfferId, Refusal> {
    let mut fields = Fields::of(TenantId(0));
    let id = fields.offer(field, name);
    fields.done(id)
}

#[must_use]
pub fn offer(order: &Order, now: Time, position: v1::Position) -> v1::Offer {
    let Body { terms, state, expires_at } = Body::of(order);
    let Terms { sender, receiver, amount } = terms;
    let state = match state {
        State::Accepted => v1::OfferState::Accepted,
        State::Returned => v1::OfferState::Returned,
        // It expires at its deadline, even if the timer is late.
        State::Unpaid | State::Open if expires_at <= now => v1::OfferState::Returned,
        State::Unpaid => v1::OfferState::Unpaid,
        State::Open => v1::OfferState::Open,
    };
    v1::Offer {
        name: offer_name(order.id.into()),
        sender_account: account_name(sender),
        receiver_account: account_name(receiver),
        amount: Some(money(order.currency, amount.minor())),
        state: state.into(),
        expire_time: Some(timestamp(expires_at)),
        position: Some(position),
    }
}
