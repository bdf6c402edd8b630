//! A gateway with its listeners, from start to drain.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use access::tls::{Acceptor, ClientAuth, Identity, TlsError};
use access::{Port, connections};
use futures::FutureExt;
use futures::future::{LocalBoxFuture, OptionFuture};
use gateway::{
    ClusterCheck, ConfigError, Dial, FaultInjector, GatewayConfig, Nodes, Options, Setup, Standing,
    Vitals,
};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tonic::transport::Server;
use tonic_health::ServingStatus;
use tonic_health::server::HealthReporter;
use wire::limits::{DEADLINE_DEFAULT, DEADLINE_MAX};
use wire::proto::gateway::payments_server::SERVICE_NAME;

use crate::dispatch::Services;
use crate::{AllowedHosts, http, routes};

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
    setup: Setup,
    acceptor: Acceptor,
    identity: Option<watch::Receiver<Arc<Identity>>>,
    http: Option<TcpListener>,
    hosts: AllowedHosts,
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

impl Gateway {
    /// A gateway that does not run yet.
    ///
    /// # Errors
    /// What is wrong with the configuration.
    pub fn new(config: GatewayConfig, options: Options) -> Result<Self, ConfigError> {
        config.validate()?;
        Ok(Self {
            setup: Setup::new(config, options),
            acceptor: Acceptor::plaintext(),
            identity: None,
            http: None,
            hosts: AllowedHosts::default(),
            check: None,
            addresses: None,
            faults: None,
        })
    }

    /// Sends nothing to the nodes until this check has passed, and stops if it fails.
    #[must_use]
    pub fn with_check(self, check: ClusterCheck) -> Self {
        Self { check: Some(check), ..self }
    }

    /// Follows changes of the nodes' addresses.
    #[must_use]
    pub fn with_addresses(self, addresses: watch::Receiver<BTreeMap<u64, String>>) -> Self {
        Self { addresses: Some(addresses), ..self }
    }

    /// Serves the fault routes. Only the demo does.
    #[must_use]
    pub fn with_faults(self, faults: Arc<dyn FaultInjector>) -> Self {
        Self { faults: Some(faults), ..self }
    }

    /// Serves HTTP/JSON too, on this listener.
    #[must_use]
    pub fn with_http(self, listener: TcpListener) -> Self {
        Self { http: Some(listener), ..self }
    }

    /// Refuses requests that name another host.
    #[must_use]
    pub fn with_allowed_hosts(self, hosts: AllowedHosts) -> Self {
        Self { hosts, ..self }
    }

    /// Uses TLS towards callers and nodes. Each new connection uses the identity that is in the channel then.
    ///
    /// # Errors
    /// When the identity's files are invalid.
    pub fn with_tls(
        self,
        identity: watch::Receiver<Arc<Identity>>,
        callers: ClientAuth,
    ) -> Result<Self, TlsError> {
        Ok(Self {
            acceptor: Acceptor::of(identity.clone(), callers)?,
            identity: Some(identity),
            ..self
        })
    }

    /// A live view of the gateway's load and readiness.
    #[must_use]
    pub fn vitals(&self) -> Vitals {
        self.setup.vitals()
    }

    /// Serves until `shutdown` is ready, then takes nothing new, answers what is under way, and returns.
    ///
    /// Runs on whatever runtime polls it; a `current_thread` one is the fastest.
    ///
    /// # Errors
    /// When the server cannot go on.
    pub fn serve(
        self,
        listener: TcpListener,
        shutdown: LocalBoxFuture<'_, ()>,
    ) -> LocalBoxFuture<'_, Result<(), ServeError>> {
        Box::pin(self.run(listener, shutdown))
    }

    async fn run(
        self,
        listener: TcpListener,
        shutdown: LocalBoxFuture<'_, ()>,
    ) -> Result<(), ServeError> {
        let Self { setup, acceptor, identity, http, hosts, check, addresses, faults } = self;
        let limits = setup.config().limits;
        let mut tasks = JoinSet::new();
        let nodes = Arc::new(Nodes::new(&setup.config().topology, identity));
        nodes.set_open(check.is_none());
        if let Some(addresses) = addresses {
            tasks.spawn(Arc::clone(&nodes).follow(addresses).boxed());
        }
        let (reporter, health) = tonic_health::server::health_reporter();
        tasks.spawn(report(reporter, setup.vitals().standing).boxed());
        let dial: Arc<dyn Dial> = Arc::<Nodes>::clone(&nodes);
        let api = setup.start(&dial, &mut |task| drop(tasks.spawn(task)));

        let services = Services {
            payments: routes::payments(&api),
            others: routes::others(&api, Arc::clone(&nodes), faults)?.add_service(health).prepare(),
            access: api.access.clone(),
            hosts,
        };
        let http = http.map(|listener| (listener, acceptor.clone()));
        let http = http::serve(http, Arc::clone(&api), services.clone(), limits.connections);
        let incoming = connections(listener, limits.connections, acceptor, Port::Grpc);
        let grpc = Server::builder()
            .timeout(CALL_MAX)
            .max_concurrent_streams(limits.streams_per_connection)
            .http2_keepalive_interval(Some(PING_EVERY))
            .http2_keepalive_timeout(Some(PING_MAX))
            .initial_stream_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
            .serve_with_incoming_shutdown(services, incoming, api.until_draining());
        let server = async { tokio::try_join!(grpc, http.map(Ok)).map(|((), ())| ()) };
        tokio::pin!(server);
        let check = OptionFuture::from(check.map(|check| check.run(&nodes)));
        tokio::select! {
            stopped = &mut server => return Ok(stopped?),
            Some(changed) = check => return Err(changed.into()),
            () = shutdown => {}
        }

        api.drain();
        match tokio::time::timeout(DRAIN_MAX, server).await {
            Ok(stopped) => Ok(stopped?),
            Err(_) => {
                tracing::warn!("connections are still open after the time for draining");
                Ok(())
            }
        }
    }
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
