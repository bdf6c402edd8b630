//! Binds openraft's generic types for the rest of the crate.
//!
//! An entry carries a batch's bytes exactly as they were proposed, and applying it gives one answer
//! per request. A log id is a term and an index, as in standard Raft with at most one leader per
//! term.

pub(crate) mod codec;
pub(crate) mod log_store;

use std::fmt::{self, Debug};
use std::time::Instant;

use bytes::Bytes;
use ledger::directory::LEVEL_FIRST;
use openraft::async_runtime::WatchReceiver;
use openraft::impls::leader_id_std;
use openraft::type_config::alias;
use serde::{Deserialize, Serialize};

use crate::group::apply::Output;
use crate::group::machine::Machine;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Types;

impl openraft::RaftTypeConfig for Types {
    type D = BatchBytes;
    type R = Answers;
    type NodeId = u64;
    type Node = Member;
    type Term = u64;
    type LeaderId = leader_id_std::LeaderId<u64, u64>;
    type Vote = openraft::impls::Vote<Self::LeaderId>;
    type Membership = Membership;
    type MembershipEdit = openraft::ChangeMembers<u64, Member>;
    type Payload = Payload;
    type Entry = openraft::Entry<alias::CommittedLeaderIdOf<Self>, Self::Payload>;
    type AsyncRuntime = crate::runtime::Runtime;
    type Responder<T>
        = openraft::impls::OneshotResponder<Self, T>
    where
        T: openraft::OptionalSend + 'static;
    type Batch<T>
        = openraft::impls::InlineBatch<T>
    where
        T: openraft::OptionalSend + 'static;
    type ErrorSource = openraft::impls::BoxedErrorSource;
}

pub(crate) type Raft = openraft::Raft<Types, Machine>;
pub(crate) type Entry = alias::EntryOf<Types>;
pub(crate) type Payload = openraft::EntryPayload<BatchBytes, Membership>;
pub(crate) type LogId = alias::LogIdOf<Types>;
pub(crate) type Vote = alias::VoteOf<Types>;
pub(crate) type Membership = openraft::Membership<u64, Member>;
pub(crate) type StoredMembership = alias::StoredMembershipOf<Types>;
pub(crate) type SnapshotMeta = alias::SnapshotMetaOf<Types>;
pub(crate) type Snapshot = alias::SmSnapshotOf<Types, Machine>;

/// The leader to redirect a refused call to. openraft names only members, and a node can learn of
/// its first leader before it has a membership, so this falls back to the metrics.
pub(crate) fn leader_of(raft: &Raft, named: Option<u64>) -> Option<u64> {
    named.or_else(|| raft.server_metrics().borrow_watched().current_leader)
}

pub(crate) fn log_id(term: u64, index: u64) -> LogId {
    LogId::new(alias::CommittedLeaderIdOf::<Types>::new(term), index)
}

/// A batch in the log, as its proposer wrote it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BatchBytes(pub(crate) Bytes);

impl fmt::Display for BatchBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "batch of {} bytes", self.0.len())
    }
}

impl fmt::Debug for BatchBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The result of applying an entry.
///
/// It never leaves the node, because the proposer is local. openraft still requires the serde
/// bounds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Answers {
    /// `None` if the entry came after its group's seal, and had no effect.
    #[serde(skip)]
    pub(crate) output: Option<Output>,
    /// When applying began, and when it ended.
    #[serde(skip)]
    pub(crate) applied: Option<(Instant, Instant)>,
}

/// Sixteen random bytes that identify a data directory. They are chosen when it is created.
pub use storage::log::DiskId;

/// A node, as a group's membership records it.
#[derive(Clone, Debug, Default, Eq, Serialize, Deserialize)]
pub(crate) struct Member {
    /// Its peer address.
    pub(crate) address: String,
    /// Its disk id. A node that returns with another one has lost its votes and entries.
    pub(crate) disk: DiskId,
    /// The feature level that the group was created at. A group's first entry is always its
    /// membership, so the level travels in it, and is in force before any request. Only log entries
    /// store it ([`crate::raft::codec`]); a checkpoint has the level in its ledger.
    #[serde(skip)]
    pub(crate) start_level: Option<u32>,
}

impl Member {
    pub(crate) const fn new(address: String, disk: DiskId) -> Self {
        Self { address, disk, start_level: None }
    }
}

/// Ignores the start level: a membership is the same whether it came from the log or a checkpoint.
impl PartialEq for Member {
    fn eq(&self, other: &Self) -> bool {
        self.address == other.address && self.disk == other.disk
    }
}

/// The feature level that a group starts at, if this is its first membership.
pub(crate) fn start_level(membership: &Membership) -> u32 {
    membership.nodes().find_map(|(_, member)| member.start_level).unwrap_or(LEVEL_FIRST)
}

pub(crate) type AppendEntriesRequest = openraft::raft::AppendEntriesRequest<Types>;
pub(crate) type AppendResult = openraft::raft::AppendResult<Types>;
pub(crate) type VoteRequest = openraft::raft::VoteRequest<Types>;
pub(crate) type VoteResponse = openraft::raft::VoteResponse<Types>;
pub(crate) type TransferRequest = openraft::raft::TransferLeaderRequest<Types>;
pub(crate) type TransferResponse = openraft::raft::TransferLeaderResponse<Types>;
