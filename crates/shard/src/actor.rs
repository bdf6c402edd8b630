//! The actix actor around a group runtime. It passes in frames, results, leadership changes and
//! ticks, and runs the work that the runtime returns.

use std::sync::Arc;
use std::time::Duration;

use actix::{
    Actor, ActorContext, Addr, AsyncContext, Context, Handler, Message, ResponseFuture,
    StreamHandler,
};
use bytes::Bytes;
use consensus::{Group, Leadership, ShardLane};
use futures::StreamExt;
use futures::channel::mpsc::{UnboundedSender, unbounded};
use ledger::Shards;
use tokio::sync::mpsc;
use wire::proto::cluster::{DayHash, Frame, FrameAnswer};

use crate::account::ActixAccount;
use crate::frame_guard::FrameGuard;
use crate::group_runtime::{Done, ExternalCalls, GroupRuntime, Outbound, Work};
use crate::leader_state::SessionId;
use crate::meter::Meter;
use crate::rounds::Rounds;
use crate::transport::ShardTransport;

/// How often deadlines and timers are checked. A late tick delays an event, but never changes a
/// decision.
const TICK: Duration = Duration::from_millis(20);

/// The mailbox holds the frames of all gateway streams, each of which has its own bound.
const MAILBOX_MAX: usize = 16_384;

/// The other nodes' current API addresses.
pub type Addresses = consensus::AddressBook;

/// What the groups of a node share.
#[derive(Clone)]
pub struct NodeContext {
    pub addresses: Addresses,
    /// The transport for cross-shard batches.
    pub lane: ShardLane,
    /// Coordinates when the groups seal their batches.
    pub rounds: Rounds,
    pub shards: crate::service::Shards,
    /// Calls banks and webhook receivers. `None` if neither is configured.
    pub external_calls: Option<Arc<dyn ExternalCalls>>,
}

/// One group on this node.
pub struct GroupActor {
    runtime: GroupRuntime<ActixAccount>,
    group: Arc<Group>,
    /// Unbounded, because the group runtime bounds the work in progress.
    works: UnboundedSender<Work>,
}

impl GroupActor {
    /// Starts a group's actor on the current arbiter.
    ///
    /// # Panics
    /// Outside an actix system.
    #[must_use]
    pub fn start(
        group: Arc<Group>,
        shards: Shards,
        around: &NodeContext,
        meter: Meter,
    ) -> Addr<Self> {
        let outbound = Outbound {
            addresses: around.addresses.clone(),
            transport: ShardTransport::of_node(around.lane.clone(), around.shards.clone()),
            rounds: around.rounds.clone(),
            external_calls: around.external_calls.clone(),
        };
        let runtime = GroupRuntime::new(Arc::clone(&group), shards, outbound, meter);
        let (works, begun) = unbounded();
        Self::create(|context| {
            // If each were a future of the context, all would be polled whenever one is woken.
            context.add_stream(begun.buffer_unordered(usize::MAX));
            Self { runtime, group, works }
        })
    }

    fn begin(&self, works: Vec<Work>) {
        for work in works {
            let _stopped = self.works.unbounded_send(work);
        }
    }
}

impl StreamHandler<Done> for GroupActor {
    fn handle(&mut self, done: Done, _: &mut Self::Context) {
        let works = self.runtime.done(done);
        self.begin(works);
    }
}

impl Actor for GroupActor {
    type Context = Context<Self>;

    fn started(&mut self, context: &mut Self::Context) {
        context.set_mailbox_capacity(MAILBOX_MAX);
        let mut leadership = self.group.leadership();
        let address = context.address();
        actix::spawn(async move {
            loop {
                let now = *leadership.borrow_and_update();
                if address.send(Led(now)).await.is_err() {
                    break;
                }
                if leadership.changed().await.is_err() {
                    // The replica has ended, by shutdown, a move, a split or a merge.
                    address.do_send(Ended);
                    break;
                }
            }
        });
        context.run_interval(TICK, |actor, _| {
            let works = actor.runtime.tick();
            actor.begin(works);
        });
    }
}

#[derive(Message)]
#[rtype(result = "()")]
struct Led(Leadership);

impl Handler<Led> for GroupActor {
    type Result = ();

    fn handle(&mut self, Led(leadership): Led, _: &mut Self::Context) {
        let works = self.runtime.led_by(leadership);
        self.begin(works);
    }
}

#[derive(Message)]
#[rtype(result = "()")]
struct Ended;

impl Handler<Ended> for GroupActor {
    type Result = ();

    fn handle(&mut self, _: Ended, context: &mut Self::Context) {
        let works = self.runtime.end();
        self.begin(works);
        context.stop();
    }
}

/// A gateway's stream has opened. Its answers go to `out`.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct Begin {
    pub(crate) session: SessionId,
    pub(crate) out: mpsc::Sender<FrameAnswer>,
}

impl Handler<Begin> for GroupActor {
    type Result = ();

    fn handle(&mut self, Begin { session, out }: Begin, _: &mut Self::Context) {
        self.runtime.begin_session(session, out);
    }
}

/// A gateway's stream has ended.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct End(pub(crate) SessionId);

impl Handler<End> for GroupActor {
    type Result = ();

    fn handle(&mut self, End(session): End, _: &mut Self::Context) {
        self.runtime.end_session(session);
    }
}

/// A frame of requests from a gateway.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct Execute {
    pub(crate) session: SessionId,
    pub(crate) frame: Frame,
    pub(crate) guard: FrameGuard,
}

impl Handler<Execute> for GroupActor {
    type Result = ();

    fn handle(&mut self, Execute { session, frame, guard }: Execute, _: &mut Self::Context) {
        guard.disarm();
        let works = self.runtime.execute(session, frame);
        self.begin(works);
    }
}

/// A cross-shard batch from another group.
#[derive(Message)]
#[rtype(result = "Bytes")]
pub(crate) struct Deliver(pub(crate) Bytes);

impl Handler<Deliver> for GroupActor {
    type Result = ResponseFuture<Bytes>;

    fn handle(
        &mut self,
        Deliver(cross_shard_batch): Deliver,
        _: &mut Self::Context,
    ) -> Self::Result {
        let (works, answer) = self.runtime.deliver(&cross_shard_batch);
        self.begin(works);
        answer
    }
}

/// The node is shutting down, so new requests are refused.
#[derive(Message)]
#[rtype(result = "()")]
pub struct Drain;

impl Handler<Drain> for GroupActor {
    type Result = ();

    fn handle(&mut self, _: Drain, _: &mut Self::Context) {
        self.runtime.drain();
    }
}

/// Asks for the day hashes that this node has computed for one of the group's shards.
#[derive(Message)]
#[rtype(result = "Vec<DayHash>")]
pub(crate) struct ListDayHashes(pub(crate) u16);

impl Handler<ListDayHashes> for GroupActor {
    type Result = Vec<DayHash>;

    fn handle(
        &mut self,
        ListDayHashes(shard): ListDayHashes,
        _: &mut Self::Context,
    ) -> Self::Result {
        self.runtime.day_hashes(shard)
    }
}
