//! What the shard transport reads: the messages to send, and how far each peer has come.

use crate::cross_shard::channels::Channel;
use crate::ledger::Ledger;
use crate::model::peer_set::PeerSet;
use crate::protocol::message::{Message, Numbered};
use crate::model::id::{AccountId, TenantId};
use crate::model::key::Key;
use crate::protocol::batch::{Command, Request};

impl Ledger {
    /// The messages to a peer after a number that it is not known to have applied, the oldest first.
    pub fn outbox(&self, peer: u16, after: u64) -> impl Iterator<Item = Numbered> {
        self.channels.get(peer).into_iter().flat_map(move |channel| channel.after(after))
    }

    /// The same, as the requests that deliver them.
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

    /// The peers that are not known to have applied everything that was sent to them.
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

    /// Messages to all peers together that they are not known to have applied.
    #[must_use]
    pub fn unread_len(&self) -> u64 {
        let unread =
            |(_, channel): (u16, &Channel)| channel.last().saturating_sub(channel.cursors().acked);
        self.channels.peers().map(unread).fold(0, u64::saturating_add)
    }

    /// What a letter may say beside the message of a number to a peer: the last message of the peer's that was applied
    /// here, or, before the marker of a state cut, that had been when the cut was made. Beside no message it is what may be
    /// said beside number 0.
    #[must_use]
    pub fn acked_beside(&self, peer: u16, number: u64) -> u64 {
        self.channels.get(peer).map_or(0, |channel| channel.acked_beside(number))
    }

    /// The number of the last message that was sent to a peer.
    #[must_use]
    pub fn last_sent(&self, peer: u16) -> u64 {
        self.channels.get(peer).map_or(0, Channel::last)
    }

    /// The last message of a peer's that was applied here.
    #[must_use]
    pub fn inbox(&self, peer: u16) -> u64 {
        self.channels.get(peer).map_or(0, |channel| channel.cursors().inbox)
    }

    /// The number of the oldest payment to a peer that is not settled.
    #[must_use]
    pub fn oldest_unsettled(&self, peer: u16) -> Option<u64> {
        self.channels.get(peer)?.unsettled().next().map(|(number, _)| number)
    }

    /// Whether this ledger has come as far as a delivery from it presumes: it has sent that message to `to`, and applied what the
    /// delivery acknowledges.
    #[must_use]
    pub fn vouches_for(&self, to: u16, acked: u64, message: Option<&(u64, Message)>) -> bool {
        let has_sent = |(number, message): &(u64, Message)| {
            let kept = self
                .channels
                .get(to)
                .and_then(|channel| channel.after(number.saturating_sub(1)).next());
            // One that it no longer has was acknowledged.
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
