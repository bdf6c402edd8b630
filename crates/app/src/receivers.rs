//! HTTP clients for the receivers that tenants name: webhook endpoints and notification URLs.
//!
//! Such a URL is untrusted input, so neither an address, a host name nor a redirect may lead into a private network.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use access::{Callbacks, is_private};
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::redirect::Policy;
use reqwest::{ClientBuilder, Url};

use crate::config::WebhookTransport;

/// Idle connections kept to one receiver, and for how long. There may be many receivers.
const IDLE_MAX: usize = 8;
const IDLE_FOR: Duration = Duration::from_secs(5);

/// Time-out of the DNS look-up before a proxied delivery. A node behind a proxy may have no public
/// DNS at all.
const PRECHECK_MAX: Duration = Duration::from_secs(1);

impl WebhookTransport {
    /// A client whose name look-ups are guarded. Give it only URLs from [`Self::admit`].
    pub fn client(&self) -> ClientBuilder {
        // With a proxy the client resolves only the proxy's own name, which is usually private.
        let resolver = Resolver { allows_private: self.allows_private || self.proxy.is_some() };
        let builder = crate::outbound::trusting(crate::outbound::system_roots())
            .redirect(Policy::none())
            .https_only(!self.allows_private)
            .dns_resolver(Arc::new(resolver))
            .timeout(self.timeout)
            .pool_max_idle_per_host(IDLE_MAX)
            .pool_idle_timeout(IDLE_FOR)
            .user_agent(concat!("paycore/", env!("CARGO_PKG_VERSION")));
        match self.proxy.clone() {
            Some(proxy) => builder.proxy(proxy),
            None => builder.no_proxy(),
        }
    }

    /// Checks a URL without looking up its host.
    pub fn check(&self, url: &str) -> Result<(), String> {
        Callbacks::check_url(url, self.allows_private)
    }

    /// Returns the URL, unless it is blocked. Call this before each delivery: the URL may have been
    /// stored while private receivers were allowed.
    pub async fn admit(&self, url: &str) -> Option<Url> {
        self.check(url).ok()?;
        let url = Url::parse(url).ok()?;
        // Without a proxy, the client's resolver checks the name.
        if let Some(host) = url.domain().filter(|_| self.proxy.is_some() && !self.allows_private)
            && is_known_private(host).await
        {
            return None;
        }
        Some(url)
    }
}

/// Why a receiver's host name gave no address.
#[derive(Debug, thiserror::Error)]
pub enum ResolveError {
    #[error("the host name does not resolve")]
    NotFound(#[source] std::io::Error),
    #[error("the host has no public address")]
    Private,
}

#[derive(Debug)]
struct Resolver {
    allows_private: bool,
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
async fn is_known_private(host: &str) -> bool {
    let found = tokio::time::timeout(PRECHECK_MAX, look_up(host)).await;
    matches!(found, Ok(Ok(found)) if found.iter().any(|address| is_private(address.ip())))
}

async fn look_up(host: &str) -> Result<Vec<SocketAddr>, ResolveError> {
    tokio::net::lookup_host((host, 0)).await.map(Iterator::collect).map_err(ResolveError::NotFound)
}
