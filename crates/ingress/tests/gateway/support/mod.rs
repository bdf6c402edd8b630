//! A gateway in front of fake nodes, each a real gRPC server on its own thread, on loopback.
//!
//! The nodes share one real ledger, as if replication were instant. A test chooses the leader and
//! the faults of the next frames. It can then check the ledger's state, and how often each record
//! arrived.

pub(crate) mod http;
mod node;
pub(crate) mod tenants;

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use access::Keyring;
use gateway::{GatewayConfig, Options, RiskEngine, Topology};
use ingress::Gateway;
use ledger::batch::{BATCH_REQUESTS_MAX, get_record, records};
use ledger::{Batch, Books, Key, Ledger, Request, RequestResult, Shards, Time};
use products::Business;
use tokio::sync::{oneshot, watch};
use tonic::transport::{Channel, Endpoint};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;
use wire::convert::KnownBank;
use wire::proto::cluster::Leader;
use wire::proto::v1;
use wire::proto::v1::charges_client::ChargesClient;
use wire::proto::v1::envelopes_client::EnvelopesClient;
use wire::proto::v1::offers_client::OffersClient;
use wire::proto::v1::payments_client::PaymentsClient;
use wire::proto::v1::repayments_client::RepaymentsClient;
use wire::{Failure, Reply};

/// A fault that is injected into one frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    /// Nothing: the frame is applied and answered.
    None,
    /// The stream ends before the frame is applied.
    CutBefore,
    /// The frame is applied, and the stream ends before its answer.
    CutAfter,
    /// Every record gets this failure, and none is applied.
    Fail(Failure),
    /// Every second record gets this failure. The others are applied.
    FailHalf(Failure),
    /// The frame is applied, but every record gets this failure.
    ApplyAndFail(Failure),
    /// Nothing is applied or answered.
    Swallow,
    /// Nothing is applied, and every reply is deferred.
    Defer,
    /// The answer is truncated.
    Garble,
}

/// The leader hint that a follower gives.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Hints {
    True,
    None,
    /// This node, which is not the leader.
    Wrong(u64),
}

pub(crate) struct Shared {
    pub(crate) ledger: Mutex<Ledger>,
    pub(crate) meta: Mutex<Ledger>,
    /// The leader's id, or 0 for none.
    leader: AtomicU64,
    /// A group that has no leader even while a node leads the others.
    pub(crate) leaderless: Mutex<Option<u32>>,
    pub(crate) hints: Mutex<Hints>,
    addresses: Mutex<BTreeMap<u64, String>>,
    faults: Mutex<VecDeque<Fault>>,
    /// Whether a stale read of an order hits a replica that does not have it yet.
    pub(crate) orders_lag: AtomicBool,
    /// Whether every read of an account fails with `OVERLOADED`.
    pub(crate) account_reads_fail: AtomicBool,
    /// How often each key reached a node, whatever the result.
    pub(crate) seen: Mutex<HashMap<Key, usize>>,
    /// How many frames reached a node.
    pub(crate) frames: AtomicU64,
    /// How many more pages of a whole cut are served before the nodes lose it.
    pub(crate) pages_left: AtomicU64,
    /// How often a node was asked for its status.
    pub(crate) statuses_read: AtomicU64,
    /// How often a node was asked for an order.
    pub(crate) orders_read: AtomicU64,
    /// How many postings the nodes have sent for single statements.
    pub(crate) postings_sent: AtomicUsize,
    /// How many batches of reads reached a node.
    pub(crate) batches_read: AtomicU64,
    /// The nodes refuse the batches of level 5, as after a split.
    pub(crate) batches_fail: AtomicBool,
}

impl Shared {
    fn new(shards: Shards, level: u32) -> Self {
        let started = |mut ledger: Ledger| {
            ledger.start_at_level(level).unwrap();
            Mutex::new(ledger)
        };
        Self {
            ledger: started(Ledger::new(Books { shard: 0, shards }).with_products(&Business)),
            meta: started(Ledger::new(Books { shard: shards.meta(), shards })),
            leader: AtomicU64::new(0),
            leaderless: Mutex::default(),
            hints: Mutex::new(Hints::True),
            addresses: Mutex::default(),
            faults: Mutex::default(),
            orders_lag: AtomicBool::new(false),
            account_reads_fail: AtomicBool::new(false),
            seen: Mutex::default(),
            frames: AtomicU64::new(0),
            pages_left: AtomicU64::new(u64::MAX),
            statuses_read: AtomicU64::new(0),
            orders_read: AtomicU64::new(0),
            postings_sent: AtomicUsize::new(0),
            batches_read: AtomicU64::new(0),
            batches_fail: AtomicBool::new(false),
        }
    }

    pub(crate) fn leads(&self, node: u64) -> bool {
        self.leader.load(Ordering::SeqCst) == node
    }

    pub(crate) fn leader(&self) -> Option<Leader> {
        let node_id = match *self.hints.lock().unwrap() {
            Hints::True => self.leader.load(Ordering::SeqCst),
            Hints::None => return None,
            Hints::Wrong(node) => node,
        };
        let address = self.addresses.lock().unwrap().get(&node_id)?.clone();
        Some(Leader { node_id, address })
    }

    fn next_fault(&self) -> Fault {
        self.faults.lock().unwrap().pop_front().unwrap_or(Fault::None)
    }

    fn read(&self, frame: &[u8]) -> Vec<Request> {
        let read = |(place, record): (usize, Result<&[u8], _>)| get_record(record.unwrap(), place);
        let requests: Result<Vec<_>, _> = records(frame).enumerate().map(read).collect();
        let requests = requests.expect("a gateway sends only valid records");
        for request in &requests {
            *self.seen.lock().unwrap().entry(request.key).or_default() += 1;
        }
        requests
    }

    pub(crate) fn direct(&self, requests: &[Request]) -> Vec<Reply> {
        apply(&mut self.meta.lock().unwrap(), requests)
    }

    /// Lets log time pass.
    pub(crate) fn pass(&self, ms: u64) {
        let mut ledger = self.ledger.lock().unwrap();
        let batch = Batch::new(ledger.now().plus_ms(ms), Vec::new()).unwrap();
        let (index, fetched) = (ledger.index() + 1, ledger.begin_fetch());
        ledger.apply(index, &batch, &fetched);
    }

    pub(crate) fn apply(&self, requests: &[Request]) -> Vec<Reply> {
        let mut ledger = self.ledger.lock().unwrap();
        let batches = requests.chunks(BATCH_REQUESTS_MAX);
        batches.flat_map(|requests| apply(&mut ledger, requests)).collect()
    }
}

fn apply(ledger: &mut Ledger, requests: &[Request]) -> Vec<Reply> {
    let batch = Batch::new(now(), requests.to_vec()).unwrap();
    let fetched = ledger.begin_fetch();
    let decided = ledger.apply(ledger.index() + 1, &batch, &fetched);
    let shares: BTreeMap<u16, u32> = decided.shares.into_iter().collect();
    let reply = |(said, position): (&RequestResult, u16)| {
        let answer = said.now().expect("a single shard never defers");
        Reply::of(answer, shares.get(&position).copied().unwrap_or(0))
    };
    decided.answers.iter().zip(0..).map(reply).collect()
}

fn now() -> Time {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap();
    Time(u64::try_from(since.as_millis()).unwrap())
}

/// A gateway and its nodes.
pub(crate) struct Cluster {
    pub(crate) shared: Arc<Shared>,
    nodes: BTreeMap<u64, node::Node>,
    pub(crate) address: String,
    pub(crate) http: String,
    pub(crate) client: PaymentsClient<Channel>,
    pub(crate) envelopes: EnvelopesClient<Channel>,
    pub(crate) offers: OffersClient<Channel>,
    pub(crate) repayments: RepaymentsClient<Channel>,
    pub(crate) charges: ChargesClient<Channel>,
    pub(crate) vitals: gateway::Vitals,
    stop: Option<oneshot::Sender<()>>,
    gateway: Option<std::thread::JoinHandle<()>>,
}

impl Cluster {
    /// Three nodes, the first of which leads, and a gateway that has found it.
    pub(crate) async fn start() -> Self {
        Self::start_with(|_| ()).await
    }

    /// Like [`Self::start`], with a changed gateway configuration.
    pub(crate) async fn start_with(configure: impl FnOnce(&mut GatewayConfig)) -> Self {
        let cluster = Self::start_leaderless(configure).await;
        cluster.elect(1);
        cluster.wait_for(ServingStatus::Serving).await;
        cluster
    }

    /// Like [`Self::start`], at a feature level.
    pub(crate) async fn start_at(level: u32) -> Self {
        let cluster = Self::begin_at(level, |gateway| gateway, |_| (), Options::default());
        cluster.elect(1);
        cluster.wait_for(ServingStatus::Serving).await;
        cluster
    }

    pub(crate) async fn start_with_keys(keys: watch::Receiver<Arc<Keyring>>) -> Self {
        let cluster = Self::begin(|_| (), Options { keys: Some(keys), ..Options::default() });
        cluster.elect(1);
        cluster.wait_for(ServingStatus::Serving).await;
        cluster
    }

    pub(crate) async fn start_with_risk(engine: Arc<dyn RiskEngine>) -> Self {
        let cluster = Self::begin(|_| (), Options { risk: Some(engine), ..Options::default() });
        cluster.elect(1);
        cluster.wait_for(ServingStatus::Serving).await;
        cluster
    }

    /// Three nodes, none of which leads.
    pub(crate) async fn start_leaderless(configure: impl FnOnce(&mut GatewayConfig)) -> Self {
        Self::begin(configure, Options::default())
    }

    /// Three nodes, none of which leads, and a gateway with any configuration and options.
    pub(crate) fn begin(configure: impl FnOnce(&mut GatewayConfig), options: Options) -> Self {
        Self::begin_on(1, configure, options)
    }

    pub(crate) fn begin_on(
        threads: usize,
        configure: impl FnOnce(&mut GatewayConfig),
        options: Options,
    ) -> Self {
        Self::begin_as(|it| it.with_threads(threads.try_into().unwrap()), configure, options)
    }

    pub(crate) fn begin_as(
        adjust: impl FnOnce(Gateway) -> Gateway,
        configure: impl FnOnce(&mut GatewayConfig),
        options: Options,
    ) -> Self {
        Self::begin_at(ledger::LEVEL_MAX, adjust, configure, options)
    }

    fn begin_at(
        level: u32,
        adjust: impl FnOnce(Gateway) -> Gateway,
        configure: impl FnOnce(&mut GatewayConfig),
        options: Options,
    ) -> Self {
        let shards = Shards::new(1).unwrap();
        let shared = Arc::new(Shared::new(shards, level));
        let nodes: BTreeMap<_, _> =
            (1..=3).map(|id| (id, node::Node::start(id, Arc::clone(&shared)))).collect();
        let addresses: BTreeMap<_, _> =
            nodes.iter().map(|(id, node)| (*id, node.address.clone())).collect();
        shared.addresses.lock().unwrap().clone_from(&addresses);
        let mut config = GatewayConfig::new(Topology::everywhere(shards, &addresses));
        configure(&mut config);
        let bank = ("sim".to_owned(), KnownBank { number: 1, window_ms: 60_000 });
        let gateway =
            Gateway::new(config, Options { banks: [bank].into_iter().collect(), ..options })
                .unwrap();
        let vitals = gateway.vitals();
        let ([address, http], stop, gateway) = serve(adjust(gateway));
        let endpoint = Endpoint::from_shared(format!("http://{address}")).unwrap();
        let channel = endpoint.connect_lazy();
        let envelopes = EnvelopesClient::new(channel.clone());
        let offers = OffersClient::new(channel.clone());
        let repayments = RepaymentsClient::new(channel.clone());
        let charges = ChargesClient::new(channel.clone());
        let client = PaymentsClient::new(channel);
        Self {
            shared,
            nodes,
            address,
            http,
            client,
            envelopes,
            offers,
            repayments,
            charges,
            vitals,
            stop: Some(stop),
            gateway: Some(gateway),
        }
    }

    /// Makes a node the leader. 0 means no leader.
    pub(crate) fn elect(&self, node: u64) {
        self.shared.leader.store(node, Ordering::SeqCst);
    }

    /// Queues faults for the next frames, one each.
    pub(crate) fn inject(&self, faults: impl IntoIterator<Item = Fault>) {
        self.shared.faults.lock().unwrap().extend(faults);
    }

    /// Ends a node as `kill -9` does: its connections break.
    pub(crate) fn kill(&mut self, node: u64) {
        drop(self.nodes.remove(&node).unwrap());
    }

    /// How often a key reached a node.
    pub(crate) fn seen(&self, key: &str) -> usize {
        let key = wire::convert::key(key).unwrap();
        self.shared.seen.lock().unwrap().get(&key).copied().unwrap_or(0)
    }

    /// Waits until the gateway's health service reports `status`.
    pub(crate) async fn wait_for(&self, status: ServingStatus) {
        let endpoint = Endpoint::from_shared(format!("http://{}", self.address)).unwrap();
        let mut health = HealthClient::new(endpoint.connect_lazy());
        let service = "paycore.v1.Payments".to_owned();
        let watch = health.watch(HealthCheckRequest { service }).await.unwrap();
        let mut statuses = watch.into_inner();
        let reported = async {
            while let Some(told) = statuses.message().await.unwrap() {
                if told.status() == status {
                    return;
                }
            }
            panic!("the gateway ended before it reported {status:?}");
        };
        tokio::time::timeout(Duration::from_secs(20), reported).await.expect("in time");
    }

    /// Opens a wallet and returns its name.
    pub(crate) async fn wallet(&mut self, key: &str, opening: i64) -> String {
        let request = v1::OpenAccountRequest {
            idempotency_key: key.to_owned(),
            currency_code: "CNY".into(),
            opening_balance: (opening > 0).then(|| yuan(opening)),
            ..Default::default()
        };
        self.client.open_account(request).await.unwrap().into_inner().resource
    }

    /// An account's posted balance, read from the ledger directly.
    pub(crate) fn balance(&self, name: &str) -> i128 {
        let id = wire::convert::account_id("name", name).unwrap();
        self.shared.ledger.lock().unwrap().account(&id).unwrap().posted
    }

    /// Tells the gateway to stop, and waits for its thread.
    pub(crate) async fn stop_gateway(&mut self) {
        self.tell_to_stop();
        let gateway = self.gateway.take().unwrap();
        tokio::task::spawn_blocking(move || gateway.join().unwrap()).await.unwrap();
    }

    pub(crate) fn tell_to_stop(&mut self) {
        drop(self.stop.take());
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        // Audit the books after every test, unless it has already failed.
        if !std::thread::panicking() {
            self.shared.ledger.lock().unwrap().audit().expect("the books balance");
        }
    }
}

/// Runs a gateway in a thread of its own, as the binary does.
fn serve(gateway: Gateway) -> ([String; 2], oneshot::Sender<()>, std::thread::JoinHandle<()>) {
    let listeners = [0, 1].map(|_| {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        listener.set_nonblocking(true).unwrap();
        listener
    });
    let addresses = listeners.each_ref().map(|listener| listener.local_addr().unwrap().to_string());
    let (stop, stopped) = oneshot::channel::<()>();
    let thread = std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let [grpc, http] =
                listeners.map(|listener| tokio::net::TcpListener::from_std(listener).unwrap());
            let gateway = gateway.with_http(http);
            gateway.serve(grpc, Box::pin(async { drop(stopped.await) })).await.unwrap();
        });
    });
    (addresses, stop, thread)
}

pub(crate) fn yuan(units_minor: i64) -> v1::Money {
    v1::Money { currency_code: "CNY".into(), units_minor }
}

pub(crate) fn transfer(
    key: &str,
    debit: &str,
    credit: &str,
    units_minor: i64,
) -> v1::TransferRequest {
    v1::TransferRequest {
        idempotency_key: key.to_owned(),
        debit_account: debit.to_owned(),
        credit_account: credit.to_owned(),
        amount: Some(yuan(units_minor)),
        ..Default::default()
    }
}

pub(crate) fn wanted(request: v1::TransferRequest) -> v1::Request {
    v1::Request { command: Some(v1::request::Command::Transfer(request)) }
}

/// An outcome as `posted` or an error code.
pub(crate) fn said(outcome: &v1::Outcome) -> &str {
    match outcome.result.as_ref().unwrap() {
        v1::outcome::Result::Posted(_) => "posted",
        v1::outcome::Result::Rejected(no)
        | v1::outcome::Result::KeyInUse(no)
        | v1::outcome::Result::PartlyPaid(no) => &no.code,
        v1::outcome::Result::Failed(no) => &no.code,
    }
}

pub(crate) fn code(status: &tonic::Status) -> &'static str {
    let said = wire::status::DecodedStatus::read(status);
    let wire::status::DecodedStatus::Coded { entry, .. } = said else { panic!("{said:?}") };
    entry.code
}

pub(crate) fn within<T>(timeout: Duration, message: T) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.set_timeout(timeout);
    request
}
