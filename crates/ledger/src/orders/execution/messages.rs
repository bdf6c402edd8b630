//! Sends messages between orders, and runs the steps that they trigger.

use crate::accounts::owner::OwnerRecord;
use crate::feature::Feature;
use crate::history::cold::ColdName;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::account_kind::AccountKind;
use crate::model::id::OrderId;
use crate::model::order_kind::OrderKind;
use crate::orders::mailbox::Round;
use crate::orders::order::Order;
use crate::orders::product::Trigger;
use crate::orders::step::Effect;
use crate::protocol::message::{Message, MessageKind, OrderMessage};
use crate::protocol::rejection::Rejection;
use crate::treasury::lending::Waiter;

impl Ledger {
    /// How many messages between orders are in this shard's mailbox, or on their way from it.
    #[must_use]
    pub fn order_messages(&self) -> u64 {
        let here = u64::try_from(self.mailbox.0.len()).unwrap_or(u64::MAX);
        self.channels.peers().map(|(_, it)| it.order_messages()).fold(here, u64::saturating_add)
    }

    /// Whether messages are waiting for the next entry. Messages from a peer that reached level 2
    /// first wait until this shard reaches it too.
    #[must_use]
    pub fn has_messages(&self) -> bool {
        !self.mailbox.0.is_empty() && self.has(Feature::OrderMessages)
    }

    pub(crate) fn send_message(
        &mut self,
        from: &Order,
        to: OrderId,
        kind: MessageKind,
        bytes: &[u8],
    ) {
        let Order { id: from, tenant, currency, .. } = *from;
        self.route_message(OrderMessage { from, to, tenant, currency, kind, bytes: bytes.into() });
    }

    /// Runs [`Effect::Tell`]. Among the products that receive messages, only sub-kinds can be
    /// dormant.
    pub(super) fn tell_order(&mut self, from: &Order, to: OrderId, bytes: &[u8]) {
        let may_be_dormant = matches!(to.product(), Some(OrderKind::Sub(_)))
            && self.has(Feature::DormantOrders)
            && self.is_here(&to.payee())
            && self.orders.get(&to).is_none();
        if may_be_dormant {
            self.send_message(from, to, MessageKind::Told, bytes);
        } else {
            self.notify_order(&to, Trigger::Told(bytes));
        }
    }

    pub(crate) fn route_message(&mut self, message: OrderMessage) {
        let shard = self.shard_of(&message.to.payee());
        if shard == self.books.shard {
            self.mailbox.0.push_back(message);
        } else {
            self.channels.send(shard, Message::Order(Box::new(message)));
        }
    }

    /// Asks for the records that the messages at the front of the mailbox need, other than their
    /// dormant targets.
    pub(crate) fn missing_for_messages(&self, ask: &mut impl FnMut(ColdName)) {
        for message in self.mailbox.front() {
            for account in message.metered().into_iter().flatten() {
                self.missing_newest(OwnerRecord::parent(message.tenant, account), ask);
            }
            if (self.may_make_target(message) || returns_share(message))
                && !message.to.is_handle()
                && self.order(&message.to).is_none()
            {
                ask(ColdName::Order(message.to));
            }
        }
    }

    /// Delivers one message at a position. Returns whether there was one.
    pub(super) fn deliver_next(
        &mut self,
        position: u16,
        round: &mut Round,
        fetched: &Fetched,
    ) -> bool {
        if !self.has_messages() {
            return false;
        }
        let needs_fetch = |message: &OrderMessage| {
            (self.orders.get(&message.to).is_none() && !message.to.is_handle())
                || message.kind == MessageKind::Metered
                || self
                    .products
                    .of(message.to)
                    .is_some_and(|it| it.closes(&message.bytes).is_some())
        };
        let Some(message) = self.mailbox.take(round, needs_fetch) else { return false };
        let mut received = self.receive(position, &message, fetched);
        if let Err(Rejection::LendingCapExceeded { requested }) = received {
            received =
                self.wait_for_cap(position, Waiter::Message(message.clone()), requested).map(drop);
        }
        if let Err(why) = received {
            self.refuse_message(message, why);
        }
        true
    }

    /// Delivers a message that has waited for a part of a lending cap.
    pub(crate) fn resume_message(
        &mut self,
        position: u16,
        message: OrderMessage,
        fetched: &Fetched,
    ) {
        if let Err(why) = self.receive(position, &message, fetched) {
            self.refuse_message(message, why);
        }
    }

    fn refuse_message(&mut self, message: OrderMessage, why: Rejection) {
        let is_returned = message.kind == MessageKind::Sent;
        if why == Rejection::InvalidCommand || !(is_returned || why == Rejection::OrderNotFound) {
            self.note_failed_step(message.to, why);
        }
        if is_returned {
            self.route_message(message.returned(why));
        }
    }

    fn receive(
        &mut self,
        position: u16,
        message: &OrderMessage,
        fetched: &Fetched,
    ) -> Result<(), Rejection> {
        if message.kind == MessageKind::Metered {
            self.meter_message(message, fetched);
            return Ok(());
        }
        if returns_share(message) {
            if let Some(kept) = self.orders.get(&message.from).cloned()
                && let Some(envelope) = self.any_order(&message.to, fetched)
                && let Some(step) = self.return_of_share(&kept, envelope)
            {
                self.run_background_step(position, &kept, &step)?;
            }
            return Ok(());
        }
        self.touch_record(message.to);
        let order = self.target(message, fetched).ok_or(Rejection::OrderNotFound)?;
        let present = self.present_in(self.transfer_at(position));
        let step = self.decide_in(present, &order, message.trigger())?;
        if let Some(Effect::Post(movement)) = step.exclusive()
            && movement.is_strict
        {
            self.check_movement(&order, movement)?;
        }
        self.run_background_step(position, &order, &step)?;
        if message.from.kind() == Some(AccountKind::Unclaimed) {
            self.hand_to_closure(message.from, message.to);
        }
        Ok(())
    }

    fn target(&self, message: &OrderMessage, fetched: &Fetched) -> Option<Order> {
        let OrderMessage { to, tenant, currency, .. } = *message;
        if let Some(order) = self.orders.get(&to) {
            return (order.tenant == tenant || message.kind == MessageKind::Refund)
                .then(|| order.clone());
        }
        let is_new = self.may_make_target(message)
            && (to.is_handle() || self.any_order(&to, fetched).is_none());
        is_new.then(|| Order::new(to, tenant, currency))
    }

    fn may_make_target(&self, message: &OrderMessage) -> bool {
        message.kind == MessageKind::Sent
            && self.products.of(message.to).is_some_and(|product| product.is_made_by_message())
    }
}

/// Whether it is from an [unclaimed](crate::unclaimed) share that is due to go back to its sender.
fn returns_share(message: &OrderMessage) -> bool {
    (message.from.kind(), message.to.kind())
        == (Some(AccountKind::Unclaimed), Some(AccountKind::Envelope))
}
