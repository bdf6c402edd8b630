//! Webhooks: events on their way to endpoints.
//!
//! The shard's leader sends what its ledger wants to be sent, some events beside one another, and tells the ledger how each went. The ledger alone
//! decides what is sent again, and when; nothing here is remembered.
//!
//! ```text
//! POST url
//! webhook-id: evt_…                  the same with every try                     Standard Webhooks
//! webhook-timestamp: 1766356000
//! webhook-signature: v1,…            over id, time and body; two of them for a day after the secret has changed
//!
//! { "specversion": "1.0", "id": "evt_…", "type": "paycore.charge.paid.v1", …,    CloudEvents
//!   "data": { "algorithm": "AEAD_AES_256_GCM", "nonce": …, "associated_data": …, "ciphertext": … } }
//! ```

mod encryption;
mod http;

use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use futures::{StreamExt, stream};
use gateway::{Callbacks, CloudEvent, EndpointKeys};
use ledger::{Currency, Event, EventId, Order, Time};
use products::ExternalResult;
use products::endpoint::{Action, Attempt, Body};
use standardwebhooks::Webhook;
use wire::convert::untimed_key;

use self::encryption::encrypt;
use self::http::{Answer, Http};
use app::exit::Failure;

/// Events of one endpoint that are on their way at once.
const AT_ONCE: usize = 8;

/// Sends events.
#[derive(Clone, Debug)]
pub(crate) struct Sender {
    callbacks: Arc<Callbacks>,
    http: Http,
}

impl Sender {
    /// Somebody who sends events under the cluster's secret.
    ///
    /// # Errors
    /// When this machine has no authorities whom it trusts.
    pub(crate) fn new(callbacks: Callbacks) -> Result<Self, Failure> {
        let http = Http::new(callbacks.is_private)?;
        Ok(Self { callbacks: Arc::new(callbacks), http })
    }

    /// Sends an endpoint its events, and says how that went.
    pub(crate) async fn send(
        &self,
        order: Order,
        events: Vec<(EventId, Event)>,
        now: Time,
    ) -> Vec<ExternalResult> {
        if events.is_empty() {
            return Vec::new();
        }
        let sender = self.clone();
        let sent = self.http.run(async move { sender.send_all(&order, events, now).await }).await;
        sent.unwrap_or_default()
    }

    async fn send_all(
        &self,
        order: &Order,
        events: Vec<(EventId, Event)>,
        now: Time,
    ) -> Vec<ExternalResult> {
        let body = Body::of(order);
        let signed_by = self.signed_by(order, &body, now);
        let about = (&body, order.currency);
        let sent = events.into_iter().map(|event| self.send_one(event, about, &signed_by));
        let attempts = stream::iter(sent).buffered(AT_ONCE).collect().await;
        // The round says what counts, and nobody can have used this key.
        let action = Action::Sent { round: body.round, attempts }.encode();
        vec![ExternalResult { action, key: untimed_key() }]
    }

    /// The keys that an endpoint's messages are signed with, the present one first.
    fn signed_by(&self, order: &Order, body: &Body, now: Time) -> Vec<EndpointKeys> {
        let old = body.secret.checked_sub(1).filter(|_| now < body.old_until);
        let numbers = std::iter::once(body.secret).chain(old);
        numbers.map(|number| self.callbacks.keys(order.id, number)).collect()
    }

    async fn send_one(
        &self,
        (id, event): (EventId, Event),
        (endpoint, currency): (&Body, Currency),
        signed_by: &[EndpointKeys],
    ) -> Attempt {
        let shown = wire::convert::event((id, &event), (endpoint.account, currency));
        let message = written(shown.into(), signed_by);
        let Answer { status, pause_s } = match message {
            Some(message) => {
                let (time, name) = (real_time_s(), id.to_string());
                let signature = sign(signed_by, (&name, time), &message);
                self.http.post(&endpoint.url, (name, time, signature), message).await
            }
            None => Answer::NONE,
        };
        Attempt { event: id, status, pause_s }
    }
}

/// An event as it is sent: only its `data` is sealed.
fn written(event: CloudEvent, keys: &[EndpointKeys]) -> Option<Vec<u8>> {
    let data = serde_json::to_vec(&event.data).ok()?;
    let mut event = serde_json::to_value(event).ok()?;
    // Whoever has not asked for the new keys yet goes on to read it.
    let sealed = encrypt(&keys.last()?.sealing, event.get("type")?.as_str()?, data)?;
    event.as_object_mut()?.insert("data".to_owned(), sealed);
    serde_json::to_vec(&event).ok()
}

/// The signatures of a message, as Standard Webhooks writes them.
fn sign(keys: &[EndpointKeys], (id, time): (&str, u64), message: &[u8]) -> String {
    let time = i64::try_from(time).unwrap_or(i64::MAX);
    let sign = |keys: &EndpointKeys| {
        Webhook::from_bytes(keys.signing.to_vec()).ok()?.sign(id, time, message).ok()
    };
    keys.iter().filter_map(sign).collect::<Vec<_>>().join(" ")
}

/// The time of a signature. The receiver compares it with its own clock, so it is never the cluster's.
fn real_time_s() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}
