//! A customer's cards in a cluster that was [restored without gates](crate::model::restore).
//!
//! What fell due before the restore is missed. But the customer may also have moved a later repayment forward, or made it by
//! hand, in the cluster that was lost. Only the bank's file shows that. So repayments of fixed amounts wait until the operator
//! has had that file, and clearing a lost payout against a customer stops that customer's. Autopay of a whole bill asks the bank anyway.
//! The record remembers a lost payment that was cleared against it, so that a late retry does not use the card again.

use ledger::{Account, Amount, Present, Step, Time};

use super::autopay::{Autopay, End, Part};
use super::body::Body;
use crate::event::EventKind;
use crate::model::calendar::BusinessDate;
use crate::model::restore::{held_until, may_be_lost};

impl Autopay {
    pub(super) const fn is_fixed(&self) -> bool {
        matches!(self.schedule.part, Part::Fixed(_))
    }

    /// Whether a payout that the restore at `lost_at` has lost may have been this autopay's cycle. A card is repaid
    /// automatically once a month, and the lost cluster never reached a later month than that of the restore.
    pub(super) fn may_repeat(&self, began: Time, lost_at: Time) -> bool {
        lost_at > Time(0)
            && matches!(self.schedule.part, Part::Fixed(_) | Part::Minimum)
            && began < BusinessDate::at(lost_at).month().next().day(1).start()
    }
}

impl Body {
    /// Whether a payment that a recent restore has lost was cleared against this customer.
    pub(crate) fn has_lost_payment(&self, now: Time) -> bool {
        may_be_lost(self.payout_lost_at.max(self.debit_lost_at), now)
    }

    /// Whether a service order must not debit a card. The lost cluster may have had that order under the same number, or this very
    /// message. Once a lost debit is cleared to the wallet, the wallet pays if it can. If the customer has spent that money, the
    /// card pays as for any order: declining it would put a new order into default.
    pub(super) fn spares_cards(&self, amount: Amount, present: Present<'_>) -> bool {
        let can_pay = |wallet: &Account| wallet.available() >= amount.minor();
        held_until(present).is_some()
            || (may_be_lost(self.debit_lost_at, present.now)
                && present.account(self.account).is_some_and(can_pay))
    }

    /// The bank's file names no card, so the lost payout may stand for any plan entry, or for any card's autopay. That
    /// may also be one that the customer had set after the backup, and has yet to set again.
    pub(super) fn stop_for_lost_payout(mut self, present: Present<'_>) -> Step {
        let (mut reports, lost_at) = (self.miss_planned(), present.restored());
        self.payout_lost_at = lost_at;
        for autopay in self.autopays.clone().iter().filter(|it| it.may_repeat(it.next, lost_at)) {
            self.attempt(autopay);
            self.skip_cycle(autopay, present.now);
            reports.extend(EventKind::AutopayMissed { card: autopay.card }.to(self.account));
        }
        reports.into_iter().fold(self.step(), |step, report| step.report(Some(report)))
    }

    /// Ends a cycle as missed. Setting autopay again does not repay its month either.
    pub(super) fn skip_cycle(&mut self, autopay: &Autopay, now: Time) {
        if let Some(stored) = self.autopay(autopay.card) {
            *stored = autopay.ended(End::Missed, now);
        }
        self.repaid(autopay.card);
    }
}
