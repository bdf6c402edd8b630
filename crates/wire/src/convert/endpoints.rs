//! Webhook endpoints: converts API requests to ledger commands, and stored endpoints to API
//! responses.

use ledger::{
    AccountId, Command, Currency, EventFilter, EventId, Key, Order, OrderId, TenantId, Time,
};
use products::endpoint::{
    Action, Body, Clear, Delivery, DeliveryFailure, HEADER_NAME_BYTES_MAX, HEADER_VALUE_BYTES_MAX,
    Header, Late, State, Terms, URL_BYTES_MAX, begins_after,
};

use super::answers::timestamp;
use super::context::TenantContext;
use super::derive::endpoint_of;
use super::fields::Fields;
use super::names::{account_name, key};
use super::refusal::Refusal;
use super::requests::{Intent, ToIntent, intent};
use crate::proto::v1;

/// Headers that frame, route or sign a delivery. A custom header may not replace them.
const RESERVED_HEADERS: [&str; 14] = [
    "connection",
    "content-encoding",
    "content-length",
    "content-type",
    "expect",
    "host",
    "keep-alive",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
    "webhook-id",
    "webhook-signature",
    "webhook-timestamp",
];

/// A validated request to set an endpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewEndpoint {
    key: Key,
    tenant: TenantId,
    account: AccountId,
    url: String,
    without_postings: bool,
    header: Option<Header>,
}

/// Parses a request to set an endpoint. `check` validates the URL, and `encrypt` encrypts the
/// header's value.
pub fn new_endpoint<'a>(
    asked: &v1::SetEndpointRequest,
    context: impl Into<TenantContext<'a>>,
    check: impl FnOnce(&str) -> Result<(), String>,
    encrypt: impl FnOnce(OrderId, &str) -> Vec<u8>,
) -> Result<NewEndpoint, Refusal> {
    let context = context.into();
    let tenant = context.tenant;
    let key = key(&asked.idempotency_key)?;
    let mut fields = Fields::of(context);
    let account = fields.account("account", &asked.account);
    check_target(&mut fields, &asked.url, asked.header.as_ref(), check);
    let account = fields.done(account)?;
    let header = asked.header.as_ref().map(|header| Header {
        name: header.name.clone(),
        encrypted_value: encrypt(endpoint_of(tenant, account), header.value.trim()),
    });
    let (url, without_postings) = (asked.url.clone(), asked.without_postings);
    Ok(NewEndpoint { key, tenant, account, url, without_postings, header })
}

pub(super) fn check_target(
    fields: &mut Fields<'_>,
    url: &str,
    header: Option<&v1::EndpointHeader>,
    check: impl FnOnce(&str) -> Result<(), String>,
) {
    let is_short =
        (1..=URL_BYTES_MAX).contains(&url.len()) && url.bytes().all(|byte| byte.is_ascii_graphic());
    let checked = if is_short {
        check(url)
    } else {
        Err("missing or malformed; use a URL of at most 512 ASCII characters, without spaces"
            .to_owned())
    };
    if let Err(why) = checked {
        fields.wrong("url", why);
    }
    if let Some(header) = header {
        check_header(fields, header);
    }
}

/// The errors repeat neither the value nor a malformed name: either may hold a credential.
fn check_header(fields: &mut Fields<'_>, v1::EndpointHeader { name, value }: &v1::EndpointHeader) {
    let is_token = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
    let lower = name.to_ascii_lowercase();
    if !is_token || !(1..=HEADER_NAME_BYTES_MAX).contains(&name.len()) {
        let rule = format!("use 1 to {HEADER_NAME_BYTES_MAX} letters, digits, `-`, `_` or `.`");
        fields.wrong("header.name", format!("is not a header name; {rule}"));
    } else if RESERVED_HEADERS.contains(&lower.as_str()) || lower.starts_with("proxy-") {
        fields.wrong("header.name", format!("{name:?} is reserved; use another name"));
    }
    let length = value.trim().len();
    if !(1..=HEADER_VALUE_BYTES_MAX).contains(&length) {
        let what = format!("has {length} bytes; use 1 to {HEADER_VALUE_BYTES_MAX}");
        fields.wrong("header.value", what);
    } else if !value.bytes().all(|byte| byte.is_ascii_graphic() || byte == b' ') {
        fields.wrong("header.value", "has a control or non-ASCII character; use printable ASCII");
    }
}

impl NewEndpoint {
    /// The two requests, under the same key: create the endpoint if it is missing, and then set it.
    /// A new endpoint gets the events after log index `index`. `currency` is the account's.
    #[must_use]
    pub fn after(self, currency: Currency, index: u64, clear: Option<Clear>) -> [Intent; 2] {
        let Self { key, tenant, account, url, without_postings, header } = self;
        let (order, seed) = (endpoint_of(tenant, account), begins_after(index));
        let terms = Terms { account, url: url.clone() }
            .encode_with(EventFilter::new(without_postings), header.as_ref());
        let make = Command::Make { order, currency, terms, seed };
        let set = match (header, clear) {
            (header, Some(clear)) => Action::SetAndClear { url, without_postings, header, clear },
            (Some(header), None) => Action::SetWithHeader { url, without_postings, header },
            (None, None) if without_postings => Action::SetWithoutPostings(url),
            (None, None) => Action::Set(url),
        };
        let set = Command::Act { order, action: set.encode() };
        [make, set].map(|command| intent(key, tenant, command))
    }
}

/// Parses an action on an account's endpoint.
fn ask<'a>(
    idempotency_key: &str,
    account: &str,
    context: impl Into<TenantContext<'a>>,
    read: impl FnOnce(&mut Fields<'a>) -> Option<Action>,
) -> Result<Intent, Refusal> {
    let context = context.into();
    let tenant = context.tenant;
    let key = key(idempotency_key)?;
    let mut fields = Fields::of(context);
    let account = fields.account("account", account);
    let action = read(&mut fields);
    let (account, action) = fields.done(account.zip(action))?;
    let (order, action) = (endpoint_of(tenant, account), action.encode());
    Ok(intent(key, tenant, Command::Act { order, action }))
}

impl ToIntent for v1::StopEndpointRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        ask(&self.idempotency_key, &self.account, context, |_| Some(Action::Stop))
    }
}

impl ToIntent for v1::RotateEndpointSecretRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let action = if self.revoke_old_keys { Action::Revoke } else { Action::Rotate };
        ask(&self.idempotency_key, &self.account, context, |_| Some(action))
    }
}

impl ToIntent for v1::ReplayEventsRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        ask(&self.idempotency_key, &self.account, context, |fields| {
            // A receiver remembers ids for some weeks, and would take older events for new ones.
            if self.after.is_empty() && !self.all {
                fields.wrong("after", "is missing; name an event, or set `all` to deliver the account's whole history again");
            }
            fields.event("after", &self.after).map(|event| Action::Replay(event.place))
        })
    }
}

/// Parses an event id that is used as a cursor. An empty text starts before the first event.
pub fn event_id(field: &'static str, text: &str) -> Result<EventId, Refusal> {
    let mut fields = Fields::of(TenantId(0));
    let event = fields.event(field, text);
    fields.done(event)
}

#[must_use]
pub fn endpoint(order: &Order, position: v1::Position) -> v1::Endpoint {
    let body = Body::of(order);
    let without_postings = body.filter() == EventFilter::WithoutPostings;
    let now_s = position.log_time.and_then(|time| u64::try_from(time.seconds).ok()).unwrap_or(0);
    let paused_until = body.paused_until(Time(now_s.saturating_mul(1_000)));
    let state = match body.state {
        State::On => v1::EndpointState::On,
        State::Off => v1::EndpointState::Off,
        State::Gone => v1::EndpointState::Gone,
    };
    let retry = |Late { event, tries, next }: Late| v1::EndpointRetry {
        event: event.to_string(),
        tries: tries.into(),
        next_time: Some(timestamp(paused_until.map_or(next, |until| until.max(next)))),
    };
    let delivery =
        |(Delivery { event, at, tries, status, is_given_up }, cause)| v1::EndpointDelivery {
            event: event.to_string(),
            time: Some(timestamp(at)),
            tries: tries.into(),
            status: status.into(),
            is_given_up,
            failure: failure(status, cause).into(),
        };
    let count = |count: u64| u32::try_from(count).unwrap_or(u32::MAX);
    let before = |event: EventId| EventId { place: event.place.before(), ..event }.to_string();
    v1::Endpoint {
        account: account_name(body.account),
        url: body.url.clone(),
        state: state.into(),
        retries: body.retries().map(retry).collect(),
        deliveries: body.deliveries().map(delivery).collect(),
        position: Some(position),
        without_postings,
        header_name: body.header().map(|header| header.name.clone()).unwrap_or_default(),
        resume_time: paused_until.map(timestamp),
        retry_count: count(body.retry_count()),
        given_up_count: body.given_up().map_or(0, |it| count(it.count)),
        given_up_after: body.given_up().map(|it| before(it.oldest)).unwrap_or_default(),
    }
}

const fn failure(status: u16, cause: Option<DeliveryFailure>) -> v1::DeliveryFailure {
    use v1::DeliveryFailure as Public;
    match (cause, status) {
        (None, 200..=299) => Public::Unspecified,
        (None, 0) => Public::Unknown,
        (None, _) => Public::HttpStatus,
        (Some(DeliveryFailure::Timeout), _) => Public::Timeout,
        (Some(DeliveryFailure::ConnectionRefused), _) => Public::ConnectionRefused,
        (Some(DeliveryFailure::ConnectionFailed), _) => Public::ConnectionFailed,
        (Some(DeliveryFailure::Dns), _) => Public::Dns,
        (Some(DeliveryFailure::Tls), _) => Public::Tls,
        (Some(DeliveryFailure::BlockedAddress), _) => Public::BlockedAddress,
        (Some(DeliveryFailure::Proxy), _) => Public::Proxy,
        (Some(DeliveryFailure::Internal), _) => Public::Internal,
        (Some(DeliveryFailure::RetryQueueFull), _) => Public::RetryQueueFull,
    }
}
