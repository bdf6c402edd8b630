//! A client for the HTTP API that keeps each request together with its answer.

use std::fmt::Debug;
use std::time::{Duration, Instant};

use futures::StreamExt as _;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::support::PATIENCE;

/// Pause between two attempts of [`eventually`].
const POLL: Duration = Duration::from_millis(20);

/// Requests that [`Api::send_all`] has in flight.
const IN_FLIGHT: usize = 16;

/// Repeats `attempt` until it succeeds. Panics with the last error after [`PATIENCE`].
pub(crate) fn eventually<T, E: Debug>(what: &str, mut attempt: impl FnMut() -> Result<T, E>) -> T {
    let began = Instant::now();
    loop {
        match attempt() {
            Ok(value) => return value,
            Err(last) => assert!(began.elapsed() < PATIENCE, "{what}: last saw {last:?}"),
        }
        std::thread::sleep(POLL);
    }
}

/// An HTTP request: a POST if it has an idempotency key, otherwise a GET.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Request {
    /// The path and query after `/v1/`.
    pub(crate) path: String,
    pub(crate) key: Option<String>,
    pub(crate) body: Value,
    /// The caller's API key; the operator's when absent.
    pub(crate) api_key: Option<String>,
    /// The value of `Paycore-Signature`, which then carries the idempotency key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) signature: Option<String>,
}

impl Request {
    pub(crate) fn get(path: &str) -> Self {
        Self { path: path.to_owned(), ..Self::default() }
    }

    pub(crate) fn post(path: &str, key: &str, body: Value) -> Self {
        Self { key: Some(key.to_owned()), body, ..Self::get(path) }
    }
}

/// A request and its final answer.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Exchange {
    pub(crate) request: Request,
    pub(crate) status: u16,
    pub(crate) answer: Value,
}

impl Exchange {
    pub(crate) fn is_success(&self) -> bool {
        (200..300).contains(&self.status)
    }

    /// The answer, which must be a success.
    pub(crate) fn success(self) -> Value {
        assert!(self.is_success(), "{self:?}");
        self.answer
    }
}

/// A connection to one gateway.
pub(crate) struct Api {
    address: String,
    operator_key: String,
    client: reqwest::Client,
    runtime: tokio::runtime::Runtime,
}

impl Api {
    pub(crate) fn new(address: &str, operator_key: &str) -> Self {
        let client = app::outbound::trusting([]).no_proxy();
        Self {
            address: address.to_owned(),
            operator_key: operator_key.to_owned(),
            client: client.timeout(PATIENCE).build().unwrap(),
            runtime: tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap(),
        }
    }

    pub(crate) fn operator_key(&self) -> &str {
        &self.operator_key
    }

    /// Sends a request until its answer is final.
    pub(crate) fn send(&self, request: &Request) -> Exchange {
        eventually(&request.path, || self.runtime.block_on(self.attempt(request)))
    }

    /// Sends independent requests side by side. The answers are in the requests' order.
    pub(crate) fn send_all<'a>(
        &self,
        requests: impl IntoIterator<Item = &'a Request>,
    ) -> Vec<Exchange> {
        let attempts = futures::stream::iter(requests)
            .map(|request| async move { self.attempt(request).await.map_err(|_| request) });
        let attempts: Vec<_> = self.runtime.block_on(attempts.buffered(IN_FLIGHT).collect());
        attempts
            .into_iter()
            .map(|attempt| attempt.unwrap_or_else(|request| self.send(request)))
            .collect()
    }

    /// Reads a resource that exists.
    pub(crate) fn get(&self, path: &str) -> Value {
        self.send(&Request::get(path)).success()
    }

    /// Sends a new request that must succeed.
    pub(crate) fn post(&self, path: &str, body: Value) -> Value {
        let key = format!("new-{:032x}", rand::random::<u128>());
        self.send(&Request::post(path, &key, body)).success()
    }

    /// Waits until the field at a JSON pointer of a resource has a value.
    pub(crate) fn expect(&self, path: &str, pointer: &str, expected: impl Into<Value>) {
        let expected = expected.into();
        eventually(&format!("{pointer} of {path} becomes {expected}"), || {
            let read = self.get(path);
            if read.pointer(pointer) == Some(&expected) { Ok(()) } else { Err(read.to_string()) }
        });
    }

    /// A card's debit asks for the answer that every release gives, because some of the banks are offline.
    async fn attempt(&self, request: &Request) -> Result<Exchange, String> {
        let is_plan = request.path.ends_with(":plan");
        if request.path.ends_with(":top-up")
            || (request.body.get("from_card").is_some() && !is_plan)
        {
            let mut early = request.clone();
            early.body["no_wait"] = Value::Bool(true);
            let exchange = self.exchange(&early).await?;
            // A release that does not know the field never waits.
            if exchange.status != 400 {
                return Ok(Exchange { request: request.clone(), ..exchange });
            }
        }
        self.exchange(request).await
    }

    async fn exchange(&self, request: &Request) -> Result<Exchange, String> {
        let url = format!("http://{}/v1/{}", self.address, request.path);
        let call = match &request.key {
            Some(key) => {
                let call = match &request.signature {
                    Some(signature) => self.client.post(url).header("Paycore-Signature", signature),
                    None => self.client.post(url).header("Idempotency-Key", key),
                };
                call.header("Content-Type", "application/json").body(request.body.to_string())
            }
            None => self.client.get(url),
        };
        let call = call.bearer_auth(request.api_key.as_ref().unwrap_or(&self.operator_key));
        let response = call.send().await.map_err(|error| error.to_string())?;
        let status = response.status().as_u16();
        let text = response.text().await.map_err(|error| error.to_string())?;
        let answer: Value = serde_json::from_str(&text).map_err(|_| format!("{status}: {text}"))?;
        if answer["retryable"] == true {
            return Err(text);
        }
        Ok(Exchange { request: request.clone(), status, answer })
    }
}

/// The string in a JSON value.
pub(crate) fn text(value: &Value) -> String {
    value.as_str().unwrap_or_else(|| panic!("{value} is not a string")).to_owned()
}
