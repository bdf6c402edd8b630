//! Collecting an order's total.
//!
//! An attempt tries the customer's sources one after another, each for the whole total. It moves on
//! only after a definite refusal, so it has no timeout: a bank that has not answered may still pay.
//! While an attempt is open, the total cannot change and no other attempt starts.
//!
//! After a restore, only the customer starts an attempt while [debts wait](DebtPause). In a cluster that was restored without gates,
//! only the wallet pays unasked for an order from before.

use ledger::{
    AccountId, AccountKind, Amount, Draw, Effect, Feature, Making, Plant, Purpose, Rejection, Time,
    TransferId,
};

use super::body::Stage;
use super::plan::Collection;
use super::terms::{Action, Terms};
use super::transition::{Ruling, Transition};
use crate::credit::order as credit;
use crate::event::service_order::{Change, PaidBy};
use crate::message::service_order::{Source, ToCustomer};
use crate::model::ids::charge_of;
use crate::model::pause::DebtPause;
use crate::model::rate::Rate;
use crate::model::restore::{held_until, may_have_run};
use crate::service::Outcome;
use crate::{merchant, score, tables};

impl Transition<'_> {
    /// Checks that the order is completed, and between attempts.
    pub(super) fn check_unpaid(&self) -> Ruling {
        if self.body.is_collecting() {
            return Err(Rejection::CollectionInProgress);
        }
        if self.body.stage == Stage::Unpaid { Ok(()) } else { Err(self.wrong_state()) }
    }

    /// Starts an attempt in the customer's funding order.
    pub(super) fn collect(&mut self) -> Ruling {
        if self.paused_until().is_some() {
            return Ok(());
        }
        self.open_attempt(Vec::new(), None)?;
        let now = self.present.now;
        let collection = self.collection()?;
        if now < collection.due_at {
            return Err(Rejection::CollectionNotDue { until: collection.due_at });
        }
        collection.plan_attempt(now);
        self.ask_customer(if self.collects_debt() {
            ToCustomer::DebtSources
        } else {
            ToCustomer::Sources
        })
    }

    /// When to look again, if a restore keeps the order from collecting.
    pub(super) fn paused_until(&self) -> Option<Time> {
        DebtPause::shut_until(self.present.directory, self.present.now)
    }

    /// Takes back an attempt that was open in the backup. It starts again when the gates are open.
    fn pause_attempt(&mut self) -> Ruling {
        let now = self.present.now;
        let collection = self.collection()?;
        collection.attempts = collection.attempts.saturating_sub(1);
        collection.next_attempt = collection.next_attempt.min(now.max(collection.due_at));
        self.body.stage = Stage::Unpaid;
        Ok(())
    }

    /// Starts an attempt with the one source that the customer has chosen.
    pub(super) fn pay_by_hand(&mut self, source: Source) -> Ruling {
        let request = self.answer_later();
        self.open_attempt(vec![source], Some(request))?;
        self.ask_for_consent(&Action::Pay(source))
    }

    fn open_attempt(&mut self, rest: Vec<Source>, request: Option<TransferId>) -> Ruling {
        if !(Plant::CollectTwice.is_on() && self.body.stage == Stage::Done) {
            self.check_unpaid()?;
        }
        self.body.stage = Stage::Collecting { asked: None, rest, request };
        let collection = self.collection()?;
        collection.attempts = collection.attempts.saturating_add(1);
        Ok(())
    }

    /// Tries the next source. If none is left, the attempt fails for the reason given.
    pub(super) fn ask_next_source(&mut self, why: Rejection) -> Ruling {
        if matches!(self.body.stage, Stage::Collecting { request: None, .. })
            && self.paused_until().is_some()
        {
            return self.pause_attempt();
        }
        let may_be_paid = self.body.confirmed.is_some_and(|(_, at)| may_have_run(at, self.present));
        let Stage::Collecting { asked, rest, request } = &mut self.body.stage else {
            return Err(Rejection::InvalidCommand);
        };
        if may_be_paid && request.is_none() {
            rest.retain(|source| *source == Source::Wallet);
        }
        *asked = (!rest.is_empty()).then(|| rest.remove(0));
        match *asked {
            Some(Source::Wallet) => self.ask_for_money(None),
            Some(Source::Card(card)) => self.ask_for_money(Some(card)),
            Some(Source::Credit) => self.ask_for_credit(),
            None => self.fail_attempt(why),
        }
    }

    fn ask_for_credit(&mut self) -> Ruling {
        let line = credit::line_id(self.order.tenant, self.customer()?, tables::PAY_LATER);
        let (payee, charge) = (self.order.id.payee(), charge_of(self.order.id).payee());
        let collect =
            credit::Message::Collect { payee, charge, amount: Amount::from_minor(self.amount())? };
        self.effects.push(Effect::Send(line, collect.encode()));
        Ok(())
    }

    pub(super) fn fail_attempt(&mut self, why: Rejection) -> Ruling {
        let (attempts, now) = (self.collection()?.attempts, self.present.now);
        if matches!(self.body.stage, Stage::Collecting { request: Some(_), .. }) {
            // A rejected call leaves no trace.
            self.answer(Err(why));
            self.collection()?.attempts = attempts.saturating_sub(1);
        } else {
            self.report(Change::CollectionFailed(attempts));
            let held_until = held_until(self.present);
            if attempts == 1 && held_until.is_none() {
                self.tell_service(Outcome::CollectionFailed);
            }
            let collection = self.collection()?;
            collection.plan_attempt(now);
            if let Some(until) = held_until {
                collection.next_attempt = collection.next_attempt.min(until);
            }
        }
        self.body.stage = Stage::Unpaid;
        self.climb_ladder()
    }

    /// The ladder waits for the first retry, because the customer's own safeguards can stop the
    /// attempt before it. A cleared order climbs no more.
    pub(super) fn ladder_start(&self) -> Time {
        if self.body.is_cleared {
            return Time(u64::MAX);
        }
        let waiting = self.body.collection.filter(|_| self.present.has(Feature::ReliableAutopay));
        let pause = DebtPause::of(self.present.directory, self.present.now);
        waiting
            .map_or(Time(0), Collection::first_retry)
            .max(pause.map_or(Time(0), |pause| pause.until))
            .max(held_until(self.present).unwrap_or_default())
    }

    /// Reports the ladder steps whose day has come. They wait while an attempt is open or due,
    /// because it may succeed.
    pub(super) fn climb_ladder(&mut self) -> Ruling {
        let now = self.present.now;
        if self.body.stage != Stage::Unpaid
            || self.collection()?.next_attempt <= now
            || now < self.ladder_start()
        {
            return Ok(());
        }
        while self.collection()?.climb(now) {
            let Collection { total, overdue_day, is_defaulted, .. } = *self.collection()?;
            if is_defaulted {
                self.report(Change::Defaulted);
                self.tell_score(score::Message::Defaulted { at: now, amount: total });
                self.tell_service(Outcome::Defaulted);
            } else {
                self.report(Change::Overdue(overdue_day));
            }
        }
        Ok(())
    }

    /// Accepts only the payment that the order has requested.
    pub(super) fn take_money(
        &mut self,
        payer: AccountId,
        amount: Amount,
        purpose: Purpose,
    ) -> Ruling {
        let is_exact = amount.minor() == self.amount() || Plant::ModifyInFlight.is_on();
        if payer != self.customer()? || !is_exact {
            return Err(Rejection::OrderNotPayable);
        }
        let lender =
            if let Purpose::Financed { lender, .. } = purpose { Some(lender) } else { None };
        if let (Stage::Confirming { awaits_deposit: true, .. }, None) = (&self.body.stage, lender) {
            return self.start_service(true);
        }
        let Stage::Collecting { asked: Some(source), request, .. } = self.body.stage else {
            return Err(Rejection::OrderNotPayable);
        };
        if lender.is_some() != (source == Source::Credit) {
            return Err(Rejection::OrderNotPayable);
        }
        self.body.paid_by = Some(PaidBy::Source(source));
        self.body.stage = Stage::Collected { lender, request };
        Ok(())
    }

    /// Creates the charge, and pays it in the customer's name.
    pub(super) fn hand_over(&mut self) -> Ruling {
        let Terms { merchant, fee, ref out_order_no, .. } = self.body.terms;
        let (id, amount) = (self.order.id, Amount::from_minor(self.order.balance)?);
        let terms = merchant::Terms { merchant, amount, fee, share_cap: Rate::ZERO };
        self.effects.push(Effect::Make(Making {
            kind: AccountKind::Charge.into(),
            terms: terms.encode_numbered(out_order_no),
            paid: Some(Draw { payer: id.payee(), amount }),
        }));
        self.answer(Ok(()));
        self.end_paid(self.body.paid_by.ok_or(Rejection::InvalidCommand)?)
    }

    /// An order covered by its deposit involved no credit, so it earns no points.
    pub(super) fn end_paid(&mut self, by: PaidBy) -> Ruling {
        if self.collection()?.overdue_day == 0 && by != PaidBy::Deposit {
            self.tell_score(score::Message::OnTime { at: self.present.now });
        }
        self.body.paid_by = Some(by);
        self.end(Stage::Done, Change::Paid(by));
        Ok(())
    }
}
