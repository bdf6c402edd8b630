//! Calls the gateway's own gRPC services, without a socket.
//!
//! This is how a derived HTTP route runs. The method authenticates the call and checks its scope, as it does for any caller.

use bytes::{BufMut, Bytes, BytesMut};
use gateway::Outer;
use http_body_util::{BodyExt, Full};
use prost::Message;
use tonic::body::Body;
use tonic::codegen::Service;
use tonic::codegen::http::Request;
use tonic::{Code, Status};

use crate::dispatch::Services;

/// The compression flag and the length that precede a gRPC message.
const PREFIX_BYTES: usize = 5;

impl Services {
    /// Calls a unary method, and returns its encoded response.
    pub(crate) async fn call_in_process(
        mut self,
        outer: Outer,
        request: Request<&impl Message>,
    ) -> Result<Bytes, Status> {
        let request = request.map(|message| Body::new(Full::new(frame(message))));
        let Ok(mut response) = outer.scope(async { self.call(request).await }).await;
        // Unlike the headers, the status itself lists every invalid field.
        let refusal = response.extensions_mut().remove::<Status>();
        check(refusal.or_else(|| Status::from_header_map(response.headers())))?;
        let body = response.into_body().collect().await?;
        check(body.trailers().and_then(Status::from_header_map))?;
        let bytes = body.to_bytes();
        let message = bytes.get(PREFIX_BYTES..).map(|message| bytes.slice_ref(message));
        message.ok_or_else(|| Status::internal("the method returned no message"))
    }
}

fn check(status: Option<Status>) -> Result<(), Status> {
    status.filter(|status| status.code() != Code::Ok).map_or(Ok(()), Err)
}

fn frame(message: &impl Message) -> Bytes {
    let message = message.encode_to_vec();
    let mut frame = BytesMut::with_capacity(message.len().saturating_add(PREFIX_BYTES));
    frame.put_u8(0);
    frame.put_u32(u32::try_from(message.len()).unwrap_or(u32::MAX));
    frame.put_slice(&message);
    frame.freeze()
}
