//! What accounts have sent and may get back: the envelopes and offers that they have paid, wherever these live.
//!
//! Such an order is written down on its sender's shard in the entry in which he pays it, and struck out when the payment is refused or he
//! hears how the order ended. That report travels behind the money that goes back, and channels lose nothing: so this needs neither a
//! message nor a deadline of its own, and an account is never closed before the money is home.

use std::sync::Arc;

use bincode::{Decode, Encode};
use hashbrown::HashMap;
use hashbrown::hash_map::Entry;

use crate::collections::table::{Page, Record, Table};
use crate::hash::{self, Fixed};
use crate::model::id::{AccountId, OrderId};

/// An order that an account has paid, and of whose end it has not heard.
#[derive(Clone, Copy, Debug, Hash, Encode, Decode)]
pub(crate) struct SentOrder {
    sender: AccountId,
    order: OrderId,
    /// His payments of it that were not refused so far: the refusal of a second one must not strike out the first.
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
    /// How many each sender has: derived.
    by_sender: HashMap<AccountId, u32, Fixed>,
    digest: u128,
}

impl Sent {
    pub(crate) fn new() -> Self {
        Self { sent_orders: Table::new(), by_sender: HashMap::default(), digest: 0 }
    }

    /// Whether an account has any.
    pub(crate) fn has_any(&self, sender: &AccountId) -> bool {
        self.by_sender.contains_key(sender)
    }

    /// Whether an account has this one.
    pub(crate) fn has(&self, sender: AccountId, order: OrderId) -> bool {
        self.sent_orders.contains(&(sender, order))
    }

    /// A payment has reached the order, or is on its way there.
    pub(crate) fn paid(&mut self, sender: AccountId, order: OrderId) {
        let before =
            self.sent_orders.get(&(sender, order)).map_or(0, |sent_order| sent_order.payments);
        self.put(SentOrder { sender, order, payments: before.saturating_add(1) });
    }

    /// The order's shard has refused a payment.
    pub(crate) fn refused(&mut self, sender: AccountId, order: OrderId) {
        if let Some(sent_order) = self.remove(sender, order)
            && sent_order.payments > 1
        {
            self.put(SentOrder { payments: sent_order.payments.saturating_sub(1), ..sent_order });
        }
    }

    /// Writes one, new or not.
    pub(crate) fn put(&mut self, sent_order: SentOrder) {
        self.remove(sent_order.sender, sent_order.order);
        let count = self.by_sender.entry(sent_order.sender).or_default();
        *count = count.saturating_add(1);
        self.digest = self.digest.wrapping_add(hash::part(&sent_order));
        self.sent_orders.put(sent_order);
    }

    /// Strikes one out, if it is there.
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

    /// Whether each is counted for its sender, and no other.
    pub(crate) fn are_counted(&self) -> bool {
        let mut counts: HashMap<AccountId, u32, Fixed> = HashMap::default();
        for sent_order in self.sent_orders.values() {
            let count = counts.entry(sent_order.sender).or_default();
            *count = count.saturating_add(1);
        }
        counts == self.by_sender
    }

    /// Their part in the digest: nothing while there are none, as in an image that has no page of them.
    pub(crate) const fn digest(&self) -> u128 {
        self.digest
    }
}
