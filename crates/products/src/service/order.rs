//! A service as an order of the ledger.

use ledger::lists::{ListKind, ListState, Listing};
use ledger::{
    AuditAction, Currency, Effect, Feature, Input, Order, Present, Privileged, Product, Rejection,
    Step, SubKind, Time, Trigger,
};

use super::Stage;
use super::body::Body;
use super::lifecycle::Action;
use super::terms::{Terms, decode, encode, record_id};
use crate::event::service::ServiceEvent;

/// The list of services, by merchant.
pub const LIST: ListKind = ListKind(150);

#[must_use]
pub const fn list_state(stage: Stage) -> ListState {
    if stage.is_final() { ListState::Final(stage as u8) } else { ListState::Live(stage as u8) }
}

pub(crate) struct Services;

impl Product for Services {
    fn decide(
        &self,
        record: &Order,
        trigger: Trigger<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        if let Trigger::Made { terms, .. } = trigger {
            return make(record, decode(terms)?, present.now);
        }
        let mut body: Body = decode(&record.body)?;
        let effects = if let Trigger::Asked(action) = trigger {
            let event = body.perform(decode(action)?, present.level())?;
            vec![body.report(event)]
        } else if let Trigger::Received { from, message } = trigger {
            if from.product() == Some(SubKind::ServiceUser.into()) {
                body.take_notice(record.id, decode(message)?)
            } else {
                body.receive(record, from, decode(message)?, present)
            }
        } else if let Trigger::Undelivered { .. } = trigger {
            // The order has ended since its request.
            Vec::new()
        } else {
            return Err(Rejection::InvalidCommand);
        };
        Ok(Step { effects, ..Step::new(encode(&body), None) })
    }

    fn level(&self, _: Input<'_>) -> u32 {
        Feature::Onboarding.level()
    }

    fn listing(&self, record: &Order) -> Option<Listing> {
        let Body { stage, terms, .. } = Body::read(record)?;
        Some(Listing { kind: LIST, state: list_state(stage), accounts: [terms.merchant; 2] })
    }

    /// A service in use stays in memory, because every order needs its admission.
    fn may_sleep(&self, record: &Order) -> bool {
        Body::read(record).is_some_and(|body| !matches!(body.stage, Stage::Gray | Stage::Live))
    }

    fn made_again(
        &self,
        _: &Order,
        _: Currency,
        _: &[u8],
        _: Present<'_>,
    ) -> Result<(), Rejection> {
        Err(Rejection::ServiceExists)
    }

    fn privileged(&self, record: &Order, input: Input<'_>, _: bool) -> Option<Privileged> {
        let Input::Action(action) = input else { return None };
        let detail = decode::<Action>(action).ok()?.audit_detail()?;
        Some(AuditAction::Service.on(format!("svc_{:032x}", record.id.to_u128()), detail))
    }
}

fn make(record: &Order, terms: Terms, now: Time) -> Result<Step, Rejection> {
    if !terms.is_valid() || record.id != record_id(record.tenant, terms.merchant, &terms.code) {
        return Err(Rejection::InvalidCommand);
    }
    let body = Body::new(terms, now);
    Ok(Step::new(encode(&body), None)
        .with(Effect::RequireOwner(body.terms.merchant))
        .with(body.report(ServiceEvent::Entered(Stage::Applied))))
}
