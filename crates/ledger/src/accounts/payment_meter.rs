//! The payment meter: a counter in an account, which a product reads like an odometer.
//!
//! A product that needs to know how often a customer pays starts the meter with
//! [`crate::Effect::Meter`], and compares readings. A payment thus wakes no order and reads no
//! disk. An account without a meter stores nothing, and its payments cost one branch.
//!
//! From feature level 3 it counts only payments to other owners. An owner's accounts share a slot,
//! so the meter compares slots instead of looking the owner up. One unrelated payee in 4,096 has that
//! slot too. Owners are on disk, so a payment within a slot leaves a message, and the next entry compares them.
//!
//! With [`Setting::CreditSafeguards`] the meter is net: each receipt takes one payment back, so money
//! that goes round in a ring leaves it where it was.

use crate::accounts::account::Account;
use crate::accounts::protection::Guard;
use crate::codec;
use crate::feature::Feature;
use crate::history::fetched::Fetched;
use crate::history::journal::{Journal, Posting};
use crate::ledger::Ledger;
use crate::model::account_kind::AccountKind;
use crate::model::id::{AccountId, OrderId};
use crate::model::posting::JournalKind;
use crate::protocol::message::{MessageKind, OrderMessage};
use crate::protocol::setting::Setting;

/// A smaller amount does not move a net meter, so that raising one's own or lowering another's costs money.
const NET_AMOUNT_MIN: u64 = 100;

/// A meter's count, which wraps around. It is kept as bytes because an aligned `u16` would add 16 bytes to every account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MeterReading([u8; 2]);

impl MeterReading {
    pub(crate) const fn new(count: u16) -> Self {
        Self(count.to_le_bytes())
    }

    #[must_use]
    pub const fn count(self) -> u16 {
        u16::from_le_bytes(self.0)
    }
}

/// How a debit or a credit moves the meter. Money sent to a bank card does not count, and a payment
/// that another shard returns is subtracted.
fn meter_change(kind: JournalKind, is_credit: bool, counter: AccountId) -> i16 {
    match kind {
        JournalKind::Transfer
        | JournalKind::Post
        | JournalKind::Order
        | JournalKind::Transaction => {
            let order = OrderId::of_payee(counter).and_then(OrderId::kind);
            i16::from(!is_credit && order != Some(AccountKind::Repayment))
        }
        JournalKind::Return if is_credit => -1,
        JournalKind::Return
        | JournalKind::Opening
        | JournalKind::Reversal
        | JournalKind::Refund => 0,
    }
}

/// Envelopes and offers are left out, because their sender can get the money back.
fn is_with_others(account: AccountId, counter: AccountId) -> bool {
    let order = OrderId::of_payee(counter).and_then(OrderId::kind);
    account.slot() != counter.slot()
        && !matches!(
            order,
            Some(AccountKind::Envelope | AccountKind::Offer | AccountKind::Repayment)
        )
}

/// Top-ups and draws take nothing back, because they fund real payments.
fn net_change(
    kind: JournalKind,
    is_credit: bool,
    account: AccountId,
    counter: AccountId,
    minor: u64,
) -> i16 {
    let is_funding = AccountKind::reserves(counter)
        || OrderId::of_payee(counter)
            .is_some_and(|it| it.is_lender() || it.kind() == Some(AccountKind::Repayment));
    match is_credit {
        _ if minor < NET_AMOUNT_MIN => 0,
        true if !is_funding => -1,
        false if is_with_others(account, counter) => meter_change(kind, false, counter),
        true | false => 0,
    }
}

impl Posting {
    /// What this posting adds to a net meter.
    #[must_use]
    pub fn net_meter_change(&self) -> i16 {
        net_change(self.kind, self.key.is_credit(), self.key.account, self.counter, self.amount)
    }

    /// What this posting adds to its account's payment meter below feature level 3, or would add if there were one.
    #[must_use]
    pub fn meter_change(&self) -> i16 {
        meter_change(self.kind, self.key.is_credit(), self.counter)
    }

    /// Makes it count as [with others](Self::is_with_others), by giving its counterparty an id in another slot.
    pub const fn mark_stranger(&mut self) {
        self.counter = AccountId::from_u128(self.counter.to_u128() ^ 1);
    }

    /// Whether the counterparty is another owner's account or a charge. From feature level 3, only
    /// such a posting moves the meter.
    #[must_use]
    pub fn is_with_others(&self) -> bool {
        is_with_others(self.key.account, self.counter)
    }
}

impl OrderMessage {
    /// The payer and the payee of a payment that waits for their owners.
    pub(crate) fn metered(&self) -> Option<[AccountId; 2]> {
        (self.kind == MessageKind::Metered).then(|| codec::get_hot(&self.bytes).ok())?
    }
}

impl Ledger {
    /// Gives an account a meter that reads zero.
    pub(crate) fn start_meter(&mut self, id: AccountId) {
        self.set_meter(id, |_| Some(0));
    }

    /// Counts a journal that has been written. Its legs carry the readings from before it.
    #[cold]
    pub(crate) fn meter_journal(&mut self, journal: &Journal<'_>) {
        for leg in journal.legs {
            let payee = leg.remote.map_or(leg.credit.id, |remote| remote.account);
            let payer = leg.remote.map_or(leg.debit.id, |remote| remote.account);
            for (account, is_credit, counter) in
                [(&leg.debit, false, payee), (&leg.credit, true, payer)]
            {
                if account.payments.is_none() {
                    continue;
                }
                let is_net = self.has(Feature::CreditSafeguards)
                    && self.directory.is_on(Setting::CreditSafeguards, account.tenant);
                let change = if is_net {
                    net_change(journal.kind, is_credit, account.id, counter, leg.amount.minor())
                } else if !self.has(Feature::PaymentsToOthers)
                    || is_credit
                    || is_with_others(account.id, payee)
                {
                    meter_change(journal.kind, is_credit, payee)
                } else {
                    0
                };
                if change != 0 {
                    self.set_meter(account.id, |reading| {
                        Some(reading?.wrapping_add_signed(change))
                    });
                } else if leg.amount.minor() >= NET_AMOUNT_MIN
                    && account.id.slot() == counter.slot()
                    && meter_change(journal.kind, is_credit, counter) > 0
                {
                    self.ask_for_owners(account, counter);
                }
            }
        }
    }

    /// Leaves the message for a payment within the payer's slot, if it goes to an account or a merchant.
    fn ask_for_owners(&mut self, payer: &Account, counter: AccountId) {
        let guard = self.products.guard().filter(|_| self.has(Feature::StrangersInSlot));
        let Some(guard) = guard.filter(|_| !AccountKind::reserves(counter)) else { return };
        let payee = OrderId::of_payee(counter)
            .map_or(Some(counter), |id| self.orders.get(&id).and_then(|it| guard.merchant(it)));
        let Some(payee) = payee.filter(|it| *it != payer.id) else { return };
        let Account { id, tenant, currency, .. } = *payer;
        let (record, mut bytes) = (guard.record(tenant, id), Vec::with_capacity(32));
        codec::put_hot(&[id, payee], &mut bytes);
        let (kind, bytes) = (MessageKind::Metered, bytes.into());
        self.route_message(OrderMessage {
            from: record,
            to: record,
            tenant,
            currency,
            kind,
            bytes,
        });
    }

    /// Counts the payment of such a message, unless its two accounts are one person's.
    pub(crate) fn meter_message(&mut self, message: &OrderMessage, fetched: &Fetched) {
        let Some([payer, payee]) = message.metered() else { return };
        let tenant = message.tenant;
        let [own, other] = [payer, payee].map(|it| self.opened_with(tenant, it, fetched));
        let is_linked =
            |guard: &dyn Guard| guard.is_one_person(tenant, payer, payee, self.present());
        if (own.is_none() || own != other) && !self.products.guard().is_some_and(is_linked) {
            self.count_payment(payer);
        }
    }

    /// Runs [`crate::Effect::CountPayment`].
    pub(crate) fn count_payment(&mut self, id: AccountId) {
        let is_metered = self.accounts.get(&id).is_some_and(|it| it.account.payments.is_some());
        if is_metered && self.has(Feature::PaymentsToOthers) {
            self.set_meter(id, |reading| Some(reading?.wrapping_add(1)));
        }
    }

    fn set_meter(&mut self, id: AccountId, next: impl FnOnce(Option<u16>) -> Option<u16>) {
        if let Some(account) = self.accounts.get(&id).map(|stored| stored.account) {
            let payments = next(account.payments.map(MeterReading::count)).map(MeterReading::new);
            self.write_account(Account { payments, ..account }, None);
        }
    }
}
