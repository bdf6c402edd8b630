//! `paycore node`: one node of a cluster.
//!
//! Everything but the log's writer and checkpoints runs on one thread: the gRPC server, Raft, the shards' actors, and
//! apply. A frame crosses no thread between the socket and the log.

use std::collections::BTreeMap;
use std::future::Future;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use access::Shown;
use access::tls::{Acceptor, ClientAuth, Identity, Role};
use consensus::failpoint::Operation;
use consensus::{
    Certified, CheckpointOptions, Group, Node, NodeConfig, OpenError, PeerTls, Replica,
    ReplicaStatus, Replicas, ScrubOptions, SpaceOptions, StopReason, Timing,
};
use futures::TryStreamExt as _;
use ledger::Shards;
use shard::{
    Drain, GroupActor, NodeContext, Process, Registrar, ShardHandle, cluster_server, shard_server,
};
use tokio::sync::watch;
use tonic::service::Interceptor;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Server;
use tonic::{Request, Status};
use tracing::Instrument as _;

use super::admin::Metrics;
use super::lifecycle::Lifecycle;
use super::partition::{Breakable, Partition};
use super::{Ports, Supervisor};
use app::Invocation;
use app::config::tls::Files;
use app::config::{StoreKind, Topology};
use app::exit::{Failure, TEMPORARY};
use app::signals::StopSignal;

/// How long a node that is asked to stop waits for others to take over what it leads.
const HAND_OVER_MAX: Duration = Duration::from_secs(5);

/// Connections at once: every gateway and every peer has a few.
const CONNECTIONS_MAX: usize = 4_096;

/// How long it waits for one of them: one that lives needs a round trip and a sync.
const HEIR_MAX: Duration = Duration::from_secs(1);

/// Run a cluster node
///
/// The node stores its log and checkpoints under --data. Never give it another node's directory. Once it has joined a
/// cluster, never start its id with an empty directory.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore node --topology cluster-config/dev-1.toml --id 1 --data data/n1"
)]
pub struct Args {
    /// Topology file of the cluster
    #[arg(long, value_name = "FILE")]
    topology: Option<PathBuf>,
    /// Id of this node in the topology
    #[arg(long, value_name = "N")]
    id: Option<u64>,
    /// Data directory for the log and checkpoints
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Listen address, as HOST:PORT [default: the node's address in the topology]
    #[arg(long, value_name = "ADDRESS")]
    listen: Option<String>,
    /// Allow connections without TLS, even to and from other machines
    #[arg(long)]
    plaintext: bool,
    /// Join an existing cluster: start empty and wait for `paycore cluster add-node` or `move-replica`
    #[arg(long)]
    join: bool,
    /// Listen address for /livez, /readyz and /metrics, as HOST:PORT; never uses TLS [default: from the topology]
    #[arg(long, value_name = "ADDRESS")]
    admin: Option<String>,
}

/// Runs the node until it is asked to stop, or must.
pub fn run(args: &Args, around: &Invocation) -> Result<(), Failure> {
    let settings = &around.settings;
    super::memory::keep_what_is_freed();
    app::logging::begin(&settings.log)?;
    let topology = args.topology.as_ref().unwrap_or(&settings.cluster.topology);
    let topology = Topology::load(topology).map_err(|wrong| Failure::of_problems(&wrong))?;
    let id = args
        .id
        .or(settings.node.id)
        .ok_or_else(|| Failure::usage("the node id is missing; pass --id N or set node.id"))?;
    let data = args.data.clone().unwrap_or_else(|| settings.node.data_dir.clone());
    app::private_files::restrict_new();
    app::private_files::restrict_existing(&data);
    let admin = args.admin.clone();
    let admin = admin.or_else(|| topology.node(id).and_then(|node| node.admin.clone()));
    let ports = Ports { admin, trace: settings.trace.clone(), ..Ports::default() };
    let files = app::config::tls::files(&topology, &format!("node-{id}"), args.plaintext)?;
    let (listen, joins) = (args.listen.clone(), args.join);
    let plan =
        Plan { topology, id, listen, data, ports, joins, hands_over: true, files, partition: None };
    serve(plan, Supervisor::of_environment(), Box::pin(app::signals::asked_to_stop()))
}

/// What a node is to be.
#[derive(Clone, Debug)]
pub struct Plan {
    /// Its cluster.
    pub topology: Topology,
    /// Which node.
    pub id: u64,
    /// Where it listens, when that is not where others reach it.
    pub listen: Option<String>,
    /// Where it keeps what it knows.
    pub data: PathBuf,
    /// Where it says how it does.
    pub ports: Ports,
    /// Whether its cluster exists, and it joins it.
    pub joins: bool,
    /// Whether it has a process of its own, which somebody starts again: then it hands over what it leads when it is asked to
    /// stop, and can be asked at its operators' door. Of no use when all nodes stop together.
    pub hands_over: bool,
    /// What it shows, and whom it trusts; `None` for plaintext.
    pub files: Option<Files>,
    /// How the demo cuts it off from the network; `None` elsewhere.
    pub partition: Option<Partition>,
}

impl Plan {
    /// What its metrics say about it.
    fn about(&self) -> [(&'static str, String); 3] {
        let cluster = self.topology.name.clone();
        [("cluster", cluster), ("role", "node".to_owned()), ("node", self.id.to_string())]
    }

    fn config(&self, metrics: &Metrics, tls: Option<PeerTls>) -> NodeConfig {
        let peers = self.topology.peers();
        let mut config = NodeConfig::new(
            self.id,
            self.data.clone(),
            peers,
            self.topology.shards(),
            &products::Business,
        );
        config.groups = self.topology.groups;
        config.replicas = self.topology.replication();
        config.zones = self.topology.zones();
        config.spread_leaders_after = self.topology.spread_leaders_after();
        config.joins = self.joins;
        config.test_clock = self.topology.test_clock_start();
        let (consensus, store) = (self.topology.consensus, self.topology.store);
        config.timing = Timing {
            heartbeat_ms: consensus.heartbeat_ms,
            election_min_ms: consensus.election_min_ms,
            election_max_ms: consensus.election_max_ms,
            ..Timing::default()
        };
        let (usual, spill_bytes) =
            (CheckpointOptions::default(), store.checkpoint_log_bytes.div_ceil(8));
        config.checkpoint = CheckpointOptions {
            log_bytes_min: store.checkpoint_log_bytes,
            spill_bytes,
            spill_bytes_max: spill_bytes.saturating_add(spill_bytes / 4).max(usual.spill_bytes_max),
            log_held_bytes_max: store.checkpoint_behind_bytes,
            ..usual
        };
        config.log.segment_bytes = store.log_segment_bytes;
        config.space = SpaceOptions {
            free_bytes_min: store.free_bytes_min,
            free_percent_min: store.free_percent_min,
        };
        config.scrub = ScrubOptions {
            every: Duration::from_secs(store.scrub_every_s),
            bytes_per_second: store.scrub_bytes_per_second,
        };
        config.meter = consensus::Meter::new(metrics.recorder());
        config.store = match store.kind {
            StoreKind::Sled => consensus::StoreKind::Sled,
            StoreKind::Redb => consensus::StoreKind::Redb,
            StoreKind::Memory => consensus::StoreKind::Memory,
        };
        config.tls = tls;
        config
    }

    /// Where it lets peers and gateways in, and how it dials its peers.
    fn tls(&self) -> Result<(Acceptor, Option<PeerTls>), Failure> {
        let Some(files) = &self.files else { return Ok((Acceptor::plaintext(), None)) };
        let identity = files.clone().follow()?;
        let acceptor = Acceptor::of(identity.clone(), ClientAuth::Members);
        let acceptor = acceptor.map_err(|why| Failure::config(why.to_string()))?;
        let peers = PeerTls::new(move |node| {
            let now: Arc<Identity> = Arc::clone(&identity.borrow());
            now.dialler_to(node)
        });
        Ok((acceptor, Some(peers)))
    }
}

/// Lets nodes alone to the lanes between nodes, and says which node's certificate was shown: who may ask a shard is not
/// thereby a replica of it, and one replica is not another.
#[derive(Clone, Copy, Debug)]
struct NodesOnly {
    with_tls: bool,
}

impl Interceptor for NodesOnly {
    fn call(&mut self, request: Request<()>) -> Result<Request<()>, Status> {
        let shown = request.extensions().get::<access::Remote>().map(|remote| remote.shown);
        self.admit(request, shown)
    }
}

impl NodesOnly {
    fn admit(&self, mut request: Request<()>, shown: Option<Shown>) -> Result<Request<()>, Status> {
        let Shown { role, node, .. } = shown.unwrap_or_default();
        if !self.with_tls || role == Some(Role::Node) {
            request.extensions_mut().insert(Certified { node });
            return Ok(request);
        }
        tracing::warn!(?role, "turned a caller away from the lanes between nodes: he is no node");
        Err(Status::unauthenticated("these lanes are for nodes alone"))
    }
}

/// Passes the caller's certificate on to the audit log.
fn show_certificate(mut request: Request<()>) -> Result<Request<()>, Status> {
    let remote = request.extensions().get::<access::Remote>();
    if let Some(certificate) = remote.and_then(|remote| remote.shown.certificate) {
        request.extensions_mut().insert(certificate);
    }
    Ok(request)
}

/// Runs a node on this thread until `asked` is done, or the node must stop.
///
/// # Errors
/// When the node cannot start, or has to stop.
pub fn serve(plan: Plan, supervisor: Supervisor, asked: StopSignal<'_>) -> Result<(), Failure> {
    let span = tracing::info_span!("node", node = plan.id);
    actix::System::new().block_on(serve_until(plan, supervisor, asked).instrument(span))
}

async fn serve_until(
    plan: Plan,
    supervisor: Supervisor,
    mut asked: StopSignal<'_>,
) -> Result<(), Failure> {
    // The first look begins to listen: whoever asks while the disk is still read is heard as soon as it is.
    if let std::task::Poll::Ready(asked) = futures::poll!(asked.as_mut()) {
        return asked;
    }
    let spec = plan.topology.node(plan.id).ok_or_else(|| {
        Failure::config(format!(
            "the topology has no node {}; check --id, or add it to [[nodes]]",
            plan.id
        ))
    })?;
    let address = plan.listen.as_ref().unwrap_or(&spec.grpc);
    let listener = plan.ports.sockets.listen(address).await.map_err(|why| {
        Failure::io(format!("node {}: cannot listen on {address}", plan.id), &why)
    })?;
    let (acceptor, tls) = plan.tls()?;
    let external_calls = crate::external_calls::external_calls(&plan.topology)?;
    let alone = NodesOnly { with_tls: acceptor.is_tls() };
    let metrics = Metrics::new(&plan.about())?;
    let life = Arc::new(Lifecycle::default());
    crate::damage::recall(&plan.data, &life);
    // The admin port is there before the disk is read, which takes what it takes.
    let _admin = life.open_admin(&plan.ports, &metrics, &supervisor)?;
    let node = Node::open(plan.config(&metrics, tls)).await;
    let node = Arc::new(node.map_err(|why| not_opened(&why))?);
    let settings = crate::fixed_settings::open(&plan.data, &plan.topology)?;
    tracing::info!(node = plan.id, address = %spec.grpc, data = %plan.data.display(), "opened");
    life.opened(node.vitals());

    let (keeper, handles) = watch::channel(BTreeMap::new());
    let (stop, stopped) = tokio::sync::oneshot::channel::<()>();
    let shards = plan.topology.shards();
    let registrar = Registrar::new(Arc::clone(&node), shards, handles.clone());
    let replication = u32::try_from(plan.topology.replicas).unwrap_or(u32::MAX);
    let (ends, to_end) = watch::channel(false);
    let process = Process::begun(plan.hands_over.then_some(ends));
    let own = (Arc::clone(&node), process);
    let operations = cluster_server(own, shards, replication, registrar.clone(), settings);
    let server = consensus::tune(Server::builder())
        .add_service(InterceptedService::new(node.peer_service(), alone))
        .add_service(shard_server(plan.id, handles.clone(), node.addresses()))
        .add_service(InterceptedService::new(operations, show_certificate));
    let connections = connections(listener, acceptor, plan.partition.clone());
    let serving = tokio::spawn(server.serve_with_incoming_shutdown(connections, async {
        let _ = stopped.await;
    }));

    actix::spawn(registrar.run());
    supervisor.ready();
    let asked = asked_anywhere(asked, to_end.clone());
    let around = NodeContext {
        addresses: node.addresses(),
        lane: node.shard_lane(),
        rounds: shard::Rounds::default(),
        shards: keeper.subscribe(),
        external_calls,
    };
    let ended = live(&plan, (&node, &life), (keeper, &metrics, around), asked).await;
    life.drain();
    supervisor.stopping();
    if ended.is_ok() && plan.hands_over {
        hand_over(&node, &handles).await;
    }
    let is_to_restart = *to_end.borrow();
    if is_to_restart {
        Operation::RestartReady.reached();
    }
    let _ = stop.send(());
    node.shutdown().await;
    serving.abort();
    crate::damage::report(&node, &plan.data, &life, &metrics).await;
    if is_to_restart { ended.and(Err(to_be_restarted())) } else { ended }
}

fn connections(
    listener: tokio::net::TcpListener,
    acceptor: Acceptor,
    partition: Option<Partition>,
) -> impl futures::Stream<Item = std::io::Result<Breakable>> {
    access::connections(listener, CONNECTIONS_MAX, acceptor, access::Port::Node)
        .map_ok(move |connection| Breakable::new(connection, partition.as_ref()))
}

/// Is done when the process is asked to stop from outside, or to end for a restart at its operators' door.
async fn asked_anywhere(
    asked: impl Future<Output = Result<(), Failure>>,
    mut to_end: watch::Receiver<bool>,
) -> Result<(), Failure> {
    let by_operator = async {
        if to_end.wait_for(|to_end| *to_end).await.is_err() {
            // It is not ended at that door.
            std::future::pending::<()>().await;
        }
    };
    tokio::select! {
        asked = asked => asked,
        () = by_operator => Ok(()),
    }
}

/// No success, so that a supervisor which lets a process rest that ended by itself starts it again.
fn to_be_restarted() -> Failure {
    Failure::new(TEMPORARY, "the node ends to be started again, as an operator asked for")
}

/// Holds the doors of all shards; whoever else has them watches.
type ShardRegistry = watch::Sender<BTreeMap<u32, ShardHandle>>;

/// The node's life between its start and its end.
async fn live(
    plan: &Plan,
    (node, life): (&Node, &Lifecycle),
    (keeper, metrics, around): (ShardRegistry, &Metrics, NodeContext),
    asked: impl Future<Output = Result<(), Failure>>,
) -> Result<(), Failure> {
    let addresses = node.addresses();
    let update = move |edited| addresses.update(edited);
    actix::spawn(crate::addresses::follow(plan.topology.clone(), update));
    if let Some(partition) = plan.partition.clone() {
        actix::spawn(partition.follow(node.addresses(), plan.topology.peers()));
    }
    let mut must_stop = node.stopped();
    let work = async {
        node.start().await.map_err(|reason| stopped(&reason))?;
        node.handle_batches(shard::mailbox(keeper.subscribe()));
        let handles = keeper.subscribe();
        let shards = plan.topology.shards();
        let porter = ReplicaWatcher { shards, around, metrics: metrics.clone(), handles: keeper };
        let replicas = node.watch_replicas();
        porter.open_and_close(&replicas.borrow());
        life.takes_part(handles);
        actix::spawn(porter.keep(replicas));
        node.initialize().await.map_err(|reason| stopped(&reason))?;
        tracing::info!(node = plan.id, "takes part");
        std::future::pending::<Result<(), Failure>>().await
    };
    tokio::select! {
        ended = work => ended,
        asked = asked => asked,
        reason = must_stop.wait_for(Option::is_some) => match reason.as_deref() {
            Ok(Some(reason)) => Err(stopped(reason)),
            Ok(None) | Err(_) => Err(Failure::internal("the node ended")),
        },
    }
}

/// Starts an actor for each group that comes, and keeps a handle for each of its shards. An actor ends with its group.
struct ReplicaWatcher {
    shards: Shards,
    around: NodeContext,
    metrics: Metrics,
    handles: ShardRegistry,
}

impl ReplicaWatcher {
    /// Goes on until the node has gone.
    async fn keep(self, mut replicas: watch::Receiver<Replicas>) {
        loop {
            let kept = Arc::clone(&replicas.borrow_and_update());
            self.open_and_close(&kept);
            if replicas.changed().await.is_err() {
                return;
            }
        }
    }

    fn open_and_close(&self, kept: &BTreeMap<u16, Arc<Replica>>) {
        self.handles.send_modify(|handles| {
            handles.retain(|_, handle| {
                let is_same = |kept: &Arc<Replica>| Arc::ptr_eq(kept, &handle.replica);
                kept.get(&handle.replica.shard()).is_some_and(is_same)
            });
            for replica in kept.values() {
                // Shards come in order, so a group's first shard has its handle before the others.
                let first = handles.get(&u32::from(replica.group().id().first())).cloned();
                handles.entry(replica.shard().into()).or_insert_with(|| match first {
                    Some(first) => ShardHandle { replica: Arc::clone(replica), ..first },
                    None => self.start_actor(replica),
                });
            }
        });
    }

    /// Starts the actor of a replica's group.
    fn start_actor(&self, replica: &Arc<Replica>) -> ShardHandle {
        let meter = shard::Meter::new(self.metrics.recorder());
        let depth = meter.depth().clone();
        let actor =
            GroupActor::start(Arc::clone(replica.group()), self.shards, &self.around, meter);
        ShardHandle { actor, replica: Arc::clone(replica), depth }
    }
}

fn not_opened(why: &OpenError) -> Failure {
    let message = why.to_string();
    let failure =
        if why.is_configuration() { Failure::config(message) } else { Failure::internal(message) };
    failure.with_hint(why.advice())
}

fn stopped(reason: &StopReason) -> Failure {
    Failure::internal(format!("the node stops: {reason}")).with_hint(reason.advice())
}

/// Takes nothing new, and lets another node lead, so that nobody has to wait for an election.
async fn hand_over(node: &Node, handles: &watch::Receiver<BTreeMap<u32, ShardHandle>>) {
    let handles = handles.borrow().clone();
    for handle in handles.values() {
        handle.actor.do_send(Drain);
    }
    let handing_over = async {
        for group in node.groups() {
            bequeath(&group).await;
        }
    };
    if tokio::time::timeout(HAND_OVER_MAX, handing_over).await.is_err() {
        tracing::warn!(node = node.id(), "nobody took over the lead in time");
    }
}

/// Asks the others to lead a group, the one that has most of it first, until one does.
async fn bequeath(group: &Group) {
    let mut leadership = group.leadership();
    if !leadership.borrow().leads {
        return;
    }
    let ReplicaStatus { voters, mut matched, .. } = group.status();
    matched.retain(|(node, matched)| matched.is_some() && voters.contains(node));
    matched.sort_by_key(|(_, matched)| std::cmp::Reverse(*matched));
    let own = leadership.borrow().leader;
    for (heir, _) in matched.into_iter().filter(|(node, _)| Some(*node) != own) {
        group.transfer_leadership(heir).await;
        let over = leadership.wait_for(|leadership| !leadership.leads);
        if tokio::time::timeout(HEIR_MAX, over).await.is_ok() {
            return;
        }
    }
    tracing::warn!(group = %group.id(), "nobody took over the lead");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lanes_between_nodes_are_for_nodes_alone() {
        let passes = |with_tls, shown: Option<Shown>| {
            let passed = NodesOnly { with_tls }.admit(Request::new(()), shown).ok()?;
            Some(passed.extensions().get::<Certified>()?.node)
        };
        let shown = |role| Some(Shown { role, node: Some(2), certificate: None });
        assert_eq!(passes(true, shown(Some(Role::Node))), Some(Some(2)));
        for other in [shown(Some(Role::Gateway)), shown(Some(Role::Client)), shown(None), None] {
            assert_eq!(passes(true, other), None, "{other:?}");
        }
        assert_eq!(passes(false, None), Some(None));
    }
}
