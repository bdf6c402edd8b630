//! *Wires*: the simulated streams between gateways and nodes. Like TCP, they preserve order, never
//! duplicate, and can break.
//!
//! A lost frame is retransmitted after a delay, or breaks the stream. A stream also breaks when its
//! node dies or the nemesis breaks it. It breaks too after two seconds without a keepalive, as
//! after a power cut, a pause or a partition. Both ends notice the break, but not which frames
//! arrived. In half of all breaks, the frames in flight still arrive, up to seconds late.
//!
//! The node's end does what the real gRPC service does: it passes each frame to its shard's inbox.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use consensus::simulated::FaultProfile;
use futures::StreamExt;
use runtime::simulated::{self, Life};
use shard::SessionId;
use tokio::sync::{Notify, mpsc};
use tonic::Status;
use wire::proto::cluster::{Frame, FrameAnswer};

use crate::cluster::Cluster;
use crate::driver::{Ask, Inbox};
use crate::host::Host;
use crate::rng::Rng;

/// The retransmission delays. After the last one the stream breaks.
const AGAIN_AFTER_MS: [u64; 3] = [200, 400, 800];

/// How many of every thousand lost frames break the stream at once.
const LOSS_BREAKS: u64 = 250;

/// The keepalive interval, and the silence after which a stream breaks.
pub(crate) const PING_EVERY: Duration = Duration::from_millis(500);
pub(crate) const SILENCE_MAX: Duration = Duration::from_secs(2);

/// After how many of every thousand breaks the frames in flight still arrive.
pub(crate) const AIR_ARRIVES: u64 = 500;

/// The maximum delay of those frames, in milliseconds.
pub(crate) const AIR_LATE_MS: u64 = 2_500;

/// The maximum number of replies in flight on one stream, which is the real service's limit on
/// frames.
const ANSWERS_MAX: usize = 64;

/// All streams of a run. Clones share them.
#[derive(Clone)]
pub(crate) struct Wires(Arc<Shared>);

struct Shared {
    /// The network's own simulated process, so that frames in flight outlive their sender.
    life: Life,
    state: Mutex<State>,
}

struct State {
    rng: Rng,
    opened: u64,
    /// The open streams, each with its gateway, its node, and the signal that breaks it.
    open: BTreeMap<u64, (u64, u64, Arc<Notify>)>,
}

pub(crate) struct Ends {
    pub(crate) frames: mpsc::Sender<Frame>,
    pub(crate) answers: mpsc::Receiver<Result<FrameAnswer, Status>>,
}

impl Wires {
    pub(crate) fn new(rng: Rng) -> Self {
        let state = State { rng, opened: 0, open: BTreeMap::new() };
        Self(Arc::new(Shared { life: Life::default(), state: Mutex::new(state) }))
    }

    /// Breaks every stream whose gateway and node satisfy `which`. Returns how many.
    pub(crate) fn break_all(&self, which: impl Fn(u64, u64) -> bool) -> usize {
        let state = self.lock();
        let broken = state.open.values().filter(|(gateway, node, _)| which(*gateway, *node));
        broken.map(|(_, _, wire)| wire.notify_one()).count()
    }

    /// Opens a stream from a gateway to a node, with a queue of `frames`. `None` if the node is
    /// unreachable.
    pub(crate) async fn open(
        &self,
        cluster: Cluster,
        gateway: u64,
        node: u64,
        frames: usize,
    ) -> Option<Ends> {
        self.connect(&cluster, gateway, node).await?;
        let host = cluster.host(node)?;
        // A paused process accepts no stream.
        host.life.live(std::future::ready(())).await;
        self.carry(&cluster, (node, gateway)).await?;
        let (frames, outgoing) = mpsc::channel(frames);
        let (told, answers) = mpsc::channel(ANSWERS_MAX);
        let broken = Arc::new(Notify::new());
        let number = {
            let mut state = self.lock();
            state.opened = state.opened.saturating_add(1);
            let number = state.opened;
            state.open.insert(number, (gateway, node, Arc::clone(&broken)));
            number
        };
        cluster.plan.trace.note(format_args!("gateway {gateway}: stream {number} to node {node}"));
        let (wires, way) = (self.clone(), (gateway, node));
        let wire = Wire { wires, cluster, host, way, number, begun: BTreeMap::new() };
        self.0.life.spawn(wire.keep(broken, outgoing, told));
        Some(Ends { frames, answers })
    }

    /// Carries the start of a call. A call to a port that drops connections times out.
    pub(crate) async fn connect(&self, cluster: &Cluster, from: u64, to: u64) -> Option<()> {
        if !cluster.network_faults.accepts(to) {
            simulated::sleep(SILENCE_MAX).await;
            return None;
        }
        self.carry(cluster, (from, to)).await
    }

    /// Carries one message in one direction, with retransmissions. `None` if it never arrives.
    pub(crate) async fn carry(&self, cluster: &Cluster, (from, to): (u64, u64)) -> Option<()> {
        for again_after in AGAIN_AFTER_MS {
            if let Some(late) = cluster.network_faults.passage(from, to).copies.first() {
                simulated::sleep(*late).await;
                return Some(());
            }
            simulated::sleep(Duration::from_millis(again_after)).await;
            if self.lock().rng.happens(LOSS_BREAKS) {
                return None;
            }
        }
        None
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The task of an open stream.
struct Wire {
    wires: Wires,
    cluster: Cluster,
    /// The node process that accepted the stream.
    host: Arc<Host>,
    /// Its gateway and its node.
    way: (u64, u64),
    number: u64,
    /// The inboxes of the shards to which it has sent frames.
    begun: BTreeMap<u32, Inbox>,
}

impl Wire {
    /// Runs the stream until it ends, and then possibly delivers the frames in flight.
    async fn keep(
        mut self,
        broken: Arc<Notify>,
        mut outgoing: mpsc::Receiver<Frame>,
        told: mpsc::Sender<Result<FrameAnswer, Status>>,
    ) {
        let (out, answered) = mpsc::channel(shard::ANSWERS_MAX);
        let mut air = VecDeque::new();
        let (silence, back) = (self.silence(), self.back(answered, told));
        tokio::select! {
            biased;
            () = broken.notified() => {}
            () = silence => {}
            () = back => {}
            () = self.there(&mut outgoing, &mut air, &out) => {}
        }
        let (gateway, node) = self.way;
        let number = self.number;
        self.wires.lock().open.remove(&number);
        self.cluster
            .plan
            .trace
            .note(format_args!("gateway {gateway}: stream {number} to node {node} ends"));
        outgoing.close();
        let late = {
            let rng = &mut self.wires.lock().rng;
            rng.happens(AIR_ARRIVES).then(|| rng.time(0, AIR_LATE_MS))
        };
        if let Some(late) = late {
            simulated::sleep(late).await;
            while let Some(frame) = air.pop_front().or_else(|| outgoing.try_recv().ok()) {
                self.hand_on(frame, &out).await;
            }
        }
        for inbox in self.begun.values() {
            // The driver may have ended.
            let _gone = inbox.try_send(Ask::End(self.session()));
        }
    }

    /// Returns when the node has been unresponsive for too long.
    fn silence(&self) -> impl Future<Output = ()> + Send + use<> {
        let (cluster, host, (gateway, node)) =
            (self.cluster.clone(), Arc::clone(&self.host), self.way);
        async move {
            let mut silent = Duration::ZERO;
            while silent < SILENCE_MAX {
                simulated::sleep(PING_EVERY).await;
                let network_faults = &cluster.network_faults;
                let is_there = match cluster.host(node) {
                    // A restarted node does not know this stream.
                    Some(other) if !Arc::ptr_eq(&other, &host) => return,
                    Some(_) => !host.life.is_paused(),
                    None => false,
                };
                let hears = is_there
                    && network_faults.is_open(gateway, node)
                    && network_faults.is_open(node, gateway);
                silent = if hears { Duration::ZERO } else { silent.saturating_add(PING_EVERY) };
            }
        }
    }

    /// Carries replies to the gateway, until one is lost or either end closes.
    fn back(
        &self,
        mut answered: mpsc::Receiver<FrameAnswer>,
        told: mpsc::Sender<Result<FrameAnswer, Status>>,
    ) -> impl Future<Output = ()> + Send + use<> {
        let (wires, cluster, (gateway, node)) =
            (self.wires.clone(), self.cluster.clone(), self.way);
        async move {
            while let Some(answer) = answered.recv().await {
                let arrived = wires.carry(&cluster, (node, gateway)).await;
                if arrived.is_none() || told.send(Ok(answer)).await.is_err() {
                    return;
                }
            }
        }
    }

    /// Carries frames to the node, until one is lost or refused. `air` holds the frames in flight.
    async fn there(
        &mut self,
        outgoing: &mut mpsc::Receiver<Frame>,
        air: &mut VecDeque<Frame>,
        out: &mpsc::Sender<FrameAnswer>,
    ) {
        while let Some(frame) = outgoing.recv().await {
            air.push_back(frame);
            if self.wires.carry(&self.cluster, self.way).await.is_none() {
                return;
            }
            let Some(frame) = air.pop_front() else { return };
            if !self.hand_on(frame, out).await {
                if self.cluster.host(self.way.1).is_none() {
                    // After a power cut there is no reset, only silence.
                    std::future::pending::<()>().await;
                }
                return;
            }
        }
    }

    /// Passes a frame to its shard. Returns `false` if the node does not accept it.
    async fn hand_on(&mut self, frame: Frame, out: &mpsc::Sender<FrameAnswer>) -> bool {
        let host = self.cluster.host(self.way.1).filter(|host| Arc::ptr_eq(host, &self.host));
        let shard = frame.shard;
        let inbox = u16::try_from(shard).ok().and_then(|shard| host?.inbox(shard));
        let Some(inbox) = inbox else { return false };
        let session = self.session();
        if self.begun.get(&shard).is_none_or(|begun| !begun.same_channel(&inbox)) {
            if inbox.send(Ask::Begin(session, out.clone())).await.is_err() {
                return false;
            }
            self.begun.insert(shard, inbox.clone());
        }
        inbox.send(Ask::Frame(session, frame)).await.is_ok()
    }

    /// A session id that no client's stream has.
    const fn session(&self) -> SessionId {
        SessionId(self.number | 1 << 63)
    }
}

pub(crate) fn answers<T: Send + 'static>(
    mut of: mpsc::Receiver<T>,
) -> futures::stream::BoxStream<'static, T> {
    futures::stream::poll_fn(move |context| of.poll_recv(context)).boxed()
}
