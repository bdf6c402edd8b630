//! The messages that nodes exchange.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use bytes::Bytes;
use ledger::GroupId;
use openraft::raft::AppendError;
use serde::{Deserialize, Serialize};

use crate::peers::witness::Promise;
use crate::raft::codec::{self, CodecError};
use crate::raft::{AppendEntriesRequest, AppendResult, DiskId, Entry, LogId, Member, Vote, log_id};

/// Entries for a follower. Their payloads are sent after the header, in their stored form.
pub(crate) struct AppendRequest {
    pub(crate) session: u64,
    pub(crate) request: AppendEntriesRequest,
}

#[derive(Serialize, Deserialize)]
struct AppendHead {
    session: u64,
    vote: Vote,
    prev: Option<LogId>,
    commit: Option<LogId>,
    /// The entries' terms. Their indexes follow `prev`.
    terms: Vec<u64>,
}

impl AppendRequest {
    /// Encodes a request as a header and one body per entry.
    pub(crate) fn encode(request: &AppendEntriesRequest, session: u64) -> (Bytes, Vec<Bytes>) {
        let terms = request.entries.iter().map(|entry| codec::term(entry.log_id)).collect();
        let head = AppendHead {
            session,
            vote: request.vote,
            prev: request.prev_log_id,
            commit: request.leader_commit,
            terms,
        };
        let bodies = request.entries.iter().map(|entry| codec::encode_payload(&entry.payload));
        (codec::encode(&head), bodies.collect())
    }

    pub(crate) fn decode(head: &[u8], bodies: Vec<Bytes>) -> Result<Self, CodecError> {
        let head: AppendHead = codec::decode(head)?;
        let first = head.prev.map_or(0, |prev| prev.index.saturating_add(1));
        let count = u64::try_from(bodies.len()).map_err(|_| CodecError::Length)?;
        // Also reject indexes that would overflow.
        if head.terms.len() != bodies.len() || first.checked_add(count).is_none() {
            return Err(CodecError::Length);
        }
        let entries = (first..).zip(head.terms).zip(bodies).map(|((index, term), body)| {
            let payload = codec::decode_payload(&body)?;
            Ok(Entry { log_id: log_id(term, index), payload })
        });
        let request = AppendEntriesRequest {
            vote: head.vote,
            prev_log_id: head.prev,
            leader_commit: head.commit,
            entries: entries.collect::<Result<_, CodecError>>()?,
        };
        Ok(Self { session: head.session, request })
    }
}

/// Sent by a leader with its entries and heartbeats: how much of the log each node has synced. The
/// receiver remembers this as a [witness](crate::peers::witness).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Acked {
    /// The leader's term.
    pub(crate) term: u64,
    /// The last durable entry of each node, including the leader.
    pub(crate) by: Vec<(u64, LogId)>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum AppendAnswer {
    /// Its log matches up to this entry, and is synced.
    Matched(Option<LogId>),
    /// It has no such entry.
    Conflict(LogId),
    /// It has seen a later term.
    HigherVote(Vote),
}

impl From<AppendResult> for AppendAnswer {
    fn from(result: AppendResult) -> Self {
        match result {
            Ok(matched) => Self::Matched(matched),
            // Released nodes could not read a hint. Without one, the leader bisects the log.
            Err(AppendError::Conflict { log_id, hint: _ }) => Self::Conflict(log_id),
            Err(AppendError::HigherVote(vote)) => Self::HigherVote(vote),
        }
    }
}

impl From<AppendAnswer> for AppendResult {
    fn from(answer: AppendAnswer) -> Self {
        match answer {
            AppendAnswer::Matched(matched) => Ok(matched),
            AppendAnswer::Conflict(log_id) => Err(AppendError::Conflict { log_id, hint: None }),
            AppendAnswer::HigherVote(vote) => Err(AppendError::HigherVote(vote)),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DigestAt {
    pub(crate) index: u64,
    pub(crate) digest: u128,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct NodeHeartbeat {
    pub(crate) wall_ms: u64,
    /// The promises that the sender has witnessed, by group and node.
    pub(crate) promises: Vec<(GroupId, u64, Promise)>,
    /// The sender's newest digests, by group. Only groups that have had a leader are listed,
    /// because the receiver retires their predecessors.
    pub(crate) digests: BTreeMap<GroupId, Vec<DigestAt>>,
    /// The groups that the sender leads and of which the receiver is not a member.
    pub(crate) foreign: Vec<Foreign>,
    /// Every node that the sender has seen in a membership. The receiver may get cross-shard
    /// batches from nodes with which it shares no group.
    pub(crate) nodes: BTreeMap<u64, Member>,
}

/// A leader's notice that a node is not a member of its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Foreign {
    pub(crate) group: GroupId,
    /// The log index of the committed membership that excludes the node.
    pub(crate) index: u64,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct HeartbeatAnswer {
    pub(crate) wall_ms: u64,
    /// Whether the replying node may lead: its clock is right, and it is not drained.
    pub(crate) may_lead: bool,
    /// As in [`NodeHeartbeat`]. The leader may no longer send heartbeats to a removed node.
    pub(crate) foreign: Vec<Foreign>,
}

/// The reply to a request for a checkpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Wanting {
    /// The checkpoint will be sent.
    Coming,
    /// No checkpoint is recent enough yet. Retry.
    Later,
    /// The replying node has lost its state too.
    Lost,
}

/// The reply to a starting node: its promises as this node witnessed them, and this node's own
/// state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Recalled {
    /// The promises that the starting node made with its current disk id, by group.
    pub(crate) promises: BTreeMap<GroupId, Promise>,
    pub(crate) disk: DiskId,
    /// The groups of which the replying node has a vote, an entry, a checkpoint, or a record of
    /// having left.
    pub(crate) traces: BTreeSet<GroupId>,
}
