//! Direct payments: within a joint step, the payee's ledger books a payment at the position of the
//! request that made it.
//!
//! Both journals are the same as with a message. This saves the wait, the answer, and the steps
//! that would carry them. A payment that the payee refuses falls back to the channel, and is
//! returned like any other.
//!
//! A payment's memo or greeting, with its key, is stored on the payee's shard just before the money. It
//! counts as a message that was sent and settled, so the next payment can be direct too.
//!
//! **Invariant:** a payment is direct only while no message is in flight between the two shards, in
//! either direction, so it overtakes nothing. Since a cut sends its markers at once, both shards
//! are on the same side of every cut.

use crate::cross_shard::dispatch::Dispatch;
use crate::feature::Feature;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::account_kind::AccountKind;
use crate::model::id::{AccountId, OrderId};
use crate::model::posting::JournalKind;
use crate::orders::product::Input;
use crate::protocol::batch::Command;
use crate::protocol::message::payment::Payment;
use crate::protocol::message::{Message, Numbered};
use crate::protocol::rejection::Rejection;

impl Ledger {
    /// The account that a transfer or an envelope claim may pay directly. An order cannot be paid
    /// directly, because it may have to be fetched.
    pub(crate) fn direct_payee(&self, command: &Command) -> Option<AccountId> {
        let mut payee = None;
        if let Command::Transfer { credit, .. } = command.bare() {
            payee = Some(*credit);
        } else if let Command::Act { order, action } = command.bare()
            && order.kind() == Some(AccountKind::Envelope)
        {
            self.products.of(*order)?.recipients(Input::Action(action), &mut |it| payee = Some(it));
        }
        payee.filter(|payee| OrderId::of_payee(*payee).is_none())
    }

    /// Whether no message is in flight between the two shards, and none from this one awaits an
    /// answer.
    pub(crate) fn is_settled_with(&self, other: &Self) -> bool {
        other.has_read_all(self)
            && self.has_read_all(other)
            && self.unsettled(other.books.shard) == 0
    }

    fn has_read_all(&self, sender: &Self) -> bool {
        self.inbox(sender.books.shard) == sender.last_sent(self.books.shard)
    }

    /// Credits the payment of a request that was just executed. The two ledgers must have been
    /// settled with each other beforehand. Returns whether the request has nothing left to
    /// dispatch.
    pub(crate) fn pay_directly(
        &mut self,
        position: u16,
        executed: &Result<Option<Dispatch>, Rejection>,
        to: &mut Self,
    ) -> bool {
        let Ok(Some(dispatch)) = executed else {
            self.deliver_annotation(to);
            self.deliver_payout(position, to);
            return true;
        };
        let ([away], JournalKind::Transfer, None) =
            (dispatch.away.as_slice(), dispatch.kind, &dispatch.spent_by)
        else {
            return false;
        };
        let payment = dispatch.payment(self.transfer_at(position), self.sending_day(), away);
        // The request's annotation may have been sent first.
        (to.has_read_all(self) || self.deliver_annotation(to))
            && to.take_payment(position, self.books.shard, &payment).is_ok()
    }

    /// Takes the copy of an annotation out of the channel, if it comes next. Returns whether it did, and
    /// the channel is now empty.
    #[inline(never)]
    fn deliver_annotation(&mut self, to: &mut Self) -> bool {
        let (own, peer) = (self.books.shard, to.books.shard);
        if self.has(Feature::DirectAnnotations)
            && let Some(Numbered { number, message }) = self.next_for(to)
            && to.take_copy(&message)
        {
            to.channels.peer(own).applied(number);
            self.channels.peer(peer).settle(number, 0);
            return to.has_read_all(self);
        }
        false
    }

    fn next_for(&self, to: &Self) -> Option<Numbered> {
        self.outbox(to.books.shard, to.inbox(self.books.shard)).next()
    }

    /// Copies an envelope's greeting, if it has one, and credits its share. Returns whether the share was taken. Both
    /// ledgers end as after the channel, [`Self::deliver_annotation`] and [`Self::deliver_payout`].
    pub(crate) fn hand_share(
        &mut self,
        position: u16,
        envelope: OrderId,
        payment: &Payment,
        fetched: &Fetched,
        to: &mut Self,
    ) -> bool {
        let (own, peer) = (self.books.shard, to.books.shard);
        let is_greeted =
            !self.orders.is_known_unannotated(&envelope) && self.copy_to(envelope, fetched, to);
        let is_taken = to.take_payment(position, own, payment).is_ok();
        let messages = u64::from(is_greeted).saturating_add(is_taken.into());
        if messages > 0 {
            to.channels.peer(own).applied(self.channels.peer(peer).pass(messages));
        }
        is_taken
    }

    /// An order's payout is in the channel already, perhaps with a report behind it.
    fn deliver_payout(&mut self, position: u16, to: &mut Self) {
        let (own, peer) = (self.books.shard, to.books.shard);
        if let Some(Numbered { number, message: Message::Pay(payment) }) = self.next_for(to)
            && payment.is_from_order()
            && payment.kind == JournalKind::Order
            && to.take_payment(position, own, &payment).is_ok()
        {
            to.channels.peer(own).applied(number);
            self.channels.peer(peer).settle(number, 1);
            self.channels.leg_settled(&payment, None);
        }
    }
}
