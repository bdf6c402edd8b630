//! Calls the gateway's own gRPC services, without a socket.
//!
//! This is how a derived HTTP route runs. The method authenticates the call and checks its scope, as it does for any caller.

use bytes::{BufMut, Bytes, BytesMut};
use futures::future::ready;
use gateway::Outer;
use http_body_util::{BodyExt, Full};
use tonic::body::Body;
use tonic::codegen::Service;
use tonic::codegen::http::{HeaderMap, Request, Response};
use tonic::{Code, Status};

use crate::dispatch::Services;

/// The compression flag and the length that precede a gRPC message.
const PREFIX_BYTES: usize = 5;

impl Services {
    /// Calls a unary method, and returns its encoded response.
    pub(crate) async fn call_in_process(
        mut self,
        outer: Outer,
        request: Request<&[u8]>,
    ) -> Result<Bytes, Status> {
        let request = request.map(|message| Body::new(Full::new(frame(message))));
        let Ok(response) = outer.scope(async { self.call(request).await }).await;
        message_of(response).await
    }
}

/// The encoded message of a unary method's response.
pub(crate) async fn message_of(mut response: Response<Body>) -> Result<Bytes, Status> {
    // Unlike the headers, the status itself lists every invalid field.
    let refusal = response.extensions_mut().remove::<Status>();
    check(refusal.or_else(|| Status::from_header_map(response.headers())))?;
    let body = response.into_body().collect().await?;
    check(body.trailers().and_then(Status::from_header_map))?;
    unframe(&body.to_bytes()).ok_or_else(|| Status::internal("the method returned no message"))
}

/// The message in a body that is one uncompressed frame.
pub(crate) fn unframe(body: &Bytes) -> Option<Bytes> {
    let ([0, length @ ..], message) = body.split_first_chunk::<PREFIX_BYTES>()? else {
        return None;
    };
    (u32::try_from(message.len()) == Ok(u32::from_be_bytes(*length)))
        .then(|| body.slice_ref(message))
}

fn check(status: Option<Status>) -> Result<(), Status> {
    status.filter(|status| status.code() != Code::Ok).map_or(Ok(()), Err)
}

pub(crate) fn frame(message: &[u8]) -> Bytes {
    let mut frame = BytesMut::with_capacity(message.len().saturating_add(PREFIX_BYTES));
    frame.put_u8(0);
    frame.put_u32(u32::try_from(message.len()).unwrap_or(u32::MAX));
    frame.put_slice(message);
    frame.freeze()
}

/// A successful response with one framed message.
pub(crate) fn unary_response(headers: HeaderMap, message: Bytes) -> Result<Response<Body>, Status> {
    let mut trailers = HeaderMap::new();
    Status::ok("").add_header(&mut trailers)?;
    let mut response =
        Response::new(Body::new(Full::new(message).with_trailers(ready(Some(Ok(trailers))))));
    *response.headers_mut() = headers;
    Ok(response)
}
