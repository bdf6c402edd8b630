//! A credit line's step while it is being built.
//!
//! A draft collects any number of the line's outcomes. They become one step, so either all their
//! entries, records and events are committed, or none.

use ledger::{
    Account, Amount, Effect, Feature, FinancedPayment, Order, Present, Rejection, Report, Step,
    Time,
};

use super::body::{BillResult, encode};
use super::journal::{Journal, Route};
use super::{Activity, Body, Dated, History};
use crate::customer::closed;
use crate::customer::credit::{Approved, Borrower, CreditUse};
use crate::event::EventKind;
use crate::event::credit::{ActivityId, ActivityKind, ActivityState, CreditEvent};
use crate::loan::line::{BillEnd, Event, Mark, Operation, Outcome, Record, Status};
use crate::model::calendar::BusinessDate;
use crate::model::ids::Wallet;
use crate::model::pause::{DebtPause, LastRestore};
use crate::score;

/// Maximum bill results kept until the borrower has a score. A new score looks back six months.
const UNSCORED_MAX: usize = 12;

pub(super) struct Draft<'a> {
    pub(super) order: &'a Order,
    pub(super) body: Body,
    pub(super) now: Time,
    /// The cluster's feature level. A line's own stops at 5.
    pub(super) level: u32,
    /// When the cluster was restored without gates, or long ago.
    pub(super) restored: Time,
    pub(super) pause: Option<DebtPause>,
    pub(super) journal: Journal,
    pub(super) payment: Option<FinancedPayment>,
    pub(super) effects: Vec<Effect>,
    /// What must fit under the tenant's lending cap.
    pub(super) new_lending: u64,
    /// What the wallet could pay when the step began.
    spendable: u64,
    /// `None` in a projection.
    pub(super) borrower: Option<Borrower<'a>>,
}

impl<'a> Draft<'a> {
    pub(super) fn new(order: &'a Order, body: Body, present: Present<'a>) -> Self {
        let can_repay =
            |it: &&Account| !it.freezes.against_collection(present.directory).stops_debit();
        let wallet = present.account(body.account).filter(can_repay);
        let borrower = Some(Borrower::new(order, body.account, present));
        let spendable = wallet.map_or(0, Account::available);
        let (now, level) = (present.now, present.level());
        let restore = LastRestore::of(present.directory, present.transfer().index, now);
        Self { borrower, ..Self::projection(order, body, now, spendable, level, restore) }
    }

    /// A draft for a reader. It is never committed, and assumes that the wallet's rules allow autopay.
    pub(super) fn projection(
        order: &'a Order,
        mut body: Body,
        now: Time,
        spendable: u64,
        level: u32,
        restore: LastRestore,
    ) -> Self {
        body.upgrade(level);
        let spares_cards = Feature::RestoredSchedules.is_on_at(level);
        let restored = if spares_cards { restore.by_clock } else { Time(0) };
        let (journal, effects) = (Journal::default(), Vec::new());
        Self {
            order,
            body,
            now,
            level,
            restored,
            pause: restore.pause,
            journal,
            payment: None,
            effects,
            new_lending: 0,
            spendable,
            borrower: None,
        }
    }

    pub(super) fn today(&self) -> BusinessDate {
        BusinessDate::at(self.now)
    }

    /// What the wallet can still pay.
    pub(super) fn spendable(&self) -> u64 {
        self.spendable.saturating_sub(self.journal.drawn())
    }

    /// Checks a use against the wallet's password, authorizations and limits, and reserves it there.
    pub(super) fn approve(&mut self, usage: CreditUse, minor: u64) -> Result<Approved, Rejection> {
        let amount = Amount::from_minor(minor)?;
        self.borrower
            .as_mut()
            .map_or_else(|| Ok(Approved::default()), |it| it.approve(usage, amount))
    }

    pub(super) fn end_use(&mut self, approved: &Approved, has_moved: bool) {
        if let Some(borrower) = &mut self.borrower {
            borrower.end(approved, has_moved);
        }
    }

    /// The outcome of an operation on the line's date. Nothing changes.
    pub(super) fn preview(&self, operation: Operation) -> Result<Outcome, Rejection> {
        Ok(self.body.line.apply(self.body.line.today(), operation)?)
    }

    pub(super) fn perform(&mut self, operation: Operation) -> Result<(), Rejection> {
        self.commit(self.preview(operation)?, Route::Direct);
        Ok(())
    }

    pub(super) fn commit(&mut self, outcome: Outcome, route: Route) {
        self.body.count_earned(&outcome);
        let Outcome { line, entries, events, records } = outcome;
        self.body.line = line;
        self.end_restored_debt();
        for entry in entries {
            self.journal.enter(entry, route);
        }
        for record in records {
            self.store(record);
        }
        for event in events {
            self.announce(event);
        }
    }

    /// Commits the outcome of an activity, and records the activity as done.
    pub(super) fn complete(&mut self, mut activity: Activity, mut outcome: Outcome, route: Route) {
        activity.date = outcome.line.today();
        self.body.used_on = Some(activity.date);
        self.body.has_paid |=
            matches!(activity.kind, ActivityKind::Repayment | ActivityKind::Refund);
        let refunder = self.refunder(&activity);
        if let Some(refunder) = refunder.filter(|_| activity.kind == ActivityKind::Purchase) {
            let keeps_total = Feature::BoundedMemories.is_on_at(self.level);
            outcome.line.note_purchase(refunder.to_u128(), activity.amount, keeps_total);
        }
        for record in &outcome.records {
            if let Record::Repaid(receipt) = *record {
                activity.receipt = Some(receipt);
            } else if let (Record::Schedule(plan, _), None) = (record, activity.plan) {
                activity.plan = Some(*plan);
                self.body.plan_payees.extend(refunder.map(|refunder| (*plan, refunder)));
            }
        }
        if self.body.line.has(Feature::ExactBounces)
            && activity.card.is_some()
            && activity.receipt.is_some()
        {
            self.keep_snapshots(activity.id, &outcome.line);
        }
        self.record(activity, ActivityState::Done);
        self.commit(outcome, route);
    }

    pub(super) fn record(&mut self, activity: Activity, state: ActivityState) {
        let Activity { id, kind, amount, plan, .. } = activity;
        for history in [History::Activities, History::Activity(id)] {
            self.effects.push(history.child(self.order.id, &Activity { state, ..activity }));
        }
        self.report(CreditEvent::Activity { id, kind, state, amount, plan });
        if let (ActivityId::Autopay(bill), ActivityState::Failed) = (id, state)
            && !self.body.line.has(Feature::ReliableAutopay)
        {
            self.report(CreditEvent::AutopayMissed { bill, missing: amount });
        }
    }

    pub(super) fn report(&mut self, event: CreditEvent) {
        let what = encode(&(EventKind::Credit(event), &self.body.product));
        self.effects.push(Effect::Report(Report { to: self.body.account, copy_to: None, what }));
    }

    fn store(&mut self, record: Record) {
        if let Record::Credit(Mark::WrittenOff(_) | Mark::SettledForLess(_) | Mark::Fraud(_)) =
            record
        {
            let line = &self.body.line;
            // After a fraud, the next application may be the thief's.
            let is_fraud = matches!(record, Record::Credit(Mark::Fraud(_)));
            self.body.personal.is_cut |=
                line.has(Feature::OnePerson) && (is_fraud || !line.has(Feature::CreditFacts));
        }
        let mut decision = String::new();
        let (history, event) = match record {
            Record::Bill(statement) => {
                self.body.has_paid = false;
                (History::Bills, Some(CreditEvent::Billed(statement)))
            }
            Record::BillEnded(bill, end) => {
                if self.body.has_paid && matches!(end, BillEnd::Paid | BillEnd::MinimumPaid) {
                    self.note_bill(0);
                }
                (History::Bills, Some(CreditEvent::BillEnded(bill, end)))
            }
            Record::Schedule(plan, _) => (History::Plan(plan), None),
            Record::PlanEnded(plan, end) => {
                self.body.plan_payees.remove(&plan);
                (History::Plan(plan), Some(CreditEvent::PlanEnded(plan, end)))
            }
            // The receipt is stored with its activity.
            Record::Repaid(_) => return,
            Record::Credit(Mark::Granted(grant)) => {
                decision.clone_from(&self.body.decision);
                let is_new = self.order.body.is_empty();
                let event = if is_new { CreditEvent::Opened } else { CreditEvent::LimitSet };
                (History::Marks, Some(event(grant.limit)))
            }
            Record::Credit(Mark::Accelerated(minor)) => {
                (History::Marks, Some(CreditEvent::Accelerated(minor)))
            }
            Record::Credit(Mark::WrittenOff(minor)) => {
                (History::Marks, Some(CreditEvent::WrittenOff(minor)))
            }
            Record::Credit(Mark::Amended(amendment)) => {
                return self.withdraw(amendment, "a case ended in the borrower's favour");
            }
            Record::Credit(_) => (History::Marks, None),
            Record::BillParts(bill, _) => (History::BillParts(bill), None),
            Record::Case(ref case) => {
                let about = case.kind.purchase().map(History::Dispute);
                self.effects.extend(about.map(|it| it.child(self.order.id, &case.kind)));
                (History::Cases, Some(CreditEvent::Case(case.kind, case.amount)))
            }
        };
        let dated = Dated { date: self.body.line.today(), record, decision };
        self.effects.push(history.child(self.order.id, &dated));
        event.into_iter().for_each(|event| self.report(event));
    }

    fn announce(&mut self, event: Event) {
        let open = |number| self.body.line.bills().find(|bill| bill.number == number);
        match event {
            Event::Status(status) => self.report(CreditEvent::Status(status)),
            Event::Reminder(bill, unpaid) => {
                let due = open(bill).map(|bill| bill.due).unwrap_or_default();
                self.report(CreditEvent::Reminder { bill, unpaid, due });
            }
            Event::Overdue(bill, day) => {
                // The debt behind a settlement has had its default.
                let settlement = self.body.line.settlement();
                if let Some(overdue) = open(bill).filter(|it| day == 1 && Some(*it) != settlement) {
                    self.note_bill(overdue.unpaid);
                }
                self.report(if self.body.line.has(Feature::FullArrears) {
                    CreditEvent::PastDue { bill, day, amount: self.body.line.arrears() }
                } else {
                    CreditEvent::Overdue { bill, day }
                });
            }
            Event::AutopayDue(bill, minor) => self.autopay(bill, minor),
            // The bill's record already announces the bill, and the fee was sent with its payment.
            Event::Billed(_) | Event::MerchantFee(_) => {}
        }
    }

    fn note_bill(&mut self, overdue: u64) {
        if self.body.unscored.len() >= UNSCORED_MAX {
            self.body.unscored.remove(0);
        }
        self.body.unscored.push(BillResult { date: self.body.line.today(), overdue });
    }

    /// Only a wallet with a score has a payment meter.
    fn tell_score(&mut self, present: Present<'_>) {
        if present.account(self.body.account).is_none_or(|wallet| wallet.payments.is_none()) {
            return;
        }
        let today = self.today();
        for BillResult { date, overdue } in self.body.unscored.drain(..) {
            let at = if date == today { self.now } else { date.start() };
            let message = match overdue {
                0 => score::Message::OnTime { at },
                amount => score::Message::Defaulted { at, amount },
            };
            let record = score::record_id(self.order.tenant, self.body.account);
            self.effects.push(Effect::Send(record, message.encode()));
        }
    }

    /// A refund to the line passes no wallet, so the payment meter does not see it.
    pub(super) fn uncount_purchase(&mut self, present: Present<'_>) {
        let (tenant, account) = (self.order.tenant, self.body.account);
        let has_score = present.account(account).is_some_and(|it| it.payments.is_some());
        if has_score && crate::feature::has_safeguards(tenant, present) {
            self.effects.push(Effect::Send(
                score::record_id(tenant, account),
                score::Message::Refunded.encode(),
            ));
        }
    }

    fn tell_closed_wallet(&mut self, present: Present<'_>) {
        let (tenant, account) = (self.order.tenant, self.body.account);
        if self.body.line.status() == Status::Closed
            && present.has(Feature::LastingOwners)
            && present.account(account).is_some_and(|it| it.closed)
        {
            self.effects.extend(closed::review(Wallet { tenant, account }, present));
        }
    }

    pub(super) fn into_step(mut self, present: Present<'_>) -> Result<Step, Rejection> {
        self.tell_score(present);
        self.review_autopay(present);
        self.call_bank(present)?;
        self.count_towards_cap(present);
        self.tell_closed_wallet(present);
        let due = self.deadline().map(|due| self.after_pause(due).max(self.now.plus_ms(1)));
        let mut step = Step::new(self.body.stored(), due);
        if !self.journal.is_empty() || self.payment.is_some() {
            step = step.post(self.journal.movement(self.body.account)?.financing(self.payment));
        }
        step.effects.extend(self.borrower.into_iter().flat_map(Borrower::into_effects));
        step.effects.append(&mut self.effects);
        Ok(step)
    }
}
