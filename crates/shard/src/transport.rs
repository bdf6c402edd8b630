//! How cross-shard batches find their way: to the node that leads a peer's shard, and from the node's API to its group's actor.
//!
//! Nobody has to know for certain who leads: a node that does not says whom it believes to, and a cross-shard batch that went wrong
//! is written again.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use consensus::{BatchHandler, ShardLane};
use futures::FutureExt;

use crate::actor::Deliver;
use crate::cross_shard_batch::{CrossShardAnswer, Receipt};
use crate::search::Search;
use crate::service::{self, Shards};

/// How long a cross-shard batch may take: some entries and their syncs, on a busy node. A leader that stalls longer has lost its
/// lease, and another one is asked.
const CROSS_SHARD_BATCH_MAX: Duration = Duration::from_secs(3);

/// Who probably leads a shard, as far as a node can tell by itself, the likeliest first.
type LikelyLeaders = Arc<dyn Fn(u16) -> Vec<u64> + Send + Sync>;

/// One node's way to the leaders of all shards.
#[derive(Clone)]
pub struct ShardTransport {
    lane: ShardLane,
    believes: LikelyLeaders,
    searches: Arc<Mutex<BTreeMap<u16, Search>>>,
}

impl std::fmt::Debug for ShardTransport {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Carrier").field("mail", &self.lane).finish_non_exhaustive()
    }
}

impl ShardTransport {
    /// A way for a node that believes this of who leads a shard, the likeliest first.
    #[must_use]
    pub fn new(
        lane: ShardLane,
        believes: impl Fn(u16) -> Vec<u64> + Send + Sync + 'static,
    ) -> Self {
        Self { lane, believes: Arc::new(believes), searches: Arc::default() }
    }

    /// A way for a node that keeps these shards: it knows whom its own replica follows, and from the directory who keeps
    /// the others.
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
        let answer = answer.ok().and_then(|bytes| CrossShardAnswer::read(&bytes, peer));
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

    /// Who probably leads a shard.
    fn guess(&self, peer: u16) -> Option<u64> {
        let named = self.searches().entry(peer).or_default().named();
        named.or_else(|| {
            let likely = (self.believes)(peer);
            let mut others = self.lane.nodes();
            others.push(self.lane.node());
            self.searches().entry(peer).or_default().in_turn(&likely, &others)
        })
    }

    fn searches(&self) -> MutexGuard<'_, BTreeMap<u16, Search>> {
        // A search is changed whole: a panic elsewhere leaves nothing half done.
        self.searches.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What a node says to a cross-shard batch for a shard that it does not keep.
#[must_use]
pub fn nobody_leads() -> Bytes {
    CrossShardAnswer::NotLeader(None).write()
}

/// Reads a node's mail: hands each cross-shard batch to its shard.
#[must_use]
pub fn mailbox(shards: Shards) -> BatchHandler {
    Arc::new(move |shard, cross_shard_batch| {
        let actor = shards.borrow().get(&u32::from(shard)).map(|handles| handles.actor.clone());
        let Some(actor) = actor else {
            return std::future::ready(nobody_leads()).boxed();
        };
        async move {
            let answer = actor.send(Deliver(cross_shard_batch)).await;
            answer.unwrap_or_else(|_ended| CrossShardAnswer::Again.write())
        }
        .boxed()
    })
}
