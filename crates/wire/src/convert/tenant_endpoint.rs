//! A tenant's endpoint: converts requests to commands for its parts, and shows the parts as one
//! resource.

use ledger::{AccountId, Command, Currency, Order, OrderId, Slot, TenantId};
use products::endpoint::tenant::{PartAction, Settings, part_id};
use products::endpoint::{Action, Body, Header, LATE_MAX, LOG_MAX, Terms, Types};

use super::answers::timestamp;
use super::directory::read_bound;
use super::endpoints::{check_target, endpoint};
use super::fields::Fields;
use super::names::{key, untimed_key};
use super::refusal::Refusal;
use super::requests::{Intent, intent};
use crate::proto::v1;

/// Reads the settings of a request. `check` validates the URL, and `encrypt` encrypts the header's
/// value.
pub fn settings(
    request: &v1::SetTenantEndpointRequest,
    tenant: TenantId,
    check: impl FnOnce(&str) -> Result<(), String>,
    encrypt: impl FnOnce(OrderId, &str) -> Vec<u8>,
) -> Result<Settings, Refusal> {
    let mut fields = Fields::of(tenant);
    check_target(&mut fields, &request.url, request.header.as_ref(), check);
    let types = Types::parse(&request.types).map_err(|why| fields.wrong("types", why));
    let types = fields.done(types.ok())?;
    let header = request.header.as_ref().map(|header| Header {
        name: header.name.clone(),
        encrypted_value: encrypt(part_id(tenant, Slot::of(0)), header.value.trim()),
    });
    Ok(Settings { url: request.url.clone(), header, types })
}

/// Reads the action of a replay.
///
/// # Errors
/// When the time is missing or before 1970.
pub fn replay(request: &v1::ReplayTenantEventsRequest) -> Result<Action, Refusal> {
    let since = request.since_time.as_ref().and_then(read_bound).ok_or_else(|| {
        let why = "missing or before 1970; write a time such as 2026-12-01T00:00:00+08:00";
        Refusal::field("since_time", why.to_owned())
    })?;
    Ok(Action::Part(PartAction::ReplaySince(since)))
}

/// Creates a part, switched off.
#[must_use]
pub fn create(tenant: TenantId, slot: Slot, url: String) -> Intent {
    let terms = Terms { account: AccountId::all_of(tenant), url }.encode();
    // Every order has a currency. This one never holds money.
    let (order, currency) = (part_id(tenant, slot), Currency::CNY);
    intent(untimed_key(), tenant, Command::Make { order, currency, terms, seed: [0; 32] })
}

/// An action for a part, under the caller's idempotency key. An action that is naturally idempotent
/// needs no key.
pub fn act(
    tenant: TenantId,
    slot: Slot,
    idempotency_key: Option<&str>,
    action: &Action,
) -> Result<Intent, Refusal> {
    let key = idempotency_key.map_or_else(|| Ok(untimed_key()), key)?;
    let command = Command::Act { order: part_id(tenant, slot), action: action.encode() };
    Ok(intent(key, tenant, command))
}

/// The resource. `others` has `None` for each shard whose part is missing.
#[must_use]
pub fn resource(
    primary: &(Order, v1::Position),
    others: &[Option<(Order, v1::Position)>],
) -> v1::TenantEndpoint {
    let part = |order: &Order| Body::of(order).part().cloned();
    let revision = |(order, _): &(Order, v1::Position)| part(order).map(|part| part.revision);
    let types = part(&primary.0).map(|part| part.types).unwrap_or_default();
    let v1::Endpoint { url, state, header_name, .. } = endpoint(&primary.0, primary.1);
    let mut whole = v1::TenantEndpoint {
        url,
        state,
        header_name,
        types: types.patterns().to_vec(),
        is_incomplete: others.iter().any(|it| it.as_ref().and_then(revision) < revision(primary)),
        ..v1::TenantEndpoint::default()
    };
    let instant = |time: Option<prost_types::Timestamp>| time.map(|it| (it.seconds, it.nanos));
    for (order, position) in others.iter().flatten().chain([primary]) {
        let shown = endpoint(order, *position);
        if shown.state() == v1::EndpointState::Gone {
            whole.state = shown.state;
        }
        if instant(shown.resume_time) > instant(whole.resume_time) {
            whole.resume_time = shown.resume_time;
        }
        whole.retry_count = whole.retry_count.saturating_add(shown.retry_count);
        whole.given_up_count = whole.given_up_count.saturating_add(shown.given_up_count);
        whole.retries.extend(shown.retries);
        whole.deliveries.extend(shown.deliveries);
    }
    let parts = others.iter().flatten().chain([primary]);
    let given_up = parts.filter_map(|(order, _)| Body::of(order).given_up());
    whole.given_up_since_time = given_up.map(|it| it.oldest.at).min().map(timestamp);
    whole.retries.sort_by_key(|retry| instant(retry.next_time));
    whole.retries.truncate(LATE_MAX);
    whole.deliveries.sort_by_key(|delivery| instant(delivery.time));
    whole.deliveries.drain(..whole.deliveries.len().saturating_sub(LOG_MAX));
    whole
}
