//! Implements openraft's network on top of links.
//!
//! Entries are pipelined: a session keeps several requests in flight, and returns their replies in
//! order. Heartbeats, votes and read confirmations use the control lane, so they never wait behind
//! entries.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Debug;
use std::future::Future;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::{self, BoxStream};
use futures::{Stream, StreamExt};
use ledger::GroupId;
use openraft::error::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::SnapshotResponse;
use openraft::{OptionalSend, RaftNetworkFactory, RaftNetworkV2};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::lanes::SESSION_REQUESTS_MAX;
use super::link::Asked;
use super::{CallError, Kind, Lane, Link, Message, WorkerLanes};
use crate::failpoint::Plant;
use crate::group::snapshot;
use crate::offload::Offload;
use crate::peers::messages::{Acked, AppendAnswer, AppendRequest};
use crate::peers::roster::Roster;
use crate::peers::vote_request::SentVoteRequest;
use crate::peers::witness::{Promise, Witness};
use crate::raft::log_store::Flushed;
use crate::raft::{
    AppendEntriesRequest, AppendResult, LogId, Member, Snapshot, TransferRequest, TransferResponse,
    Types, Vote, VoteRequest, VoteResponse, codec,
};
use crate::runtime;

/// The maximum bytes in flight per session: a little more than a 10 Gb/s link carries in 10 ms.
const SESSION_BYTES_MAX: usize = 16 << 20;

/// The reply to entries follows the follower's sync. A slower disk is considered broken. Keepalives
/// detect a dead connection much sooner.
const APPEND_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a commit notice waits to piggyback on entries. Sending it alone costs almost as much as
/// an entry. The wait must stay short: until the notice arrives, followers cannot detect that the
/// leader's disk has lost the entry.
const NEWS_WAIT: Duration = Duration::from_millis(1);

type RpcError = RPCError<Types>;

/// This node's links, and the state that its groups' networks share.
#[derive(Debug)]
pub(crate) struct Peers {
    pub(crate) roster: Arc<Roster>,
    pub(crate) witness: Arc<Witness>,
    offload: Offload,
    links: RwLock<BTreeMap<u64, Arc<Link>>>,
    next_session: AtomicU64,
}

impl Peers {
    pub(crate) fn new(roster: Arc<Roster>, witness: Arc<Witness>, offload: Offload) -> Self {
        Self { roster, witness, offload, links: RwLock::default(), next_session: AtomicU64::new(1) }
    }

    /// The link to a node. It is created on first use, and is down until it is dialled.
    pub(crate) fn link(&self, node: u64) -> Arc<Link> {
        if let Some(link) = self.links.read().unwrap_or_else(PoisonError::into_inner).get(&node) {
            return Arc::clone(link);
        }
        let mut links = self.links.write().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(links.entry(node).or_insert_with(|| Arc::new(Link::new(node))))
    }
}

/// Creates the networks of one group.
#[derive(Clone, Debug)]
pub(crate) struct GroupPeers {
    pub(crate) group: GroupId,
    pub(crate) peers: Arc<Peers>,
    /// The group's last durable entry on this node.
    pub(crate) flushed: Flushed,
    /// The lanes of the group's worker, on a node with several threads.
    pub(crate) lanes: Option<Arc<WorkerLanes>>,
}

impl GroupPeers {
    fn network(&self, target: u64, lane: Lane) -> Network {
        Network {
            group: self.group,
            lane,
            link: self.peers.link(target),
            lanes: self.lanes.clone(),
            peers: Arc::clone(&self.peers),
            flushed: self.flushed.clone(),
        }
    }
}

impl RaftNetworkFactory<Types> for GroupPeers {
    type Network = Network;

    async fn new_client(&mut self, target: u64, _node: &Member) -> Network {
        self.network(target, Lane::Bulk)
    }

    async fn new_heartbeat_client(&mut self, target: u64, _node: &Member) -> Network {
        self.network(target, Lane::Control)
    }
}

/// One group's connection to one peer.
#[derive(Clone, Debug)]
pub(crate) struct Network {
    group: GroupId,
    /// The lane for appends. Heartbeats have their own network on the control lane.
    lane: Lane,
    link: Arc<Link>,
    lanes: Option<Arc<WorkerLanes>>,
    peers: Arc<Peers>,
    flushed: Flushed,
}

impl Network {
    async fn call<Q: Serialize, A: DeserializeOwned>(
        &self,
        kind: Kind,
        question: &Q,
        option: &RPCOption,
    ) -> Result<A, RpcError> {
        let question = Message::question(self.group, kind, codec::encode(question));
        let answer =
            self.link.call(Lane::Control, question, option.soft_ttl()).await.map_err(rpc_error)?;
        codec::decode(&answer).map_err(|error| RPCError::Network(NetworkError::new(&error)))
    }

    /// Sends a heartbeat, or a single request without a session.
    async fn heartbeat(
        &self,
        request: &AppendEntriesRequest,
        within: Duration,
    ) -> Result<AppendResult, RpcError> {
        let (head, bodies) = AppendRequest::encode(request, 0);
        let mut question = Message::question(self.group, Kind::Heartbeat, head);
        question.bodies = bodies;
        question.acked = self.acked(request.vote.leader_id.term);
        match self.link.call(self.lane, question, within).await {
            // A planted bug: the follower's previous acknowledgement stands in for this one.
            Err(CallError::TimedOut) if Plant::LateAcknowledgement.is_on() => {
                Ok(Ok(request.prev_log_id))
            }
            answer => read_answer(&answer.map_err(rpc_error)?),
        }
    }

    /// Encodes how much of the log each member has synced in this term. The leader includes itself:
    /// its sync counts towards the majority, so the others must remember it if the leader dies.
    fn acked(&self, term: u64) -> Bytes {
        let own = self.peers.roster.node;
        let mut by = self.peers.witness.acked_to(self.group, term);
        by.retain(|(node, _)| *node != own);
        by.extend(
            self.flushed.get().filter(|last| codec::term(*last) == term).map(|last| (own, last)),
        );
        if by.is_empty() { Bytes::new() } else { codec::encode(&Acked { term, by }) }
    }

    /// Records that the peer has synced the log up to `last`.
    fn note_acked(&self, term: u64, last: LogId) {
        if let Some(disk) = self.peers.roster.disk_of(self.link.peer) {
            let promise = Promise { disk, term, acked: Some((term, last)) };
            self.peers.witness.note(self.group, self.link.peer, &promise);
        }
    }

    /// Records that the peer has granted its vote.
    fn note_vote(&self, vote: &Vote) {
        if let Some(disk) = self.peers.roster.disk_of(self.link.peer) {
            let promise = Promise { disk, term: vote.leader_id.term, acked: None };
            self.peers.witness.note(self.group, self.link.peer, &promise);
        }
    }
}

fn read_answer(answer: &Bytes) -> Result<AppendResult, RpcError> {
    let answer: AppendAnswer =
        codec::decode(answer).map_err(|error| RPCError::Network(NetworkError::new(&error)))?;
    Ok(answer.into())
}

fn rpc_error(error: CallError) -> RpcError {
    match error {
        // openraft backs off after `Unreachable`, and retries soon after a network error.
        CallError::Unreachable | CallError::Refused(_) => {
            RPCError::Unreachable(Unreachable::new(&error))
        }
        CallError::Broken | CallError::TimedOut | CallError::Unreadable => {
            RPCError::Network(NetworkError::new(&error))
        }
    }
}

/// A replication session and its requests in flight, oldest first.
struct Session<S> {
    number: u64,
    network: Network,
    /// The worker's own link, if the session uses that and not the shared one.
    own_link: Option<Arc<Link>>,
    requests: Option<S>,
    under_way: VecDeque<UnderWay>,
    bytes_under_way: usize,
    /// A deferred commit notice, and how long it waits for a request with entries. openraft counts
    /// a reply for all earlier requests too.
    news: Option<(AppendEntriesRequest, runtime::Instant)>,
    /// The deadline for the oldest request. It starts when the previous reply arrives, so a slow
    /// but steady follower does not time out. Sending further requests does not extend it.
    oldest_until: runtime::Instant,
}

/// A request in flight.
struct UnderWay {
    bytes: usize,
    asked: Asked,
    term: u64,
}

impl<S: Stream<Item = AppendEntriesRequest> + Unpin> Session<S> {
    fn has_room(&self) -> bool {
        self.requests.is_some()
            && self.under_way.len() < SESSION_REQUESTS_MAX
            && self.bytes_under_way < SESSION_BYTES_MAX
    }

    async fn send(&mut self, request: &AppendEntriesRequest) -> Result<(), CallError> {
        let (head, bodies) = AppendRequest::encode(request, self.number);
        let bytes: usize = bodies.iter().map(Bytes::len).sum();
        let term = request.vote.leader_id.term;
        let mut question = Message::question(self.network.group, Kind::Append, head);
        question.bodies = bodies;
        question.acked = self.network.acked(term);
        let until = runtime::instant_in(APPEND_TIMEOUT);
        let Network { link, lanes, lane, .. } = &self.network;
        let own_link = lanes.as_ref().and_then(|lanes| lanes.link(link.peer, *lane));
        // Order is guaranteed only within one connection, so switch only when no request is in
        // flight.
        if self.under_way.is_empty() {
            self.own_link = own_link;
        }
        let asked = self.own_link.as_ref().unwrap_or(link).ask(*lane, question).await?;
        if self.under_way.is_empty() {
            self.oldest_until = until;
        }
        self.under_way.push_back(UnderWay { bytes, asked, term });
        self.bytes_under_way = self.bytes_under_way.saturating_add(bytes);
        Ok(())
    }

    /// Waits for the next reply, and sends further requests meanwhile. `None` when the session has
    /// ended.
    async fn next(&mut self) -> Option<Result<AppendResult, RpcError>> {
        loop {
            let has_room = self.has_room();
            let oldest = self.under_way.front_mut();
            if oldest.is_none() && self.news.is_none() && !has_room {
                return None;
            }
            let news_until = self.news.as_ref().map(|(_, until)| *until);
            let request = tokio::select! {
                biased;
                answer = oldest_answer(oldest, self.oldest_until) => return Some(self.take(answer)),
                request = next_request(&mut self.requests), if has_room => match request {
                    Some(request) => self.unless_news(request),
                    None => {
                        self.requests = None;
                        self.take_news()
                    }
                },
                () = reached(news_until), if has_room => self.take_news(),
            };
            if let Some(request) = request
                && let Err(error) = self.send(&request).await
            {
                return Some(Err(rpc_error(error)));
            }
        }
    }

    /// Returns a request with entries, which supersedes a deferred commit notice. Defers a request
    /// without entries.
    fn unless_news(&mut self, request: AppendEntriesRequest) -> Option<AppendEntriesRequest> {
        let waited = self.news.take();
        if !request.entries.is_empty() {
            return Some(request);
        }
        let until = waited.map_or_else(|| runtime::instant_in(NEWS_WAIT), |(_, until)| until);
        self.news = Some((request, until));
        None
    }

    fn take_news(&mut self) -> Option<AppendEntriesRequest> {
        self.news.take().map(|(request, _)| request)
    }

    /// Handles the reply to the oldest request. The acknowledgement is recorded before openraft
    /// sees it.
    fn take(&mut self, answer: Result<Bytes, CallError>) -> Result<AppendResult, RpcError> {
        let oldest = self.under_way.pop_front();
        self.oldest_until = runtime::instant_in(APPEND_TIMEOUT);
        let bytes = oldest.as_ref().map_or(0, |oldest| oldest.bytes);
        self.bytes_under_way = self.bytes_under_way.saturating_sub(bytes);
        let answer = answer.map_err(rpc_error).and_then(|answer| read_answer(&answer))?;
        let Some(UnderWay { term, .. }) = oldest else { return Ok(answer) };
        // The reply to an empty request counts too: it may acknowledge entries whose own reply was
        // lost.
        if let Ok(Some(matched)) = &answer {
            self.network.note_acked(term, *matched);
        }
        Ok(answer)
    }
}

async fn next_request<S: Stream + Unpin>(requests: &mut Option<S>) -> Option<S::Item> {
    requests.as_mut()?.next().await
}

/// Sleeps until `until`, or forever if it is `None`.
async fn reached(until: Option<runtime::Instant>) {
    match until {
        Some(until) => runtime::sleep_until(until).await,
        None => std::future::pending().await,
    }
}

/// Waits for the reply to the oldest request, or forever if there is none.
async fn oldest_answer(
    oldest: Option<&mut UnderWay>,
    until: runtime::Instant,
) -> Result<Bytes, CallError> {
    let Some(oldest) = oldest else { return std::future::pending().await };
    let answer = runtime::timeout_at(until, oldest.asked.answer()).await;
    answer.unwrap_or(Err(CallError::TimedOut))
}

impl RaftNetworkV2<Types> for Network {
    type SnapshotData = snapshot::Source;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest,
        option: RPCOption,
    ) -> Result<AppendResult, RpcError> {
        self.heartbeat(&request, option.soft_ttl()).await
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Result<BoxStream<'s, Result<AppendResult, RpcError>>, RpcError>>
    where
        S: Stream<Item = AppendEntriesRequest> + OptionalSend + Unpin + 'static,
    {
        if self.lane == Lane::Control {
            let within = option.soft_ttl();
            let network = &*self;
            let answers =
                input.then(move |request| async move { network.heartbeat(&request, within).await });
            let answers: BoxStream<'s, _> = Box::pin(answers);
            return Box::pin(std::future::ready(Ok(answers)));
        }
        let session = Session {
            number: self.peers.next_session.fetch_add(1, Ordering::Relaxed),
            network: self.clone(),
            own_link: None,
            requests: Some(input),
            under_way: VecDeque::new(),
            bytes_under_way: 0,
            news: None,
            oldest_until: runtime::instant_in(APPEND_TIMEOUT),
        };
        let answers = stream::unfold(Some(session), |session| async move {
            let mut session = session?;
            let answer = session.next().await?;
            // A session ends with the first error or rejection.
            let goes_on = matches!(answer, Ok(Ok(_)));
            Some((answer, goes_on.then_some(session)))
        });
        let answers: BoxStream<'s, _> = Box::pin(answers);
        Box::pin(std::future::ready(Ok(answers)))
    }

    async fn vote(
        &mut self,
        request: VoteRequest,
        option: RPCOption,
    ) -> Result<VoteResponse, RpcError> {
        let answer: VoteResponse =
            self.call(Kind::Vote, &SentVoteRequest::from(&request), &option).await?;
        if answer.vote_granted {
            self.note_vote(&request.vote);
        }
        Ok(answer)
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest,
        option: RPCOption,
    ) -> Result<VoteResponse, RpcError> {
        self.call(Kind::PreVote, &SentVoteRequest::from(&request), &option).await
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        let transfer = snapshot::Transfer {
            link: &self.link,
            group: self.group,
            offload: self.peers.offload,
            install_timeout: option.hard_ttl(),
        };
        let sending = transfer.send(vote, snapshot);
        let vote = tokio::select! {
            biased;
            sent = sending => sent?,
            closed = cancel => return Err(closed.into()),
        };
        Ok(SnapshotResponse::new(vote))
    }

    async fn transfer_leader(
        &mut self,
        request: TransferRequest,
        option: RPCOption,
    ) -> Result<TransferResponse, RpcError> {
        self.call(Kind::Transfer, &request, &option).await
    }
}

#[cfg(test)]
mod tests;
