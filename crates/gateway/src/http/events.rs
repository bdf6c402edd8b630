//! The HTTP routes for events and webhook endpoints.

use actix_web::http::header::{ACCEPT, CACHE_CONTROL, LINK};
use actix_web::web::Bytes;
use actix_web::{HttpRequest, HttpResponse};
use futures::{StreamExt, stream};
use runtime::sleep;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use utoipa::ToSchema;
use wire::proto::v1;

use super::extract::{Body, Call, Document, Id, Parameters};
use super::key::IdempotencyKey;
use super::outcome::Answer;
use super::requests::Wanted;
use super::views::{Balance, JournalKind, Position, Posted, shown, time};
use crate::services::events::{self, Told};

/// The media type of a stream of events.
const EVENT_STREAM: &str = "text/event-stream";

/// The header in which a browser names the last event that it has seen.
const LAST_EVENT_ID: &str = "Last-Event-ID";

/// How often a stream with nothing to tell gives a sign of life.
const SIGN_OF_LIFE: Duration = Duration::from_secs(15);

/// Creates a webhook endpoint, or replaces all its settings.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct SetEndpoint {
    /// The receiver's public `https` URL, at most 512 bytes.
    #[serde(default)]
    #[schema(
        required = true,
        min_length = 1,
        max_length = 512,
        pattern = "^https://[0-9a-z.-]+(:[0-9]{1,5})?(/[!-~]*)?$"
    )]
    url: String,
    /// Omit postings, which can delay a busy account's other events. If they are enabled again, they resume after
    /// the last event sent.
    #[serde(default)]
    without_postings: bool,
    /// A header for every delivery, for receivers behind authentication. Omitting it removes an earlier one. Needs feature level 2.
    #[serde(default)]
    header: Option<EndpointHeader>,
}

impl Document for SetEndpoint {}

/// A custom HTTP header.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct EndpointHeader {
    /// The name, such as `Authorization`: 1 to 64 letters, digits, `-`, `_` or `.`.
    #[schema(pattern = "^[0-9A-Za-z_.-]{1,64}$")]
    name: String,
    /// The value: 1 to 2,048 printable ASCII characters. It is stored encrypted and never returned.
    #[schema(min_length = 1, max_length = 2048, pattern = "^ *[!-~][ -~]*$")]
    value: String,
}

impl std::fmt::Debug for EndpointHeader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("EndpointHeader(hidden)")
    }
}

/// Stops webhook deliveries.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct StopEndpoint {}

impl Document for StopEndpoint {}

impl Wanted for StopEndpoint {
    type Message = v1::StopEndpointRequest;

    fn message(self, key: String, account: String) -> Self::Message {
        v1::StopEndpointRequest { idempotency_key: key, account }
    }
}

/// Rotates an endpoint's keys. The previous keys stay in use for 24 hours.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct RotateEndpointSecret {}

impl Document for RotateEndpointSecret {}

impl Wanted for RotateEndpointSecret {
    type Message = v1::RotateEndpointSecretRequest;

    fn message(self, key: String, account: String) -> Self::Message {
        v1::RotateEndpointSecretRequest { idempotency_key: key, account }
    }
}

/// Redelivers events.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct ReplayEvents {
    /// Redeliver the events after this one, `evt_…`. Default: all events.
    #[serde(default)]
    #[schema(pattern = "^evt_[0-9]+-[0-9]+-[0-9]+-[0-9]+$")]
    after: String,
}

impl Document for ReplayEvents {}

impl Wanted for ReplayEvents {
    type Message = v1::ReplayEventsRequest;

    fn message(self, key: String, account: String) -> Self::Message {
        v1::ReplayEventsRequest { idempotency_key: key, account, after: self.after }
    }
}

shown! {
    /// The state of a webhook endpoint.
    EndpointState {
        /// Events are delivered.
        On,
        /// Deliveries were stopped through the API.
        Off,
        /// Deliveries stopped because the receiver returned 410 Gone.
        Gone,
    }
    /// Why a delivery failed.
    DeliveryFailure {
        /// The response had a status other than 2xx.
        HttpStatus,
        /// No response came within the time-out, 15 seconds by default.
        Timeout,
        /// Nothing listens on the port.
        ConnectionRefused,
        /// The host was unreachable, closed the connection, or did not speak HTTP.
        ConnectionFailed,
        /// The host name did not resolve.
        Dns,
        /// The TLS handshake failed, for example on an expired or untrusted certificate.
        Tls,
        /// The address is private, or has no TLS.
        BlockedAddress,
        /// The cluster's egress proxy was unreachable, or refused the tunnel.
        Proxy,
        /// The node could not build the request.
        Internal,
        /// The event was given up to make room in the retry queue.
        RetryQueueFull,
        /// There was no response, and the cause was not recorded (feature level 1).
        Unknown,
    }
}

/// A change to an account or to one of its orders, as a CloudEvent.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct CloudEvent {
    /// The version of CloudEvents: `1.0`.
    specversion: &'static str,
    /// The unique event id, `evt_…`. It also serves as a cursor.
    id: String,
    /// The account that the event belongs to, `accounts/acc_…`.
    source: String,
    /// The event type, such as `paycore.charge.paid.v1`.
    r#type: String,
    /// The resource that changed: `charges/chg_…`, `repayments/rep_…`, `accounts/acc_…/cards/card_…`,
    /// `envelopes/env_…`, `offers/off_…`, a transfer, a hold or the account.
    subject: String,
    /// When the event occurred, in log time.
    #[schema(format = DateTime)]
    time: String,
    /// The event's details. The fields present depend on its type.
    pub data: EventData,
}

/// The event's details. The fields present depend on its type.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct EventData {
    /// The amount posted, held, released, paid, refunded, settled or owed. For an emptied envelope it is the total;
    /// for an expired one, the refund.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    amount: Option<Balance>,
    /// The account that paid a charge or an offer, or returned a share.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    payer_account: String,
    /// The total refunded from the charge.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    refunded: Option<Balance>,
    /// The total of the charge shared with other accounts.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    shared: Option<Balance>,
    /// The merchant's fee at settlement.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    fee: Option<Balance>,
    /// The minimum payment on the card's bill.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    minimum: Option<Balance>,
    /// The due date of the card's bill, such as `2026-12-31`.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    due_date: String,
    /// The merchant's order number, if the charge has one.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    out_trade_no: String,
    /// For a posting: the account or order on the other side.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    counter_account: String,
    /// For a posting: the balance after it. Absent if it does not fit 64 bits.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    balance: Option<Balance>,
    /// For a posting: its kind.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    kind: Option<JournalKind>,
}

impl From<v1::Event> for CloudEvent {
    fn from(event: v1::Event) -> Self {
        let money = |money: Option<v1::Money>| money.map(|money| Some(money).into());
        Self {
            specversion: "1.0",
            id: event.id,
            source: event.account,
            r#type: event.r#type,
            subject: event.subject,
            time: time(event.time),
            data: EventData {
                amount: money(event.amount),
                payer_account: event.payer_account,
                refunded: money(event.refunded),
                shared: money(event.shared),
                fee: money(event.fee),
                minimum: money(event.minimum),
                due_date: event.due_date,
                out_trade_no: event.out_trade_no,
                counter_account: event.counter_account,
                balance: money(event.balance),
                kind: (event.kind != 0).then(|| event.kind.into()),
            },
        }
    }
}

/// A page of events.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct EventList {
    /// The events, oldest first.
    data: Vec<CloudEvent>,
    /// The `cursor` for later events, also for those that have not occurred yet. Absent if there has been no event.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    next_cursor: String,
    /// Whether more events may be available now.
    has_more: bool,
    /// The log position of this read.
    position: Position,
}

/// One delivery attempt.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Delivery {
    /// The event id, `evt_…`.
    event: String,
    /// When the result was recorded, in log time.
    #[schema(format = DateTime)]
    time: String,
    /// The attempt's number, from 1.
    tries: u32,
    /// The response's HTTP status, or 0 if there was no response.
    status: u32,
    /// Whether the event failed and will not be retried.
    is_given_up: bool,
    /// Why the attempt failed. Absent if it succeeded.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    failure: Option<DeliveryFailure>,
}

/// An event that awaits a retry.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Retry {
    /// The event id, `evt_…`.
    event: String,
    /// The number of attempts so far.
    tries: u32,
    /// The time of the next attempt, in log time.
    #[schema(format = DateTime)]
    next_time: String,
}

/// An account's webhook endpoint.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Endpoint {
    /// The account, `accounts/acc_…`.
    account: String,
    /// The receiver's URL.
    url: String,
    /// Whether events are delivered.
    state: EndpointState,
    /// When deliveries resume, in log time. Present only during a pause requested with `Retry-After`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, format = DateTime)]
    resume_time: Option<String>,
    /// The name of the custom header, if there is one.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    header_name: String,
    /// Whether postings are omitted.
    without_postings: bool,
    /// The retry queue, at most 128 events. New events wait while it is full.
    retries: Vec<Retry>,
    /// The latest 32 delivery attempts, oldest first.
    deliveries: Vec<Delivery>,
    /// The log position of this read.
    position: Position,
}

/// The keys that verify and decrypt an endpoint's webhooks.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct EndpointSecret {
    /// Standard Webhooks secrets, `whsec_…`, newest first. For 24 hours after a rotation there are two, and both
    /// sign.
    signing_secrets: Vec<String>,
    /// AES-256-GCM keys in base64, newest first. For 24 hours after a rotation there are two, and the older one
    /// encrypts.
    sealing_keys: Vec<String>,
}

impl From<v1::Endpoint> for Endpoint {
    fn from(endpoint: v1::Endpoint) -> Self {
        let retry = |retry: v1::EndpointRetry| {
            let v1::EndpointRetry { event, tries, next_time } = retry;
            Retry { event, tries, next_time: time(next_time) }
        };
        let delivery = |delivery: v1::EndpointDelivery| {
            let v1::EndpointDelivery { event, time: at, tries, status, is_given_up, failure } =
                delivery;
            let failure = (failure != 0).then(|| failure.into());
            Delivery { event, time: time(at), tries, status, is_given_up, failure }
        };
        Self {
            account: endpoint.account,
            url: endpoint.url,
            state: endpoint.state.into(),
            resume_time: endpoint.resume_time.map(|at| time(Some(at))),
            header_name: endpoint.header_name,
            without_postings: endpoint.without_postings,
            retries: endpoint.retries.into_iter().map(retry).collect(),
            deliveries: endpoint.deliveries.into_iter().map(delivery).collect(),
            position: endpoint.position.into(),
        }
    }
}

/// List or stream events
///
/// Returns the account's postings and the changes to it and its orders, oldest first. With `Accept:
/// text/event-stream` the response is a stream of server-sent events. Resume it with `Last-Event-ID`.
#[utoipa::path(
    get, path = "/v1/accounts/{id}/events", tag = "Events",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account, `acc_…`"),
        ("limit" = Option<i32>, Query, minimum = 0, description = "Maximum number of events; 100 when absent or 0. Values above 1,000 count as 1,000"),
        ("cursor" = Option<String>, Query, pattern = "^evt_[0-9]+-[0-9]+-[0-9]+-[0-9]+$", description = "Start after this event. Default: from the first event"),
        ("stale_ok" = Option<bool>, Query, description = "Allow a stale read. By default the result includes every write acknowledged before the call"),
        ("without_postings" = Option<bool>, Query, description = "Omit postings"),
        ("Last-Event-ID" = Option<String>, Header, pattern = "^evt_[0-9]+-[0-9]+-[0-9]+-[0-9]+$", description = "Resume a stream after this event"),
    ),
    responses((
        status = 200, description = "A page of events, oldest first, or a stream of CloudEvents",
        content((EventList = "application/json"), (String = "text/event-stream")),
        headers(("Link" = String, description = "The next page, as `rel=\"next\"`; absent on the last page")),
    )),
)]
pub(super) async fn list(call: Call, id: Id, request: HttpRequest) -> Answer {
    let mut parameters =
        Parameters::read(&request, &["limit", "cursor", "stale_ok", "without_postings"])?;
    let without_postings = parameters.flag("without_postings")?;
    let asked = v1::ListEventsRequest {
        parent: id.0,
        after: parameters.text("cursor"),
        page_size: parameters.number("limit")?,
        stale_ok: parameters.flag("stale_ok")?,
        without_postings,
    };
    call.charge()?;
    let said = |name: &str| request.headers().get(name).and_then(|said| said.to_str().ok());
    if said(ACCEPT.as_str()).is_some_and(|accepted| accepted.contains(EVENT_STREAM)) {
        // Checked here so that an error names the header and not `cursor`.
        wire::convert::event_id(LAST_EVENT_ID, said(LAST_EVENT_ID).unwrap_or_default())?;
        let after = said(LAST_EVENT_ID).map_or(asked.after, str::to_owned);
        let asked = v1::WatchEventsRequest { parent: asked.parent, after, without_postings };
        let told = call.doors.watch(call.grant, asked, call.deadline).await?;
        return Ok(streamed(told));
    }
    let found = call.doors.reads.events(call.grant.behalf(), &asked, call.deadline).await?;
    let (v1::ListEventsResponse { events, position }, limit) = found;
    let next_cursor = events.last().map_or(asked.after, |event| event.id.clone());
    let has_more = events.len() >= limit;
    let mut response = HttpResponse::Ok();
    if has_more {
        // An event's name is letters, digits and hyphens.
        let (path, size) = (request.path(), asked.page_size);
        let filter = if without_postings { "&without_postings=true" } else { "" };
        let next = format!("<{path}?limit={size}&cursor={next_cursor}{filter}>; rel=\"next\"");
        response.insert_header((LINK, next));
    }
    Ok(response.json(EventList {
        next_cursor,
        has_more,
        data: events.into_iter().map(CloudEvent::from).collect(),
        position: position.into(),
    }))
}

/// Events as HTML's server-sent events have them.
fn streamed(told: Told) -> HttpResponse {
    let lines = stream::unfold(told, |mut told| async {
        let line = tokio::select! {
            event = told.next() => match event? {
                Ok(event) => written(event),
                // It has said all that it had to.
                Err(_) => return None,
            },
            () = sleep(SIGN_OF_LIFE) => Bytes::from_static(b":\n\n"),
        };
        Some((Ok::<_, std::io::Error>(line), told))
    });
    // The first line shows at once that somebody listens.
    let first = stream::once(async { Ok(Bytes::from_static(b":\n\n")) });
    let mut response = HttpResponse::Ok();
    response.content_type(EVENT_STREAM).insert_header((CACHE_CONTROL, "no-store"));
    response.streaming(first.chain(lines))
}

fn written(event: v1::Event) -> Bytes {
    let (id, kind) = (event.id.clone(), event.r#type.clone());
    let data = serde_json::to_string(&CloudEvent::from(event)).unwrap_or_default();
    format!("id: {id}\nevent: {kind}\ndata: {data}\n\n").into()
}

/// Set the webhook endpoint
///
/// Each event is posted as a CloudEvent with encrypted data, signed according to Standard Webhooks, and retried for
/// about a day until the receiver returns 2xx. A new endpoint receives events from now on. A stopped one also
/// receives those that it missed.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/endpoint:set", tag = "Events", operation_id = "set_endpoint",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    request_body = SetEndpoint,
    responses((status = 200, description = "The endpoint is set", body = Posted)),
)]
pub(super) async fn set(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<SetEndpoint>,
) -> Answer {
    call.moves()?;
    call.charge()?;
    let (idempotency_key, account, SetEndpoint { url, without_postings, header }) =
        (key.0, id.0, body.0);
    let header = header.map(|EndpointHeader { name, value }| v1::EndpointHeader { name, value });
    let asked = v1::SetEndpointRequest { idempotency_key, account, url, without_postings, header };
    call.respond(call.doors.set_endpoint(&call.grant, &asked, call.caller()).await?).await
}

/// Stop webhooks
///
/// The request body is optional.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/endpoint:stop", tag = "Events",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    request_body = StopEndpoint,
    responses((status = 200, description = "Deliveries are stopped", body = Posted)),
)]
pub(super) async fn stop(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<StopEndpoint>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Rotate the webhook keys
///
/// The previous keys stay in use for 24 hours. The request body is optional.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/endpoint:rotate", tag = "Events",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    request_body = RotateEndpointSecret,
    responses((status = 200, description = "The keys are rotated", body = Posted)),
)]
pub(super) async fn rotate(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<RotateEndpointSecret>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Redeliver events
#[utoipa::path(
    post, path = "/v1/accounts/{id}/endpoint:replay", tag = "Events",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    request_body = ReplayEvents,
    responses((status = 200, description = "Redelivery is scheduled", body = Posted)),
)]
pub(super) async fn replay(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<ReplayEvents>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Get the webhook endpoint
#[utoipa::path(
    get, path = "/v1/accounts/{id}/endpoint", tag = "Events", operation_id = "show_endpoint",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("stale_ok" = Option<bool>, Query, description = "Allow a stale read. By default the result includes every write acknowledged before the call"),
    ),
    responses((status = 200, description = "The endpoint and its latest deliveries", body = Endpoint)),
)]
pub(super) async fn show(call: Call, id: Id, request: HttpRequest) -> Answer {
    let mut parameters = Parameters::read(&request, &["stale_ok"])?;
    let asked = (id.0.as_str(), parameters.flag("stale_ok")?);
    call.charge()?;
    let found = call.doors.reads.endpoint(call.grant.behalf(), asked, call.deadline).await?;
    Ok(HttpResponse::Ok().json(Endpoint::from(events::shown(&call.grant, &found))))
}

/// Get the webhook keys
#[utoipa::path(
    get, path = "/v1/accounts/{id}/endpoint/secret", tag = "Events",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    responses((status = 200, description = "The signing secrets and encryption keys", body = EndpointSecret)),
)]
pub(super) async fn secret(call: Call, id: Id) -> Answer {
    call.moves()?;
    call.charge()?;
    let found = call.doors.endpoint_secret(&call.grant, &id.0, call.deadline).await?;
    let v1::EndpointSecret { signing_secrets, sealing_keys } = found;
    let mut response = HttpResponse::Ok();
    response.insert_header((CACHE_CONTROL, "no-store"));
    Ok(response.json(EndpointSecret { signing_secrets, sealing_keys }))
}
