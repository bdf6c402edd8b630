//! What a line does after a restore, so that its borrower neither pays twice nor is late for a payment that the bank took.
//!
//! While a gate is shut, the line runs no timer and collects nothing. Each lost bank payment gives it back a pending activity
//! with the original date. Once the gates are open, the line catches up as it does after a slow bank: it books each activity
//! on its date, in the order in which they began.

use ledger::{OrderId, Rejection, Time, codec};

use super::Activity;
use super::body::encode;
use super::draft::Draft;
use super::pending::Pending;
use crate::customer::credit::Approved;
use crate::event::credit::{ActivityId, ActivityKind};
use crate::loan::line::Operation;
use crate::message::recovery::ToPayment;
use crate::model::calendar::BusinessDate;
use crate::model::pause::look_after;

/// The pending activities that a line takes with its lost ones. It bounds the body; further payments are booked to the wallet.
const WITH_LOST_MAX: usize = 48;

/// How long clients have to repeat the purchases and draws that a lost repayment has paid for.
const PREPAID_MS: u64 = 7 * 24 * 60 * 60 * 1_000;

impl Pending {
    /// What its bank payment keeps. It begins with the activity's id, which is all that the result needs.
    pub(super) fn note(&self) -> Vec<u8> {
        encode(&(self.activity, self.operation, self.hold))
    }
}

impl Draft<'_> {
    pub(super) fn is_gate_shut(&self) -> bool {
        self.pause.is_some_and(|pause| pause.is_shut)
    }

    /// Takes back the activity of a lost bank payment, which then reports its result as usual.
    pub(super) fn recover(
        &mut self,
        payment: OrderId,
        note: &[u8],
        made_at: Time,
    ) -> Result<(), Rejection> {
        let (activity, operation, hold): (Activity, Operation, Option<u128>) =
            codec::get_hot(note).map_err(|_| Rejection::InvalidCommand)?;
        let body = &mut self.body;
        if let Some(known) = body.pending.iter_mut().find(|it| it.activity.id == activity.id) {
            known.mark_sent(activity.bank)?;
        } else if body.pending.len() < WITH_LOST_MAX {
            hold.into_iter().for_each(|hold| body.line.hold_lost(hold, activity.amount));
            let mut pending = Pending::new(activity, operation, Approved::default(), made_at);
            pending.hold = hold;
            body.pending.push(pending);
            body.lost.push(activity.id);
            if body.recovered_at.plus_ms(PREPAID_MS) <= self.now {
                body.prepaid = 0;
            }
            body.recovered_at = self.now;
        } else {
            return Err(Rejection::TooManyPending);
        }
        if let ActivityId::AutopayRetry(bill, number) = activity.id {
            body.autopay.note_retry(bill, number);
        }
        self.effects.push(ToPayment::Continue.to(payment));
        Ok(())
    }

    /// Notes what a lost repayment has not paid off. The debt was this much before it.
    pub(super) fn note_prepaid(&mut self, amount: u64, owed_before: u64) {
        let body = &mut self.body;
        let repaid = owed_before.saturating_sub(body.line.receivables().total());
        body.prepaid = body.prepaid.saturating_add(amount.saturating_sub(repaid));
    }

    /// The debt that has come back since, and that the wallet has a lost repayment for.
    pub(super) fn prepaid_debt(&self) -> u64 {
        let body = &self.body;
        let is_due = body.prepaid > 0
            && body.pending.is_empty()
            && self.now < body.recovered_at.plus_ms(PREPAID_MS)
            && !self.is_gate_shut();
        if is_due { body.prepaid.min(body.line.receivables().total()) } else { 0 }
    }

    fn lost_repayments(&self) -> impl Iterator<Item = &Pending> {
        let is_lost = |it: &&Pending| self.body.lost.contains(&it.activity.id);
        self.body
            .pending
            .iter()
            .filter(is_lost)
            .filter(|it| it.activity.kind == ActivityKind::Repayment)
    }

    /// Whether autopay must leave the card alone, because it has paid on a date that the line has yet to book.
    pub(super) fn has_lost_repayment(&self) -> bool {
        self.lost_repayments().next().is_some()
    }

    /// Whether autopay must collect nothing now.
    pub(super) fn is_autopay_paused(&self) -> bool {
        let is_next =
            |it: &Pending| it.stops_clock(self.now) && it.activity.date <= self.body.line.today();
        self.is_gate_shut() || self.lost_repayments().any(is_next)
    }

    /// The last date that the line may reach now. Behind a shut gate it passes only days on which nothing happens.
    pub(super) fn last_date(&self) -> BusinessDate {
        let Some(pause) = self.pause else { return self.today() };
        let has_work = self.body.line.next_timer().is_some_and(|timer| timer <= pause.date)
            || self.autopay_due().is_some();
        if pause.is_shut && has_work {
            self.body.line.today()
        } else {
            pause.date.min(self.today())
        }
    }

    /// The date on which a new repayment counts. The borrower may have been unable to pay since the restore.
    pub(super) fn repayment_date(&self) -> BusinessDate {
        let counted = |date: BusinessDate| date.max(self.body.line.today()).min(self.today());
        self.pause.map_or_else(|| self.today(), |pause| counted(pause.restored_on))
    }

    /// Moves a deadline to where the line can meet it.
    pub(super) fn after_pause(&self, deadline: Time) -> Time {
        let Some(pause) = self.pause else { return deadline };
        if pause.is_shut {
            return if self.body.lost.is_empty() {
                deadline.max(pause.until)
            } else {
                look_after(self.body.recovered_at, self.now)
            };
        }
        let has_work = self.prepaid_debt() > 0
            || self.next_try().is_some()
            || self.body.pending.iter().any(Pending::is_unsent);
        let is_held =
            pause.date < self.today() && pause.date <= self.body.line.today() && !has_work;
        if is_held { deadline.max(pause.until) } else { deadline }
    }
}
