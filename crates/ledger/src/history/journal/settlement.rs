//! A transfer's status after it was booked: its legs to other shards, and its reversal.
//!
//! A leg that arrives costs no record. It is pending while its channel holds it, returned if it has
//! a mark, and posted otherwise.

use bincode::{Decode, Encode};

use super::booked::BookedLeg;
use crate::codec;
use crate::feature::Feature;
use crate::history::children::Child;
use crate::ledger::Ledger;
use crate::model::id::{AccountId, OrderId, TenantId, Time, TransferId};
use crate::model::key::ScopedKey;
use crate::model::posting::JournalKind;
use crate::protocol::child::{Family, Parent, Sequence};
use crate::protocol::message::payment::Payment;
use crate::protocol::rejection::cause::Refusal;

impl Parent {
    /// A [`ReturnedLeg`] for each leg of the transfer that another shard refused.
    #[must_use]
    pub fn returns_of(transfer: TransferId) -> Self {
        let owner = u128::from(transfer.index) << u16::BITS | u128::from(transfer.position);
        Self { family: Family(73), owner }
    }

    /// The [`OrderId`] that paid a transfer, where the journal names only payees on other shards. From level 3.
    #[must_use]
    pub fn paying_order(transfer: TransferId) -> Self {
        Self { family: Family(78), ..Self::returns_of(transfer) }
    }

    /// An empty child for each returned leg of the tenant, keyed by its transfer's place in the log.
    #[must_use]
    pub fn returned_to(tenant: TenantId) -> Self {
        Self { family: Family(74), owner: tenant.0.into() }
    }

    /// A [`RefusedLeg`] for each returned leg of the multi-leg transfer with this key. From level 3.
    #[must_use]
    pub fn refused_legs(key: &ScopedKey) -> Self {
        Self::named(Family(79), key)
    }
}

/// The details that a stored outcome omits: the transfer of a returned leg, and the leg's own
/// reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RefusedLeg {
    pub transfer: TransferId,
    /// The leg's index in the request, from 0.
    pub leg: u8,
    pub why: Refusal,
}

/// The mark of a returned leg. It has no leg number, because level-1 history has none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReturnedLeg {
    /// The account that could not be credited.
    pub payee: AccountId,
    /// In minor units.
    pub amount: u64,
}

impl ReturnedLeg {
    /// The mark that a leg has if it was returned.
    #[must_use]
    pub fn of(leg: &BookedLeg) -> Self {
        Self { payee: leg.party(&leg.credit), amount: leg.amount.minor() }
    }

    /// Whether a child of [`Parent::returns_of`] is this mark.
    #[must_use]
    pub fn is(self, child: &Child) -> bool {
        *child.value == self.bytes()
    }

    pub(super) fn bytes(self) -> Vec<u8> {
        let mut bytes = Vec::new();
        codec::put_cold(&(self.payee, self.amount), &mut bytes);
        bytes
    }
}

/// The sequence of a child of [`Parent::returned_to`].
pub(super) fn returned_sequence(transfer: TransferId, leg: u8) -> Sequence {
    let first = Sequence::of_journal(Time(0), (transfer.index, transfer.position));
    Sequence { number: first.number | u32::from(leg), ..first }
}

impl Ledger {
    /// Whether a leg that this shard sent to a peer still waits for its answer.
    #[must_use]
    pub fn is_leg_pending(&self, peer: u16, transfer: TransferId, leg: u8) -> bool {
        // A channel settles its payments in log order.
        let oldest = self.channels.get(peer).and_then(|channel| channel.unsettled().next());
        oldest.is_some_and(|(_, oldest)| (oldest.transfer, oldest.leg) <= (transfer, leg))
    }

    /// The tenant's transfers that wait for another shard, in log order.
    pub fn pending_transfers(&self, tenant: TenantId) -> impl Iterator<Item = TransferId> {
        self.channels.waiting().iter().filter_map(move |(transfer, pending)| {
            let key = pending.scoped;
            let is_transfer = !key.operation.changes_freeze() && !pending.awaits_transaction();
            (key.tenant == tenant && is_transfer).then_some(*transfer)
        })
    }

    /// The transfer that reversed this one, if memory has the mark. The payee's shard keeps it.
    #[must_use]
    pub fn reversal(&self, transfer: &TransferId) -> Option<TransferId> {
        self.recent.reversal(transfer).copied()
    }

    /// Records why a leg of a multi-leg transfer came back. Its request must still be pending.
    #[cold]
    pub(crate) fn record_refusal(&mut self, payment: &Payment, why: Refusal) {
        let Payment { transfer, leg, kind, is_whole, .. } = *payment;
        if is_whole || kind != JournalKind::Transfer || !self.has(Feature::ReturnedLegs) {
            return;
        }
        let Some(pending) = self.channels.waiting().get(&transfer) else { return };
        let (parent, mut bytes) = (Parent::refused_legs(&pending.scoped), Vec::new());
        codec::put_cold(&RefusedLeg { transfer, leg, why }, &mut bytes);
        self.add_child(parent, &bytes);
    }

    /// Records the order that paid a transfer, so that its tenant can read the transfer.
    pub(crate) fn record_paying_order(&mut self, transfer: TransferId, order: OrderId) {
        if self.has(Feature::PayingOrders) {
            let mut bytes = Vec::new();
            codec::put_cold(&order, &mut bytes);
            self.add_child(Parent::paying_order(transfer), &bytes);
        }
    }

    pub(crate) fn mark_returned(&mut self, payment: &Payment) {
        if self.blocks.mode == super::BlockMode::Off {
            return;
        }
        let mark = ReturnedLeg { payee: payment.credit, amount: payment.amount.minor() };
        self.add_child(Parent::returns_of(payment.transfer), &mark.bytes());
        if let Ok(payer) = self.payee(&payment.debit) {
            let sequence = returned_sequence(payment.transfer, payment.leg);
            self.put_child(Parent::returned_to(payer.tenant), sequence, &[]);
        }
    }
}
