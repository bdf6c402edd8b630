//! Extractors for handlers: the caller, the deadline, the path, the query and the body.

use std::sync::Arc;

use access::{Remote, TokenKind};
use actix_web::dev::Payload;
use actix_web::http::header::{CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE};
use actix_web::web::{BytesMut, Data, Query};
use actix_web::{FromRequest, HttpRequest};
use futures::future::{LocalBoxFuture, Ready, ready};
use futures::{FutureExt, StreamExt};
use gateway::{AUTHORIZATION, Api, Caller, Grant, PROOF, TENANT, Traced, deadline};
use runtime::{Instant, timeout_at};
use serde::de::DeserializeOwned;
use transcode::query::marked;
use transcode::{MethodDescriptor, strict};
use wire::convert::Refusal;
use wire::{Failure, status};

use super::problem::Problem;
use super::trace;
use crate::guard;

/// The default body size limit, six times that of a transfer with 64 legs.
pub(super) const BODY_BYTES_MAX: usize = 64 << 10;

/// The most pairs in a query, as on derived routes.
const PARAMETERS_MAX: usize = transcode::query::PAIRS_MAX;

/// The caller's tenant and permissions. A restricted credential is refused; see [`Call::open`].
pub(super) fn grant_of(request: &HttpRequest, api: &Api) -> Result<Grant, Problem> {
    let said = |name| request.headers().get(name).map(|said| said.as_bytes());
    with_origin(request, api.access.grant(said(AUTHORIZATION), said(TENANT))?)
}

fn with_origin(request: &HttpRequest, grant: Grant) -> Result<Grant, Problem> {
    let said = |name| request.headers().get(name).map(|said| said.as_bytes());
    if let Some(remote) = request.conn_data::<Remote>() {
        remote.assign(grant.tenant);
    }
    Ok(grant.with_origin(said(wire::audit_log::REASON), request.conn_data())?)
}

/// An authenticated HTTP call, with its deadline and trace.
#[derive(Debug)]
pub(super) struct Call {
    pub(super) api: Arc<Api>,
    pub(super) grant: Grant,
    pub(super) deadline: Instant,
    pub(super) request: HttpRequest,
    pub(super) trace: Option<Arc<Traced>>,
    proof: Option<Arc<str>>,
}

impl FromRequest for Call {
    type Error = Problem;
    type Future = Ready<Result<Self, Problem>>;

    fn from_request(request: &HttpRequest, _: &mut Payload) -> Self::Future {
        ready(grant_of(request, api_of(request)).and_then(|grant| call(request, grant)))
    }
}

fn api_of(request: &HttpRequest) -> &Arc<Api> {
    request.app_data::<Data<Arc<Api>>>().expect("the app is made with its api")
}

fn call(request: &HttpRequest, grant: Grant) -> Result<Call, Problem> {
    let api = Arc::clone(api_of(request));
    // Only authenticated calls are traced.
    let trace = trace::begin(request, api.router.sampling());
    let proof = request.headers().get(PROOF).and_then(|said| said.to_str().ok()).map(Arc::from);
    Ok(Call { api, grant, request: request.clone(), deadline: deadline_of(request)?, trace, proof })
}

impl Call {
    /// Like the extractor, but also takes a restricted credential that may call this method. The handler must then reach the
    /// method through the guard.
    pub(super) async fn open(
        request: &HttpRequest,
        method: &MethodDescriptor,
    ) -> Result<Self, Problem> {
        let header = |name| request.headers().get(name).map(|value| value.as_bytes());
        let api = api_of(request);
        let Some(secret) = header(AUTHORIZATION).filter(|it| TokenKind::of_header(it).is_some())
        else {
            return call(request, grant_of(request, api)?);
        };
        let grant = Box::pin(api.verify(secret, header(TENANT), deadline_of(request)?)).await?;
        guard::rule(&grant, method)?;
        call(request, with_origin(request, grant)?)
    }

    /// Checks that the caller may write.
    pub(super) fn moves(&self) -> Result<(), Problem> {
        Ok(self.grant.check_moves()?)
    }

    /// The caller of the method whose request type is `T`.
    pub(super) fn caller<T>(&self) -> Caller {
        let (trace, proof) = (self.trace.clone(), self.proof.clone());
        let operator = self.grant.operator_write(std::any::type_name::<T>());
        Caller {
            deadline: self.deadline,
            trace,
            proof,
            operator,
            sender: Some(self.grant.sender()),
            signature: self.grant.signature().cloned(),
            moved_aliases: self.grant.moved_aliases(),
            is_bulk: false,
        }
    }

    /// Counts one request against the rate limit.
    pub(super) fn charge(&self) -> Result<(), Problem> {
        Ok(self.grant.charge_one().map_err(status::rate_limited)?)
    }
}

fn deadline_of(request: &HttpRequest) -> Result<Instant, Problem> {
    let said = request.headers().get(deadline::TIMEOUT);
    Ok(deadline::of_header(said.map(|said| said.as_bytes()))?)
}

#[derive(Debug)]
pub(super) struct Id(pub(super) String);

impl FromRequest for Id {
    type Error = Problem;
    type Future = Ready<Result<Self, Problem>>;

    fn from_request(request: &HttpRequest, _: &mut Payload) -> Self::Future {
        ready(Ok(Self(super::app::parameter(request, "id").to_owned())))
    }
}

/// Query parameters, checked for unknown and repeated names.
#[derive(Debug)]
pub(super) struct Parameters(Vec<(String, String)>);

impl Parameters {
    /// Parses a query that may have only the `known` parameters.
    pub(super) fn read(request: &HttpRequest, known: &[&str]) -> Result<Self, Refusal> {
        let pairs = Query::<Vec<(String, String)>>::from_query(request.query_string());
        let pairs = pairs.map_err(|why| Refusal::field("query", why.to_string()))?.into_inner();
        if pairs.len() > PARAMETERS_MAX {
            return Err(Refusal::field(
                "query",
                format!("has {} parameters; send at most {PARAMETERS_MAX}", pairs.len()),
            ));
        }
        for (place, (name, _)) in pairs.iter().enumerate() {
            if !known.contains(&name.as_str()) {
                let known = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
                let why = format!("unknown parameter; this route takes {known}");
                return Err(Refusal::field(marked(name), why));
            }
            if pairs.iter().take(place).any(|(before, _)| before == name) {
                return Err(Refusal::field(marked(name), "is repeated; send it once"));
            }
        }
        Ok(Self(pairs))
    }

    /// Takes a parameter's value, or an empty string if it is absent.
    pub(super) fn text(&mut self, name: &str) -> String {
        self.take(name).unwrap_or_default()
    }

    fn take(&mut self, name: &str) -> Option<String> {
        let found = self.0.iter().position(|(known, _)| known == name)?;
        Some(self.0.swap_remove(found).1)
    }
}

pub(super) trait Document: DeserializeOwned + 'static {
    const BYTES_MAX: usize = BODY_BYTES_MAX;
}

#[derive(Debug)]
pub(super) struct Body<T>(pub(super) T);

impl<T: Document> FromRequest for Body<T> {
    type Error = Problem;
    type Future = LocalBoxFuture<'static, Result<Self, Problem>>;

    fn from_request(request: &HttpRequest, payload: &mut Payload) -> Self::Future {
        let (request, payload) = (request.clone(), payload.take());
        async move {
            let deadline = deadline_of(&request)?;
            Ok(Self(strict::read(&json_body(&request, payload, T::BYTES_MAX, deadline).await?)?))
        }
        .boxed_local()
    }
}

/// Reads a body that must be empty or declared as JSON.
pub(super) async fn json_body(
    request: &HttpRequest,
    payload: Payload,
    bytes_max: usize,
    deadline: Instant,
) -> Result<BytesMut, Problem> {
    let body = timeout_at(deadline, collect(request, payload, bytes_max));
    let body = body.await.map_err(|_| Failure::DeadlinePassed)??;
    if !body.is_empty() && !is_plain_json(request) {
        return Err(Refusal::MediaTypeUnsupported.into());
    }
    Ok(body)
}

/// Reads a body of at most `bytes_max`.
pub(super) async fn collect(
    request: &HttpRequest,
    mut payload: Payload,
    bytes_max: usize,
) -> Result<BytesMut, Refusal> {
    let said = request.headers().get(CONTENT_LENGTH).and_then(|said| said.to_str().ok());
    let said = said.and_then(|said| said.parse::<usize>().ok()).unwrap_or(0);
    if said > bytes_max {
        return Err(Refusal::BodyTooLarge(bytes_max));
    }
    let mut body = BytesMut::with_capacity(said);
    while let Some(chunk) = payload.next().await {
        let chunk = chunk.map_err(|why| Refusal::field("", why.to_string()))?;
        if body.len().saturating_add(chunk.len()) > bytes_max {
            return Err(Refusal::BodyTooLarge(bytes_max));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}

fn is_plain_json(request: &HttpRequest) -> bool {
    let said = |name| request.headers().get(name).and_then(|said| said.to_str().ok());
    let media_type = said(CONTENT_TYPE).and_then(|said| said.split(';').next());
    let is_json =
        media_type.is_some_and(|said| said.trim().eq_ignore_ascii_case("application/json"));
    is_json && said(CONTENT_ENCODING).is_none_or(|said| said.eq_ignore_ascii_case("identity"))
}
