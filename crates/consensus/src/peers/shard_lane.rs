//! Carries cross-shard batches to a shard on another node, or on this one.
//!
//! The batches are opaque to this crate. A batch may arrive and its reply be lost, so delivery must
//! be idempotent.

use std::fmt::Debug;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use ledger::GroupId;

use crate::peers::detour::{self, Route};
use crate::peers::responder::Responder;
use crate::runtime;
use crate::transport::{CallError, Lane, Peers, WorkerLanes};

/// Handles a batch for one of the node's shards, and returns the reply.
pub type BatchHandler = Arc<dyn Fn(u16, Bytes) -> BoxFuture<'static, Bytes> + Send + Sync>;

/// The sender for cross-shard batches.
#[derive(Clone)]
pub struct ShardLane {
    responder: Arc<Responder>,
    peers: Arc<Peers>,
    lanes: Option<Arc<WorkerLanes>>,
}

impl std::fmt::Debug for ShardLane {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ShardLane").field("node", &self.node()).finish_non_exhaustive()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ShardLaneError {
    #[error("the batch was not delivered")]
    NotDelivered,
    #[error("the batch may have arrived, but no answer came")]
    NoAnswer,
}

impl ShardLane {
    pub(crate) const fn new(
        responder: Arc<Responder>,
        peers: Arc<Peers>,
        lanes: Option<Arc<WorkerLanes>>,
    ) -> Self {
        Self { responder, peers, lanes }
    }

    #[must_use]
    pub fn node(&self) -> u64 {
        self.peers.roster.node
    }

    /// All other known nodes, ordered by id. This includes nodes without a link, because a shard
    /// may have moved to them.
    #[must_use]
    pub fn nodes(&self) -> Vec<u64> {
        self.peers.roster.others()
    }

    /// Sends a batch to a shard on a node, which may be this one, and waits up to `within` for the
    /// reply.
    pub async fn send(
        &self,
        to: u64,
        shard: u16,
        batch: Bytes,
        within: Duration,
    ) -> Result<Bytes, ShardLaneError> {
        if to == self.node() {
            let handler = self.responder.handler.get().ok_or(ShardLaneError::NotDelivered)?;
            let answered = runtime::timeout(within, handler(shard, batch)).await;
            return answered.map_err(|_late| ShardLaneError::NoAnswer);
        }
        let own_link = self.lanes.as_ref().and_then(|lanes| lanes.link(to, Lane::CrossShard));
        let shard = GroupId::single(shard);
        let answer = match own_link {
            Some(link) => link.call(Lane::CrossShard, detour::delivery(shard, batch), within).await,
            None => detour::send(&self.peers, Route::new(to, within), to, shard, batch).await,
        };
        answer.map_err(failure)
    }

    /// Like [`Self::send`], but shares a message with the other batches that are sent to that node just now.
    /// Calls `on_message` if the batch begins a message to another node.
    pub async fn send_bundled(
        &self,
        to: u64,
        shard: u16,
        batch: Bytes,
        within: Duration,
        on_message: impl FnOnce() + Send,
    ) -> Result<Bytes, ShardLaneError> {
        if to == self.node() {
            return self.send(to, shard, batch, within).await;
        }
        let own_link = self.lanes.as_ref().and_then(|lanes| lanes.link(to, Lane::CrossShard));
        let link = own_link.unwrap_or_else(|| {
            self.peers.roster.want(to);
            self.peers.link(to)
        });
        if !link.is_up(Lane::CrossShard) {
            on_message();
            return self.send(to, shard, batch, within).await;
        }
        let answer = runtime::timeout(within, link.call_bundled(shard, batch, on_message)).await;
        answer.unwrap_or(Err(CallError::TimedOut)).map_err(failure)
    }
}

const fn failure(error: CallError) -> ShardLaneError {
    match error {
        CallError::Unreachable => ShardLaneError::NotDelivered,
        CallError::Refused(_) | CallError::Broken | CallError::TimedOut | CallError::Unreadable => {
            ShardLaneError::NoAnswer
        }
    }
}

/// The handler for incoming batches. Set once, when the node's shards are ready.
pub(crate) type Slot = OnceLock<BatchHandler>;
