//! A loopback HTTP server that records the cluster's outgoing calls, and can lose them.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use anyhow::{Result, ensure};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{HeaderMap, Request, Response, header};
use hyper_util::rt::TokioIo;
use tokio::net::TcpListener;

/// Far more than a webhook or a bank request has.
const BODY_BYTES_MAX: usize = 64 << 10;

/// A run makes a few hundred calls.
const CALLS_MAX: usize = 10_000;

/// What a tap loses. Either way it closes the connection without a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Loss {
    Requests,
    Responses,
}

/// A recorded request.
#[derive(Clone, Debug)]
pub(crate) struct Call {
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
}

impl Call {
    pub(crate) fn header(&self, name: &str) -> &str {
        self.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
    }
}

#[derive(Default)]
struct State {
    loss: Option<Loss>,
    calls: Vec<Call>,
}

pub(crate) struct Tap {
    pub(crate) address: SocketAddr,
    /// Where requests are forwarded. Without it, the tap acknowledges them itself.
    upstream: Option<SocketAddr>,
    http: reqwest::Client,
    state: Mutex<State>,
}

impl Tap {
    /// Serves until the runtime ends.
    pub(crate) async fn start(
        upstream: Option<SocketAddr>,
        http: reqwest::Client,
    ) -> Result<Arc<Self>> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let tap = Arc::new(Self {
            address: listener.local_addr()?,
            upstream,
            http,
            state: Mutex::default(),
        });
        tokio::spawn(Arc::clone(&tap).accept(listener));
        Ok(tap)
    }

    pub(crate) fn lose(&self, loss: Loss) {
        self.state().loss = Some(loss);
    }

    pub(crate) fn heal(&self) {
        self.state().loss = None;
    }

    /// The matching calls so far, including lost ones.
    pub(crate) fn calls(&self, is_wanted: impl Fn(&Call) -> bool) -> Vec<Call> {
        self.state().calls.iter().filter(|call| is_wanted(call)).cloned().collect()
    }

    pub(crate) fn clear(&self) {
        self.state().calls.clear();
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn accept(self: Arc<Self>, listener: TcpListener) {
        while let Ok((socket, _)) = listener.accept().await {
            let tap = Arc::clone(&self);
            let service = service_fn(move |request| Arc::clone(&tap).answer(request));
            tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(socket), service));
        }
    }

    async fn answer(self: Arc<Self>, request: Request<Incoming>) -> Result<Response<Full<Bytes>>> {
        let (mut head, body) = request.into_parts();
        let body = Limited::new(body, BODY_BYTES_MAX).collect().await;
        let body = body.map_err(anyhow::Error::from_boxed)?.to_bytes();
        head.headers.remove(header::HOST);
        head.headers.remove(header::CONTENT_LENGTH);
        let call = Call { headers: head.headers, body };

        let loss = self.state().loss;
        let mut response = Response::default();
        if let Some(upstream) = self.upstream.filter(|_| loss != Some(Loss::Requests)) {
            let request = self.http.request(head.method, format!("http://{upstream}{}", head.uri));
            let reply =
                request.headers(call.headers.clone()).body(call.body.clone()).send().await?;
            *response.status_mut() = reply.status();
            *response.headers_mut() = reply.headers().clone();
            *response.body_mut() = Full::new(reply.bytes().await?);
        }
        let mut state = self.state();
        ensure!(state.calls.len() < CALLS_MAX, "the tap is full");
        state.calls.push(call);
        ensure!(loss.is_none(), "lost on purpose");
        Ok(response)
    }
}
