//! The shard runtime's shell: an actix actor that hears of frames, landings, leadership and time, and does what the shard runtime says.
//!
//! All actors of a node's shards run on one thread, beside the node's gRPC server: a frame crosses no thread between the
//! socket and the log.

use std::sync::Arc;
use std::time::Duration;

use actix::{
    Actor, ActorContext, Addr, AsyncContext, Context, Handler, Message, ResponseFuture,
    StreamHandler,
};
use bytes::Bytes;
use consensus::{Leadership, Replica, ShardLane};
use futures::StreamExt;
use futures::channel::mpsc::{UnboundedSender, unbounded};
use ledger::Shards;
use tokio::sync::mpsc;
use wire::proto::cluster::{DayHash, Frame, FrameAnswer};

use crate::account::ActixAccount;
use crate::leader_state::SessionId;
use crate::meter::Meter;
use crate::rounds::Rounds;
use crate::shard_runtime::{Done, ExternalCalls, Outbound, ShardRuntime, Work};
use crate::transport::ShardTransport;

/// How often deadlines and timers are looked at. A late look delays a notice, never a decision.
const TICK: Duration = Duration::from_millis(20);

/// Messages that may wait for the shard: frames of all its gateways' streams, each of which has a bound of its own.
const MAILBOX_MAX: usize = 16_384;

/// Where the other nodes' APIs are, as the cluster changes.
pub type Addresses = consensus::AddressBook;

/// What the shards of a node share.
#[derive(Clone)]
pub struct NodeContext {
    /// Where the other nodes' APIs are.
    pub addresses: Addresses,
    /// Where cross-shard batches to other shards go.
    pub lane: ShardLane,
    /// When the shards seal their batches.
    pub rounds: Rounds,
    /// The node's shards.
    pub shards: crate::service::Shards,
    /// Who asks outside the cluster for the ledger's orders; nobody when absent.
    pub external_calls: Option<Arc<dyn ExternalCalls>>,
}

/// One shard on this node.
pub struct Shard {
    shard_runtime: ShardRuntime<ActixAccount>,
    replica: Arc<Replica>,
    /// The shard runtime bounds the works that are under way.
    works: UnboundedSender<Work>,
}

impl Shard {
    /// Starts a shard's actor on the current arbiter.
    ///
    /// # Panics
    /// Outside an actix system.
    #[must_use]
    pub fn start(
        replica: Arc<Replica>,
        place: (Shards, u16),
        around: &NodeContext,
        meter: Meter,
    ) -> Addr<Self> {
        let outbound = Outbound {
            addresses: around.addresses.clone(),
            transport: ShardTransport::of_node(around.lane.clone(), around.shards.clone()),
            rounds: around.rounds.clone(),
            external_calls: around.external_calls.clone(),
        };
        let shard_runtime = ShardRuntime::new(Arc::clone(&replica), place, outbound, meter);
        let (works, begun) = unbounded();
        Self::create(|context| {
            // As futures of the context, all works would be polled whenever one of them is woken.
            context.add_stream(begun.buffer_unordered(usize::MAX));
            Self { shard_runtime, replica, works }
        })
    }

    fn begin(&self, works: Vec<Work>) {
        for work in works {
            let _stopped = self.works.unbounded_send(work);
        }
    }
}

impl StreamHandler<Done> for Shard {
    fn handle(&mut self, done: Done, _: &mut Self::Context) {
        let works = self.shard_runtime.done(done);
        self.begin(works);
    }
}

impl Actor for Shard {
    type Context = Context<Self>;

    fn started(&mut self, context: &mut Self::Context) {
        context.set_mailbox_capacity(MAILBOX_MAX);
        let mut leadership = self.replica.group().leadership();
        let address = context.address();
        actix::spawn(async move {
            loop {
                let now = *leadership.borrow_and_update();
                if address.send(Led(now)).await.is_err() {
                    break;
                }
                if leadership.changed().await.is_err() {
                    // The replica has ended: with its node, or because the node keeps it no more.
                    address.do_send(Ended);
                    break;
                }
            }
        });
        context.run_interval(TICK, |shard, _| {
            let works = shard.shard_runtime.tick();
            shard.begin(works);
        });
    }
}

/// The leadership has changed.
#[derive(Message)]
#[rtype(result = "()")]
struct Led(Leadership);

impl Handler<Led> for Shard {
    type Result = ();

    fn handle(&mut self, Led(leadership): Led, _: &mut Self::Context) {
        let works = self.shard_runtime.led_by(leadership);
        self.begin(works);
    }
}

/// There is no replica any more.
#[derive(Message)]
#[rtype(result = "()")]
struct Ended;

impl Handler<Ended> for Shard {
    type Result = ();

    fn handle(&mut self, _: Ended, context: &mut Self::Context) {
        let works = self.shard_runtime.end();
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

impl Handler<Begin> for Shard {
    type Result = ();

    fn handle(&mut self, Begin { session, out }: Begin, _: &mut Self::Context) {
        self.shard_runtime.begin_session(session, out);
    }
}

/// A gateway's stream has ended.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct End(pub(crate) SessionId);

impl Handler<End> for Shard {
    type Result = ();

    fn handle(&mut self, End(session): End, _: &mut Self::Context) {
        self.shard_runtime.end_session(session);
    }
}

/// A frame has come: one message, however many requests.
#[derive(Message)]
#[rtype(result = "()")]
pub(crate) struct Execute {
    pub(crate) session: SessionId,
    pub(crate) frame: Frame,
}

impl Handler<Execute> for Shard {
    type Result = ();

    fn handle(&mut self, Execute { session, frame }: Execute, _: &mut Self::Context) {
        let works = self.shard_runtime.execute(session, frame);
        self.begin(works);
    }
}

/// A cross-shard batch has come from another shard.
#[derive(Message)]
#[rtype(result = "Bytes")]
pub(crate) struct Deliver(pub(crate) Bytes);

impl Handler<Deliver> for Shard {
    type Result = ResponseFuture<Bytes>;

    fn handle(
        &mut self,
        Deliver(cross_shard_batch): Deliver,
        _: &mut Self::Context,
    ) -> Self::Result {
        let (works, answer) = self.shard_runtime.deliver(&cross_shard_batch);
        self.begin(works);
        answer
    }
}

/// The node is being shut down: nothing new is taken.
#[derive(Message)]
#[rtype(result = "()")]
pub struct Drain;

impl Handler<Drain> for Shard {
    type Result = ();

    fn handle(&mut self, _: Drain, _: &mut Self::Context) {
        self.shard_runtime.drain();
    }
}

/// Asks for the day hashes that the replica has computed.
#[derive(Message)]
#[rtype(result = "Vec<DayHash>")]
pub(crate) struct ListDayHashes;

impl Handler<ListDayHashes> for Shard {
    type Result = Vec<DayHash>;

    fn handle(&mut self, _: ListDayHashes, _: &mut Self::Context) -> Self::Result {
        self.shard_runtime.day_hashes()
    }
}
