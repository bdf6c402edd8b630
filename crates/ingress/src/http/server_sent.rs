//! Server-sent events, written so that proxies pass them on and an `EventSource` keeps reconnecting.

use std::time::Duration;

use actix_web::http::header::{ACCEPT, CACHE_CONTROL};
use actix_web::web::Bytes;
use actix_web::{HttpRequest, HttpResponse, HttpResponseBuilder};
use futures::StreamExt;
use futures::stream::{self, BoxStream};
use gateway::deadline;
use runtime::sleep;
use tonic::Status;
use wire::catalogue::Entry;

pub(super) const EVENT_STREAM: &str = "text/event-stream";

/// The header in which a browser names the last event that it has seen.
pub(super) const LAST_EVENT_ID: &str = "Last-Event-ID";

/// An idle stream sends a comment this often, so that proxies keep it open.
const HEARTBEAT_EVERY: Duration = Duration::from_secs(15);
const HEARTBEAT: &[u8] = b":\n\n";

/// An `EventSource` does not back off, so it is told to wait at least this long.
const RETRY_MS_MIN: u64 = 1_000;

pub(super) fn is_accepted(request: &HttpRequest) -> bool {
    let accepted = request.headers().get(ACCEPT).and_then(|value| value.to_str().ok());
    accepted.is_some_and(|accepted| accepted.contains(EVENT_STREAM))
}

/// Streams already formatted events, with heartbeats between them.
pub(super) fn send(events: BoxStream<'static, Result<Bytes, Status>>) -> HttpResponse {
    let lines = stream::unfold(events, |mut events| async {
        let line = tokio::select! {
            // An error ends the stream, and the client reconnects.
            event = events.next() => event?.ok()?,
            () = sleep(HEARTBEAT_EVERY) => Bytes::from_static(HEARTBEAT),
        };
        Some((Ok::<_, std::io::Error>(line), events))
    });
    // The first line tells the client at once that the stream is open.
    let first = stream::once(async { Ok(Bytes::from_static(HEARTBEAT)) });
    response().streaming(first.chain(lines))
}

/// An empty stream in place of a retryable error, because any status but 200 closes an `EventSource` for good.
pub(super) fn retry_later(request: &HttpRequest, error: &Entry) -> Option<HttpResponse> {
    (error.retryable && is_event_source(request)).then(|| {
        let ms = error.retry_after_ms.unwrap_or(0).max(RETRY_MS_MIN);
        response().body(format!(": {}\nretry: {ms}\n\n", error.code))
    })
}

/// An `EventSource` sends `Cache-Control`, and a last event id once it has one. The SDKs set a
/// deadline instead, and need to see the error so that they can switch gateways.
fn is_event_source(request: &HttpRequest) -> bool {
    let (path, headers) = (request.path(), request.headers());
    let is_stream = matches!(path, "/v1/feed" | "/v1/feed/batches")
        || (path.starts_with("/v1/accounts/") && path.ends_with("/events"));
    is_stream
        && is_accepted(request)
        && (headers.contains_key(LAST_EVENT_ID) || headers.contains_key(CACHE_CONTROL))
        && !headers.contains_key(deadline::TIMEOUT)
}

fn response() -> HttpResponseBuilder {
    let mut response = HttpResponse::Ok();
    response.content_type(EVENT_STREAM).insert_header((CACHE_CONTROL, "no-store"));
    // Otherwise nginx holds events back until its buffer is full.
    response.insert_header(("X-Accel-Buffering", "no"));
    response
}
