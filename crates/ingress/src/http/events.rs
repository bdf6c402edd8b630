//! An account's events: a page, or server-sent events if the caller accepts them.

use actix_web::web::{Bytes, Payload};
use actix_web::{FromRequest, HttpRequest};
use futures::TryStreamExt;
use transcode::{Json, Route};
use wire::proto::v1;

use super::derived::typed;
use super::extract::Call;
use super::outcome::Answer;
use super::problem::Problem;
use super::server_sent::{self, LAST_EVENT_ID};

pub(super) async fn list(route: &'static Route, http: HttpRequest, payload: Payload) -> Answer {
    // A stream could outlive a session, so it is closed to restricted credentials.
    let is_stream = server_sent::is_accepted(&http);
    let call = if is_stream {
        Call::extract(&http).await?
    } else {
        Call::open(&http, &route.method).await?
    };
    let request = call.admit(route, payload).await?;
    let header =
        |name: &str| call.request.headers().get(name).and_then(|value| value.to_str().ok());
    if !is_stream {
        return call.answer(route, &request).await;
    }
    // Checked here so that an error names the header and not `cursor`.
    wire::convert::event_id(LAST_EVENT_ID, header(LAST_EVENT_ID).unwrap_or_default())?;
    let v1::ListEventsRequest { parent, after, without_postings, .. } = typed(&request.message)?;
    let after = header(LAST_EVENT_ID).map_or(after, str::to_owned);
    let watch = v1::WatchEventsRequest { parent, after, without_postings };
    match call.api.watch(call.grant, watch, call.deadline).await {
        Ok(events) => Ok(server_sent::send(Box::pin(events.map_ok(|event| write_event(&event))))),
        Err(status) => {
            Err(Problem::from(status).relocated(|field, why| route.locate(field, why, &[])))
        }
    }
}

fn write_event(event: &v1::Event) -> Bytes {
    let data = Json::of(event).to_vec().unwrap_or_default();
    let head = format!("id: {}\nevent: {}\ndata: ", event.id, event.r#type);
    [head.as_bytes(), &data, b"\n\n"].concat().into()
}
