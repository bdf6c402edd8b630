//! The nodes' operators' doors, as this command speaks to them.

use std::time::Duration;

use ledger::batch::put_record;
use ledger::{AccountId, Answer, Command, Request, Shards, TenantId, Time};
use tonic::Streaming;
use tonic::metadata::AsciiMetadataValue;
use tonic::service::Interceptor;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::{Channel, ClientTlsConfig, Endpoint};
use wire::Reply;
use wire::audit_log::{REASON, reason_header};
use wire::proto::cluster::cluster_client::ClusterClient;
use wire::proto::cluster::shard_client::ShardClient;
use wire::proto::cluster::{
    AcceptClockRequest, AddLearnerRequest, ChangeReply, ChangeVotersRequest, DayHash, Frame,
    GetNodeRequest, ListDayHashesRequest, NodeStatus, ReadStateRequest, RecordRaiseRequest,
    RegroupRequest, RemoveLearnerRequest, RestartNodeRequest, RetireNodeRequest, SetDrainedRequest,
    StatePiece, TransferLeaderRequest,
};
use wire::status::Said;

use app::exit::Failure;

/// How long a connection may take, and a node may take to say how it does.
const LOOK_MAX: Duration = Duration::from_secs(2);

/// How long a change may take: longer than a node gives it.
const CHANGE_MAX: Duration = Duration::from_secs(15);

/// Bytes of one group's state that may be on their way.
const STREAM_WINDOW_BYTES: u32 = 1 << 20;

/// How long a node may take to begin with a group's state: it waits for the cut meanwhile.
const STATE_WAIT_MAX: Duration = Duration::from_secs(30);

/// How long a request may wait to be proposed.
const DECIDE_MAX: Duration = Duration::from_secs(5);

/// The longest message for a backup: a full page of the log, and then the longest entry.
const BACKUP_MESSAGE_BYTES_MAX: usize = 32 << 20;

pub(super) type BackupClient = ClusterClient<Channel>;

/// One change of one shard, asked of its leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Ask {
    /// Give a node a replica that does not vote.
    AddLearner(u64, String),
    /// Change who votes.
    Voters { add: Option<u64>, remove: Option<u64> },
    /// Let a learner go.
    RemoveLearner(u64),
    /// Hand over the lead.
    Lead(u64),
}

/// How this command reaches the nodes.
#[derive(Clone, Debug)]
pub(super) struct AdminClient {
    /// With TLS: whom it trusts, and what it shows.
    tls: Option<ClientTlsConfig>,
    reason: Reason,
}

/// Sends the operator's reason with every call.
#[derive(Clone, Debug)]
struct Reason(AsciiMetadataValue);

impl Interceptor for Reason {
    fn call(&mut self, mut call: tonic::Request<()>) -> Result<tonic::Request<()>, tonic::Status> {
        call.metadata_mut().insert(REASON, self.0.clone());
        Ok(call)
    }
}

/// A refused connection or a failed TLS handshake is the innermost of several transport errors.
fn root_cause(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), root_cause)
}

impl AdminClient {
    /// A client that uses TLS if it is configured.
    pub(super) fn new(tls: Option<ClientTlsConfig>, reason: Option<&str>) -> Result<Self, Failure> {
        let reason = reason_header(reason.unwrap_or_default());
        let reason = reason.map_err(|why| failure(&wire::status::refusal(&why)))?;
        Ok(Self { tls, reason: Reason(reason) })
    }

    async fn connect(
        &self,
        address: &str,
        within: Duration,
    ) -> Result<ClusterClient<InterceptedService<Channel, Reason>>, Failure> {
        let channel = self.channel(address, Some(within)).await?;
        Ok(ClusterClient::with_interceptor(channel, self.reason.clone()))
    }

    async fn channel(&self, address: &str, within: Option<Duration>) -> Result<Channel, Failure> {
        let unreachable = |why: &dyn std::fmt::Display| {
            Failure::coded("NODE_UNREACHABLE", format!("{address}: {why}"))
        };
        let scheme = if self.tls.is_some() { "https" } else { "http" };
        let endpoint = Endpoint::from_shared(format!("{scheme}://{address}"))
            .map_err(|why| unreachable(&why))?
            .connect_timeout(LOOK_MAX);
        let endpoint = match within {
            // What is streamed is long, and comes in large pieces.
            None => endpoint
                .initial_stream_window_size(STREAM_WINDOW_BYTES)
                .initial_connection_window_size(STREAM_WINDOW_BYTES),
            Some(within) => endpoint.timeout(within),
        };
        let endpoint = match &self.tls {
            None => endpoint,
            Some(tls) => endpoint.tls_config(tls.clone()).map_err(|why| unreachable(&why))?,
        };
        endpoint.connect().await.map_err(|why| unreachable(&root_cause(&why)))
    }

    /// A connection for a continuous backup. Its calls have no time-out of their own.
    pub(super) async fn for_backup(&self, address: &str) -> Result<BackupClient, Failure> {
        Ok(ClusterClient::new(self.channel(address, None).await?)
            .max_decoding_message_size(BACKUP_MESSAGE_BYTES_MAX))
    }

    /// How a node does, or why it does not answer.
    pub(super) async fn look(&self, address: &str) -> Result<NodeStatus, String> {
        let client = self.connect(address, LOOK_MAX).await;
        let mut client = client.map_err(|why| why.message().to_owned())?;
        let status = client.get_node(GetNodeRequest {}).await;
        status
            .map(tonic::Response::into_inner)
            .map_err(|why| format!("{address}: {}", root_cause(&why)))
    }

    /// Asks for a change. Says whether anything was different before.
    pub(super) async fn change(
        &self,
        address: &str,
        shard: u16,
        ask: &Ask,
    ) -> Result<bool, Failure> {
        let mut client = self.connect(address, CHANGE_MAX).await?;
        let shard = u32::from(shard);
        let answered = match ask {
            Ask::AddLearner(node, address) => {
                let (node_id, address) = (*node, address.clone());
                client.add_learner(AddLearnerRequest { shard, node_id, address }).await
            }
            Ask::Voters { add, remove } => {
                let (add, remove) = (add.unwrap_or(0), remove.unwrap_or(0));
                client.change_voters(ChangeVotersRequest { shard, add, remove }).await
            }
            Ask::RemoveLearner(node) => {
                client.remove_learner(RemoveLearnerRequest { shard, node_id: *node }).await
            }
            Ask::Lead(node) => {
                let request = TransferLeaderRequest { shard, node_id: *node, is_unpinned: true };
                client.transfer_leader(request).await
            }
        };
        said(answered)
    }

    /// Pins the lead of a shard's group to the node that has it, or clears the pin.
    pub(super) async fn set_pinned(
        &self,
        address: &str,
        shard: u16,
        node_id: u64,
        is_pinned: bool,
    ) -> Result<bool, Failure> {
        let mut client = self.connect(address, CHANGE_MAX).await?;
        let request =
            TransferLeaderRequest { shard: shard.into(), node_id, is_unpinned: !is_pinned };
        said(client.transfer_leader(request).await)
    }

    /// Begins a split or a merge.
    pub(super) async fn regroup(
        &self,
        leader: &str,
        request: RegroupRequest,
    ) -> Result<bool, Failure> {
        let mut client = self.connect(leader, CHANGE_MAX).await?;
        said(client.regroup(request).await)
    }

    /// Begins a state cut on the first shard, as a gateway would ask for it.
    pub(super) async fn begin_state_cut(
        &self,
        leader: &str,
        shards: Shards,
        cut: u64,
    ) -> Result<(), Failure> {
        let books = AccountId::in_slot(0, shards.first_slot(0));
        let request = Request {
            key: wire::convert::untimed_key(),
            tenant: TenantId(0),
            command: Command::StateCut { books, cut },
        };
        self.decide(leader, 0, &request).await
    }

    /// Asks a node for a group's state as a state cut found it. Waits until its replica has met the cut.
    pub(super) async fn read_state(
        &self,
        address: &str,
        group: u16,
        cut: u64,
    ) -> Result<Streaming<StatePiece>, Failure> {
        let mut client = ClusterClient::new(self.channel(address, None).await?);
        let question = ReadStateRequest { shard: group.into(), cut };
        let asked = tokio::time::timeout(STATE_WAIT_MAX, client.read_state(question)).await;
        let late = |_| Failure::coded("NODE_UNREACHABLE", format!("{address}: no answer"));
        asked.map_err(late)?.map(tonic::Response::into_inner).map_err(|why| failure(&why))
    }

    /// Says of a node that keeps nothing any more that it has left for good.
    pub(super) async fn retire(&self, address: &str, node_id: u64) -> Result<bool, Failure> {
        let mut client = self.connect(address, CHANGE_MAX).await?;
        said(client.retire_node(RetireNodeRequest { node_id }).await)
    }

    /// Drains a node by an operator's wish, or ends that and every other reason.
    pub(super) async fn set_drained(
        &self,
        address: &str,
        is_drained: bool,
    ) -> Result<bool, Failure> {
        let mut client = self.connect(address, CHANGE_MAX).await?;
        said(client.set_drained(SetDrainedRequest { is_drained, for_restart: false }).await)
    }

    /// Drains a node for a restart, or ends that alone.
    pub(super) async fn set_restarting(
        &self,
        address: &str,
        is_drained: bool,
    ) -> Result<bool, Failure> {
        let mut client = self.connect(address, CHANGE_MAX).await?;
        said(client.set_drained(SetDrainedRequest { is_drained, for_restart: true }).await)
    }

    /// Has a node follow the jump of the clocks that ends at `to`.
    pub(super) async fn accept_clock(&self, address: &str, to: Time) -> Result<bool, Failure> {
        let mut client = self.connect(address, CHANGE_MAX).await?;
        said(client.accept_clock(AcceptClockRequest { to_ms: to.0 }).await)
    }

    /// Has a node name this operator in the audit log as having raised the level.
    pub(super) async fn record_raise(&self, address: &str, level: u32) -> Result<(), Failure> {
        let mut client = self.connect(address, CHANGE_MAX).await?;
        client
            .record_raise(RecordRaiseRequest { level })
            .await
            .map(drop)
            .map_err(|why| failure(&why))
    }

    /// The day hashes that a node's replicas have computed.
    pub(super) async fn day_hashes(&self, address: &str) -> Result<Vec<DayHash>, Failure> {
        let mut client = self.connect(address, CHANGE_MAX).await?;
        let answer = client.list_day_hashes(ListDayHashesRequest {}).await;
        Ok(answer.map_err(|why| failure(&why))?.into_inner().days)
    }

    /// Ends one run of a node's process.
    pub(super) async fn restart(&self, address: &str, run: u64) -> Result<bool, Failure> {
        let mut client = self.connect(address, CHANGE_MAX).await?;
        said(client.restart_node(RestartNodeRequest { run }).await)
    }

    /// Has a shard decide one request, at the door at which gateways do: asked of its leader.
    pub(super) async fn decide(
        &self,
        address: &str,
        shard: u16,
        request: &Request,
    ) -> Result<(), Failure> {
        let unknown = |why: &str| Failure::coded("OUTCOME_UNKNOWN", format!("{address}: {why}"));
        let mut records = Vec::new();
        put_record(request, &mut records).map_err(|why| Failure::usage(why.to_string()))?;
        let timeout_ms = u32::try_from(DECIDE_MAX.as_millis()).unwrap_or(u32::MAX);
        let (shard, records) = (shard.into(), records.into());
        let frame = Frame { id: 1, shard, timeout_ms, count: 1, records, ..Frame::default() };
        let mut client = ShardClient::new(self.channel(address, Some(CHANGE_MAX)).await?);
        let asked = async {
            // The stream stays open behind the frame, until its answer is here.
            let (frames, outgoing) = tokio::sync::mpsc::channel(1);
            let _sent = frames.send(frame).await;
            let outgoing = tokio_stream::wrappers::ReceiverStream::new(outgoing);
            let mut answers = client.session(outgoing).await?.into_inner();
            let answer = answers.message().await;
            drop(frames);
            answer
        };
        let answer = tokio::time::timeout(CHANGE_MAX, asked).await;
        let answer = answer.map_err(|_late| unknown("no answer"))?.map_err(|why| failure(&why))?;
        let answer = answer.ok_or_else(|| unknown("the stream ended without an answer"))?;
        let mut replies =
            wire::reply::decode(&answer.answers, 1).map_err(|why| unknown(&why.to_string()))?;
        match replies.next() {
            Some(Ok(Reply::Answer(Answer { outcome: Ok(_), .. }) | Reply::Share { .. })) => Ok(()),
            Some(Ok(Reply::Answer(Answer { outcome: Err(rejection), .. }))) => {
                Err(Failure::coded(rejection.code(), rejection.to_string()))
            }
            Some(Ok(Reply::Failure(failure))) => {
                Err(Failure::coded(failure.code(), failure.to_string()))
            }
            Some(Err(_)) | None => Err(unknown("its answer cannot be read")),
        }
    }
}

fn said(answered: Result<tonic::Response<ChangeReply>, tonic::Status>) -> Result<bool, Failure> {
    answered.map(|reply| reply.into_inner().is_new).map_err(|status| failure(&status))
}

/// Why a node did not do what it was asked.
pub(super) fn failure(status: &tonic::Status) -> Failure {
    match Said::read(status) {
        Said::Coded { entry, message, .. } => Failure::coded(entry.code, message),
        Said::NotConnected { message } => Failure::coded("NODE_UNREACHABLE", message),
        Said::Foreign { message } => Failure::coded("OUTCOME_UNKNOWN", message),
    }
}
