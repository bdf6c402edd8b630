//! A service order's step while it is being built. The rules change a copy of the body and add
//! effects. A rejection drops both.

use ledger::{
    AccountId, Amount, Effect, Feature, Movement, Next, Order, Payout, Present, Rejection, Step,
    TransferId,
};

use super::body::{Body, Stage};
use super::plan::{Collection, HOUR_MS};
use super::terms::Action;
use crate::event::service_order::{Change, ServiceOrderEvent};
use crate::message::consent::RequestDigest;
use crate::message::service_order::{ToAuthorization, ToCustomer, encode};
use crate::model::card::CardId;
use crate::model::ids::{authorization_id, record_id};
use crate::{score, service};

/// How long a paid order stays dormant before it ends. It must outlive its charge, whose id would
/// be reused if the order number were forgotten.
const KEPT_MS: u64 = 400 * 24 * HOUR_MS;

pub(super) type Ruling = Result<(), Rejection>;

pub(super) struct Transition<'a> {
    pub(super) order: &'a Order,
    pub(super) present: Present<'a>,
    pub(super) body: Body,
    pub(super) effects: Vec<Effect>,
}

impl Transition<'_> {
    /// The step, with the deadline that follows from the stage.
    pub(super) fn into_step(mut self) -> Step {
        self.tell_overdue();
        let (ladder_start, paused_until) = (self.ladder_start(), self.paused_until());
        let Self { order, present, body, effects } = self;
        let now = present.now;
        let next = match body.stage {
            Stage::Created => Next::Wait(Some(body.expires_at())),
            Stage::Confirmed => Next::Wait(body.deposit_ends_at(present)),
            Stage::Confirming { .. } | Stage::Collecting { .. } => Next::Wait(None),
            Stage::Unpaid => {
                let deadline = body.collection.map(|it| it.deadline(ladder_start));
                Next::Wait(deadline.map(|due| paused_until.map_or(due, |until| due.max(until))))
            }
            Stage::Collected { .. } => Next::Wait(Some(now)),
            Stage::Done | Stage::Revoked(_) | Stage::Expired => {
                let until = body.charge(order.id).and(body.ended_at).map(|at| at.plus_ms(KEPT_MS));
                if until > Some(now) { Next::Wait(until) } else { Next::End }
            }
        };
        Step { body: Some(encode(&body)), next, effects }
    }

    /// Sent again at each step between attempts, which also covers orders that fell overdue below
    /// feature level 3.
    fn tell_overdue(&mut self) {
        let is_unpaid = self.body.stage == Stage::Unpaid;
        if self.present.has(Feature::OnePerson)
            && self.body.collection.is_some_and(|it| it.overdue_day > 0)
            && (is_unpaid || matches!(self.body.stage, Stage::Collected { .. }))
        {
            self.tell_authorization(&ToAuthorization::Overdue(is_unpaid && !self.body.is_cleared));
        }
    }

    /// The rejection of an action that the state forbids.
    pub(super) fn wrong_state(&self) -> Rejection {
        Rejection::ServiceOrderState { state: self.body.state(self.present.now) }
    }

    /// The customer who has confirmed, or is confirming.
    pub(super) fn customer(&self) -> Result<AccountId, Rejection> {
        if let Stage::Confirming { customer, .. } = self.body.stage {
            return Ok(customer);
        }
        self.body.customer().ok_or(Rejection::InvalidCommand)
    }

    pub(super) fn collection(&mut self) -> Result<&mut Collection, Rejection> {
        self.body.collection.as_mut().ok_or(Rejection::InvalidCommand)
    }

    /// The total, or the risk fund until there is one, in minor units.
    pub(super) fn amount(&self) -> u64 {
        self.body.collection.map_or(self.body.terms.risk_fund.minor(), |it| it.total)
    }

    pub(super) fn report(&mut self, change: Change) {
        let terms = &self.body.terms;
        let event = ServiceOrderEvent {
            change,
            service: terms.service,
            merchant: terms.merchant,
            customer: self.body.customer(),
            minor: Some(self.amount()),
        };
        self.effects.push(Effect::Report(event.report(&terms.out_order_no)));
    }

    /// Defers the caller's reply until [`Self::answer`].
    pub(super) fn answer_later(&mut self) -> TransferId {
        self.effects.push(Effect::AnswerLater);
        self.present.transfer()
    }

    /// Answers the call that waits, if one does.
    pub(super) fn answer(&mut self, outcome: Ruling) {
        let request = match &mut self.body.stage {
            Stage::Confirming { request, .. } => Some(*request),
            Stage::Collecting { request, .. } | Stage::Collected { request, .. } => request.take(),
            Stage::Created
            | Stage::Confirmed
            | Stage::Unpaid
            | Stage::Done
            | Stage::Revoked(_)
            | Stage::Expired => None,
        };
        self.effects.extend(request.map(|request| Effect::Answer(request, outcome)));
    }

    pub(super) fn ask_customer(&mut self, message: ToCustomer) -> Ruling {
        self.effects.push(message.to(record_id(self.order.tenant, self.customer()?)));
        Ok(())
    }

    pub(super) fn ask_for_consent(&mut self, action: &Action) -> Ruling {
        if !self.present.has(Feature::BoundConsent) {
            return self.ask_customer(ToCustomer::Consent);
        }
        let request = RequestDigest::new(self.order.id, &action.encode());
        if self.present.allows_unbound_consent(self.order.tenant) {
            return self.ask_customer(ToCustomer::ConsentOrCheck(request));
        }
        self.ask_customer(ToCustomer::ConsentTo(request))
    }

    /// Whether the open attempt is a retry that the customer did not request.
    pub(super) fn collects_debt(&self) -> bool {
        self.present.has(Feature::ReliableAutopay)
            && matches!(self.body.stage, Stage::Collecting { request: None, .. })
            && self.body.collection.is_some_and(|it| it.attempts > 1)
    }

    /// Requests the deposit or the total from a card or the wallet.
    pub(super) fn ask_for_money(&mut self, card: Option<CardId>) -> Ruling {
        self.body.payments = self.body.payments.wrapping_add(1);
        let amount = Amount::from_minor(self.amount())?;
        let (number, is_retry) =
            (self.body.payments, self.body.collection.is_some_and(|it| it.attempts > 1));
        let (merchant, Present { directory, now, .. }) = (self.body.terms.merchant, self.present);
        self.ask_customer(if self.collects_debt() {
            ToCustomer::Collect { amount, card, number }
        } else if is_retry && self.present.has(Feature::UnlimitedRepayments) {
            ToCustomer::PayDebt { amount, card, number }
        } else if directory.is_reported(self.order.tenant, merchant, now) {
            ToCustomer::PayReported { amount, card, number, merchant }
        } else {
            ToCustomer::Pay { amount, card, number }
        })
    }

    pub(super) fn tell_authorization(&mut self, message: &ToAuthorization) {
        let id = |customer| authorization_id(self.order.tenant, customer, self.body.terms.service);
        let effect = self.customer().map(|customer| message.to(id(customer)));
        self.effects.extend(effect);
    }

    pub(super) fn tell_score(&mut self, message: score::Message) {
        let id = self.customer().map(|customer| score::record_id(self.order.tenant, customer));
        self.effects.extend(id.map(|id| Effect::Send(id, message.encode())));
    }

    /// Feeds the service's breaker and monitor, which count confirmed orders only.
    pub(super) fn tell_service(&mut self, outcome: service::Outcome) {
        if let Some(customer) = self.body.customer() {
            let message = service::Message::Outcome { customer, amount: self.amount(), outcome };
            self.effects.push(Effect::Send(self.body.terms.service, message.encode()));
        }
    }

    /// Returns the deposit, except for `kept` minor units.
    pub(super) fn return_deposit(&mut self, kept: u64) {
        let amount = Amount::from_minor(self.order.balance.saturating_sub(kept)).ok();
        if let Some((receiver, amount)) = self.body.customer().zip(amount) {
            self.effects.push(Effect::Post(Movement::refund([Payout { receiver, amount }])));
        }
    }

    /// Enters a final stage. The wallet may close once the message arrives, which is after any
    /// returned deposit.
    pub(super) fn end(&mut self, stage: Stage, change: Change) {
        let leave = if self.body.is_counted && stage == Stage::Done {
            ToAuthorization::LeavePaid(self.amount())
        } else {
            ToAuthorization::Leave
        };
        self.tell_authorization(&leave);
        let outcome =
            if stage == Stage::Done { service::Outcome::Paid } else { service::Outcome::Cancelled };
        self.tell_service(outcome);
        (self.body.stage, self.body.ended_at) = (stage, Some(self.present.now));
        self.effects.extend(self.body.protect(self.order.id, self.present));
        self.report(change);
    }
}
