//! Shared reminders: other accounts get a copy of a card's `card.owes` events.

use ledger::{AccountId, Present, Rejection, Report, Step};

use crate::customer::body::Body;
use crate::event::EventKind;
use crate::model::card::CardId;

/// Maximum accounts that share one card's reminders: enough for a household.
pub const SHARED_ACCOUNTS_MAX: usize = 4;

impl Body {
    /// The accounts that get a copy of a card's reminders.
    pub fn shared_with(&self, card: CardId) -> impl Iterator<Item = AccountId> {
        let shared = self.card_state.shared.iter();
        shared.filter(move |(shared, _)| *shared == card).map(|(_, account)| *account)
    }

    pub(super) fn share_reminder(
        &mut self,
        card: CardId,
        accounts: &[AccountId],
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        self.card(card).ok_or(Rejection::CardNotFound)?;
        let is_set = accounts.is_sorted_by(|lower, higher| lower < higher);
        if accounts.len() > SHARED_ACCOUNTS_MAX || !is_set || accounts.contains(&self.account) {
            return Err(Rejection::InvalidCommand);
        }
        // A new recipient will see the card's amount due, so this needs the password.
        if accounts.iter().any(|account| self.shared_with(card).all(|known| known != *account)) {
            self.confirm_loosening(present)?;
        }
        let shared = &mut self.card_state.shared;
        shared.retain(|(shared, _)| *shared != card);
        shared.extend(accounts.iter().map(|account| (card, *account)));
        Ok(())
    }

    pub(in crate::customer) fn stop_sharing_reminders(&mut self) {
        self.card_state.shared.clear();
    }

    /// The step that sends a reminder, if there is one, and its copies.
    pub(in crate::customer) fn reminder_step(&self, reminder: Option<Report>) -> Step {
        let event = reminder.as_ref().and_then(|report| EventKind::read(&report.what));
        let step = self.step().report(reminder);
        let Some(EventKind::CardOwes { card, full, minimum, due }) = event else { return step };
        let copy = EventKind::SharedCardOwes { owner: self.account, card, full, minimum, due };
        self.shared_with(card).fold(step, |step, account| step.report(copy.to(account)))
    }
}
