//! What a line counts towards its tenant's lending cap.
//!
//! The amount is derived from the line after every step, so no rule has to remember the cap. A line
//! from before the caps has counted nothing, and catches up in its next step.

use ledger::{Effect, Present, Rejection};

use super::draft::Draft;
use super::{Action, Body, Earned, Servicing};

impl Body {
    /// The operator's money that the line has out: principal, pending spending and losses.
    fn lent(&self) -> u64 {
        let (debt, Earned { interest, fees, penalties, lost }) =
            (self.line.receivables(), self.earned());
        // Charges that were refunded to the wallet and then bounced are owed without being income.
        let income = interest.saturating_add(fees).saturating_add(penalties);
        let unearned = debt.interest.saturating_add(debt.fees).saturating_sub_signed(income);
        let out = debt.principal.saturating_add(self.line.held());
        out.saturating_add(unearned.saturating_add_signed(lost))
    }
}

impl Draft<'_> {
    /// Performs a request. An import must fit under the cap like a loan, and so must a decision
    /// that pays the wallet at the operator's expense. A bounce is the bank's, and cannot be refused.
    pub(super) fn ask_within_cap(
        &mut self,
        action: Action,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        let is_import = matches!(action, Action::Import(_));
        if !is_import && !matches!(action, Action::Service(Servicing::Decide(..))) {
            return self.ask(action, present);
        }
        let before = self.body.lent();
        self.ask(action, present)?;
        let rise = self.body.lent().saturating_sub(before);
        self.new_lending = if is_import { rise } else { rise.min(self.journal.paid_out()) };
        Ok(())
    }

    pub(super) fn count_towards_cap(&mut self, present: Present<'_>) {
        if !present.directory.counts_lending(self.order.tenant) {
            return;
        }
        let lent = self.body.lent();
        let change = 0_i64.saturating_add_unsigned(lent).saturating_sub_unsigned(self.body.counted);
        self.body.counted = lent;
        if change != 0 || self.new_lending > 0 {
            self.effects.push(Effect::Lend { change, needed: self.new_lending });
        }
    }
}
