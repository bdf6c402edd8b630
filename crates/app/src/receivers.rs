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

/// Time-out of the DNS look-up before a proxied delivery. It allows for one lost query.
const PRECHECK_MAX: Duration = Duration::from_secs(8);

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
    pub async fn admit(&self, url: &str) -> Result<Url, ResolveError> {
        let url = self.check(url).ok().and_then(|()| Url::parse(url).ok());
        let url = url.ok_or(ResolveError::Blocked)?;
        // Without a proxy, the client's resolver checks the name.
        if let Some(host) = url.domain().filter(|_| self.checks_for_proxy) {
            check_public(look_up(host)).await?;
        }
        Ok(url)
    }
}

/// Why a receiver's URL gave no address.
#[derive(Debug, thiserror::Error)]
pub enum ResolveError {
    #[error("the host name does not resolve")]
    NotFound(#[source] std::io::Error),
    #[error("the host has no public address")]
    Private,
    #[error("the address is private, or has no TLS")]
    Blocked,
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

/// Passes only a look-up that ends in time, and gives nothing but public addresses.
///
/// A proxy resolves the name again and may get another answer. No request reaches that host unless it has a
/// trusted certificate for the name.
async fn check_public(
    look_up: impl Future<Output = Result<Vec<SocketAddr>, ResolveError>>,
) -> Result<(), ResolveError> {
    let found = tokio::time::timeout(PRECHECK_MAX, look_up).await;
    let found = found.map_err(|elapsed| ResolveError::NotFound(elapsed.into()))??;
    if found.iter().any(|address| is_private(address.ip())) {
        return Err(ResolveError::Private);
    }
    Ok(())
}

async fn look_up(host: &str) -> Result<Vec<SocketAddr>, ResolveError> {
    tokio::net::lookup_host((host, 0)).await.map(Iterator::collect).map_err(ResolveError::NotFound)
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;

    #[tokio::test]
    async fn only_a_name_that_is_known_to_be_public_goes_to_the_proxy() {
        let found = |all: &[&str]| ready(Ok(all.iter().map(|it| it.parse().unwrap()).collect()));
        check_public(found(&["8.8.8.8:0"])).await.unwrap();
        let mixed = check_public(found(&["8.8.8.8:0", "10.0.0.1:0"])).await;
        assert!(matches!(mixed, Err(ResolveError::Private)));
        let failed = ready(Err(ResolveError::NotFound(std::io::ErrorKind::NotFound.into())));
        assert!(matches!(check_public(failed).await, Err(ResolveError::NotFound(_))));
    }
}
