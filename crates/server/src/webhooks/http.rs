//! The HTTP client for webhooks. A URL is a tenant's input, so neither a host name nor a redirect
//! may lead into a private network.
//!
//! The client has its own thread and runtime, so that slow look-ups and receivers delay no shard.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use products::endpoint::DeliveryFailure;
use reqwest::header::{CONTENT_TYPE, HeaderMap};
use reqwest::redirect::Policy;
use reqwest::{Client, Url};
use tokio::runtime::Runtime;

use super::failure::classify;
use super::resolver::{Resolver, is_known_private};
use super::retry_after;
use app::config::WebhookTransport;
use app::exit::Failure;
use app::outbound::cause;

/// Idle connections kept to one receiver, and for how long. There may be many receivers.
const IDLE_MAX: usize = 8;
const IDLE_FOR: Duration = Duration::from_secs(5);

/// Concurrent name look-ups.
const LOOK_UPS_MAX: usize = 16;

/// A receiver's response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Response {
    pub(super) status: u16,
    /// The `Retry-After` of an unsuccessful response in seconds, or 0.
    pub(super) pause_s: u32,
}

#[derive(Clone, Debug)]
pub(super) struct Http {
    client: Client,
    allows_private: bool,
    has_proxy: bool,
    worker: Arc<Worker>,
}

/// A runtime that may be dropped anywhere: what it does then ends by itself.
#[derive(Debug)]
struct Worker(Option<Runtime>);

impl Drop for Worker {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

impl Http {
    /// A client for public HTTPS receivers; with `allows_private`, for any receiver.
    ///
    /// # Errors
    /// When the machine has no CA certificates, or cannot start a thread.
    pub(super) fn new(allows_private: bool, transport: WebhookTransport) -> Result<Self, Failure> {
        if !allows_private && rustls_native_certs::load_native_certs().certs.is_empty() {
            let what = "callbacks: this machine has no CA certificates";
            return Err(Failure::config(what).with_hint("install `ca-certificates`"));
        }
        let has_proxy = transport.proxy.is_some();
        // With a proxy the client resolves only the proxy's own name, which is usually private.
        let resolver = Resolver { allows_private: allows_private || has_proxy };
        let builder = Client::builder()
            .redirect(Policy::none())
            .https_only(!allows_private)
            .dns_resolver(Arc::new(resolver))
            .timeout(transport.timeout)
            .pool_max_idle_per_host(IDLE_MAX)
            .pool_idle_timeout(IDLE_FOR)
            .user_agent(concat!("paycore/", env!("CARGO_PKG_VERSION")));
        let builder = match transport.proxy {
            Some(proxy) => builder.proxy(proxy),
            None => builder.no_proxy(),
        };
        let client = builder
            .build()
            .map_err(|why| Failure::config(format!("callbacks: {:#}", cause(why))))?;
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .max_blocking_threads(LOOK_UPS_MAX)
            .thread_name("callbacks")
            .enable_all()
            .build();
        let runtime = runtime.map_err(|why| Failure::io("a thread for callbacks", &why))?;
        Ok(Self { client, allows_private, has_proxy, worker: Arc::new(Worker(Some(runtime))) })
    }

    /// Does something on the thread that is there for it; nothing comes of it when that ends.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> Option<T> {
        self.worker.0.as_ref()?.spawn(work).await.ok()
    }

    /// Whether a proxy would be asked for a private host. Without a proxy the resolver sees to that.
    pub(super) async fn would_proxy_to_private(&self, url: &Url) -> bool {
        match url.domain().filter(|_| self.has_proxy && !self.allows_private) {
            Some(host) => is_known_private(host).await,
            None => false,
        }
    }

    /// Posts one event. The response's body is not read.
    pub(super) async fn post(
        &self,
        url: &Url,
        headers: HeaderMap,
        body: Vec<u8>,
    ) -> Result<Response, DeliveryFailure> {
        let request = self.client.post(url.clone()).headers(headers).body(body);
        let sent = request.header(CONTENT_TYPE, "application/cloudevents+json").send().await;
        let response = sent.map_err(|error| {
            let failure = classify(&error, self.has_proxy);
            let why = format!("{:#}", cause(error));
            tracing::debug!(host = url.host_str(), ?failure, why, "a webhook delivery failed");
            failure
        })?;
        let status = response.status();
        let pause_s = retry_after::pause_s(response.headers(), SystemTime::now());
        let pause_s = pause_s.filter(|_| !status.is_success()).unwrap_or(0);
        Ok(Response { status: status.as_u16(), pause_s })
    }
}
