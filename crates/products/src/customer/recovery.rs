//! What a customer's record learns from a bank payment that a restore has lost, so that it does not make the payment again.

use ledger::{Amount, OrderId, Present, Step};

use super::body::Body;
use super::counters::Counted;
use crate::model::pause::next_look;

/// The lost service orders that one customer can have. Beyond that, an order may debit a card although the wallet has its money.
const PREPAID_MAX: usize = 128;

impl Body {
    /// The step of a record whose schedules wait for a gate.
    pub(super) fn wait_for_gates(&self, present: Present<'_>) -> Option<Step> {
        let Present { now, directory, .. } = present;
        let is_shut = self.cards.iter().any(|card| directory.awaits_recovery(card.bank));
        is_shut.then(|| Step::wait(next_look(directory, now)))
    }

    /// Does what the lost cluster did when it made the payment with this note.
    pub(super) fn start_lost(mut self, note: &[u8]) -> Step {
        let Some(counted) = Counted::read(note) else { return self.step() };
        self.counters.count_again(&counted);
        if let Some(attempt) = counted.origin.attempt {
            self.repaid_in_lost_cycle(attempt);
        }
        if let Some(entry) = counted.origin.entry() {
            self.start_lost_entry(entry);
        }
        if let Some(ticket) = counted.origin.ticket().filter(|_| self.prepaid.len() < PREPAID_MAX) {
            self.prepaid.push(ticket.order);
        }
        self.step()
    }

    /// Whether the wallet pays a service order, because it has that order's recovered debit. If the customer has spent that
    /// money, the order is collected as any other.
    pub(super) fn use_prepaid(
        &mut self,
        order: OrderId,
        amount: Amount,
        present: Present<'_>,
    ) -> bool {
        let is_prepaid = self.prepaid.contains(&order);
        self.prepaid.retain(|prepaid| *prepaid != order);
        is_prepaid
            && present.account(self.account).is_some_and(|it| it.available() >= amount.minor())
    }
}
