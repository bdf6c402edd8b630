//! Events: listed, watched, and sent to endpoints.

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
use super::outcome::{Answer, done};
use super::requests::Wanted;
use super::views::{Balance, JournalKind, Position, Posted, shown, time};
use crate::services::events::{self, Told};

/// The media type of a stream of events.
const EVENT_STREAM: &str = "text/event-stream";

/// The header in which a browser names the last event that it has seen.
const LAST_EVENT_ID: &str = "Last-Event-ID";

/// How often a stream with nothing to tell gives a sign of life.
const SIGN_OF_LIFE: Duration = Duration::from_secs(15);

/// Has events sent somewhere.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct SetEndpoint {
    /// An `https` address.
    #[serde(default)]
    #[schema(
        required = true,
        min_length = 1,
        max_length = 512,
        pattern = "^https://[0-9a-z.-]+(:[0-9]{1,5})?(/[!-~]*)?$"
    )]
    url: String,
    /// Whether the account's postings are left out: where it has many, what else it is to hear waits behind them.
    #[serde(default)]
    without_postings: bool,
}

impl Document for SetEndpoint {}

/// Has them sent no longer. There is nothing to say.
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

/// Signs with a new secret. There is nothing to say.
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

/// Sends events once more.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct ReplayEvents {
    /// Those after this one, `evt_…`; from the first on when absent.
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
    /// Whether events are sent.
    EndpointState {
        /// They are.
        On,
        /// Somebody has said that they are not to be.
        Off,
        /// The receiver has said that there is nobody any more, with 410.
        Gone,
    }
}

/// Something that has happened to an account, or to an order of its, as a CloudEvent.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct CloudEvent {
    /// The version of CloudEvents: `1.0`.
    specversion: &'static str,
    /// `evt_…`: what to name to hear what came after it. No other event has it.
    id: String,
    /// Whom it was reported to: `accounts/acc_…`.
    source: String,
    /// Such as `paycore.charge.paid.v1`.
    r#type: String,
    /// What it is about: `charges/chg_…`, `repayments/rep_…`, `accounts/acc_…/cards/card_…`, `envelopes/env_…`, `offers/off_…`, a transfer,
    /// a hold or the account.
    subject: String,
    /// When, in log time.
    #[schema(format = DateTime)]
    time: String,
    /// What there is to say of it.
    pub data: EventData,
}

/// What there is to say of an event.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct EventData {
    /// How much was posted, held, released, paid, refunded, settled, is repaid or is owed; was in an envelope that is empty, or is back from one that has expired.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    amount: Option<Balance>,
    /// Who has paid a charge or an offer.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    payer_account: String,
    /// What has gone back of a charge altogether.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    refunded: Option<Balance>,
    /// What has gone to others of a charge altogether.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    shared: Option<Balance>,
    /// What the merchant was charged when he was settled with.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    fee: Option<Balance>,
    /// The least that a card's bank asks for.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    minimum: Option<Balance>,
    /// Until when it does, as `2026-12-31`.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    due_date: String,
    /// The merchant's own order number, of a charge that has one.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    out_trade_no: String,
    /// Of a posting: the account on the other side, or the order.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    counter_account: String,
    /// Of a posting: the account's balance after it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    balance: Option<Balance>,
    /// Of a posting: why money moved.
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
    /// The oldest first.
    data: Vec<CloudEvent>,
    /// What to ask for those after these with, now or whenever there are more; absent where there has been none.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    next_cursor: String,
    /// Whether there may be more now.
    has_more: bool,
    /// Up to where this answer is true.
    position: Position,
}

/// An event that was sent.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Delivery {
    /// `evt_…`.
    event: String,
    /// When it was known how that went, in log time.
    #[schema(format = DateTime)]
    time: String,
    /// Which try this was, counted from 1.
    tries: u32,
    /// What the receiver has answered, as an HTTP status; 0 for nothing.
    status: u32,
    /// Whether it is not sent again although the receiver has not taken it.
    is_given_up: bool,
}

/// An event that is to be sent again.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Retry {
    /// `evt_…`.
    event: String,
    /// How often it was sent.
    tries: u32,
    /// When it is sent next, in log time.
    #[schema(format = DateTime)]
    next_time: String,
}

/// Where an account's events are sent.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Endpoint {
    /// `accounts/acc_…`.
    account: String,
    /// The address.
    url: String,
    /// Whether they are sent.
    state: EndpointState,
    /// Whether the account's postings are left out.
    without_postings: bool,
    /// What is to be sent again: 128 events at the most. With so many, new ones wait.
    retries: Vec<Retry>,
    /// What was sent last, the newest at the end: 32 deliveries at the most.
    deliveries: Vec<Delivery>,
    /// Up to where this answer is true.
    position: Position,
}

/// What messages to an endpoint are signed and sealed with.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct EndpointSecret {
    /// `whsec_…`, as Standard Webhooks has it, the newest first; for a day after a change the one before it signs, too.
    signing_secrets: Vec<String>,
    /// The 32 bytes of the AES-256 keys that data is sealed with, in base64, the newest first. For a day after a change it is still sealed with
    /// the one before it.
    sealing_keys: Vec<String>,
}

impl From<v1::Endpoint> for Endpoint {
    fn from(endpoint: v1::Endpoint) -> Self {
        let retry = |retry: v1::EndpointRetry| {
            let v1::EndpointRetry { event, tries, next_time } = retry;
            Retry { event, tries, next_time: time(next_time) }
        };
        let delivery = |delivery: v1::EndpointDelivery| {
            let v1::EndpointDelivery { event, time: at, tries, status, is_given_up } = delivery;
            Delivery { event, time: time(at), tries, status, is_given_up }
        };
        Self {
            account: endpoint.account,
            url: endpoint.url,
            state: endpoint.state.into(),
            without_postings: endpoint.without_postings,
            retries: endpoint.retries.into_iter().map(retry).collect(),
            deliveries: endpoint.deliveries.into_iter().map(delivery).collect(),
            position: endpoint.position.into(),
        }
    }
}

/// List events, or watch them
///
/// Each change of the account and of its orders, and each of its postings, in order. Whoever accepts `text/event-stream` is told them
/// as they happen, and names in `Last-Event-ID` the last one that he has seen.
#[utoipa::path(
    get, path = "/v1/accounts/{id}/events", tag = "Events",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account, `acc_…`"),
        ("limit" = Option<i32>, Query, minimum = 0, description = "How many at the most: 1 to 1,000; 100 when absent or 0. More is read as 1,000"),
        ("cursor" = Option<String>, Query, pattern = "^evt_[0-9]+-[0-9]+-[0-9]+-[0-9]+$", description = "Only events after this one; from the first on when absent"),
        ("stale_ok" = Option<bool>, Query, description = "Whether an answer that lags behind will do. Otherwise it shows everything acknowledged before the question"),
        ("without_postings" = Option<bool>, Query, description = "Whether the account's postings are left out"),
        ("Last-Event-ID" = Option<String>, Header, pattern = "^evt_[0-9]+-[0-9]+-[0-9]+-[0-9]+$", description = "For a stream: what `cursor` is for a page"),
    ),
    responses((
        status = 200, description = "A page, the oldest event first; or a stream of CloudEvents, each with its id",
        content((EventList = "application/json"), (String = "text/event-stream")),
        headers(("Link" = String, description = "The next page, as `rel=\"next\"`; absent where there is none yet")),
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

/// Have events sent somewhere
///
/// Each is a POST of a CloudEvent whose data is sealed, signed as Standard Webhooks has it, and sent again until it is answered with 2xx. At
/// first those from now on are sent, and where it was stopped, all since.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/endpoint:set", tag = "Events",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    request_body = SetEndpoint,
    responses((status = 200, description = "Set, final", body = Posted)),
)]
pub(super) async fn set(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<SetEndpoint>,
) -> Answer {
    call.moves()?;
    call.charge()?;
    let (idempotency_key, account, SetEndpoint { url, without_postings }) = (key.0, id.0, body.0);
    let asked = v1::SetEndpointRequest { idempotency_key, account, url, without_postings };
    Ok(done(call.doors.set_endpoint(&call.grant, &asked, call.caller()).await?))
}

/// Have events sent no longer
///
/// The body may be absent.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/endpoint:stop", tag = "Events",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    request_body = StopEndpoint,
    responses((status = 200, description = "Stopped, final", body = Posted)),
)]
pub(super) async fn stop(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<StopEndpoint>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Sign with a new secret
///
/// The one before it signs too, for a day. The body may be absent.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/endpoint:rotate", tag = "Events",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    request_body = RotateEndpointSecret,
    responses((status = 200, description = "Changed, final", body = Posted)),
)]
pub(super) async fn rotate(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<RotateEndpointSecret>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Send events once more
#[utoipa::path(
    post, path = "/v1/accounts/{id}/endpoint:replay", tag = "Events",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    request_body = ReplayEvents,
    responses((status = 200, description = "They will be, final", body = Posted)),
)]
pub(super) async fn replay(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<ReplayEvents>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Read an endpoint
#[utoipa::path(
    get, path = "/v1/accounts/{id}/endpoint", tag = "Events",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("stale_ok" = Option<bool>, Query, description = "Whether an answer that lags behind will do. Otherwise it shows everything acknowledged before the question"),
    ),
    responses((status = 200, description = "Where events are sent, and how that goes", body = Endpoint)),
)]
pub(super) async fn show(call: Call, id: Id, request: HttpRequest) -> Answer {
    let mut parameters = Parameters::read(&request, &["stale_ok"])?;
    let asked = (id.0.as_str(), parameters.flag("stale_ok")?);
    call.charge()?;
    let found = call.doors.reads.endpoint(call.grant.behalf(), asked, call.deadline).await?;
    Ok(HttpResponse::Ok().json(Endpoint::from(events::shown(&call.grant, &found))))
}

/// Read an endpoint's secrets
#[utoipa::path(
    get, path = "/v1/accounts/{id}/endpoint/secret", tag = "Events",
    params(("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account")),
    responses((status = 200, description = "What its messages are signed and sealed with", body = EndpointSecret)),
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
