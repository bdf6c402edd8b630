//! Expires holds. A command first expires those that it *touches*, so a late timer never changes a decision.

use crate::accounts::hold::{Hold, HoldState};
use crate::ledger::{Ledger, TIMERS_PER_BATCH_MAX};
use crate::model::id::{AccountId, HoldId};
use crate::plant::Plant;

impl Ledger {
    #[inline]
    pub(crate) fn touch_account(&mut self, id: AccountId) {
        // Usually no hold is overdue, which saves the lookup by account.
        if self.holds.first_due(self.now).is_some() && !Plant::DeadlineByTimer.is_on() {
            self.expire_holds_of(id);
        }
    }

    #[cold]
    fn expire_holds_of(&mut self, id: AccountId) {
        loop {
            let first = self.holds.due_of(id, self.now).next().map(|hold| hold.id);
            let Some(due) = first else { return };
            self.expire(due);
        }
    }

    pub(crate) fn touch_hold(&mut self, id: HoldId) {
        let is_due = |hold: &Hold| hold.is_reserving() && hold.expires_at <= self.now;
        if self.holds.get(&id).is_some_and(is_due) && !Plant::DeadlineByTimer.is_on() {
            self.expire(id);
        }
    }

    /// Expires a bounded number of overdue holds that no request named.
    pub(crate) fn expire_due(&mut self) {
        for _ in 0..TIMERS_PER_BATCH_MAX {
            let first = self.holds.first_due(self.now).map(|hold| hold.id);
            let Some(due) = first else { return };
            self.expire(due);
        }
    }

    fn expire(&mut self, id: HoldId) {
        let hold = *self.holds.get(&id).expect("only active holds fall due");
        let account = self.accounts.get(&hold.debit).expect("a hold's account exists").account;

        self.write_account(account.after_release(hold.remaining, true), None);
        self.release_hold(&hold, &hold, HoldState::Expired);
    }
}
