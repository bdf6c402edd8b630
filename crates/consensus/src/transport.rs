//! The transport between nodes. Every node has up to four *lanes* to every other, each a
//! bidirectional stream of *parcels*.
//!
//! - The **bulk** lane carries the entries of all groups, pipelined. The **control** lane carries
//!   votes and heartbeats, which must not wait behind entries. The **snapshot** lane carries pages
//!   and volumes, which must not delay either. The **cross-shard** lane carries batches between
//!   shards, in [`bundle`]s.
//! - A parcel holds all messages that were queued while the previous parcel was being written.
//!   Under load many groups share one write, and an idle link sends each message at once. No timer
//!   is involved.
//! - The dialler sends requests, and the listener replies with the request's number. The opposite
//!   direction has its own lanes, so a node's replies never queue behind its own requests.
//! - On a node with several threads, a busy worker dials additional lanes for itself
//!   ([`worker_lanes`]).
//! - Both sides begin with a greeting, which has their node id, their disk id and the intended
//!   peer. A node is refused if its disk id is not the recorded one ([`crate::peers::roster`]), or
//!   if its certificate is another node's ([`tls`]).
//!
//! Only [`dial`] and [`service`] use tonic's streams. All other code sends [`Message`]s through a
//! [`link::Link`] and receives them with a [`listener::Listener`], so a simulated network can
//! replace gRPC ([`Roads`]).

mod bundle;
mod codec;
mod dial;
mod lanes;
mod link;
mod listener;
mod network;
mod roads;
mod service;
#[cfg(feature = "simulated")]
pub(crate) mod simulated;
mod tls;
mod worker_lanes;

use std::time::Duration;

use bytes::Bytes;
use futures::Stream;
use strum::{EnumIter, FromRepr};
use tokio::sync::mpsc;

pub(crate) use link::{CallError, Link};
pub(crate) use network::{GroupPeers, Peers};
pub(crate) use proto::{Message, Parcel};
pub use roads::Roads;
pub use service::{PeerService, tune};
pub use tls::{Certified, PeerTls};
pub(crate) use worker_lanes::WorkerLanes;

#[allow(
    unreachable_pub,
    clippy::all,
    clippy::allow_attributes_without_reason,
    reason = "generated code"
)]
pub(crate) mod proto {
    tonic::include_proto!("paycore.peer.v1");
}

/// The capacity of a lane's queue. Senders limit their own requests in flight, so this is only a
/// safety net.
const QUEUE_MESSAGES_MAX: usize = 4_096;

/// The maximum size of a parcel, unless a single message is larger. The overhead is then
/// negligible, and the receiver can still start early.
const PARCEL_BYTES_MAX: usize = 1 << 20;
const PARCEL_MESSAGES_MAX: usize = 512;

/// The largest parcel that a node accepts: a full parcel, plus one message of entries (4 MiB) or
/// one larger entry.
const PARCEL_READ_BYTES_MAX: usize = 32 << 20;

/// The HTTP/2 window: the bandwidth-delay product of a 10 Gb/s link with 5 ms of delay.
const WINDOW_BYTES: u32 = 8 << 20;

/// The HTTP/2 frame size. Entries are about 100 kB, and the default of 16 KiB would cut each into
/// six frames.
const FRAME_BYTES: u32 = 256 << 10;

/// The dialler's keepalive interval, and also its keepalive timeout. Their sum is well below the
/// shortest election timeout.
const PROBE_EVERY: Duration = Duration::from_millis(300);

/// The keepalive interval where fast detection is not needed: on snapshot lanes, to far peers, and
/// on the listening side. Two nodes have up to eight connections, so keepalives are much of an idle
/// node's work.
const PROBE_SELDOM: Duration = Duration::from_secs(2);

/// One of the streams between two nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, EnumIter, FromRepr)]
#[repr(u32)]
pub(crate) enum Lane {
    /// Log entries.
    Bulk = 1,
    /// Votes, Raft heartbeats and node heartbeats.
    Control = 2,
    /// Pages and volumes.
    Snapshot = 3,
    CrossShard = 4,
}

impl Lane {
    const fn number(self) -> u32 {
        self as u32
    }

    /// The dialler's keepalive interval on this lane.
    const fn probe_every(self, is_near: bool) -> Duration {
        match self {
            Self::Bulk | Self::Control | Self::CrossShard if is_near => PROBE_EVERY,
            _ => PROBE_SELDOM,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumIter, FromRepr)]
#[repr(u32)]
pub(crate) enum Kind {
    /// A reply. Its content depends on the request.
    Answer = 1,
    /// A reply that carries a [`PeerRefusal`].
    Refusal = 2,
    /// Entries within a session. Replies come in order, and the session ends with the first
    /// rejected request.
    Append = 3,
    /// A Raft heartbeat, which also confirms reads. It has no entries and no session.
    Heartbeat = 4,
    Vote = 5,
    /// Asks whether the receiver would grant its vote.
    PreVote = 6,
    /// The leader transfers leadership to the receiver.
    Transfer = 7,
    /// Clock, acknowledgements and digests, several times a second.
    NodeHeartbeat = 8,
    /// Asks for the sender's promises, as the receiver witnessed them.
    Recall = 9,
    /// Offers a snapshot. The reply is the first range needed.
    Offer = 10,
    /// A piece of a snapshot.
    Piece = 11,
    /// The snapshot is complete: verify and install it.
    Install = 12,
    CrossShard = 13,
    /// A rebuilding replica requests a checkpoint that reaches its log's purge point.
    Want = 14,
    /// Offers groups that the sender leads to a less busy node.
    OfferLead = 15,
    /// An operator chose the receiver as the leader.
    PinLead = 16,
    /// Asks how far the receiver has applied a group's log.
    AppliedIndex = 17,
    /// A cross-shard batch for a node that the sender cannot reach.
    Detour = 18,
    /// The sender requests leadership, because a gateway reaches it but not the leader.
    AskForLead = 19,
    /// Asks whether the receiver can read an archive object.
    ProbeObject = 20,
    /// Several cross-shard batches, each of which gets a reply.
    Bundle = 21,
}

impl Kind {
    const fn number(self) -> u32 {
        self as u32
    }
}

impl Message {
    /// A request. The link assigns its number.
    pub(crate) fn question(group: ledger::GroupId, kind: Kind, head: Bytes) -> Self {
        let (bodies, acked) = (Vec::new(), Bytes::new());
        Self { group: group.to_bits(), request: 0, kind: kind.number(), head, bodies, acked }
    }

    /// The reply to a request.
    fn answer(group: u32, request: u64, answer: Result<Bytes, PeerRefusal>) -> Self {
        let (kind, head) = match answer {
            Ok(head) => (Kind::Answer, head),
            Err(refusal) => (Kind::Refusal, Bytes::copy_from_slice(&[refusal.number()])),
        };
        let (bodies, acked) = (Vec::new(), Bytes::new());
        Self { group, request, kind: kind.number(), head, bodies, acked }
    }

    fn bytes(&self) -> usize {
        let bodies: usize = self.bodies.iter().map(Bytes::len).sum();
        // A generous allowance for each field's tag and length.
        bodies
            .saturating_add(self.head.len())
            .saturating_add(self.acked.len())
            .saturating_add(self.bodies.len().saturating_mul(6))
            .saturating_add(32)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, FromRepr)]
#[repr(u8)]
pub(crate) enum PeerRefusal {
    /// The peer has not started, has no replica of the group, or is stopping.
    #[error("the group is not running on the peer")]
    NotRunning = 1,
    #[error("the peer cannot decode the request")]
    Unreadable = 2,
    /// The peer cannot accept the snapshot's piece. Send the offer again.
    #[error("the peer did not expect this piece of the snapshot")]
    OutOfStep = 3,
    /// The peer must not lead.
    #[error("the node is drained")]
    Drained = 4,
}

impl PeerRefusal {
    const fn number(self) -> u8 {
        self as u8
    }
}

/// Packs a queue into parcels. Each parcel takes what is queued when the stream is ready for it.
fn parcels(queue: mpsc::Receiver<Message>) -> impl Stream<Item = Parcel> + Send + 'static {
    futures::stream::unfold((queue, None::<Message>), |(mut queue, left_over)| async move {
        let first = match left_over {
            Some(message) => message,
            None => queue.recv().await?,
        };
        let mut bytes = first.bytes();
        let mut messages = vec![first];
        let mut left_over = None;
        while messages.len() < PARCEL_MESSAGES_MAX {
            let Ok(next) = queue.try_recv() else { break };
            bytes = bytes.saturating_add(next.bytes());
            if bytes > PARCEL_BYTES_MAX {
                left_over = Some(next);
                break;
            }
            messages.push(next);
        }
        Some((Parcel { greeting: None, messages }, (queue, left_over)))
    })
}

#[cfg(test)]
mod tests;
