//! The way to endpoints. An address is whatever a merchant has written, so nobody inside is reached through it: neither by an address of a
//! private network, nor by a name that stands for one, nor by a receiver that sends us on.
//!
//! It has a thread and a runtime of its own: however long names are looked up and receivers take, no ledger waits for them.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use gateway::is_private;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::header::{CONTENT_TYPE, RETRY_AFTER};
use reqwest::redirect::Policy;
use reqwest::{Client, ClientBuilder};
use tokio::runtime::Runtime;

use app::exit::Failure;

/// How long a receiver may take to answer, as WeChat Pay's callbacks have it.
const ANSWER_MAX: Duration = Duration::from_secs(5);

/// Connections to one receiver that are kept for what comes next, and for how long: there may be many receivers.
const IDLE_MAX: usize = 8;
const IDLE_FOR: Duration = Duration::from_secs(5);

/// Names that are looked up at once.
const LOOK_UPS_MAX: usize = 16;

/// What a receiver has answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Answer {
    /// The HTTP status; 0 for nothing.
    pub(super) status: u16,
    /// How long he wants to be left alone, in seconds.
    pub(super) pause_s: u32,
}

impl Answer {
    /// Nothing.
    pub(super) const NONE: Self = Self { status: 0, pause_s: 0 };
}

/// The way to endpoints.
#[derive(Clone, Debug)]
pub(super) struct Http {
    client: Client,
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
    /// A way to public receivers, and, if `with_private`, to those in private networks and without TLS.
    ///
    /// # Errors
    /// When this machine trusts nobody who vouches for servers, or has no thread left.
    pub(super) fn new(with_private: bool) -> Result<Self, Failure> {
        let trusted = rustls_native_certs::load_native_certs().certs.len();
        if trusted == 0 && !with_private {
            let what = "callbacks: this machine has no certificates of authorities";
            return Err(Failure::config(what).with_hint("install `ca-certificates`"));
        }
        let client = client(with_private).build();
        let client = client.map_err(|why| Failure::config(format!("callbacks: {why}")))?;
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .max_blocking_threads(LOOK_UPS_MAX)
            .thread_name("callbacks")
            .enable_all()
            .build();
        let runtime = runtime.map_err(|why| Failure::io("a thread for callbacks", &why))?;
        Ok(Self { client, worker: Arc::new(Worker(Some(runtime))) })
    }

    /// Does something on the thread that is there for it; nothing comes of it when that ends.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> Option<T> {
        self.worker.0.as_ref()?.spawn(work).await.ok()
    }

    /// Sends a message with its name, time and signature.
    pub(super) async fn post(
        &self,
        url: &str,
        (id, time, signature): (String, u64, String),
        message: Vec<u8>,
    ) -> Answer {
        let request = self
            .client
            .post(url)
            .header(CONTENT_TYPE, "application/cloudevents+json")
            .header("webhook-id", id)
            .header("webhook-timestamp", time)
            .header("webhook-signature", signature)
            .body(message);
        match request.send().await {
            Ok(answer) => {
                let said = answer.headers().get(RETRY_AFTER).and_then(|said| said.to_str().ok());
                let pause_s = said.and_then(|said| said.trim().parse().ok()).unwrap_or(0);
                Answer { status: answer.status().as_u16(), pause_s }
            }
            Err(why) => {
                // The address may have a secret in it.
                let why = why.without_url();
                tracing::debug!(%why, "an endpoint has not answered");
                Answer::NONE
            }
        }
    }
}

fn client(with_private: bool) -> ClientBuilder {
    let builder = Client::builder()
        .redirect(Policy::none())
        .no_proxy()
        .timeout(ANSWER_MAX)
        .pool_max_idle_per_host(IDLE_MAX)
        .pool_idle_timeout(IDLE_FOR)
        .user_agent(concat!("paycore/", env!("CARGO_PKG_VERSION")));
    if with_private {
        return builder;
    }
    builder.https_only(true).dns_resolver(Arc::new(Public))
}

/// Looks names up, and knows public machines only.
#[derive(Debug)]
struct Public;

impl Resolve for Public {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move {
            let found = tokio::net::lookup_host((name.as_str(), 0)).await?;
            let public: Vec<SocketAddr> = found.filter(|found| !is_private(found.ip())).collect();
            if public.is_empty() {
                return Err(format!("{} is in no public network", name.as_str()).into());
            }
            Ok(Box::new(public.into_iter()) as Addrs)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};
    use std::net::TcpListener;

    use super::*;

    /// Somebody on this machine who sends everybody on to himself.
    fn lure() -> u16 {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        std::thread::spawn(move || {
            for mut stream in listener.incoming().map_while(Result::ok) {
                let _ = stream.read(&mut [0; 4_096]);
                let location = format!("http://127.0.0.1:{port}/inside");
                let head =
                    format!("HTTP/1.1 307 Go\r\nLocation: {location}\r\nContent-Length: 0\r\n\r\n");
                let _ = stream.write_all(head.as_bytes());
            }
        });
        port
    }

    #[tokio::test]
    async fn nobody_inside_is_reached_by_name_or_by_a_redirect() {
        let port = lure();
        let ask = async |client: ClientBuilder, url: String| {
            client.build().unwrap().post(url).send().await
        };
        let private = ask(client(true), format!("http://localhost:{port}/")).await;
        assert_eq!(private.unwrap().status(), 307, "nobody is followed");
        let plain = client(false).https_only(false);
        let refused = ask(plain, format!("http://localhost:{port}/")).await.unwrap_err();
        assert!(format!("{refused:?}").contains("in no public network"), "{refused:?}");
        let refused = ask(client(false), format!("http://example.org:{port}/")).await;
        assert!(refused.unwrap_err().is_builder(), "not without TLS");
    }
}
