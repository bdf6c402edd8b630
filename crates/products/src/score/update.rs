//! One step of a score record: it catches up with the time, takes its input, and announces the result.

use std::ops::RangeInclusive;

use ledger::{Effect, Feature, Order, OrderId, Present, Rejection, Step, Time};

use super::action::Action;
use super::activity::{DailyCounts, score_day, window_start};
use super::body::Body;
use super::formula::{Evidence, SubScores};
use super::history::{Change, Reason, history};
use super::incident::{Appeal, Cause, INCIDENTS_MAX, Incident, OPEN_APPEALS_MAX};
use super::opening::Terms;
use super::sanctions::Sanctions;
use super::standing::Standing;
use crate::customer::Findings;
use crate::event::EventKind;
use crate::event::score::{ScoreEvent, Zone};
use crate::feature::has_safeguards;
use crate::message::score::{CreditMessage, Decision, Gate, Message, ReasonClass};
use crate::model::ids::line_id;
use crate::tables::{CASH_LOAN, PAY_LATER, ScoreTable};

/// A step of a score record while it is being built.
pub(super) struct Update<'a> {
    order: &'a Order,
    present: Present<'a>,
    table: ScoreTable,
    body: Body,
    /// The state of the person's other records. Empty below feature level 3.
    standing: Standing,
    has_safeguards: bool,
    /// The score before this step.
    previous: u16,
    effects: Vec<Effect>,
}

impl<'a> Update<'a> {
    fn new(order: &'a Order, body: Body, present: Present<'a>) -> Self {
        let table = ScoreTable::at(present.directory, present.now);
        let standing =
            present.has(Feature::OnePerson).then(|| Standing::of(order, body.account, present));
        let (standing, previous) = (standing.unwrap_or_default(), body.score);
        let has_safeguards = has_safeguards(order.tenant, present);
        Self {
            order,
            present,
            table,
            body,
            standing,
            has_safeguards,
            previous,
            effects: Vec::new(),
        }
    }

    pub(super) fn open(
        order: &'a Order,
        terms: Terms,
        effects: Vec<Effect>,
        present: Present<'a>,
    ) -> Self {
        let body = Body::new(terms, present.transfer(), present.now);
        let mut update = Self { effects, ..Self::new(order, body, present) };
        update.effects.push(Effect::Meter(update.body.account));
        update.report(ScoreEvent::Opened);
        update.rescore(Reason::Opened);
        update.previous = update.body.score;
        for product in [PAY_LATER, CASH_LOAN] {
            update.tell_credit(product, CreditMessage::Opened { since: window_start(present.now) });
        }
        update
    }

    /// First runs whatever was due, so that a late timer changes no decision.
    pub(super) fn resume(order: &'a Order, body: Body, present: Present<'a>) -> Self {
        let mut update = Self::new(order, body, present);
        update.read_meter();
        update.note_unpaid();
        if update.body.next_update() <= present.now {
            update.forget_old();
            update.rescore(Reason::Daily);
        }
        update.mark_overdue_appeals();
        update
    }

    /// The meter is read at every update, so new payments belong to the day of the previous update.
    fn read_meter(&mut self) {
        let body = &mut self.body;
        let reading = self.present.account(body.account).and_then(|account| account.payments);
        let Some(reading) = reading.map(ledger::MeterReading::count) else { return };
        let payments = reading.wrapping_sub(body.meter);
        if self.has_safeguards {
            body.payments.add_net(score_day(body.updated_at), payments.cast_signed());
            body.meter = reading;
        } else if payments.wrapping_neg() > u8::MAX.into() {
            // A meter that a returned payment has set back is not read until the next payment offsets that.
            body.payments.add(score_day(body.updated_at), payments.try_into().unwrap_or(u8::MAX));
            body.meter = reading;
        }
    }

    fn note_unpaid(&mut self) {
        let is_unpaid = |it: &&Incident| matches!(it.cause, Cause::Default { source, .. } if self.standing.is_unpaid(source));
        let unpaid = self.body.incidents.iter().filter(is_unpaid).map(|it| it.number);
        self.body.unpaid = unpaid.collect();
    }

    fn forget_old(&mut self) {
        let start = window_start(self.present.now);
        self.body.payments.forget_before(score_day(start));
        self.body.on_time.forget_before(score_day(start));
        let Body { incidents, unpaid, .. } = &mut self.body;
        incidents.retain(|it| it.at >= start || it.is_pinned() || unpaid.contains(&it.number));
    }

    fn mark_overdue_appeals(&mut self) {
        let (now, mut overdue) = (self.present.now, Vec::new());
        for Incident { number, appeal, .. } in &mut self.body.incidents {
            if let Some(appeal) = appeal
                && appeal.deadline().is_some_and(|deadline| deadline <= now)
            {
                appeal.is_overdue = true;
                overdue.push(*number);
            }
        }
        for incident in overdue {
            self.report(ScoreEvent::AppealOverdue(incident));
        }
    }

    pub(super) fn receive(&mut self, from: OrderId, message: Message) {
        let now = self.present.now;
        match message {
            Message::Gate(gate) => self.answer(from, gate),
            Message::OnTime { at } | Message::Defaulted { at, .. } if at < window_start(now) => {}
            // The sender's shard may be ahead in time.
            Message::OnTime { at } if self.has_safeguards => {
                self.body.on_time.add_net(score_day(at.min(now)), 1);
            }
            Message::OnTime { at } => self.body.on_time.add(score_day(at.min(now)), 1),
            Message::Defaulted { at, amount } => {
                self.add_incident(Cause::Default { source: from, amount }, at.min(now));
                self.body.sanctions = self.body.sanctions.longer(self.justified());
            }
            Message::Refunded => self.body.payments.add_net(score_day(now), -1),
            Message::Withdrawn { from: first, until } => self.withdraw(from, first..=until),
            Message::Lowered { amount } => self.lower(from, amount),
        }
    }

    fn lower(&mut self, debt: OrderId, owed: u64) {
        for Incident { cause, .. } in &mut self.body.incidents {
            if let Cause::Default { source, amount } = cause
                && *source == debt
            {
                *amount = owed.min(*amount);
            }
        }
        self.body.sanctions = self.body.sanctions.shorter(self.justified());
    }

    /// An incident that an appeal has struck out stays, as the record of that appeal.
    fn withdraw(&mut self, debt: OrderId, times: RangeInclusive<Time>) {
        let is_withdrawn = |it: &Incident| {
            matches!(it.cause, Cause::Default { source, .. } if source == debt)
                && it.stands()
                && times.contains(&it.at)
        };
        while let Some(place) = self.body.incidents.iter().position(is_withdrawn) {
            let incident = self.body.incidents.remove(place).number;
            self.report(ScoreEvent::Reversed(incident));
            self.rescore(if self.present.has(Feature::CreditFacts) {
                Reason::Withdrawn(incident)
            } else {
                Reason::AppealUpheld(incident)
            });
            self.body.sanctions = self.body.sanctions.shorter(self.justified());
        }
    }

    fn answer(&mut self, from: OrderId, gate: Gate) {
        let (now, place) = (self.present.now, self.present.transfer());
        let decision = Decision {
            id: place.index << u16::BITS | u64::from(place.position),
            refused: self.refusal(gate),
            valid_until: self.body.next_update(),
        };
        let decision = if self.is_closed() { Decision::not_opened(now) } else { decision };
        self.write_history(Reason::Checked(from, decision), self.body.score);
        self.effects.push(Effect::Send(from, decision.encode()));
    }

    /// Overdue debt blocks a benefit, unless its default is under appeal. The person's other scores
    /// contribute their sanctions, but not their values.
    fn refusal(&self, gate: Gate) -> Option<ReasonClass> {
        let elsewhere = self.incidents_elsewhere();
        let of = |body: &Body, gate| body.refusal(gate, elsewhere, &self.table, self.present.now);
        let mut others = self.standing.scores.iter();
        let has_debt = self.standing.debts().any(|debt| !self.body.contests(debt));
        let own = has_debt.then_some(ReasonClass::Suspended).or_else(|| of(&self.body, gate));
        own.or_else(|| others.find_map(|other| of(other, Gate { threshold: 0, ..gate })))
    }

    pub(super) fn act(&mut self, action: Action) -> Result<(), Rejection> {
        let now = self.present.now;
        if self.is_closed() {
            return Err(Rejection::AccountClosed);
        }
        match action {
            Action::CountEarlier(payments) => self.count_earlier(&payments),
            Action::SetInputs(inputs) => {
                self.body.inputs = inputs.over(&self.body.inputs);
                self.report(ScoreEvent::InputsSet);
            }
            Action::Complain { case } => {
                let cause = Cause::Complaint(case);
                if self.body.incidents.iter().all(|incident| incident.cause != cause) {
                    self.add_incident(cause, now);
                }
            }
            Action::Blacklist { .. } if self.body.is_blacklisted() => {
                return Err(Rejection::AlreadyBlacklisted);
            }
            Action::Blacklist { decision } if self.present.is_operator => {
                self.add_incident(Cause::OperatorBlacklist(decision), now);
            }
            Action::Blacklist { decision } => self.add_incident(Cause::Blacklist(decision), now),
            Action::Appeal { incident, statement } => {
                let statement = self.present.protect(&statement);
                self.change_appeal(incident, |it| it.submit(statement, now))?;
                let open = self.body.incidents.iter().filter(|it| it.is_contested());
                if open.count() > OPEN_APPEALS_MAX {
                    return Err(Rejection::TooManyAppeals);
                }
            }
            Action::Review { incident } => self.change_appeal(incident, Incident::review)?,
            Action::Decide { incident, is_upheld, decision } => {
                let is_operators = |it: &Incident| it.number == incident && it.is_operators();
                if !self.present.is_operator && self.body.incidents.iter().any(is_operators) {
                    return Err(Rejection::OperatorDecides);
                }
                self.change_appeal(incident, |it| it.decide(is_upheld, decision))?;
                if is_upheld {
                    self.report(ScoreEvent::Reversed(incident));
                    self.withdraw_marks(incident);
                    self.rescore(Reason::AppealUpheld(incident));
                    self.body.sanctions = self.body.sanctions.shorter(self.justified());
                }
            }
        }
        Ok(())
    }

    fn withdraw_marks(&mut self, incident: u32) {
        let found = self.body.incidents.iter().find(|it| it.number == incident);
        if let Some(&Incident { at, cause: Cause::Default { source, .. }, .. }) = found
            && (source.is_lender() || self.present.has(Feature::ClearedOrders))
            && self.present.has(Feature::AmendedMarks)
        {
            self.effects
                .push(Effect::Send(source, CreditMessage::Upheld { incident, at }.encode()));
        }
    }

    fn count_earlier(&mut self, payments: &DailyCounts) {
        if self.body.uncounted_before.take().is_some() {
            let days = score_day(window_start(self.present.now))..=score_day(self.body.opened_at);
            for (day, count) in payments.days().filter(|(day, _)| days.contains(day)) {
                if self.has_safeguards {
                    self.body.payments.add_net(day, count.into());
                } else {
                    self.body.payments.add(day, count);
                }
            }
            self.rescore(Reason::EarlierPayments);
        }
    }

    fn add_incident(&mut self, cause: Cause, at: Time) {
        let number = self.body.last_incident.saturating_add(1);
        self.body.last_incident = number;
        let (event, reason) = match cause {
            Cause::Default { amount, .. } => {
                (ScoreEvent::Defaulted(number, amount), Reason::Default(number))
            }
            Cause::Complaint(_) => (ScoreEvent::Complained(number), Reason::Complaint(number)),
            Cause::Blacklist(_) | Cause::OperatorBlacklist(_) => {
                (ScoreEvent::Blacklisted(number), Reason::Blacklist(number))
            }
        };
        let incidents = &mut self.body.incidents;
        if incidents.len() >= INCIDENTS_MAX {
            let unpinned = incidents.iter().filter(|it| !it.is_pinned());
            let lightest = unpinned.min_by_key(|it| (it.stands(), it.defaulted()));
            let lightest = lightest.map(|it| it.number);
            incidents.retain(|it| Some(it.number) != lightest);
        }
        incidents.push(Incident { number, at, cause, appeal: None });
        self.note_unpaid();
        self.report(event);
        self.rescore(reason);
    }

    fn change_appeal(
        &mut self,
        incident: u32,
        change: impl FnOnce(&mut Incident) -> Result<(), Rejection>,
    ) -> Result<(), Rejection> {
        let found = self.body.incidents.iter_mut().find(|it| it.number == incident);
        let found = found.ok_or(Rejection::IncidentNotFound { incident: incident.into() })?;
        change(found)?;
        if let Some(Appeal { state, answer_by, .. }) = found.appeal {
            self.report(ScoreEvent::Appeal { incident, state, answer_by });
        }
        Ok(())
    }

    /// The defaults and complaints of the person's other scores, unless they are under appeal.
    fn incidents_elsewhere(&self) -> Evidence {
        let others = self.standing.scores.iter().filter(|_| self.has_safeguards);
        others.fold(Evidence::default(), |sum, it| it.with_incidents(sum, |it| !it.is_contested()))
    }

    fn rescore(&mut self, reason: Reason) {
        let elsewhere = self.incidents_elsewhere();
        let Self { body, table, .. } = self;
        let before @ (previous, old_zone, _) = (body.score, body.zone, body.sub_scores);
        body.updated_at = self.present.now;
        body.evidence = body.gather_evidence(elsewhere, table);
        body.sub_scores = SubScores::of(body.evidence, &body.inputs, table);
        body.score = body.sub_scores.score(table);
        // Hysteresis must not keep a customer in a zone that a mistake led to.
        let from = if matches!(reason, Reason::AppealUpheld(_) | Reason::Withdrawn(_)) {
            Zone::Green
        } else {
            old_zone
        };
        body.zone = from.after(body.score, table);
        if body.incidents.iter().any(|it| body.is_unpaid(it)) {
            body.zone = body.zone.min(Zone::Yellow);
        }

        let after @ (score, zone, _) = (body.score, body.zone, body.sub_scores);
        let previous = if reason == Reason::Opened { score } else { previous };
        if reason != Reason::Daily || before != after {
            self.write_history(reason, previous);
        }
        if score != previous {
            self.report(ScoreEvent::Updated);
        }
        if zone != old_zone {
            self.report(ScoreEvent::ZoneChanged(zone));
        }
    }

    pub(super) fn finish(mut self) -> Step {
        self.announce_sanctions();
        self.lift_credit_limit();
        if self.present.has(Feature::OnePerson) {
            let body = &mut self.body;
            let is_sanctioned = body.sanctions != Sanctions::default() || body.is_blacklisted();
            let has_incidents = self.has_safeguards && body.incidents.iter().any(Incident::stands);
            body.is_watched = is_sanctioned || has_incidents || body.zone == Zone::Red;
            body.is_listed |= body.incidents.iter().any(Incident::is_contested);
        }
        // A closed wallet's sanctions and zone must still expire, because they follow the person.
        let can_improve = self.body.is_watched && !self.body.is_blacklisted();
        let due = (!self.is_closed() || can_improve).then(|| self.body.deadline());
        Step { effects: self.effects, ..Step::new(self.body.encode(), due) }
    }

    /// During an appeal, only relief is announced. The rest waits for the decision.
    fn announce_sanctions(&mut self) {
        let (now, body) = (self.present.now, &mut self.body);
        body.sanctions = body.sanctions.at(now);
        let old = body.announced;
        let new = if body.is_under_appeal() {
            body.sanctions.shorter(old).at(now)
        } else {
            body.sanctions
        };
        body.announced = new;
        if new.restricted_until != old.restricted_until {
            self.report(
                new.restricted_until.map_or(ScoreEvent::Unrestricted, ScoreEvent::Restricted),
            );
        }
        if new.frozen_until != old.frozen_until {
            self.report(new.frozen_until.map_or(ScoreEvent::Unfrozen, ScoreEvent::Frozen));
        }
    }

    fn lift_credit_limit(&mut self) {
        let Body { score, zone, sanctions, .. } = self.body;
        let is_clean = sanctions == Sanctions::default()
            && !self.body.is_blacklisted()
            && !self.standing.is_in_arrears()
            && self.standing.scores.is_empty();
        let reached = self.table.uplifts.iter().filter(|uplift| uplift.score <= score);
        if score > self.previous
            && zone == Zone::Green
            && is_clean
            && let Some(ppm) = reached.map(|uplift| uplift.ppm).max()
            && !(self.has_safeguards
                && Findings::of(self.order.tenant, self.body.account, self.present).is_held_back)
        {
            self.tell_credit(PAY_LATER, CreditMessage::Uplift { ppm });
        }
    }

    fn tell_credit(&mut self, product: &str, message: CreditMessage) {
        let line = line_id(self.order.tenant, self.body.account, product);
        self.effects.push(Effect::Send(line, message.encode()));
    }

    fn write_history(&mut self, reason: Reason, previous: u16) {
        let Body { score, zone, sub_scores, evidence, .. } = self.body;
        let snapshot = self.body.inputs.snapshot.clone();
        let change = Change { reason, previous, score, zone, sub_scores, evidence, snapshot };
        self.effects.push(Effect::Child(history(self.order.id), change.encode()));
    }

    fn report(&mut self, event: ScoreEvent) {
        self.effects.extend(EventKind::Score(event).to(self.body.account).map(Effect::Report));
    }

    fn justified(&self) -> Sanctions {
        Sanctions::justified(&self.body.incidents, &self.table)
    }

    fn is_closed(&self) -> bool {
        self.present.account(self.body.account).is_none_or(|account| account.closed)
    }
}
