//! Channels between shards. Each pair has one channel in each direction, and settles like two
//! banks, without locks.
//!
//! ```text
//! payer's shard  Dr payer, Cr due-to(peer); sends the payment in the same entry   the key is pending
//! payee's shard  Dr due-from(peer), Cr payee, or refuses; sends the answer
//! payer's shard  posts the transfer, or returns the money in a separate journal   the key is final
//! ```
//!
//! A channel is FIFO and numbers its messages, so exactly-once delivery needs only a cursor. The
//! next number is applied, an earlier one is ignored, and a later one is refused. The transport
//! needs no durable state and may send anything twice.
//!
//! Invariants:
//! - A message enters its channel in the entry that moves the money, and the inbox cursor advances
//!   in the entry that applies the message (A6).
//! - A payment stays in its channel until the peer has answered it, so a return can always find its
//!   payer.
//! - The amount due to a peer is what was paid to it less what was returned (I3, over both sides).

use std::collections::{BTreeMap, VecDeque};

use bincode::{Decode, Encode};
use hashbrown::HashMap;
use hashbrown::hash_map::Entry;

use crate::collections::prefetch::prefetch;
use crate::cross_shard::waiting::Waiting;
use crate::hash::{self, Fixed};
use crate::model::id::{AccountId, OrderId, TransferId};
use crate::model::key::ScopedKey;
use crate::model::peer_set::PeerSet;
#[cfg(feature = "planted")]
use crate::plant::Plant;
use crate::protocol::batch::LEGS_MAX;
use crate::protocol::message::payment::Payment;
use crate::protocol::message::{Message, Numbered};
use crate::protocol::rejection::cause::Refusal;

/// The limit on a channel's unsettled payments and notices. At the limit, the shard's leader
/// refuses requests for that peer (`PEER_BEHIND`). Requests that are already in the log are still
/// applied.
pub const UNSETTLED_MAX: usize = 65_536;

/// The most refused payments in one answer, because their returns are the legs of one journal.
pub(crate) const REFUSED_MAX: usize = LEGS_MAX;

/// This shard's end of the two channels to and from one peer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Channel {
    cursors: Cursors,
    /// Sent messages that are not yet acknowledged or settled, oldest first.
    sent: VecDeque<Message>,
    /// A message that was applied, and that the cursor does not count yet.
    #[cfg(feature = "planted")]
    late: Option<u64>,
    /// The number and the `inbox` of each state marker in `sent`. Derived.
    markers: VecDeque<(u64, u64)>,
    /// The number of notices in `sent`. Derived.
    notices: u64,
    /// The number of those that are messages between orders. Derived.
    order_messages: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) struct Cursors {
    /// The number of the last message that was dropped from the front.
    pub(crate) dropped: u64,
    /// The last message that the peer is known to have applied.
    pub(crate) acked: u64,
    /// The last message that is covered by the peer's answers.
    pub(crate) settled: u64,
    /// Payments sent and not settled.
    pub(crate) unsettled: u64,
    /// The peer's last message that was applied here.
    pub(crate) inbox: u64,
}

/// An incoming message's position relative to the inbox cursor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MessageOrdering {
    Next,
    Duplicate,
    /// An earlier message is missing.
    Gap,
}

impl Channel {
    pub(crate) const fn cursors(&self) -> Cursors {
        self.cursors
    }

    pub(crate) const fn kept(&self) -> &VecDeque<Message> {
        &self.sent
    }

    pub(crate) fn restored(cursors: Cursors, sent: VecDeque<Message>) -> Self {
        let numbers = cursors.dropped.saturating_add(1)..;
        let markers = numbers.zip(&sent).filter_map(|(number, message)| match message {
            Message::StateMarker { inbox, .. } => Some((number, *inbox)),
            Message::Pay(_)
            | Message::Settled { .. }
            | Message::Marker(_)
            | Message::Record { .. }
            | Message::Told(_)
            | Message::Heard { .. }
            | Message::WholeMarker(_)
            | Message::Freeze(_)
            | Message::FreezeConfirmed(_)
            | Message::Treasury(_)
            | Message::Annotation(_)
            | Message::Order(_)
            | Message::Transaction(_)
            | Message::Privacy(_)
            | Message::Notice(_) => None,
        });
        let markers = markers.collect();
        let notices = len(sent.iter().filter(|message| message.is_notice()).count());
        let order_messages = len(sent.iter().filter(|message| message.is_for_order()).count());
        Self {
            cursors,
            sent,
            #[cfg(feature = "planted")]
            late: None,
            markers,
            notices,
            order_messages,
        }
    }

    /// The number of the last message sent.
    pub(crate) fn last(&self) -> u64 {
        self.cursors.dropped.saturating_add(len(self.sent.len()))
    }

    /// The number of unsettled payments and notices.
    pub(crate) const fn backlog(&self) -> u64 {
        self.cursors.unsettled.saturating_add(self.notices)
    }

    pub(crate) const fn order_messages(&self) -> u64 {
        self.order_messages
    }

    pub(crate) fn send(&mut self, message: Message) {
        if message.is_notice() {
            self.notices = self.notices.saturating_add(1);
            self.order_messages = self.order_messages.saturating_add(message.is_for_order().into());
        }
        if matches!(message, Message::Pay(_)) {
            self.cursors.unsettled = self.cursors.unsettled.saturating_add(1);
        }
        if let Message::StateMarker { inbox, .. } = message {
            self.markers.push_back((self.last().saturating_add(1), inbox));
        }
        self.sent.push_back(message);
    }

    /// The unacknowledged messages after `number`.
    pub(crate) fn after(&self, number: u64) -> impl Iterator<Item = Numbered> {
        let from = number.max(self.cursors.acked).max(self.cursors.dropped);
        let skip = usize::try_from(from.saturating_sub(self.cursors.dropped)).unwrap_or(usize::MAX);
        let rest = self.sent.range(skip.min(self.sent.len())..);
        let numbers = from.saturating_add(1)..;
        numbers.zip(rest).map(|(number, message)| Numbered { number, message: message.clone() })
    }

    /// The acknowledgement to send with message `number`. It is the inbox cursor, unless a later
    /// message is a state marker: then it is the cursor at that cut. So a message that the peer
    /// drops before the cut was also applied before the cut.
    pub(crate) fn acked_beside(&self, number: u64) -> u64 {
        let behind = self.markers.partition_point(|(marker, _)| *marker <= number);
        self.markers.get(behind).map_or(self.cursors.inbox, |(_, inbox)| *inbox)
    }

    /// Compares an incoming message's number with the inbox cursor.
    pub(crate) const fn turn(&self, number: u64) -> MessageOrdering {
        let due = self.cursors.inbox.saturating_add(1);
        if number == due {
            MessageOrdering::Next
        } else if number < due {
            MessageOrdering::Duplicate
        } else {
            MessageOrdering::Gap
        }
    }

    /// Advances the inbox cursor.
    pub(crate) fn applied(&mut self, number: u64) {
        #[cfg(feature = "planted")]
        if Plant::CursorApart.is_on() {
            self.late = Some(number);
            return;
        }
        self.cursors.inbox = number;
    }

    /// Advances the cursor late, for a planted bug.
    #[cfg(feature = "planted")]
    pub(crate) fn catch_up(&mut self) {
        self.cursors.inbox = self.late.take().unwrap_or(self.cursors.inbox);
    }

    /// Records that the peer has applied everything up to `number`.
    pub(crate) fn acknowledge(&mut self, number: u64) {
        self.cursors.acked = self.cursors.acked.max(number.min(self.last()));
        self.drop_done();
    }

    /// The payments that an answer covers. `None` if the answer is invalid: its range is not the
    /// next one or exceeds what was sent, or it refuses a message that is not a payment in that
    /// range.
    pub(crate) fn answered(
        &self,
        from: u64,
        to: u64,
        refused: &[(u64, Refusal)],
    ) -> Option<Vec<(u64, Payment)>> {
        if from <= self.cursors.settled || to < from || to > self.last() {
            return None;
        }
        let numbers = self.cursors.dropped.saturating_add(1)..;
        let covered = usize::try_from(to.saturating_sub(from)).unwrap_or(0).saturating_add(1);
        let mut payments = Vec::with_capacity(covered);
        for (number, message) in numbers.zip(&self.sent).take_while(|(number, _)| *number <= to) {
            let Message::Pay(payment) = message else { continue };
            if number > self.cursors.settled && number < from {
                // An older payment would never be settled.
                return None;
            }
            if number >= from {
                payments.push((number, *payment));
            }
        }
        let is_in_order = refused.iter().zip(refused.iter().skip(1)).all(|(a, b)| a.0 < b.0);
        let are_payments = refused.iter().all(|(refused, _)| {
            payments.binary_search_by_key(refused, |(number, _)| *number).is_ok()
        });
        let is_bounded = refused.len() <= REFUSED_MAX;
        (is_in_order && are_payments && is_bounded).then_some(payments)
    }

    /// Marks the payments up to message `to` as settled. `payments` is their count.
    pub(crate) fn settle(&mut self, to: u64, payments: usize) {
        self.cursors.settled = to;
        self.cursors.unsettled = self.cursors.unsettled.saturating_sub(len(payments));
        self.cursors.acked = self.cursors.acked.max(to);
        self.drop_done();
    }

    /// Counts messages as sent and settled, and returns the last one's number. The peer must have
    /// read everything before them, and no payment may be unsettled.
    pub(crate) fn pass(&mut self, messages: u64) -> u64 {
        let number = self.last().saturating_add(messages);
        self.settle(number, 0);
        self.cursors.dropped = number;
        number
    }

    pub(crate) fn unsettled(&self) -> impl Iterator<Item = (u64, &Payment)> {
        let numbers = self.cursors.dropped.saturating_add(1)..;
        let settled = self.cursors.settled;
        numbers.zip(&self.sent).filter(move |(number, _)| *number > settled).filter_map(
            |(number, message)| match message {
                Message::Pay(payment) => Some((number, payment)),
                Message::Settled { .. }
                | Message::Marker(_)
                | Message::Record { .. }
                | Message::Told(_)
                | Message::Heard { .. }
                | Message::WholeMarker(_)
                | Message::StateMarker { .. }
                | Message::Freeze(_)
                | Message::FreezeConfirmed(_)
                | Message::Treasury(_)
                | Message::Annotation(_)
                | Message::Order(_)
                | Message::Transaction(_)
                | Message::Privacy(_)
                | Message::Notice(_) => None,
            },
        )
    }

    /// Drops acknowledged and settled messages from the front.
    fn drop_done(&mut self) {
        while let Some(first) = self.sent.front() {
            let number = self.cursors.dropped.saturating_add(1);
            let is_settled = match first {
                Message::Pay(_) => number <= self.cursors.settled,
                Message::Settled { .. }
                | Message::Marker(_)
                | Message::Record { .. }
                | Message::Told(_)
                | Message::Heard { .. }
                | Message::WholeMarker(_)
                | Message::StateMarker { .. }
                | Message::Freeze(_)
                | Message::FreezeConfirmed(_)
                | Message::Treasury(_)
                | Message::Annotation(_)
                | Message::Order(_)
                | Message::Transaction(_)
                | Message::Privacy(_)
                | Message::Notice(_) => true,
            };
            if number > self.cursors.acked || !is_settled {
                return;
            }
            if let Some(notice) = self.sent.pop_front().filter(Message::is_notice) {
                self.order_messages =
                    self.order_messages.saturating_sub(notice.is_for_order().into());
                self.notices = self.notices.saturating_sub(1);
            }
            self.cursors.dropped = number;
            if self.markers.front().is_some_and(|(marker, _)| *marker <= number) {
                self.markers.pop_front();
            }
        }
    }

    pub(crate) fn digest(&self, peer: u16) -> u128 {
        let numbers = self.cursors.dropped.saturating_add(1)..;
        let messages = numbers.zip(&self.sent).map(|numbered| hash::part(&(peer, numbered)));
        messages.fold(hash::part(&(peer, &self.cursors)), u128::wrapping_add)
    }
}

/// A request whose outcome waits for other shards.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) struct Pending {
    pub(crate) scoped: ScopedKey,
    /// The hash of its business fields.
    pub(crate) fingerprint: u128,
    /// A bitmask of the unsettled legs or, for a freeze, of the shards that have not confirmed it.
    /// Zero if the request waits for its order's answer or for its transaction.
    pub(crate) open: u64,
    /// A bitmask of the returned legs. For a transaction, [`Self::TRANSACTION`].
    pub(crate) returned: u64,
    /// Why the first returned leg was refused.
    pub(crate) why: Option<Refusal>,
    /// The transfer that it reverses, if any.
    pub(crate) reverses: Option<TransferId>,
    /// The order that made the payment, if any.
    pub(crate) spent_by: Option<Box<SpentBy>>,
}

impl Pending {
    /// Marks a request that waits for its transaction. No other pending request has a returned leg
    /// but no open leg.
    pub(crate) const TRANSACTION: u64 = 1;

    const fn awaits_answer(&self) -> bool {
        self.open == 0 && self.returned == 0
    }

    pub(crate) const fn awaits_transaction(&self) -> bool {
        self.open == 0 && self.returned == Self::TRANSACTION
    }

    /// The order that stays awake while this is pending.
    pub(crate) fn order(&self) -> Option<OrderId> {
        let asked = self.awaits_answer().then(|| OrderId::from_u128(self.scoped.subject));
        self.spent_by.as_ref().map(|spent_by| spent_by.0).or(asked)
    }

    const fn is_freeze(&self) -> bool {
        self.scoped.operation.changes_freeze()
    }
}

/// An order that made a payment, and the data to pass back to it on settlement.
pub(crate) type SpentBy = (OrderId, Vec<u8>);

/// All channels of a shard, and the requests that wait for them.
#[derive(Debug, Default)]
pub(crate) struct Channels {
    /// By the peer's number. A channel exists from its first use.
    peers: Vec<Option<Channel>>,
    pending: Waiting,
    /// The number of unsettled payments of each payer, and the pending reversals by the transfer
    /// that they reverse. Derived.
    by_payer: HashMap<AccountId, u32, Fixed>,
    undoing: BTreeMap<TransferId, TransferId>,
    /// The peers that were sent a message since the last `take_sent_to`.
    sent_to: PeerSet,
    /// The peers with which an urgent message was exchanged since then.
    urgent: PeerSet,
    /// The message to send ahead of the current request's first message to each peer, and the peers
    /// that already have it. Always `None` between requests.
    preface: Option<(Message, PeerSet)>,
}

impl Channels {
    pub(crate) fn peer(&mut self, peer: u16) -> &mut Channel {
        let peer = usize::from(peer);
        if self.peers.len() <= peer {
            self.peers.resize_with(peer.saturating_add(1), || None);
        }
        self.peers.get_mut(peer).expect("room was made for it").get_or_insert_default()
    }

    pub(crate) fn get(&self, peer: u16) -> Option<&Channel> {
        self.peers.get(usize::from(peer))?.as_ref()
    }

    #[inline]
    pub(crate) fn prefetch(&self, peer: u16) {
        prefetch(self.peers.as_ptr().wrapping_add(peer.into()));
    }

    pub(crate) fn peers(&self) -> impl Iterator<Item = (u16, &Channel)> {
        self.peers
            .iter()
            .zip(0..=u16::MAX)
            .filter_map(|(channel, peer)| Some((peer, channel.as_ref()?)))
    }

    pub(crate) fn put(&mut self, peer: u16, channel: Channel) {
        let payers: Vec<AccountId> =
            channel.unsettled().map(|(_, payment)| payment.debit).collect();
        payers.into_iter().for_each(|payer| self.count_payer(payer));
        *self.peer(peer) = channel;
    }

    /// The pending requests, in log order.
    pub(crate) fn all_pending(&self) -> Vec<(TransferId, Pending)> {
        self.pending.iter().map(|(transfer, pending)| (*transfer, pending.clone())).collect()
    }

    #[inline]
    pub(crate) fn by_key(&self, scoped: &ScopedKey) -> Option<(TransferId, &Pending)> {
        self.pending.by_key(scoped)
    }

    pub(crate) const fn waiting(&self) -> &Waiting {
        &self.pending
    }

    /// Whether an account has unsettled outgoing payments.
    pub(crate) fn has_pending(&self, payer: &AccountId) -> bool {
        self.by_payer.contains_key(payer)
    }

    /// Whether a reversal of the transfer is pending.
    pub(crate) fn is_undoing(&self, transfer: &TransferId) -> bool {
        self.undoing.contains_key(transfer)
    }

    pub(crate) fn pay(&mut self, peer: u16, payment: Payment) {
        self.count_payer(payment.debit);
        self.send(peer, Message::Pay(payment));
    }

    /// Sets the message that goes ahead of the next one to each peer.
    pub(crate) fn set_preface(&mut self, message: Option<Message>) {
        self.preface = message.map(|message| (message, PeerSet::default()));
    }

    /// Sends the preface to a peer that does not have it yet.
    #[cold]
    pub(crate) fn send_preface(&mut self, peer: u16) {
        let Some((message, reached)) = &mut self.preface else { return };
        let before = *reached;
        reached.insert(peer);
        if *reached != before {
            self.sent_to.insert(peer);
            let message = message.clone();
            self.peer(peer).send(message);
        }
    }

    pub(crate) fn send(&mut self, peer: u16, message: Message) {
        if self.preface.is_some() {
            self.send_preface(peer);
        }
        self.sent_to.insert(peer);
        self.note_urgency(peer, &message);
        self.peer(peer).send(message);
    }

    #[inline]
    pub(crate) fn note_urgency(&mut self, peer: u16, message: &Message) {
        if message.is_urgent() {
            self.urgent.insert(peer);
        }
    }

    /// The peers with new messages, and those of them whose messages can wait.
    pub(crate) fn take_sent_to(&mut self) -> (PeerSet, PeerSet) {
        let sent_to = std::mem::take(&mut self.sent_to);
        (sent_to, sent_to.without(std::mem::take(&mut self.urgent)))
    }

    fn count_payer(&mut self, payer: AccountId) {
        let payments = self.by_payer.entry(payer).or_default();
        *payments = payments.saturating_add(1);
    }

    /// Whether a transfer is later in the log than every pending request.
    pub(crate) fn all_wait_before(&self, transfer: &TransferId) -> bool {
        self.pending.last().is_none_or(|last| last < transfer)
    }

    /// Adds a pending request, which must be the latest in the log.
    pub(crate) fn wait(&mut self, transfer: TransferId, pending: Pending) {
        if let Some(reverses) = pending.reverses {
            self.undoing.insert(reverses, transfer);
        }
        self.pending.push(transfer, pending);
    }

    /// Settles one leg of a transfer. Returns the request if that was its last open leg.
    ///
    /// # Panics
    /// If no pending request has that leg open.
    pub(crate) fn leg_settled(
        &mut self,
        payment: &Payment,
        refused: Option<Refusal>,
    ) -> Option<Pending> {
        let Payment { transfer, leg, debit, .. } = *payment;
        if let Entry::Occupied(mut payments) = self.by_payer.entry(debit) {
            *payments.get_mut() = payments.get().saturating_sub(1);
            if *payments.get() == 0 {
                payments.remove();
            }
        }
        if payment.is_from_order() {
            return None;
        }
        let pending = self.pending.get_mut(&transfer).expect("a payment's request waits for it");
        let bit = 1_u64.checked_shl(u32::from(leg)).unwrap_or(0);
        assert!(pending.open & bit != 0, "{transfer}: leg {leg} is settled once");
        pending.open &= !bit;
        if let Some(why) = refused {
            pending.returned |= bit;
            pending.why.get_or_insert(why);
        }
        if pending.open != 0 {
            return None;
        }
        let pending = self.pending.remove(&transfer)?;
        if let Some(reverses) = pending.reverses {
            self.undoing.remove(&reverses);
        }
        Some(pending)
    }

    /// A peer has confirmed a freeze. Returns the request if that was the last confirmation.
    pub(crate) fn freeze_confirmed(&mut self, request: &TransferId, peer: u16) -> Option<Pending> {
        let pending = self.pending.get_mut(request).filter(|pending| pending.is_freeze())?;
        pending.open &= !1_u64.checked_shl(peer.into()).unwrap_or(0);
        if pending.open == 0 { self.pending.remove(request) } else { None }
    }

    /// Removes a request that waits for an order's answer.
    pub(crate) fn take_answered(&mut self, request: &TransferId, by: OrderId) -> Option<Pending> {
        self.pending.get_mut(request).filter(|it| it.awaits_answer() && it.order() == Some(by))?;
        self.pending.remove(request)
    }

    /// Removes a request that waits for its transaction.
    pub(crate) fn take_transaction(&mut self, request: &TransferId) -> Option<Pending> {
        self.pending.get(request).filter(|it| it.awaits_transaction())?;
        self.pending.remove(request)
    }

    /// Whether the cursors, payments and pending requests are consistent.
    pub(crate) fn are_sound(&self) -> bool {
        let mut open: HashMap<TransferId, u64, Fixed> = HashMap::default();
        let mut payers: HashMap<AccountId, u32, Fixed> = HashMap::default();
        for channel in self.peers.iter().flatten() {
            let Cursors { dropped, acked, settled, unsettled, .. } = channel.cursors;
            let last = channel.last();
            let is_ordered = dropped <= acked && acked <= last && settled <= last;
            if !is_ordered || len(channel.unsettled().count()) != unsettled {
                return false;
            }
            for (_, payment) in channel.unsettled() {
                let payments = payers.entry(payment.debit).or_default();
                *payments = payments.saturating_add(1);
                if payment.is_from_order() {
                    continue;
                }
                let bit = 1_u64.checked_shl(u32::from(payment.leg)).unwrap_or(0);
                let legs = open.entry(payment.transfer).or_default();
                if *legs & bit != 0 {
                    return false;
                }
                *legs |= bit;
            }
        }
        let has_no_legs = |pending: &Pending| pending.is_freeze() || pending.open == 0;
        let waits = |(transfer, pending): (&TransferId, &Pending)| {
            (has_no_legs(pending) || open.get(transfer) == Some(&pending.open))
                && self.by_key(&pending.scoped).is_some_and(|(found, _)| found == *transfer)
        };
        let without_legs = self.pending.iter().filter(|(_, pending)| has_no_legs(pending)).count();
        payers == self.by_payer
            && self.pending.len() == open.len().saturating_add(without_legs)
            && self.pending.iter().all(waits)
            && self.pending.iter().filter(|(_, pending)| pending.reverses.is_some()).count()
                == self.undoing.len()
    }

    pub(crate) fn digest(&self) -> u128 {
        let channels = self.peers().map(|(peer, channel)| channel.digest(peer));
        let pending = self.pending.iter().map(|waiting| hash::part(&waiting));
        channels.chain(pending).fold(0, u128::wrapping_add)
    }
}

fn len(len: usize) -> u64 {
    u64::try_from(len).expect("a length fits")
}
