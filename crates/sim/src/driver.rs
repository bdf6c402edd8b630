//! Runs a group's runtime, and its account actors' logic, in a plain loop instead of actix.

use std::time::Duration;

use bytes::Bytes;
use consensus::Leadership;
use ledger::GroupId;
use runtime::simulated;
use shard::{Done, GroupRuntime, SessionId, Work};
use tokio::sync::{mpsc, oneshot, watch};
use wire::proto::cluster::{Frame, FrameAnswer};

use crate::leader_terms::LeaderTerms;
use crate::trace::Trace;

/// The same interval as the real actor's.
const TICK: Duration = Duration::from_millis(20);

/// The inbox's capacity. Senders wait when it is full.
const ASKS_MAX: usize = 4_096;

/// A message to a group's driver.
pub(crate) enum Ask {
    /// A client's stream has opened.
    Begin(SessionId, mpsc::Sender<FrameAnswer>),
    /// A frame on that stream.
    Frame(SessionId, Frame),
    /// The stream has ended.
    End(SessionId),
    /// A cross-shard batch, and the channel for its reply.
    CrossShardBatch(Bytes, oneshot::Sender<Bytes>),
    Tick,
}

pub(crate) type Inbox = mpsc::Sender<Ask>;

/// Spawns a driver for a group's runtime in the current simulated process.
pub(crate) fn drive(
    group_runtime: GroupRuntime,
    leadership: watch::Receiver<Leadership>,
    place: (u64, GroupId),
    (trace, leader_terms): (Trace, LeaderTerms),
) -> Inbox {
    let (inbox, asks) = mpsc::channel(ASKS_MAX);
    let (ends, ended) = mpsc::unbounded_channel();
    let driver = Driver { group_runtime, ends, place, trace, leader_terms };
    simulated::spawn(driver.run(leadership, asks, ended));
    let ticking = inbox.clone();
    simulated::spawn(async move {
        while ticking.send(Ask::Tick).await.is_ok() {
            simulated::sleep(TICK).await;
        }
    });
    inbox
}

struct Driver {
    group_runtime: GroupRuntime,
    /// Bounded in effect, because the runtime limits its work in flight.
    ends: mpsc::UnboundedSender<Done>,
    place: (u64, GroupId),
    trace: Trace,
    leader_terms: LeaderTerms,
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
                        let works = self.group_runtime.end();
                        self.begin(works);
                        return;
                    }
                    let now = *leadership.borrow_and_update();
                    self.led_by(now);
                }
                Some(done) = ended.recv() => {
                    let works = self.group_runtime.done(done);
                    self.begin(works);
                }
                Some(ask) = asks.recv() => self.take(ask),
            }
        }
    }

    fn led_by(&mut self, leadership: Leadership) {
        if leadership.leads {
            let ((node, group), term) = (self.place, leadership.term);
            self.trace.note(format_args!(
                "node {node} leads group {group} of epoch {} in term {term}",
                group.epoch()
            ));
            self.leader_terms.begin(group, term, node);
        }
        let works = self.group_runtime.led_by(leadership);
        self.begin(works);
    }

    fn take(&mut self, ask: Ask) {
        let works = match ask {
            Ask::Begin(session, out) => {
                self.group_runtime.begin_session(session, out);
                return;
            }
            Ask::End(session) => {
                self.group_runtime.end_session(session);
                return;
            }
            Ask::Frame(session, frame) => self.group_runtime.execute(session, frame),
            Ask::CrossShardBatch(batch, writer) => {
                let (works, answer) = self.group_runtime.deliver(&batch);
                simulated::spawn(async move {
                    // If the sender is gone, it will retry.
                    let _gone = writer.send(answer.await);
                });
                works
            }
            Ask::Tick => self.group_runtime.tick(),
        };
        self.begin(works);
    }

    fn begin(&self, works: Vec<Work>) {
        for work in works {
            let ends = self.ends.clone();
            simulated::spawn(async move {
                let _stopped = ends.send(work.await);
            });
        }
    }
}
