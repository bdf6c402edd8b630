//! The charge's side of a [household bill](crate::household): its delivery, collection and reminders.

use bincode::{Decode, Encode};
use ledger::{Effect, FreezeScope, Order, Present, Rejection, Report, Step, Time, TransferId};

use super::body::{Body, State};
use super::terms::{Terms, encode};
use crate::event::EventKind;
use crate::message::household::{BillChange, BillMessage, BillTerms, HouseholdEvent, Missed};
use crate::model::calendar::BusinessDate;
use crate::model::ids::record_id;

/// How far ahead a bill may be due. An unpaid charge stays in memory.
const DUE_DAYS_MAX: u32 = 60;

const HOUR_MS: u64 = 60 * 60 * 1_000;

/// The pause after a mandate has failed. Money that arrives on the due date can still pay in time.
const RETRY_MS: u64 = 4 * HOUR_MS;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Bill {
    pub(super) terms: BillTerms,
    /// The biller's request, until the customer's record has answered. It cannot be paid meanwhile.
    pub(super) request: Option<TransferId>,
    /// The reminders up to this time have been sent, or were not needed.
    reminded_until: Time,
    /// The latest failure that the customer was told of.
    missed: Option<Missed>,
}

impl Body {
    /// Makes a new charge a bill. Its time to pay then starts at the end of its due date.
    #[cold]
    pub(super) fn set_bill(&mut self, terms: BillTerms, present: Present<'_>) {
        let (request, now) = (Some(present.transfer()), present.now);
        self.until = terms.due.plus_days(1).start().plus_ms(self.ttl_ms());
        self.ttl_ms = Some(self.until.0.saturating_sub(now.0));
        self.bill = Some(Box::new(Bill { terms, request, reminded_until: now, missed: None }));
    }

    #[must_use]
    pub fn bill(&self) -> Option<BillTerms> {
        self.bill.as_ref().map(|bill| bill.terms)
    }
}

impl Bill {
    /// Adds the delivery to the step that creates the charge.
    pub(super) fn issue(
        self,
        step: Step,
        body: &Body,
        order: &Order,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        let Terms { merchant: biller, amount, .. } = body.terms;
        if !present.directory.is_biller(order.tenant, biller) {
            return Err(Rejection::NotABiller);
        }
        let (terms, today) = (self.terms, BusinessDate::at(present.now));
        if !(today..=today.plus_days(DUE_DAYS_MAX)).contains(&terms.due) {
            return Err(Rejection::DueDateOutOfRange);
        }
        let issue = BillMessage::Issue { terms, biller, amount, currency: order.currency };
        Ok(step.with(self.send(issue, order)).with(Effect::AnswerLater))
    }

    /// Adds the bill's end to the step that pays or closes the charge.
    pub(super) fn end(self, step: Step, body: &Body, order: &Order) -> Step {
        let BillTerms { wallet, due, .. } = self.terms;
        let is_on_time =
            body.paid.is_some_and(|(payer, it)| payer == wallet && it.paid_on() <= due);
        let step = step.with(self.send(BillMessage::Ended { is_on_time }, order));
        match (self.request, body.paid) {
            (Some(request), _) => step.with(Effect::Answer(request, Err(Rejection::ChargeClosed))),
            (None, Some(_)) => step.report(self.report(BillChange::Paid, body)),
            (None, None) => step.report(self.report(BillChange::Closed, body)),
        }
    }

    /// Asks the record to pay. The retry is set now, because a payment that is returned sends no answer.
    pub(super) fn collect(mut self, body: Body, order: &Order, present: Present<'_>) -> Step {
        let biller = body.terms.merchant;
        let is_blocked = present.freeze(biller, order.tenant) == Some(FreezeScope::All)
            || !present.directory.is_biller(order.tenant, biller);
        let request = self.request.take();
        let issued = request.and_then(|_| self.report(BillChange::Issued, &body));
        self.wait(body, present.now, Some(RETRY_MS))
            .report(issued)
            .with(request.map(|request| Effect::Answer(request, Ok(()))))
            .with(self.send(BillMessage::Collect { is_blocked }, order))
    }

    fn refused(mut self, why: Rejection, body: Body, order: &Order, now: Time) -> Step {
        let why = if why == Rejection::OrderNotFound { Rejection::BillLinkNotFound } else { why };
        if let Some(request) = self.request {
            let closed = body.report(EventKind::ChargeClosed);
            return Step::END.report(closed).with(Effect::Answer(request, Err(why)));
        }
        if why == Rejection::BillLinkNotFound {
            return body.close(order, now);
        }
        // The customer is paying by card. The mandate is needed again only if the bank declines.
        if why == Rejection::PaymentInProgress {
            return self.wait(body, now, Some(RETRY_MS));
        }
        let missed = (why != Rejection::AuthorizationNeeded).then(|| Missed::from(why));
        let failure = missed.filter(|_| missed != self.missed).map(BillChange::AutopayMissed);
        let reminder = self.reminders().rfind(|(at, _)| self.reminded_until < *at && *at <= now);
        let [reminder, failure] =
            [reminder.map(|(_, change)| change), failure].map(|it| self.report(it?, &body));
        (self.missed, self.reminded_until) = (missed, now);
        self.wait(body, now, missed.map(|_| RETRY_MS)).report(reminder).report(failure)
    }

    /// At 09:00, three days before the due date and on the day after it.
    fn reminders(self) -> impl DoubleEndedIterator<Item = (Time, BillChange)> {
        let morning = self.terms.due.start().plus_ms(9 * HOUR_MS);
        let soon = (morning.minus_ms(3 * 24 * HOUR_MS), BillChange::DueSoon);
        [soon, (morning.plus_ms(24 * HOUR_MS), BillChange::Overdue)].into_iter()
    }

    fn wait(self, body: Body, now: Time, retry_ms: Option<u64>) -> Step {
        let timers = self.reminders().map(|(at, _)| at).chain(retry_ms.map(|ms| now.plus_ms(ms)));
        let next = timers.filter(|at| *at > now).fold(body.until, Time::min);
        Body { bill: Some(Box::new(self)), ..body }.step(next)
    }

    fn send(self, message: BillMessage, order: &Order) -> Effect {
        Effect::Send(record_id(order.tenant, self.terms.wallet), encode(&message))
    }

    fn report(self, change: BillChange, body: &Body) -> Option<Report> {
        let event = HouseholdEvent::Bill { change, amount: body.terms.amount, due: self.terms.due };
        EventKind::Household(event).to(self.terms.wallet)
    }
}

/// Handles a message from the customer's record, or its refusal of one.
pub(super) fn receive(
    order: &Order,
    refusal: Option<Rejection>,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let body = Body::of(order);
    let bill = *body.bill.as_deref().ok_or(Rejection::InvalidCommand)?;
    if body.state(order, present.now) != State::Unpaid {
        return Ok(Step::unchanged(order));
    }
    Ok(match refusal {
        Some(why) => bill.refused(why, body, order, present.now),
        None => bill.collect(body, order, present),
    })
}
