//! `SignedCalls/SendSigned`: verifies a device's signature, and makes the call that it covers.
//!
//! That call then passes every check that it would without a signature. So this is no service beside the others, but a way to them.

use std::collections::HashSet;
use std::sync::LazyLock;

use gateway::refused;
use http_body_util::{BodyExt, Full, Limited};
use prost::Message;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::Service;
use tonic::codegen::http::{Request, Response, Uri};
use wire::convert::{Refusal, invalid};
use wire::proto::v1;
use wire::strict::{Incoming, Unreadable};

use crate::dispatch::Services;
use crate::in_process::{frame, message_of, unary_response, unframe};

/// The largest signed request, as on a derived HTTP route.
const REQUEST_BYTES_MAX: usize = 64 << 10;

/// The methods that take an idempotency key.
static WRITES: LazyLock<HashSet<&str>> = LazyLock::new(|| {
    transcode::routes()
        .iter()
        .filter(|route| route.takes_key())
        .map(transcode::Route::grpc_path)
        .collect()
});

impl Services {
    pub(crate) async fn send_signed(
        mut self,
        call: Request<Body>,
    ) -> Result<Response<Body>, Status> {
        let (mut head, body) = self.authenticated(call).await?.into_parts();
        let too_large = |_| refused(Refusal::BodyTooLarge(REQUEST_BYTES_MAX));
        let body = Limited::new(body, REQUEST_BYTES_MAX).collect().await.map_err(too_large)?;
        let signed = match unframe(&body.to_bytes()).map(|bytes| Incoming::read(&bytes)) {
            Some(Ok(signed)) => signed,
            Some(Err(Unreadable::Refused(refusal))) => return Err(refused(refusal)),
            Some(Err(Unreadable::Malformed(_))) | None => {
                return Err(Status::invalid_argument("send one uncompressed request message"));
            }
        };
        let v1::SignedRequest { method, request, signature } = signed;
        let Some(uri) = method.parse::<Uri>().ok().filter(|_| WRITES.contains(method.as_str()))
        else {
            let expected = "the path of a method that takes an idempotency key";
            return Err(refused(Refusal::field(
                "method",
                invalid::text(&method, "cannot be signed", expected),
            )));
        };
        let signature =
            self.api.verify_signature(&signature.unwrap_or_default(), &method, "", &request);
        head.extensions.insert(signature.map_err(refused)?);
        head.headers.remove("content-length");
        head.uri = uri;
        let request = Body::new(Full::new(frame(&request)));
        let Ok(response) = self.call(Request::from_parts(head, request)).await;
        let headers = response.headers().clone();
        let response = v1::SignedResponse { response: message_of(response).await?.into() };
        unary_response(headers, frame(&response.encode_to_vec()))
    }
}
