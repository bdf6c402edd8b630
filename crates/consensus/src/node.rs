//! A node: one log, one link to each peer, and the replicas of its groups.
//!
//! Startup has three steps:
//!
//! 1. [`Node::open`] reads the disk.
//! 2. The caller mounts [`Node::peer_service`].
//! 3. [`Node::start`] asks a majority which votes and entries this node has acknowledged. It starts
//!    the groups only if the disk still has them all.
//!
//! [`Node::initialize`] then creates a new cluster, if all nodes are empty.

mod archive_watch;
mod catch_up;
mod change;
mod clock_kind;
mod data_dir;
mod drain;
mod hand_over;
mod homeward;
mod leftovers;
mod links;
mod open;
mod open_error;
mod origin;
mod overview;
mod purge;
mod rebuild;
mod redundancy;
mod regroup;
mod scrub;
mod seal_delivery;
pub(crate) mod shard_count;
mod spread;
mod start;
mod tenancy;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::future::BoxFuture;
use ledger::GroupId;
use storage::log::Log;
use storage::store::Parts;
use tokio::sync::{Notify, Semaphore, mpsc, watch};

use crate::backup::LogPage;
use crate::backup::retention::{Retention, SealedLog};
use crate::clock::{ClockAlarm, ClusterClock};
use crate::config::NodeConfig;
use crate::group::Group;
use crate::group::memory::HistoryBudget;
use crate::group::reads::ReadError;
use crate::group::state::GroupState;
use crate::offload::Offload;
use crate::peers::register::Register;
use crate::peers::responder::{Call, Responder};
use crate::peers::roster::Roster;
use crate::peers::shard_lane::{BatchHandler, ShardLane};
use crate::raft::DiskId;
use crate::raft::log_store::LogStore;
use crate::replica::Replica;
use crate::stop::{StopReason, StopSwitch};
use crate::transport::proto::peer_server::PeerServer;
use crate::transport::{PeerService, Peers, Roads, WorkerLanes};
use crate::workers::{Assignments, Worker};

pub use change::{Change, ChangeError, Changed};
pub use clock_kind::has_test_clock;
pub(crate) use data_dir::enclosing_data_dir;
pub use data_dir::has_roster;
pub use drain::DrainError;
pub use open::Ground;
pub use open_error::OpenError;
pub use overview::{Overview, PeerOverview};
pub use regroup::{Regroup, RegroupError};
pub use shard_count::recorded_shard_count;

pub type Replicas = Arc<BTreeMap<u16, Arc<Replica>>>;

/// The groups that were opened from the disk.
type Found = BTreeMap<GroupId, (LogStore, Arc<GroupState>)>;

pub struct Node(Arc<Site>);

/// Semaphores that limit how many of the node's shards do each kind of background work at once.
#[derive(Debug)]
struct Turns {
    checkpoint: Arc<Semaphore>,
    /// One permit for each worker, since apply waits for a late spill.
    spill: Arc<Semaphore>,
    merge: Arc<Semaphore>,
    archive: Arc<Semaphore>,
}

impl Turns {
    fn new(workers: usize) -> Self {
        let one = || Arc::new(Semaphore::new(1));
        Self {
            checkpoint: one(),
            spill: Arc::new(Semaphore::new(workers.max(1))),
            merge: one(),
            archive: one(),
        }
    }
}

/// The node's state, shared with the tasks that open and close its groups.
pub(crate) struct Site {
    config: NodeConfig,
    log: Log,
    parts: Parts,
    register: Arc<Register>,
    responder: Arc<Responder>,
    peers: Arc<Peers>,
    roads: Roads,
    clock: Arc<ClusterClock>,
    offload: Offload,
    stop: StopSwitch,
    /// Set once, at a clean shutdown.
    going_down: watch::Sender<bool>,
    has_room: watch::Sender<bool>,
    turns: Turns,
    history_budget: Arc<HistoryBudget>,
    assignments: Mutex<Assignments>,
    /// One for each of [`NodeConfig::workers`].
    worker_lanes: Vec<Arc<WorkerLanes>>,
    /// Notified when a group is sealed, or its leadership changes.
    regrouping: Arc<Notify>,
    replicas: watch::Sender<Replicas>,
    /// The groups found on disk, held until the node starts.
    found: Mutex<Found>,
    /// The checkpoints being sent to rebuilding peers, by group and peer. This node's own id stands
    /// for one that is being made.
    sending: Mutex<BTreeSet<(GroupId, u64)>>,
    retention: Arc<Retention>,
    erasures: Arc<purge::Backlog>,
    /// The queue of requests from peers, held until the node starts and a task takes it.
    calls: Mutex<Option<mpsc::Receiver<Call>>>,
}

impl std::fmt::Debug for Node {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let node_id = &self.0.config.node_id;
        f.debug_struct("Node").field("node_id", node_id).finish_non_exhaustive()
    }
}

/// The peer addresses that a node currently knows. Clones share updates.
#[derive(Clone, Debug)]
pub struct AddressBook(Arc<Roster>);

impl AddressBook {
    #[must_use]
    pub fn get(&self, node: u64) -> Option<String> {
        self.0.address(node)
    }

    /// Takes the addresses of an edited topology. They are used for the next connection to each node.
    pub fn update(&self, addresses: BTreeMap<u64, String>) {
        self.0.update_addresses(addresses);
    }
}

/// A handle for a node's health checks and metrics.
#[derive(Clone)]
pub struct Vitals {
    node_id: u64,
    log: Log,
    has_room: watch::Receiver<bool>,
    clock: Arc<ClusterClock>,
    responder: Arc<Responder>,
    retention: Arc<Retention>,
    erasures: Arc<purge::Backlog>,
}

impl Vitals {
    #[must_use]
    pub const fn id(&self) -> u64 {
        self.node_id
    }

    /// Whether free disk space is above the reserve. Below it, the node refuses proposals.
    #[must_use]
    pub fn has_room(&self) -> bool {
        *self.has_room.borrow()
    }

    /// A node's [rank](NodeConfig::leader_zones) as a leader. 0 is the best.
    #[must_use]
    pub fn leader_rank(&self, node: u64) -> usize {
        self.responder.roster.rank(node)
    }

    /// A shard that is being rebuilt from a peer, and whether every other replica has lost it too.
    /// In that case the cluster must be restored from a backup.
    #[must_use]
    pub fn rebuilding(&self) -> Option<(u16, bool)> {
        self.responder.rebuilds.first()
    }

    /// Frames of the log written and synced since the node was opened, and their bytes.
    #[must_use]
    pub fn log_written(&self) -> (u64, u64) {
        (self.log.synced_frames(), self.log.bytes_total())
    }

    /// How far the continuous backup is behind, if one has reported to this node since it started.
    #[must_use]
    pub fn backup_lag(&self) -> Option<Duration> {
        let until_ms = self.retention.backed_up_ms.load(Ordering::Relaxed);
        (until_ms > 0).then(|| Duration::from_millis(self.clock.now().0.saturating_sub(until_ms)))
    }

    /// How long erased data has been on the node's disk, and at least a second. Zero if there is none.
    #[must_use]
    pub fn erasure_pending(&self) -> Duration {
        self.erasures.look(&self.responder.hosts()).map_or(Duration::ZERO, |since| {
            Duration::from_millis(self.clock.now().0.saturating_sub(since.0).max(1_000))
        })
    }

    #[must_use]
    pub fn clock_alarm(&self) -> Option<ClockAlarm> {
        self.clock.alarm()
    }
}

impl Node {
    #[must_use]
    pub fn id(&self) -> u64 {
        self.0.config.node_id
    }

    /// This node's replica of a shard. `None` if it has none, or has not started.
    #[must_use]
    pub fn replica(&self, shard: u16) -> Option<Arc<Replica>> {
        self.0.replicas.borrow().get(&shard).cloned()
    }

    #[must_use]
    pub fn replicas(&self) -> Vec<Arc<Replica>> {
        self.0.replicas.borrow().values().cloned().collect()
    }

    /// The groups of those replicas, in the order of their shards.
    #[must_use]
    pub fn groups(&self) -> Vec<Arc<Group>> {
        self.0.groups()
    }

    /// Whether the node has passed its startup check, and may vote.
    #[must_use]
    pub fn has_started(&self) -> bool {
        self.0.calls.lock().unwrap_or_else(PoisonError::into_inner).is_none()
    }

    #[must_use]
    pub fn watch_replicas(&self) -> watch::Receiver<Replicas> {
        self.0.replicas.subscribe()
    }

    /// The gRPC service for peers. Mount it before the node starts, on a server configured with
    /// [`crate::tune`].
    #[must_use]
    pub fn peer_service(&self) -> PeerServer<PeerService> {
        PeerService::new(Arc::clone(&self.0.responder), self.0.config.tls.is_some())
    }

    /// The sender for this node's cross-shard batches.
    #[must_use]
    pub fn shard_lane(&self) -> ShardLane {
        ShardLane::new(Arc::clone(&self.0.responder), Arc::clone(&self.0.peers), None)
    }

    /// Like [`Self::shard_lane`], but over one worker thread's own connections.
    #[must_use]
    pub fn shard_lane_of(&self, worker: usize) -> ShardLane {
        let lanes = self.0.worker_lanes.get(worker).cloned();
        ShardLane::new(Arc::clone(&self.0.responder), Arc::clone(&self.0.peers), lanes)
    }

    /// Sets the handler for incoming cross-shard batches. None are accepted before that.
    ///
    /// # Panics
    /// If a handler is already set.
    pub fn handle_batches(&self, handler: BatchHandler) {
        assert!(self.0.responder.handler.set(handler).is_ok(), "a node has one handler");
    }

    #[must_use]
    pub fn clock(&self) -> &Arc<ClusterClock> {
        &self.0.clock
    }

    #[must_use]
    pub fn vitals(&self) -> Vitals {
        Vitals {
            node_id: self.id(),
            log: self.0.log.clone(),
            has_room: self.0.has_room.subscribe(),
            clock: Arc::clone(&self.0.clock),
            responder: Arc::clone(&self.0.responder),
            retention: Arc::clone(&self.0.retention),
            erasures: Arc::clone(&self.0.erasures),
        }
    }

    /// Records the time up to which the continuous backup is complete.
    pub fn note_backed_up(&self, until_ms: u64) {
        self.0.retention.backed_up_ms.fetch_max(until_ms, Ordering::Relaxed);
    }

    /// Reads a group's committed entries after an index, for a backup.
    ///
    /// # Errors
    /// Unless this node leads the group, or has its log up to its seal.
    pub async fn read_log(&self, id: GroupId, after: u64) -> Result<LogPage, ReadError> {
        let group = self.0.responder.host(id);
        match (group.as_deref().and_then(SealedLog::of).or(self.0.retention.get(id)), group) {
            (Some(sealed), _) => sealed.read(after).await,
            (None, Some(group)) => group.read_log(after).await,
            (None, None) => Err(ReadError::NotLeader { leader: None }),
        }
    }

    /// Receives the reason when the process must exit.
    #[must_use]
    pub fn stopped(&self) -> watch::Receiver<Option<StopReason>> {
        self.0.stop.watch()
    }

    #[must_use]
    pub fn archive_location(&self) -> Option<String> {
        self.0.config.archive.as_ref()?.store.location()
    }

    #[must_use]
    pub fn data_dir(&self) -> &std::path::Path {
        &self.0.config.data_dir
    }

    #[must_use]
    pub fn disk(&self) -> DiskId {
        self.0.peers.roster.disk
    }

    #[must_use]
    pub fn disk_of(&self, node: u64) -> Option<DiskId> {
        self.0.peers.roster.disk_of(node)
    }

    #[must_use]
    pub fn addresses(&self) -> AddressBook {
        AddressBook(Arc::clone(&self.0.peers.roster))
    }

    /// Shuts the node down cleanly. Acknowledged writes are durable without this.
    pub fn shutdown(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.0.going_down.send_replace(true);
            let groups = self.0.responder.hosts();
            for group in &groups {
                group.shut_down().await;
            }
            for group in groups {
                group.state.close().await;
            }
            let log = self.0.log.clone();
            self.0.offload.run(move || log.close()).await;
        })
    }
}

impl Site {
    /// The groups that currently own the node's shards. Excludes sealed groups whose successors are
    /// running.
    fn groups(&self) -> Vec<Arc<Group>> {
        let mut groups: Vec<_> =
            self.replicas.borrow().values().map(|replica| Arc::clone(replica.group())).collect();
        groups.dedup_by_key(|group| group.id());
        groups
    }

    /// Publishes these groups as the owners of their shards, atomically.
    fn publish(&self, groups: &[Arc<Group>]) {
        let new = groups.iter().flat_map(Group::replicas).map(|replica| (replica.shard(), replica));
        self.replicas.send_modify(|replicas| Arc::make_mut(replicas).extend(new));
    }

    /// Stops a group that has no successor on this node. It counts as running until its shards'
    /// folders are closed.
    async fn close_group(&self, group: &Group) {
        self.replicas.send_modify(|replicas| {
            Arc::make_mut(replicas).retain(|_, replica| replica.group().id() != group.id());
        });
        group.shut_down().await;
        group.state.close().await;
        self.responder.close(group.id());
        self.reassign(|assignments| assignments.release(group.id()));
    }

    fn worker_of(&self, group: GroupId) -> Worker {
        self.reassign(|assignments| assignments.worker(&self.config, group))
    }

    /// Changes which groups the node runs, and updates their shares of its memory.
    fn reassign<T>(&self, change: impl FnOnce(&mut Assignments) -> T) -> T {
        let mut assignments = self.assignments.lock().unwrap_or_else(PoisonError::into_inner);
        let changed = change(&mut assignments);
        self.history_budget.set_shards(assignments.shards());
        changed
    }

    fn log_of(&self, group: GroupId) -> LogStore {
        LogStore::new(self.log.group(group.to_bits()), self.offload)
    }

    /// Stops the node after an error in a group's Raft instance or log.
    fn raft_failed(&self, group: GroupId, error: &dyn std::error::Error) -> StopReason {
        self.refuse(StopReason::Raft { shard: group.first(), error: error.to_string().into() })
    }

    fn take_found(&self) -> Found {
        std::mem::take(&mut self.found.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

#[cfg(test)]
mod tests;
