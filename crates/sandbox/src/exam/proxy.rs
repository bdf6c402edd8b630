//! The addresses that the program takes for gateways: one for gRPC and one for HTTP, in front of each real gateway.
//!
//! Calls about an order go through [`disturb`], and so does each frame of a session. All others pass untouched.

use std::cell::{Cell, RefCell};
use std::net::{Ipv4Addr, SocketAddr};
use std::rc::Rc;

use anyhow::{Context, Result};
use futures::channel::mpsc;
use futures::{SinkExt, Stream, StreamExt, TryStreamExt, stream};
use http_body_util::{BodyExt, Limited, StreamBody};
use hyper::body::{Bytes, Frame, Incoming};
use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::http::request::Parts;
use hyper::server::conn::{http1, http2};
use hyper::service::service_fn;
use hyper::{HeaderMap, Request, Response};
use hyper_util::rt::TokioIo;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::{Notify, Semaphore, watch};
use tokio::task::spawn_local;
use tonic::Status;

use super::answer::Answer;
use super::call::{Call, PREFIX_BYTES, SESSION_PATH};
use super::disturb::{GATEWAY_DOWN, Origin, disturb};
use super::round::Round;
use super::upstream::{self, BODY_BYTES_MAX, Body, streamed, whole};
use crate::cluster::{Cluster, Listeners};
use crate::wait::{POLL, until};

/// Three orders need far fewer connections to one address, frames of one session, or calls. More of them wait.
const AT_ONCE_MAX: usize = 64;

pub(super) struct Proxy {
    pub(super) cluster: Rc<Cluster>,
    pub(super) round: RefCell<Option<Rc<Round>>>,
    /// How often the program has been started.
    pub(super) starts: Cell<u32>,
    calls: Semaphore,
    /// Each open connection holds a receiver.
    connections: watch::Sender<()>,
    /// Each port that listens holds a receiver, and closes at a change.
    listening: watch::Sender<()>,
}

impl Proxy {
    pub(super) fn new(cluster: Rc<Cluster>) -> Rc<Self> {
        let calls = Semaphore::new(AT_ONCE_MAX);
        Rc::new(Self {
            cluster,
            round: RefCell::default(),
            starts: Cell::default(),
            calls,
            connections: watch::Sender::new(()),
            listening: watch::Sender::new(()),
        })
    }

    /// Serves one API of every gateway until the exam ends, and returns the URLs, separated by commas.
    pub(super) async fn listen(self: &Rc<Self>, is_grpc: bool) -> Result<String> {
        let mut urls = Vec::new();
        for gateway in &self.cluster.gateways {
            // While nothing listens, this socket keeps the port from other processes.
            let claim = TcpSocket::new_v4()?;
            claim.bind((Ipv4Addr::LOCALHOST, 0).into())?;
            claim.set_reuseaddr(true)?;
            let address = claim.local_addr()?;
            urls.push(format!("http://{address}"));
            let listener = TcpListener::bind(address).await?;
            let serving = Rc::clone(self).serve_port(listener, address, *gateway, is_grpc);
            spawn_local(async move {
                Box::pin(serving).await;
                drop(claim);
            });
        }
        Ok(urls.join(","))
    }

    /// Cuts every connection, and closes every port for [`GATEWAY_DOWN`].
    pub(super) fn refuse_connections(&self) {
        self.listening.send_replace(());
    }

    pub(super) async fn until_listening(&self) -> Result<()> {
        let ports = self.cluster.gateways.len().saturating_mul(2);
        let listens = async || Ok((self.listening.receiver_count() == ports).then_some(()));
        until("the exam's ports", listens).await
    }

    pub(super) async fn until_unconnected(&self) {
        self.connections.closed().await;
    }

    async fn serve_port(
        self: Rc<Self>,
        mut listener: TcpListener,
        address: SocketAddr,
        gateway: Listeners,
        is_grpc: bool,
    ) {
        loop {
            let mut listening = self.listening.subscribe();
            tokio::select! {
                biased;
                _ = listening.changed() => {}
                () = Rc::clone(&self).accept(listener, gateway, is_grpc) => {}
            }
            drop(listening);
            tokio::time::sleep(GATEWAY_DOWN).await;
            // The end of the scenario reports a port that stays closed.
            let Ok(again) = TcpListener::bind(address).await else { return };
            listener = again;
        }
    }

    async fn accept(self: Rc<Self>, listener: TcpListener, gateway: Listeners, is_grpc: bool) {
        let sockets = stream::repeat(()).then(|()| listener.accept());
        let serve = |accepted: std::io::Result<(TcpStream, _)>| {
            let proxy = Rc::clone(&self);
            async move {
                let Ok((socket, _)) = accepted else { return tokio::time::sleep(POLL).await };
                if let Some(round) = &*proxy.round.borrow() {
                    round.has_connected.set(true);
                }
                if proxy.cluster.is_running(gateway) {
                    let _open = proxy.connections.subscribe();
                    let origin = Origin { gateway, start: proxy.starts.get() };
                    let connection = Connection { proxy, origin, is_grpc, cut: Notify::new() };
                    Box::pin(Rc::new(connection).serve(socket)).await;
                }
            }
        };
        // Idle connections of a pool count too.
        sockets.for_each_concurrent(AT_ONCE_MAX * 4, serve).await;
    }
}

/// Runs hyper's tasks on the exam's one thread.
#[derive(Clone, Copy)]
struct ThisThread;

impl<F: Future + 'static> hyper::rt::Executor<F> for ThisThread {
    fn execute(&self, future: F) {
        spawn_local(future);
    }
}

struct Connection {
    proxy: Rc<Proxy>,
    origin: Origin,
    is_grpc: bool,
    cut: Notify,
}

impl Connection {
    async fn serve(self: Rc<Self>, socket: TcpStream) {
        drop(socket.set_nodelay(true));
        let socket = TokioIo::new(socket);
        let connection = Rc::clone(&self);
        let service = service_fn(move |request| {
            let connection = Rc::clone(&connection);
            Box::pin(async move {
                connection.respond(request).await.inspect_err(|_| connection.cut.notify_one())
            })
        });
        let served = async {
            if self.is_grpc {
                http2::Builder::new(ThisThread).serve_connection(socket, service).await
            } else {
                http1::Builder::new().serve_connection(socket, service).await
            }
        };
        tokio::select! {
            biased;
            () = self.cut.notified() => {}
            _ = served => {}
        }
    }

    /// An error cuts the connection.
    async fn respond(self: &Rc<Self>, request: Request<Incoming>) -> Result<Response<Body>> {
        let (head, body) = request.into_parts();
        if self.is_grpc && head.uri.path() == SESSION_PATH {
            return self.open_session(head, body).await;
        }
        // Reflection streams its requests.
        if self.is_grpc && !head.uri.path().starts_with("/paycore.") {
            return self.pass(Request::from_parts(head, streamed(body))).await;
        }
        let body = Limited::new(body, BODY_BYTES_MAX).collect().await;
        let call =
            Call::new(head, body.map_err(anyhow::Error::from_boxed)?.to_bytes(), self.is_grpc);
        if self.round_of(&call).is_none() {
            return self.pass(Request::from_parts(call.head, whole(call.body))).await;
        }
        self.answer(call).await.map(response).context("cut")
    }

    async fn pass(&self, request: Request<Body>) -> Result<Response<Body>> {
        Ok(upstream::open(self.origin.gateway, self.is_grpc, request).await?.map(streamed))
    }

    fn round_of(&self, call: &Call) -> Option<Rc<Round>> {
        self.proxy.round.borrow().clone().filter(|round| !round.requests_of(call).is_empty())
    }

    async fn answer(&self, call: Call) -> Option<Answer> {
        let (proxy, origin) = (Rc::clone(&self.proxy), self.origin);
        let Some(round) = self.round_of(&call) else {
            return upstream::send(origin.gateway, &call).await;
        };
        // A task of its own records the outcome even if the program hangs up.
        proxy.calls.acquire().await.ok()?.forget();
        let recorded = spawn_local(async move {
            let answer = Box::pin(disturb(&proxy, round, origin, call)).await;
            proxy.calls.add_permits(1);
            answer
        });
        recorded.await.ok()?
    }

    async fn open_session(self: &Rc<Self>, head: Parts, body: Incoming) -> Result<Response<Body>> {
        // A session without frames shows whether the gateway accepts the credentials.
        let empty = Call::new(head, Bytes::new(), true);
        let opened = upstream::send(self.origin.gateway, &empty).await.context("no gateway")?;
        if let Some(status) = opened.grpc_error() {
            return Ok(response(Answer::of_status(status)));
        }
        let (sender, frames) = mpsc::channel(AT_ONCE_MAX);
        spawn_local(Rc::clone(self).run_session(empty.head, body, sender));
        let mut response = Response::new(StreamBody::new(frames.map(Ok)).boxed_unsync());
        response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
        Ok(response)
    }

    /// Answers frames in any order, as a gateway does, and ends the stream at the first error.
    async fn run_session(
        self: Rc<Self>,
        head: Parts,
        body: Incoming,
        mut sender: mpsc::Sender<Frame<Bytes>>,
    ) {
        let answer = |message| {
            let (call, mut sender) = (Call::new(head.clone(), message, true), sender.clone());
            let connection = &self;
            async move {
                let Some(answer) = connection.answer(call).await else {
                    connection.cut.notify_one();
                    return Err(Status::unavailable("the connection was cut"));
                };
                if let Some(status) = answer.grpc_error() {
                    return Err(status);
                }
                sender.send(Frame::data(answer.body)).await.map_err(|_| Status::cancelled(""))
            }
        };
        let ended = messages(body).try_for_each_concurrent(AT_ONCE_MAX, answer).await;
        let mut trailers = HeaderMap::new();
        if ended.err().unwrap_or_else(|| Status::ok("")).add_header(&mut trailers).is_ok() {
            drop(sender.send(Frame::trailers(trailers)).await);
        }
    }
}

/// Splits a gRPC stream into its messages, each with its prefix.
fn messages(body: Incoming) -> impl Stream<Item = Result<Bytes, Status>> {
    let state = (body.into_data_stream(), Vec::<u8>::new());
    stream::try_unfold(state, |(mut chunks, mut buffer)| async move {
        loop {
            if let Some(&[_, length @ ..]) = buffer.first_chunk::<PREFIX_BYTES>() {
                let length = usize::try_from(u32::from_be_bytes(length)).unwrap_or(usize::MAX);
                let end = length.saturating_add(PREFIX_BYTES);
                if end > BODY_BYTES_MAX {
                    return Err(Status::out_of_range("the frame is too large"));
                }
                if buffer.len() >= end {
                    let rest = buffer.split_off(end);
                    return Ok(Some((Bytes::from(buffer), (chunks, rest))));
                }
            }
            let Some(chunk) = chunks.next().await else { return Ok(None) };
            buffer.extend_from_slice(&chunk.map_err(|why| Status::cancelled(why.to_string()))?);
        }
    })
}

fn response(answer: Answer) -> Response<Body> {
    let Answer { status, headers, body, trailers } = answer;
    let mut response = Response::new(match trailers {
        Some(trailers) => {
            let frames = [Frame::data(body), Frame::trailers(trailers)];
            StreamBody::new(stream::iter(frames).map(Ok)).boxed_unsync()
        }
        None => whole(body),
    });
    (*response.status_mut(), *response.headers_mut()) = (status, headers);
    response
}
