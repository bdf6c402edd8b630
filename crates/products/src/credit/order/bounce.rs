//! Card repayments that the bank takes back.
//!
//! From level 3, each card repayment keeps the line as it was before and after, in two child
//! records. A repayment without them is undone by its receipt alone.

use ledger::{Amount, Effect, OrderId, Parent, Present, Rejection, codec};

use super::body::encode;
use super::draft::Draft;
use super::journal::Route;
use super::{Activity, Body, History};
use crate::event::credit::{ActivityId, ActivityState};
use crate::loan::line::{Bounced, Line, Operation};
use crate::model::ids::Wallet;

/// A child record holds 8 KiB. A line with every plan, bill and hold in use takes about half.
const SNAPSHOT_BYTES_MAX: usize = 8_000;

/// The parents of the line's snapshots from before and after a repayment.
pub(super) fn snapshots(line: OrderId, id: ActivityId) -> [Parent; 2] {
    let family = History::Activity(id).parent(line).family;
    [false, true].map(|is_after| Parent::named(family, &(line, id, is_after)))
}

impl Draft<'_> {
    /// Saves the snapshots that a bounce would need, just before a card repayment is committed.
    pub(super) fn keep_snapshots(&mut self, id: ActivityId, after: &Line) {
        let mut copy = self.body.clone();
        copy.pending.clear();
        copy.line = self.body.line.snapshot();
        let before = copy.stored();
        copy.line = after.snapshot();
        let values = [before, copy.stored()];
        if values.iter().all(|value| value.len() <= SNAPSHOT_BYTES_MAX) {
            let records = snapshots(self.order.id, id).into_iter().zip(values);
            self.effects.extend(records.map(|(parent, value)| Effect::Child(parent, value)));
        }
    }

    /// An overpayment is taken back from the wallet. If the wallet lacks the funds or is protected,
    /// the overpayment becomes debt.
    pub(super) fn bounce(&mut self, id: ActivityId, present: Present<'_>) -> Result<(), Rejection> {
        let found = present.newest(History::Activity(id).parent(self.order.id));
        let Some(activity @ Activity { receipt: Some(mut receipt), bank: Some((bank, _)), .. }) =
            found.and_then(Activity::read)
        else {
            return Err(Rejection::CardRepaymentNotFound);
        };
        if activity.state == ActivityState::Bounced {
            return Err(Rejection::AlreadyBounced);
        }
        let used = receipt.paid.total().saturating_add(receipt.recovered);
        let overpaid = activity.amount.saturating_sub(used);
        let is_protected = present.is_protected(self.body.account);
        receipt.excess = if is_protected { 0 } else { overpaid.min(self.spendable()) };
        let spent = overpaid.saturating_sub(receipt.excess);
        let read = |parent| codec::get_cold::<Body>(present.newest(parent)?).ok();
        let (line, [before, after]) = (&self.body.line, snapshots(self.order.id, id).map(read));
        let outcome = if before.as_ref().is_some_and(|it| line.has_had_fraud_since(&it.line)) {
            let (outcome, lacking) =
                line.bounce_after_fraud(receipt, activity.amount, self.spendable());
            // The money of a closed wallet is in its closure.
            let closure =
                Wallet { tenant: self.order.tenant, account: self.body.account }.closure();
            let is_there = present.open_order(closure).is_some_and(|it| it.balance > 0);
            let lacking = Amount::from_minor(lacking).ok().filter(|_| is_there);
            self.effects.extend(lacking.map(|it| Effect::Send(closure, encode(&it))));
            outcome
        } else if let (Some(before), Some(after)) = (before, after) {
            let bounced = Bounced { receipt, spent, before: &before.line, after: &after.line };
            let outcome = self.body.line.bounce(bounced)?;
            let is_open = |number: &u32| outcome.line.plans().any(|(open, _)| open == *number);
            let payees = before.plan_payees.into_iter().filter(|(number, _)| is_open(number));
            self.body.plan_payees.extend(payees);
            outcome
        } else {
            receipt.paid.principal = receipt.paid.principal.saturating_add(spent);
            self.preview(Operation::Bounce(receipt))?
        };
        self.record(Activity { date: self.body.line.today(), ..activity }, ActivityState::Bounced);
        self.commit(outcome, Route::Bank(bank));
        Ok(())
    }
}
