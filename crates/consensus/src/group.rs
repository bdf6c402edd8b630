//! One Raft group on this node: a log, and the shards that it drives.
//!
//! | Files | Job |
//! | --- | --- |
//! | `propose`, `machine`, `apply` | The way of a batch into the log, and from there into the ledgers |
//! | `reads`, `read_rounds`, `leadership`, `status` | Linearizable reads, and who leads |
//! | `checkpoint`, `keeper`, `memory`, `merger`, `open` | Writing the shards to disk, and loading them |
//! | `snapshot`, `rebuild` | A checkpoint for a replica that is behind, or has lost its own |
//! | `seal` | The entry that ends a group |
//! | `digest`, `committed` | Checks that replicas agree |

pub(crate) mod apply;
pub(crate) mod checkpoint;
pub(crate) mod committed;
pub(crate) mod digest;
pub(crate) mod keeper;
pub(crate) mod leadership;
pub(crate) mod machine;
pub(crate) mod memory;
pub(crate) mod merger;
pub(crate) mod open;
pub(crate) mod propose;
pub(crate) mod read_rounds;
pub(crate) mod reads;
pub(crate) mod rebuild;
pub(crate) mod seal;
pub(crate) mod snapshot;
pub(crate) mod state;
pub(crate) mod status;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use futures::future::BoxFuture;
use ledger::GroupId;
use openraft::async_runtime::WatchReceiver;
use tokio::sync::watch;

use crate::clock::ClusterClock;
use crate::group::keeper::Keeper;
use crate::group::leadership::Leadership;
use crate::group::reads::{ReadError, Reads};
use crate::group::snapshot::Receiver;
use crate::group::state::GroupState;
use crate::peers::fitness::Silence;
use crate::peers::messages::Foreign;
use crate::raft::Raft;
use crate::raft::log_store::LogStore;
use crate::workers::Worker;

/// This node's replica of a group.
pub struct Group {
    pub(crate) raft: Raft,
    pub(crate) worker: Worker,
    pub(crate) state: Arc<GroupState>,
    pub(crate) log: LogStore,
    pub(crate) keeper: Arc<Keeper>,
    pub(crate) budget: Arc<memory::HistoryBudget>,
    pub(crate) leadership: watch::Receiver<Leadership>,
    pub(crate) has_room: watch::Receiver<bool>,
    pub(crate) clock: Arc<ClusterClock>,
    pub(crate) reads: Reads,
    pub(crate) receiver: tokio::sync::Mutex<Receiver>,
    /// Held while this node changes the membership or seals the group.
    pub(crate) change: Arc<tokio::sync::Mutex<()>>,
    /// The term in which an operator made this node the leader, or 0. The pin ends with that term.
    pub(crate) pinned_term: AtomicU64,
    /// Set by the one task that ends the group here, because the node leaves it or its shards go to successors.
    pub(crate) is_ending: AtomicBool,
    /// Since a leader was last heard.
    pub(crate) leaderless: Silence,
    /// This node is out of touch with a majority of the voters.
    pub(crate) is_cut_off: AtomicBool,
    /// The leader of which a gateway has just complained, or 0.
    pub(crate) unreachable_leader: AtomicU64,
    /// Turns true when the group's tasks are to end.
    pub(crate) ends: watch::Sender<bool>,
}

impl std::fmt::Debug for Group {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Group").field("id", &self.id()).finish_non_exhaustive()
    }
}

impl Group {
    /// Its id, which names its shards.
    #[must_use]
    pub fn id(&self) -> GroupId {
        self.state.id
    }

    /// The thread that runs it.
    #[must_use]
    pub const fn worker(&self) -> &Worker {
        &self.worker
    }

    /// Its part of the node's memory for requests that wait to be proposed.
    #[must_use]
    pub fn queue_bytes(&self) -> u64 {
        self.budget.queue_share(self.state.shards.len())
    }

    /// Whether messages may still wait between its shards. Any entry delivers more of them, also an empty batch.
    #[must_use]
    pub fn has_backlog(&self) -> bool {
        self.state.has_backlog.load(Ordering::Acquire)
    }

    /// The cluster's clock, which batches are stamped with.
    #[must_use]
    pub fn clock(&self) -> &ClusterClock {
        &self.clock
    }

    /// Who leads, as it changes.
    #[must_use]
    pub fn leadership(&self) -> watch::Receiver<Leadership> {
        self.leadership.clone()
    }

    /// Returns once the ledger here shows everything that was acknowledged, by anybody, before this call.
    ///
    /// # Errors
    /// When this node does not lead the group, or cannot confirm in time that it still does.
    pub async fn read_index(&self) -> Result<(), ReadError> {
        self.reads.confirm().await?;
        // Checked afterwards: a seal that was committed before the call is applied by now.
        if self.state.is_serving() { Ok(()) } else { Err(ReadError::NotLeader { leader: None }) }
    }

    /// Returns once the ledger here has applied an entry, leader or not.
    ///
    /// # Errors
    /// When the group stops before that.
    pub async fn applied(&self, index: u64) -> Result<(), ReadError> {
        let mut progress = self.raft.watch_apply_progress();
        let reached = progress
            .wait_until(|applied| applied.as_ref().is_some_and(|applied| applied.index >= index));
        reached.await.map(|_| ()).map_err(|_| ReadError::Stopped)
    }

    /// The node that keeps this replica.
    #[must_use]
    pub fn node(&self) -> u64 {
        *self.raft.node_id()
    }

    /// Asks this node, if it leads, to make another voter the leader. Returns at once. Watch the leadership, and ask again when that does
    /// not change: the other one takes over only with the whole log on its disk.
    pub fn transfer_leadership(&self, to: u64) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if let Err(stopped) = self.raft.trigger().transfer_leader(to).await {
                tracing::warn!(shard = self.id().first(), %stopped, "no hand-over");
            }
        })
    }

    /// Makes a checkpoint now, lets memory and log go as far as it allows, and returns the entry it covers.
    ///
    /// # Errors
    /// `StorageFull` when the disk has no room for one; others when the group or the store has stopped.
    pub fn checkpoint(&self) -> BoxFuture<'_, std::io::Result<u64>> {
        let keeper = Arc::clone(&self.keeper);
        Box::pin(self.worker.run(Box::pin(async move { keeper.checkpoint().await })))
    }

    /// Stops Raft and the group's tasks. The shards stay open.
    pub(crate) async fn shut_down(&self) {
        self.ends.send_replace(true);
        if let Err(error) = self.raft.shutdown().await {
            tracing::error!(group = %self.id(), %error, "a group did not end well");
        }
    }

    /// Keeps this node's present lead from being spread to another node, or allows that again.
    pub(crate) fn set_pinned(&self, is_pinned: bool) {
        let term = self.raft.server_metrics().borrow_watched().vote.leader_id.term;
        self.pinned_term.store(if is_pinned { term } else { 0 }, Ordering::Release);
    }

    /// Whether the node is giving up the group. From then on, a successor on another thread may change its ledgers.
    #[must_use]
    pub fn is_ending(&self) -> bool {
        self.is_ending.load(Ordering::Acquire)
    }

    /// Whether the group is known to have had a leader. A majority of its voters then has its first state.
    pub(crate) fn is_established(&self) -> bool {
        self.leadership.borrow().leader.is_some()
            || *self.state.applied_term.borrow() > 0
            || (!self.state.is_settling() && self.state.mark().is_some())
    }

    /// Whether this node has a vote, an entry or a checkpoint of the group.
    pub(crate) fn has_trace(&self) -> bool {
        !self.log.is_pristine() || self.state.mark().is_some()
    }

    /// Whether this node is no member of the group, by the word of a leader. A later membership, committed or not, may
    /// have it back. Whose word it is does not matter: what is committed stays true.
    pub(crate) fn is_foreign(&self, node: u64, said: &Foreign) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let membership = &metrics.membership_config;
        let newest = membership.log_id().as_ref().map_or(0, |at| at.index);
        newest < said.index || (newest == said.index && membership.get_node(&node).is_none())
    }
}
