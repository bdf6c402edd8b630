//! The transport of cross-shard batches: to the node that leads the peer shard, and from that
//! node's port to the group's actor.
//!
//! The sender only guesses the leader. A node that does not lead answers with a hint, and the relay
//! resends a batch that failed.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use consensus::{BatchHandler, ShardLane};
use futures::FutureExt;
use metrics::Counter;

use crate::actor::Deliver;
use crate::cross_shard_batch::{CrossShardAnswer, Receipt};
use crate::search::Search;
use crate::service::{self, Shards};

/// The timeout of a batch: several entries and their syncs on a busy node. A leader that stalls
/// longer has lost its lease, so another node is tried.
const CROSS_SHARD_BATCH_MAX: Duration = Duration::from_secs(3);

/// The likely leaders of a shard from local knowledge, the likeliest first.
type LikelyLeaders = Arc<dyn Fn(u16) -> Vec<u64> + Send + Sync>;

/// One node's transport to the leaders of all shards.
#[derive(Clone)]
pub struct ShardTransport {
    lane: ShardLane,
    likely_leaders: LikelyLeaders,
    searches: Arc<Mutex<BTreeMap<u16, Search>>>,
}

impl std::fmt::Debug for ShardTransport {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ShardTransport").field("lane", &self.lane).finish_non_exhaustive()
    }
}

impl ShardTransport {
    #[must_use]
    pub fn new(
        lane: ShardLane,
        likely_leaders: impl Fn(u16) -> Vec<u64> + Send + Sync + 'static,
    ) -> Self {
        Self { lane, likely_leaders: Arc::new(likely_leaders), searches: Arc::default() }
    }

    /// A transport that tries the leader known to the local replica first, and then the voters in
    /// the directory.
    pub(crate) fn of_node(lane: ShardLane, shards: Shards) -> Self {
        Self::new(lane, move |shard| {
            let followed = || {
                let shards = shards.borrow();
                shards.get(&u32::from(shard))?.replica.group().leadership().borrow().leader
            };
            let keepers = service::keepers(&shards, shard);
            followed().into_iter().chain(keepers.into_iter().map(|keeper| keeper.node_id)).collect()
        })
    }

    /// Sends a cross-shard batch once, to the group of a shard.
    pub(crate) async fn carry(&self, peer: u16, cross_shard_batch: Bytes) -> Option<Receipt> {
        let node = self.guess(peer)?;
        let answer = self.lane.send(node, peer, cross_shard_batch, CROSS_SHARD_BATCH_MAX).await;
        self.receipt(peer, node, answer.ok())
    }

    /// Like [`Self::carry`], in a bundle with the batches that other groups send to that node just now. Adds to `messages` if the
    /// bundle is new.
    pub(crate) async fn carry_bundled(
        &self,
        peer: u16,
        cross_shard_batch: Bytes,
        messages: &Counter,
    ) -> Option<Receipt> {
        let (node, count) = (self.guess(peer)?, || messages.increment(1));
        let answer =
            self.lane.send_bundled(node, peer, cross_shard_batch, CROSS_SHARD_BATCH_MAX, count);
        self.receipt(peer, node, answer.await.ok())
    }

    /// Reads a node's answer, and learns from it where the shard is led.
    fn receipt(&self, peer: u16, node: u64, answer: Option<Bytes>) -> Option<Receipt> {
        let answer = answer.and_then(|bytes| CrossShardAnswer::read(&bytes, peer));
        let mut searches = self.searches();
        let search = searches.entry(peer).or_default();
        match answer.unwrap_or(CrossShardAnswer::Again) {
            CrossShardAnswer::Read(receipt) => {
                search.found(node);
                // The relay sends its next batch there.
                searches.entry(receipt.group.first()).or_default().found(node);
                return Some(receipt);
            }
            CrossShardAnswer::NotLeader(leader) => {
                search.missed(leader.filter(|leader| *leader != node));
            }
            CrossShardAnswer::Again => search.missed(None),
        }
        None
    }

    /// The node to try next for a shard.
    fn guess(&self, peer: u16) -> Option<u64> {
        let named = self.searches().entry(peer).or_default().named();
        named.or_else(|| {
            let likely = (self.likely_leaders)(peer);
            let mut others = self.lane.nodes();
            others.push(self.lane.node());
            self.searches().entry(peer).or_default().in_turn(&likely, &others)
        })
    }

    fn searches(&self) -> MutexGuard<'_, BTreeMap<u16, Search>> {
        // Each update is a single call, so a poisoned lock still has consistent data.
        self.searches.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The answer to a cross-shard batch for a shard that is not on this node.
#[must_use]
pub fn no_leader_answer() -> Bytes {
    CrossShardAnswer::NotLeader(None).write()
}

/// The handler that passes each incoming cross-shard batch to its shard's actor.
#[must_use]
pub fn mailbox(shards: Shards) -> BatchHandler {
    Arc::new(move |shard, cross_shard_batch| {
        let actor = shards.borrow().get(&u32::from(shard)).map(|handles| handles.actor.clone());
        let Some(actor) = actor else {
            return std::future::ready(no_leader_answer()).boxed();
        };
        async move {
            let answer = actor.send(Deliver(cross_shard_batch)).await;
            answer.unwrap_or_else(|_ended| CrossShardAnswer::Again.write())
        }
        .boxed()
    })
}
