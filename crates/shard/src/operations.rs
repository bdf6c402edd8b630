//! The operator API of a node, as a gRPC service: its status, and changes of membership and
//! leadership.

mod archive;
mod backup;
mod command_lock;
mod regroup;

use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use consensus::backup::{Piece, StateImage};
use consensus::failpoint::Operation;
use consensus::{
    Change, ChangeError, Changed, DrainError, Node, Overview, PeerOverview, Replica, ReplicaStatus,
};
use ledger::{Attribution, AuditAction, LEVEL_MAX, Ledger, Shards, Time};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};
use tokio::time::sleep;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};
use wire::command_lock::{COMMAND_ID, HOLDER_BYTES_MAX};
use wire::convert::{Refusal, invalid};
use wire::proto::cluster::cluster_server::{Cluster as ClusterRpc, ClusterServer};
use wire::proto::cluster::{
    AcceptClockRequest, AddLearnerRequest, ArchiveObjects, ChangeReply, ChangeVotersRequest,
    DayHashes, GetNodeRequest, GiveUpArchiveObjectRequest, Leader, ListArchiveObjectsRequest,
    ListDayHashesRequest, LockCommandsRequest, LogPage, MemberState, NodeStatus, PeerState,
    ReadCheckpointRequest, ReadLogRequest, ReadStateRequest, RecordRaiseReply, RecordRaiseRequest,
    RecordSettingsRequest, RegroupRequest, RemoveLearnerRequest, ReplicaState, RestartNodeRequest,
    RetireNodeRequest, Role, SetDrainedRequest, StatePiece, TransferLeaderRequest, state_piece,
};
use wire::{AdminError, Failure, FixedSettings};

use crate::actor::{Addresses, ListDayHashes};
use crate::recorder::{Effect, Recorder, attribution};
use crate::registrar::Registrar;
use command_lock::{CommandLock, command_of};

/// A host name of 253 bytes and a port.
const ADDRESS_LEN_MAX: usize = 260;

/// How long to wait for a replica to reach a state cut, since it may lag behind its leader.
const CUT_WAIT_MAX: Duration = Duration::from_secs(20);
const CUT_POLL_EVERY: Duration = Duration::from_millis(20);

/// Concurrent readers of state cuts: one for each group that a node can have. Each holds a thread
/// that mostly waits.
const STATE_READERS_MAX: usize = 65;

/// The longest request: a backup's list of 100,000 history files.
const REQUEST_BYTES_MAX: usize = 16 << 20;

/// The pieces buffered for a reader, each at most 1 MiB.
const PIECES_WAITING_MAX: usize = 2;

/// The delay before a restart, so that the caller gets the response first.
const RESTART_DELAY: Duration = Duration::from_millis(100);

/// A node's process, as the operator API sees it.
#[derive(Clone)]
pub struct Process {
    /// Differs after each restart.
    run: u64,
    began: Instant,
    /// Set to true to make the process exit, so that its supervisor restarts it.
    ends: Option<watch::Sender<bool>>,
    /// When the first of its certificates expires, in Unix seconds.
    certificate_expiry_s: Arc<dyn Fn() -> Option<i64> + Send + Sync>,
}

impl std::fmt::Debug for Process {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Process").field("run", &self.run).finish_non_exhaustive()
    }
}

impl Process {
    /// A process that starts now. Without `ends` it has no supervisor, and the API refuses to
    /// restart it.
    #[must_use]
    pub fn begun(
        ends: Option<watch::Sender<bool>>,
        certificate_expiry_s: impl Fn() -> Option<i64> + Send + Sync + 'static,
    ) -> Self {
        // Two runs of one node never start in the same nanosecond.
        let since =
            SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_nanos());
        let run = u64::try_from(since & u128::from(u64::MAX)).unwrap_or(0);
        Self {
            run,
            began: Instant::now(),
            ends,
            certificate_expiry_s: Arc::new(certificate_expiry_s),
        }
    }
}

/// A node's record of the topology settings that its data depends on.
pub trait SettingsRecord: Send + Sync {
    fn stored(&self) -> FixedSettings;

    /// Stores [`FixedSettings::merged`], and returns whether the record changed. Blocks.
    fn record(&self, configured: &FixedSettings, accepted: &FixedSettings) -> Result<bool, String>;
}

struct Operations {
    node: Arc<Node>,
    process: Process,
    addresses: Addresses,
    shards: Shards,
    replication: u32,
    registrar: Registrar,
    recorder: Recorder,
    readers: Arc<Semaphore>,
    settings: Arc<dyn SettingsRecord>,
    commands: CommandLock,
}

/// Creates the operator API's gRPC service. `replication` is the target number of replicas per
/// shard.
#[must_use]
pub fn cluster_server(
    (node, process): (Arc<Node>, Process),
    shards: Shards,
    replication: u32,
    registrar: Registrar,
    settings: Arc<dyn SettingsRecord>,
) -> ClusterServer<impl ClusterRpc> {
    let addresses = node.addresses();
    let readers = Arc::new(Semaphore::new(STATE_READERS_MAX));
    let recorder =
        Recorder::start(registrar.shards.clone(), registrar.transport.clone(), node.data_dir());
    let operations = Operations {
        node,
        process,
        addresses,
        shards,
        replication,
        registrar,
        recorder,
        readers,
        settings,
        commands: CommandLock::default(),
    };
    ClusterServer::new(operations).max_decoding_message_size(REQUEST_BYTES_MAX)
}

#[tonic::async_trait]
impl ClusterRpc for Operations {
    type ReadStateStream = ReceiverStream<Result<StatePiece, Status>>;
    type ReadCheckpointStream = backup::Pieces;

    async fn read_log(
        &self,
        request: Request<ReadLogRequest>,
    ) -> Result<Response<LogPage>, Status> {
        self.log_page(request.into_inner()).await.map(Response::new)
    }

    async fn read_checkpoint(
        &self,
        request: Request<ReadCheckpointRequest>,
    ) -> Result<Response<backup::Pieces>, Status> {
        self.checkpoint_pieces(request.into_inner()).await.map(Response::new)
    }

    async fn get_node(&self, _: Request<GetNodeRequest>) -> Result<Response<NodeStatus>, Status> {
        let overview = self.node.overview().await;
        let replicas = self.node.replicas();
        let mut status = node_status(overview);
        // A retired node is not a peer, even if this node's topology lists it.
        status.peers.retain(|peer| !self.registrar.is_retired(peer.node_id));
        status.retired_nodes = self.registrar.retired();
        status.is_started = self.node.has_started();
        status.shards = self.shards.count().into();
        status.fixed_settings = self.settings.stored().into_iter().collect();
        status.has_test_clock = self.node.clock().is_test_clock();
        status.archive = self.node.archive_location().unwrap_or_default();
        status.level = self.registrar.level();
        status.level_max = LEVEL_MAX;
        status.replication = self.replication;
        status.certificate_expiry_s = (self.process.certificate_expiry_s)().unwrap_or(0);
        status.command = self.commands.running(Instant::now());
        status.run = self.process.run;
        status.up_ms = u64::try_from(self.process.began.elapsed().as_millis()).unwrap_or(u64::MAX);
        env!("CARGO_PKG_VERSION").clone_into(&mut status.release);
        status.replicas = replicas.iter().map(|replica| replica_state(replica)).collect();
        Ok(Response::new(status))
    }

    async fn lock_commands(
        &self,
        request: Request<LockCommandsRequest>,
    ) -> Result<Response<ChangeReply>, Status> {
        let command = command_of(&request)
            .ok_or_else(|| wrong(COMMAND_ID, "is missing; send a random number of 64 bits"))?;
        let holder = request.into_inner().holder;
        if holder.len() > HOLDER_BYTES_MAX || holder.contains(char::is_control) {
            let what = format!("is not one line of at most {HOLDER_BYTES_MAX} bytes");
            return Err(wrong("holder", what));
        }
        let is_new = if holder.is_empty() {
            self.commands.release(command)
        } else {
            self.commands.hold(command, holder, Instant::now())?
        };
        Ok(Response::new(ChangeReply { is_new }))
    }

    async fn add_learner(
        &self,
        request: Request<AddLearnerRequest>,
    ) -> Result<Response<ChangeReply>, Status> {
        let by = self.admit(&request)?;
        let AddLearnerRequest { shard, node_id, address } = request.into_inner();
        let node = node(node_id)?;
        if address.is_empty() || address.len() > ADDRESS_LEN_MAX || !address.contains(':') {
            return Err(wrong(
                "address",
                invalid::text(&address, "is not an address", "host:port"),
            ));
        }
        if self.registrar.is_retired(node) {
            return Err(wire::status::admin_error(AdminError::NodeRetired { node }));
        }
        self.change(shard, Change::AddLearner { node, address }, by).await
    }

    async fn change_voters(
        &self,
        request: Request<ChangeVotersRequest>,
    ) -> Result<Response<ChangeReply>, Status> {
        let by = self.admit(&request)?;
        let ChangeVotersRequest { shard, add, remove } = request.into_inner();
        let named = |node: u64| (node != 0).then_some(node);
        let (add, remove) = (named(add), named(remove));
        if add == remove {
            return Err(wrong("add", "equals `remove`; name different nodes, or only one"));
        }
        self.change(shard, Change::Voters { add, remove }, by).await
    }

    async fn remove_learner(
        &self,
        request: Request<RemoveLearnerRequest>,
    ) -> Result<Response<ChangeReply>, Status> {
        let by = self.admit(&request)?;
        let RemoveLearnerRequest { shard, node_id } = request.into_inner();
        self.change(shard, Change::Remove { node: node(node_id)? }, by).await
    }

    async fn transfer_leader(
        &self,
        request: Request<TransferLeaderRequest>,
    ) -> Result<Response<ChangeReply>, Status> {
        let by = attribution(&request)?;
        let TransferLeaderRequest { shard, node_id, is_unpinned } = request.into_inner();
        let node = node(node_id)?;
        let change =
            if is_unpinned { Change::LeadUnpinned { node } } else { Change::Lead { node } };
        self.change(shard, change, by).await
    }

    async fn regroup(
        &self,
        request: Request<RegroupRequest>,
    ) -> Result<Response<ChangeReply>, Status> {
        let by = self.admit(&request)?;
        let is_new = self.split_or_merge(request.into_inner(), by).await?;
        Ok(Response::new(ChangeReply { is_new }))
    }

    async fn set_drained(
        &self,
        request: Request<SetDrainedRequest>,
    ) -> Result<Response<ChangeReply>, Status> {
        let &SetDrainedRequest { is_drained, for_restart } = request.get_ref();
        let by = if for_restart { self.admit(&request)? } else { attribution(&request)? };
        let draining = async {
            if for_restart {
                self.node.set_restarting(is_drained).await
            } else {
                self.node.set_drained(is_drained).await
            }
        };
        let detail = if is_drained { "drained" } else { "undrained" };
        let what = AuditAction::Membership.on(format!("nodes/{}", self.node.id()), detail);
        let effect =
            |drained: &Result<bool, DrainError>| Effect::made_if(matches!(drained, Ok(true)));
        let drained = self.recorder.around(self.shards.meta(), what, by, draining, effect).await;
        match drained {
            Ok(is_new) => Ok(Response::new(ChangeReply { is_new })),
            Err(DrainError::NoHeir(shard)) => {
                Err(wire::status::admin_error(AdminError::NoHeir { shard: shard.into() }))
            }
            Err(DrainError::NotKept) => Err(wire::status::failure(Failure::DiskFull, None)),
        }
    }

    async fn retire_node(
        &self,
        request: Request<RetireNodeRequest>,
    ) -> Result<Response<ChangeReply>, Status> {
        let by = self.admit(&request)?;
        let node = node(request.into_inner().node_id)?;
        Operation::RetireAsked.reached();
        let was_retired = self.registrar.is_retired(node);
        let retiring = async {
            let retired = self.registrar.retire(node).await;
            Operation::RetireHeard.reached();
            retired
        };
        let what = AuditAction::Membership.on(format!("nodes/{node}"), "retired");
        let effect = |retired: &Option<bool>| match retired.filter(|_| !was_retired) {
            Some(true) => Effect::Made,
            Some(false) => Effect::Unknown,
            None => Effect::Nothing,
        };
        let retired = self.recorder.around(self.shards.meta(), what, by, retiring, effect).await;
        match retired {
            Some(true) => Ok(Response::new(ChangeReply { is_new: true })),
            // The meta group has no leader, or its placements still include the node.
            Some(false) => Err(wire::status::failure(Failure::OutcomeUnknown, None)),
            None => Ok(Response::new(ChangeReply { is_new: false })),
        }
    }

    async fn restart_node(
        &self,
        request: Request<RestartNodeRequest>,
    ) -> Result<Response<ChangeReply>, Status> {
        let by = self.admit(&request)?;
        if request.into_inner().run != self.process.run {
            // The process has already restarted.
            return Ok(Response::new(ChangeReply { is_new: false }));
        }
        let Some(ends) = &self.process.ends else {
            let node = self.node.id();
            return Err(wire::status::admin_error(AdminError::NodeUnsupervised { node }));
        };
        Operation::RestartAsked.reached();
        self.record(AuditAction::Membership, self.node.id(), "asked to restart", by).await;
        tracing::info!(node = self.node.id(), "exiting for a restart");
        let ends = ends.clone();
        tokio::spawn(async move {
            tokio::time::sleep(RESTART_DELAY).await;
            ends.send_replace(true);
        });
        Ok(Response::new(ChangeReply { is_new: true }))
    }

    async fn accept_clock(
        &self,
        request: Request<AcceptClockRequest>,
    ) -> Result<Response<ChangeReply>, Status> {
        let by = attribution(&request)?;
        let to_ms = request.into_inner().to_ms;
        let is_new = self.node.clock().accept_jump_to(Time(to_ms)).map_err(|_| {
            wrong("to_ms", "the machines' clocks show another time now; look at the jump again")
        })?;
        if is_new {
            tracing::warn!(
                node = self.node.id(),
                to_ms,
                "an operator accepted a jump of the clock"
            );
            let detail = format!("accepted a jump to {}", wire::convert::timestamp(Time(to_ms)));
            self.record(AuditAction::Clock, self.node.id(), &detail, by).await;
        }
        Ok(Response::new(ChangeReply { is_new }))
    }

    async fn record_settings(
        &self,
        request: Request<RecordSettingsRequest>,
    ) -> Result<Response<ChangeReply>, Status> {
        let RecordSettingsRequest { settings, accepted } = request.into_inner();
        let (settings, accepted) = (settings.into_iter().collect(), accepted.into_iter().collect());
        let record = Arc::clone(&self.settings);
        let recorded =
            tokio::task::spawn_blocking(move || record.record(&settings, &accepted)).await;
        let recorded =
            recorded.map_err(|_| wire::status::failure(Failure::OutcomeUnknown, None))?;
        Ok(Response::new(ChangeReply { is_new: recorded.map_err(Status::failed_precondition)? }))
    }

    async fn record_raise(
        &self,
        request: Request<RecordRaiseRequest>,
    ) -> Result<Response<RecordRaiseReply>, Status> {
        let (level, in_force) = (request.get_ref().level, self.registrar.level());
        if level != in_force {
            return Err(wrong("level", invalid::number(level, in_force)));
        }
        let by = attribution(&request)?;
        let detail = format!("raised the feature level to {level}");
        let subject = "cluster";
        tracing::info!(subject, detail, actor = by.actor, reason = by.reason, "operator action");
        let record = wire::audit_log::record_raise(level, by);
        self.recorder.write(self.shards.meta(), record).await;
        Ok(Response::new(RecordRaiseReply {}))
    }

    async fn list_day_hashes(
        &self,
        _: Request<ListDayHashesRequest>,
    ) -> Result<Response<DayHashes>, Status> {
        let handles = self.registrar.shards.borrow().clone();
        let mut days = Vec::new();
        for handle in handles.values() {
            // A replica that has just been removed has no day hashes.
            let asked = handle.actor.send(ListDayHashes(handle.replica.shard()));
            days.extend(asked.await.unwrap_or_default());
        }
        Ok(Response::new(DayHashes { days }))
    }

    async fn list_archive_objects(
        &self,
        request: Request<ListArchiveObjectsRequest>,
    ) -> Result<Response<ArchiveObjects>, Status> {
        self.archive_objects(request.get_ref().shard).map(Response::new)
    }

    async fn give_up_archive_object(
        &self,
        request: Request<GiveUpArchiveObjectRequest>,
    ) -> Result<Response<ChangeReply>, Status> {
        let by = attribution(&request)?;
        let is_new = self.give_up(request.into_inner(), by).await?;
        Ok(Response::new(ChangeReply { is_new }))
    }

    async fn read_state(
        &self,
        request: Request<ReadStateRequest>,
    ) -> Result<Response<Self::ReadStateStream>, Status> {
        let ReadStateRequest { shard, cut } = request.into_inner();
        let turn = Arc::clone(&self.readers).try_acquire_owned();
        let turn = turn.map_err(|_| wire::status::failure(Failure::Overloaded, None))?;
        let replica = u16::try_from(shard).ok().and_then(|shard| self.node.replica(shard));
        let replica = replica.ok_or_else(|| wire::status::failure(Failure::NoLeader, None))?;
        let image = state_image(&replica, cut).await;
        let image =
            image.ok_or_else(|| wire::status::admin_error(AdminError::CutGone { shard }))?;
        let (pieces, stream) = mpsc::channel(PIECES_WAITING_MAX);
        tokio::task::spawn_blocking(move || send_state(&replica, &image, &pieces, turn));
        Ok(Response::new(ReceiverStream::new(stream)))
    }
}

/// Waits for the replica to reach a state cut, and returns its image. `None` on a timeout.
async fn state_image(replica: &Replica, cut: u64) -> Option<Arc<StateImage>> {
    let began = Instant::now();
    loop {
        let image = replica.state_image(cut);
        if image.is_some() || began.elapsed() >= CUT_WAIT_MAX {
            return image;
        }
        sleep(CUT_POLL_EVERY).await;
    }
}

/// Streams a state at the reader's pace. Blocks.
fn send_state(
    replica: &Replica,
    image: &StateImage,
    pieces: &mpsc::Sender<Result<StatePiece, Status>>,
    _turn: OwnedSemaphorePermit,
) {
    let sent = replica.send_state(image, |piece| {
        pieces.blocking_send(Ok(StatePiece { piece: Some(on_the_wire(piece)) })).is_ok()
    });
    if sent.is_err() {
        // The node is stopping, and has logged why.
        let _gone = pieces.blocking_send(Err(wire::status::failure(Failure::NoLeader, None)));
    }
}

fn on_the_wire(piece: Piece) -> state_piece::Piece {
    match piece {
        Piece::Head(bytes) => state_piece::Piece::Head(bytes.into()),
        Piece::Volume(bytes) => state_piece::Piece::Volume(bytes.into()),
        Piece::Pages(bytes) => state_piece::Piece::Pages(bytes.into()),
        Piece::Records(bytes) => state_piece::Piece::Records(bytes.into()),
        Piece::End(bytes) => state_piece::Piece::End(bytes.into()),
    }
}

impl Operations {
    /// Refuses a change while another command holds the lock. Returns who asks for it.
    fn admit<T>(&self, call: &Request<T>) -> Result<Attribution, Status> {
        self.commands.admit(command_of(call), Instant::now())?;
        attribution(call)
    }

    async fn record(&self, action: AuditAction, node: u64, detail: &str, by: Attribution) {
        self.recorder
            .record(self.shards.meta(), action.on(format!("nodes/{node}"), detail), by)
            .await;
    }

    async fn change(
        &self,
        shard: u32,
        change: Change,
        by: Attribution,
    ) -> Result<Response<ChangeReply>, Status> {
        let number = u16::try_from(shard).ok().filter(|number| *number <= self.shards.meta());
        let number = number.ok_or_else(|| {
            let expected = format!("0 to {}; the last is the meta group", self.shards.meta());
            wrong("shard", invalid::number(shard, expected))
        })?;
        let (node, recorder) = (Arc::clone(&self.node), self.recorder.clone());
        // Run the change in its own task, so that a caller cannot avoid the audit record by
        // disconnecting.
        let changing = tokio::spawn(async move {
            let what = AuditAction::Membership.on(format!("shards/{number}"), describe(&change));
            let effect = |changed: &Result<Changed, ChangeError>| match changed {
                Ok(changed) => Effect::made_if(changed.is_new),
                Err(ChangeError::Unknown) => Effect::Unknown,
                Err(_) => Effect::Nothing,
            };
            recorder.around(number, what, by, node.change(number, change), effect).await
        });
        match changing.await.unwrap_or(Err(ChangeError::Unknown)) {
            Ok(Changed { is_new }) => Ok(Response::new(ChangeReply { is_new })),
            Err(error) => Err(self.not_changed(shard, error)),
        }
    }

    fn not_changed(&self, shard: u32, error: ChangeError) -> Status {
        let count = |number: usize| u64::try_from(number).unwrap_or(u64::MAX);
        let admin_error = match error {
            ChangeError::NotLeader { leader } => {
                let leader = leader.and_then(|node_id| {
                    Some(Leader { node_id, address: self.addresses.get(node_id)? })
                });
                return wire::status::failure(Failure::NoLeader, leader.as_ref());
            }
            ChangeError::Unknown => return wire::status::failure(Failure::OutcomeUnknown, None),
            ChangeError::UnderWay => AdminError::ChangeUnderWay { shard },
            ChangeError::Unreachable(node) => AdminError::NodeUnreachable { node },
            ChangeError::OtherDisk(node) => AdminError::DiskMismatch { node },
            ChangeError::Stranger(node) => AdminError::NodeMismatch { node },
            ChangeError::Behind { node, lag } => AdminError::ReplicaBehind { node, lag },
            ChangeError::AtRisk { alive, voters } => {
                AdminError::QuorumAtRisk { alive: count(alive), voters: count(voters) }
            }
            ChangeError::TooFew { wanted } => {
                AdminError::ReplicationAtRisk { shard, wanted: count(wanted) }
            }
            ChangeError::ZoneMajority { .. } => {
                let risk = AdminError::ReplicationAtRisk { shard, wanted: self.replication.into() };
                return wire::status::admin_error_saying(risk, format!("{error} of shard {shard}"));
            }
            ChangeError::Leads(node) => AdminError::ReplicaLeads { node },
            ChangeError::WrongRole(node) => AdminError::ReplicaRole { node },
            ChangeError::MustNotLead(node) => AdminError::NodeMustNotLead { node },
        };
        wire::status::admin_error(admin_error)
    }
}

fn describe(change: &Change) -> String {
    match change {
        Change::AddLearner { node, address } => {
            format!("added node {node} at {address} as a learner")
        }
        Change::Voters { add, remove } => {
            let promoted = add.iter().map(|node| format!("promoted node {node}"));
            let demoted = remove.iter().map(|node| format!("demoted node {node}"));
            promoted.chain(demoted).collect::<Vec<_>>().join(" and ")
        }
        Change::Remove { node } => format!("removed node {node}"),
        Change::Lead { node } | Change::LeadUnpinned { node } => {
            format!("moved leadership to node {node}")
        }
    }
}

fn node(id: u64) -> Result<u64, Status> {
    if id == 0 { Err(wrong("node_id", invalid::number(id, "1 or more"))) } else { Ok(id) }
}

fn wrong(field: &'static str, description: impl Into<String>) -> Status {
    wire::status::refusal(&Refusal::field(field, description.into()))
}

fn node_status(overview: Overview) -> NodeStatus {
    let peers =
        overview.peers.into_iter().map(|PeerOverview { node, address, is_up, zone }| PeerState {
            node_id: node,
            address: address.unwrap_or_default(),
            is_up,
            zone: zone.unwrap_or_default(),
        });
    NodeStatus {
        node_id: overview.node,
        address: overview.address.unwrap_or_default(),
        disk: overview.disk.to_vec().into(),
        zone: overview.zone.unwrap_or_default(),
        leader_zones: overview.leader_zones,
        is_drained: overview.is_drained,
        is_restarting: overview.is_restarting,
        clock_ms: overview.clock_ms,
        clock_alarm: overview.clock_alarm.map(|alarm| alarm.to_string()).unwrap_or_default(),
        clock_jump_to_ms: overview.clock_jump.map_or(0, |jump| jump.to.0),
        can_accept_clock: true,
        threads: overview.threads.try_into().unwrap_or(u32::MAX),
        free_bytes: overview.free_bytes.unwrap_or(0),
        total_bytes: overview.total_bytes.unwrap_or(0),
        reserve_bytes: overview.reserve_bytes.unwrap_or(0),
        is_disk_full: overview.is_disk_full,
        peers: peers.collect(),
        ..NodeStatus::default()
    }
}

fn replica_state(replica: &Replica) -> ReplicaState {
    let status: ReplicaStatus = replica.group().status();
    let own = replica.group().node();
    let role = match (status.is_leader, status.voters.contains(&own)) {
        (true, _) => Role::Leader,
        (false, true) => Role::Voter,
        (false, false) => Role::Learner,
    };
    let matched = |node: u64| {
        let found = status.matched.iter().find(|(member, _)| *member == node);
        found.and_then(|(_, matched)| *matched).unwrap_or(0)
    };
    let members = status.members.iter().map(|(node, address)| MemberState {
        node_id: *node,
        address: address.clone(),
        is_voter: status.voters.contains(node),
        matched_index: matched(*node),
    });
    let refusal = replica.group().write_refusal().filter(|_| status.is_leader);
    let history = replica.history_status();
    ReplicaState {
        shard: replica.shard().into(),
        role: role.into(),
        term: status.term,
        leader: status.leader.unwrap_or(0),
        members: members.collect(),
        is_pinned: status.is_pinned,
        is_changing: status.is_changing,
        last_log_index: status.last_log.unwrap_or(0),
        committed_index: status.committed.unwrap_or(0),
        applied_index: status.applied,
        checkpoint_index: status.checkpoint.unwrap_or(0),
        purged_index: status.purged.unwrap_or(0),
        log_bytes: status.log_bytes,
        log_time_ms: replica.with_ledger(Ledger::now).0,
        group_id: Some(status.group.to_bits()),
        is_sealed: status.is_sealed,
        is_settling: status.is_settling,
        history: Some(wire::proto::cluster::HistoryState {
            local_bytes: history.local_bytes,
            archived_bytes: history.archived_bytes,
            archived_until_ms: history.archived_until.unwrap_or_default().0,
            lag_ms: history.lag_ms,
            error: history.error.unwrap_or_default(),
        }),
        write_refusal: refusal.map(|why| why.to_string()).unwrap_or_default(),
    }
}
