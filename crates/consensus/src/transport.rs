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
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Lane {
    /// Log entries.
    Bulk,
    /// Votes, Raft heartbeats and node heartbeats.
    Control,
    /// Pages and volumes.
    Snapshot,
    CrossShard,
}

impl Lane {
    pub(crate) const ALL: [Self; 4] = [Self::Bulk, Self::Control, Self::Snapshot, Self::CrossShard];

    const fn number(self) -> u32 {
        match self {
            Self::Bulk => 1,
            Self::Control => 2,
            Self::Snapshot => 3,
            Self::CrossShard => 4,
        }
    }

    /// The dialler's keepalive interval on this lane.
    const fn probe_every(self, is_near: bool) -> Duration {
        match self {
            Self::Bulk | Self::Control | Self::CrossShard if is_near => PROBE_EVERY,
            _ => PROBE_SELDOM,
        }
    }

    fn from_number(number: u32) -> Option<Self> {
        Self::ALL.into_iter().find(|lane| lane.number() == number)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// A reply. Its content depends on the request.
    Answer,
    /// A reply that carries a [`PeerRefusal`].
    Refusal,
    /// Entries within a session. Replies come in order, and the session ends with the first
    /// rejected request.
    Append,
    /// A Raft heartbeat, which also confirms reads. It has no entries and no session.
    Heartbeat,
    Vote,
    /// Asks whether the receiver would grant its vote.
    PreVote,
    /// The leader transfers leadership to the receiver.
    Transfer,
    /// Clock, acknowledgements and digests, several times a second.
    NodeHeartbeat,
    /// Asks for the sender's promises, as the receiver witnessed them.
    Recall,
    /// Offers a snapshot. The reply is the first range needed.
    Offer,
    /// A piece of a snapshot.
    Piece,
    /// The snapshot is complete: verify and install it.
    Install,
    CrossShard,
    /// A rebuilding replica requests a checkpoint that reaches its log's purge point.
    Want,
    /// Offers groups that the sender leads to a less busy node.
    OfferLead,
    /// An operator chose the receiver as the leader.
    PinLead,
    /// Asks how far the receiver has applied a group's log.
    AppliedIndex,
    /// A cross-shard batch for a node that the sender cannot reach.
    Detour,
    /// The sender requests leadership, because a gateway reaches it but not the leader.
    AskForLead,
    /// Asks whether the receiver can read an archive object.
    ProbeObject,
    /// Several cross-shard batches, each of which gets a reply.
    Bundle,
}

impl Kind {
    const ALL: [Self; 21] = [
        Self::Answer,
        Self::Refusal,
        Self::Append,
        Self::Heartbeat,
        Self::Vote,
        Self::PreVote,
        Self::Transfer,
        Self::NodeHeartbeat,
        Self::Recall,
        Self::Offer,
        Self::Piece,
        Self::Install,
        Self::CrossShard,
        Self::Want,
        Self::OfferLead,
        Self::PinLead,
        Self::AppliedIndex,
        Self::Detour,
        Self::AskForLead,
        Self::ProbeObject,
        Self::Bundle,
    ];

    const fn number(self) -> u32 {
        match self {
            Self::Answer => 1,
            Self::Refusal => 2,
            Self::Append => 3,
            Self::Heartbeat => 4,
            Self::Vote => 5,
            Self::PreVote => 6,
            Self::Transfer => 7,
            Self::NodeHeartbeat => 8,
            Self::Recall => 9,
            Self::Offer => 10,
            Self::Piece => 11,
            Self::Install => 12,
            Self::CrossShard => 13,
            Self::Want => 14,
            Self::OfferLead => 15,
            Self::PinLead => 16,
            Self::AppliedIndex => 17,
            Self::Detour => 18,
            Self::AskForLead => 19,
            Self::ProbeObject => 20,
            Self::Bundle => 21,
        }
    }

    pub(crate) fn from_number(number: u32) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.number() == number)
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

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum PeerRefusal {
    /// The peer has not started, has no replica of the group, or is stopping.
    #[error("the group is not running on the peer")]
    NotRunning,
    #[error("the peer cannot decode the request")]
    Unreadable,
    /// The peer cannot accept the snapshot's piece. Send the offer again.
    #[error("the peer did not expect this piece of the snapshot")]
    OutOfStep,
    /// The peer must not lead.
    #[error("the node is drained")]
    Drained,
}

impl PeerRefusal {
    const ALL: [Self; 4] = [Self::NotRunning, Self::Unreadable, Self::OutOfStep, Self::Drained];

    const fn number(self) -> u8 {
        match self {
            Self::NotRunning => 1,
            Self::Unreadable => 2,
            Self::OutOfStep => 3,
            Self::Drained => 4,
        }
    }

    fn from_number(number: u8) -> Option<Self> {
        Self::ALL.into_iter().find(|refusal| refusal.number() == number)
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
