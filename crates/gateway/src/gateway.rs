//! The gateway: everything put together, served until it is told to stop.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::OptionFuture;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tonic::service::Routes;
use tonic::transport::Server;
use tonic_health::ServingStatus;
use tonic_health::server::HealthReporter;
use wire::convert::{Banks, ChargeTariff};
use wire::limits::{DEADLINE_DEFAULT, DEADLINE_MAX, MESSAGE_BYTES_MAX};
use wire::proto::DESCRIPTORS;
use wire::proto::gateway::payments_server::{PaymentsServer, SERVICE_NAME};
use wire::proto::v1::admin_server::AdminServer;
use wire::proto::v1::annotations_server::AnnotationsServer;
use wire::proto::v1::audit_log_server::AuditLogServer;
use wire::proto::v1::bills_server::BillsServer;
use wire::proto::v1::bookmarks_server::BookmarksServer;
use wire::proto::v1::cards_server::CardsServer;
use wire::proto::v1::charges_server::ChargesServer;
use wire::proto::v1::clock_server::ClockServer;
use wire::proto::v1::closures_server::ClosuresServer;
use wire::proto::v1::cluster_server::ClusterServer;
use wire::proto::v1::credit_server::CreditServer;
use wire::proto::v1::customers_server::CustomersServer;
use wire::proto::v1::directory_server::DirectoryServer;
use wire::proto::v1::envelopes_server::EnvelopesServer;
use wire::proto::v1::events_server::EventsServer;
use wire::proto::v1::faults_server::FaultsServer;
use wire::proto::v1::feed_server::FeedServer;
use wire::proto::v1::lists_server::ListsServer;
use wire::proto::v1::offers_server::OffersServer;
use wire::proto::v1::onboarding_server::OnboardingServer;
use wire::proto::v1::repayments_server::RepaymentsServer;
use wire::proto::v1::scores_server::ScoresServer;
use wire::proto::v1::security_server::SecurityServer;
use wire::proto::v1::service_orders_server::ServiceOrdersServer;
use wire::proto::v1::transfers_server::TransfersServer;
use wire::proto::v1::wallets_server::WalletsServer;

use crate::auth::Access;
use crate::budget::Budget;
use crate::callbacks::Callbacks;
use crate::cluster_check::ClusterCheck;
use crate::config::{ConfigError, GatewayConfig};
use crate::dial::Dial;
use crate::directory::{DirectoryApi, Follower};
use crate::grpc::Api;
use crate::http;
use crate::incoming::{Port, connections};
use crate::keyring::Keyring;
use crate::keys::Keys;
use crate::link::{self, Link};
use crate::meter::{Meter, Standing, Vitals};
use crate::nodes::Nodes;
use crate::reads::Reads;
use crate::risk::{RiskDesk, RiskEngine};
use crate::router::Router;
use crate::services::Services;
use crate::services::audit::AdminApi;
use crate::services::buckets::Merchants;
use crate::services::cluster::ClusterApi;
use crate::services::customers::CardBanks;
use crate::services::faults::{FaultInjector, FaultsApi};
use crate::services::passwords::Passwords;
use crate::services::turn::Turns;
use crate::tls::{Door, Guests, Identity, TlsError};
use crate::trace::Sampling;

/// How long a gateway that was told to stop waits for what is under way: below the 30 s that a supervisor grants.
const DRAIN_MAX: Duration = Duration::from_secs(15);

/// How often a silent client is asked for a sign of life, and how long it may take: a client that vanished gives its
/// connection back within a minute.
const PING_EVERY: Duration = Duration::from_secs(30);
const PING_MAX: Duration = Duration::from_secs(20);

/// How long a gRPC call may take until its response begins. A call's own deadline starts once its request has arrived; this
/// limit also ends an upload that stalls.
const CALL_MAX: Duration = DEADLINE_MAX.saturating_add(DEADLINE_DEFAULT);

/// Bytes that a client may send unread on one stream, and on one connection: a full batch, and a few.
const STREAM_WINDOW_BYTES: u32 = 2 << 20;
const CONNECTION_WINDOW_BYTES: u32 = 8 << 20;

/// A gateway. Its life is one call of [`Gateway::serve`].
#[derive(Debug)]
pub struct Gateway {
    config: GatewayConfig,
    keys: Option<watch::Receiver<Arc<Keyring>>>,
    door: Door,
    identity: Option<watch::Receiver<Arc<Identity>>>,
    http: Option<TcpListener>,
    meter: Arc<Meter>,
    budget: Arc<Budget>,
    standing: watch::Sender<Standing>,
    sampling: Sampling,
    banks: Arc<Banks>,
    card_banks: Option<Arc<dyn CardBanks>>,
    tariff: ChargeTariff,
    callbacks: Option<Callbacks>,
    risk: Option<Arc<dyn RiskEngine>>,
    passwords: Option<Passwords>,
    has_test_clock: bool,
    check: Option<ClusterCheck>,
    addresses: Option<watch::Receiver<BTreeMap<u64, String>>>,
    faults: Option<Arc<dyn FaultInjector>>,
}

/// Why a gateway stopped that was not told to.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    /// The gateway's topology does not describe its cluster.
    #[error(transparent)]
    Topology(#[from] wire::ChangedSetting),
    /// A bug: the descriptors are made by the build.
    #[error("the service cannot describe itself: {0}")]
    Reflection(#[from] tonic_reflection::server::Error),
    /// Look at the listener's address and the process's limits.
    #[error("the gRPC server stopped: {0}")]
    Transport(#[from] tonic::transport::Error),
}

/// What the gateway's parts share.
struct Parts {
    nodes: Arc<Nodes>,
    router: Arc<Router>,
    reads: Arc<Reads>,
    /// The shards' links.
    links: Vec<Arc<Link>>,
    follower: Arc<Follower>,
    access: Access,
    /// The drivers, and the one who reports their health; they end with the gateway.
    tasks: JoinSet<()>,
}

impl Gateway {
    /// A gateway that does not run yet. Whoever reaches it is the operator, unless it is given keys.
    ///
    /// # Errors
    /// What is wrong with the configuration.
    pub fn new(config: GatewayConfig) -> Result<Self, ConfigError> {
        config.validate()?;
        let (keys, door) = (None, Door::plaintext());
        let (identity, http) = (None, None);
        let budget = Budget::new(config.limits.requests_in_flight, config.limits.bytes_in_flight);
        let standing = watch::Sender::new(Standing::default());
        let (meter, sampling) = (Arc::default(), Sampling::default());
        let (banks, tariff) = (Arc::default(), ChargeTariff::default());
        Ok(Self {
            config,
            keys,
            door,
            identity,
            http,
            meter,
            budget,
            standing,
            sampling,
            banks,
            card_banks: None,
            tariff,
            callbacks: None,
            risk: None,
            passwords: None,
            has_test_clock: false,
            check: None,
            addresses: None,
            faults: None,
        })
    }

    /// The same, which takes repayments for these banks' cards.
    #[must_use]
    pub fn with_banks(self, banks: Banks) -> Self {
        Self { banks: Arc::new(banks), ..self }
    }

    /// The same, which has these banks asked about cards.
    #[must_use]
    pub fn with_card_banks(self, card_banks: Arc<dyn CardBanks>) -> Self {
        Self { card_banks: Some(card_banks), ..self }
    }

    /// The same, whose merchants agree to this.
    #[must_use]
    pub fn with_tariff(self, tariff: ChargeTariff) -> Self {
        Self { tariff, ..self }
    }

    /// The same, which lets accounts have their events sent somewhere.
    #[must_use]
    pub fn with_callbacks(self, callbacks: Callbacks) -> Self {
        Self { callbacks: Some(callbacks), ..self }
    }

    /// The same, whose customers may have payment passwords.
    #[must_use]
    pub fn with_passwords(self, passwords: Passwords) -> Self {
        Self { passwords: Some(passwords), ..self }
    }

    /// The same, which asks a risk engine before money moves.
    #[must_use]
    pub fn with_risk(self, engine: Arc<dyn RiskEngine>) -> Self {
        Self { risk: Some(engine), ..self }
    }

    /// The same for a cluster with or without a test clock. With one, the gateway takes its times from the cluster.
    #[must_use]
    pub fn with_test_clock(self, has_test_clock: bool) -> Self {
        Self { has_test_clock, ..self }
    }

    /// The same, which sends nothing to the nodes until this check has passed, and stops if it fails.
    #[must_use]
    pub fn with_check(self, check: ClusterCheck) -> Self {
        Self { check: Some(check), ..self }
    }

    /// The same, which follows changes of the nodes' addresses.
    #[must_use]
    pub fn with_addresses(self, addresses: watch::Receiver<BTreeMap<u64, String>>) -> Self {
        Self { addresses: Some(addresses), ..self }
    }

    /// The same, which serves the fault routes. Only the demo does.
    #[must_use]
    pub fn with_faults(self, faults: Arc<dyn FaultInjector>) -> Self {
        Self { faults: Some(faults), ..self }
    }

    /// Serves HTTP/JSON too, on this listener.
    #[must_use]
    pub fn with_http(self, listener: TcpListener) -> Self {
        Self { http: Some(listener), ..self }
    }

    /// The same gateway, which lets in who has one of these keys, and nobody else. Each call is judged by the keyring
    /// that stands in the channel then.
    #[must_use]
    pub fn with_keys(mut self, keyring: watch::Receiver<Arc<Keyring>>) -> Self {
        self.keys = Some(keyring);
        self.budget.share_by_tenant();
        self
    }

    /// The same gateway with TLS: it shows its certificate to callers and nodes, talks to nodes that show theirs, and
    /// lets those callers in. Each new connection is made with the identity that stands in the channel then.
    ///
    /// # Errors
    /// When the identity's files are not what they should be.
    pub fn with_tls(
        mut self,
        identity: watch::Receiver<Arc<Identity>>,
        callers: Guests,
    ) -> Result<Self, TlsError> {
        self.door = Door::of(identity.clone(), callers)?;
        self.identity = Some(identity);
        Ok(self)
    }

    /// The same, counting what it does.
    #[must_use]
    pub fn with_meter(self, meter: Meter) -> Self {
        Self { meter: Arc::new(meter), ..self }
    }

    /// The same, with spans for the calls whose callers ask for them, and for this part of the others. Spans go to
    /// OpenTelemetry's global tracer.
    #[must_use]
    pub fn with_traces(self, ratio: f64) -> Self {
        Self { sampling: Sampling::of(ratio), ..self }
    }

    /// How it stands, as long as it lives.
    #[must_use]
    pub fn vitals(&self) -> Vitals {
        Vitals { budget: Arc::clone(&self.budget), standing: self.standing.subscribe() }
    }

    /// Serves until `shutdown` is ready, then takes nothing new, answers what is under way, and returns.
    ///
    /// Runs on whatever runtime polls it; a `current_thread` one is the fastest.
    ///
    /// # Errors
    /// When the server cannot go on.
    pub async fn serve(
        mut self,
        listener: TcpListener,
        shutdown: impl Future<Output = ()>,
    ) -> Result<(), ServeError> {
        let limits = self.config.limits;
        let (drain, draining) = watch::channel(false);
        let mut parts = self.parts();
        let (reporter, health) = tonic_health::server::health_reporter();
        parts.tasks.spawn(report(reporter, self.standing.subscribe()));
        let (links, is_read) = (parts.links.clone(), parts.follower.is_read());
        parts.tasks.spawn(show(self.standing.clone(), links, draining.clone(), is_read));

        let api = self.api(&parts, draining.clone());
        let grpc = Server::builder()
            .timeout(CALL_MAX)
            .max_concurrent_streams(limits.streams_per_connection)
            .http2_keepalive_interval(Some(PING_EVERY))
            .http2_keepalive_timeout(Some(PING_MAX))
            .initial_stream_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES);
        let payments = payments(Arc::clone(&api));
        let others = routes(&api)
            .add_service(directory(Arc::clone(&api), self.faults.is_some()))
            .add_service(admin(&parts))
            .add_service(self.cluster(&api, &parts))
            .add_service(self.faults(&api))
            .add_service(health)
            .add_service(reflection().build_v1()?)
            .add_service(reflection().build_v1alpha()?);
        let services =
            Services { payments, others: others.prepare(), access: parts.access.clone() };
        let web = http::serve(
            self.http.take().map(|listener| (listener, self.door.clone())),
            api,
            services.clone(),
            limits.connections,
        );
        let incoming = connections(listener, limits.connections, self.door.clone(), Port::Grpc);
        let grpc = grpc.serve_with_incoming_shutdown(services, incoming, told(draining));
        let server = async { tokio::try_join!(grpc, web.map(Ok)).map(|((), ())| ()) };
        tokio::pin!(server);
        let check = OptionFuture::from(self.check.take().map(|check| check.run(&parts.nodes)));
        tokio::select! {
            stopped = &mut server => return Ok(stopped?),
            Some(changed) = check => return Err(changed.into()),
            () = shutdown => {}
        }

        parts.router.drain();
        drain.send_replace(true);
        match tokio::time::timeout(DRAIN_MAX, server).await {
            Ok(stopped) => Ok(stopped?),
            Err(_) => {
                tracing::warn!("connections are still open after the time for draining");
                Ok(())
            }
        }
    }

    fn parts(&self) -> Parts {
        let GatewayConfig { topology, limits } = &self.config;
        let nodes = Arc::new(Nodes::new(topology, self.identity.clone()));
        let dial: Arc<dyn Dial> = Arc::<Nodes>::clone(&nodes);
        let mut tasks = JoinSet::new();
        nodes.set_open(self.check.is_none());
        if let Some(addresses) = self.addresses.clone() {
            tasks.spawn(Arc::clone(&nodes).follow(addresses));
        }
        let mut begin = |group: u16| {
            let (link, driving) = link::begin(group, &dial, limits.frames_in_flight, &self.meter);
            tasks.spawn(driving);
            link
        };
        let shards = topology.shards();
        let links: Vec<_> = (0..shards.count()).map(&mut begin).collect();
        let to = (links.clone(), begin(shards.meta()));
        let router = Router::new(shards, to, Arc::clone(&self.budget));
        let router = Arc::new(router.watched(Arc::clone(&self.meter), self.sampling));
        let replicas = topology.replicas().iter();
        let replicas = replicas.map(|nodes| nodes.keys().copied().collect()).collect();
        let known = watch::Sender::new(Arc::default());
        let directory = known.subscribe();
        let reads =
            Reads::new(Arc::clone(&router), Arc::clone(&nodes), replicas, known.subscribe());
        let reads = Arc::new(reads);
        let follower = Arc::new(Follower::new(Arc::clone(&reads), Arc::clone(&nodes), known));
        tasks.spawn(Arc::clone(&follower).run());
        let keys = self.keys.clone().map(|file| Keys::new(file, directory.clone()));
        let access = Access { keys, directory, is_directory_read: follower.is_read() };
        Parts { nodes, router, reads, links, follower, access, tasks }
    }

    fn cluster(&self, api: &Arc<Api>, parts: &Parts) -> ClusterServer<ClusterApi> {
        let (nodes, meter) = (Arc::clone(&parts.nodes), Arc::clone(&self.meter));
        ClusterServer::new(ClusterApi { api: Arc::clone(api), nodes, meter })
    }

    fn faults(&self, api: &Arc<Api>) -> FaultsServer<FaultsApi> {
        FaultsServer::new(FaultsApi { api: Arc::clone(api), injector: self.faults.clone() })
    }

    fn api(&self, parts: &Parts, draining: watch::Receiver<bool>) -> Arc<Api> {
        let (router, reads) = (Arc::clone(&parts.router), Arc::clone(&parts.reads));
        let (access, banks) = (parts.access.clone(), Arc::clone(&self.banks));
        let (card_banks, tariff) = (self.card_banks.clone(), self.tariff);
        let (callbacks, passwords) = (self.callbacks.clone(), self.passwords.clone());
        let desk = |engine| {
            let (meter, reads) = (Arc::clone(&self.meter), Arc::clone(&reads));
            RiskDesk { engine, meter, reads, router: Arc::clone(&router) }
        };
        let (risk, watchers) = (self.risk.clone().map(desk), Arc::default());
        Arc::new(Api {
            access,
            router,
            reads,
            follower: Arc::clone(&parts.follower),
            draining,
            banks,
            card_banks,
            tariff,
            callbacks,
            passwords,
            risk,
            has_test_clock: self.has_test_clock,
            watchers,
            merchants: Merchants::default(),
        })
    }
}

/// The services of [`Api`], except payments and the directory.
fn routes(api: &Arc<Api>) -> Routes {
    Routes::new(EnvelopesServer::from_arc(Arc::clone(api)))
        .add_service(OnboardingServer::from_arc(Arc::clone(api)))
        .add_service(OffersServer::from_arc(Arc::clone(api)))
        .add_service(TransfersServer::from_arc(Arc::clone(api)))
        .add_service(RepaymentsServer::from_arc(Arc::clone(api)))
        .add_service(ChargesServer::from_arc(Arc::clone(api)))
        .add_service(CreditServer::from_arc(Arc::clone(api)))
        .add_service(CustomersServer::from_arc(Arc::clone(api)))
        .add_service(CardsServer::from_arc(Arc::clone(api)))
        .add_service(SecurityServer::from_arc(Arc::clone(api)))
        .add_service(ClosuresServer::from_arc(Arc::clone(api)))
        .add_service(ServiceOrdersServer::from_arc(Arc::clone(api)))
        .add_service(ScoresServer::from_arc(Arc::clone(api)))
        .add_service(WalletsServer::from_arc(Arc::clone(api)))
        .add_service(EventsServer::from_arc(Arc::clone(api)))
        .add_service(FeedServer::from_arc(Arc::clone(api)))
        .add_service(AnnotationsServer::from_arc(Arc::clone(api)))
        .add_service(AuditLogServer::from_arc(Arc::clone(api)))
        .add_service(BillsServer::from_arc(Arc::clone(api)))
        .add_service(ListsServer::from_arc(Arc::clone(api)))
        .add_service(ClockServer::from_arc(Arc::clone(api)))
        .add_service(BookmarksServer::from_arc(Arc::clone(api)))
}

fn payments(api: Arc<Api>) -> PaymentsServer<Api> {
    PaymentsServer::from_arc(api)
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX)
}

fn directory(api: Arc<Api>, is_demo: bool) -> DirectoryServer<DirectoryApi> {
    DirectoryServer::new(DirectoryApi { api, is_demo }).max_encoding_message_size(MESSAGE_BYTES_MAX)
}

fn admin(parts: &Parts) -> AdminServer<AdminApi> {
    let (router, reads) = (Arc::clone(&parts.router), Arc::clone(&parts.reads));
    let turns = Turns::default();
    AdminServer::new(AdminApi { access: parts.access.clone(), router, reads, turns })
        .max_encoding_message_size(MESSAGE_BYTES_MAX)
}

fn reflection() -> tonic_reflection::server::Builder<'static> {
    tonic_reflection::server::Builder::configure()
        .register_encoded_file_descriptor_set(DESCRIPTORS)
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
}

async fn told(mut draining: watch::Receiver<bool>) {
    // A sender that is gone has told everything.
    let _ = draining.wait_for(|draining| *draining).await;
}

/// Reports readiness to the gRPC health service. When the gateway drains it ends, and so do the health watches.
async fn report(mut reporter: HealthReporter, mut standing: watch::Receiver<Standing>) {
    loop {
        let now = standing.borrow_and_update().clone();
        let serving = now.readiness().is_ok();
        let status = if serving { ServingStatus::Serving } else { ServingStatus::NotServing };
        for service in ["", SERVICE_NAME] {
            reporter.set_service_status(service, status).await;
        }
        if now.draining {
            for service in ["", SERVICE_NAME] {
                reporter.clear_service_status(service).await;
            }
            return;
        }
        if standing.changed().await.is_err() {
            return;
        }
    }
}

/// Shows who leads the shards, as far as the gateway knows, and whether it drains; until it ends.
async fn show(
    shown: watch::Sender<Standing>,
    links: Vec<Arc<Link>>,
    mut draining: watch::Receiver<bool>,
    mut is_directory_read: watch::Receiver<bool>,
) {
    let mut leaders: Vec<_> = links.iter().map(|link| link.leader()).collect();
    loop {
        shown.send_replace(Standing {
            leaders: leaders.iter_mut().map(|leader| *leader.borrow_and_update()).collect(),
            draining: *draining.borrow_and_update(),
            is_directory_read: *is_directory_read.borrow_and_update(),
        });
        let changes = leaders.iter_mut().map(|leader| Box::pin(leader.changed()));
        tokio::select! {
            _ = futures::future::select_all(changes) => {}
            Ok(()) = is_directory_read.changed() => {}
            changed = draining.changed() => if changed.is_err() { return },
        }
    }
}
