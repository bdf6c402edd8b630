//! `paycore node`: a node's startup, main loop and shutdown.
//!
//! Each group runs on one worker thread, with its actors, Raft and apply, and the connections are
//! spread over the workers. The main thread accepts connections, starts and ends groups, and sends
//! heartbeats. A node with one worker does everything on the main thread, so a frame crosses no
//! thread between the socket and the log.

mod actors;
mod archive;
mod callers;
mod command;
mod plan;
mod port;
mod step_down;
mod workers;

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::Arc;

use app::exit::{Failure, TEMPORARY};
use app::signals::StopSignal;
use consensus::failpoint::Operation;
use consensus::{Node, NodeConfig, OpenError, StopReason};
use shard::{NodeContext, Process, Registrar, cluster_server, shard_server};
use tokio::sync::watch;
use tonic::service::Routes;
use tonic::service::interceptor::InterceptedService;
use tracing::Instrument as _;

use super::Supervisor;
use super::admin::Metrics;
use super::lifecycle::Lifecycle;
use actors::ReplicaWatcher;
use callers::{NodesOnly, show_certificate};
use port::Port;
use step_down::step_down;
use workers::Workers;

pub use command::{Args, run};
pub use plan::Plan;

/// Runs a node until `asked` completes.
///
/// # Errors
/// If the node cannot start, or has to stop.
pub fn serve(plan: Plan, supervisor: Supervisor, asked: StopSignal<'_>) -> Result<(), Failure> {
    if !plan.joins && !consensus::has_roster(&plan.data) {
        plan.topology.check_new()?;
    }
    let span = tracing::info_span!("node", node = plan.id);
    let workers = Workers::start(plan.threads)
        .map_err(|why| Failure::io("cannot start a worker thread; lower --threads", &why))?;
    workers::system().block_on(serve_until(plan, &workers, supervisor, asked).instrument(span))
}

async fn serve_until(
    plan: Plan,
    workers: &Workers,
    supervisor: Supervisor,
    mut asked: StopSignal<'_>,
) -> Result<(), Failure> {
    let spec = plan.topology.node(plan.id).ok_or_else(|| not_listed(plan.id))?;
    let address = plan.listen.as_ref().unwrap_or(&spec.grpc);
    let own = [Some(address), plan.ports.admin.as_ref()];
    // The first poll installs the signal handlers, so that a stop request during startup is not lost.
    tokio::select! {
        biased;
        asked = &mut asked => return asked,
        resolved = plan.ports.sockets.resolve(&own) => resolved?,
    }
    let listener = plan.ports.sockets.listen(address).map_err(|why| {
        Failure::io(format!("node {}: cannot listen on {address}", plan.id), &why)
    })?;
    let (acceptor, tls, certificates) = plan.tls()?;
    let external_calls = crate::external_calls::external_calls(&plan.topology)?;
    let alone = NodesOnly { with_tls: acceptor.is_tls() };
    let metrics = Metrics::new(&plan.about())?;
    let life = Arc::new(Lifecycle::new(certificates.clone()));
    crate::damage::recall(&plan.data, &life);
    // Open the admin port first, because reading the disk can take long.
    let _admin = life.open_admin(&plan.ports, &metrics, &supervisor, workers.runtimes())?;
    crate::fixed_settings::adopt_day_offset(&plan.data, &plan.topology)?;
    let archive = archive::options(&plan.topology, &plan.data)?;
    let config =
        NodeConfig { workers: workers.runtimes(), archive, ..plan.config(&metrics, tls.clone()) };
    let node = Arc::new(Node::open(config).await.map_err(|why| not_opened(&why))?);
    let settings = crate::fixed_settings::open(&plan.data, &plan.topology)?;
    let external_calls = external_calls.filter(|_| may_call_out(&*settings));
    tracing::info!(node = plan.id, address = %spec.grpc, data = %plan.data.display(), "opened");
    life.opened(node.vitals());

    let (keeper, handles) = watch::channel(BTreeMap::new());
    let shards = plan.topology.shards();
    let registrar = Registrar::new(Arc::clone(&node), shards, handles.clone());
    let replication = u32::try_from(plan.topology.replicas).unwrap_or(u32::MAX);
    let (ends, to_end) = watch::channel(false);
    let process =
        Process::begun(plan.hands_over.then_some(ends), move || certificates.first_expiry_s());
    let own = (Arc::clone(&node), process);
    let operations = cluster_server(own, shards, replication, registrar.clone(), settings);
    let routes = Routes::new(InterceptedService::new(node.peer_service(), alone))
        .add_service(shard_server(plan.id, shards, handles.clone(), node.addresses(), tls))
        .add_service(InterceptedService::new(operations, show_certificate));
    let partition = plan.partition.as_ref();
    let port = Port::open(listener, &acceptor, &routes, partition, workers.runtimes());

    actix::spawn(registrar.run());
    supervisor.ready();
    let asked = stop_requested(asked, to_end.clone());
    let context = |worker| NodeContext {
        addresses: node.addresses(),
        lane: node.shard_lane_of(worker),
        rounds: shard::Rounds::default(),
        shards: handles.clone(),
        external_calls: external_calls.clone(),
    };
    let workers = workers.arbiters().into_iter().zip((0..).map(context)).collect();
    let watcher = ReplicaWatcher { shards, workers, metrics: metrics.clone(), handles: keeper };
    let ended = live(&plan, &node, &life, watcher, asked).await;
    life.drain();
    supervisor.stopping();
    if ended.is_ok() && plan.hands_over {
        step_down(&node, &handles).await;
    }
    let is_to_restart = *to_end.borrow();
    if is_to_restart {
        Operation::RestartReady.reached();
    }
    port.close();
    node.shutdown().await;
    drop(port);
    crate::damage::report(&node, &plan.data, &life, &metrics).await;
    if is_to_restart { ended.and(Err(to_be_restarted())) } else { ended }
}

fn may_call_out(settings: &dyn shard::SettingsRecord) -> bool {
    let is_drill = settings.stored().is_drill();
    if is_drill {
        tracing::warn!("the cluster is a drill: no bank and no webhook is called");
    }
    !is_drill
}

/// Completes on a stop signal, or on a restart request through the operator API.
async fn stop_requested(
    asked: impl Future<Output = Result<(), Failure>>,
    mut to_end: watch::Receiver<bool>,
) -> Result<(), Failure> {
    let by_operator = async {
        if to_end.wait_for(|to_end| *to_end).await.is_err() {
            // This node cannot be restarted through the operator API.
            std::future::pending::<()>().await;
        }
    };
    tokio::select! {
        asked = asked => asked,
        () = by_operator => Ok(()),
    }
}

/// A failure exit, so that a supervisor that restarts only on failure starts the node again.
fn to_be_restarted() -> Failure {
    Failure::new(TEMPORARY, "the node is exiting for a restart that an operator requested")
}

/// Runs an opened node until it stops.
async fn live(
    plan: &Plan,
    node: &Node,
    life: &Lifecycle,
    watcher: ReplicaWatcher,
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
        node.handle_batches(shard::mailbox(watcher.handles.subscribe()));
        let mut replicas = node.watch_replicas();
        watcher.update(&mut replicas).await;
        life.takes_part(watcher.handles.subscribe());
        actix::spawn(watcher.follow(replicas));
        node.initialize().await.map_err(|reason| stopped(&reason))?;
        tracing::info!(node = plan.id, "participating in the cluster");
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

fn not_listed(id: u64) -> Failure {
    Failure::config(format!("the topology has no node {id}; check --id, or add it to [[nodes]]"))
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
