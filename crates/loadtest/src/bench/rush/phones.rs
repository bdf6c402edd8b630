//! Sends, claims and views as single HTTP calls: each with its customer's session, or all with the
//! tenant's API key for comparison.

use std::time::Duration;

use anyhow::Context;
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use futures::stream::{self, FuturesUnordered};
use futures::{StreamExt, TryStreamExt};
use http::header::AUTHORIZATION;
use serde::Deserialize;
use serde_json::json;
use wire::proto::v1;

use super::payers::Attempt;
use super::view::{View, view_with};
use crate::bench::answers::AttemptResult;
use crate::bench::demand::demand;
use crate::bench::gate::GatewayAddress;
use crate::bench::http::Response;
use crate::bench::https::{Call, Pool, Post};
use crate::bench::intents::Intents;
use crate::bench::lane::{Lane, RECONNECT_AFTER};
use crate::bench::load::{Item, SharedLoad, Turn};
use crate::bench::reads::EnvelopeAnswer;
use crate::bench::template::{CURRENCY, Claim};

/// A send's call, as it is signed, and its path.
pub(super) const SEND: &str = "POST /v1/envelopes";
const SEND_PATH: &str = "/v1/envelopes";

const KEY_HEADER: &str = "idempotency-key";

/// Sessions that are created at once.
const CONCURRENT: usize = 256;

/// The longest life of a session.
const SESSION_LIFE: Duration = Duration::from_secs(24 * 60 * 60);

pub(in crate::bench) struct Phones {
    /// The gateway's HTTP API.
    gate: GatewayAddress,
    intents: Intents,
    /// `Authorization` headers: the API key's, and by account number those of the sessions, if any.
    key: String,
    sessions: Vec<String>,
}

/// The field that names what a call has created.
#[derive(Deserialize)]
struct Created {
    #[serde(alias = "name")]
    resource: String,
}

impl Phones {
    /// Phones that use the API key of `gate`.
    pub(in crate::bench) fn with_key(
        gate: &GatewayAddress,
        intents: Intents,
    ) -> anyhow::Result<Self> {
        let key = gate.shown().get(AUTHORIZATION).context("there is no API key")?.to_str()?;
        Ok(Self { gate: gate.clone(), intents, key: key.to_owned(), sessions: Vec::new() })
    }

    /// Gives every account a session, which its calls then use.
    pub(in crate::bench) async fn sign_in(&mut self, lane: &Lane) -> anyhow::Result<()> {
        let method = &lane.method("/paycore.v1.Credentials/CreateCustomerSession")?;
        let intents = self.intents;
        let creating = stream::iter(0..intents.accounts).map(|account| async move {
            let request = v1::CreateCustomerSessionRequest {
                idempotency_key: "session".to_owned(),
                account: intents.account(account).to_string(),
                ttl: Some(SESSION_LIFE.try_into()?),
                ..Default::default()
            };
            let v1::IssuedCredential { secret, .. } = demand(lane, method, &request).await?;
            anyhow::Ok(format!("Bearer {secret}"))
        });
        self.sessions = creating.buffered(CONCURRENT).try_collect().await?;
        Ok(())
    }

    pub(super) fn pool(&self) -> Pool {
        Pool::to(&self.gate)
    }

    fn credential(&self, account: u32) -> &str {
        usize::try_from(account).ok().and_then(|at| self.sessions.get(at)).unwrap_or(&self.key)
    }

    /// Keeps up to `calls` claims and as many views in flight, until the run ends.
    pub(in crate::bench) async fn run(&self, load: &SharedLoad, calls: usize) {
        let pool = self.pool();
        let views = view_with(load, calls, async |view| self.view(&pool, view).await);
        tokio::join!(self.claims(&pool, load, calls), views);
    }

    async fn claims(&self, pool: &Pool, load: &SharedLoad, calls: usize) {
        let clock = load.lock().clock;
        let call = async |item: Item| {
            let claim = load.lock().claim_of(&item).expect("a claim waits for its envelope");
            let heard = self.claim(pool, &claim).await;
            load.lock().answered(item, &heard, clock.now());
            if matches!(heard, AttemptResult::Failed { .. }) {
                tokio::time::sleep(RECONNECT_AFTER).await;
            }
        };
        let (mut open, mut items) = (FuturesUnordered::new(), Vec::new());
        loop {
            let turn = load.lock().take(calls.saturating_sub(open.len()), &mut items);
            open.extend(items.drain(..).map(&call));
            match turn {
                Turn::Send if open.len() < calls => {}
                Turn::Wait(then) => tokio::select! {
                    Some(()) = open.next() => {}
                    () = clock.sleep_until(then) => {}
                },
                Turn::Send | Turn::Over => {
                    if open.next().await.is_none() {
                        return;
                    }
                }
            }
        }
    }

    async fn claim(&self, pool: &Pool, Claim { key, envelope, receiver }: &Claim) -> AttemptResult {
        let json = format!(r#"{{"receiver_account":"{receiver}"}}"#);
        let call = Call {
            path: &format!("/v1/envelopes/{envelope}:claim"),
            credential: self.credential(self.intents.number(*receiver).unwrap_or_default()),
            post: Some(Post { key: (KEY_HEADER, &String::from_utf8_lossy(key)), json: &json }),
        };
        pool.call(&call, |response| response.result()).await.unwrap_or_else(|none| none)
    }

    /// Reads an envelope as a random customer. A stale read is good enough.
    async fn view(&self, pool: &Pool, view: View) -> Option<EnvelopeAnswer> {
        let call = Call {
            path: &format!("/v1/envelopes/{}?stale_ok=true", view.envelope),
            credential: self.credential(rand::random_range(0..self.intents.accounts)),
            post: None,
        };
        pool.call(&call, |response| serde_json::from_slice(response.body).ok()).await.ok()?
    }

    /// Makes one attempt at a send, whose body is `json`.
    pub(super) async fn send(
        &self,
        pool: &Pool,
        sender: u32,
        key: &str,
        signature: Option<&v1::DeviceSignature>,
        json: &str,
    ) -> Attempt {
        let (header, value) = match signature {
            Some(signature) => (wire::signature::HEADER, signature_header(signature, key)),
            None => (KEY_HEADER, quoted(key)),
        };
        let post = Some(Post { key: (header, &value), json });
        let call = Call { path: SEND_PATH, credential: self.credential(sender), post };
        pool.call(&call, created).await?
    }

    /// Makes one attempt to authorize a send with the password.
    pub(super) async fn authorize(
        &self,
        pool: &Pool,
        sender: u32,
        key: &str,
        password: &str,
        send: &v1::CreateEnvelopeRequest,
    ) -> Attempt {
        let payment =
            json!({"kind": "envelope", "order_key": send.idempotency_key, "amount": amount(send)});
        let json = json!({"password": password, "payments": [payment]}).to_string();
        let call = Call {
            path: &format!("/v1/accounts/{}/authorizations", send.sender_account),
            credential: self.credential(sender),
            post: Some(Post { key: (KEY_HEADER, &quoted(key)), json: &json }),
        };
        pool.call(&call, created).await?
    }
}

/// The body of a send with random shares.
pub(super) fn send_json(send: &v1::CreateEnvelopeRequest) -> String {
    let mut body = serde_json::Map::new();
    let mut put = |name: &str, value| body.insert(name.to_owned(), value);
    put("sender_account", json!(send.sender_account));
    put("amount", amount(send));
    put("share_count", json!(send.share_count));
    put("split", json!("lucky"));
    if !send.greeting.is_empty() {
        put("greeting", json!(send.greeting));
    }
    if let Some(ttl) = send.ttl {
        put("ttl_ms", json!(ttl.seconds.saturating_mul(1_000)));
    }
    serde_json::Value::from(body).to_string()
}

fn amount(send: &v1::CreateEnvelopeRequest) -> serde_json::Value {
    json!({"amount": send.amount.as_ref().map(|money| money.units_minor), "currency": CURRENCY})
}

/// A key with spaces needs quotes in its own header.
fn quoted(key: &str) -> String {
    format!("\"{key}\"")
}

fn signature_header(signature: &v1::DeviceSignature, idempotency_key: &str) -> String {
    url::form_urlencoded::Serializer::new(String::new())
        .append_pair("key", &signature.key)
        .append_pair("expires", &signature.expire_ms.to_string())
        .append_pair("idempotency_key", idempotency_key)
        .append_pair("public_key", &BASE64_URL_SAFE_NO_PAD.encode(&signature.public_key))
        .append_pair("signature", &BASE64_URL_SAFE_NO_PAD.encode(&signature.signature))
        .finish()
}

fn created(response: &Response<'_>) -> Attempt {
    if !response.status.is_success() {
        return Err(response.result());
    }
    let created = serde_json::from_slice(response.body).map_err(|_| AttemptResult::nonsense());
    created.map(|Created { resource }| resource)
}
