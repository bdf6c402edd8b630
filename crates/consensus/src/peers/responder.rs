//! Answers the requests of peers. Raft requests go to their group, and the rest are handled here.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, PoisonError, RwLock};

use bytes::Bytes;
use ledger::GroupId;
use openraft::ServerState;
use openraft::async_runtime::WatchReceiver;
use openraft::error::Fatal;
use storage::store::StoreError;
use tokio::sync::{mpsc, watch};

use crate::clock::ClusterClock;
use crate::failpoint::Operation;
use crate::group::rebuild::Rebuilds;
use crate::group::snapshot::InstallRequest;
use crate::group::state::GroupState;
use crate::group::{Group, digest};
use crate::peers::detour;
use crate::peers::fitness::Shunning;
use crate::peers::lead_offer::{LeadOffer, SpreadPause};
use crate::peers::messages::{
    Acked, AppendAnswer, AppendRequest, Foreign, HeartbeatAnswer, NodeHeartbeat, Recalled, Wanting,
};
use crate::peers::roster::Roster;
use crate::peers::shard_lane;
use crate::peers::slow_disk::SlowDisk;
use crate::peers::vote_request::SentVoteRequest;
use crate::peers::witness::{Promise, Witness};
use crate::raft::codec::{self, CodecError};
use crate::raft::{DiskId, Snapshot, TransferRequest, Types};
use crate::stop::StopReason;
use crate::transport::{Kind, PeerRefusal, Peers};

/// Work that a peer's message triggers on this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Call {
    /// A leader sends entries of a group that does not run here.
    Join { group: GroupId, leader: u64 },
    /// A leader reports that this node is not a member of a group that runs here.
    Leave(Foreign),
    /// A replica elsewhere has lost its state, and wants this node's newest checkpoint.
    Send { group: GroupId, to: u64 },
    /// A peer needs a newer checkpoint than this node has.
    Checkpoint(GroupId),
}

/// The capacity of the queue of calls. Dropped calls are repeated by their senders.
const CALLS_MAX: usize = 128;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Requester {
    pub(crate) node: u64,
    pub(crate) disk: DiskId,
}

/// The state that peer requests can access.
pub(crate) struct Responder {
    pub(crate) roster: Arc<Roster>,
    pub(crate) witness: Arc<Witness>,
    pub(crate) peers: Arc<Peers>,
    pub(crate) clock: Arc<ClusterClock>,
    hosts: RwLock<BTreeMap<GroupId, Arc<Group>>>,
    /// The groups that wait for their state from a peer, and do not run yet.
    pub(crate) rebuilds: Rebuilds,
    /// The handler for incoming cross-shard batches.
    pub(crate) handler: shard_lane::Slot,
    /// The groups of which this node had data when it was opened, or that it has left.
    traces: RwLock<BTreeSet<GroupId>>,
    /// Groups that have had a leader, and whose predecessors this node has not retired yet. At most one for each shard.
    established: RwLock<BTreeSet<GroupId>>,
    calls: mpsc::Sender<Call>,
    pub(crate) spread_pause: SpreadPause,
    pub(crate) shunning: Shunning,
    pub(super) slow_disk: SlowDisk,
    /// The node is drained, by an operator or for a restart.
    pub(crate) is_drained: watch::Sender<bool>,
    pub(crate) is_restarting: watch::Sender<bool>,
    /// The log's disk has stopped responding.
    pub(crate) is_stalled: AtomicBool,
    /// False while the disk is nearly full. Other nodes should then lead.
    has_room: watch::Receiver<bool>,
    /// Set to true at shutdown, which closes the incoming lanes.
    pub(crate) going_down: watch::Receiver<bool>,
}

impl std::fmt::Debug for Responder {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Responder").field("roster", &self.roster).finish_non_exhaustive()
    }
}

impl Responder {
    /// A responder without groups, and the receiving end of its queue of calls.
    pub(crate) fn new(
        peers: Arc<Peers>,
        clock: Arc<ClusterClock>,
        (has_room, going_down): (watch::Receiver<bool>, watch::Receiver<bool>),
    ) -> (Self, mpsc::Receiver<Call>) {
        let (calls, coming) = mpsc::channel(CALLS_MAX);
        let responder = Self {
            roster: Arc::clone(&peers.roster),
            witness: Arc::clone(&peers.witness),
            peers,
            clock,
            hosts: RwLock::default(),
            rebuilds: Rebuilds::default(),
            traces: RwLock::default(),
            established: RwLock::default(),
            handler: shard_lane::Slot::new(),
            calls,
            spread_pause: SpreadPause::default(),
            shunning: Shunning::default(),
            slow_disk: SlowDisk::default(),
            is_drained: watch::Sender::new(false),
            is_restarting: watch::Sender::new(false),
            is_stalled: AtomicBool::new(false),
            has_room,
            going_down,
        };
        (responder, coming)
    }

    /// Starts answering for a group.
    pub(crate) fn open(&self, host: Arc<Group>) {
        let mut hosts = self.hosts.write().unwrap_or_else(PoisonError::into_inner);
        hosts.insert(host.id(), host);
    }

    pub(crate) fn host(&self, group: GroupId) -> Option<Arc<Group>> {
        self.hosts.read().unwrap_or_else(PoisonError::into_inner).get(&group).cloned()
    }

    pub(crate) fn hosts(&self) -> Vec<Arc<Group>> {
        self.hosts.read().unwrap_or_else(PoisonError::into_inner).values().cloned().collect()
    }

    /// Whether the disk has room for normal writes, and for every checkpoint that is due.
    pub(crate) fn has_room(&self) -> bool {
        *self.has_room.borrow() && !self.hosts().iter().any(|host| host.state.lacks_room())
    }

    pub(crate) fn may_campaign(&self) -> bool {
        self.clock.may_lead()
            && !*self.is_drained.borrow()
            && !self.is_stalled.load(Ordering::Relaxed)
    }

    /// Stops answering for a group.
    pub(crate) fn close(&self, group: GroupId) {
        self.hosts.write().unwrap_or_else(PoisonError::into_inner).remove(&group);
    }

    /// Records that this node has data of a group that may not be running.
    pub(crate) fn trace(&self, group: GroupId) {
        self.traces.write().unwrap_or_else(PoisonError::into_inner).insert(group);
    }

    /// The groups of which this node has a vote, an entry, a checkpoint, or a record of having
    /// left.
    pub(crate) fn traces(&self) -> BTreeSet<GroupId> {
        let mut traces = self.traces.read().unwrap_or_else(PoisonError::into_inner).clone();
        let hosts = self.hosts();
        traces.extend(hosts.iter().filter(|host| host.has_trace()).map(|host| host.id()));
        traces
    }

    /// Requests that a group be opened, because a leader sent a message for it.
    pub(crate) fn wanted_by_leader(&self, group: GroupId, leader: u64) {
        if self.roster.has_group(group) {
            self.call(Call::Join { group, leader });
        }
    }

    fn note_established(&self, group: GroupId) {
        if self.roster.is_news(group) {
            let mut known = self.established.write().unwrap_or_else(PoisonError::into_inner);
            known.retain(|known| !group.overlaps(*known) || known.supersedes(group));
            if !known.iter().any(|known| known.overlaps(group)) {
                known.insert(group);
            }
        }
    }

    /// The groups that peers know to have had a leader, and whose predecessors this node has not retired yet.
    pub(crate) fn established(&self) -> BTreeSet<GroupId> {
        let mut known = self.established.write().unwrap_or_else(PoisonError::into_inner);
        known.retain(|group| self.roster.is_news(*group));
        known.clone()
    }

    fn call(&self, call: Call) {
        // If the queue is full, the leader's next entries or heartbeat repeat the call.
        let _full = self.calls.try_send(call);
    }

    /// Answers every kind of request except log entries, which have their own lane, and bundles.
    pub(crate) async fn answer(
        &self,
        asker: Requester,
        group: GroupId,
        kind: Kind,
        head: Bytes,
        bodies: Vec<Bytes>,
    ) -> Result<Bytes, PeerRefusal> {
        match kind {
            Kind::NodeHeartbeat => self.node_heartbeat(asker, &head),
            Kind::Recall => Ok(codec::encode(&self.recall(asker))),
            Kind::Heartbeat => self.heartbeat(asker, group, &head, bodies).await,
            Kind::Vote => self.vote(asker, group, &head).await,
            Kind::PreVote => {
                let (raft, request) =
                    (&self.running_or_new(asker, group)?.raft, read::<SentVoteRequest>(&head)?);
                let answer = raft.pre_vote(request.for_voter(raft).await).await;
                Ok(codec::encode(&answer.map_err(|_stopped| PeerRefusal::NotRunning)?))
            }
            Kind::Transfer => self.take_over(group, &head).await,
            Kind::Offer | Kind::Piece | Kind::Install if self.rebuilds.get(group).is_some() => {
                let rebuild = self.rebuilds.get(group).ok_or(PeerRefusal::NotRunning)?;
                rebuild.answer(asker.node, kind, &head, bodies.first()).await
            }
            Kind::OfferLead => {
                Ok(codec::encode(&self.accept_lead(asker.node, &read::<Vec<LeadOffer>>(&head)?)))
            }
            Kind::PinLead => {
                self.running(group)?.set_pinned(true);
                Ok(Bytes::new())
            }
            Kind::AppliedIndex => Ok(codec::encode(&self.running(group)?.state.applied_index())),
            Kind::Want => self.want(asker, group, &head),
            Kind::Offer => {
                let host = takes_snapshots(self.running_or_called(asker, group)?)?;
                let offered =
                    host.receiver.lock().await.offered(&host.state, asker.node, &head).await;
                Operation::SnapshotOffered.reached();
                received(&host.state, offered)
            }
            Kind::Piece => {
                let host = takes_snapshots(self.running(group)?)?;
                let body = bodies.first().ok_or(PeerRefusal::Unreadable)?;
                let taken =
                    host.receiver.lock().await.piece(&host.state, asker.node, (&head, body)).await;
                received(&host.state, taken)
            }
            Kind::Install => self.install(asker, group, &head).await,
            Kind::CrossShard => self.deliver(group.first(), batch(bodies)?).await,
            Kind::Detour => {
                let (route, batch) = (read(&head)?, batch(bodies)?);
                let answer = detour::send(&self.peers, route, asker.node, group, batch).await;
                answer.map_err(|_no_way| PeerRefusal::NotRunning)
            }
            Kind::AskForLead => {
                self.grant_lead(&*self.running(group)?, asker.node).await;
                Ok(Bytes::new())
            }
            Kind::ProbeObject => super::sharing::answer(self, &head).await,
            Kind::Answer | Kind::Refusal | Kind::Append | Kind::Bundle => {
                Err(PeerRefusal::Unreadable)
            }
        }
    }

    async fn take_over(&self, group: GroupId, head: &Bytes) -> Result<Bytes, PeerRefusal> {
        let request: TransferRequest = read(head)?;
        // The leader's view of this node may be older than its restart. Without a settled clock, it would log its own time.
        let is_unfit = *self.is_drained.borrow() || !self.clock.may_lead();
        if is_unfit && *request.to_node_id() == self.roster.node {
            return Err(PeerRefusal::Drained);
        }
        if *request.to_node_id() == self.roster.node {
            Operation::LeadTold.reached();
        }
        let answer = self.running(group)?.raft.handle_transfer_leader(request).await;
        Ok(codec::encode(&answer.map_err(|_stopped: Fatal<Types>| PeerRefusal::NotRunning)?))
    }

    /// Hands a cross-shard batch to its shard.
    pub(crate) async fn deliver(&self, shard: u16, batch: Bytes) -> Result<Bytes, PeerRefusal> {
        let handler = self.handler.get().ok_or(PeerRefusal::NotRunning)?;
        Ok(handler(shard, batch).await)
    }

    fn running(&self, group: GroupId) -> Result<Arc<Group>, PeerRefusal> {
        self.host(group).ok_or(PeerRefusal::NotRunning)
    }

    /// Like [`Self::running`], but also requests that a missing group be opened.
    fn running_or_called(
        &self,
        asker: Requester,
        group: GroupId,
    ) -> Result<Arc<Group>, PeerRefusal> {
        self.running(group).inspect_err(|_| self.wanted_by_leader(group, asker.node))
    }

    /// Like [`Self::running`], but opens a group that this node never had, since its first leader
    /// may need the vote. A node that has left a group does not rejoin it for a vote.
    fn running_or_new(&self, asker: Requester, group: GroupId) -> Result<Arc<Group>, PeerRefusal> {
        self.running(group).inspect_err(|_| {
            if !self.traces().contains(&group) {
                self.wanted_by_leader(group, asker.node);
            }
        })
    }

    async fn heartbeat(
        &self,
        asker: Requester,
        group: GroupId,
        head: &[u8],
        bodies: Vec<Bytes>,
    ) -> Result<Bytes, PeerRefusal> {
        let AppendRequest { request, .. } =
            AppendRequest::decode(head, bodies).map_err(|error| unreadable(&error))?;
        let host = self.running_or_called(asker, group)?;
        host.check_append(&request)?;
        let answer = host.raft.append_entries(request).await;
        let answer = answer.map_err(|_stopped| PeerRefusal::NotRunning)?;
        Ok(codec::encode(&AppendAnswer::from(answer)))
    }

    async fn vote(
        &self,
        asker: Requester,
        group: GroupId,
        head: &[u8],
    ) -> Result<Bytes, PeerRefusal> {
        let request: SentVoteRequest = read(head)?;
        let term = request.vote.leader_id.term;
        let raft = &self.running_or_new(asker, group)?.raft;
        let answer = raft.vote(request.for_voter(raft).await).await;
        // A candidate has voted for itself.
        self.witness.note(group, asker.node, &Promise { disk: asker.disk, term, acked: None });
        Ok(codec::encode(&answer.map_err(|_stopped| PeerRefusal::NotRunning)?))
    }

    /// Records the acknowledgements that a leader sent with its entries.
    pub(crate) fn hear_acked(&self, asker: Requester, group: GroupId, acked: &[u8]) {
        let Ok(acked) = read::<Acked>(acked) else { return };
        let Acked { term, by } = acked;
        for (node, last) in by {
            let disk = self.roster.disk_of(node).or((node == asker.node).then_some(asker.disk));
            if let Some(disk) = disk.filter(|_| node != self.roster.node) {
                self.witness.note(group, node, &Promise { disk, term, acked: Some((term, last)) });
            }
        }
    }

    fn node_heartbeat(&self, asker: Requester, head: &[u8]) -> Result<Bytes, PeerRefusal> {
        let heartbeat: NodeHeartbeat = read(head)?;
        self.peers.link(asker.node).unheard.end();
        for (group, node, promise) in &heartbeat.promises {
            if *node != self.roster.node && self.roster.has_group(*group) {
                self.witness.note(*group, *node, promise);
            }
        }
        self.roster.hear(heartbeat.nodes);
        for (group, digests) in &heartbeat.digests {
            self.note_established(*group);
            if let Some(host) = self.host(*group) {
                self.compare(&host.state, asker.node, digests);
            }
        }
        self.heed(&heartbeat.foreign);
        let may_lead = self.may_campaign() && self.has_room();
        let wall_ms = self.clock.reading().wall_ms;
        Ok(codec::encode(&HeartbeatAnswer {
            wall_ms,
            may_lead,
            foreign: self.foreign_to(asker.node),
        }))
    }

    /// The groups that this node leads and of which `node` is not a member. Groups with an
    /// uncommitted membership change are left out.
    pub(crate) fn foreign_to(&self, node: u64) -> Vec<Foreign> {
        let said = self.hosts().into_iter().filter_map(|host| {
            let metrics = host.raft.metrics();
            let metrics = metrics.borrow_watched();
            let committed = &metrics.committed_membership_config;
            let is_settled = committed.log_id() == metrics.membership_config.log_id();
            let leads = metrics.state == ServerState::Leader;
            let index = committed.log_id().as_ref().filter(|_| leads && is_settled)?.index;
            let group = host.id();
            committed.get_node(&node).is_none().then_some(Foreign { group, index })
        });
        said.collect()
    }

    /// Leaves the groups whose leaders report that this node is not a member.
    pub(crate) fn heed(&self, foreign: &[Foreign]) {
        for said in foreign {
            self.note_established(said.group);
            if let Some(rebuild) = self.rebuilds.get(said.group) {
                rebuild.is_foreign.store(true, Ordering::Relaxed);
            }
            let host = self.host(said.group);
            if host.is_some_and(|host| host.is_foreign(self.roster.node, said)) {
                self.call(Call::Leave(*said));
            }
        }
    }

    fn compare(&self, state: &GroupState, node: u64, digests: &[crate::peers::messages::DigestAt]) {
        match state.compare(self.roster.node, node, digests) {
            digest::Verdict::Agreed => {}
            digest::Verdict::Alone { index } => {
                state.first().stop.stop(StopReason::Diverged { shard: state.id.first(), index });
            }
            digest::Verdict::OtherBooks => {
                state.first().stop.stop(StopReason::OtherBooks { shard: state.id.first() });
            }
            digest::Verdict::NoMajority { index } => {
                tracing::error!(
                    shard = state.id.first(),
                    index,
                    "no majority agrees on the ledger: no more writes"
                );
            }
        }
    }

    /// Answers a rebuilding replica's request for a checkpoint, and takes a newer one if that would
    /// help.
    fn want(&self, asker: Requester, group: GroupId, head: &[u8]) -> Result<Bytes, PeerRefusal> {
        let from: u64 = read(head)?;
        if self.rebuilds.get(group).is_some() {
            return Ok(codec::encode(&Wanting::Lost));
        }
        let state = &self.running(group)?.state;
        let has_it = state.mark().is_some_and(|mark| mark.is_written && mark.index >= from);
        if has_it {
            self.call(Call::Send { group, to: asker.node });
        } else if state.applied_index() >= from {
            self.call(Call::Checkpoint(group));
        }
        Ok(codec::encode(if has_it { &Wanting::Coming } else { &Wanting::Later }))
    }

    fn recall(&self, asker: Requester) -> Recalled {
        Recalled {
            promises: self.witness.of(asker.node, asker.disk),
            disk: self.roster.disk,
            traces: self.traces(),
        }
    }

    async fn install(
        &self,
        asker: Requester,
        group: GroupId,
        head: &[u8],
    ) -> Result<Bytes, PeerRefusal> {
        let request @ InstallRequest { vote, offer } = read(head)?;
        let host = takes_snapshots(self.running(group)?)?;
        let mut receiver = host.receiver.lock().await;
        let Some((meta, snapshot)) = receiver.finish(asker.node, offer) else {
            let answered = receiver.answered(request).ok_or(PeerRefusal::OutOfStep)?;
            return Ok(codec::encode(&answered));
        };
        host.check_leader_log(&vote, meta.last_log_id)?;
        let snapshot = Snapshot { meta: meta.into(), snapshot };
        Operation::SnapshotReceived.reached();
        let answer = host.raft.install_full_snapshot(vote, snapshot).await;
        Operation::SnapshotTaken.reached();
        let answer = answer.map_err(|_stopped| PeerRefusal::NotRunning)?.vote;
        receiver.set_answered(request, answer);
        Ok(codec::encode(&answer))
    }
}

/// A sealed group has given its shards away, and a settling one shares their folders with its
/// predecessors. The leader will retry.
fn takes_snapshots(group: Arc<Group>) -> Result<Arc<Group>, PeerRefusal> {
    if group.state.is_sealed() || group.state.is_settling() {
        Err(PeerRefusal::NotRunning)
    } else {
        Ok(group)
    }
}

fn batch(bodies: Vec<Bytes>) -> Result<Bytes, PeerRefusal> {
    bodies.into_iter().next().ok_or(PeerRefusal::Unreadable)
}

pub(crate) fn read<T: serde::de::DeserializeOwned>(head: &[u8]) -> Result<T, PeerRefusal> {
    codec::decode(head).map_err(|error| unreadable(&error))
}

fn unreadable(error: &CodecError) -> PeerRefusal {
    tracing::error!(%error, "cannot decode a peer's request");
    PeerRefusal::Unreadable
}

/// Encodes a snapshot receiver's reply. A disk error while receiving stops the node.
pub(crate) fn received(
    state: &GroupState,
    next: Result<crate::group::snapshot::Next, StoreError>,
) -> Result<Bytes, PeerRefusal> {
    match next {
        Ok(next) => Ok(codec::encode(&next)),
        Err(error @ (StoreError::Io { .. } | StoreError::Backend { .. } | StoreError::Stopped)) => {
            let _stopped = state.first().store_failed(error);
            Err(PeerRefusal::NotRunning)
        }
        Err(error) => {
            tracing::warn!(shard = state.id.first(), %error, "a snapshot's piece is refused");
            Err(PeerRefusal::OutOfStep)
        }
    }
}
