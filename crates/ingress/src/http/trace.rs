//! Tracing of HTTP calls. A span starts once the call is authenticated, and the response carries
//! its `traceparent`.
//!
//! In between, the span is kept in the request's extensions. It follows OpenTelemetry's conventions
//! for HTTP servers, and is named after the method and the route. The query is left out, because it
//! may contain keys.

use std::sync::Arc;

use actix_web::body::MessageBody;
use actix_web::dev::ServiceResponse;
use actix_web::http::header::{HeaderName, HeaderValue};
use actix_web::web::Data;
use actix_web::{HttpMessage, HttpRequest};
use gateway::{About, Sampling, TRACEPARENT, Traced};
use opentelemetry::KeyValue;

const HEADER: HeaderName = HeaderName::from_static(TRACEPARENT);

/// The listener's URL scheme: `http` or `https`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Scheme(pub(super) &'static str);

/// Starts a call's span, if it is sampled.
pub(super) fn begin(request: &HttpRequest, sampling: Sampling) -> Option<Arc<Traced>> {
    let said = |name: &str| request.headers().get(name).and_then(|said| said.to_str().ok());
    let trace = sampling.begin(said, || about(request))?;
    request.extensions_mut().insert(Arc::clone(&trace));
    Some(trace)
}

pub(super) fn of(request: &HttpRequest) -> Option<Arc<Traced>> {
    request.extensions().get::<Arc<Traced>>().cloned()
}

/// Records the response status in the span, and adds `traceparent` to the response.
pub(super) fn end<B: MessageBody>(trace: &Traced, answered: &mut ServiceResponse<B>) {
    trace.answered(answered.status().as_u16());
    let name = trace.parent().and_then(|parent| HeaderValue::from_str(&parent).ok());
    if let Some(name) = name {
        answered.headers_mut().insert(HEADER, name);
    }
}

fn about(request: &HttpRequest) -> About {
    let (method, path) = (request.method().to_string(), request.path().to_owned());
    let route = super::app::template(request).unwrap_or_default();
    let scheme = request.app_data::<Data<Scheme>>().map_or("http", |scheme| scheme.0);
    let name = format!("{method} {route}");
    let attributes = vec![
        KeyValue::new("http.request.method", method),
        KeyValue::new("http.route", route),
        KeyValue::new("url.path", path),
        KeyValue::new("url.scheme", scheme),
        KeyValue::new("network.protocol.version", "1.1"),
    ];
    About { name, attributes }
}
