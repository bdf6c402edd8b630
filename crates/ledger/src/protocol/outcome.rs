//! What became of a request: posted or rejected, replicated, final.

use bincode::{Decode, Encode};

use crate::model::id::{AccountId, OrderId, TenantId, Time, TransferId};
use crate::model::key::ScopedKey;
use crate::model::order_kind::OrderKind;
use crate::model::peer_set::PeerSet;
use crate::model::slots::Slot;
use crate::protocol::rejection::Rejection;
use crate::{codec, hash};

/// What the ledger did.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, Hash)]
pub struct Posted {
    /// Where it stands in the log; the name of the transfer, if it moved money.
    pub transfer: TransferId,
    /// When, in log time.
    pub at: Time,
}

impl Posted {
    /// The order of this kind that another one has made with the request, in its slot. No other order ever has this id, also where a log
    /// begins anew after a restoration: a bank may be asked under it.
    ///
    /// # Panics
    /// When no order is of this kind.
    #[must_use]
    pub fn made(&self, kind: impl Into<OrderKind>, slot: Slot) -> OrderId {
        let mut name = Vec::with_capacity(32);
        codec::put_hot(self, &mut name);
        OrderId::of_kind(kind.into(), hash::fingerprint(&name), slot)
    }
}

/// Posted or rejected. Once given under a key, it is the only outcome that key will ever have (A4).
pub type Outcome = Result<Posted, Rejection>;

/// What one batch brought.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Decided {
    /// What is said to each request, in order.
    pub answers: Vec<Said>,
    /// The requests that were pending, and have their outcome now.
    pub finals: Vec<(ScopedKey, Outcome)>,
    /// The peers for which messages have joined their channels.
    pub sent_to: PeerSet,
    /// What orders gave of their own choosing, in minor units, by the place of the request in the batch: shares of envelopes.
    pub shares: Vec<(u16, u32)>,
    /// Orders that were due, got a message or became dormant. They add history that the entry's size does not show.
    pub settled: u16,
    /// About how much memory its child records take, without the journal. That can be far more than its
    /// size in the log: a short request that posts a hold copies and indexes the hold's metadata.
    pub child_bytes: usize,
    /// The orders whose external calls the leader must make.
    pub external_calls: Vec<OrderId>,
    /// Who has new events, each with his tenant: once for each report, and for each posting of an account that an order follows.
    pub reported: Vec<(TenantId, AccountId)>,
    /// The first order whose step failed with no caller to hear of it, and why.
    pub failed_step: Option<(OrderId, Rejection)>,
}

/// What a batch says to one request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Said {
    /// Its outcome.
    Now(Answer),
    /// That its outcome waits for another shard: it will be among the `finals` of a later batch.
    Later {
        /// Whether this is a repetition: an earlier batch has begun it.
        replayed: bool,
    },
}

impl Said {
    /// The answer, if it was given now.
    #[must_use]
    pub const fn now(&self) -> Option<Answer> {
        match self {
            Self::Now(answer) => Some(*answer),
            Self::Later { .. } => None,
        }
    }
}

/// An outcome, and whether it had been given before.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Answer {
    /// The outcome.
    pub outcome: Outcome,
    /// Whether this is a repetition: the ledger changed nothing now.
    pub replayed: bool,
}
