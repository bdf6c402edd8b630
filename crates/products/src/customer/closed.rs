//! What the record of a closed wallet gives up: its access when it is retired, and the rest when it
//! is erased. A late refund or a bounced repayment lets the owner bind a card again, until that is settled.

use ledger::{Effect, Feature, Order, Present, Setting, Step, TenantId};

use super::body::{Body, encode};
use super::cards::CardState;
use crate::event::EventKind;
use crate::model::closure::is_paid_out;
use crate::model::ids::{Wallet, record_id};

/// Tells a closed wallet's record that it may have nothing more to keep.
pub(crate) fn review(Wallet { tenant, account }: Wallet, present: Present<'_>) -> Option<Effect> {
    let gives_up = present.directory.is_on(Setting::RetireClosedWallets, tenant)
        || (present.has(Feature::LastingOwners) && present.is_erased(account));
    gives_up.then(|| Effect::Send(record_id(tenant, account), Vec::new()))
}

impl Body {
    /// Whether money or a debt has reached the closed wallet, or is on its way out.
    pub(super) fn has_late_business(&self, record: &Order, present: Present<'_>) -> bool {
        let closure = Wallet { tenant: record.tenant, account: self.account }.closure();
        let is_blocked = |wallet| !present.blockers(wallet).is_empty();
        present.has(Feature::LastingOwners)
            && (!is_paid_out(present.open_order(closure))
                || present.account(self.account).is_some_and(is_blocked))
    }

    pub(super) fn is_retired(&self, record: &Order, present: Present<'_>) -> bool {
        let tenant = record.tenant;
        // A closure that has money or a payout is never dormant.
        present.account(self.account).is_some_and(|wallet| wallet.closed)
            && present.directory.is_on(Setting::RetireClosedWallets, tenant)
            && is_paid_out(present.open_order(Wallet { tenant, account: self.account }.closure()))
            && !self.has_late_business(record, present)
    }

    /// Runs when the wallet closes, when a payout ends, and when a late debt is paid.
    pub(super) fn retire(mut self, record: &Order, present: Present<'_>) -> Step {
        if present.has(Feature::LastingOwners)
            && present.is_erased(self.account)
            && !self.has_late_business(record, present)
        {
            let (blank, effects) = self.erased(record.tenant, present);
            return Step { effects, ..blank.step() };
        }
        if !self.is_retired(record, present) {
            return Step::unchanged(record);
        }
        let effects = self.give_up_access(record.tenant);
        Step { effects, ..self.step() }
    }

    pub(crate) fn erase(record: &Order, present: Present<'_>) -> Vec<Effect> {
        let (blank, mut effects) = Self::of(record).erased(record.tenant, present);
        effects.push(Effect::Rewrite(record.id, encode(&blank)));
        effects
    }

    /// Replaces the record with a new one, so that no field can be overlooked. The counters hold
    /// only amounts, and stay because orders may still report to them. The owner stays because a
    /// repayment can bounce at any time, and sanctions follow the person.
    fn erased(mut self, tenant: TenantId, present: Present<'_>) -> (Self, Vec<Effect>) {
        let revoked = self.access.end_all(self.account);
        let mut effects = self.give_up_access(tenant);
        effects.extend(revoked);
        let mut blank = Self { counters: self.counters, ..Self::new(self.account) };
        if present.has(Feature::LastingOwners) {
            (blank.owner, blank.findings) = (self.owner, self.findings.erased(present));
        }
        (blank, effects)
    }

    fn give_up_access(&mut self, tenant: TenantId) -> Vec<Effect> {
        let revoked = self.access.end_sessions(self.account);
        self.revoke_all();
        self.autopays.clear();
        self.cycles.clear();
        self.reminders.clear();
        self.card_funding.clear();
        self.card_state = CardState::default();
        let mut effects = self.release_handles(tenant);
        effects.extend(self.end_device_keys());
        effects.extend(self.remove_bill_links());
        effects.extend(revoked);
        let unbound = self.cards.drain(..).map(|card| EventKind::CardUnbound { card: card.id });
        effects.extend(unbound.filter_map(|event| event.to(self.account)).map(Effect::Report));
        effects
    }
}
