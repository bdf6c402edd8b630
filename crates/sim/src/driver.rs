//! An office's shell without actors: a loop that tells the office what comes, and does what it says.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use consensus::Leadership;
use runtime::simulated;
use shard::{Done, QueuedRequest, RuntimeEffect, SessionId, ShardRuntime};
use tokio::sync::{mpsc, oneshot, watch};
use wire::proto::cluster::{Frame, FrameAnswer};

use crate::reigns::Reigns;
use crate::trace::Trace;

/// As often as the actor.
const TICK: Duration = Duration::from_millis(20);

/// What may wait for a driver; whoever asks waits for room.
const ASKS_MAX: usize = 4_096;

/// What comes to an office from outside.
pub(crate) enum Ask {
    /// A client's stream has begun.
    Begin(SessionId, mpsc::Sender<FrameAnswer>),
    /// A frame on it.
    Frame(SessionId, Frame),
    /// The stream has ended.
    End(SessionId),
    /// A letter, and who wants to know what became of it.
    CrossShardBatch(Bytes, oneshot::Sender<Bytes>),
    /// Time has passed.
    Tick,
}

/// A shard's way in.
pub(crate) type Door = mpsc::Sender<Ask>;

/// Begins to drive an office within the life that is running now.
pub(crate) fn drive(
    shard_runtime: ShardRuntime,
    leadership: watch::Receiver<Leadership>,
    place: (u64, u16),
    (trace, reigns): (Trace, Reigns),
) -> Door {
    let (door, asks) = mpsc::channel(ASKS_MAX);
    let (ends, ended) = mpsc::unbounded_channel();
    let driver = Driver { shard_runtime, ends, queues: BTreeMap::new(), place, trace, reigns };
    simulated::spawn(driver.run(leadership, asks, ended));
    let ticking = door.clone();
    simulated::spawn(async move {
        while ticking.send(Ask::Tick).await.is_ok() {
            simulated::sleep(TICK).await;
        }
    });
    door
}

struct Driver {
    shard_runtime: ShardRuntime,
    /// Bounded by the works under way, which the office bounds.
    ends: mpsc::UnboundedSender<Done>,
    /// What waits for contended accounts, and since which reign.
    queues: BTreeMap<u128, (u64, VecDeque<QueuedRequest>)>,
    place: (u64, u16),
    trace: Trace,
    reigns: Reigns,
}

impl Driver {
    async fn run(
        mut self,
        mut leadership: watch::Receiver<Leadership>,
        mut asks: mpsc::Receiver<Ask>,
        mut ended: mpsc::UnboundedReceiver<Done>,
    ) {
        let now = *leadership.borrow_and_update();
        self.led_by(now);
        loop {
            tokio::select! {
                biased;
                changed = leadership.changed() => {
                    if changed.is_err() {
                        let deeds = self.shard_runtime.end();
                        self.perform(deeds);
                        return;
                    }
                    let now = *leadership.borrow_and_update();
                    self.led_by(now);
                }
                Some(done) = ended.recv() => {
                    let deeds = self.shard_runtime.done(done);
                    self.perform(deeds);
                }
                Some(ask) = asks.recv() => self.take(ask),
            }
        }
    }

    fn led_by(&mut self, leadership: Leadership) {
        if leadership.leads {
            let ((node, shard), term) = (self.place, leadership.term);
            self.trace.note(format_args!("node {node} leads shard {shard} in term {term}"));
            self.reigns.begin(shard, term, node);
        }
        let deeds = self.shard_runtime.led_by(leadership);
        self.perform(deeds);
    }

    fn take(&mut self, ask: Ask) {
        let deeds = match ask {
            Ask::Begin(session, out) => {
                self.shard_runtime.begin_session(session, out);
                return;
            }
            Ask::End(session) => {
                self.shard_runtime.end_session(session);
                return;
            }
            Ask::Frame(session, frame) => self.shard_runtime.execute(session, frame),
            Ask::CrossShardBatch(letter, writer) => {
                let (deeds, answer) = self.shard_runtime.deliver(&letter);
                simulated::spawn(async move {
                    // A writer that is gone writes again.
                    let _gone = writer.send(answer.await);
                });
                deeds
            }
            Ask::Tick => self.shard_runtime.tick(),
        };
        self.perform(deeds);
    }

    fn perform(&mut self, deeds: Vec<RuntimeEffect>) {
        for deed in deeds {
            match deed {
                RuntimeEffect::Work(work) => {
                    let ends = self.ends.clone();
                    simulated::spawn(async move {
                        // The office is gone.
                        let _gone = ends.send(work.await);
                    });
                }
                RuntimeEffect::Wait { account, orders, leader_term } => {
                    let (_, queue) = self
                        .queues
                        .entry(account)
                        .or_insert_with(|| (leader_term, VecDeque::new()));
                    queue.extend(orders);
                }
                RuntimeEffect::Room { account, orders, last } => {
                    self.make_room(account, orders, last);
                }
                RuntimeEffect::Forget => self.queues.clear(),
            }
        }
    }

    fn make_room(&mut self, account: u128, orders: u32, last: bool) {
        let Some((leader_term, queue)) = self.queues.get_mut(&account) else { return };
        let count = usize::try_from(orders).unwrap_or(usize::MAX).min(queue.len());
        let (leader_term, go) = (*leader_term, queue.drain(..count).collect());
        if last {
            self.queues.remove(&account);
        }
        let deeds = self.shard_runtime.admit(leader_term, go);
        self.perform(deeds);
    }
}
