//! One run: the cluster, its merchant, and the delivery of the merchant's events to the receiver.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use standardwebhooks::Webhook;

use crate::api::{Api, Json, fen};
use crate::cluster::Cluster;
use crate::keys::{Keys, MERCHANT};
use crate::receiver::Receiver;
use crate::tap::{Call, Tap};
use crate::wait::until;

/// Long enough for a webhook's first retries and a bank's first inquiries.
pub(crate) const RETRY_WAIT: Duration = Duration::from_secs(40);

struct Event {
    id: String,
    kind: String,
    subject: String,
}

pub(crate) struct Session {
    pub(crate) cluster: Cluster,
    pub(crate) api: Api,
    /// The proxy between the cluster and its bank.
    pub(crate) bank: Arc<Tap>,
    pub(crate) receiver: Receiver,
    /// Where the cluster sends the merchant's webhooks.
    pub(crate) webhooks: Arc<Tap>,
    /// Signs with the endpoint's key.
    pub(crate) signer: Webhook,
    /// The merchant's live service.
    pub(crate) service: String,
    /// The merchant's events that have been read so far, oldest first.
    events: Vec<Event>,
    /// The ids of the events that need no further delivery.
    handled: BTreeSet<String>,
}

impl Session {
    pub(crate) async fn start(
        keys: &Keys,
        receiver: Receiver,
        header: Option<Value>,
    ) -> Result<Self> {
        let client = app::outbound::trusting([]).no_proxy().build()?;
        let (cluster, api, bank) = Cluster::start(keys, &client).await?;
        let mut session = Self {
            cluster,
            api,
            bank,
            receiver,
            webhooks: Tap::start(None, client).await?,
            signer: Webhook::new(&keys.signing_secret)?,
            service: String::new(),
            events: Vec::new(),
            handled: BTreeSet::new(),
        };
        session.open_merchant(header).await?;
        Ok(session)
    }

    async fn open_merchant(&mut self, header: Option<Value>) -> Result<()> {
        let account = json!({
            "account": MERCHANT.to_string(),
            "currency_code": "CNY",
            "opening_balance": fen(100_000),
        });
        let merchant = self.api.post("accounts", account).await?;
        // An endpoint gets only the events that follow its creation.
        self.reset().await?;
        let endpoint =
            json!({"url": format!("http://{}/", self.webhooks.address), "header": header});
        self.api.post(&format!("{merchant}/endpoint:set"), endpoint).await?;
        let application = json!({
            "merchant_account": merchant,
            "code": "sandbox",
            "mode": "deposit_free",
            "threshold": 500,
            "risk_cap": fen(29_900),
        });
        self.service = self.api.post("services", application).await?;
        self.api.post(&format!("{}:waive", self.service), json!({"to": "live"})).await.map(drop)
    }

    /// Ends all faults and drops undelivered events, so that a failed scenario does not fail the next.
    pub(crate) async fn reset(&mut self) -> Result<()> {
        self.cluster.check_alive()?;
        self.cluster.start_nodes()?;
        self.bank.heal();
        self.webhooks.heal();
        self.take_unhandled().await.map(drop)
    }

    /// Delivers every event that is not handled yet, in order.
    pub(crate) async fn deliver(&mut self) -> Result<()> {
        for id in self.take_unhandled().await? {
            let webhook = self.first_attempt(&id).await?;
            self.receiver.must_process(&webhook).await?;
        }
        Ok(())
    }

    /// Waits for a subject's event, such as `charge.paid`, checks that it is the only one, and returns its id.
    pub(crate) async fn event(&mut self, subject: &str, kind: &str) -> Result<String> {
        until(kind, async || {
            let mut found = self.find(subject, kind).await?;
            ensure!(found.len() <= 1, "{subject} has {} events {kind}", found.len());
            Ok(found.pop())
        })
        .await
    }

    /// The ids of a subject's events of one kind so far.
    pub(crate) async fn find(&mut self, subject: &str, kind: &str) -> Result<Vec<String>> {
        self.read_events().await?;
        let kind = format!("paycore.{kind}.v1");
        let found =
            self.events.iter().filter(|event| event.subject == subject && event.kind == kind);
        Ok(found.map(|event| event.id.clone()).collect())
    }

    /// The webhook of [`Self::event`], which the scenario then delivers itself.
    pub(crate) async fn intercept(&mut self, subject: &str, kind: &str) -> Result<Call> {
        let id = self.event(subject, kind).await?;
        let webhook = self.first_attempt(&id).await?;
        self.handled.insert(id);
        Ok(webhook)
    }

    /// Stops losing webhooks, and advances the clock until the cluster has sent this one again.
    pub(crate) async fn retry_of(&self, lost: &Call) -> Result<Call> {
        self.webhooks.heal();
        until("the cluster to retry a webhook", async || {
            self.api.advance(RETRY_WAIT).await?;
            Ok(self.attempts(lost.header("webhook-id")).into_iter().nth(1))
        })
        .await
    }

    async fn first_attempt(&self, id: &str) -> Result<Call> {
        until("a webhook", async || Ok(self.attempts(id).into_iter().next())).await
    }

    fn attempts(&self, id: &str) -> Vec<Call> {
        self.webhooks.calls(|call| call.header("webhook-id") == id)
    }

    async fn take_unhandled(&mut self) -> Result<Vec<String>> {
        self.read_events().await?;
        let ids = self.events.iter().map(|event| event.id.clone());
        Ok(ids.filter(|id| self.handled.insert(id.clone())).collect())
    }

    async fn read_events(&mut self) -> Result<()> {
        loop {
            let cursor = self.events.last().map(|last| format!("?cursor={}", last.id));
            let page = self
                .api
                .get(&format!("accounts/{MERCHANT}/events{}", cursor.unwrap_or_default()))
                .await?;
            let events =
                page.get("data").and_then(Value::as_array).context("a page has no data")?;
            self.events.extend(events.iter().map(|event| Event {
                id: event.text("/id").to_owned(),
                kind: event.text("/type").to_owned(),
                subject: event.text("/subject").to_owned(),
            }));
            if !page.is_true("/has_more") {
                return Ok(());
            }
        }
    }
}
