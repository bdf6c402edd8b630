//! Which orders a service admits, and what it learns from them.

use ledger::{AccountId, Effect, Order, OrderId, Present, Rejection, Time};

use super::Stage;
use super::body::Body;
use super::message::{Admission, Admit, Message, Outcome};
use super::terms::{Policy, encode};
use super::user::{Notice, Use};
use crate::event::service::{AbnormalOrder, Anomaly, ServiceEvent};
use crate::stored::Version2;

impl Body {
    /// The rules under which the service in `record` would admit an order. Nothing is counted.
    ///
    /// # Errors
    /// When the stage, the gray release, the breaker or the risk cap forbids the order.
    pub fn check(&self, record: &Order, order: &Admit, now: Time) -> Result<Policy, Rejection> {
        if order.merchant != self.terms.merchant {
            return Err(Rejection::ServiceNotFound);
        }
        if order.currency != record.currency {
            return Err(Rejection::CurrencyMismatch);
        }
        if !matches!(self.stage, Stage::Sandbox | Stage::Gray | Stage::Live) {
            return Err(Rejection::ServiceUnavailable { stage: self.stage });
        }
        if order.customer.is_some_and(|customer| !self.is_released_to(record.id, customer)) {
            return Err(Rejection::CustomerNotInRelease);
        }
        let (cap, requested) = (self.terms.policy.risk_cap.minor(), order.risk_fund.minor());
        if requested > cap {
            return Err(Rejection::RiskCapExceeded { cap, requested });
        }
        self.breaker.as_ref().map_or(Ok(()), |breaker| breaker.check(now))?;
        Ok(self.terms.policy)
    }

    fn is_released_to(&self, service: OrderId, customer: AccountId) -> bool {
        self.stage == Stage::Live
            || self.testers.contains(&customer)
            || (self.stage == Stage::Gray && self.gray.includes(service, customer))
    }

    /// Handles a message from a service order.
    pub(super) fn receive(
        &mut self,
        record: &Order,
        order: OrderId,
        message: Message,
        present: Present<'_>,
    ) -> Vec<Effect> {
        let (customer, amount, outcome) = match message {
            Message::Admit(asked) => return self.admit(record, order, &asked, present.now),
            Message::Outcome { customer, amount, outcome } => (customer, amount, outcome),
        };
        self.orders.add(outcome);
        let mut effects = Vec::new();
        if outcome == Outcome::Paid && self.stage == Stage::Gray {
            effects.push(Use::Paid.send(record.id, customer));
        }
        if let Some(anomaly) = Anomaly::of(outcome, amount, self.terms.policy.risk_cap) {
            effects
                .extend(self.flag(record.id, AbnormalOrder { order, customer, amount, anomaly }));
        }
        effects.extend(self.feed_breaker(outcome, present).map(|event| self.report(event)));
        effects
    }

    fn admit(&mut self, record: &Order, order: OrderId, asked: &Admit, now: Time) -> Vec<Effect> {
        let checked = self.check(record, asked, now);
        let admission = checked.map_or_else(Admission::Refused, Admission::Granted);
        let reply = Effect::Send(order, encode(&admission));
        let (Ok(_), Some(customer)) = (checked, asked.customer) else { return vec![reply] };
        self.orders.admitted = self.orders.admitted.saturating_add(1);
        if let Some(breaker) = &mut self.breaker {
            breaker.admit(now);
        }
        // The merchant chooses the testers, so they would bias the sample.
        let is_sampled = self.stage == Stage::Gray && !self.testers.contains(&customer);
        let used = Use::Ordered { order, customer, risk_fund: asked.risk_fund.minor(), is_sampled };
        vec![reply, used.send(record.id, customer)]
    }

    /// Handles a message from a user's record.
    pub(super) fn take_notice(&mut self, service: OrderId, notice: Notice) -> Vec<Effect> {
        match notice {
            Notice::NewUser => self.gray.users = self.gray.users.saturating_add(1),
            Notice::Conversion => self.gray.conversions = self.gray.conversions.saturating_add(1),
            Notice::Flag(finding) => return self.flag(service, finding).into(),
        }
        Vec::new()
    }

    fn flag(&mut self, service: OrderId, finding: AbnormalOrder) -> [Effect; 2] {
        self.orders.flagged = self.orders.flagged.saturating_add(1);
        let stored = Effect::Child(AbnormalOrder::parent(service), encode(&(Version2, finding)));
        [stored, self.report(ServiceEvent::OrderFlagged(finding))]
    }

    fn feed_breaker(&mut self, outcome: Outcome, present: Present<'_>) -> Option<ServiceEvent> {
        let breaker = self.breaker.as_mut().filter(|_| self.stage == Stage::Live)?;
        match outcome {
            Outcome::Paid => breaker.record(false, present),
            Outcome::CollectionFailed => breaker.record(true, present),
            Outcome::Defaulted | Outcome::Cancelled => None,
        }
    }
}
