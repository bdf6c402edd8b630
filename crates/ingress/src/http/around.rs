//! Middleware for every HTTP call: the request id, the host check, error responses, trace
//! headers and the renewal of connections.

use access::Remote;
use actix_web::Error;
use actix_web::body::BoxBody;
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::header::{HOST, HeaderMap, HeaderName, HeaderValue, ORIGIN};
use actix_web::http::{ConnectionType, Method};
use actix_web::middleware::Next;
use actix_web::web::Data;
use uuid::Uuid;

use super::problem::{About, Problem};
use super::{server_sent, trace};
use crate::dispatch::Services;

pub(super) const REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");

/// The longest request id that is accepted from a caller. A longer one is replaced.
const REQUEST_ID_MAX: usize = 128;

/// Assigns a request id, runs the handler, and renders any error as a problem document.
pub(super) async fn around(
    mut request: ServiceRequest,
    next: Next<BoxBody>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let request_id = request_id(request.headers());
    let is_read = [Method::GET, Method::HEAD].contains(request.method());
    // Swagger UI routes only GET. The HTTP codec has seen the real method, and leaves the body out.
    if is_read && request.path().starts_with("/docs/") {
        request.head_mut().method = Method::GET;
    }

    let services = request.app_data::<Data<Services>>().expect("the application has services");
    let is_last = request.conn_data::<Remote>().is_some_and(|it| services.renewal.is_due(it));
    let mut answered = match check_hosts(&request, services) {
        Ok(()) => next.call(request).await?,
        Err(problem) => request.error_response(problem),
    };
    let trace = trace::of(answered.request());
    let problem = answered.response().error().and_then(|why| why.as_error::<Problem>()).cloned();
    if let Some(problem) = problem {
        let path = answered.request().path().to_owned();
        let trace_id = trace.as_ref().and_then(|trace| trace.id());
        let about = About { path: &path, request_id: &request_id, trace_id, is_read };
        let retry = server_sent::retry_later(answered.request(), problem.entry);
        answered = answered.into_response(retry.unwrap_or_else(|| problem.response(&about)));
    }
    if let Ok(name) = HeaderValue::try_from(request_id) {
        answered.headers_mut().insert(REQUEST_ID, name);
    }
    if let Some(trace) = trace {
        trace::end(&trace, &mut answered);
    }
    if is_last {
        answered.response_mut().head_mut().set_connection_type(ConnectionType::Close);
    }
    Ok(answered)
}

fn check_hosts(request: &ServiceRequest, services: &Services) -> Result<(), Problem> {
    let header = |name| request.headers().get(name).map(HeaderValue::as_bytes);
    Ok(services.hosts.check(header(HOST), header(ORIGIN))?)
}

/// The caller's request id if it is short printable ASCII, else a new one.
fn request_id(headers: &HeaderMap) -> String {
    let said = headers.get(REQUEST_ID).and_then(|said| said.to_str().ok());
    let plain = said.filter(|said| {
        (1..=REQUEST_ID_MAX).contains(&said.len()) && said.bytes().all(|b| b.is_ascii_graphic())
    });
    plain.map_or_else(
        || Uuid::now_v7().hyphenated().encode_lower(&mut Uuid::encode_buffer()).to_owned(),
        str::to_owned,
    )
}
