//! The logic of an account's actor.
//!
//! Invariants:
//! - Requests leave in arrival order.
//! - A request waits only while another is in flight, whose completion will release it.

use std::collections::VecDeque;

use bytes::Bytes;

use ledger::ScopedKey;
use ledger::batch::BATCH_REQUESTS_MAX;
use xxhash_rust::xxh3::xxh3_128;

use super::originals::{Original, Originals};
use crate::frames::{FrameNo, Waiter};
use crate::outgoing::Away;

/// Requests of one account in flight: one full batch, so that an account alone on its shard still fills its batches.
pub(super) const IN_FLIGHT_MAX: usize = BATCH_REQUESTS_MAX;

/// Requests that may wait in an account's mailbox. More are refused as `OVERLOADED`.
const MAILBOX_MAX: usize = 4 * BATCH_REQUESTS_MAX;

/// The messages of an account's actor, and their replies.
pub trait AccountActor: Default {
    fn submit(&mut self, message: Submit) -> Admission;

    /// Records that a request is no longer in flight.
    fn complete(&mut self, message: Complete) -> Completed;

    /// Whether a request with this key waits or is in flight.
    fn has(&mut self, key: ScopedKey) -> bool;
}

/// A request on its way to the log.
#[derive(Clone, Debug)]
pub struct QueuedRequest {
    pub(crate) waiter: Waiter,
    pub(crate) key: ScopedKey,
    /// The length-prefixed record, exactly as it will be in the log.
    pub(crate) record: Bytes,
    /// Its payments to other shards.
    pub(crate) away: Away,
}

#[derive(Debug)]
pub struct Submit {
    pub(super) request: QueuedRequest,
    /// The requests that the account may have in flight at present.
    pub(super) share: usize,
    /// Whether this request binds the actor to a new account. Any remaining state belongs to the
    /// previous one.
    pub(super) activates: bool,
}

/// The actor's decision on a new request.
#[derive(Debug)]
pub enum Admission {
    /// Propose it now.
    Propose(QueuedRequest),
    /// It waits in the mailbox, with these payments to other shards.
    Wait(Away),
    /// It duplicates an open request, and gets that one's answer. The ledger would replay it too,
    /// but joining keeps retry storms out of the log.
    Join,
    Refuse,
}

/// A request was applied, or has failed.
#[derive(Clone, Copy, Debug)]
pub struct Complete {
    pub(super) key: ScopedKey,
    pub(super) waiter: Waiter,
    /// As in [`Submit`].
    pub(super) share: usize,
}

#[derive(Debug, Default)]
pub struct Completed {
    /// The callers that get the same answer.
    pub(crate) copies: Vec<Waiter>,
    /// The waiting requests to propose now.
    pub(crate) released: Vec<QueuedRequest>,
}

#[derive(Debug, Default)]
pub struct AccountState {
    originals: Originals,
    mailbox: VecDeque<QueuedRequest>,
    in_flight: usize,
    /// The last frame that was admitted without waiting. The share limit never splits a frame, so a
    /// batch that funds accounts and then spends from them keeps its order.
    admitted: Option<FrameNo>,
}

impl AccountActor for AccountState {
    fn submit(&mut self, Submit { request, share, activates }: Submit) -> Admission {
        if activates {
            self.originals.clear();
            self.in_flight = 0;
        }
        let (waiter, digest) = (request.waiter, xxh3_128(&request.record));
        match self.originals.get(request.key) {
            Some(original) if original.digest == digest => {
                self.originals.join(request.key, waiter);
                return Admission::Join;
            }
            _ if self.mailbox.len() >= MAILBOX_MAX => return Admission::Refuse,
            // A different request under the same key is proposed too, and the ledger rejects it.
            Some(_) => {}
            None => self.originals.insert(request.key, Original { waiter, digest }),
        }
        let limit = if self.admitted == Some(waiter.frame) { IN_FLIGHT_MAX } else { share };
        if self.mailbox.is_empty() && self.in_flight < limit {
            self.in_flight = self.in_flight.saturating_add(1);
            self.admitted = Some(waiter.frame);
            return Admission::Propose(request);
        }
        let away = request.away.clone();
        self.mailbox.push_back(request);
        Admission::Wait(away)
    }

    fn complete(&mut self, Complete { key, waiter, share }: Complete) -> Completed {
        let mut completed =
            Completed { copies: self.originals.remove(key, waiter), released: Vec::new() };
        self.in_flight = self.in_flight.saturating_sub(1);
        if self.mailbox.is_empty() {
            if self.in_flight <= 1 {
                self.mailbox.shrink_to_fit();
            }
        // Waiting until half of the share is free releases requests in runs instead of one by one.
        } else if self.in_flight <= share / 2 {
            let room = share.saturating_sub(self.in_flight).min(self.mailbox.len());
            self.in_flight = self.in_flight.saturating_add(room);
            completed.released = self.mailbox.drain(..room).collect();
        }
        completed
    }

    fn has(&mut self, key: ScopedKey) -> bool {
        self.originals.get(key).is_some()
    }
}
