//! The group runtime's shell: an actix actor that hears of frames, landings, leadership and time, and does what the group runtime says.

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

/// How often deadlines and timers are looked at. A late look delays a notice, never a decision.
const TICK: Duration = Duration::from_millis(20);

/// Messages that may wait for the group: frames of all its gateways' streams, each of which has a bound of its own.
const MAILBOX_MAX: usize = 16_384;

/// Where the other nodes' APIs are, as the cluster changes.
pub type Addresses = consensus::AddressBook;

/// What the groups of a node share.
#[derive(Clone)]
pub struct NodeContext {
    /// Where the other nodes' APIs are.
    pub addresses: Addresses,
    /// Where cross-shard batches to other shards go.
    pub lane: ShardLane,
    /// When the groups seal their batches.
    pub rounds: Rounds,
    /// The node's shards.
    pub shards: crate::service::Shards,
    /// Who asks outside the cluster for the ledger's orders; nobody when absent.
    pub external_calls: Option<Arc<dyn ExternalCalls>>,
}

/// One group on this node.
pub struct GroupActor {
    runtime: GroupRuntime<ActixAccount>,
    group: Arc<Group>,
    /// The group runtime bounds the works that are under way.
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
            // As futures of the context, all works would be polled whenever one of them is woken.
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
                    // The group has ended here: with its node, by a move, or by a split or a merge.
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

/// The leadership has changed.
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

/// There is no replica any more.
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

/// A gateway's stream has begun; answers go to `out`.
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

/// A frame has come: one message, however many requests.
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

/// A cross-shard batch has come from another shard.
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

/// The node is being shut down: nothing new is taken.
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
