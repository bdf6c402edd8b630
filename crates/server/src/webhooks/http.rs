//! The HTTP client for webhooks. [`app::receivers`] keeps it out of private networks.
//!
//! The client has its own thread and runtime, so that slow look-ups and receivers delay no shard.

use std::sync::Arc;
use std::time::SystemTime;

use products::endpoint::DeliveryFailure;
use reqwest::header::{CONTENT_TYPE, HeaderMap};
use reqwest::{Client, Url};
use tokio::runtime::Runtime;

use super::failure::classify;
use super::retry_after;
use app::config::WebhookTransport;
use app::exit::Failure;
use app::outbound::cause;

/// Concurrent name look-ups.
const LOOK_UPS_MAX: usize = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Response {
    pub(super) status: u16,
    /// The `Retry-After` of an unsuccessful response in seconds, or 0.
    pub(super) pause_s: u32,
}

#[derive(Clone, Debug)]
pub(super) struct Http {
    client: Client,
    pub(super) transport: Arc<WebhookTransport>,
    worker: Arc<Worker>,
}

/// A runtime that shuts down in the background, so it can be dropped in async code.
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
    /// # Errors
    /// When the machine has no CA certificates, or cannot start a thread.
    pub(super) fn new(transport: WebhookTransport) -> Result<Self, Failure> {
        if !transport.allows_private && rustls_native_certs::load_native_certs().certs.is_empty() {
            let what = "callbacks: this machine has no CA certificates";
            return Err(Failure::config(what).with_hint("install `ca-certificates`"));
        }
        let client = transport
            .client()
            .build()
            .map_err(|why| Failure::config(format!("callbacks: {:#}", cause(why))))?;
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .max_blocking_threads(LOOK_UPS_MAX)
            .thread_name("callbacks")
            .enable_all()
            .build();
        let runtime = runtime.map_err(|why| Failure::io("a thread for callbacks", &why))?;
        Ok(Self { client, transport: Arc::new(transport), worker: Arc::new(Worker(Some(runtime))) })
    }

    /// Runs a future on the client's thread. `None` if that has stopped.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> Option<T> {
        self.worker.0.as_ref()?.spawn(work).await.ok()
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
            let failure = classify(&error, self.transport.proxy.is_some());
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
