//! The relay's view of the channels: the messages to send, and each peer's progress.

use crate::cross_shard::channels::Channel;
use crate::ledger::Ledger;
use crate::model::id::{AccountId, TenantId};
use crate::model::key::Key;
use crate::model::peer_set::PeerSet;
use crate::protocol::batch::{Command, Request};
use crate::protocol::message::{Message, Numbered};

impl Ledger {
    /// The unacknowledged messages to a peer after number `after`, oldest first.
    pub fn outbox(&self, peer: u16, after: u64) -> impl Iterator<Item = Numbered> {
        self.channels.get(peer).into_iter().flat_map(move |channel| channel.after(after))
    }

    /// [`Self::outbox`], as the requests that deliver the messages.
    pub fn deliveries(&self, peer: u16, after: u64) -> impl Iterator<Item = Request> {
        let (books, from) =
            (AccountId::in_slot(0, self.books.shards.first_slot(peer)), self.books.shard);
        self.channels.get(peer).into_iter().flat_map(move |channel| {
            channel.after(after).map(move |Numbered { number, message }| {
                let (acked, message) = (channel.acked_beside(number), Some((number, message)));
                let command = Command::Deliver { books, from, acked, message };
                Request { key: Key::from_u128(0), tenant: TenantId(0), command }
            })
        })
    }

    /// The peers that have unacknowledged messages.
    #[must_use]
    pub fn unread(&self) -> PeerSet {
        let mut peers = PeerSet::default();
        for (peer, channel) in self.channels.peers() {
            if channel.cursors().acked < channel.last() {
                peers.insert(peer);
            }
        }
        peers
    }

    /// The number of unacknowledged messages to all peers.
    #[must_use]
    pub fn unread_len(&self) -> u64 {
        let unread =
            |(_, channel): (u16, &Channel)| channel.last().saturating_sub(channel.cursors().acked);
        self.channels.peers().map(unread).fold(0, u64::saturating_add)
    }

    /// The acknowledgement to send to a peer with message `number`: the last of the peer's messages
    /// that was applied here. For a message before a state marker, it is the value at that cut.
    /// Pass 0 to acknowledge without a message.
    #[must_use]
    pub fn acked_beside(&self, peer: u16, number: u64) -> u64 {
        self.channels.get(peer).map_or(0, |channel| channel.acked_beside(number))
    }

    #[must_use]
    pub fn last_sent(&self, peer: u16) -> u64 {
        self.channels.get(peer).map_or(0, Channel::last)
    }

    /// The number of the last message from a peer that was applied here.
    #[must_use]
    pub fn inbox(&self, peer: u16) -> u64 {
        self.channels.get(peer).map_or(0, |channel| channel.cursors().inbox)
    }

    /// The number of the oldest message to a peer that is still kept, and may hold a person's text.
    #[must_use]
    pub fn oldest_with_text(&self, peer: u16) -> Option<u64> {
        let channel = self.channels.get(peer)?;
        let mut kept = (channel.cursors().dropped.saturating_add(1)..).zip(channel.kept());
        let (number, _) = kept.find(|(_, message)| {
            matches!(
                message,
                Message::Notice(_)
                    | Message::Annotation(_)
                    | Message::Order(_)
                    | Message::Privacy(_)
                    | Message::Transaction(_)
            )
        })?;
        Some(number)
    }

    /// The number of the oldest payment to a peer that is not settled.
    #[must_use]
    pub fn oldest_unsettled(&self, peer: u16) -> Option<u64> {
        self.channels.get(peer)?.unsettled().next().map(|(number, _)| number)
    }

    /// Whether this ledger's state supports a delivery from it: it has sent that message to `to`,
    /// and applied what the delivery acknowledges.
    #[must_use]
    pub fn vouches_for(&self, to: u16, acked: u64, message: Option<&(u64, Message)>) -> bool {
        let has_sent = |(number, message): &(u64, Message)| {
            let kept = self
                .channels
                .get(to)
                .and_then(|channel| channel.after(number.saturating_sub(1)).next());
            // A message that is no longer retained was acknowledged.
            *number <= self.last_sent(to)
                && kept.is_none_or(|kept| kept.number != *number || kept.message == *message)
        };
        acked <= self.inbox(to) && message.is_none_or(has_sent)
    }

    /// How many payments and notices to a peer are not settled.
    #[must_use]
    pub fn unsettled(&self, peer: u16) -> u64 {
        self.channels.get(peer).map_or(0, |channel| channel.backlog())
    }
}
