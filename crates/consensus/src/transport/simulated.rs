//! An in-memory network for the simulator. Lanes open and break, and messages are delayed, lost,
//! duplicated or reordered, as the fault profile ([`FaultProfile`]) decides.
//!
//! Both ends are the production code: [`Link`] and [`Listener`]. Every request and reply between
//! them passes the fault profile. A lane stays up until one of its nodes dies or a fault breaks it.
//! Requests in flight at that moment may still reach the listener, but no reply returns.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ::runtime::simulated::elapsed;
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::sync::{Notify, mpsc, oneshot, watch};

use super::link::Waiting;
use super::listener::Listener;
use super::proto::Greeting;
use super::roads::{Network, Roads};
use super::{Lane, Link, Message, QUEUE_MESSAGES_MAX};
use crate::peers::responder::{Requester, Responder};
use crate::peers::roster::{Roster, TurnedAway};
use crate::runtime;

const GREETING_MAX: Duration = Duration::from_secs(2);

/// The range of the pause between two attempts to open a lane.
const PAUSE_MIN: Duration = Duration::from_millis(25);
const PAUSE_MAX: Duration = Duration::from_millis(200);

/// The size of a node's accept queue.
const CALLS_MAX: usize = 256;

/// The fate of one message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Passage {
    /// The delay of each copy. No copies means that the message is lost.
    pub copies: Vec<Duration>,
    /// The message may arrive before earlier ones on the same lane.
    pub overtakes: bool,
}

/// The network's fault profile. It is consulted for each message, in sending order.
pub trait FaultProfile: Send + Sync {
    /// Whether a lane from one node to another can be opened now.
    fn is_open(&self, from: u64, to: u64) -> bool;

    /// Whether a node's port takes new connections.
    fn accepts(&self, node: u64) -> bool;

    /// Decides the fate of the next message.
    fn passage(&self, from: u64, to: u64) -> Passage;
}

/// A network of simulated nodes. Clones share it.
#[derive(Clone)]
pub struct SimNetwork(Arc<Shared>);

struct Shared {
    faults: Arc<dyn FaultProfile>,
    /// The accept queue of each running node.
    nodes: Mutex<BTreeMap<u64, mpsc::Sender<Call>>>,
    /// The dead nodes whose machines still run, and so refuse connections.
    refusing: Mutex<BTreeSet<u64>>,
    /// The open lanes by dialler, listener and lane, each with the signal that breaks it.
    lanes: Mutex<BTreeMap<(u64, u64, Lane), Arc<Notify>>>,
}

/// A request to open a lane.
struct Call {
    greeting: Greeting,
    questions: mpsc::Receiver<Message>,
    answers: mpsc::Sender<Message>,
    greeted: oneshot::Sender<Result<Greeting, TurnedAway>>,
}

impl std::fmt::Debug for SimNetwork {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SimNetwork").finish_non_exhaustive()
    }
}

impl SimNetwork {
    #[must_use]
    pub fn new(faults: Arc<dyn FaultProfile>) -> Self {
        let (nodes, lanes) = (Mutex::default(), Mutex::default());
        Self(Arc::new(Shared { faults, nodes, refusing: Mutex::default(), lanes }))
    }

    #[must_use]
    pub fn roads(&self) -> Roads {
        Roads::over(Arc::new(self.clone()))
    }

    /// Breaks every lane whose dialler and listener satisfy `which`. Returns how many.
    pub fn break_lanes(&self, which: impl Fn(u64, u64) -> bool) -> usize {
        let lanes = lock(&self.0.lanes);
        let broken = lanes.iter().filter(|((from, to, _), _)| which(*from, *to));
        broken.map(|(_, lane)| lane.notify_one()).count()
    }

    /// Removes a dead node: it becomes unreachable, and its lanes break.
    pub fn lose(&self, node: u64) {
        lock(&self.0.nodes).remove(&node);
        lock(&self.0.refusing).remove(&node);
        self.break_lanes(|from, to| from == node || to == node);
    }

    /// Makes a dead node's machine refuse connections until the node restarts.
    pub fn refuse(&self, node: u64) {
        lock(&self.0.refusing).insert(node);
    }

    /// Runs one lane from its greeting until it breaks.
    async fn keep(&self, link: &Link, lane: Lane, roster: &Roster) {
        let (from, to) = (roster.node, link.peer);
        let faults = &self.0.faults;
        let place = lock(&self.0.nodes).get(&to).cloned();
        if !faults.is_open(from, to) || !faults.is_open(to, from) || !faults.accepts(to) {
            return;
        }
        let Some(place) = place else {
            link.set_refused(lock(&self.0.refusing).contains(&to));
            return;
        };
        let (asks, questions) = mpsc::channel(QUEUE_MESSAGES_MAX);
        let (answers, answered) = mpsc::channel(QUEUE_MESSAGES_MAX);
        let (greeted, greeting) = oneshot::channel();
        let ours = roster.greeting(to, lane.number());
        let call = Call { greeting: ours, questions, answers, greeted };
        let greeting = async {
            place.send(call).await.ok()?;
            greeting.await.ok()
        };
        let greeting = match runtime::timeout(GREETING_MAX, greeting).await {
            Ok(Some(Ok(greeting))) => greeting,
            Ok(Some(Err(away))) => {
                if matches!(away, TurnedAway::OtherDisk(_)) {
                    link.set_turned_away();
                    roster.tell();
                }
                return;
            }
            Ok(None) | Err(_) => return,
        };
        let found = roster.admit_listener(to, &greeting);
        link.set_found(found);
        if found.is_err() {
            return;
        }

        let broken = Arc::new(Notify::new());
        lock(&self.0.lanes).insert((from, to, lane), Arc::clone(&broken));
        let (queue, waiting) = link.connect(lane);
        tokio::select! {
            biased;
            () = broken.notified() => {}
            () = self.carry(from, to, queue, Way::Ask(asks)) => {}
            () = self.carry(to, from, answered, Way::Answer(waiting)) => {}
        }
        lock(&self.0.lanes).remove(&(from, to, lane));
    }

    /// Delivers a queue's messages until the queue closes.
    async fn carry(&self, from: u64, to: u64, mut queue: mpsc::Receiver<Message>, way: Way) {
        let mut last = elapsed();
        while let Some(message) = queue.recv().await {
            let Passage { copies, overtakes } = self.0.faults.passage(from, to);
            for copy in copies {
                let mut arrives = elapsed().saturating_add(copy);
                if !overtakes {
                    arrives = arrives.max(last);
                    last = arrives;
                }
                let (message, way) = (message.clone(), way.clone());
                runtime::spawn(async move {
                    runtime::sleep(arrives.saturating_sub(elapsed())).await;
                    way.arrive(message).await;
                });
            }
        }
    }
}

/// Where messages of one direction arrive.
#[derive(Clone)]
enum Way {
    Ask(mpsc::Sender<Message>),
    Answer(Arc<Waiting>),
}

impl Way {
    async fn arrive(&self, message: Message) {
        match self {
            Self::Ask(questions) => {
                // The listener may have ended.
                let _gone = questions.send(message).await;
            }
            Self::Answer(waiting) => waiting.resolve(message),
        }
    }
}

impl Network for SimNetwork {
    fn lead_to(&self, responder: &Arc<Responder>) {
        let (calls, coming) = mpsc::channel(CALLS_MAX);
        lock(&self.0.nodes).insert(responder.roster.node, calls);
        runtime::spawn(take_calls(Arc::clone(responder), coming));
    }

    fn keep_up(
        &self,
        link: Arc<Link>,
        lane: Lane,
        roster: Arc<Roster>,
        mut stop: watch::Receiver<bool>,
    ) -> BoxFuture<'static, ()> {
        let network = self.clone();
        async move {
            while !*stop.borrow() {
                tokio::select! {
                    biased;
                    _ = stop.changed() => {}
                    () = network.keep(&link, lane, &roster) => {}
                }
                link.disconnect(lane);
                let pause = runtime::random_between(PAUSE_MIN..=PAUSE_MAX);
                tokio::select! {
                    biased;
                    _ = stop.changed() => {}
                    () = runtime::sleep(pause) => {}
                }
            }
        }
        .boxed()
    }
}

/// Accepts incoming lanes and serves them while the node runs.
async fn take_calls(responder: Arc<Responder>, mut calls: mpsc::Receiver<Call>) {
    while let Some(Call { greeting, mut questions, answers, greeted }) = calls.recv().await {
        let admitted = responder.roster.admit_dialler(&greeting);
        let lane = Lane::from_repr(greeting.lane);
        let (Ok(disk), Some(lane), false) = (admitted, lane, *responder.going_down.borrow()) else {
            // A node that is shutting down, or does not know the lane, sends no reply.
            if let Err(away) = admitted {
                let _gone = greeted.send(Err(away));
            }
            continue;
        };
        let asker = Requester { node: greeting.node, disk };
        let mut listener = Listener::new(Arc::clone(&responder), (asker, lane), answers);
        let _gone = greeted.send(Ok(responder.roster.greeting(greeting.node, greeting.lane)));
        runtime::spawn(async move {
            let mut going_down = listener.going_down();
            loop {
                let question = tokio::select! {
                    biased;
                    () = listener.answers_closed() => break,
                    _ = going_down.changed() => break,
                    question = questions.recv() => question,
                };
                let Some(question) = question else { break };
                if !listener.hear(vec![question]).await {
                    break;
                }
            }
        });
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    // Every change is a single call, so a poisoned lock still guards a valid state.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
