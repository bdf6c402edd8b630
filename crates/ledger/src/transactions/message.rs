//! The messages between a transaction's coordinator and its other shards.

use bincode::{Decode, Encode};

use crate::accounts::isolation::Origin;
use crate::cross_shard::channels::Message;
use crate::ledger::Ledger;
use crate::model::amount::Currency;
use crate::model::batch::LEGS_MAX;
use crate::model::id::{TenantId, TransferId};
use crate::model::rejection::Rejection;
use crate::model::value_date::ValueDate;
use crate::transactions::command::{LegCause, TransactionLeg, TransactionMode};

/// A transaction, or the legs of it that concern one shard.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) struct Part {
    pub(super) tenant: TenantId,
    /// The paying side, if tenant isolation applies.
    pub(super) origin: Option<Origin>,
    pub(super) mode: TransactionMode,
    pub(super) reverses: Option<TransferId>,
    pub(super) value_date: Option<ValueDate>,
    /// In the order of posting, each with its index in the request. A reversal's legs have those of the legs that they undo.
    pub(super) legs: Vec<(u8, TransactionLeg)>,
}

/// A leg that a shard cannot accept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub(crate) struct Veto {
    leg: u8,
    cause: LegCause,
}

impl Veto {
    pub(super) const fn debit(leg: u8, why: Rejection) -> Self {
        Self { leg, cause: LegCause { number: why.number(), is_credit: false } }
    }

    pub(super) const fn credit(leg: u8, why: Rejection) -> Self {
        Self { leg, cause: LegCause { number: why.number(), is_credit: true } }
    }
}

impl From<Veto> for Rejection {
    fn from(Veto { leg, cause }: Veto) -> Self {
        Self::LegRejected { leg: leg.into(), cause }
    }
}

/// A step of the commit protocol.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct TransactionMessage {
    pub(super) id: TransferId,
    pub(super) kind: Kind,
}

/// The enum is encoded, so new variants go at the end (A10).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(super) enum Kind {
    Prepare(Part),
    /// Asks whether a held part may be posted.
    Confirm,
    /// The answer to `Prepare` and `Confirm`.
    Vote(Option<Veto>),
    /// Carries the net gain of the receiver's accounts, in minor units of each currency.
    Commit(Vec<(Currency, i64)>),
    Abort,
    /// The answer to `Commit` and `Abort`.
    Done,
}

impl TransactionMessage {
    /// The money in flight in this message, which the sender has booked as due to the receiver.
    pub(crate) fn money(&self) -> &[(Currency, i64)] {
        if let Kind::Commit(money) = &self.kind { money } else { &[] }
    }
}

impl Ledger {
    pub(super) fn send_transaction(&mut self, peer: u16, id: TransferId, kind: Kind) {
        let message = TransactionMessage { id, kind };
        match &mut self.output.direct {
            Some(direct) => direct.push((peer, message)),
            None => self.channels.send(peer, Message::Transaction(Box::new(message))),
        }
    }

    /// Takes a message from a channel.
    #[inline(never)]
    pub(crate) fn deliver_transaction(
        &mut self,
        position: u16,
        from: u16,
        message: &TransactionMessage,
    ) {
        for (currency, minor) in message.money() {
            self.cuts.arrived(from, *currency, *minor);
        }
        if let Some(answer) = self.take_transaction(position, from, message.clone()) {
            self.send_transaction(from, answer.id, answer.kind);
        }
    }

    /// Acts on a message, and returns the answer to it.
    pub(super) fn take_transaction(
        &mut self,
        position: u16,
        from: u16,
        TransactionMessage { id, kind }: TransactionMessage,
    ) -> Option<TransactionMessage> {
        let kind = match kind {
            Kind::Vote(veto) => {
                self.count_answer(position, id, from, Some(veto));
                return None;
            }
            Kind::Done => {
                self.count_answer(position, id, from, None);
                return None;
            }
            // No coordinator sends such a part, and it could not be posted.
            Kind::Prepare(part)
                if part.legs.len() > LEGS_MAX
                    || id.shard != from
                    || self.transactions.prepared(&id).is_some() =>
            {
                return None;
            }
            Kind::Prepare(part) => Kind::Vote(self.prepare_part(id, part).err()),
            Kind::Confirm => Kind::Vote(self.confirm_part(id).err()),
            Kind::Commit(_) => {
                self.post_part(position, id);
                Kind::Done
            }
            Kind::Abort => {
                self.release_part(id);
                Kind::Done
            }
        };
        Some(TransactionMessage { id, kind })
    }
}
