//! Endpoints: what a caller wrote → what the ledger is asked, and what it keeps → what a reader sees.

use ledger::{AccountId, Command, Currency, EventFilter, EventId, Key, Order, TenantId};
use products::endpoint::{Action, Body, Delivery, Late, State, Terms, URL_BYTES_MAX, begins_after};

use super::answers::timestamp;
use super::behalf::Behalf;
use super::derive::endpoint_of;
use super::fields::Fields;
use super::names::{account_name, key};
use super::refusal::Refusal;
use super::requests::{Intent, ToIntent, intent};
use crate::proto::v1;

/// What a new endpoint takes: its record, which may be there already, and then its address. Both under the same key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewEndpoint {
    key: Key,
    tenant: TenantId,
    account: AccountId,
    url: String,
    without_postings: bool,
}

/// Reads a request to have events sent somewhere. `check` says why they may not be sent there.
///
/// # Errors
/// When a field is wrong or the key is missing.
pub fn new_endpoint<'a>(
    asked: &v1::SetEndpointRequest,
    behalf: impl Into<Behalf<'a>>,
    check: impl FnOnce(&str) -> Result<(), String>,
) -> Result<NewEndpoint, Refusal> {
    let behalf = behalf.into();
    let tenant = behalf.tenant;
    let key = key(&asked.idempotency_key)?;
    let mut fields = Fields::of(behalf);
    let account = fields.account("account", &asked.account);
    let is_short = (1..=URL_BYTES_MAX).contains(&asked.url.len())
        && asked.url.bytes().all(|byte| byte.is_ascii_graphic());
    let checked =
        if is_short { check(&asked.url) } else { Err("1 to 512 visible characters".to_owned()) };
    if let Err(why) = checked {
        fields.wrong("url", why);
    }
    let account = fields.done(account)?;
    let (url, without_postings) = (asked.url.clone(), asked.without_postings);
    Ok(NewEndpoint { key, tenant, account, url, without_postings })
}

impl NewEndpoint {
    /// What the ledger is asked: to make the record of an account in `currency`, which gets the events after a log index, and to send
    /// them to the address.
    #[must_use]
    pub fn after(self, currency: Currency, index: u64) -> [Intent; 2] {
        let Self { key, tenant, account, url, without_postings } = self;
        let (order, chance) = (endpoint_of(tenant, account), begins_after(index));
        let terms =
            Terms { account, url: url.clone() }.encode_for(EventFilter::new(without_postings));
        let make = Command::Make { order, currency, terms, chance };
        let set = if without_postings { Action::SetWithoutPostings(url) } else { Action::Set(url) };
        let set = Command::Act { order, action: set.encode() };
        [make, set].map(|command| intent(key, tenant, command))
    }
}

/// Asks something of an account's endpoint.
fn ask<'a>(
    (idempotency_key, account): (&str, &str),
    behalf: impl Into<Behalf<'a>>,
    read: impl FnOnce(&mut Fields<'a>) -> Option<Action>,
) -> Result<Intent, Refusal> {
    let behalf = behalf.into();
    let tenant = behalf.tenant;
    let key = key(idempotency_key)?;
    let mut fields = Fields::of(behalf);
    let account = fields.account("account", account);
    let action = read(&mut fields);
    let (account, action) = fields.done(account.zip(action))?;
    let (order, action) = (endpoint_of(tenant, account), action.encode());
    Ok(intent(key, tenant, Command::Act { order, action }))
}

impl ToIntent for v1::StopEndpointRequest {
    fn to_intent<'a>(&self, behalf: impl Into<Behalf<'a>>) -> Result<Intent, Refusal> {
        ask((&self.idempotency_key, &self.account), behalf, |_| Some(Action::Stop))
    }
}

impl ToIntent for v1::RotateEndpointSecretRequest {
    fn to_intent<'a>(&self, behalf: impl Into<Behalf<'a>>) -> Result<Intent, Refusal> {
        ask((&self.idempotency_key, &self.account), behalf, |_| Some(Action::Rotate))
    }
}

impl ToIntent for v1::ReplayEventsRequest {
    fn to_intent<'a>(&self, behalf: impl Into<Behalf<'a>>) -> Result<Intent, Refusal> {
        ask((&self.idempotency_key, &self.account), behalf, |fields| {
            fields.event("after", &self.after).map(|event| Action::Replay(event.place))
        })
    }
}

/// Reads after which event a caller wants to hear more: an empty text is before the first.
///
/// # Errors
/// [`Refusal::InvalidField`].
pub fn event_id(field: &'static str, text: &str) -> Result<EventId, Refusal> {
    let mut fields = Fields::of(TenantId(0));
    let event = fields.event(field, text);
    fields.done(event)
}

/// An endpoint as its reader sees it.
#[must_use]
pub fn endpoint(order: &Order, position: v1::Position) -> v1::Endpoint {
    let body = Body::of(order);
    let without_postings = body.filter() == EventFilter::WithoutPostings;
    let Body { account, url, state, late, log, .. } = body;
    let state = match state {
        State::On => v1::EndpointState::On,
        State::Off => v1::EndpointState::Off,
        State::Gone => v1::EndpointState::Gone,
    };
    let retry = |Late { event, tries, next }: Late| v1::EndpointRetry {
        event: event.to_string(),
        tries: tries.into(),
        next_time: Some(timestamp(next)),
    };
    let delivery =
        |Delivery { event, at, tries, status, is_given_up }: Delivery| v1::EndpointDelivery {
            event: event.to_string(),
            time: Some(timestamp(at)),
            tries: tries.into(),
            status: status.into(),
            is_given_up,
        };
    v1::Endpoint {
        account: account_name(account),
        url,
        state: state.into(),
        retries: late.into_iter().map(retry).collect(),
        deliveries: log.into_iter().map(delivery).collect(),
        position: Some(position),
        without_postings,
    }
}
