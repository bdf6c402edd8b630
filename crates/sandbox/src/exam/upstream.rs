//! Calls from the proxy to a gateway. Each has a connection of its own, so a killed gateway leaves nothing stale behind.

use std::error::Error;
use std::time::Duration;

use anyhow::Result;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::client::conn::{http1, http2};
use hyper::{Request, Response};
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::net::TcpStream;
use tokio::task::spawn_local;
use wire::limits::{DEADLINE_MAX, MESSAGE_BYTES_MAX};

use super::answer::Answer;
use super::call::Call;
use crate::cluster::Listeners;

/// More than a gateway takes, so that it is the gateway that refuses a large request.
pub(super) const BODY_BYTES_MAX: usize = 2 * MESSAGE_BYTES_MAX;

/// A gateway answers by the call's deadline.
const ANSWER_MAX: Duration = DEADLINE_MAX.saturating_add(Duration::from_secs(5));

pub(super) type Body = UnsyncBoxBody<Bytes, Box<dyn Error + Send + Sync>>;

pub(super) fn whole(bytes: Bytes) -> Body {
    Full::new(bytes).map_err(Into::into).boxed_unsync()
}

pub(super) fn streamed(body: Incoming) -> Body {
    body.map_err(Into::into).boxed_unsync()
}

/// Sends a request, and returns when the response begins.
pub(super) async fn open(
    gateway: Listeners,
    is_grpc: bool,
    request: Request<Body>,
) -> Result<Response<Incoming>> {
    let socket = TcpStream::connect(if is_grpc { gateway.grpc } else { gateway.http }).await?;
    socket.set_nodelay(true)?;
    let socket = TokioIo::new(socket);
    if is_grpc {
        let (mut sender, connection) = http2::handshake(TokioExecutor::new(), socket).await?;
        spawn_local(connection);
        Ok(sender.send_request(request).await?)
    } else {
        let (mut sender, connection) = http1::handshake(socket).await?;
        spawn_local(connection);
        Ok(sender.send_request(request).await?)
    }
}

/// Sends a call, and reads its whole answer. `None` if the gateway gives none.
pub(super) async fn send(gateway: Listeners, call: &Call) -> Option<Answer> {
    let request = Request::from_parts(call.head.clone(), whole(call.body.clone()));
    let exchange = async {
        let (head, body) = open(gateway, call.form.is_grpc(), request).await.ok()?.into_parts();
        let body = Limited::new(body, BODY_BYTES_MAX).collect().await.ok()?;
        let trailers = body.trailers().cloned();
        Some(Answer { status: head.status, headers: head.headers, body: body.to_bytes(), trailers })
    };
    tokio::time::timeout(ANSWER_MAX, Box::pin(exchange)).await.ok()?
}
