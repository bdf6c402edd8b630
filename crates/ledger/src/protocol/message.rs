//! What one shard sends another over their channel. It enters the receiver's log as a command.

pub(crate) mod payment;
pub(crate) mod two_phase;

use std::sync::Arc;

use bincode::{Decode, Encode};

use crate::model::amount::Currency;
use crate::model::annotation::Annotation;
use crate::model::event::Notice;
use crate::model::freeze::FreezeScope;
use crate::model::id::{AccountId, HoldId, OrderId, TenantId, Time, TransferId};
use crate::protocol::directory::{Name, Record};
use crate::protocol::message::payment::Payment;
use crate::protocol::message::two_phase::TransactionMessage;
use crate::protocol::rejection::Rejection;
use crate::protocol::rejection::cause::Refusal;
use crate::protocol::treasury::TreasuryMessage;

/// What one shard tells another. Encoded: variants are only ever added at the end (A10).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub enum Message {
    /// Here is money.
    Pay(Payment),
    /// What became of the payments among the messages from one number to another: those listed were refused, the rest
    /// were credited. Every payment is settled once, in order.
    Settled {
        /// The number of the first of them.
        from: u64,
        /// The number of the last of them.
        to: u64,
        /// Those refused, in order, and why; a bounded number.
        refused: Vec<(u64, Refusal)>,
    },
    /// Here a consistent cut of this number was made: what comes before it belongs to the cut, what comes after does not.
    Marker(u64),
    /// The meta group to a shard: this is known from now on.
    Record {
        /// Under which name.
        name: Name,
        /// The version of the change.
        version: u64,
        /// What is known.
        record: Record,
    },
    /// The meta group to a shard: it is this late, and everything published before was sent before.
    Told(Time),
    /// A shard to the meta group: what it has heard.
    Heard {
        /// It was told that it is this late.
        at: Time,
        /// The version of the last change that it was told of.
        version: u64,
    },
    /// The same of a whole cut: whoever meets it keeps its accounts and holds too.
    WholeMarker(u64),
    /// The same of a state cut: whoever meets it keeps all of its state.
    StateMarker {
        /// The cut's number.
        cut: u64,
        /// The last message of the receiver's that the sender had applied when it made the cut.
        inbox: u64,
    },
    /// An order has something to say to an account of the receiver's. It is settled like a payment, so that nothing of it is kept for long.
    Notice(Notice),
    /// A merchant with a bucket on the receiving shard was frozen or unfrozen.
    Freeze(BucketFreeze),
    /// The sender has applied the [`Self::Freeze`] of this request.
    FreezeConfirmed(TransferId),
    /// A copy of an annotation, for the receiver's statements and events. It is settled like a notice.
    Annotation(Box<(Annotated, StoredAnnotation)>),
    /// A message for an order on the receiving shard. It is settled like a notice.
    Order(Box<OrderMessage>),
    /// Something about overdraft caps or distributed income. Never sent below level 3.
    Treasury(Box<TreasuryMessage>),
    /// A step of a transaction, from feature level 3. It is settled like a notice.
    Transaction(Box<TransactionMessage>),
}

impl Message {
    /// Whether it is no payment but counts towards [`UNSETTLED_MAX`].
    pub(crate) const fn is_notice(&self) -> bool {
        matches!(
            self,
            Self::Notice(_)
                | Self::Freeze(_)
                | Self::Annotation(_)
                | Self::Order(_)
                | Self::Treasury(_)
                | Self::Transaction(_)
        )
    }

    pub(crate) const fn is_for_order(&self) -> bool {
        matches!(self, Self::Order(_))
    }
}

/// A message on its way: its number in the channel, from 1 on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Numbered {
    /// Its number.
    pub number: u64,
    /// What it says.
    pub message: Message,
}

/// A merchant's freeze, as sent to the shard of one of its buckets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct BucketFreeze {
    /// The merchant's account.
    pub merchant: AccountId,
    /// The merchant's tenant.
    pub tenant: TenantId,
    /// The widest of its freezes; `None` when the last one was lifted.
    pub scope: Option<FreezeScope>,
    /// The request that waits for the confirmation, if one does.
    pub request: Option<TransferId>,
}

/// A message from one order to another.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct OrderMessage {
    pub(crate) from: OrderId,
    pub(crate) to: OrderId,
    pub(crate) tenant: TenantId,
    pub(crate) currency: Currency,
    pub(crate) kind: MessageKind,
    pub(crate) bytes: Arc<[u8]>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) enum MessageKind {
    Sent,
    /// On its way back to the sender. It is never returned again.
    Returned(Rejection),
    /// An [`crate::Effect::Tell`] whose target may be dormant.
    Told,
    /// The amount of a refund that waits in credit clearing. It reaches a line of any tenant.
    Refund,
}

/// Something that can have an annotation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub enum Annotated {
    /// A request, by its place in the log: a transfer, a posted hold, a refund or an update.
    Transfer(TransferId),
    /// A hold.
    Hold(HoldId),
    /// An account as it is now.
    Account(AccountId),
    /// An account as it was opened.
    Opening(AccountId),
    /// A charge or an envelope.
    Order(OrderId),
}

/// An annotation and its author.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct StoredAnnotation {
    /// The tenant that wrote it.
    pub tenant: TenantId,
    /// The memo and the metadata.
    pub annotation: Annotation,
}
