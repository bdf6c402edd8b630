//! One Raft group on this node: a log, and the shards that it drives.
//!
//! | Files | Job |
//! | --- | --- |
//! | `propose`, `machine`, `apply` | A batch's path into the log, and from there into the ledgers |
//! | `reads`, `freshness`, `leadership`, `status`, `events` | Linearizable and stale reads, leadership, status, and what is logged of them |
//! | `checkpoint`, `keeper`, `memory`, `merger`, `open` | Writing the shards to disk, and loading them |
//! | `snapshot`, `rebuild` | Sending a checkpoint to a replica that lags or has lost its own |
//! | `seal` | The entry that ends a group |
//! | `digest`, `committed` | Checks that replicas agree |

pub(crate) mod apply;
pub(crate) mod archiver;
pub(crate) mod checkpoint;
pub(crate) mod committed;
pub(crate) mod digest;
mod events;
pub(crate) mod freshness;
pub(crate) mod indexer;
pub(crate) mod keeper;
pub(crate) mod leadership;
pub(crate) mod machine;
pub(crate) mod memory;
pub(crate) mod merger;
pub(crate) mod open;
pub(crate) mod propose;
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
    /// The time since the last message from a leader.
    pub(crate) leaderless: Silence,
    pub(crate) freshness: freshness::Freshness,
    /// This node cannot reach a majority of the voters.
    pub(crate) is_cut_off: AtomicBool,
    /// The leader that a gateway has just reported as unreachable, or 0.
    pub(crate) unreachable_leader: AtomicU64,
    /// Set to true to stop the group's tasks.
    pub(crate) ends: watch::Sender<bool>,
    pub(crate) archive: Option<crate::ArchiveOptions>,
}

impl std::fmt::Debug for Group {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Group").field("id", &self.id()).finish_non_exhaustive()
    }
}

impl Group {
    #[must_use]
    pub fn id(&self) -> GroupId {
        self.state.id
    }

    #[must_use]
    pub const fn worker(&self) -> &Worker {
        &self.worker
    }

    /// The group's share of the node's memory for requests that wait to be proposed.
    #[must_use]
    pub fn queue_bytes(&self) -> u64 {
        self.budget.queue_share(self.state.shards.len())
    }

    /// Whether messages between the group's shards may be undelivered. Any entry, even an empty
    /// batch, delivers more of them.
    #[must_use]
    pub fn has_backlog(&self) -> bool {
        self.state.has_backlog.load(Ordering::Acquire)
    }

    #[must_use]
    pub fn clock(&self) -> &ClusterClock {
        &self.clock
    }

    #[must_use]
    pub fn leadership(&self) -> watch::Receiver<Leadership> {
        self.leadership.clone()
    }

    /// Waits until the local ledgers reflect every write that was acknowledged before this call.
    ///
    /// # Errors
    /// If this node is not the leader, or cannot confirm in time that it still is.
    pub async fn read_index(&self) -> Result<(), ReadError> {
        self.reads.confirm().await?;
        // Checked afterwards: a seal that was committed before the call is applied by now.
        if self.state.is_serving() { Ok(()) } else { Err(ReadError::NotLeader { leader: None }) }
    }

    /// Waits until this replica, leader or follower, has applied entry `index`. Fails if the group
    /// stops first.
    pub async fn applied(&self, index: u64) -> Result<(), ReadError> {
        let mut progress = self.raft.watch_apply_progress();
        let reached = progress
            .wait_until(|applied| applied.as_ref().is_some_and(|applied| applied.index >= index));
        reached.await.map(|_| ()).map_err(|_| ReadError::Stopped)
    }

    #[must_use]
    pub fn node(&self) -> u64 {
        *self.raft.node_id()
    }

    /// Starts a leadership transfer to another voter, if this node leads. Returns at once. The
    /// target takes over only if it has the whole log on disk, so watch the leadership and retry if
    /// it does not change.
    pub fn transfer_leadership(&self, to: u64) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if let Err(stopped) = self.raft.trigger().transfer_leader(to).await {
                tracing::warn!(shard = self.id().first(), %stopped, "leadership transfer failed");
            }
        })
    }

    /// Takes a checkpoint now, frees the memory and log that it covers, and returns its log index.
    ///
    /// # Errors
    /// `StorageFull` if the disk has no room for it. Other errors if the group or the store has
    /// stopped.
    pub fn checkpoint(&self) -> BoxFuture<'_, std::io::Result<u64>> {
        let keeper = Arc::clone(&self.keeper);
        Box::pin(self.worker.run(Box::pin(async move { keeper.checkpoint().await })))
    }

    /// Stops Raft and the group's tasks. The shards stay open.
    pub(crate) async fn shut_down(&self) {
        self.ends.send_replace(true);
        if let Err(error) = self.raft.shutdown().await {
            tracing::error!(group = %self.id(), %error, "a group did not shut down cleanly");
        }
    }

    /// Pins this node's current leadership, so that leader balancing does not move it, or unpins
    /// it.
    pub(crate) fn set_pinned(&self, is_pinned: bool) {
        let term = self.raft.server_metrics().borrow_watched().vote.leader_id.term;
        self.pinned_term.store(if is_pinned { term } else { 0 }, Ordering::Release);
    }

    /// Whether the node is giving up the group. From then on, a successor on another thread may
    /// change the group's ledgers.
    #[must_use]
    pub fn is_ending(&self) -> bool {
        self.is_ending.load(Ordering::Acquire)
    }

    /// Whether the group is known to have had a leader. If so, a majority of its voters has its
    /// initial state.
    pub(crate) fn is_established(&self) -> bool {
        self.leadership.borrow().leader.is_some()
            || *self.state.applied_term.borrow() > 0
            || (!self.state.is_settling() && self.state.mark().is_some())
    }

    /// Whether this node has a vote, an entry or a checkpoint of the group.
    pub(crate) fn has_trace(&self) -> bool {
        !self.log.is_pristine() || self.state.mark().is_some()
    }

    /// Whether a leader's report shows that this node is not a member. A later local membership,
    /// committed or not, overrides the report. The report may come from any leader, because a
    /// committed membership stays committed.
    pub(crate) fn is_foreign(&self, node: u64, said: &Foreign) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let membership = &metrics.membership_config;
        let newest = membership.log_id().as_ref().map_or(0, |at| at.index);
        newest < said.index || (newest == said.index && membership.get_node(&node).is_none())
    }
}
