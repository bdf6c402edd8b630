//! Sends one round of an endpoint's events, encrypted and signed.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use access::{Callbacks, EndpointKeys};
use futures::{StreamExt, stream};
use ledger::{EventId, Order, OrderId, Time};
use products::ExternalResult;
use products::endpoint::tenant::key_owner;
use products::endpoint::{Action, Body, DeliveryFailure, DeliveryResult, Header, Lane};
use reqwest::Url;
use reqwest::header::{HeaderMap, HeaderName, HeaderValue};
use standardwebhooks::Webhook;
use wire::convert::untimed_key;
use wire::proto::v1;

use super::encryption::encrypt;
use super::http::{Http, Response};
use app::config::WebhookTransport;
use app::exit::Failure;
use app::receivers::ResolveError;

/// Concurrent deliveries in one lane of an endpoint.
const AT_ONCE: usize = 8;

/// A round starts no delivery after this long, so that a slow receiver yields its slot to others.
const ROUND_MAX: Duration = Duration::from_secs(10);

type Outcome = (EventId, Result<Response, DeliveryFailure>);

#[derive(Clone, Debug)]
pub(crate) struct Sender {
    callbacks: Arc<Callbacks>,
    http: Http,
}

/// What all deliveries of a round share.
struct Target {
    url: Url,
    headers: HeaderMap,
    /// The keys in force. All of them sign, and the last one encrypts.
    keys: Vec<EndpointKeys>,
}

impl Sender {
    pub(crate) fn new(callbacks: Callbacks, transport: WebhookTransport) -> Result<Self, Failure> {
        let http = Http::new(transport)?;
        Ok(Self { callbacks: Arc::new(callbacks), http })
    }

    /// Sends events to an endpoint, and returns the action that records the results.
    pub(crate) async fn send(
        &self,
        order: Order,
        lane: Lane,
        events: Vec<(EventId, v1::Event)>,
        now: Time,
    ) -> Vec<ExternalResult> {
        if events.is_empty() {
            return Vec::new();
        }
        let sender = self.clone();
        let round = async move {
            let body = Body::of(&order);
            let outcomes = match sender.target(key_owner(&order, &body), &body, now).await {
                Ok(target) => sender.send_all(&target, events).await,
                Err(failure) => events.iter().map(|(id, _)| (*id, Err(failure))).collect(),
            };
            // The round's number makes the action idempotent, so any fresh key will do.
            let action = report(&body, lane, &outcomes).encode();
            ExternalResult { action, key: untimed_key() }
        };
        self.http.run(round).await.into_iter().collect()
    }

    async fn target(
        &self,
        endpoint: OrderId,
        body: &Body,
        now: Time,
    ) -> Result<Target, DeliveryFailure> {
        let url = self.http.transport.admit(&body.url).await.map_err(|why| match why {
            ResolveError::NotFound(_) => DeliveryFailure::Dns,
            ResolveError::Private | ResolveError::Blocked => DeliveryFailure::BlockedAddress,
        })?;
        let mut headers = HeaderMap::new();
        if let Some(header) = body.header() {
            let Some((name, value)) = self.decrypt(endpoint, header) else {
                tracing::warn!(account = %body.account, "cannot decrypt a webhook's header; add its secret to `callbacks.retired`, or set the endpoint again");
                return Err(DeliveryFailure::Internal);
            };
            headers.insert(name, value);
        }
        let previous = body.secret.checked_sub(1).filter(|_| now < body.old_until);
        let numbers = std::iter::once(body.secret).chain(previous);
        let keys =
            numbers.flat_map(|number| self.callbacks.all_keys(endpoint, number).rev()).collect();
        Ok(Target { url, headers, keys })
    }

    fn decrypt(&self, endpoint: OrderId, header: &Header) -> Option<(HeaderName, HeaderValue)> {
        let value = self.callbacks.decrypt_header(endpoint, &header.encrypted_value)?;
        let mut value = HeaderValue::from_bytes(&value).ok()?;
        value.set_sensitive(true);
        Some((header.name.parse().ok()?, value))
    }

    /// Sends a prefix of the events, without a gap. The next round picks up the rest.
    async fn send_all(&self, target: &Target, events: Vec<(EventId, v1::Event)>) -> Vec<Outcome> {
        let (began, is_paused) = (Instant::now(), &AtomicBool::new(false));
        let deliveries = events.into_iter().map_while(move |(id, event)| {
            let goes_on = !is_paused.load(Ordering::Relaxed) && began.elapsed() < ROUND_MAX;
            goes_on.then_some(async move {
                let response = self.send_one(target, id, event).await;
                is_paused.fetch_or(response.is_ok_and(|it| it.pause_s > 0), Ordering::Relaxed);
                (id, response)
            })
        });
        // Unordered, so that a slow response occupies only its own slot.
        let mut outcomes: Vec<Outcome> =
            stream::iter(deliveries.fuse()).buffer_unordered(AT_ONCE).collect().await;
        outcomes.sort_by_key(|(event, _)| *event);
        outcomes
    }

    async fn send_one(
        &self,
        target: &Target,
        id: EventId,
        event: v1::Event,
    ) -> Result<Response, DeliveryFailure> {
        let message = serialize(&event, &target.keys).ok_or(DeliveryFailure::Internal)?;
        let (id, time) = (id.to_string(), real_time_s());
        let signature = sign(&target.keys, &id, time, &message);
        let mut headers = target.headers.clone();
        headers.insert("webhook-timestamp", time.into());
        for (name, value) in [("webhook-id", id), ("webhook-signature", signature)] {
            headers.insert(name, value.parse().map_err(|_| DeliveryFailure::Internal)?);
        }
        self.http.post(&target.url, headers, message).await
    }
}

/// The action that records a round's outcomes.
fn report(body: &Body, lane: Lane, outcomes: &[Outcome]) -> Action {
    let pauses = outcomes.iter().filter_map(|(_, response)| Some(response.ok()?.pause_s));
    let results = outcomes
        .iter()
        .map(|&(event, response)| DeliveryResult { event, status: response.map(|it| it.status) });
    body.report(lane, results.collect(), pauses.max().unwrap_or(0))
}

/// The request body. Only `data` is encrypted.
fn serialize(event: &v1::Event, keys: &[EndpointKeys]) -> Option<Vec<u8>> {
    let mut event = transcode::to_json(event);
    let data = serde_json::to_vec(event.get("data")?).ok()?;
    // Encrypt with the older key, so that a receiver that has not fetched the new one can still
    // decrypt.
    let encrypted = encrypt(&keys.last()?.sealing, event.get("type")?.as_str()?, data)?;
    event.as_object_mut()?.insert("data".to_owned(), encrypted);
    serde_json::to_vec(&event).ok()
}

/// The signatures of a message, as Standard Webhooks writes them.
fn sign(keys: &[EndpointKeys], id: &str, time: u64, message: &[u8]) -> String {
    let time = i64::try_from(time).unwrap_or(i64::MAX);
    let sign = |keys: &EndpointKeys| {
        Webhook::from_bytes(keys.signing.to_vec()).ok()?.sign(id, time, message).ok()
    };
    keys.iter().filter_map(sign).collect::<Vec<_>>().join(" ")
}

/// The timestamp for a signature. The receiver compares it with its own clock, so the cluster's
/// time is never used.
fn real_time_s() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}
