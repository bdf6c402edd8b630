//! `GET /v1/feed`: the tenant's events as server-sent events.

use actix_web::web::Bytes;
use futures::TryStreamExt;
use transcode::Json;
use wire::convert::Refusal;
use wire::proto::v1;

use super::extract::Call;
use super::outcome::Answer;
use super::server_sent::{self, LAST_EVENT_ID};

/// Stream the tenant's events
///
/// Each server-sent event has a CloudEvent as its data, its type as its name, and the feed's cursor as its id. Each account's
/// events come in order. Needs feature level 2.
#[utoipa::path(
    get,
    path = "/v1/feed",
    operation_id = "watch_feed",
    tag = "Feed",
    params(
        ("cursor" = Option<String>, Query, description = "Continue after this cursor"),
        ("since" = Option<String>, Query, format = DateTime, description = "Without a cursor, start at this log time instead of the first event"),
        ("types" = Option<Vec<String>>, Query, description = "Only events of these types, such as `charge.paid` or `charge.*`"),
        ("Last-Event-ID" = Option<String>, Header, description = "A cursor, which takes precedence over `cursor`"),
    ),
    responses((status = 200, description = "A stream of server-sent events", content_type = "text/event-stream", body = String)),
)]
pub(super) async fn watch(call: Call) -> Answer {
    call.charge()?;
    let mut request = read_query(call.request.query_string())?;
    if let Some(cursor) = call.request.headers().get(LAST_EVENT_ID).filter(|it| !it.is_empty()) {
        request.cursor = String::from_utf8_lossy(cursor.as_bytes()).into_owned();
    }
    let items = call.api.feed(call.grant, &request, call.deadline).await?;
    Ok(server_sent::send(Box::pin(items.map_ok(|item| write_item(&item)))))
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
                request.since_time = Some(std::time::SystemTime::from(time).into());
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
fn write_item(v1::FeedItem { event, cursor }: &v1::FeedItem) -> Bytes {
    let Some(event) = event else { return format!("id: {cursor}\n\n").into() };
    let data = serde_json::to_string(&Json::of(event)).unwrap_or_default();
    format!("id: {cursor}\nevent: {}\ndata: {data}\n\n", event.r#type).into()
}
