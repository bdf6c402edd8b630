//! Signed requests to an adapter, and forged ones.

use std::cell::Cell;
use std::time::Duration;

use app::outbound::{cause, read_body};
use bank::{FILE_BYTES_MAX, Secret};
use reqwest::{Client, Method, RequestBuilder};
use serde::de::DeserializeOwned;
use serde_json::Value;
use uuid::Uuid;

use super::check::{Cluster, Finding, now_ms};

/// An error shows this many characters of a body.
const EXCERPT_CHARS_MAX: usize = 200;

/// One way in which a request is not what the secret's holder has signed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Forgery {
    Unsigned,
    WrongMac,
    ChangedBody,
    Expired,
    ChangedOrigin,
}

impl Forgery {
    pub(super) const fn text(self) -> &'static str {
        match self {
            Self::Unsigned => "without a signature",
            Self::WrongMac => "with a wrong MAC",
            Self::ChangedBody => "whose body was changed after it was signed",
            Self::Expired => "that was signed an hour ago",
            Self::ChangedOrigin => "whose Paycore-Origin was changed after it was signed",
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Request<'a> {
    pub(super) path: String,
    /// `None` for a GET.
    pub(super) body: Option<Value>,
    /// A payment's cluster and note.
    pub(super) origin: Option<(&'a Cluster, &'a str)>,
    pub(super) forgery: Option<Forgery>,
}

impl Request<'_> {
    pub(super) fn get(path: String) -> Self {
        Self { path, ..Self::default() }
    }

    pub(super) fn post(path: &str, body: Value) -> Self {
        Self { path: path.to_owned(), body: Some(body), ..Self::default() }
    }

    const fn method(&self) -> Method {
        if self.body.is_some() { Method::POST } else { Method::GET }
    }

    /// The seconds and the bytes that paycore allows the response.
    fn bounds(&self) -> (u64, usize) {
        match self.path.split('/').nth(1) {
            Some("files") => (60, FILE_BYTES_MAX),
            Some("recoveries") => (5, 1 << 20),
            _ => (5, 4 << 10),
        }
    }
}

#[derive(Debug)]
pub(super) struct Response {
    /// The request's method and path.
    call: String,
    pub(super) status: u16,
    pub(super) body: Vec<u8>,
    is_signed: bool,
}

impl Response {
    /// The response, if paycore would believe it.
    pub(super) fn signed(self) -> Result<Self, Finding> {
        if self.is_signed {
            Ok(self)
        } else if self.status == 401 {
            Err(self.fault(
                "the adapter refuses a correct signature; compare the secrets and the clocks",
            ))
        } else {
            Err(self.fault("its Paycore-Signature is missing or wrong, so paycore would ignore it"))
        }
    }

    /// The body of a success.
    pub(super) fn read<T: DeserializeOwned>(&self) -> Result<T, Finding> {
        if self.status != 200 {
            return Err(self.fault("expected status 200"));
        }
        self.parse()
    }

    pub(super) fn parse<T: DeserializeOwned>(&self) -> Result<T, Finding> {
        serde_json::from_slice(&self.body).map_err(|why| self.fault(&why.to_string()))
    }

    pub(super) fn fault(&self, why: &str) -> Finding {
        let body = String::from_utf8_lossy(&self.body);
        let body: String = body.trim().chars().take(EXCERPT_CHARS_MAX).collect();
        Finding::Fault(format!("{} got {} {body}: {why}", self.call, self.status))
    }
}

pub(super) struct Connection {
    http: Client,
    url: String,
    secret: Secret,
    calls: Cell<u32>,
}

impl Connection {
    pub(super) const fn new(http: Client, url: String, secret: Secret) -> Self {
        Self { http, url, secret, calls: Cell::new(0) }
    }

    /// The number of requests since this was last called.
    pub(super) fn take_calls(&self) -> u32 {
        self.calls.take()
    }

    /// Sends a request whose response must be signed.
    pub(super) async fn ask(&self, request: &Request<'_>) -> Result<Response, Finding> {
        self.send(request).await?.signed()
    }

    pub(super) async fn send(&self, request: &Request<'_>) -> Result<Response, Finding> {
        self.calls.update(|calls| calls.saturating_add(1));
        let (call, nonce) =
            (format!("{} {}", request.method(), request.path), Uuid::now_v7().simple().to_string());
        let (seconds, bytes_max) = request.bounds();
        let exchange = async {
            let sent = self.build(request, &nonce).timeout(Duration::from_secs(seconds)).send();
            let response = sent.await.map_err(cause)?;
            let (status, signature) =
                (response.status(), response.headers().get("paycore-signature").cloned());
            anyhow::Ok((status, signature, read_body(response, bytes_max).await?))
        };
        let (status, signature, body) = exchange.await.map_err(|why| {
            Finding::Fault(format!("{call} got no whole response within {seconds} s: {why:#}"))
        })?;
        let mac = self.secret.mac_of(&[nonce.as_bytes(), status.as_str().as_bytes(), &body]);
        let is_signed =
            signature.is_some_and(|it| it.as_bytes().eq_ignore_ascii_case(mac.as_bytes()));
        Ok(Response { call, status: status.as_u16(), body, is_signed })
    }

    fn build(&self, request: &Request<'_>, nonce: &str) -> RequestBuilder {
        let Request { path, body, origin, forgery } = request;
        let is = |one| *forgery == Some(one);
        let mac = |parts: [&str; 5]| self.secret.mac_of(&parts.map(str::as_bytes));
        let (method, mut body) =
            (request.method(), body.as_ref().map(Value::to_string).unwrap_or_default());
        let age_s = if is(Forgery::Expired) { 3_600 } else { 0 };
        let time = (now_ms() / 1_000).saturating_sub(age_s).to_string();
        let mut signed = mac([method.as_str(), path, &time, nonce, &body]);
        if is(Forgery::WrongMac) {
            signed = "0".repeat(signed.len());
        }
        if is(Forgery::ChangedBody) {
            body.push(' ');
        }
        let mut built = self.http.request(method, format!("{}{path}", self.url));
        if !is(Forgery::Unsigned) {
            built = built
                .header("authorization", format!("PAYCORE-HMAC-SHA256 {time}.{nonce}.{signed}"));
        }
        if let Some((Cluster { name, epoch }, note)) = *origin {
            let signed = mac(["origin", nonce, name, &epoch.to_string(), note]);
            let epoch = epoch.saturating_add(is(Forgery::ChangedOrigin).into());
            built = built.header("paycore-origin", format!("{name} {epoch} {note} {signed}"));
        }
        built.header("content-type", "application/json").body(body)
    }
}
