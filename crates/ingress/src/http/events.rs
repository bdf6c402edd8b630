//! An account's events: a page, or server-sent events if the caller accepts them.

use std::time::Duration;

use actix_web::HttpResponse;
use actix_web::http::header::{ACCEPT, CACHE_CONTROL};
use actix_web::web::{Bytes, Payload};
use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use runtime::sleep;
use tonic::Status;
use transcode::{Json, Route};
use wire::proto::v1;

use super::derived::typed;
use super::extract::Call;
use super::outcome::Answer;
use super::problem::Problem;

/// The media type of a stream of events.
pub(super) const EVENT_STREAM: &str = "text/event-stream";

/// The header in which a browser names the last event that it has seen.
pub(super) const LAST_EVENT_ID: &str = "Last-Event-ID";

/// An idle stream sends a comment this often, so that proxies keep it open.
const HEARTBEAT_EVERY: Duration = Duration::from_secs(15);
const HEARTBEAT: &[u8] = b":\n\n";

pub(super) async fn list(route: &'static Route, call: Call, payload: Payload) -> Answer {
    let request = call.admit(route, payload).await?;
    let header =
        |name: &str| call.request.headers().get(name).and_then(|value| value.to_str().ok());
    if !header(ACCEPT.as_str()).is_some_and(|accepted| accepted.contains(EVENT_STREAM)) {
        return call.answer(route, &request).await;
    }
    // Checked here so that an error names the header and not `cursor`.
    wire::convert::event_id(LAST_EVENT_ID, header(LAST_EVENT_ID).unwrap_or_default())?;
    let v1::ListEventsRequest { parent, after, without_postings, .. } = typed(&request.message)?;
    let after = header(LAST_EVENT_ID).map_or(after, str::to_owned);
    let watch = v1::WatchEventsRequest { parent, after, without_postings };
    match call.api.watch(call.grant, watch, call.deadline).await {
        Ok(events) => Ok(server_sent(Box::pin(events.map_ok(|event| write_event(&event))))),
        Err(status) => {
            Err(Problem::from(status).relocated(|field, why| route.locate(field, why, &[])))
        }
    }
}

/// Sends events that are already written, with heartbeats between them.
pub(super) fn server_sent(events: BoxStream<'static, Result<Bytes, Status>>) -> HttpResponse {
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
    let mut response = HttpResponse::Ok();
    response.content_type(EVENT_STREAM).insert_header((CACHE_CONTROL, "no-store"));
    response.streaming(first.chain(lines))
}

fn write_event(event: &v1::Event) -> Bytes {
    let data = serde_json::to_string(&Json::of(event)).unwrap_or_default();
    format!("id: {}\nevent: {}\ndata: {data}\n\n", event.id, event.r#type).into()
}
