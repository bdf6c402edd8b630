//! `GET /v1/feed` and `GET /v1/feed/batches`: the tenant's events as server-sent events.

use std::time::SystemTime;

use actix_web::web::Bytes;
use futures::TryStreamExt;
use prost::Message;
use tonic::Status;
use transcode::Json;
use utoipa::openapi::{Ref, RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};
use wire::convert::Refusal;
use wire::lists::{EncodedBatch, EncodedItem};
use wire::proto::v1;

use super::extract::Call;
use super::outcome::Answer;
use super::server_sent::{self, LAST_EVENT_ID};

/// Writing this many events as JSON takes under a millisecond. The thread's other calls run in between.
const EVENTS_AT_ONCE: usize = 64;

/// Consecutive events of the feed.
#[derive(ToSchema)]
#[expect(dead_code, reason = "it only describes what `write_batch` writes")]
pub(super) struct FeedBatch {
    /// At most 1,000 events. Empty in the first batch, and when only filtered events have passed.
    events: Vec<CloudEvent>,
    /// Resumes the feed after this batch, on any gateway.
    cursor: String,
}

/// Refers to the derived schema.
struct CloudEvent;

impl PartialSchema for CloudEvent {
    fn schema() -> RefOr<Schema> {
        Ref::from_schema_name("CloudEvent").into()
    }
}

impl ToSchema for CloudEvent {}

/// Stream the tenant's events
///
/// Each server-sent event has a CloudEvent as its data, its type as its name, and the feed's cursor as its id. Each account's
/// events come in order.
#[utoipa::path(
    get,
    path = "/v1/feed",
    operation_id = "watch_feed",
    tag = "Feed",
    params(
        ("cursor" = Option<String>, Query, description = "Continue after this cursor, in its part of the feed"),
        ("since" = Option<String>, Query, format = DateTime, description = "Without a cursor, start at this log time instead of the first event"),
        ("types" = Option<Vec<String>>, Query, description = "Only events of these types, such as `charge.paid` or `charge.*`"),
        ("Last-Event-ID" = Option<String>, Header, description = "A cursor, which takes precedence over `cursor`"),
    ),
    responses((status = 200, description = "A stream of server-sent events", content_type = "text/event-stream", body = String)),
)]
pub(super) async fn watch(call: Call) -> Answer {
    call.charge()?;
    let request = read_request(&call)?;
    let items = call.api.feed(call.grant, &request, call.deadline).await?;
    Ok(server_sent::send(Box::pin(items.and_then(|item| std::future::ready(write_item(&item))))))
}

/// Stream the tenant's events in batches
///
/// Each server-sent event is named `batch`, and has the feed's cursor as its id. Each account's events come in order.
#[utoipa::path(
    get,
    path = "/v1/feed/batches",
    operation_id = "watch_feed_batches",
    tag = "Feed",
    params(
        ("cursor" = Option<String>, Query, description = "Continue after this cursor, in its part of the feed"),
        ("since" = Option<String>, Query, format = DateTime, description = "Without a cursor, start at this log time instead of the first event"),
        ("types" = Option<Vec<String>>, Query, description = "Only events of these types, such as `charge.paid` or `charge.*`"),
        ("Last-Event-ID" = Option<String>, Header, description = "A cursor, which takes precedence over `cursor`"),
    ),
    responses((status = 200, description = "A stream of server-sent events", content_type = "text/event-stream", body = FeedBatch)),
)]
pub(super) async fn watch_batches(call: Call) -> Answer {
    call.charge()?;
    let request = read_request(&call)?;
    let batches = call.api.feed_batches(call.grant, &request, call.deadline).await?;
    Ok(server_sent::send(Box::pin(batches.and_then(write_batch))))
}

fn read_request(call: &Call) -> Result<v1::WatchFeedRequest, Refusal> {
    let mut request = read_query(call.request.query_string())?;
    if let Some(cursor) = call.request.headers().get(LAST_EVENT_ID).filter(|it| !it.is_empty()) {
        request.cursor = String::from_utf8_lossy(cursor.as_bytes()).into_owned();
    }
    Ok(request)
}

fn read_query(query: &str) -> Result<v1::WatchFeedRequest, Refusal> {
    let mut request = v1::WatchFeedRequest::default();
    for (name, value) in url::form_urlencoded::parse(query.as_bytes()) {
        match name.as_ref() {
            "cursor" => request.cursor = value.into_owned(),
            "types" => request.types.push(value.into_owned()),
            "since" => {
                let time = value.parse::<jiff::Timestamp>().ok().filter(|it| it.as_second() >= 0);
                let time = time.ok_or_else(|| {
                    let example = "2026-12-01T00:00:00Z";
                    Refusal::field("since", format!("{value:.64} is not a time; write {example}"))
                })?;
                request.since_time =
                    Some(SystemTime::try_from(time).unwrap_or(SystemTime::UNIX_EPOCH).into());
            }
            _ => {
                let why = format!("{name:.64} is not a parameter; use cursor, since or types");
                return Err(Refusal::field("query", why));
            }
        }
    }
    Ok(request)
}

/// An item without an event is sent as a bare id, which updates the client's last event id without
/// firing an event.
fn write_item(EncodedItem { event, cursor }: &EncodedItem) -> Result<Bytes, Status> {
    let Some(event) = event else { return Ok(format!("id: {cursor}\n\n").into()) };
    let event = decode(event)?;
    let mut text = format!("id: {cursor}\nevent: {}\ndata: ", event.r#type).into_bytes();
    put_json(&event, &mut text)?;
    text.extend_from_slice(b"\n\n");
    Ok(text.into())
}

async fn write_batch(EncodedBatch { events, cursor }: EncodedBatch) -> Result<Bytes, Status> {
    let head = format!("id: {cursor}\nevent: batch\ndata: {{\"cursor\":\"{cursor}\",\"events\":[");
    let mut text = head.into_bytes();
    for (number, event) in events.iter().enumerate() {
        if number > 0 {
            text.push(b',');
            if number.is_multiple_of(EVENTS_AT_ONCE) {
                tokio::task::yield_now().await;
            }
        }
        put_json(&decode(event)?, &mut text)?;
    }
    text.extend_from_slice(b"]}\n\n");
    Ok(text.into())
}

fn decode(event: &[u8]) -> Result<v1::Event, Status> {
    v1::Event::decode(event).map_err(|why| Status::internal(why.to_string()))
}

fn put_json(event: &v1::Event, to: &mut Vec<u8>) -> Result<(), Status> {
    Json::of(event).write(to).map_err(|why| Status::internal(why.to_string()))
}
