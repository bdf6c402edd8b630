//! Builds log entries. Each sealed batch becomes one entry, with its records exactly as the
//! gateways encoded them.

use std::time::Instant;

use bytes::{BufMut, Bytes, BytesMut};
use consensus::Replica;
use group_commit::{Batch as Sealed, Limits, Weight};
use ledger::batch::{BATCH_HEAD_BYTES, BATCH_REQUESTS_MAX, Batch};
use ledger::{AccountId, Command, Operation, Request, Time};

use crate::run::Run;

/// The most bytes of records in one entry, so that many entries fit into one Raft message. A batch
/// of very large transfers is split.
pub(crate) const ENTRY_BYTES_MAX: usize = 1 << 20;

/// While this many entries are in flight, the next one gathers. More would only make entries
/// smaller.
pub(crate) const ENTRIES_IN_FLIGHT_MAX: usize = 4;

/// The most requests in the entries that are in flight.
pub(crate) const REQUESTS_IN_FLIGHT_MAX: usize = ENTRIES_IN_FLIGHT_MAX * BATCH_REQUESTS_MAX;

/// The most queued client requests: 32 full batches, a fraction of a second's work.
pub(crate) const CLIENTS_WAITING_MAX: usize = 32 * BATCH_REQUESTS_MAX;

/// Beyond that, a lane may still queue this many, so that one lane's backlog shuts out no other.
pub(crate) const LANE_RESERVE: usize = BATCH_REQUESTS_MAX;

/// The most queued client requests, with the lanes' reserves.
pub(crate) const RESERVED_WAITING_MAX: usize = CLIENTS_WAITING_MAX + 8 * LANE_RESERVE;

/// The most queued records, including cross-shard batches. Those have reserved room, so that a
/// flood of requests cannot block the answers that other clients wait for. A batch that does not
/// fit is sent again.
const WAITING_REQUESTS_MAX: usize = RESERVED_WAITING_MAX + 32 * BATCH_REQUESTS_MAX;

const WAITING_BYTES_MAX: usize = 64 << 20;

pub(crate) const LIMITS: Limits = Limits {
    waiting_max: Weight { items: WAITING_REQUESTS_MAX, bytes: WAITING_BYTES_MAX },
    batch_max: Weight { items: BATCH_REQUESTS_MAX, bytes: ENTRY_BYTES_MAX },
    batches_in_flight_max: ENTRIES_IN_FLIGHT_MAX,
};

/// Gives an audit or backfill request a subject on its shard, so that apply can find that shard in
/// the group. In epoch 0 the subject stays 0, because it scopes the key, and an older release may
/// have proposed the same request under that key.
pub(crate) fn addressed_to(replica: &Replica, mut request: Request) -> Request {
    if replica.group().id().epoch() > 0
        && let Command::Audit { books, .. } | Command::Backfill { books, .. } = &mut request.command
    {
        let shards = replica.with_ledger(|ledger| ledger.books().shards);
        *books = AccountId::in_slot(0, shards.first_slot(replica.shard()));
    }
    request
}

/// A batch that is being proposed, with the runs that it contains.
pub struct Entry {
    /// The leader term in which it was sealed. A later term ignores its result.
    pub leader_term: u64,
    pub bytes: Bytes,
    pub(crate) sealed: Sealed<Run>,
    /// When the frame of its first request arrived. `None` if no client waits for it.
    pub(crate) arrived: Option<Instant>,
    pub(crate) count: u32,
}

impl Entry {
    /// Encodes a batch with its timestamp.
    pub(crate) fn new(leader_term: u64, at: Time, sealed: Sealed<Run>) -> Self {
        let size: usize = sealed.items.iter().map(|run| run.records.len()).sum();
        let count: usize = sealed.items.iter().map(|run| run.count).sum();
        let count = u32::try_from(count).expect("a batch has at most 2,048 requests");
        let mut bytes = BytesMut::with_capacity(size.saturating_add(BATCH_HEAD_BYTES));
        bytes.put_slice(&Batch::head(at, count));
        for run in &sealed.items {
            bytes.put_slice(&run.records);
        }
        let arrived = sealed.items.iter().filter_map(Run::arrived).min();
        Self { leader_term, bytes: bytes.freeze(), sealed, arrived, count }
    }

    /// The distinct operations in it. A pending request counts in its own entry, and not in the one
    /// that settles it.
    pub(crate) fn kinds(&self) -> Vec<Operation> {
        let mut kinds = Vec::new();
        for kind in self.sealed.items.iter().flat_map(Run::kinds) {
            if !kinds.contains(&kind) {
                kinds.push(kind);
            }
        }
        kinds
    }
}

impl std::fmt::Debug for Entry {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let runs = self.sealed.items.len();
        f.debug_struct("Entry")
            .field("leader_term", &self.leader_term)
            .field("runs", &runs)
            .finish_non_exhaustive()
    }
}
