//! A gateway with its listeners, from start to drain.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use access::tls::{Acceptor, ClientAuth, Identity, TlsError};
use access::{Port, connections, deal};
use futures::FutureExt;
use futures::future::{LocalBoxFuture, join_all, select};
use gateway::{ClusterCheck, ConfigError, FaultInjector, GatewayConfig, Options, Setup, Vitals};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::renewal::Renewal;
use crate::threads::{self, WorkerProbe};
use crate::worker::{ServeError, Shared, Worker};
use crate::{AllowedHosts, Web, routes};

/// A gateway with its listeners. It runs for one call of [`Gateway::serve`].
#[derive(Debug)]
pub struct Gateway {
    setup: Setup,
    acceptor: Acceptor,
    identity: Option<watch::Receiver<Arc<Identity>>>,
    http: Option<TcpListener>,
    hosts: AllowedHosts,
    web: Web,
    check: Option<ClusterCheck>,
    addresses: Option<watch::Receiver<BTreeMap<u64, String>>>,
    faults: Option<Arc<dyn FaultInjector>>,
    threads: NonZeroUsize,
    renewal: Renewal,
    probe: WorkerProbe,
}

impl Gateway {
    /// Validates the configuration and builds a gateway, without starting it.
    pub fn new(config: GatewayConfig, options: Options) -> Result<Self, ConfigError> {
        config.validate()?;
        Ok(Self {
            setup: Setup::new(config, options),
            acceptor: Acceptor::plaintext(),
            identity: None,
            http: None,
            hosts: AllowedHosts::default(),
            web: Web::default(),
            check: None,
            addresses: None,
            faults: None,
            threads: NonZeroUsize::MIN,
            renewal: Renewal::default(),
            probe: WorkerProbe::default(),
        })
    }

    /// Sends nothing to the nodes until this check has passed, and stops if it fails.
    #[must_use]
    pub fn with_check(self, check: ClusterCheck) -> Self {
        Self { check: Some(check), ..self }
    }

    /// Sets the number of worker threads. The default is one.
    #[must_use]
    pub fn with_threads(self, threads: NonZeroUsize) -> Self {
        Self { threads, ..self }
    }

    /// Sets the age from which clients are asked to reconnect. The default is two minutes.
    #[must_use]
    pub fn with_renewal_age(self, age_min: Duration) -> Self {
        Self { renewal: Renewal { age_min }, ..self }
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

    /// Sets the origins that may call the HTTP listener, and the wallet's sign-in page.
    #[must_use]
    pub fn with_web(self, web: Web) -> Self {
        Self { web, ..self }
    }

    /// Uses TLS towards callers and nodes. Each new connection uses the channel's current identity.
    ///
    /// # Errors
    /// If the identity's files are invalid.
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

    /// A liveness probe for the threads that [`Self::serve`] starts.
    #[must_use]
    pub fn probe(&self) -> WorkerProbe {
        self.probe.clone()
    }

    /// Serves until `shutdown` is ready, then refuses new requests, answers those in flight, and
    /// returns.
    ///
    /// With one thread, everything runs on the runtime that polls this. With more, that runtime
    /// only accepts connections.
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
        let (count, max) = (self.threads.get(), self.setup.config().limits.connections);
        let mut dealers = Vec::new();
        let mut listen = |listener: TcpListener, port: Port| {
            if count == 1 {
                return vec![connections(listener, max, self.acceptor.clone(), port)];
            }
            let (dealer, streams) = deal(listener, max, &self.acceptor, port, count);
            dealers.push(dealer);
            streams
        };
        let grpc = listen(listener, Port::Grpc);
        let mut http = self.http.map(|listener| listen(listener, Port::Http)).unwrap_or_default();
        let shared = Shared {
            identity: self.identity,
            hosts: self.hosts,
            web: self.web,
            addresses: self.addresses,
            faults: self.faults,
            is_checked: Arc::new(AtomicBool::new(self.check.is_none())),
            standing: self.setup.vitals().standing,
            batches: Arc::default(),
            downloads: Arc::default(),
            reflection: routes::reflection()?,
            renewal: self.renewal,
        };
        let mut check = self.check;
        let mut workers = Vec::new();
        for (setup, grpc) in self.setup.split(self.threads).into_iter().zip(grpc) {
            let (http, check, shared) = (http.pop(), check.take(), shared.clone());
            workers.push(Worker { setup, grpc, http, check, shared });
        }
        if let Some(only) = workers.pop_if(|_| count == 1) {
            return Box::pin(only.run(&mut JoinSet::new(), shutdown)).await;
        }
        let accepting = select(shutdown, join_all(dealers).boxed_local()).map(drop);
        threads::run(workers, &self.probe, accepting.boxed_local()).await
    }
}
