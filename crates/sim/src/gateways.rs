//! A run's gateways: the production services, router and links. Each runs in its own simulated
//! process, on the simulated network.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use access::MacKey;
use futures::future::BoxFuture;
use futures::{FutureExt, StreamExt};
use gateway::simulated::Edge;
use gateway::{Api, Dial, GatewayConfig, Limits, Options, Passwords, Setup, Topology, Wire};
use ledger::batch::{get_record, records};
use ledger::{AccountKind, Command, Operation, Request};
use products::Rate;
use runtime::Instant;
use runtime::simulated::{self, Life};
use tokio::sync::mpsc;
use tonic::Status;
use wire::convert::ChargeTariff;
use wire::proto::cluster::{Frame, Leader, ReadReply, ReadRequest};
use wire::proto::v1::SessionRequest;
use wire::{Failure, Reply, status};

use crate::cluster::Cluster;
use crate::draw::Draw;
use crate::host::address;
use crate::lines::{ClientEnd, GatewayEnd, LINE_MAX, LineReply, Lines};
use crate::oracle::Oracle;
use crate::overload;
use crate::rng::Rng;
use crate::session::CLIENT_ID;
use crate::wires::answers;
use crate::zones::Zone;

/// The first gateway id. The fault profile addresses gateways like nodes.
pub(crate) const FIRST: u64 = 1_000;

/// How often a gateway refreshes its list of nodes: a little less often than the real directory
/// would.
const FOLLOW_EVERY: Duration = Duration::from_secs(3);

/// The assumed maximum size of a request, chosen so that the byte limit is sometimes reached.
const REQUEST_BYTES: usize = 200;

/// Charges that gateways create have no fee. Other work covers fees.
pub(crate) const TARIFF: ChargeTariff = ChargeTariff { fee: Rate::ZERO, share_cap: Rate::ZERO };

/// The secret with which all gateways sign payment codes.
pub(crate) fn secret() -> MacKey {
    MacKey::read(&"5e".repeat(32)).expect("64 hexadecimal digits")
}

/// A handle to all gateways. Clones share its state.
#[derive(Clone)]
pub(crate) struct Gateways {
    /// The connections from SDK sessions.
    pub(crate) lines: Lines,
    cluster: Cluster,
    oracle: Oracle,
    places: Arc<Mutex<BTreeMap<u64, Place>>>,
}

struct Place {
    limits: Limits,
    running: Option<Running>,
    /// When its zone's last outage ended. `None` during one.
    in_service_since: Option<Duration>,
}

struct Running {
    life: Life,
    edge: Arc<Edge>,
    /// The gateway is draining, and refuses new connections.
    drains: bool,
}

impl Gateways {
    /// Creates the draw's gateways, with limits small enough to be reached. None is started.
    pub(crate) fn new(seed: u64, draw: &Draw, cluster: Cluster, oracle: Oracle) -> Self {
        let place = |number: u64| {
            let mut rng = Rng::of(seed, &format!("gateway {number}"));
            let requests = usize::try_from(rng.between(6, 40)).unwrap_or(6);
            let requests = if draw.is_overloaded { overload::REQUESTS_IN_FLIGHT } else { requests };
            let limits = Limits {
                requests_in_flight: requests,
                bytes_in_flight: requests.saturating_mul(REQUEST_BYTES),
                frames_in_flight: usize::try_from(rng.between(1, 4)).unwrap_or(1),
                ..Limits::default()
            };
            // Without clients, a test measures what a gateway does as it is shipped.
            let limits = if draw.clients == 0 { Limits::default() } else { limits };
            (
                FIRST.saturating_add(number),
                Place { limits, running: None, in_service_since: Some(Duration::ZERO) },
            )
        };
        let places = (1..=draw.gateways).map(place).collect();
        let lines = Lines::new(Rng::of(seed, "lines"));
        Self { lines, cluster, oracle, places: Arc::new(Mutex::new(places)) }
    }

    pub(crate) fn ids(&self) -> Vec<u64> {
        self.places().keys().copied().collect()
    }

    /// Starts a gateway, unless it is running.
    pub(crate) async fn start(&self, id: u64) {
        let Some(limits) = self
            .places()
            .get(&id)
            .filter(|place| place.running.is_none())
            .map(|place| place.limits)
        else {
            return;
        };
        let life = Life::default();
        let (cluster, oracle) = (self.cluster.clone(), self.oracle.clone());
        let nodes = cluster.ids().into_iter().map(|node| (node, address(node))).collect();
        let topology = Topology::everywhere(cluster.plan.shards, &nodes);
        let zone = Zone::of(id).filter(|_| cluster.plan.has_zones);
        let topology = topology.with_distances(zone.map(Zone::distances).unwrap_or_default());
        let passwords = Some(Passwords::new(secret()));
        let options = Options { tariff: TARIFF, passwords, ..Options::default() };
        let setup = Setup::new(GatewayConfig { topology, limits }, options);
        let beginning = async move {
            let dial = Arc::new(SimDial { id, known: Mutex::default(), cluster, oracle });
            dial.follow();
            let edge = Edge::begin(setup, &(Arc::<SimDial>::clone(&dial) as Arc<dyn Dial>));
            simulated::spawn(async move {
                loop {
                    simulated::sleep(FOLLOW_EVERY).await;
                    dial.follow();
                }
            });
            Arc::new(edge)
        };
        let edge = life.live(beginning).await;
        if let Some(place) = self.places().get_mut(&id) {
            place.running = Some(Running { life, edge, drains: false });
        }
        self.cluster.plan.trace.note(format_args!("gateway {id} starts"));
    }

    /// Kills a gateway. Returns the number of its requests in flight, or `None` if it was not
    /// running.
    pub(crate) fn kill(&self, id: u64) -> Option<usize> {
        let Running { life, edge, .. } = self.places().get_mut(&id)?.running.take()?;
        life.end();
        self.cluster.wires.break_all(|gateway, _| gateway == id);
        self.lines.break_all(id);
        let waited = edge.requests_in_flight();
        self.cluster
            .plan
            .trace
            .note(format_args!("gateway {id} is killed, {waited} requests wait"));
        Some(waited)
    }

    /// Records that an outage of a gateway's zone begins or ends.
    pub(crate) fn set_out_of_service(&self, id: u64, is_out: bool) {
        if let Some(place) = self.places().get_mut(&id) {
            place.in_service_since = (!is_out).then(simulated::elapsed);
        }
    }

    pub(crate) fn is_in_service_since(&self, id: u64, time: Duration) -> bool {
        self.places().get(&id).and_then(|place| place.in_service_since).is_some_and(|it| it <= time)
    }

    /// Pauses a gateway. Returns `false` if it is not running.
    pub(crate) fn pause(&self, id: u64) -> bool {
        let places = self.places();
        let running = places.get(&id).and_then(|place| place.running.as_ref());
        let Some(running) = running else { return false };
        running.life.pause();
        self.cluster.plan.trace.note(format_args!("gateway {id} stands still"));
        true
    }

    /// Resumes a gateway. Returns the number of its requests in flight.
    pub(crate) fn resume(&self, id: u64) -> usize {
        let places = self.places();
        let running = places.get(&id).and_then(|place| place.running.as_ref());
        let Some(running) = running else { return 0 };
        running.life.resume();
        let waited = running.edge.requests_in_flight();
        self.cluster.plan.trace.note(format_args!("gateway {id} goes on, {waited} requests wait"));
        waited
    }

    /// Drains a gateway: it accepts nothing new, and answers what is in flight. Returns the number
    /// of its sessions, or `None` if it is not running.
    pub(crate) fn drain(&self, id: u64) -> Option<usize> {
        let mut places = self.places();
        let running = places.get_mut(&id)?.running.as_mut()?;
        running.drains = true;
        running.edge.drain();
        let sessions = self.lines.count(id);
        let trace = &self.cluster.plan.trace;
        trace.note(format_args!("gateway {id} drains, {sessions} sessions move on"));
        Some(sessions)
    }

    /// Whether a gateway has no requests in flight and no connections.
    pub(crate) fn is_idle(&self, id: u64) -> bool {
        let places = self.places();
        let running = places.get(&id).and_then(|place| place.running.as_ref());
        let waited = running.map_or(0, |running| running.edge.requests_in_flight());
        waited == 0 && self.lines.count(id) == 0
    }

    pub(crate) fn has_panicked(&self, id: u64) -> bool {
        let places = self.places();
        let running = places.get(&id).and_then(|place| place.running.as_ref());
        running.is_some_and(|running| running.life.has_panicked())
    }

    /// Sends requests to a gateway with a deadline. `None` if it is not running, or dies before it
    /// answers.
    pub(crate) async fn send(
        &self,
        id: u64,
        requests: Vec<Request>,
        within: Duration,
    ) -> Option<Vec<Reply>> {
        let edge = Arc::clone(&self.places().get(&id)?.running.as_ref()?.edge);
        let deadline = Instant::now().checked_add(within)?;
        edge.send(deadline, requests).await
    }

    /// A running gateway's services, and the simulated process in which to call them.
    pub(crate) fn services(&self, id: u64) -> Option<(Life, Arc<Api>)> {
        let places = self.places();
        let running = places.get(&id)?.running.as_ref()?;
        Some((running.life.clone(), Arc::clone(&running.edge.api)))
    }

    /// Connects a session's frames to a gateway, and returns the replies. `None` if the connection
    /// fails.
    pub(crate) async fn open_line(
        &self,
        id: u64,
        frames: mpsc::Receiver<SessionRequest>,
    ) -> Option<mpsc::Receiver<LineReply>> {
        let cluster = &self.cluster;
        cluster.wires.carry(cluster, (CLIENT_ID, id)).await?;
        let end = self.begin_session(id).await?;
        cluster.wires.carry(cluster, (id, CLIENT_ID)).await?;
        let (told, answers) = mpsc::channel(LINE_MAX);
        self.lines.join(cluster, ClientEnd { frames, answers: told }, (id, end));
        Some(answers)
    }

    /// Opens a session inside a gateway's simulated process.
    async fn begin_session(&self, id: u64) -> Option<GatewayEnd> {
        let (life, edge) = {
            let places = self.places();
            let running = places.get(&id)?.running.as_ref().filter(|running| !running.drains)?;
            (running.life.clone(), Arc::clone(&running.edge))
        };
        let (frames, incoming) = mpsc::channel(LINE_MAX);
        let (told, said) = mpsc::channel(LINE_MAX);
        let beginning = async move {
            let mut session = edge.session(answers(incoming));
            simulated::spawn(async move {
                while let Some(answer) = session.next().await {
                    if told.send(answer).await.is_err() {
                        return;
                    }
                }
            });
        };
        life.live(beginning).await;
        Some(GatewayEnd { life, frames, answers: said })
    }

    fn places(&self) -> MutexGuard<'_, BTreeMap<u64, Place>> {
        self.places.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A gateway's connections to the nodes.
struct SimDial {
    id: u64,
    known: Mutex<BTreeSet<u64>>,
    cluster: Cluster,
    oracle: Oracle,
}

impl fmt::Debug for SimDial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SimDial").field("id", &self.id).finish_non_exhaustive()
    }
}

impl SimDial {
    /// Refreshes the list of nodes.
    fn follow(&self) {
        *self.known() = self.cluster.ids().into_iter().collect();
    }

    fn known(&self) -> MutexGuard<'_, BTreeSet<u64>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Dial for SimDial {
    fn ids(&self) -> Vec<u64> {
        self.known().iter().copied().collect()
    }

    fn learn(&self, named: &Leader) {
        self.known().insert(named.node_id);
    }

    fn forget(&self, node: u64) {
        self.known().remove(&node);
    }

    fn ask(
        &self,
        node: u64,
        question: ReadRequest,
    ) -> BoxFuture<'static, Result<ReadReply, Status>> {
        let (cluster, id) = (self.cluster.clone(), self.id);
        async move {
            let lost = || Status::unavailable("the link is cut");
            cluster.wires.connect(&cluster, id, node).await.ok_or_else(lost)?;
            let said = answer(&cluster, node, question).await;
            cluster.wires.carry(&cluster, (node, id)).await.ok_or_else(lost)?;
            said
        }
        .boxed()
    }

    fn open(&self, node: u64, frames: usize) -> BoxFuture<'static, Option<Wire>> {
        let (cluster, oracle, id) = (self.cluster.clone(), self.oracle.clone(), self.id);
        async move {
            let wires = cluster.wires.clone();
            let ends = wires.open(cluster, id, node, frames).await?;
            let (frames, sent) = mpsc::channel(frames);
            simulated::spawn(record_requests(sent, ends.frames, oracle));
            Some(Wire { node, frames, answers: answers(ends.answers) })
        }
        .boxed()
    }
}

/// Forwards frames, and registers their requests to charges and customers with the oracle. The
/// services create those requests, so no client knows them. The oracle learns their outcomes when
/// every request is repeated at the end.
async fn record_requests(
    mut sent: mpsc::Receiver<Frame>,
    wire: mpsc::Sender<Frame>,
    oracle: Oracle,
) {
    while let Some(frame) = sent.recv().await {
        for record in records(&frame.records) {
            let request = record.and_then(|record| get_record(record, 0));
            let mut request = request.expect("a gateway writes valid records");
            // The oracle knows a request without its signature, and a payment without the key of its credit line.
            let is_action = request.command.operation() == Operation::Act;
            request.attach(|it| {
                it.signature = None;
                it.other_key.take_if(|key| is_action && key.operation == Operation::Act);
            });
            if let Command::Make { order, .. } | Command::Act { order, .. } = request.command.bare()
                && matches!(order.kind(), Some(AccountKind::Charge | AccountKind::Customer))
            {
                oracle.asks(&request);
            }
        }
        if wire.send(frame).await.is_err() {
            return;
        }
    }
}

/// Answers a read as a node's gRPC service does.
async fn answer(cluster: &Cluster, node: u64, question: ReadRequest) -> Result<ReadReply, Status> {
    let host = cluster.host(node).ok_or_else(|| Status::unavailable("the node is down"))?;
    let find = |shard: u32| host.node.replica(u16::try_from(shard).ok()?);
    let replica = find(question.shard).ok_or_else(|| status::failure(Failure::NoLeader, None))?;
    let reading = host.life.live(async move {
        let leader = replica.group().leadership().borrow().leader;
        let leader = leader.map(|node_id| Leader { node_id, address: address(node_id) });
        let read = shard::answer_reads(node, leader.clone(), &replica, find, question).await;
        read.map_err(|failure| status::failure(failure, leader.as_ref()))
    });
    reading.await
}
