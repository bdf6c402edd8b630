//! A gateway that two tenants share.

use std::collections::BTreeMap;
use std::sync::Arc;

use access::keyring::{KeyEntry, Scope};
use access::{ApiKey, Keyring, MacKey};
use gateway::{GatewayConfig, Options};
use ledger::TenantId;
use tokio::sync::watch;
use tonic_health::pb::health_check_response::ServingStatus;

use super::Cluster;

/// A cluster, and the `Authorization` values of tenant 1, of tenant 2, and of tenant 1's read-only key.
pub(crate) async fn start(configure: impl FnOnce(&mut GatewayConfig)) -> (Cluster, [String; 3]) {
    start_on(1, configure).await
}

pub(crate) async fn start_on(
    threads: usize,
    configure: impl FnOnce(&mut GatewayConfig),
) -> (Cluster, [String; 3]) {
    let (secret, mut entries) = (MacKey::random().unwrap(), Vec::new());
    let bearers =
        [(1, Scope::Tenant), (2, Scope::Tenant), (1, Scope::Read)].map(|(tenant, scope)| {
            let key = ApiKey::random().unwrap();
            entries.push(KeyEntry {
                name: format!("{}-{tenant}", scope.name()),
                tenant: TenantId(tenant),
                scopes: [scope].into_iter().collect(),
                mac: key.mac(&secret),
                expires: None,
            });
            format!("Bearer {}", key.reveal())
        });
    let keyring = Arc::new(Keyring::new(secret, entries, BTreeMap::new()).unwrap());
    let cluster = Cluster::begin_on(
        threads,
        configure,
        Options { keys: Some(watch::channel(keyring).1), ..Options::default() },
    );
    cluster.elect(1);
    cluster.wait_for(ServingStatus::Serving).await;
    (cluster, bearers)
}

pub(crate) fn authorized<T>(bearer: &str, message: T) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.metadata_mut().insert("authorization", bearer.parse().unwrap());
    request
}
