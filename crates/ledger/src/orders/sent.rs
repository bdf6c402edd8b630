//! The open envelopes and offers that this shard's accounts have paid. They may be refunded, so
//! they block closing the sender's account.
//!
//! An order is recorded on the sender's shard in the entry that pays it. It is removed when the
//! payment is refused, or when the order's final report arrives. That report follows any refund in
//! the same lossless channel. So no extra message or deadline is needed, and an account is never
//! closed before its refund has arrived.

use std::sync::Arc;

use bincode::{Decode, Encode};
use hashbrown::HashMap;
use hashbrown::hash_map::Entry;

use crate::collections::table::{Page, Record, Table};
use crate::hash::{self, Fixed};
use crate::model::id::{AccountId, OrderId};

/// An order that an account has paid, and whose final report has not arrived.
#[derive(Clone, Copy, Debug, Hash, Encode, Decode)]
pub(crate) struct SentOrder {
    sender: AccountId,
    order: OrderId,
    /// The sender's payments that were not refused. A refused second payment must not remove the
    /// record of the first.
    payments: u32,
}

impl Record for SentOrder {
    type Id = (AccountId, OrderId);

    fn id(&self) -> Self::Id {
        (self.sender, self.order)
    }
}

/// The open orders that a shard's accounts have paid.
#[derive(Debug)]
pub(crate) struct Sent {
    sent_orders: Table<SentOrder>,
    /// The number of orders per sender. Derived.
    by_sender: HashMap<AccountId, u32, Fixed>,
    digest: u128,
}

impl Sent {
    pub(crate) fn new() -> Self {
        Self { sent_orders: Table::new(), by_sender: HashMap::default(), digest: 0 }
    }

    pub(crate) fn has_any(&self, sender: &AccountId) -> bool {
        self.by_sender.contains_key(sender)
    }

    pub(crate) fn has(&self, sender: AccountId, order: OrderId) -> bool {
        self.sent_orders.contains(&(sender, order))
    }

    /// Records a payment that has reached the order or is in transit.
    pub(crate) fn paid(&mut self, sender: AccountId, order: OrderId) {
        let before =
            self.sent_orders.get(&(sender, order)).map_or(0, |sent_order| sent_order.payments);
        self.put(SentOrder { sender, order, payments: before.saturating_add(1) });
    }

    /// Records that the order's shard refused a payment.
    pub(crate) fn refused(&mut self, sender: AccountId, order: OrderId) {
        if let Some(sent_order) = self.remove(sender, order)
            && sent_order.payments > 1
        {
            self.put(SentOrder { payments: sent_order.payments.saturating_sub(1), ..sent_order });
        }
    }

    pub(crate) fn put(&mut self, sent_order: SentOrder) {
        self.remove(sent_order.sender, sent_order.order);
        let count = self.by_sender.entry(sent_order.sender).or_default();
        *count = count.saturating_add(1);
        self.digest = self.digest.wrapping_add(hash::part(&sent_order));
        self.sent_orders.put(sent_order);
    }

    pub(crate) fn remove(&mut self, sender: AccountId, order: OrderId) -> Option<SentOrder> {
        let sent_order = self.sent_orders.remove(&(sender, order))?;
        self.digest = self.digest.wrapping_sub(hash::part(&sent_order));
        if let Entry::Occupied(mut count) = self.by_sender.entry(sender) {
            *count.get_mut() = count.get().saturating_sub(1);
            if *count.get() == 0 {
                count.remove();
            }
        }
        Some(sent_order)
    }

    pub(crate) fn image(&mut self) -> Vec<Arc<Page<SentOrder>>> {
        self.sent_orders.image()
    }

    /// Whether `by_sender` matches the table.
    pub(crate) fn are_counted(&self) -> bool {
        let mut counts: HashMap<AccountId, u32, Fixed> = HashMap::default();
        for sent_order in self.sent_orders.values() {
            let count = counts.entry(sent_order.sender).or_default();
            *count = count.saturating_add(1);
        }
        counts == self.by_sender
    }

    /// The contribution to the digest, which is zero while the table is empty.
    pub(crate) const fn digest(&self) -> u128 {
        self.digest
    }
}
