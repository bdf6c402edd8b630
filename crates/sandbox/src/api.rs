//! The cluster's HTTP API, called as a merchant's server calls it.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use reqwest::{Client, Method, RequestBuilder, Response, StatusCode};
use serde_json::{Value, json};

use crate::keys::TENANT;
use crate::wait::until;

/// Longer than the gateway's own deadline.
const CALL_MAX: Duration = Duration::from_secs(60);

/// Reads fields by JSON pointer.
pub(crate) trait Json {
    /// Returns an empty string if the field is missing.
    fn text(&self, pointer: &str) -> &str;
    fn number(&self, pointer: &str) -> Option<i64>;
    fn is_true(&self, pointer: &str) -> bool;
}

impl Json for Value {
    fn text(&self, pointer: &str) -> &str {
        self.pointer(pointer).and_then(Self::as_str).unwrap_or_default()
    }

    fn number(&self, pointer: &str) -> Option<i64> {
        self.pointer(pointer)?.as_i64()
    }

    fn is_true(&self, pointer: &str) -> bool {
        self.pointer(pointer) == Some(&Self::Bool(true))
    }
}

pub(crate) fn fen(amount: i64) -> Value {
    json!({"amount": amount, "currency": "CNY"})
}

#[derive(Clone, Debug)]
pub(crate) struct Write {
    pub(crate) path: String,
    pub(crate) key: String,
    pub(crate) body: Value,
}

impl Write {
    pub(crate) fn new(path: impl Into<String>, body: Value) -> Self {
        Self { path: path.into(), key: client::new_key(), body }
    }
}

#[derive(Debug)]
#[must_use]
pub(crate) struct Reply {
    pub(crate) status: StatusCode,
    pub(crate) body: Value,
}

impl Reply {
    pub(crate) async fn read(response: Response) -> Result<Self> {
        Ok(Self {
            status: response.status(),
            body: serde_json::from_slice(&response.bytes().await?)?,
        })
    }

    pub(crate) fn accepted(self) -> Result<Value> {
        let [code, detail, path] =
            ["/code", "/detail", "/instance"].map(|field| self.body.text(field));
        ensure!(self.status.is_success(), "{code}: {detail} ({path})");
        Ok(self.body)
    }

    pub(crate) fn rejected_with(self, code: &str) -> Result<()> {
        ensure!(self.body.text("/code") == code, "expected {code}, got {}", self.body);
        Ok(())
    }
}

pub(crate) struct Api {
    client: Client,
    address: SocketAddr,
    key: String,
}

impl Api {
    pub(crate) const fn new(client: Client, address: SocketAddr, key: String) -> Self {
        Self { client, address, key }
    }

    pub(crate) fn with_key(&self, key: String) -> Self {
        Self::new(self.client.clone(), self.address, key)
    }

    pub(crate) async fn get(&self, path: &str) -> Result<Value> {
        retry(path, &|| self.request(Method::GET, path)).await?.accepted()
    }

    /// Sends a write until its outcome is known.
    pub(crate) async fn send(&self, write: &Write) -> Result<Reply> {
        retry(&write.path, &|| self.attempt(write)).await
    }

    /// Sends a write that must succeed, and returns the name of its resource.
    pub(crate) async fn perform(&self, write: &Write) -> Result<String> {
        Ok(self.send(write).await?.accepted()?.text("/resource").to_owned())
    }

    /// [`Self::perform`] under a new key.
    pub(crate) async fn post(&self, path: &str, body: Value) -> Result<String> {
        self.perform(&Write::new(path, body)).await
    }

    /// One attempt at a write.
    pub(crate) fn attempt(&self, write: &Write) -> RequestBuilder {
        self.with_body(&write.path, &write.body).header("idempotency-key", &write.key)
    }

    /// Advances the test clock. It sends the target time, so that a retry does not advance it
    /// twice.
    pub(crate) async fn advance(&self, by: Duration) -> Result<()> {
        let now: jiff::Timestamp = self.get("clock").await?.text("/time").parse()?;
        let body = json!({"to_time": now.checked_add(by)?.to_string()});
        retry("the clock", &|| self.with_body("clock:advance", &body)).await?.accepted().map(drop)
    }

    fn with_body(&self, path: &str, body: &Value) -> RequestBuilder {
        self.request(Method::POST, path)
            .header("content-type", "application/json")
            .body(body.to_string())
    }

    fn request(&self, method: Method, path: &str) -> RequestBuilder {
        let request = self.client.request(method, format!("http://{}/v1/{path}", self.address));
        request.bearer_auth(&self.key).header("paycore-tenant", TENANT.0).timeout(CALL_MAX)
    }
}

async fn retry(what: &str, request: &dyn Fn() -> RequestBuilder) -> Result<Reply> {
    let mut last = String::new();
    let answered = Box::pin(until(what, async || {
        match request().send().await {
            Ok(response) => {
                let reply = Reply::read(response).await?;
                if !reply.body.is_true("/retryable") {
                    return Ok(Some(reply));
                }
                last = reply.body.text("/code").to_owned();
            }
            Err(why) => last = why.to_string(),
        }
        Ok(None)
    }));
    answered.await.context(last)
}
