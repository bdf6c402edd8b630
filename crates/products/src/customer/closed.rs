//! What the record of a closed wallet gives up: its access when it is retired, and the rest when it
//! is erased.

use ledger::{Effect, Order, Present, Setting, Step, TenantId};

use super::Body;
use super::cards::CardState;
use super::order::encode;
use crate::closure::{Wallet, is_paid_out};
use crate::event::EventKind;

impl Body {
    pub(super) fn is_retired(&self, tenant: TenantId, present: Present<'_>) -> bool {
        // A closure that has money or a payout is never dormant.
        present.account(self.account).is_some_and(|wallet| wallet.closed)
            && present.directory.is_on(Setting::RetireClosedWallets, tenant)
            && is_paid_out(present.open_order(Wallet { tenant, account: self.account }.closure()))
    }

    /// Runs when the wallet closes, and when its last payout ends.
    pub(super) fn retire(mut self, record: &Order, present: Present<'_>) -> Step {
        if !self.is_retired(record.tenant, present) {
            return Step::unchanged(record);
        }
        let effects = self.give_up_access(record.tenant);
        Step { effects, ..self.step() }
    }

    /// Replaces the record with a new one, so that no field can be overlooked. The counters hold
    /// only amounts, and stay because orders may still report to them.
    pub(crate) fn erase(record: &Order) -> Vec<Effect> {
        let mut body = Self::of(record);
        let mut effects = body.give_up_access(record.tenant);
        let blank = Self { counters: body.counters, ..Self::new(body.account) };
        effects.push(Effect::Rewrite(record.id, encode(&blank)));
        effects
    }

    fn give_up_access(&mut self, tenant: TenantId) -> Vec<Effect> {
        self.access.end_sessions();
        self.revoke_all();
        self.autopays.clear();
        self.cycles.clear();
        self.reminders.clear();
        self.card_funding.clear();
        self.card_state = CardState::default();
        let mut effects = self.release_handles(tenant);
        effects.extend(self.remove_bill_links());
        let unbound = self.cards.drain(..).map(|card| EventKind::CardUnbound { card: card.id });
        effects.extend(unbound.filter_map(|event| event.to(self.account)).map(Effect::Report));
        effects
    }
}
