//! The gRPC service that gateways call on a node: streams of frames, and reads.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use actix::Addr;
use actix::prelude::SendError;
use consensus::{PeerTls, Replica};
use futures::stream::BoxStream;
use futures::{StreamExt, stream};
use ledger::directory::Name;
use tokio::sync::{mpsc, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};
use wire::Failure;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::shard_server::{Shard as ShardRpc, ShardServer};
use wire::proto::cluster::{
    Frame, FrameAnswer, Leader, ReadAnswers, ReadBatch, ReadReply, ReadRequest,
};

use crate::actor::{Addresses, Begin, End, Execute, GroupActor};
use crate::flow::{ANSWERS_MAX, Flow};
use crate::forward::Forwarder;
use crate::frame_guard::FrameGuard;
use crate::gateway_level::{self, Readers};
use crate::leader_state::SessionId;
use crate::meter::Depth;
use crate::reader::Reader;

/// Answers that may wait for the network. Further ones wait in the stream's own queue
/// ([`ANSWERS_MAX`]).
const OUTGOING_MAX: usize = 64;

/// The handles of one shard on this node.
#[derive(Clone)]
pub struct ShardHandle {
    pub actor: Addr<GroupActor>,
    pub replica: Arc<Replica>,
    pub depth: Depth,
}

/// The shards that are currently on this node. A request for any other gets `NO_LEADER`.
pub type Shards = watch::Receiver<BTreeMap<u32, ShardHandle>>;

struct ShardService {
    node_id: u64,
    meta: u32,
    shards: Shards,
    reader: Arc<Reader>,
    forwarder: Forwarder,
    sessions: AtomicU64,
    readers: Arc<Readers>,
}

#[must_use]
pub fn shard_server(
    node_id: u64,
    count: ledger::Shards,
    shards: Shards,
    addresses: Addresses,
    tls: Option<PeerTls>,
) -> ShardServer<impl ShardRpc> {
    let (sessions, readers) = Default::default();
    ShardServer::new(ShardService {
        node_id,
        meta: count.meta().into(),
        shards: shards.clone(),
        forwarder: Forwarder { addresses: addresses.clone(), tls },
        reader: Arc::new(Reader { node_id, shards, addresses }),
        sessions,
        readers,
    })
    .max_decoding_message_size(wire::limits::MESSAGE_BYTES_MAX)
    .max_encoding_message_size(wire::limits::MESSAGE_BYTES_MAX)
}

#[tonic::async_trait]
impl ShardRpc for ShardService {
    type SessionStream = ReceiverStream<Result<FrameAnswer, Status>>;
    type ReadEachStream = BoxStream<'static, Result<ReadAnswers, Status>>;

    async fn session(
        &self,
        request: Request<Streaming<Frame>>,
    ) -> Result<Response<Self::SessionStream>, Status> {
        let session = SessionId(self.sessions.fetch_add(1, Ordering::Relaxed));
        let (replies, outgoing) = mpsc::channel(OUTGOING_MAX);
        let (out, answers) = mpsc::channel(ANSWERS_MAX);
        let (shards, readers) = (self.shards.clone(), Arc::clone(&self.readers));
        let mut visit = GatewayStream {
            session,
            shards,
            meta: self.meta,
            readers,
            out,
            begun: BTreeMap::new(),
        };
        tokio::spawn(async move {
            if let Err(status) = serve(&mut visit, request.into_inner(), answers, &replies).await {
                // The stream may have ended already.
                let _ = replies.send(Err(status)).await;
            }
            for actor in visit.begun.values() {
                actor.do_send(End(session));
            }
        });
        Ok(Response::new(ReceiverStream::new(outgoing)))
    }

    async fn read(&self, request: Request<ReadRequest>) -> Result<Response<ReadReply>, Status> {
        let question = request.into_inner();
        let reply = if question.may_forward && question.stale_ok {
            // Boxed, so that other reads do not carry its state.
            Box::pin(self.read_anywhere(question)).await
        } else {
            self.read_here(question).await
        };
        reply.map(Response::new)
    }

    async fn read_each(
        &self,
        request: Request<ReadBatch>,
    ) -> Result<Response<Self::ReadEachStream>, Status> {
        let mut answers = self.reader.read_each(request.into_inner().reads)?;
        // The first answers leave in one write with the headers.
        let first = answers.recv().await;
        Ok(Response::new(stream::iter(first).chain(ReceiverStream::new(answers)).map(Ok).boxed()))
    }
}

impl ShardService {
    async fn read_anywhere(&self, question: ReadRequest) -> Result<ReadReply, Status> {
        let own = self.read_here(question.clone()).await;
        let voters = u16::try_from(question.shard).map(|shard| keepers(&self.shards, shard));
        let voters = voters.unwrap_or_default();
        if voters.is_empty() || own.as_ref().is_ok_and(|reply| !reply.is_behind) {
            return own;
        }
        let others = voters.into_iter().map(|it| it.node_id).filter(|node| *node != self.node_id);
        Ok(self.forwarder.read(Vec::from_iter(others), question, own.ok()).await)
    }

    async fn read_here(&self, question: ReadRequest) -> Result<ReadReply, Status> {
        let replica = self.reader.replica(question.shard)?;
        if question.shard == self.meta && matches!(question.question, Some(Question::Directory(_)))
        {
            self.readers.note(question.level, term_of(&replica), Instant::now());
        }
        self.reader.read(replica, question).await
    }
}

fn term_of(replica: &Replica) -> u64 {
    replica.group().leadership().borrow().term
}

/// A gateway's stream, and the shards that it has sent frames to.
struct GatewayStream {
    session: SessionId,
    shards: Shards,
    /// The shard number of the meta group.
    meta: u32,
    readers: Arc<Readers>,
    out: mpsc::Sender<FrameAnswer>,
    begun: BTreeMap<u32, Addr<GroupActor>>,
}

impl GatewayStream {
    /// Passes a frame to the group of its shard. On success the frame will be answered.
    async fn hand_on(&mut self, mut frame: Frame) -> Result<(), Status> {
        let (session, shard) = (self.session, frame.shard);
        let handles = self.shards.borrow().get(&shard).cloned();
        let ShardHandle { actor, depth, replica } =
            handles.ok_or_else(|| not_here(&self.shards, shard))?;
        if self.begun.get(&shard) != Some(&actor) {
            let begin = Begin { session, out: self.out.clone() };
            // If the actor has just ended, the shard has left this node.
            actor.send(begin).await.map_err(|_| not_here(&self.shards, shard))?;
            self.begun.insert(shard, actor.clone());
        }
        frame.level = gateway_level::of_frame(&frame, || self.is_raise_settled());
        let guard = FrameGuard::new(&frame, self.out.clone());
        if shard == self.meta
            && let Err(failure) =
                self.readers.check_raise(&frame, term_of(&replica), Instant::now())
        {
            guard.refuse(failure);
            return Ok(());
        }
        depth.enter();
        match actor.try_send(Execute { session, frame, guard }) {
            Ok(()) => return Ok(()),
            Err(SendError::Full(unsent)) => unsent.guard.refuse(Failure::Overloaded),
            Err(SendError::Closed(unsent)) => unsent.guard.refuse(Failure::NoLeader),
        }
        depth.leave();
        Ok(())
    }

    /// Whether the meta group has no mark of a recent raise, as far as this node can tell.
    fn is_raise_settled(&self) -> bool {
        self.shards.borrow().get(&self.meta).is_none_or(|meta| {
            meta.replica.with_ledger(|it| it.directory().get(&Name::EnvelopesMoved).is_none())
        })
    }
}

/// Passes frames to their shards and answers back, with flow control.
async fn serve(
    visit: &mut GatewayStream,
    mut frames: Streaming<Frame>,
    mut answers: mpsc::Receiver<FrameAnswer>,
    replies: &mpsc::Sender<Result<FrameAnswer, Status>>,
) -> Result<(), Status> {
    let mut flow = Flow::default();
    loop {
        tokio::select! {
            answer = answers.recv() => {
                let Some(answer) = answer else { return Ok(()) };
                flow.answered(&answer);
                if replies.send(Ok(answer)).await.is_err() {
                    return Ok(());
                }
            }
            frame = frames.next(), if flow.has_room() => {
                let Some(frame) = frame else { return finish(flow, answers, replies).await };
                let frame = frame?;
                let (id, records) = (frame.id, usize::try_from(frame.count).unwrap_or(usize::MAX));
                visit.hand_on(frame).await?;
                flow.began(id, records);
            }
        }
    }
}

/// Answers the frames still in progress after the gateway has closed its side.
async fn finish(
    mut flow: Flow,
    mut answers: mpsc::Receiver<FrameAnswer>,
    replies: &mpsc::Sender<Result<FrameAnswer, Status>>,
) -> Result<(), Status> {
    while !flow.is_empty() {
        let Some(answer) = answers.recv().await else { return Ok(()) };
        flow.answered(&answer);
        if replies.send(Ok(answer)).await.is_err() {
            return Ok(());
        }
    }
    Ok(())
}

/// The `NO_LEADER` error for a shard that is not on this node. Its hint is a replica from the
/// directory, which knows the leader.
pub(crate) fn not_here(shards: &Shards, shard: u32) -> Status {
    tracing::debug!(shard, "asked for a shard that is not on this node");
    let shard = u16::try_from(shard).ok();
    let keeper = shard.and_then(|shard| keepers(shards, shard).into_iter().next());
    wire::status::failure(Failure::NoLeader, keeper.as_ref())
}

/// A shard's voters according to the newest local directory. Empty if they are unknown.
pub(crate) fn keepers(shards: &Shards, shard: u16) -> Vec<Leader> {
    let handles = shards.borrow();
    let version =
        |handles: &&ShardHandle| handles.replica.with_ledger(|ledger| ledger.directory().version());
    let Some(newest) = handles.values().max_by_key(version) else { return Vec::new() };
    newest.replica.with_ledger(|ledger| {
        let directory = ledger.directory();
        let placed = directory.placements().find(|(placed, _)| *placed == shard);
        let voters = placed.map(|(_, placement)| placement.voters.as_slice()).unwrap_or_default();
        let keeper = |node_id: &u64| {
            let (_, node) = directory.nodes().find(|(node, _)| node == node_id)?;
            Some(Leader { node_id: *node_id, address: node.address.clone() })
        };
        voters.iter().filter_map(keeper).collect()
    })
}
