//! A minimal gRPC client on the `h2` crate, which keeps the load generator's CPU cost low.
//!
//! A call is one HTTP/2 stream. Each message has a five-byte prefix: the compression flag and the
//! length. The server sends the status in the trailers, or in the headers if there is no message.

use std::future::Future;
use std::pin::Pin;
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use h2::client::{ResponseFuture, SendRequest};
use h2::{RecvStream, SendStream};
use http::header::{CONTENT_TYPE, HeaderValue, TE};
use http::{HeaderMap, Method, Request, Uri};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::task::JoinHandle;
use tonic::Status;

use super::coalescing::Coalescing;
use super::gate::GatewayAddress;

/// Generous for loopback or one data centre.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// The HTTP/2 flow-control window. One frame of outcomes is about half a megabyte.
const WINDOW_BYTES: u32 = 16 << 20;

/// A large HTTP/2 frame size, so that a megabyte of requests needs few frames.
const HTTP_FRAME_BYTES: u32 = 1 << 20;

const PREFIX_BYTES: usize = 5;

/// A sanity limit: four times the gateway's own.
const MESSAGE_BYTES_MAX: usize = 16 << 20;

#[derive(Debug, thiserror::Error)]
pub(super) enum CallError {
    #[error("{}", .0.message())]
    Status(Box<Status>),
    /// The connection broke, so the outcome is unknown.
    #[error("{0}")]
    Broken(#[from] h2::Error),
    /// The response violates the gRPC protocol, so the outcome is unknown.
    #[error("no gRPC answer: {0}")]
    Nonsense(&'static str),
    /// There is no connection, so the call was not sent.
    #[error("cannot connect: {0:#}")]
    NotConnected(anyhow::Error),
}

impl From<Status> for CallError {
    fn from(status: Status) -> Self {
        Self::Status(Box::new(status))
    }
}

/// One HTTP/2 connection. It closes when dropped.
#[derive(Debug)]
pub(super) struct Channel {
    requests: SendRequest<Bytes>,
    driver: JoinHandle<()>,
}

impl Drop for Channel {
    fn drop(&mut self) {
        self.driver.abort();
    }
}

/// The prebuilt request headers of a method.
#[derive(Clone, Debug)]
pub(super) struct MethodHead {
    head: Request<()>,
}

impl MethodHead {
    /// `path` is a method such as `/paycore.v1.Payments/Transfer`.
    pub(super) fn new(gate: &GatewayAddress, path: &str) -> anyhow::Result<Self> {
        let (scheme, address) = (gate.scheme(), gate.address());
        let uri = Uri::builder().scheme(scheme).authority(address).path_and_query(path).build()?;
        let mut head = Request::new(());
        *head.method_mut() = Method::POST;
        *head.uri_mut() = uri;
        head.headers_mut().clone_from(gate.shown());
        head.headers_mut().insert(TE, HeaderValue::from_static("trailers"));
        head.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
        Ok(Self { head })
    }
}

impl Channel {
    /// Connects to a gateway. Must be called within a `LocalSet`, because the connection's task
    /// stays on this thread.
    pub(super) async fn connect(gate: &GatewayAddress) -> anyhow::Result<Self> {
        // Boxed, because the TLS handshake's future is large and would inflate the future of every
        // caller.
        let connecting = Box::pin(async {
            let tcp = TcpStream::connect(gate.address()).await?;
            tcp.set_nodelay(true)?;
            match gate.tls() {
                None => Self::over(tcp).await,
                Some((tls, name)) => Self::over(tls.connect(name.clone(), tcp).await?).await,
            }
        });
        tokio::time::timeout(CONNECT_TIMEOUT, connecting).await?
    }

    async fn over<S>(stream: S) -> anyhow::Result<Self>
    where
        S: AsyncRead + AsyncWrite + Unpin + 'static,
    {
        let mut builder = h2::client::Builder::new();
        builder
            .initial_window_size(WINDOW_BYTES)
            .initial_connection_window_size(WINDOW_BYTES)
            .max_frame_size(HTTP_FRAME_BYTES)
            .enable_push(false);
        let (requests, connection) = builder.handshake::<_, Bytes>(Coalescing(stream)).await?;
        // The result is dropped, because every open call sees a connection error itself.
        let driver = tokio::task::spawn_local(async move { drop(connection.await) });
        Ok(Self { requests, driver })
    }

    pub(super) fn is_closed(&self) -> bool {
        self.driver.is_finished()
    }

    /// Makes a unary call. `message` must include its prefix.
    pub(super) fn unary(
        &self,
        method: &MethodHead,
        message: Bytes,
    ) -> impl Future<Output = Result<Bytes, CallError>> + use<> {
        let (requests, head) = (self.requests.clone(), method.head.clone());
        async move {
            let (response, mut send) = requests.ready().await?.send_request(head, false)?;
            send.send_data(message, true)?;
            let mut answers = Answers::new(response);
            let first = answers.next().await?.ok_or(CallError::Nonsense("no message"))?;
            if answers.next().await?.is_some() {
                return Err(CallError::Nonsense("two messages"));
            }
            Ok(first)
        }
    }

    pub(super) async fn stream(
        &self,
        method: &MethodHead,
    ) -> Result<(SendStream<Bytes>, Answers), CallError> {
        let requests = self.requests.clone().ready().await;
        let (response, send) = requests?.send_request(method.head.clone(), false)?;
        Ok((send, Answers::new(response)))
    }
}

/// Appends a message with its prefix. `write` appends the body.
pub(super) fn put_message(to: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) {
    let start = to.len();
    to.extend_from_slice(&[0; PREFIX_BYTES]);
    write(to);
    let length = to.len().saturating_sub(start).saturating_sub(PREFIX_BYTES);
    let length = u32::try_from(length).expect("a message is far below 4 GiB");
    let prefix = to.get_mut(start..).and_then(|message| message.first_chunk_mut::<PREFIX_BYTES>());
    let [_, bytes @ ..] = prefix.expect("the prefix was just written");
    *bytes = length.to_be_bytes();
}

/// Encodes a message with its prefix.
pub(super) fn encoded(message: &impl prost::Message) -> Bytes {
    let mut bytes = Vec::with_capacity(message.encoded_len().saturating_add(PREFIX_BYTES));
    put_message(&mut bytes, |to| message.encode(to).expect("a vector grows"));
    bytes.into()
}

#[derive(Debug)]
pub(super) struct Answers {
    state: State,
    buffer: BytesMut,
}

#[derive(Debug)]
enum State {
    Waiting(ResponseFuture),
    Open(RecvStream),
    Ended,
}

impl Answers {
    fn new(response: ResponseFuture) -> Self {
        Self { state: State::Waiting(response), buffer: BytesMut::new() }
    }

    /// The next message, or `None` once the call has ended with status OK. Cancel-safe.
    pub(super) async fn next(&mut self) -> Result<Option<Bytes>, CallError> {
        loop {
            if let Some(message) = self.take_message()? {
                return Ok(Some(message));
            }
            match &mut self.state {
                State::Waiting(response) => {
                    let response = Pin::new(response).await?;
                    // A trailers-only response has its status in the headers.
                    if let Some(end) = end_of(response.headers()) {
                        self.state = State::Ended;
                        return end.map(|()| None);
                    }
                    self.state = State::Open(response.into_body());
                }
                State::Open(body) => match body.data().await {
                    Some(chunk) => {
                        let chunk = chunk?;
                        body.flow_control().release_capacity(chunk.len())?;
                        self.buffer.extend_from_slice(&chunk);
                    }
                    None => {
                        let trailers = body.trailers().await?;
                        self.state = State::Ended;
                        let end = trailers.as_ref().and_then(end_of);
                        end.ok_or(CallError::Nonsense("no status at the end"))??;
                        return Ok(None);
                    }
                },
                State::Ended => return Ok(None),
            }
        }
    }

    /// Takes the next complete message from the buffer.
    fn take_message(&mut self) -> Result<Option<Bytes>, CallError> {
        let Some([compressed, length @ ..]) = self.buffer.first_chunk::<PREFIX_BYTES>() else {
            return Ok(None);
        };
        if *compressed != 0 {
            return Err(CallError::Nonsense("unexpected compression"));
        }
        let length = usize::try_from(u32::from_be_bytes(*length)).unwrap_or(usize::MAX);
        if length > MESSAGE_BYTES_MAX {
            return Err(CallError::Nonsense("the message is too long"));
        }
        let whole = length.saturating_add(PREFIX_BYTES);
        if self.buffer.len() < whole {
            self.buffer.reserve(whole.saturating_sub(self.buffer.len()));
            return Ok(None);
        }
        let mut message = self.buffer.split_to(whole).freeze();
        message.advance(PREFIX_BYTES);
        Ok(Some(message))
    }
}

/// The call's status, if these headers have one. OK is by far the most frequent, so it has a fast
/// path.
fn end_of(headers: &HeaderMap) -> Option<Result<(), CallError>> {
    if headers.get("grpc-status")?.as_bytes() == b"0" {
        return Some(Ok(()));
    }
    Status::from_header_map(headers).map(|status| Err(status.into()))
}
