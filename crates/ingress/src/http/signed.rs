//! Calls with the header `Paycore-Signature`.
//!
//! The header has the idempotency key too, and `Idempotency-Key` must be absent. A gateway that does not know signatures then refuses
//! the call, instead of using up its key without one.

use actix_web::HttpRequest;
use actix_web::web::{Payload, Query};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use gateway::OwnCall;
use serde::Deserialize;
use transcode::{Route, currency_of};
use utoipa::ToSchema;
use wire::convert::{self, Refusal, invalid};
use wire::proto::v1;
use wire::signature::HEADER;

use super::extract::{Call, json_body};
use super::outcome::Answer;

/// The header's fields, as a form encodes them.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Fields {
    key: String,
    expires: u64,
    idempotency_key: String,
    public_key: String,
    signature: String,
    #[serde(default)]
    authenticator_data: String,
    #[serde(default)]
    client_data: String,
}

fn wrong(why: impl std::fmt::Display) -> Refusal {
    Refusal::field("signature", format!("in Paycore-Signature, {why}"))
}

/// The signature and the idempotency key in a header's value.
fn read(value: &str) -> Result<(v1::DeviceSignature, String), Refusal> {
    let fields = Query::<Fields>::from_query(value).map_err(wrong)?.into_inner();
    let bytes = |name: &str, text: &str| {
        URL_SAFE_NO_PAD
            .decode(text.trim_end_matches('='))
            .map_err(|_| wrong(format!("{name} is not URL-safe Base64")))
    };
    convert::key(&fields.idempotency_key)?;
    // A line feed would move the key's end into the body.
    if fields.idempotency_key.contains(char::is_control) {
        return Err(wrong("idempotency_key has a control character; remove it"));
    }
    let signature = v1::DeviceSignature {
        public_key: bytes("public_key", &fields.public_key)?,
        signature: bytes("signature", &fields.signature)?,
        authenticator_data: bytes("authenticator_data", &fields.authenticator_data)?,
        client_data: bytes("client_data", &fields.client_data)?,
        key: fields.key,
        expire_ms: fields.expires,
    };
    Ok((signature, fields.idempotency_key))
}

/// The handler of every signed POST. `route` is `None` if it is not a derived one.
pub(super) async fn serve(
    route: Option<&'static Route>,
    request: HttpRequest,
    payload: Payload,
) -> Answer {
    let route = route.filter(|route| route.takes_key());
    let route = route.ok_or_else(|| wrong("this route cannot be signed; omit the header"))?;
    let mut call = Call::open(&request, &route.method).await?;
    let mut values = request.headers().get_all(HEADER);
    let value = values.next().filter(|_| values.next().is_none()).and_then(|it| it.to_str().ok());
    let (signature, key) = read(value.ok_or_else(|| wrong("send one value, in ASCII"))?)?;
    if request.headers().contains_key("idempotency-key") {
        return Err(wrong("the idempotency key is given already; omit Idempotency-Key").into());
    }
    let target = request.uri().path_and_query().map_or("", |it| it.as_str());
    let body =
        json_body(&request, payload.into_inner(), route.body_bytes_max(), call.deadline).await?;
    let signature =
        call.api.verify_signature(&signature, &format!("POST {target}"), &key, &body)?;
    call.grant = call.grant.with_signature(signature);
    let decoded = call.admit_body(route, Some(key), &body).await?;
    call.answer(route, &decoded).await
}

/// A call that a customer's device has signed, as an item of a batch. Its idempotency key is in its signature.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct SignedItem {
    /// `/v1/transfers`, `/v1/multi-transfers`, `/v1/holds` or `/v1/envelopes`.
    path: String,
    /// The JSON body, exactly as it was signed.
    body: String,
    /// The value that the header `Paycore-Signature` would have.
    signature: String,
}

impl SignedItem {
    pub(super) fn into_call(self) -> OwnCall {
        let read = read(&self.signature)
            .and_then(|(signature, key)| Ok((self.command(&key)?, signature, key)));
        read.map_or_else(OwnCall::Refused, |(command, signature, idempotency_key)| {
            let (signature, call) = (Box::new(signature), format!("POST {}", self.path));
            OwnCall::Signed { command, signature, call, idempotency_key, body: self.body }
        })
    }

    fn command(&self, key: &str) -> Result<v1::request::Command, Refusal> {
        let is_it = |route: &&Route| {
            route.path() == self.path && route.takes_key() && !self.path.contains('{')
        };
        let unknown = || {
            Refusal::field(
                "path",
                invalid::text(&self.path, "is not a write", "a path such as /v1/envelopes"),
            )
        };
        let route = transcode::routes().iter().find(is_it).ok_or_else(unknown)?;
        let decoded = route.decode(&[], "", Some(key.to_owned()), self.body.as_bytes())?;
        let currency = currency_of(&decoded.message).unwrap_or_default();
        decoded.amounts.iter().try_for_each(|amount| amount.check(&currency))?;
        OwnCall::command(route.grpc_path(), decoded.message.bytes())
    }
}
