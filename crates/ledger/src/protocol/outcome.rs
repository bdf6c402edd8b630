//! The results of applying requests. An outcome is posted or rejected, replicated, and final.

use bincode::{Decode, Encode};

use crate::model::account_kind::AccountKind;
use crate::model::id::{AccountId, OrderId, TenantId, Time, TransferId};
use crate::model::key::{Operation, ScopedKey};
use crate::model::order_kind::{OrderKind, SubKind};
use crate::model::peer_set::PeerSet;
use crate::model::slots::Slot;
use crate::protocol::rejection::Rejection;
use crate::{codec, hash};

/// A successful outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, Hash)]
pub struct Posted {
    /// The request's position in the log, which is the transfer's id if it moved money.
    pub transfer: TransferId,
    /// The log time.
    pub at: Time,
}

impl Posted {
    /// The id of an order that another order creates during this request. It is unique even if a
    /// restored cluster reuses log indexes, so it can identify a call to a bank.
    ///
    /// # Panics
    /// If no order can be of this kind.
    #[must_use]
    pub fn made(&self, kind: impl Into<OrderKind>, slot: Slot) -> OrderId {
        let mut name = Vec::with_capacity(32);
        codec::put_hot(self, &mut name);
        OrderId::of_kind(kind.into(), hash::fingerprint(&name), slot)
    }
}

/// Posted or rejected. A key's first outcome is its only one (A4).
pub type Outcome = Result<Posted, Rejection>;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Decided {
    /// One for each request, in order.
    pub answers: Vec<RequestResult>,
    /// The outcomes of earlier requests that were pending until this batch.
    pub finals: Vec<(ScopedKey, Outcome)>,
    /// The peers that have new messages to be relayed.
    pub sent_to: PeerSet,
    /// Those of them whose new messages no caller waits for.
    pub can_wait: PeerSet,
    /// The envelope shares that were claimed: the request's position in the batch, and the amount
    /// in minor units.
    pub shares: Vec<(u16, u32)>,
    /// The envelopes that have ended, for the leader to cache.
    pub ended_envelopes: Vec<OrderId>,
    /// The accounts that have lost credentials, which gateways may have cached.
    pub revoked: Vec<Revocation>,
    /// The number of orders that were due, got a message or became dormant. They add history that
    /// the entry's size does not show.
    pub settled: u16,
    /// Approximate memory use of the batch's child records, excluding the journal. This can far
    /// exceed the batch's size in the log: a short request that posts a hold copies and indexes the
    /// hold's metadata.
    pub child_bytes: usize,
    /// The orders whose external calls the leader must make.
    pub external_calls: Vec<OrderId>,
    /// The accounts with new events: once for each report, and for each posting of an account that
    /// an order follows.
    pub reported: Vec<(TenantId, AccountId)>,
    /// The first order whose background step failed, and why.
    pub failed_step: Option<(OrderId, Rejection)>,
}

/// An account that has lost credentials, and its orders through which a request can end them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Revocation {
    pub account: AccountId,
    pub record: OrderId,
    pub closure: OrderId,
}

impl Revocation {
    /// The [subjects](ScopedKey::subject) of the requests that may have caused it.
    #[must_use]
    pub fn subjects(&self) -> [u128; 3] {
        [self.account.to_u128(), self.record.to_u128(), self.closure.to_u128()]
    }

    /// Whether a request with this key can end any credential.
    #[must_use]
    pub fn may_follow(key: &ScopedKey) -> bool {
        let order = OrderId::from_u128(key.subject);
        key.operation == Operation::Close
            || (key.operation == Operation::Act
                && (order.kind() == Some(AccountKind::Customer)
                    || order.product() == Some(SubKind::Closure.into())))
    }
}

/// A batch's result for one request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestResult {
    /// The outcome is final.
    Now(Answer),
    /// The request is pending on another shard. Its outcome will be in the `finals` of a later
    /// batch.
    Later {
        /// Whether the request was already pending.
        replayed: bool,
    },
    /// A reversal was not executed, because its original may be [archived](crate::archive).
    NeedsOriginal,
    /// The request was not executed, because the cluster that was lost may have used a card for it. Its key stays free.
    CardsWaiting,
}

impl RequestResult {
    /// `None` if the request has no outcome yet.
    #[must_use]
    pub const fn now(&self) -> Option<Answer> {
        match self {
            Self::Now(answer) => Some(*answer),
            Self::Later { .. } | Self::NeedsOriginal | Self::CardsWaiting => None,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Answer {
    pub outcome: Outcome,
    /// Whether the key already had this outcome, so that nothing changed.
    pub replayed: bool,
}
