//! Messages between orders, and the queue in which they wait on their target's shard.
//!
//! A message joins its target's mailbox in the entry that sends it, or in the entry that takes it from
//! a channel. Channels and mailboxes are replicated state, so it is always in exactly one place.
//!
//! Apply cannot read the disk. A message whose target is not in memory therefore waits for the next
//! entry, which fetches the targets at the front of the mailbox before it begins.

use std::collections::{BTreeSet, VecDeque};

use crate::hash;
use crate::model::id::OrderId;
use crate::orders::product::Trigger;
use crate::protocol::message::{MessageKind, OrderMessage};
use crate::protocol::rejection::Rejection;

/// Maximum bytes of a message: with its envelope, it fits into one record of the log.
pub const MESSAGE_BYTES_MAX: usize = 2 << 10;

/// Once a shard's mailbox and channels hold this many messages, its leader refuses requests that
/// may add more. Answers still pass, because two shards could otherwise wait for each other. Half
/// of each channel stays free for payments.
pub const MESSAGES_MAX: u64 = 32_768;

/// The most messages that one entry delivers: twice as many as it can take from channels.
const MESSAGES_PER_ENTRY: usize = 4_096;

impl OrderMessage {
    pub(crate) fn trigger(&self) -> Trigger<'_> {
        let message = &self.bytes;
        match self.kind {
            MessageKind::Sent | MessageKind::Refund | MessageKind::Metered => {
                Trigger::Received { from: self.from, message }
            }
            MessageKind::Returned(why) => Trigger::Undelivered { to: self.from, message, why },
            MessageKind::Told => Trigger::Told(message),
        }
    }

    pub(crate) fn returned(self, why: Rejection) -> Self {
        Self { from: self.to, to: self.from, kind: MessageKind::Returned(why), ..self }
    }
}

/// The messages for a shard's orders, oldest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct Mailbox(pub(crate) VecDeque<OrderMessage>);

/// One entry's pass over the mailbox.
#[derive(Debug)]
pub(crate) struct Round {
    /// How many messages at the front had their records fetched for this entry.
    fetched: usize,
    /// How many more messages this entry may examine.
    budget: usize,
    postponed: Vec<OrderMessage>,
    /// The targets of postponed messages. Later messages to these targets must not overtake them.
    blocked: BTreeSet<OrderId>,
}

impl Mailbox {
    /// The messages for which the next entry fetches records.
    pub(crate) fn front(&self) -> impl ExactSizeIterator<Item = &OrderMessage> {
        self.0.iter().take(MESSAGES_PER_ENTRY)
    }

    /// Begins an entry, before it adds any message.
    pub(crate) fn begin_round(&self) -> Round {
        Round {
            fetched: self.front().len(),
            budget: MESSAGES_PER_ENTRY,
            postponed: Vec::new(),
            blocked: BTreeSet::new(),
        }
    }

    /// Takes out the next message that this entry can deliver.
    pub(crate) fn take(
        &mut self,
        round: &mut Round,
        needs_fetch: impl Fn(&OrderMessage) -> bool,
    ) -> Option<OrderMessage> {
        while let Some(budget) = round.budget.checked_sub(1) {
            let message = self.0.pop_front()?;
            let is_fetched = round.fetched > 0;
            (round.budget, round.fetched) = (budget, round.fetched.saturating_sub(1));
            if is_fetched || !(round.blocked.contains(&message.to) || needs_fetch(&message)) {
                return Some(message);
            }
            round.blocked.insert(message.to);
            round.postponed.push(message);
        }
        None
    }

    /// Puts the postponed messages back at the front.
    pub(crate) fn end_round(&mut self, round: Round) {
        round.postponed.into_iter().rev().for_each(|message| self.0.push_front(message));
    }

    pub(crate) fn digest(&self) -> u128 {
        (0_u64..).zip(&self.0).map(|placed| hash::part(&placed)).fold(0, u128::wrapping_add)
    }
}
