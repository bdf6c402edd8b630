//! Checks that the shards' states in a backup are mutually consistent.
//!
//! Each ledger can pass its own audit and still not fit the others. In the states of one cut, every
//! channel must satisfy:
//! - Every message that the receiver has applied was sent, and every message that the sender has
//!   dropped was applied.
//! - Every payment is in exactly one state: in flight, answered with the answer in flight, or
//!   settled (A6).
//! - Due-to less due-from equals the money in flight (I3). [`crate::compare`] checks that over
//!   [`parts`].

use std::collections::BTreeMap;

use crate::cross_shard::channels::Channel;
use crate::ledger::{Books, Ledger};
use crate::model::account_kind::AccountKind;
use crate::model::amount::Currency;
use crate::model::id::Time;
use crate::protocol::message::Message;
use crate::protocol::message::payment::Payment;
use crate::snapshot::cuts::Cut;

/// One shard's totals and channels.
#[derive(Clone, Debug)]
pub struct Standing {
    books: Books,
    at: Time,
    index: u64,
    totals: BTreeMap<(Currency, AccountKind), i128>,
    channels: BTreeMap<u16, Channel>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Disagreement {
    #[error("group {to} has applied {applied} messages of group {from}, which has sent {sent}")]
    NotSent { from: u16, to: u16, applied: u64, sent: u64 },
    #[error(
        "group {from} counts {acked} messages as applied by group {to}, which has applied {applied}"
    )]
    NotApplied { from: u16, to: u16, acked: u64, applied: u64 },
    #[error("payment {number} from group {from} to group {to} was applied, and has no answer")]
    NoAnswer {
        from: u16,
        to: u16,
        /// The payment's number in the channel.
        number: u64,
    },
}

impl Ledger {
    /// Copies the totals and channels, including the retained messages.
    #[must_use]
    pub fn standing(&self) -> Standing {
        Standing {
            books: self.books,
            at: self.now,
            index: self.index,
            totals: self.totals.clone(),
            channels: self
                .channels
                .peers()
                .map(|(peer, channel)| (peer, channel.clone()))
                .collect(),
        }
    }
}

impl Standing {
    /// The index of the last batch applied.
    #[must_use]
    pub const fn index(&self) -> u64 {
        self.index
    }

    /// The sum of all balances of a kind, per currency, each on its normal side.
    #[must_use]
    pub const fn totals(&self) -> &BTreeMap<(Currency, AccountKind), i128> {
        &self.totals
    }

    /// The number of the last message from a peer that was applied.
    fn inbox(&self, peer: u16) -> u64 {
        self.channels.get(&peer).map_or(0, |channel| channel.cursors().inbox)
    }

    /// The retained messages to a peer, with their numbers.
    fn kept(&self, peer: u16) -> impl Iterator<Item = (u64, &Message)> {
        self.channels
            .get(&peer)
            .into_iter()
            .flat_map(|channel| (channel.cursors().dropped.saturating_add(1)..).zip(channel.kept()))
    }

    /// The answers to a peer's payments that the peer has not applied yet.
    fn answers<'a>(
        &'a self,
        peer: &'a Self,
    ) -> impl Iterator<Item = (u64, u64, &'a [(u64, crate::protocol::rejection::cause::Refusal)])>
    {
        let heard = peer.inbox(self.books.shard);
        self.kept(peer.books.shard).filter(move |(number, _)| *number > heard).filter_map(
            |(_, message)| match message {
                Message::Settled { from, to, refused } => Some((*from, *to, refused.as_slice())),
                Message::Pay(_)
                | Message::Marker(_)
                | Message::WholeMarker(_)
                | Message::StateMarker { .. }
                | Message::Record { .. }
                | Message::Told(_)
                | Message::Heard { .. }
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

    /// The retained payments to a peer.
    fn payments(&self, peer: u16) -> impl Iterator<Item = (u64, &Payment)> {
        self.kept(peer).filter_map(|(number, message)| match message {
            Message::Pay(payment) => Some((number, payment)),
            Message::Settled { .. }
            | Message::Marker(_)
            | Message::WholeMarker(_)
            | Message::StateMarker { .. }
            | Message::Record { .. }
            | Message::Told(_)
            | Message::Heard { .. }
            | Message::Freeze(_)
            | Message::FreezeConfirmed(_)
            | Message::Treasury(_)
            | Message::Annotation(_)
            | Message::Order(_)
            | Message::Transaction(_)
            | Message::Privacy(_)
            | Message::Notice(_) => None,
        })
    }
}

/// Converts the states of one cut into finished [`Cut`] parts, including the money in flight.
#[must_use]
pub fn parts(standings: &BTreeMap<u16, Standing>) -> BTreeMap<u16, Cut> {
    let part = |(number, standing): (&u16, &Standing)| {
        let mut part = Cut::new(standing.at, standing.index, standing.totals.clone(), Vec::new());
        for (peer, other) in standings.iter().filter(|(peer, _)| *peer != number) {
            let applied = standing.inbox(*peer);
            for (_, payment) in other.payments(*number).filter(|(number, _)| *number > applied) {
                part.arrives(*peer, payment.currency, payment.amount.minor());
            }
            for (_, message) in other.kept(*number).filter(|(number, _)| *number > applied) {
                let Message::Transaction(message) = message else { continue };
                for (currency, minor) in message.money() {
                    part.arrives(*peer, *currency, *minor);
                }
            }
            let refused: Vec<u64> = other
                .answers(standing)
                .flat_map(|(_, _, refused)| refused.iter().map(|(number, _)| *number))
                .collect();
            for (_, payment) in
                standing.payments(*peer).filter(|(number, _)| refused.binary_search(number).is_ok())
            {
                part.returns(*peer, payment.currency, payment.amount.minor());
            }
        }
        (*number, part)
    };
    standings.iter().map(part).collect()
}

/// The inconsistencies between the states. Empty if they are from one cut.
#[must_use]
pub fn disagreements(standings: &BTreeMap<u16, Standing>) -> Vec<Disagreement> {
    let pairs = standings.values().flat_map(|from| standings.values().map(move |to| (from, to)));
    let pairs = pairs.filter(|(from, to)| from.books.shard != to.books.shard);
    pairs.flat_map(|(from, to)| channel(from, to)).collect()
}

fn channel(sender: &Standing, receiver: &Standing) -> Vec<Disagreement> {
    let (from, to) = (sender.books.shard, receiver.books.shard);
    let applied = receiver.inbox(from);
    let own = sender.channels.get(&to);
    let sent = own.map_or(0, Channel::last);
    let acked = own.map_or(0, |own| own.cursors().acked.max(own.cursors().dropped));
    let mut found = Vec::new();
    if applied > sent {
        found.push(Disagreement::NotSent { from, to, applied, sent });
    }
    if acked > applied {
        found.push(Disagreement::NotApplied { from, to, acked, applied });
    }
    let settled = own.map_or(0, |own| own.cursors().settled);
    let answered: Vec<(u64, u64)> =
        receiver.answers(sender).map(|(first, last, _)| (first, last)).collect();
    let is_answered = |number: u64| {
        let behind = answered.partition_point(|(_, last)| *last < number);
        answered.get(behind).is_some_and(|(first, _)| *first <= number)
    };
    let open = sender.payments(to).map(|(number, _)| number);
    let open = open.filter(|number| *number > settled && *number <= applied);
    found.extend(
        open.filter(|number| !is_answered(*number)).map(|number| Disagreement::NoAnswer {
            from,
            to,
            number,
        }),
    );
    found
}
