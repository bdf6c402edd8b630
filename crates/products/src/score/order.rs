//! The score record as an order of the ledger.

use ledger::lists::{ListKind, ListState, Listing};
use ledger::{
    AccountId, AuditAction, Currency, Feature, Input, Links, Order, OrderId, Present, Privileged,
    Product, Rejection, Step, TenantId, Trigger,
};

use super::action::Action;
use super::body::Body;
use super::incident::Incident;
use super::opening::Terms;
use super::update::Update;
use crate::customer::person;
use crate::message::score::Message;

/// The list of the scores that have had an appeal since feature level 3, by wallet.
pub const APPEALED: ListKind = ListKind(130);
pub const APPEAL_OPEN: ListState = ListState::Live(1);
const APPEALS_DECIDED: ListState = ListState::Live(2);

pub(crate) struct Scores;

impl Product for Scores {
    fn decide(
        &self,
        order: &Order,
        trigger: Trigger<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        const INVALID: Rejection = Rejection::InvalidCommand;
        let resume = || {
            Body::read(&order.body).map(|body| Update::resume(order, body, present)).ok_or(INVALID)
        };
        let update = match trigger {
            Trigger::Made { terms, .. } => {
                let mut terms = Terms::read(terms).ok_or(INVALID)?;
                let attested = terms.check(order, present)?;
                terms.inherit_inputs(order.tenant, present);
                Update::open(order, terms, attested, present)
            }
            Trigger::Asked(action) => {
                let mut update = resume()?;
                update.act(Action::read(action).filter(Action::is_valid).ok_or(INVALID)?)?;
                update
            }
            Trigger::Received { from, message } => {
                let mut update = resume()?;
                update.receive(from, Message::read(message).ok_or(INVALID)?);
                update
            }
            Trigger::Due => resume()?,
            // The customer has no credit line, or the requesting order has ended.
            Trigger::Undelivered { .. } => return Ok(Step::unchanged(order)),
            Trigger::Paid { .. } => return Err(Rejection::OrderNotPayable),
            Trigger::Told(_) | Trigger::Refused(_) | Trigger::Spent { .. } => return Err(INVALID),
        };
        Ok(update.finish())
    }

    fn has_text(&self, input: Input<'_>) -> bool {
        let Input::Action(action) = input else { return true };
        matches!(Action::read(action), Some(Action::Appeal { .. }))
    }

    fn person(&self, order: Option<&Order>, input: Input<'_>) -> Option<AccountId> {
        match input {
            Input::Terms(terms) => Some(Terms::read(terms)?.account),
            Input::Action(_) => Some(Body::read(&order?.body)?.account),
        }
    }

    fn level(&self, _: Input<'_>) -> u32 {
        Feature::PayScore.level()
    }

    fn consults(&self, tenant: TenantId, input: Input<'_>, present: Present<'_>) -> Vec<OrderId> {
        let Input::Terms(terms) = input else { return Vec::new() };
        Terms::read(terms).map(|it| it.other_scores(tenant, present)).unwrap_or_default()
    }

    fn links(&self, order: &Order) -> Links {
        let watched = Body::read(&order.body).filter(|body| body.is_watched);
        Links { group: watched.map(|body| person::group_of(body.account)), ..Links::default() }
    }

    fn listing(&self, order: &Order) -> Option<Listing> {
        let body = Body::read(&order.body).filter(|body| body.is_listed)?;
        let is_open = body.incidents.iter().any(Incident::is_contested);
        let state = if is_open { APPEAL_OPEN } else { APPEALS_DECIDED };
        Some(Listing { kind: APPEALED, state, accounts: [body.account; 2] })
    }

    fn may_sleep(&self, _: &Order) -> bool {
        true
    }

    fn made_again(
        &self,
        _: &Order,
        _: Currency,
        _: &[u8],
        _: Present<'_>,
    ) -> Result<(), Rejection> {
        Err(Rejection::ScoreExists)
    }

    fn privileged(&self, order: &Order, input: Input<'_>, _: bool) -> Option<Privileged> {
        let Input::Action(action) = input else { return None };
        let detail = match Action::read(action)? {
            Action::Blacklist { decision } => format!("score blacklisted by decision {decision}"),
            Action::Decide { incident, is_upheld, decision } => {
                let verdict = if is_upheld { "upheld" } else { "rejected" };
                format!("appeal against score incident {incident} {verdict} by decision {decision}")
            }
            Action::CountEarlier(_)
            | Action::SetInputs(_)
            | Action::Complain { .. }
            | Action::Appeal { .. }
            | Action::Review { .. } => return None,
        };
        Some(AuditAction::Freeze.on(Body::read(&order.body)?.account.to_string(), detail))
    }
}
