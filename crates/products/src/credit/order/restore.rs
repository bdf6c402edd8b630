//! What a line does in a cluster that was [restored without gates](crate::model::restore).
//!
//! The lost cluster may have debited autopay's card for the line's debt, and the bank would not recognise a new reference.
//! So the line is reviewed once: before its first request or message, or else when the day of the restore ends. If the
//! wallet has not paid all its debt by then, autopay loses its card. The borrower can set the card again, but it never pays
//! a bill that was due at the restore. Until the line is out of debt, the wallet pays first, because a lost debit is cleared to it.
//! That needs the bank's file, so a card that is set again also waits until the operator has had the file.

use super::Body;
use super::draft::Draft;
use crate::loan::line::Line;
use crate::model::restore::awaits_bank_file;

impl Body {
    fn has_debt(&self) -> bool {
        !(self.line.owed().is_empty() && self.pending.is_empty())
    }
}

impl Draft<'_> {
    /// The oldest open bill that was due at the restore, if autopay has a card.
    pub(super) fn bill_that_may_be_paid(&self) -> Option<u32> {
        self.body.autopay_card?;
        let mut bills = self.body.line.bills();
        bills.find(|it| it.unpaid > 0 && it.due.start() < self.restored).map(|it| it.number)
    }

    /// Whether the wallet may hold what the lost cluster took from the card, or may yet get it, also if a freeze keeps that from autopay.
    pub(super) fn may_hold_cleared_debit(&self) -> bool {
        self.body.has_restored_debt
            && (self.spendable() > 0
                || self.body.autopay.is_wallet_frozen()
                || awaits_bank_file(self.restored, self.now))
    }

    pub(super) fn review_restore(&mut self) {
        let body = &mut self.body;
        if body.line.today().start().max(body.opened_at).max(body.reviewed_at) < self.restored {
            body.reviewed_at = self.now;
            body.has_restored_debt = body.has_debt();
            if body.has_restored_debt && body.autopay_card.is_some() {
                self.drop_card();
            }
        }
    }

    pub(super) fn end_restored_debt(&mut self) {
        let body = &mut self.body;
        body.has_restored_debt = body.has_restored_debt && body.has_debt();
    }

    /// Runs before the line becomes `next`, in which nothing may mark a debt from before the restore.
    pub(super) fn spare_card(&mut self, next: &Line) {
        if next.today().start() >= self.restored {
            self.review_restore();
        }
        let is_gone = |bill| next.bills().all(|it| it.number != bill);
        if self.bill_that_may_be_paid().is_some_and(is_gone) {
            self.drop_card();
        }
    }
}
