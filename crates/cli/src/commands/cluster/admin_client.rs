//! The client of the nodes' admin service.

use std::time::Duration;

use bytes::Bytes;
use ledger::batch::put_record;
use ledger::{AccountId, Answer, Command, Directory, Request, Shards, TenantId, Time};
use tonic::Streaming;
use tonic::metadata::AsciiMetadataValue;
use tonic::service::Interceptor;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::{Channel, ClientTlsConfig, Endpoint};
use wire::Reply;
use wire::audit_log::{REASON, reason_header};
use wire::command_lock::COMMAND_ID;
use wire::limits::PAGE_SIZE_MAX;
use wire::proto::cluster::cluster_client::ClusterClient;
use wire::proto::cluster::shard_client::ShardClient;
use wire::proto::cluster::{
    AcceptClockRequest, AddLearnerRequest, ChangeReply, ChangeVotersRequest, DayHash,
    DirectoryQuestion, Frame, GetNodeRequest, GiveUpArchiveObjectRequest,
    ListArchiveObjectsRequest, ListDayHashesRequest, LockCommandsRequest, NodeStatus, ReadRequest,
    ReadStateRequest, RecordRaiseRequest, RegroupRequest, RemoveLearnerRequest, RestartNodeRequest,
    RetireNodeRequest, SetDrainedRequest, StatePiece, TransferLeaderRequest, read_reply,
    read_request,
};
use wire::status::DecodedStatus;

use app::exit::Failure;

/// The timeout for connecting, and for a status request.
const LOOK_MAX: Duration = Duration::from_secs(2);

/// The timeout for a change. It exceeds the node's own timeout.
const CHANGE_MAX: Duration = Duration::from_secs(15);

/// The flow-control window for streaming one group's state.
const STREAM_WINDOW_BYTES: u32 = 1 << 20;

/// The timeout for the start of a state stream, which includes the node's wait for the cut.
const STATE_WAIT_MAX: Duration = Duration::from_secs(30);

/// How long a request may wait to be proposed.
const DECIDE_MAX: Duration = Duration::from_secs(5);

/// The largest backup message: a full log page plus the largest entry.
const BACKUP_MESSAGE_BYTES_MAX: usize = 32 << 20;

pub(super) type BackupClient = ClusterClient<Channel>;

/// A membership or leadership change, sent to the group's leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Ask {
    /// Add a non-voting replica, given the node's id and address.
    AddLearner(u64, String),
    Voters {
        add: Option<u64>,
        remove: Option<u64>,
    },
    RemoveLearner(u64),
    /// Transfer leadership to a node.
    Lead(u64),
}

#[derive(Clone, Debug)]
pub(super) struct AdminClient {
    /// The trusted CAs and the client certificate, if TLS is on.
    tls: Option<ClientTlsConfig>,
    headers: Headers,
}

/// Sends the operator's reason and the command's id with every call.
#[derive(Clone, Debug)]
struct Headers {
    reason: AsciiMetadataValue,
    command: u64,
}

impl Interceptor for Headers {
    fn call(&mut self, mut call: tonic::Request<()>) -> Result<tonic::Request<()>, tonic::Status> {
        call.metadata_mut().insert(REASON, self.reason.clone());
        call.metadata_mut().insert(COMMAND_ID, AsciiMetadataValue::from(self.command));
        Ok(call)
    }
}

/// A refused connection or a failed TLS handshake is the innermost of several transport errors.
fn root_cause(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), root_cause)
}

impl AdminClient {
    pub(super) fn new(tls: Option<ClientTlsConfig>, reason: Option<&str>) -> Result<Self, Failure> {
        let reason = reason_header(reason.unwrap_or_default());
        let reason = reason.map_err(|why| failure(&wire::status::refusal(&why)))?;
        Ok(Self { tls, headers: Headers { reason, command: rand::random() } })
    }

    async fn connect(
        &self,
        address: &str,
        within: Duration,
    ) -> Result<ClusterClient<InterceptedService<Channel, Headers>>, Failure> {
        let channel = self.channel(address, Some(within)).await?;
        Ok(ClusterClient::with_interceptor(channel, self.headers.clone()))
    }

    async fn channel(&self, address: &str, within: Option<Duration>) -> Result<Channel, Failure> {
        let unreachable = |why: &dyn std::fmt::Display| {
            Failure::coded("NODE_UNREACHABLE", format!("{address}: {why}"))
        };
        let scheme = if self.tls.is_some() { "https" } else { "http" };
        let endpoint = Endpoint::from_shared(format!("{scheme}://{address}"))
            .map_err(|why| unreachable(&why))?;
        let endpoint = match within {
            // Streams are long and have large messages.
            None => endpoint
                .initial_stream_window_size(STREAM_WINDOW_BYTES)
                .initial_connection_window_size(STREAM_WINDOW_BYTES),
            Some(within) => endpoint.timeout(within),
        };
        let endpoint = match &self.tls {
            None => endpoint,
            Some(tls) => endpoint.tls_config(tls.clone()).map_err(|why| unreachable(&why))?,
        };
        let connected = endpoint.connect_with_connector(app::outbound::connector(LOOK_MAX)).await;
        connected.map_err(|why| unreachable(&root_cause(&why)))
    }

    /// A connection for a continuous backup. Its calls have no timeout of their own.
    pub(super) async fn for_backup(&self, address: &str) -> Result<BackupClient, Failure> {
        Ok(ClusterClient::new(self.channel(address, None).await?)
            .max_decoding_message_size(BACKUP_MESSAGE_BYTES_MAX))
    }

    /// Fetches a node's status.
    pub(super) async fn look(&self, address: &str) -> Result<NodeStatus, String> {
        let client = self.connect(address, LOOK_MAX).await;
        let mut client = client.map_err(|why| why.message().to_owned())?;
        let status = client.get_node(GetNodeRequest {}).await;
        status
            .map(tonic::Response::into_inner)
            .map_err(|why| format!("{address}: {}", root_cause(&why)))
    }

    /// Takes or renews a node's command lock. An empty `holder` releases it.
    pub(super) async fn lock_commands(&self, address: &str, holder: &str) -> Result<bool, Failure> {
        let asked = async {
            let mut client = self.connect(address, LOOK_MAX).await?;
            said(client.lock_commands(LockCommandsRequest { holder: holder.to_owned() }).await)
        };
        let late = |_| Failure::coded("NODE_UNREACHABLE", format!("{address}: no answer"));
        tokio::time::timeout(LOOK_MAX, Box::pin(asked)).await.map_err(late)?
    }

    /// Requests a change. Returns whether anything changed.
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

    /// Pins a group's leadership to its current leader, or clears the pin.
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

    pub(super) async fn regroup(
        &self,
        leader: &str,
        request: RegroupRequest,
    ) -> Result<bool, Failure> {
        let mut client = self.connect(leader, CHANGE_MAX).await?;
        said(client.regroup(request).await)
    }

    /// Starts a state cut on the first shard, with the request that a gateway would send.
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

    /// Streams a group's state at a cut from a node. Waits until its replica has reached the cut.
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

    /// Permanently retires a node that has no replicas left.
    pub(super) async fn retire(&self, address: &str, node_id: u64) -> Result<bool, Failure> {
        let mut client = self.connect(address, CHANGE_MAX).await?;
        said(client.retire_node(RetireNodeRequest { node_id }).await)
    }

    /// Drains a node at the operator's request. Undraining also clears every other reason for a
    /// drain.
    pub(super) async fn set_drained(
        &self,
        address: &str,
        is_drained: bool,
    ) -> Result<bool, Failure> {
        let mut client = self.connect(address, CHANGE_MAX).await?;
        said(client.set_drained(SetDrainedRequest { is_drained, for_restart: false }).await)
    }

    /// Drains a node for a restart. Undraining clears only that reason.
    pub(super) async fn set_restarting(
        &self,
        address: &str,
        is_drained: bool,
    ) -> Result<bool, Failure> {
        let mut client = self.connect(address, CHANGE_MAX).await?;
        said(client.set_drained(SetDrainedRequest { is_drained, for_restart: true }).await)
    }

    /// Tells a node to accept the clock jump that ends at `to`.
    pub(super) async fn accept_clock(&self, address: &str, to: Time) -> Result<bool, Failure> {
        let mut client = self.connect(address, CHANGE_MAX).await?;
        said(client.accept_clock(AcceptClockRequest { to_ms: to.0 }).await)
    }

    /// Records in the audit log that this operator raised the level.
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

    /// The encoded archive objects whose records a node's replica has dropped.
    pub(super) async fn archive_objects(
        &self,
        address: &str,
        shard: u32,
    ) -> Result<Vec<Bytes>, Failure> {
        let mut client = self.connect(address, CHANGE_MAX).await?;
        match client.list_archive_objects(ListArchiveObjectsRequest { shard }).await {
            Err(why) if why.code() == tonic::Code::Unimplemented => {
                Err(Failure::coded("LEVEL_NOT_READY", format!("{address} cannot list its archive"))
                    .with_hint("upgrade the node, or take a backup and run `check-backup` on it"))
            }
            answer => Ok(answer.map_err(|why| failure(&why))?.into_inner().dropped),
        }
    }

    /// The node first reads what is left of the object, which may take long.
    pub(super) async fn give_up_object(
        &self,
        address: &str,
        request: GiveUpArchiveObjectRequest,
        within: Duration,
    ) -> Result<bool, Failure> {
        said(self.connect(address, within).await?.give_up_archive_object(request).await)
    }

    /// Asks a node's process to exit, if `run` identifies its current run.
    pub(super) async fn restart(&self, address: &str, run: u64) -> Result<bool, Failure> {
        let mut client = self.connect(address, CHANGE_MAX).await?;
        said(client.restart_node(RestartNodeRequest { run }).await)
    }

    /// Reads the directory from the meta group's leader.
    pub(super) async fn directory(&self, address: &str, meta: u16) -> Result<Directory, Failure> {
        let unreadable = || Failure::internal(format!("{address}: its directory cannot be read"));
        let mut client = ShardClient::new(self.channel(address, Some(CHANGE_MAX)).await?);
        let mut directory = Directory::default();
        loop {
            let page = DirectoryQuestion { after: directory.version(), limit: PAGE_SIZE_MAX };
            let request = ReadRequest {
                level: ledger::LEVEL_MAX,
                shard: meta.into(),
                timeout_ms: u32::try_from(DECIDE_MAX.as_millis()).unwrap_or(u32::MAX),
                question: Some(read_request::Question::Directory(page)),
                ..ReadRequest::default()
            };
            let reply = client.read(request).await.map_err(|why| failure(&why))?.into_inner();
            let Some(read_reply::Answer::Directory(page)) = reply.answer else {
                return Err(unreadable());
            };
            for change in &page.changes {
                let (name, version, record) =
                    ledger::codec::get_cold(change).map_err(|_| unreadable())?;
                directory.take(name, version, record);
            }
            if page.changes.is_empty() || directory.version() >= page.version {
                return Ok(directory);
            }
        }
    }

    /// Submits one request to a shard's leader, over the session stream that gateways use.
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
        let frame = Frame {
            id: 1,
            level: ledger::LEVEL_MAX,
            shard,
            timeout_ms,
            count: 1,
            records,
            ..Frame::default()
        };
        let mut client = ShardClient::new(self.channel(address, Some(CHANGE_MAX)).await?);
        let asked = async {
            // Keep the stream open until the reply arrives.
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

pub(super) fn failure(status: &tonic::Status) -> Failure {
    match DecodedStatus::read(status) {
        DecodedStatus::Coded { entry, message, .. } => Failure::coded(entry.code, message),
        DecodedStatus::NotConnected { message } => Failure::coded("NODE_UNREACHABLE", message),
        DecodedStatus::Foreign { message } => Failure::coded("OUTCOME_UNKNOWN", message),
    }
}
