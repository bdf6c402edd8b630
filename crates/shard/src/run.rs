//! Runs: records that are proposed together. A run is consecutive records of one frame, or one
//! cross-shard batch.

use std::time::Instant;

use bytes::Bytes;
use ledger::{Operation, ScopedKey};

use crate::account::QueuedRequest;
use crate::cross_shard_batch::Channel;
use crate::frames::Waiter;
use crate::proposer::ENTRY_BYTES_MAX;

/// The most requests in a run. Entries and turns end between runs, so a large frame is cut into many.
const RUN_REQUESTS_MAX: usize = 64;

/// A cross-shard batch's number within a leader term.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CrossShardBatchNo(pub u64);

#[derive(Debug)]
pub struct Run {
    pub(crate) load: Load,
    pub(crate) count: usize,
    pub(crate) records: Bytes,
}

impl Run {
    /// When its frame arrived. `None` if no client waits for it.
    pub(crate) const fn arrived(&self) -> Option<Instant> {
        match &self.load {
            Load::Requests(requests) => requests.arrived,
            Load::CrossShardBatch(_) => None,
        }
    }

    /// The operations of its records, without consecutive duplicates.
    pub(crate) fn kinds(&self) -> impl Iterator<Item = Operation> {
        let (keys, cross_shard_batch) = match &self.load {
            Load::Requests(requests) => (requests.keys.as_slice(), None),
            Load::CrossShardBatch(_) => (&[][..], Some(Operation::Deliver)),
        };
        let alike = keys.chunk_by(|one, next| one.operation == next.operation);
        alike.filter_map(|keys| keys.first()).map(|key| key.operation).chain(cross_shard_batch)
    }
}

/// The source of a run's records.
#[derive(Debug)]
pub(crate) enum Load {
    Requests(Requests),
    CrossShardBatch(CrossShardBatchNo),
}

/// Clients' requests, in the order of their records.
#[derive(Debug, Default)]
pub(crate) struct Requests {
    pub(crate) waiters: Vec<Waiter>,
    pub(crate) keys: Vec<ScopedKey>,
    /// Their payments to other shards.
    pub(crate) away: Vec<(Channel, u32)>,
    /// When their frame arrived, if it still waits.
    pub(crate) arrived: Option<Instant>,
}

/// A run that is being built from one frame's requests.
pub(crate) struct Gathering {
    requests: Requests,
    records: Vec<u8>,
}

impl Gathering {
    /// Starts with `first`, and preallocates for the following requests of the same frame.
    pub(crate) fn new(first: &QueuedRequest, next: &[QueuedRequest]) -> Self {
        let beside = next.iter().take_while(|next| next.waiter.frame == first.waiter.frame);
        let orders = std::iter::once(first).chain(beside).take(RUN_REQUESTS_MAX);
        let (count, bytes) = orders.fold((0_usize, 0_usize), |(count, bytes), order| {
            (count.saturating_add(1), bytes.saturating_add(order.record.len()))
        });
        let (waiters, keys) = (Vec::with_capacity(count), Vec::with_capacity(count));
        let requests = Requests { waiters, keys, ..Requests::default() };
        let mut run = Self { requests, records: Vec::with_capacity(bytes.min(ENTRY_BYTES_MAX)) };
        run.push(first);
        run
    }

    /// Whether a request belongs to the same frame, and fits.
    pub(crate) fn takes(&self, order: &QueuedRequest) -> bool {
        self.requests.waiters.first().is_some_and(|first| first.frame == order.waiter.frame)
            && self.requests.keys.len() < RUN_REQUESTS_MAX
            && self.records.len().saturating_add(order.record.len()) <= ENTRY_BYTES_MAX
    }

    pub(crate) fn push(&mut self, order: &QueuedRequest) {
        self.requests.waiters.push(order.waiter);
        self.requests.keys.push(order.key);
        if !order.away.is_empty() {
            self.requests.away.extend_from_slice(&order.away);
        }
        self.records.extend_from_slice(&order.record);
    }

    pub(crate) fn finish(self, arrived: Option<Instant>) -> Run {
        let count = self.requests.keys.len();
        let requests = Requests { arrived, ..self.requests };
        Run { load: Load::Requests(requests), count, records: self.records.into() }
    }
}
