//! The customer's side of service orders: consent, the funding order, and payment.
//!
//! Confirming an order or authorizing a service is like setting a schedule: it takes the password
//! once, and later debits need none. They count against the limits. A limit, a locked password or
//! the holder's own freeze stops only the first attempt to collect an order: after that, the total is a debt.

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount, Effect, Feature, Order, OrderId, Present, Rejection, Step};

use super::action::Action;
use super::body::Body;
use super::counters::Counted;
use super::money;
use super::payment::{self, Grounds, Limits, Payment, Way};
use super::wallet::Outgoing;
use crate::event::EventKind;
use crate::message::consent::RequestDigest;
use crate::message::service_order::{
    Bounds, Grant, Parties, Reply, Source, Ticket, ToAuthorization, ToCustomer,
};
use crate::model::ids::authorization_id;
use crate::model::pause::DebtPause;
use crate::model::trade_no::is_trade_no;
use crate::tables::Authorizations;

/// Maximum preferred sources. The other sources follow in the default order.
pub const PREFERRED_SOURCES_MAX: usize = 8;

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ServiceAction {
    /// Lets a service create orders without confirmation.
    Authorize {
        /// The service's record.
        service: OrderId,
        merchant: AccountId,
        /// The merchant's number for the authorization, or empty.
        code: String,
    },
    /// Puts these sources first in the funding order.
    Prefer(Vec<Source>),
    /// As [`Self::Authorize`], with a daily total or an expiry.
    AuthorizeWithin {
        /// The service's record.
        service: OrderId,
        merchant: AccountId,
        /// The merchant's number for the authorization, or empty.
        code: String,
        bounds: Bounds,
    },
}

impl Body {
    /// The preferred sources, then the wallet, then the customer's own cards. Credit is never implied, nor with `needs_holder` a
    /// card whose holder is not verified: it may be a relative's, which was bound only to be repaid.
    #[must_use]
    pub fn funding_order(&self, needs_holder: bool) -> Vec<Source> {
        let own = || self.cards.iter().filter(|card| !card.is_others).map(|card| card.id);
        let cards = own().filter(|card| !needs_holder || self.is_verified(*card));
        let mut implied: Vec<_> =
            std::iter::once(Source::Wallet).chain(cards.map(Source::Card)).collect();
        let mut sources = self.preferred_sources.clone();
        sources.retain(|source| match *source {
            Source::Card(card) => own().any(|own| own == card),
            Source::Wallet | Source::Credit => true,
        });
        implied.retain(|source| !sources.contains(source));
        sources.extend(implied);
        sources
    }
}

pub(super) fn ask(
    mut body: Body,
    action: ServiceAction,
    record: &Order,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let request = RequestDigest::new(record.id, &Action::Service(action.clone()).encode());
    body.use_consent(request, present)?;
    let customer = body.account;
    let bounds = if let ServiceAction::AuthorizeWithin { bounds, .. } = action {
        Some(bounds)
    } else {
        None
    };
    match action {
        ServiceAction::Authorize { service, merchant, code }
        | ServiceAction::AuthorizeWithin { service, merchant, code, .. } => {
            if !code.is_empty() && !is_trade_no(&code) {
                return Err(Rejection::InvalidCommand);
            }
            if merchant == customer {
                return Err(Rejection::SameAccount);
            }
            let (Present { directory, now, .. }, day_max) =
                (present, bounds.and_then(|it| it.day_max));
            let mut flag = Vec::new();
            if directory.is_reported(record.tenant, merchant, now) {
                let most =
                    Authorizations::at(directory, record.currency, now).standing_payment_max_minor;
                let amount = day_max.map_or_else(|| Amount::from_minor(most.max(1)), Ok)?;
                let outgoing = Outgoing::of_service(service, merchant, amount, present);
                flag = match body.screen_consent(
                    outgoing,
                    present.signed_by(customer),
                    record,
                    present,
                ) {
                    Ok(flag) => flag,
                    Err(stopped) => return Ok(stopped.into_step(record, record)),
                };
            }
            let parties = Parties { customer, service, merchant };
            let request = present.transfer();
            let grant = ToAuthorization::Grant(Grant { parties, code, request, bounds });
            let id = authorization_id(record.tenant, customer, service);
            Ok(body.step().with(grant.to(id)).with(Effect::AnswerLater).with_all(flag))
        }
        ServiceAction::Prefer(sources) => {
            let is_repeated = |source| sources.iter().filter(|other| *other == source).count() > 1;
            if sources.len() > PREFERRED_SOURCES_MAX || sources.iter().any(is_repeated) {
                return Err(Rejection::InvalidCommand);
            }
            for source in &sources {
                if let Source::Card(card) = source {
                    money::payers_card(&body, *card)?;
                }
            }
            body.preferred_sources = sources;
            Ok(body.step().report(EventKind::CustomerChanged.to(customer)))
        }
    }
}

pub(super) fn receive(
    from: OrderId,
    message: &[u8],
    record: &Order,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let (mut body, unchanged) = (Body::of(record), Step::unchanged(record));
    let message = ToCustomer::read(message)?;
    match message {
        ToCustomer::Consent => {
            body.use_consent_or_check(|given| given.is_for(from), present)?;
            Ok(body.step().with(Reply::Consented.to(from)))
        }
        ToCustomer::ConsentTo(request) => {
            body.use_bound_consent(request, present)?;
            Ok(body.step().with(Reply::Consented.to(from)))
        }
        ToCustomer::ConsentOrCheck(request) => {
            body.use_consent_or_check(|given| given == request, present)?;
            Ok(body.step().with(Reply::Consented.to(from)))
        }
        ToCustomer::Sources | ToCustomer::DebtSources => {
            if matches!(message, ToCustomer::Sources) {
                body.check_unlocked(present.now)?;
            }
            let mut sources = body.funding_order(present.has(Feature::VerifiedCollection));
            if body.prepaid.contains(&from) {
                sources.sort_by_key(|source| *source != Source::Wallet);
            }
            Ok(unchanged.with(Reply::Sources(sources).to(from)))
        }
        ToCustomer::Pay { amount, card, number }
        | ToCustomer::PayReported { amount, card, number, .. }
        | ToCustomer::PayDebt { amount, card, number }
        | ToCustomer::Collect { amount, card, number } => {
            let is_prepaid = body.use_prepaid(from, amount, present);
            let card = card.filter(|_| !is_prepaid);
            // The message may be from the backup, so that the lost cluster has had it too.
            let is_shut = || DebtPause::shut_until(present.directory, present.now).is_some();
            if card.is_some() && (body.spares_cards(amount, present) || is_shut()) {
                return Err(Rejection::PaymentDeclined);
            }
            let limits = if matches!(message, ToCustomer::Collect { .. }) {
                Limits::Collection
            } else {
                body.check_unlocked(present.now)?;
                let is_debt = is_prepaid || matches!(message, ToCustomer::PayDebt { .. });
                if is_debt { Limits::CountOnly } else { Limits::Enforce }
            };
            let payment = Payment {
                payee: from.payee(),
                amount,
                currency: record.currency,
                way: Way::Online,
                is_confirmed: false,
                from: card,
                until: None,
            };
            let merchant = if let ToCustomer::PayReported { merchant, .. } = message {
                Some(merchant)
            } else {
                None
            };
            let grounds = Grounds::ServiceOrder(Ticket { order: from, number }, merchant);
            let step = payment::pay(&mut body, payment, grounds, limits, record, present)?;
            Ok(step.with(card.map(|_| Reply::BankAsked.to(from))))
        }
        ToCustomer::Granted(request) => Ok(unchanged.with(Effect::Answer(request, Ok(())))),
    }
}

/// Answers a request whose grant the authorization rejected. An undelivered reply to a cancelled
/// order is ignored.
pub(super) fn not_granted(record: &Order, message: &[u8], why: Rejection) -> Step {
    let step = Step::unchanged(record);
    let Ok(ToAuthorization::Grant(Grant { request, .. })) = ToAuthorization::read(message) else {
        return step;
    };
    step.with(Effect::Answer(request, Err(why)))
}

/// Notifies a service order that its payment has failed, if the payment was for one.
pub(super) fn not_paid(counted: &Counted) -> Option<Effect> {
    let Ticket { order, number } = counted.origin.ticket()?;
    Some(Reply::NotPaid(number).to(order))
}
