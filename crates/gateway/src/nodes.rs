//! The nodes' addresses, and one connection to each, which all streams and reads share. After a
//! certificate change, new calls use a new connection, and calls in flight finish on the old one.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use access::tls::Identity;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{FutureExt, StreamExt, TryFutureExt};
use tokio::sync::{mpsc, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;
use tonic::transport::{Channel, Endpoint};
use wire::proto::cluster::shard_client::ShardClient;
use wire::proto::cluster::{Leader, ReadAnswers, ReadBatch, ReadReply, ReadRequest};

use crate::config::{Topology, is_address};
use crate::dial::{Dial, Wire};

const CONNECT_MAX: Duration = Duration::from_secs(1);

/// The keep-alive interval and timeout. They detect a paused leader within two seconds, but
/// tolerate a busy one.
const PING_EVERY: Duration = Duration::from_millis(500);
const PING_MAX: Duration = Duration::from_millis(1_500);

/// The flow-control window: several full replies.
const WINDOW_BYTES: u32 = 4 << 20;

/// The bound on known nodes. It exceeds any cluster's size, and keeps hints from growing the map
/// without limit.
const NODES_MAX: usize = 256;

#[derive(Debug)]
pub struct Nodes {
    known: Mutex<BTreeMap<u64, Node>>,
    /// False until [`crate::ClusterCheck`] has passed.
    is_open: Arc<AtomicBool>,
    identity: Option<watch::Receiver<Arc<Identity>>>,
}

#[derive(Debug)]
struct Node {
    address: String,
    channel: Channel,
    /// The TLS identity that the channel presents.
    shown: Option<Arc<Identity>>,
}

impl Nodes {
    /// Registers the configured nodes. Connections are opened lazily.
    pub fn new(topology: &Topology, identity: Option<watch::Receiver<Arc<Identity>>>) -> Self {
        let nodes = Self {
            known: Mutex::new(BTreeMap::new()),
            is_open: Arc::new(AtomicBool::new(true)),
            identity,
        };
        for (node, address) in topology.replicas().iter().flatten() {
            nodes.learn(&Leader { node_id: *node, address: address.clone() });
        }
        nodes
    }

    /// Sends requests only while this flag is set. A gateway's workers share it.
    #[must_use]
    pub fn gated_by(self, is_open: Arc<AtomicBool>) -> Self {
        Self { is_open, ..self }
    }

    pub(crate) fn set_open(&self, is_open: bool) {
        self.is_open.store(is_open, Ordering::Relaxed);
    }

    /// Applies address changes when the topology file is edited.
    pub async fn follow(self: Arc<Self>, mut addresses: watch::Receiver<BTreeMap<u64, String>>) {
        while addresses.changed().await.is_ok() {
            self.update(&addresses.borrow());
        }
    }

    fn update(&self, addresses: &BTreeMap<u64, String>) {
        let shown = self.shown();
        for (id, node) in self.lock().iter_mut() {
            if let Some(address) = addresses.get(id).filter(|address| **address != node.address)
                && let Some(channel) = connection(address, shown.as_deref())
            {
                *node = Node { address: address.clone(), channel, shown: shown.clone() };
            }
        }
    }

    /// The connection to a node, if the node is known and requests may be sent.
    pub(crate) fn channel(&self, node: u64) -> Option<Channel> {
        self.unchecked_channel(node).filter(|_| self.is_open.load(Ordering::Relaxed))
    }

    /// The connection to a node, if it is known.
    pub(crate) fn unchecked_channel(&self, node: u64) -> Option<Channel> {
        let now = self.shown();
        let mut known = self.lock();
        let Node { address, channel, shown } = known.get_mut(&node)?;
        if shown.as_ref().map(Arc::as_ptr) != now.as_ref().map(Arc::as_ptr) {
            if let Some(renewed) = connection(address, now.as_deref()) {
                *channel = renewed;
            }
            *shown = now;
        }
        Some(channel.clone())
    }

    fn shown(&self) -> Option<Arc<Identity>> {
        self.identity.as_ref().map(|identity| Arc::clone(&identity.borrow()))
    }

    /// All known nodes, whether configured or learned.
    pub(crate) fn ids(&self) -> Vec<u64> {
        self.lock().keys().copied().collect()
    }

    pub(crate) fn addresses(&self) -> Vec<(u64, String)> {
        self.lock().iter().map(|(id, node)| (*id, node.address.clone())).collect()
    }

    /// Adds a node from a hint. A known address is kept, because the configured one may be the only
    /// one that this gateway can reach.
    pub(crate) fn learn(&self, named: &Leader) {
        let mut known = self.lock();
        if known.contains_key(&named.node_id) || known.len() >= NODES_MAX {
            return;
        }
        let shown = self.shown();
        if let Some(channel) = connection(&named.address, shown.as_deref()) {
            known.insert(named.node_id, Node { address: named.address.clone(), channel, shown });
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, Node>> {
        self.known.lock().expect("nothing panics while it holds the nodes")
    }
}

impl Dial for Nodes {
    fn ids(&self) -> Vec<u64> {
        Self::ids(self)
    }

    fn learn(&self, named: &Leader) {
        Self::learn(self, named);
    }

    fn forget(&self, node: u64) {
        self.lock().remove(&node);
    }

    fn ask(
        &self,
        node: u64,
        question: ReadRequest,
    ) -> BoxFuture<'static, Result<ReadReply, Status>> {
        let channel = self.channel(node);
        async move { Ok(client(channel)?.read(question).await?.into_inner()) }.boxed()
    }

    fn ask_each(
        &self,
        node: u64,
        reads: Vec<ReadRequest>,
    ) -> BoxStream<'static, Result<ReadAnswers, Status>> {
        let channel = self.channel(node);
        let call = async move {
            let answers = client(channel)?.read_each(ReadBatch { reads }).await?;
            Ok::<_, Status>(answers.into_inner())
        };
        call.try_flatten_stream().boxed()
    }

    fn open(&self, node: u64, frames: usize) -> BoxFuture<'static, Option<Wire>> {
        let channel = self.channel(node);
        async move {
            let (frames, outgoing) = mpsc::channel(frames);
            let opened = ShardClient::new(channel?).session(ReceiverStream::new(outgoing)).await;
            Some(Wire { node, frames, answers: opened.ok()?.into_inner().boxed() })
        }
        .boxed()
    }
}

fn client(channel: Option<Channel>) -> Result<ShardClient<Channel>, Status> {
    channel.map(ShardClient::new).ok_or_else(|| Status::unavailable("the node is not known"))
}

fn connection(address: &str, identity: Option<&Identity>) -> Option<Channel> {
    if !is_address(address) {
        return None;
    }
    let endpoint = match identity {
        None => Endpoint::from_shared(format!("http://{address}")).ok()?,
        Some(identity) => {
            let endpoint = Endpoint::from_shared(format!("https://{address}")).ok()?;
            endpoint.tls_config(identity.dialler()).ok()?
        }
    };
    let channel = endpoint
        .http2_keep_alive_interval(PING_EVERY)
        .keep_alive_timeout(PING_MAX)
        .keep_alive_while_idle(true)
        .initial_stream_window_size(WINDOW_BYTES)
        .initial_connection_window_size(WINDOW_BYTES)
        .connect_with_connector_lazy(runtime::dns::connector(CONNECT_MAX));
    Some(channel)
}
