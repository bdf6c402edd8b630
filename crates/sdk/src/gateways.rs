//! The gateways of one cluster, and the one in use.
//!
//! A client stays with one gateway until an attempt fails there, and then moves to the next. Gateways are stateless, so a retry
//! may go to any of them.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tonic::transport::{Channel, Endpoint};

use crate::error::Error;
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

#[derive(Debug)]
pub(crate) struct Gateways {
    /// Never empty.
    channels: Vec<Channel>,
    current: AtomicUsize,
}

impl Gateways {
    pub(crate) fn over(channel: Channel) -> Self {
        Self { channels: vec![channel], current: AtomicUsize::new(0) }
    }

    /// Connects to each of the comma-separated URLs when it is first used.
    pub(crate) fn lazy(urls: &str, tls: Option<&Tls>) -> Result<Self, Error> {
        let channels = Address::list(urls, tls)?.iter().map(Address::connect_lazy).collect();
        Ok(Self { channels, current: AtomicUsize::new(0) })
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
        let channels = addresses.iter().enumerate().map(|(index, address)| {
            if index == first { open.clone() } else { address.connect_lazy() }
        });
        Self { channels: channels.collect(), current: AtomicUsize::new(first) }
    }

    pub(crate) const fn are_several(&self) -> bool {
        self.channels.len() > 1
    }

    /// The position of the gateway in use.
    pub(crate) fn current(&self) -> usize {
        self.current.load(Ordering::Relaxed)
    }

    pub(crate) fn channel(&self) -> Channel {
        self.channels.get(self.current()).expect("the position is in the list").clone()
    }

    /// Moves on from a gateway, unless another call has done so already.
    pub(crate) fn leave(&self, failed: usize) {
        let next = failed.saturating_add(1).checked_rem(self.channels.len()).unwrap_or(0);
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
            let is_https = endpoint.uri().scheme_str() == Some("https");
            if let Some(tls) = tls.cloned().or_else(|| is_https.then(Tls::system_roots)) {
                let config = tls.into_config().timeout(HANDSHAKE_MAX);
                endpoint = endpoint.tls_config(config).map_err(invalid)?;
            }
            addresses.push(Self { url: url.to_owned(), endpoint });
        }
        Ok(addresses)
    }

    fn is_unix_socket(&self) -> bool {
        self.url.starts_with("unix:")
    }

    async fn connect(&self) -> Result<Channel, tonic::transport::Error> {
        if self.is_unix_socket() {
            return self.endpoint.connect().await;
        }
        self.endpoint.connect_with_connector(runtime::dns::connector(CONNECT_MAX)).await
    }

    fn connect_lazy(&self) -> Channel {
        if self.is_unix_socket() {
            return self.endpoint.connect_lazy();
        }
        self.endpoint.connect_with_connector_lazy(runtime::dns::connector(CONNECT_MAX))
    }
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
