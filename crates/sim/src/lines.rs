//! *Lines*: the simulated connections between SDK sessions and gateways. Like TCP, they preserve
//! order and can break.
//!
//! A lost frame is retransmitted after a delay or breaks the line, as in `wires.rs`. A line also
//! breaks when the nemesis breaks it, when its gateway dies, or when the gateway is unresponsive
//! for two seconds. The client notices at once.
//!
//! In half of all breaks, the frames in flight still reach the gateway, up to seconds late. The
//! client has then already retried on another line, and the late replies are discarded.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use runtime::simulated::{self, Life};
use tokio::sync::{Notify, mpsc};
use tonic::Status;
use wire::proto::v1::{SessionRequest, SessionResponse};

use crate::cluster::Cluster;
use crate::rng::Rng;
use crate::session::CLIENT_ID;
use crate::wires::{AIR_ARRIVES, AIR_LATE_MS, PING_EVERY, SILENCE_MAX};

/// The maximum number of frames, and of replies, in flight on one line.
pub(crate) const LINE_MAX: usize = 64;

/// A gateway's reply on a line. An error ends the line.
pub(crate) type LineReply = Result<SessionResponse, Status>;

/// All lines of a run. Clones share them.
#[derive(Clone)]
pub(crate) struct Lines(Arc<Mutex<State>>);

struct State {
    rng: Rng,
    opened: u64,
    open: BTreeMap<u64, Open>,
}

/// The shared record of an open line.
struct Open {
    gateway: u64,
    breaks: Arc<Notify>,
    /// The number of frames sent and not yet answered.
    unanswered: u64,
}

pub(crate) struct GatewayEnd {
    /// The gateway process that accepted the line.
    pub(crate) life: Life,
    pub(crate) frames: mpsc::Sender<Result<SessionRequest, Status>>,
    pub(crate) answers: mpsc::Receiver<LineReply>,
}

pub(crate) struct ClientEnd {
    pub(crate) frames: mpsc::Receiver<SessionRequest>,
    pub(crate) answers: mpsc::Sender<LineReply>,
}

impl Lines {
    pub(crate) fn new(rng: Rng) -> Self {
        Self(Arc::new(Mutex::new(State { rng, opened: 0, open: BTreeMap::new() })))
    }

    pub(crate) fn count(&self, gateway: u64) -> usize {
        self.lock().open.values().filter(|line| line.gateway == gateway).count()
    }

    pub(crate) fn break_all(&self, gateway: u64) {
        let state = self.lock();
        state.open.values().filter(|line| line.gateway == gateway).for_each(|line| {
            line.breaks.notify_one();
        });
    }

    /// Breaks about half of all lines. Returns the number of their unanswered frames.
    pub(crate) fn break_some(&self, rng: &mut Rng) -> u64 {
        let state = self.lock();
        let broken = state.open.values().filter(|_| rng.happens(500));
        broken
            .map(|line| {
                line.breaks.notify_one();
                line.unanswered
            })
            .sum()
    }

    /// Connects two ends, until the line breaks or one end closes.
    pub(crate) fn join(&self, cluster: &Cluster, client: ClientEnd, to: (u64, GatewayEnd)) {
        let (gateway, end) = to;
        let breaks = Arc::new(Notify::new());
        let number = {
            let mut state = self.lock();
            state.opened = state.opened.saturating_add(1);
            let number = state.opened;
            let line = Open { gateway, breaks: Arc::clone(&breaks), unanswered: 0 };
            state.open.insert(number, line);
            number
        };
        let line = Line { lines: self.clone(), cluster: cluster.clone(), gateway, number };
        line.note("opens");
        simulated::spawn(line.keep(breaks, client, end));
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The task of an open line.
struct Line {
    lines: Lines,
    cluster: Cluster,
    gateway: u64,
    number: u64,
}

impl Line {
    /// Runs the line until it ends, and then possibly delivers the frames in flight.
    async fn keep(self, breaks: Arc<Notify>, client: ClientEnd, gateway: GatewayEnd) {
        let ClientEnd { frames: mut outgoing, answers: told } = client;
        let GatewayEnd { life, frames, mut answers } = gateway;
        let mut air = VecDeque::new();
        tokio::select! {
            biased;
            () = breaks.notified() => {}
            () = silence(&life) => {}
            () = self.back(&mut answers, told) => {}
            () = self.there(&mut outgoing, &mut air, &frames) => {}
        }
        self.lines.lock().open.remove(&self.number);
        self.note("ends");
        outgoing.close();
        let late = {
            let rng = &mut self.lines.lock().rng;
            rng.happens(AIR_ARRIVES).then(|| rng.time(0, AIR_LATE_MS))
        };
        let Some(late) = late else { return };
        simulated::sleep(late).await;
        while let Some(frame) = air.pop_front().or_else(|| outgoing.try_recv().ok()) {
            // The gateway may have stopped reading.
            let _gone = frames.try_send(Ok(frame));
        }
        drop(frames);
        while answers.recv().await.is_some() {}
    }

    /// Carries frames to the gateway, until one is lost or the client closes. `air` holds the
    /// frames in flight.
    async fn there(
        &self,
        outgoing: &mut mpsc::Receiver<SessionRequest>,
        air: &mut VecDeque<SessionRequest>,
        frames: &mpsc::Sender<Result<SessionRequest, Status>>,
    ) {
        while let Some(frame) = outgoing.recv().await {
            air.push_back(frame);
            self.count(|unanswered| unanswered.saturating_add(1));
            if self.cluster.wires.carry(&self.cluster, (CLIENT_ID, self.gateway)).await.is_none() {
                return;
            }
            let Some(frame) = air.pop_front() else { return };
            if frames.send(Ok(frame)).await.is_err() {
                // The gateway has stopped reading. It ends the line after answering what it has
                // read.
                std::future::pending::<()>().await;
            }
        }
    }

    /// Carries replies to the client, until one is lost or either end closes.
    async fn back(&self, answers: &mut mpsc::Receiver<LineReply>, told: mpsc::Sender<LineReply>) {
        while let Some(answer) = answers.recv().await {
            let arrived =
                self.cluster.wires.carry(&self.cluster, (self.gateway, CLIENT_ID)).await.is_some();
            if !arrived || told.send(answer).await.is_err() {
                return;
            }
            self.count(|unanswered| unanswered.saturating_sub(1));
        }
    }

    fn count(&self, change: impl Fn(u64) -> u64) {
        if let Some(line) = self.lines.lock().open.get_mut(&self.number) {
            line.unanswered = change(line.unanswered);
        }
    }

    fn note(&self, what: &str) {
        let (number, gateway) = (self.number, self.gateway);
        self.cluster.plan.trace.note(format_args!("line {number} to gateway {gateway} {what}"));
    }
}

/// Returns when a process has been paused for too long.
async fn silence(life: &Life) {
    let mut silent = std::time::Duration::ZERO;
    while silent < SILENCE_MAX {
        simulated::sleep(PING_EVERY).await;
        silent =
            if life.is_paused() { silent.saturating_add(PING_EVERY) } else { Default::default() };
    }
}
