//! The shard runtime's shell: an actix actor that hears of frames, landings, leadership and time, and does what the shard runtime says.
//!
//! All actors of a node's shards run on one thread, beside the node's gRPC server: a frame crosses no thread between the
//! socket and the log.

use std::sync::Arc;
use std::time::Duration;

use actix::{
    Actor, ActorContext, ActorFutureExt, Addr, AsyncContext, Context, Handler, Message,
    ResponseFuture, WrapFuture,
};
use bytes::Bytes;
use consensus::{Leadership, Mail, Replica};
use hashbrown::HashMap;
use ledger::Shards;
use tokio::sync::mpsc;
use wire::proto::cluster::{DayHash, Frame, FrameAnswer};

use crate::account::{AccountActor, Admit, Enqueue, Room};
use crate::leader_state::SessionId;
use crate::meter::Meter;
use crate::shard_runtime::{ExternalCalls, Outbound, RuntimeEffect, ShardRuntime};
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
    pub mail: Mail,
    /// The node's shards.
    pub shards: crate::service::Shards,
    /// Who asks outside the cluster for the ledger's orders; nobody when absent.
    pub external_calls: Option<Arc<dyn ExternalCalls>>,
}

/// One shard on this node.
pub struct Shard {
    shard_runtime: ShardRuntime,
    replica: Arc<Replica>,
    accounts: HashMap<u128, Addr<AccountActor>>,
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
            transport: ShardTransport::of_node(around.mail.clone(), around.shards.clone()),
            external_calls: around.external_calls.clone(),
        };
        let shard_runtime = ShardRuntime::new(Arc::clone(&replica), place, outbound, meter);
        Actor::start(Self { shard_runtime, replica, accounts: HashMap::new() })
    }

    fn perform(&mut self, runtime_effects: Vec<RuntimeEffect>, context: &mut Context<Self>) {
        for runtime_effect in runtime_effects {
            match runtime_effect {
                RuntimeEffect::Work(work) => {
                    let ends = work.into_actor(self).map(|done, shard, context| {
                        let runtime_effects = shard.shard_runtime.done(done);
                        shard.perform(runtime_effects, context);
                    });
                    context.spawn(ends);
                }
                RuntimeEffect::Wait { account, orders, leader_term } => {
                    let shard = context.address();
                    let actor = self
                        .accounts
                        .entry(account)
                        .or_insert_with(|| AccountActor::new(account, shard, leader_term).start());
                    actor.do_send(Enqueue(orders));
                }
                RuntimeEffect::Room { account, orders, last } => {
                    if let Some(actor) = self.accounts.get(&account) {
                        actor.do_send(Room { orders, last });
                    }
                    if last {
                        self.accounts.remove(&account);
                    }
                }
                RuntimeEffect::Forget => self.accounts.clear(),
            }
        }
    }
}

impl Actor for Shard {
    type Context = Context<Self>;

    fn started(&mut self, context: &mut Self::Context) {
        context.set_mailbox_capacity(MAILBOX_MAX);
        let mut leadership = self.replica.leadership();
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
        context.run_interval(TICK, |shard, context| {
            let runtime_effects = shard.shard_runtime.tick();
            shard.perform(runtime_effects, context);
        });
    }
}

/// The leadership has changed.
#[derive(Message)]
#[rtype(result = "()")]
struct Led(Leadership);

impl Handler<Led> for Shard {
    type Result = ();

    fn handle(&mut self, Led(leadership): Led, context: &mut Self::Context) {
        let runtime_effects = self.shard_runtime.led_by(leadership);
        self.perform(runtime_effects, context);
    }
}

/// There is no replica any more.
#[derive(Message)]
#[rtype(result = "()")]
struct Ended;

impl Handler<Ended> for Shard {
    type Result = ();

    fn handle(&mut self, _: Ended, context: &mut Self::Context) {
        let runtime_effects = self.shard_runtime.end();
        self.perform(runtime_effects, context);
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

    fn handle(&mut self, Execute { session, frame }: Execute, context: &mut Self::Context) {
        let runtime_effects = self.shard_runtime.execute(session, frame);
        self.perform(runtime_effects, context);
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
        context: &mut Self::Context,
    ) -> Self::Result {
        let (runtime_effects, answer) = self.shard_runtime.deliver(&cross_shard_batch);
        self.perform(runtime_effects, context);
        answer
    }
}

impl Handler<Admit> for Shard {
    type Result = ();

    fn handle(&mut self, Admit { leader_term, orders }: Admit, context: &mut Self::Context) {
        let runtime_effects = self.shard_runtime.admit(leader_term, orders);
        self.perform(runtime_effects, context);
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
