//! Activities that have begun but not yet changed the debt.
//!
//! | Activity | Waits for | Meanwhile |
//! | --- | --- | --- |
//! | A purchase on another shard | That shard | A hold reserves the limit |
//! | A draw to a card | The bank | A hold reserves the limit |
//! | A repayment from a card | The bank | The line's date stands still |
//! | A later purchase, draw or repayment | The line's date | Its money has moved, through credit clearing |
//!
//! A hold has no expiry of its own, because the money may have been paid. It ends with its payment:
//! the shard always answers, and the bank's order fails once the bank can no longer pay.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, AccountKind, Amount, Effect, Feature, OrderId, Plant, Posted, Present, Rejection,
    Time,
};

use super::Activity;
use super::action::{funds, lending};
use super::body::encode;
use super::draft::Draft;
use super::journal::{CLEARING, Route, WALLET};
use crate::customer::credit::Approved;
use crate::event::credit::{ActivityId, ActivityKind, ActivityState};
use crate::event::repayment::Kind;
use crate::loan::line::{Allocation, Financed, HOLDS_MAX, Operation, Outcome, PlanRequest};
use crate::message::credit::Collected;
use crate::repayment;

/// Maximum pending activities of a line. Each can have a hold.
pub const PENDING_MAX: usize = HOLDS_MAX;

/// How long a line's date waits for a card repayment: a day, the longest that a bank may take.
pub const BANK_WAIT_MS: u64 = repayment::WINDOW_MS_MAX as u64;

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Pending {
    pub(super) activity: Activity,
    /// What it does to the line once it is confirmed.
    pub(super) operation: Operation,
    pub(super) is_confirmed: bool,
    pub(super) hold: Option<u128>,
    /// The order that requested a collection, and the payee that it named.
    pub(super) collector: Option<(OrderId, AccountId)>,
    approved: Approved,
    since: Time,
    /// The first refund that overtook this purchase, and the sum of all that did.
    early_refunds: Option<(ActivityId, u64)>,
}

impl Pending {
    pub(super) const fn new(
        activity: Activity,
        operation: Operation,
        approved: Approved,
        since: Time,
    ) -> Self {
        let (is_confirmed, hold, collector, early_refunds) = (false, None, None, None);
        Self { activity, operation, is_confirmed, hold, collector, approved, since, early_refunds }
    }

    /// Whether the activity uses a card, but has no bank order yet.
    pub(super) const fn is_unsent(&self) -> bool {
        self.approved.card.is_some()
    }

    /// Notes that the lost cluster has created its bank order.
    pub(super) fn mark_sent(&mut self, bank: Option<(u16, OrderId)>) -> Result<(), Rejection> {
        self.approved.card.take().ok_or(Rejection::OrderExists)?;
        self.activity.bank = bank;
        Ok(())
    }

    /// What it pays of the oldest bill first, if it is a repayment from a card.
    fn repaid_by_card(&self) -> Option<u64> {
        let Activity { kind, card, amount, .. } = self.activity;
        let amount = if let Operation::Repay(_, part, allocation) = self.operation {
            (allocation == Allocation::OldestFirst).then_some(part)?
        } else {
            amount
        };
        (kind == ActivityKind::Repayment && card.is_some()).then_some(amount)
    }

    pub(super) const fn waits_until(&self) -> Time {
        self.since.plus_ms(BANK_WAIT_MS)
    }

    /// Whether the line must not advance past this activity's date.
    pub(super) fn stops_clock(&self, now: Time) -> bool {
        self.is_confirmed
            || (self.activity.kind == ActivityKind::Repayment && now < self.waits_until())
    }
}

impl Draft<'_> {
    pub(super) fn check_room(&self) -> Result<(), Rejection> {
        if self.body.pending.len() < PENDING_MAX { Ok(()) } else { Err(Rejection::TooManyPending) }
    }

    /// No bank is asked behind a shut gate, so that time does not count as its silence.
    pub(super) fn restart_bank_waits(&mut self) {
        if self.is_gate_shut() {
            let (now, lost) = (self.now, &self.body.lost);
            let is_open = |it: &&mut Pending| !it.is_confirmed && !lost.contains(&it.activity.id);
            self.body.pending.iter_mut().filter(is_open).for_each(|it| it.since = now);
        }
    }

    /// When the wait for an activity begins. An activity that is backdated to a waiting line's date
    /// joins the existing wait. Otherwise overlapping requests could hold the date back forever.
    pub(super) fn wait_start(&self, activity: &Activity) -> Time {
        let is_backdated = activity.date < self.today();
        let is_joined = |it: &&Pending| {
            is_backdated && it.activity.date == activity.date && it.stops_clock(self.now)
        };
        self.body.pending.iter().filter(is_joined).map(|it| it.since).max().unwrap_or(self.now)
    }

    /// Creates the bank order for the newest activity that lacks one. A step can create only one
    /// order.
    pub(super) fn call_bank(&mut self, present: Present<'_>) -> Result<(), Rejection> {
        let may_send = |it: &&mut Pending| {
            it.approved
                .card
                .as_ref()
                .is_some_and(|card| !present.directory.awaits_recovery(card.bank))
        };
        let Some(pending) = self.body.pending.iter_mut().rfind(may_send) else {
            return Ok(());
        };
        let (line, card) = (self.order.id, pending.approved.card.take());
        let posted = Posted { transfer: present.transfer(), at: self.now };
        let made = posted.made(AccountKind::Repayment, line.slot());
        pending.activity.bank = card.as_ref().map(|card| (card.bank, made));
        let (kind, from, to, payee) = if pending.activity.kind == ActivityKind::Draw {
            (Kind::Withdrawal, None, card, None)
        } else {
            (Kind::Payment, card, None, Some(line.payee()))
        };
        let (account, amount) = (self.body.account, Amount::from_minor(pending.activity.amount)?);
        let note = if present.has(Feature::CardRecovery) {
            pending.note()
        } else {
            encode(&pending.activity.id)
        };
        let counted = Some((line, note));
        let terms = repayment::Terms { kind, account, amount, fee: 0, from, to, payee, counted };
        self.effects.push(Effect::MakeUnpaid(AccountKind::Repayment.into(), terms.encode()));
        Ok(())
    }

    /// Records whether a pending activity's money has moved.
    pub(super) fn resolve(&mut self, id: ActivityId, has_moved: bool) -> Result<(), Rejection> {
        let place =
            self.body.pending.iter().position(|it| it.activity.id == id && !it.is_confirmed);
        let mut pending = self.body.pending.remove(place.ok_or(Rejection::InvalidCommand)?);
        self.end_use(&pending.approved, has_moved);
        if let Some((collector, payee)) = pending.collector {
            let answer = Collected { payee, is_paid: has_moved };
            self.effects.push(Effect::Send(collector, encode(&answer)));
        }
        if has_moved || (Plant::BillReturnedPurchase.is_on() && pending.activity.card.is_none()) {
            if pending.hold.is_some() && !self.body.lost.contains(&id) {
                pending.activity.date = self.today();
            }
            self.body.pending.push(Pending { is_confirmed: true, ..pending });
            self.book_confirmed();
            self.continue_autopay(&pending.activity, true);
            return Ok(());
        }
        self.body.lost.retain(|lost| *lost != id);
        if let Some(hold) = pending.hold {
            self.perform(Operation::Release(hold))?;
        }
        self.record(pending.activity, ActivityState::Failed);
        self.book_early_refunds(&pending);
        self.continue_autopay(&pending.activity, false);
        Ok(())
    }

    /// Notes that autopay has taken this much from the wallet in place of repayments whose banks are silent. They
    /// repay that much less if they arrive, so their money returns to the wallet.
    pub(super) fn replace_silent_repayments(&mut self, mut collected: u64) {
        if !self.body.line.has(Feature::ReplacedRepayments) {
            return;
        }
        let now = self.now;
        for pending in self.body.pending.iter_mut().filter(|it| !it.stops_clock(now)) {
            if let Operation::Repay(_, amount, _) = &mut pending.operation {
                let part = collected.min(*amount);
                (*amount, collected) =
                    (amount.saturating_sub(part), collected.saturating_sub(part));
            }
        }
    }

    /// Books the confirmed activities whose date the line has reached.
    pub(super) fn book_confirmed(&mut self) {
        while let Some(place) = self.next_to_book() {
            let pending = self.body.pending.remove(place);
            let Pending { activity, .. } = pending;
            let was_lost = self.body.lost.contains(&activity.id);
            let owed = self.body.line.receivables().total();
            self.body.lost.retain(|lost| *lost != activity.id);
            if !was_lost
                && Feature::LateConfirmations.is_on_at(self.level)
                && let Some(amount) = pending.repaid_by_card()
            {
                self.excuse_late_bank(activity.date, amount);
            }
            // On failure the money stays in credit clearing, where the audit shows it.
            let Ok(outcome) = self.outcome_of(&pending) else { continue };
            if activity.kind == ActivityKind::Repayment {
                let used = outcome.debited(funds(activity.card).source());
                self.journal.add(CLEARING, WALLET, activity.amount.saturating_sub(used));
            }
            let route = if activity.card.is_some() { Route::Direct } else { Route::Cleared };
            self.complete(activity, outcome, route);
            if was_lost && activity.kind == ActivityKind::Repayment {
                self.note_prepaid(activity.amount, owed);
            } else if activity.kind == ActivityKind::Purchase {
                self.effects.push(Effect::CountPayment(self.body.account));
            } else if activity.kind == ActivityKind::Draw && activity.card.is_some() {
                self.note_card_cash(activity.amount);
            }
            self.book_early_refunds(&pending);
        }
    }

    /// Lost activities come back in any order, so they wait until all are there.
    fn next_to_book(&self) -> Option<usize> {
        let (today, lost) = (self.body.line.today(), &self.body.lost);
        let must_wait = |it: &Pending| self.is_gate_shut() && lost.contains(&it.activity.id);
        let all = self.body.pending.iter().enumerate();
        let mut ready =
            all.filter(|(_, it)| it.is_confirmed && it.activity.date <= today && !must_wait(it));
        let next =
            if lost.is_empty() { ready.next() } else { ready.min_by_key(|(_, it)| it.since) };
        next.map(|(place, _)| place)
    }

    /// The money has already moved. So if a plan can no longer be started, settled or prepaid as
    /// agreed, this falls back to a plain purchase, draw or repayment.
    fn outcome_of(&self, pending: &Pending) -> Result<Outcome, Rejection> {
        let Activity { amount, card, .. } = pending.activity;
        if let Operation::Repay(funds, part, _) = pending.operation
            && card.is_some()
            && part < amount
            && self.body.line.has(Feature::ReplacedRepayments)
        {
            let repaid = match part {
                0 => self.body.line.repay_nothing(funds),
                _ => self.preview(pending.operation)?,
            };
            return Ok(repaid.with_excess(funds, amount.saturating_sub(part)));
        }
        let agreed = self.preview(pending.operation);
        if agreed.as_ref().is_ok_and(|outcome| outcome.debited(funds(card).source()) <= amount) {
            return agreed;
        }
        if let Operation::StartPlan(PlanRequest { financed, .. }) = pending.operation
            && let Financed::New(spending, ..) = financed
        {
            return self.preview(lending(spending, amount, None, pending.hold));
        }
        if pending.hold.is_some() {
            return agreed;
        }
        self.preview(Operation::Repay(funds(card), amount, Allocation::OldestFirst))
    }

    /// Takes a refund out of credit clearing. Its charge has checked that it stays within the purchase.
    pub(super) fn refund(&mut self, id: ActivityId, charge: AccountId, minor: u64) {
        let payee = Some(charge);
        let place = self.body.pending.iter().position(|it| self.refunder(&it.activity) == payee);
        if let Some(purchase) = place.and_then(|place| self.body.pending.get_mut(place)) {
            let (_, sum) = purchase.early_refunds.get_or_insert((id, 0));
            *sum = sum.saturating_add(minor);
            return;
        }
        let plan = self.body.plan_payees.iter().find(|(_, paid)| **paid == charge);
        let plan = plan.map(|(number, _)| *number);
        let outcome = if self.body.line.has(Feature::CreditServicing) {
            self.body.line.take_refund(charge.to_u128(), minor, plan)
        } else {
            self.preview(Operation::Refund(minor, plan))
        };
        if let Ok(outcome) = outcome {
            let activity = Activity::new(id, ActivityKind::Refund, self.today(), minor);
            self.complete(Activity { payee, plan, ..activity }, outcome, Route::Direct);
        }
    }

    fn book_early_refunds(&mut self, purchase: &Pending) {
        if let Some(((id, minor), charge)) =
            purchase.early_refunds.zip(self.refunder(&purchase.activity))
        {
            self.refund(id, charge, minor);
        }
    }
}
