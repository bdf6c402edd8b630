//! A node: one log, one link to each peer, and the replicas of the shards it keeps.
//!
//! A start has three steps. [`Node::open`] reads what is on the disk; the caller then mounts [`Node::peer_service`];
//! [`Node::start`] asks a majority what this node promised before, and lets its groups take part only when its disk has
//! kept it all. [`Node::initialize`] makes a new cluster out of nodes that have nothing.

mod catch_up;
mod change;
mod clock_kind;
mod data_dir;
mod drain;
mod hand_over;
mod links;
mod open;
mod open_error;
mod overview;
mod rebuild;
mod regroup;
mod scrub;
pub(crate) mod shard_count;
mod spread;
mod start;
mod tenancy;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::future::BoxFuture;
use ledger::GroupId;
use storage::log::Log;
use storage::store::Parts;
use tokio::sync::{Notify, Semaphore, mpsc, watch};

use crate::clock::{ClockAlarm, ClusterClock};
use crate::config::NodeConfig;
use crate::group::Group;
use crate::group::memory::HistoryBudget;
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
pub use drain::DrainError;
pub use open::Ground;
pub use open_error::OpenError;
pub use overview::{Overview, PeerOverview};
pub use regroup::{Regroup, RegroupError};
pub use shard_count::recorded_shard_count;

/// The replicas of a node, by shard.
pub type Replicas = Arc<BTreeMap<u16, Arc<Replica>>>;

/// The groups that were opened from the disk.
type Found = BTreeMap<GroupId, (LogStore, Arc<GroupState>)>;

/// One process's part in a cluster.
pub struct Node(Arc<Site>);

/// What the node's shards do one at a time: a permit each.
#[derive(Debug)]
struct Turns {
    checkpoint: Arc<Semaphore>,
    /// One permit for each worker, since apply waits for a late spill.
    spill: Arc<Semaphore>,
    merge: Arc<Semaphore>,
}

impl Turns {
    fn new(workers: usize) -> Self {
        let one = || Arc::new(Semaphore::new(1));
        Self { checkpoint: one(), spill: Arc::new(Semaphore::new(workers.max(1))), merge: one() }
    }
}

/// Everything a node has; shared with the tasks that open and close its groups.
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
    /// Set once, when the node goes down in good order.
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
    /// What was found on the disk, until the node starts.
    found: Mutex<Found>,
    /// To whom a checkpoint of which group is on its way, because its own is lost.
    sending: Mutex<BTreeSet<(GroupId, u64)>>,
    /// See [`Vitals::backup_lag`].
    backed_up_ms: Arc<AtomicU64>,
    /// What leaders want of this node, until somebody listens.
    calls: Mutex<Option<mpsc::Receiver<Call>>>,
}

impl std::fmt::Debug for Node {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let node_id = &self.0.config.node_id;
        f.debug_struct("Node").field("node_id", node_id).finish_non_exhaustive()
    }
}

/// Where the nodes of a cluster listen, as far as a node knows now. Clones share what it learns.
#[derive(Clone, Debug)]
pub struct AddressBook(Arc<Roster>);

impl AddressBook {
    /// Where a node listens for its peers.
    #[must_use]
    pub fn get(&self, node: u64) -> Option<String> {
        self.0.address(node)
    }

    /// Takes the addresses of an edited topology. They are used for the next connection to each node.
    pub fn update(&self, addresses: BTreeMap<u64, String>) {
        self.0.update_addresses(addresses);
    }
}

/// What may be asked about a node from outside.
#[derive(Clone)]
pub struct Vitals {
    node_id: u64,
    log: Log,
    has_room: watch::Receiver<bool>,
    clock: Arc<ClusterClock>,
    responder: Arc<Responder>,
    backed_up_ms: Arc<AtomicU64>,
}

impl Vitals {
    /// The node's id.
    #[must_use]
    pub const fn id(&self) -> u64 {
        self.node_id
    }

    /// Whether the disk has room for more: below its bound the node proposes nothing.
    #[must_use]
    pub fn has_room(&self) -> bool {
        *self.has_room.borrow()
    }

    /// A shard whose state is lost here, and is to come from a peer; and whether every other replica has lost it too. Then
    /// nothing comes: the cluster is to be restored from a backup.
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
        let until_ms = self.backed_up_ms.load(Ordering::Relaxed);
        (until_ms > 0).then(|| Duration::from_millis(self.clock.now().0.saturating_sub(until_ms)))
    }

    /// What an operator should look at about the clocks.
    #[must_use]
    pub fn clock_alarm(&self) -> Option<ClockAlarm> {
        self.clock.alarm()
    }
}

impl Node {
    /// This node's id.
    #[must_use]
    pub fn id(&self) -> u64 {
        self.0.config.node_id
    }

    /// A shard's replica, once the node has started, if it keeps one.
    #[must_use]
    pub fn replica(&self, shard: u16) -> Option<Arc<Replica>> {
        self.0.replicas.borrow().get(&shard).cloned()
    }

    /// All replicas of the node, once it has started.
    #[must_use]
    pub fn replicas(&self) -> Vec<Arc<Replica>> {
        self.0.replicas.borrow().values().cloned().collect()
    }

    /// The groups of those replicas, in the order of their shards.
    #[must_use]
    pub fn groups(&self) -> Vec<Arc<Group>> {
        self.0.groups()
    }

    /// Whether the node takes part: it has been allowed to vote in what it keeps.
    #[must_use]
    pub fn has_started(&self) -> bool {
        self.0.calls.lock().unwrap_or_else(PoisonError::into_inner).is_none()
    }

    /// All replicas of the node, as they come and go.
    #[must_use]
    pub fn watch_replicas(&self) -> watch::Receiver<Replicas> {
        self.0.replicas.subscribe()
    }

    /// What peers talk to. Mount it before the node starts; [`crate::tune`] gives the server what it needs.
    #[must_use]
    pub fn peer_service(&self) -> PeerServer<PeerService> {
        PeerService::new(Arc::clone(&self.0.responder), self.0.config.tls.is_some())
    }

    /// Where this node's shards send what they write to others.
    #[must_use]
    pub fn shard_lane(&self) -> ShardLane {
        ShardLane::new(Arc::clone(&self.0.responder), Arc::clone(&self.0.peers), None)
    }

    /// The same for the groups of one worker, over that thread's own connections.
    #[must_use]
    pub fn shard_lane_of(&self, worker: usize) -> ShardLane {
        let lanes = self.0.worker_lanes.get(worker).cloned();
        ShardLane::new(Arc::clone(&self.0.responder), Arc::clone(&self.0.peers), lanes)
    }

    /// Takes in cross-shard batches from now on; before that, nobody here reads any.
    ///
    /// # Panics
    /// When somebody reads them already.
    pub fn handle_batches(&self, handler: BatchHandler) {
        assert!(self.0.responder.handler.set(handler).is_ok(), "a node has one handler");
    }

    /// The cluster's clock.
    #[must_use]
    pub fn clock(&self) -> &Arc<ClusterClock> {
        &self.0.clock
    }

    /// What may be asked about the node from outside, whatever it does.
    #[must_use]
    pub fn vitals(&self) -> Vitals {
        Vitals {
            node_id: self.id(),
            log: self.0.log.clone(),
            has_room: self.0.has_room.subscribe(),
            clock: Arc::clone(&self.0.clock),
            responder: Arc::clone(&self.0.responder),
            backed_up_ms: Arc::clone(&self.0.backed_up_ms),
        }
    }

    /// Notes up to when a continuous backup is complete.
    pub fn note_backed_up(&self, until_ms: u64) {
        self.0.backed_up_ms.fetch_max(until_ms, Ordering::Relaxed);
    }

    /// The reason for which the process must end, once there is one.
    #[must_use]
    pub fn stopped(&self) -> watch::Receiver<Option<StopReason>> {
        self.0.stop.watch()
    }

    /// What its data directory was born with.
    #[must_use]
    pub fn disk(&self) -> DiskId {
        self.0.peers.roster.disk
    }

    /// What another node's data directory was born with, as far as this one knows.
    #[must_use]
    pub fn disk_of(&self, node: u64) -> Option<DiskId> {
        self.0.peers.roster.disk_of(node)
    }

    /// Where the nodes of the cluster listen.
    #[must_use]
    pub fn addresses(&self) -> AddressBook {
        AddressBook(Arc::clone(&self.0.peers.roster))
    }

    /// Takes the node out of service in good order: what it acknowledged is durable anyway.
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
    /// The groups that have the node's shards now. Sealed groups whose successors run are left out.
    fn groups(&self) -> Vec<Arc<Group>> {
        let mut groups: Vec<_> =
            self.replicas.borrow().values().map(|replica| Arc::clone(replica.group())).collect();
        groups.dedup_by_key(|group| group.id());
        groups
    }

    /// Shows these groups as the owners of their shards, all at once.
    fn publish(&self, groups: &[Arc<Group>]) {
        let new = groups.iter().flat_map(Group::replicas).map(|replica| (replica.shard(), replica));
        self.replicas.send_modify(|replicas| Arc::make_mut(replicas).extend(new));
    }

    /// Ends a group whose shards go to no successor here. It counts as running until their folders are closed.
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
        Worker::new(&self.config, self.reassign(|assignments| assignments.assign(group)))
    }

    /// Changes which groups the node runs, and with that their shares of its memory.
    fn reassign<T>(&self, change: impl FnOnce(&mut Assignments) -> T) -> T {
        let mut assignments = self.assignments.lock().unwrap_or_else(PoisonError::into_inner);
        let changed = change(&mut assignments);
        self.history_budget.set_shards(assignments.shards());
        changed
    }

    fn log_of(&self, group: GroupId) -> LogStore {
        LogStore::new(self.log.group(group.to_bits()), self.offload)
    }

    /// Stops the node for an error of a group's Raft or log.
    fn raft_failed(&self, group: GroupId, error: &dyn std::error::Error) -> StopReason {
        self.refuse(StopReason::Raft { shard: group.first(), error: error.to_string().into() })
    }

    fn take_found(&self) -> Found {
        std::mem::take(&mut self.found.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

#[cfg(test)]
mod tests;
