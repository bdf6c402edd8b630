//! One worker of a gateway: it serves its own client connections over its own connections to the nodes, all on one thread.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use access::Incoming;
use access::tls::Identity;
use futures::FutureExt;
use futures::future::{LocalBoxFuture, OptionFuture};
use gateway::{ClusterCheck, Dial, FaultInjector, Nodes, Setup, Standing};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tonic_health::ServingStatus;
use tonic_health::server::HealthReporter;
use wire::proto::gateway::payments_server::SERVICE_NAME;

use crate::by_name::ByName;
use crate::dispatch::Services;
use crate::personal_data::Downloads;
use crate::renewal::Renewal;
use crate::{AllowedHosts, Web, grpc, http, routes};

/// How long a stopping gateway waits for requests in flight. It is below the 30 s that a supervisor
/// allows.
const DRAIN_MAX: Duration = Duration::from_secs(15);

/// Why a gateway stopped unexpectedly.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    /// The gateway's settings do not fit its cluster.
    #[error(transparent)]
    Mismatch(#[from] gateway::Mismatch),
    /// A bug, because the descriptors are generated at build time.
    #[error("the service cannot describe itself: {0}")]
    Reflection(#[from] tonic_reflection::server::Error),
    /// Check the listener's address and the process's limits.
    #[error("the gRPC server stopped: {0}")]
    Transport(#[from] tonic::transport::Error),
    /// Check the process's limits on threads and open files.
    #[error("a worker thread cannot run: {0}")]
    Thread(#[from] std::io::Error),
}

/// A worker that has not started, and can still move to another thread.
pub(crate) struct Worker {
    pub(crate) setup: Setup,
    pub(crate) grpc: Incoming,
    pub(crate) http: Option<Incoming>,
    /// One worker runs the check for all.
    pub(crate) check: Option<ClusterCheck>,
    pub(crate) shared: Shared,
}

/// The state that all workers share.
#[derive(Clone)]
pub(crate) struct Shared {
    pub(crate) identity: Option<watch::Receiver<Arc<Identity>>>,
    pub(crate) hosts: AllowedHosts,
    pub(crate) web: Web,
    pub(crate) addresses: Option<watch::Receiver<BTreeMap<u64, String>>>,
    pub(crate) faults: Option<Arc<dyn FaultInjector>>,
    /// False until the cluster check has passed.
    pub(crate) is_checked: Arc<AtomicBool>,
    /// The standing of the whole gateway, not of this worker.
    pub(crate) standing: watch::Receiver<Standing>,
    pub(crate) downloads: Arc<Downloads>,
    pub(crate) batches: Arc<http::Batches>,
    pub(crate) reflection: ByName,
    pub(crate) renewal: Renewal,
}

impl Worker {
    /// Serves until `shutdown` is ready, and then drains. Its background tasks run until the caller drops `tasks`.
    pub(crate) async fn run(
        self,
        tasks: &mut JoinSet<()>,
        shutdown: LocalBoxFuture<'_, ()>,
    ) -> Result<(), ServeError> {
        let Self { setup, grpc: incoming, http, check, shared } = self;
        let Shared {
            identity,
            hosts,
            web,
            addresses,
            faults,
            is_checked,
            standing,
            batches,
            downloads,
            reflection,
            renewal,
        } = shared;
        let (limits, is_tls) = (setup.config().limits, identity.is_some());
        let nodes = Arc::new(Nodes::new(&setup.config().topology, identity).gated_by(is_checked));
        if let Some(addresses) = addresses {
            tasks.spawn(Arc::clone(&nodes).follow(addresses).boxed());
        }
        let (reporter, health) = tonic_health::server::health_reporter();
        tasks.spawn(report(reporter, standing).boxed());
        let dial: Arc<dyn Dial> = Arc::<Nodes>::clone(&nodes);
        let api = setup.start(&dial, &mut |task| drop(tasks.spawn(task)));

        let by_name = routes::all(reflection, &api, Arc::clone(&nodes), faults).add_service(health);
        let services = Services {
            by_name: Arc::new(by_name),
            api: Arc::clone(&api),
            hosts,
            downloads,
            renewal,
        };
        let http = http::serve(http, services.clone(), web, batches, is_tls);
        let grpc = grpc::serve(incoming, services, limits.streams_per_connection);
        let server = async { tokio::try_join!(grpc, http.map(Ok)).map(|((), ())| ()) };
        tokio::pin!(server);
        let check = OptionFuture::from(check.map(|check| check.run(&nodes)));
        tokio::select! {
            stopped = &mut server => return Ok(stopped?),
            Some(mismatch) = check => return Err(mismatch.into()),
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

/// Reports readiness to the gRPC health service. Returns when the gateway drains, which ends the
/// health watches too.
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
