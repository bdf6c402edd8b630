//! What one shard sends another over their channel. It enters the receiver's log as a command.

pub(crate) mod payment;
pub(crate) mod privacy;
pub(crate) mod two_phase;

use std::sync::Arc;

use bincode::{Decode, Encode};

use crate::model::account_kind::AccountKind;
use crate::model::amount::Currency;
use crate::model::annotation::Annotation;
use crate::model::event::Notice;
use crate::model::freeze::FreezeScope;
use crate::model::id::{AccountId, HoldId, OrderId, TenantId, Time, TransferId};
use crate::protocol::directory::{Name, Record};
use crate::protocol::message::payment::Payment;
use crate::protocol::message::privacy::PrivacyMessage;
use crate::protocol::message::two_phase::TransactionMessage;
use crate::protocol::rejection::Rejection;
use crate::protocol::rejection::cause::Refusal;
use crate::protocol::treasury::TreasuryMessage;

/// A message from one shard to another. The enum is encoded, so new variants go at the end (A10).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub enum Message {
    Pay(Payment),
    /// The result of the payments among messages `from` to `to`. Those in `refused` were refused,
    /// and the rest were credited. Every payment is settled once, in order.
    Settled {
        from: u64,
        /// Inclusive.
        to: u64,
        /// In order, and at most `REFUSED_MAX`.
        refused: Vec<(u64, Refusal)>,
    },
    /// The Chandy–Lamport marker of a consistent cut. The messages before it belong to the cut.
    Marker(u64),
    /// A directory change, from the meta group to a shard.
    Record {
        name: Name,
        /// The directory version of the change.
        version: u64,
        record: Record,
    },
    /// A heartbeat from the meta group with its log time. Every change published before that time
    /// has been sent.
    Told(Time),
    /// A shard's acknowledgement to the meta group.
    Heard {
        /// The time of the last [`Self::Told`] that the shard applied.
        at: Time,
        /// The version of the last directory change that the shard applied.
        version: u64,
    },
    /// The marker of a whole cut, for which each shard also keeps its accounts and holds.
    WholeMarker(u64),
    /// The marker of a state cut, for which each shard keeps all of its state.
    StateMarker {
        cut: u64,
        /// The last of the receiver's messages that the sender had applied when it made the cut.
        inbox: u64,
    },
    /// A notice from an order to an account on the receiving shard. It counts towards the backlog
    /// like a payment.
    Notice(Notice),
    /// A merchant with a bucket on the receiving shard was frozen or unfrozen.
    Freeze(BucketFreeze),
    /// The sender has applied the [`Self::Freeze`] of this request.
    FreezeConfirmed(TransferId),
    /// A copy of an annotation, for the receiver's statements and events. It is settled like a notice.
    Annotation(Box<(Annotated, StoredAnnotation)>),
    /// A message for an order on the receiving shard. It is settled like a notice.
    Order(Box<OrderMessage>),
    /// A message about caps or distributed income. Never sent below level 3.
    Treasury(Box<TreasuryMessage>),
    /// A step of a transaction, from feature level 3. It is settled like a notice.
    Transaction(Box<TransactionMessage>),
    /// A message about a wallet's key, from feature level 4. It is settled like a notice.
    Privacy(Box<PrivacyMessage>),
}

impl Message {
    /// Whether it counts towards [`UNSETTLED_MAX`] without being a payment.
    pub(crate) const fn is_notice(&self) -> bool {
        matches!(
            self,
            Self::Notice(_)
                | Self::Freeze(_)
                | Self::Annotation(_)
                | Self::Order(_)
                | Self::Treasury(_)
                | Self::Transaction(_)
                | Self::Privacy(_)
        )
    }

    /// Whether a caller may be waiting for it. A claim is answered before its share arrives. An
    /// answer, annotation or key is only as urgent as the message that it belongs to.
    pub(crate) fn is_urgent(&self) -> bool {
        if let Self::Pay(payment) = self {
            let order = OrderId::of_payee(payment.debit);
            return order.is_none_or(|it| it.kind() != Some(AccountKind::Envelope));
        }
        !matches!(self, Self::Settled { .. } | Self::Annotation(_) | Self::Privacy(_))
    }

    pub(crate) const fn is_for_order(&self) -> bool {
        matches!(self, Self::Order(_))
    }
}

/// A message with its number in the channel. Numbers start at 1.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Numbered {
    pub number: u64,
    pub message: Message,
}

/// A merchant's freeze, as sent to the shard of one of its buckets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct BucketFreeze {
    pub merchant: AccountId,
    pub tenant: TenantId,
    /// The widest of its freezes; `None` when the last one was lifted.
    pub scope: Option<FreezeScope>,
    /// The request that waits for the confirmation, if any.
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
    /// A payment within a slot, for the payer's meter. No order receives it.
    Metered,
}

/// Something that can have an annotation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub enum Annotated {
    /// A request, by its place in the log: a transfer, a posted hold, a refund or an update.
    Transfer(TransferId),
    Hold(HoldId),
    /// An account as it is now.
    Account(AccountId),
    /// An account as it was opened.
    Opening(AccountId),
    /// A charge or an envelope.
    Order(OrderId),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct StoredAnnotation {
    pub tenant: TenantId,
    pub annotation: Annotation,
}
