//! Name resolution that keeps webhooks out of private networks.

use std::net::SocketAddr;
use std::time::Duration;

use gateway::is_private;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};

/// Time-out of the look-up before a proxied delivery. Such a node may have no public DNS at all.
const PRECHECK_MAX: Duration = Duration::from_secs(1);

#[derive(Debug, thiserror::Error)]
pub(super) enum ResolveError {
    #[error("the host name does not resolve")]
    NotFound(#[source] std::io::Error),
    #[error("the host has no public address")]
    Private,
}

#[derive(Debug)]
pub(super) struct Resolver {
    pub(super) allows_private: bool,
}

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        let allows_private = self.allows_private;
        Box::pin(async move {
            let mut found = look_up(name.as_str()).await?;
            found.retain(|address| allows_private || !is_private(address.ip()));
            if found.is_empty() {
                return Err(ResolveError::Private.into());
            }
            Ok(Box::new(found.into_iter()) as Addrs)
        })
    }
}

/// Whether this machine resolves the host to any private address.
///
/// A proxy resolves the name again and may get another answer, so it needs its own rule as well.
pub(super) async fn is_known_private(host: &str) -> bool {
    let found = tokio::time::timeout(PRECHECK_MAX, look_up(host)).await;
    matches!(found, Ok(Ok(found)) if found.iter().any(|address| is_private(address.ip())))
}

async fn look_up(host: &str) -> Result<Vec<SocketAddr>, ResolveError> {
    tokio::net::lookup_host((host, 0)).await.map(Iterator::collect).map_err(ResolveError::NotFound)
}
