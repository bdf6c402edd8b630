//! A mock risk engine on loopback, which allows every payment after [`THINKS`].
//!
//! It has a thread of its own, so that a busy generator does not delay its answers.

use std::io::Write;
use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context, ensure};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;

use super::gate::{certificates, private_key};
use super::http::{HEADERS_MAX, content_length};
use super::lane::RECONNECT_AFTER;

const THINKS: Duration = Duration::from_millis(20);

/// Room for the largest batch of payments.
const REQUEST_BYTES_MAX: usize = 8 << 20;

/// A running engine. It stops when it is dropped.
#[derive(Debug)]
pub(super) struct RiskEngine {
    counters: Arc<Counters>,
    _running: oneshot::Receiver<()>,
}

#[derive(Debug, Default)]
struct Counters {
    requests: AtomicU64,
    payments: AtomicU64,
}

/// What the engine was asked since it started.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct Judged {
    requests: u64,
    payments: u64,
}

#[derive(Deserialize)]
struct Question {
    payments: Vec<IgnoredAny>,
}

pub(super) fn listen() -> std::io::Result<std::net::TcpListener> {
    let listener = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    listener.set_nonblocking(true)?;
    Ok(listener)
}

impl RiskEngine {
    /// Serves HTTPS with this certificate.
    pub(super) fn start(
        listener: std::net::TcpListener,
        cert: &Path,
        key: &Path,
    ) -> anyhow::Result<Self> {
        let config = ServerConfig::builder_with_provider(app::outbound::tls_provider())
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_single_cert(certificates(cert)?, private_key(key)?)?;
        let (tls, counters) = (TlsAcceptor::from(Arc::new(config)), Arc::<Counters>::default());
        let (mut owner, running) = oneshot::channel();
        let engine = Self { counters: Arc::clone(&counters), _running: running };
        // If the thread fails, the gateway holds every payment, and the run says so.
        std::thread::Builder::new().name("risk".to_owned()).spawn(move || {
            app::block_on(async {
                tokio::select! {
                    served = serve(listener, tls, counters) => Ok(served?),
                    () = owner.closed() => Ok(()),
                }
            })
        })?;
        Ok(engine)
    }

    pub(super) fn judged(&self) -> Judged {
        let Counters { requests, payments } = &*self.counters;
        let [requests, payments] = [requests, payments].map(|it| it.load(Ordering::Relaxed));
        Judged { requests, payments }
    }
}

/// The gateway bounds the number of connections.
async fn serve(
    listener: std::net::TcpListener,
    tls: TlsAcceptor,
    counters: Arc<Counters>,
) -> anyhow::Result<()> {
    let listener = TcpListener::from_std(listener)?;
    loop {
        match listener.accept().await {
            Ok((tcp, _)) => drop(tokio::spawn(answer(tcp, tls.clone(), Arc::clone(&counters)))),
            Err(_) => tokio::time::sleep(RECONNECT_AFTER).await,
        }
    }
}

/// Answers one connection's requests until it ends.
async fn answer(tcp: TcpStream, tls: TlsAcceptor, counters: Arc<Counters>) -> anyhow::Result<()> {
    tcp.set_nodelay(true)?;
    let (mut stream, mut bytes) = (tls.accept(tcp).await?, Vec::with_capacity(4_096));
    while stream.read_buf(&mut bytes).await? > 0 {
        ensure!(bytes.len() <= REQUEST_BYTES_MAX, "the request is too long");
        let Some(payments) = payments(&bytes)? else { continue };
        counters.requests.fetch_add(1, Ordering::Relaxed);
        counters.payments.fetch_add(u64::try_from(payments)?, Ordering::Relaxed);
        tokio::time::sleep(THINKS).await;
        let body = format!(r#"{{"verdicts":[{}]}}"#, vec![r#""allow""#; payments].join(","));
        bytes.clear();
        write!(
            bytes,
            "HTTP/1.1 200 OK\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        )?;
        stream.write_all(&bytes).await?;
        stream.flush().await?;
        bytes.clear();
    }
    Ok(())
}

/// The number of payments in a request. `None` if it is incomplete.
fn payments(bytes: &[u8]) -> anyhow::Result<Option<usize>> {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut request = httparse::Request::new(&mut headers);
    let httparse::Status::Complete(head) = request.parse(bytes)? else { return Ok(None) };
    let body = bytes.get(head..).context("a body")?;
    if body.len() < content_length(request.headers)? {
        return Ok(None);
    }
    Ok(Some(serde_json::from_slice::<Question>(body)?.payments.len()))
}
