//! The gateways of one cluster, and the one in use.
//!
//! A client stays with one gateway until an attempt fails there, and then moves to the next. Gateways are stateless, so a retry
//! may go to any of them.

use std::net::IpAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use runtime::dns::connector;
use tonic::transport::{Channel, Endpoint, Uri};

use crate::connections::Connections;
use crate::error::Error;
use crate::reflection::Known;
use crate::tls::Tls;

const CONNECT_MAX: Duration = Duration::from_secs(5);

/// A paused process accepts a connection, and never answers its TLS handshake.
const HANDSHAKE_MAX: Duration = Duration::from_secs(10);

/// How long a gateway has to accept the first connection before the next one is tried as well.
const HEAD_START: Duration = Duration::from_millis(200);

/// The HTTP/2 keep-alive interval and timeout. Together they detect a dead server within a call's
/// default timeout.
const PING_EVERY: Duration = Duration::from_secs(3);
const PING_MAX: Duration = Duration::from_secs(3);

/// The HTTP/2 receive window: room for a few responses of the maximum size.
const WINDOW_BYTES: u32 = 8 << 20;

/// Tells a gateway that it may ask this client to reconnect.
const MOVABLE: &str = concat!("paycore-sdk/", env!("CARGO_PKG_VERSION"));

#[derive(Debug)]
pub(crate) struct Gateway {
    /// What errors call it.
    pub(crate) name: String,
    pub(crate) channel: Channel,
    pub(crate) connections: Connections,
    pub(crate) known: Known,
}

#[derive(Debug)]
pub(crate) struct Gateways {
    /// Never empty.
    all: Vec<Gateway>,
    current: AtomicUsize,
    /// One of their URLs that is [`is_exposed`].
    pub(crate) exposed: Option<String>,
}

impl Gateways {
    pub(crate) fn over(channel: Channel) -> Self {
        let (name, connections) = ("the gateway".to_owned(), Connections::uncounted());
        let gateway = Gateway { name, channel, connections, known: Known::default() };
        Self { all: vec![gateway], current: AtomicUsize::new(0), exposed: None }
    }

    /// Connects to each of the comma-separated URLs when it is first used.
    pub(crate) fn lazy(urls: &str, tls: Option<&Tls>) -> Result<Self, Error> {
        let addresses = Address::list(urls, tls)?;
        let all = addresses.iter().map(|it| it.gateway(it.connect_lazy())).collect();
        Ok(Self { all, current: AtomicUsize::new(0), exposed: first_exposed(&addresses) })
    }

    /// Like [`Self::lazy`], but waits until one gateway has accepted a connection, and begins with that one.
    pub(crate) async fn connect(urls: &str, tls: Option<&Tls>) -> Result<Self, Error> {
        let addresses = Address::list(urls, tls)?;
        let (mut connecting, mut delay) = (FuturesUnordered::new(), Duration::ZERO);
        for (index, address) in addresses.iter().enumerate() {
            connecting.push(async move {
                if !delay.is_zero() {
                    tokio::time::sleep(delay).await;
                }
                (index, address, address.connect().await)
            });
            delay = delay.saturating_add(HEAD_START);
        }
        let mut causes = Vec::new();
        while let Some((index, address, connected)) = connecting.next().await {
            match connected {
                Ok(channel) => return Ok(Self::beginning_with(&addresses, index, &channel)),
                Err(why) if addresses.len() == 1 => causes.push(describe(&why)),
                Err(why) => causes.push(format!("{}: {}", address.url, describe(&why))),
            }
        }
        Err(Error::NotConnected { message: causes.join("; ") })
    }

    fn beginning_with(addresses: &[Address], first: usize, open: &Channel) -> Self {
        let all = addresses.iter().enumerate().map(|(index, address)| {
            address.gateway(if index == first { open.clone() } else { address.connect_lazy() })
        });
        Self {
            all: all.collect(),
            current: AtomicUsize::new(first),
            exposed: first_exposed(addresses),
        }
    }

    pub(crate) const fn are_several(&self) -> bool {
        self.all.len() > 1
    }

    /// The position of the gateway in use.
    pub(crate) fn current(&self) -> usize {
        self.current.load(Ordering::Relaxed)
    }

    pub(crate) fn at(&self, position: usize) -> &Gateway {
        self.all.get(position).expect("the position is in the list")
    }

    /// Every position, beginning with the one in use.
    pub(crate) fn in_turn(&self) -> impl Iterator<Item = usize> + use<> {
        let current = self.current();
        (current..self.all.len()).chain(0..current)
    }

    pub(crate) fn move_to(&self, position: usize) {
        self.current.store(position, Ordering::Relaxed);
    }

    /// Moves on from a gateway, unless another call has done so already.
    pub(crate) fn leave(&self, failed: usize) {
        let next = failed.saturating_add(1).checked_rem(self.all.len()).unwrap_or(0);
        let _moved_or_not =
            self.current.compare_exchange(failed, next, Ordering::Relaxed, Ordering::Relaxed);
    }

    /// Leaves a gateway if another might not give this error. A rate limit is the tenant's, and not the gateway's fault.
    pub(crate) fn leave_after(&self, failed: usize, error: &Error) {
        if error.is_retryable() && error.code() != Some("RATE_LIMITED") {
            self.leave(failed);
        }
    }
}

struct Address {
    url: String,
    endpoint: Endpoint,
    connections: Connections,
}

impl Address {
    /// Without `tls`, an `https` URL trusts the system's certificate authorities.
    fn list(urls: &str, tls: Option<&Tls>) -> Result<Vec<Self>, Error> {
        let invalid = |why| Error::NotConnected { message: describe(&why) };
        let mut addresses = Vec::new();
        for url in urls.split(',').map(str::trim) {
            let mut endpoint = Endpoint::from_shared(url.to_owned())
                .map_err(invalid)?
                .http2_keep_alive_interval(PING_EVERY)
                .keep_alive_timeout(PING_MAX)
                .keep_alive_while_idle(true)
                .initial_stream_window_size(WINDOW_BYTES)
                .initial_connection_window_size(WINDOW_BYTES);
            // A single URL may be a load balancer's. With a list, the client chooses the gateway.
            if !urls.contains(',') {
                endpoint = endpoint.user_agent(MOVABLE).map_err(invalid)?;
            }
            let is_https = endpoint.uri().scheme_str() == Some("https");
            if let Some(tls) = tls.cloned().or_else(|| is_https.then(Tls::system_roots)) {
                let config = tls.into_config().timeout(HANDSHAKE_MAX);
                endpoint = endpoint.tls_config(config).map_err(invalid)?;
            }
            let connections =
                if is_unix_socket(url) { Connections::uncounted() } else { Connections::counted() };
            addresses.push(Self { url: url.to_owned(), endpoint, connections });
        }
        Ok(addresses)
    }

    fn gateway(&self, channel: Channel) -> Gateway {
        let (name, connections) =
            (format!("the gateway at {}", self.url), self.connections.clone());
        Gateway { name, channel, connections, known: Known::default() }
    }

    async fn connect(&self) -> Result<Channel, tonic::transport::Error> {
        if is_unix_socket(&self.url) {
            return self.endpoint.connect().await;
        }
        self.endpoint.connect_with_connector(self.connections.count(connector(CONNECT_MAX))).await
    }

    fn connect_lazy(&self) -> Channel {
        if is_unix_socket(&self.url) {
            return self.endpoint.connect_lazy();
        }
        self.endpoint.connect_with_connector_lazy(self.connections.count(connector(CONNECT_MAX)))
    }
}

fn first_exposed(addresses: &[Address]) -> Option<String> {
    addresses.iter().map(|it| &it.url).find(|url| is_exposed(url)).cloned()
}

/// Whether what is sent to a gateway's URL leaves this machine without TLS.
#[must_use]
pub fn is_exposed(url: &str) -> bool {
    let is_local = |host: &str| match host.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(address) => address.to_canonical().is_loopback() || address.is_unspecified(),
        Err(_) => host.eq_ignore_ascii_case("localhost"),
    };
    let is_safe = |uri: Uri| uri.scheme_str() == Some("https") || uri.host().is_some_and(is_local);
    !is_unix_socket(url) && !url.parse().is_ok_and(is_safe)
}

fn is_unix_socket(url: &str) -> bool {
    url.starts_with("unix:")
}

/// An error with all its causes.
fn describe(error: &tonic::transport::Error) -> String {
    let mut message = error.to_string();
    let mut source = std::error::Error::source(error);
    while let Some(why) = source {
        message = format!("{message}: {why}");
        source = why.source();
    }
    message
}
