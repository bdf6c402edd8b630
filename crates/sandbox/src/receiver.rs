//! Calls the merchant's receiver, and judges its answers.
//!
//! A receiver must acknowledge a duplicate like the original, so its status cannot show that it
//! deduplicates. It shows that with the response header [`DUPLICATE`].

use std::fmt;
use std::time::Duration;

use anyhow::Result;
use reqwest::{Client, StatusCode, Url};
use serde_json::Value;

use crate::api::Json;
use crate::tap::Call;

const DUPLICATE: &str = "Paycore-Duplicate";

/// The cluster's default webhook timeout.
const ANSWER_MAX: Duration = Duration::from_secs(15);

/// A wrong response from the receiver. Any other error in a scenario is the sandbox's own.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct ReceiverFault(String);

#[derive(Clone, Debug, PartialEq, Eq)]
enum Answer {
    Processed,
    Duplicate,
    Status(StatusCode),
    Nothing(String),
}

impl Answer {
    /// 410 does not refuse a single message: it disables the endpoint.
    fn is_refusal(&self) -> bool {
        matches!(self, Self::Status(status) if status.as_u16() >= 400 && *status != StatusCode::GONE)
    }
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Processed => f.write_str("was accepted as new"),
            Self::Duplicate => f.write_str("was accepted as a duplicate"),
            Self::Status(status) => write!(f, "got {status}"),
            Self::Nothing(why) => write!(f, "got no response ({why})"),
        }
    }
}

pub(crate) struct Receiver {
    client: Client,
    url: Url,
    /// The number of calls since the last reset.
    pub(crate) calls: u32,
}

impl Receiver {
    pub(crate) const fn new(client: Client, url: Url) -> Self {
        Self { client, url, calls: 0 }
    }

    /// Sends a genuine event that is new to the receiver.
    pub(crate) async fn must_process(&mut self, webhook: &Call) -> Result<()> {
        let answer = self.call(webhook).await;
        let event: Value = serde_json::from_slice(&webhook.body)?;
        let what = event.text("/type");
        require(
            answer == Answer::Processed,
            format!("a new {what} {answer}; process it and answer 2xx"),
        )
    }

    /// Sends a later attempt at an event that the receiver has processed.
    pub(crate) async fn must_deduplicate(&mut self, webhook: &Call) -> Result<()> {
        let answer = self.call(webhook).await;
        let fault =
            format!("a repeated event {answer}; skip it, and answer 2xx with `{DUPLICATE}: true`");
        require(answer == Answer::Duplicate, fault)
    }

    /// Sends the same bytes again. The receiver may refuse them or treat them as a duplicate.
    pub(crate) async fn must_ignore(&mut self, webhook: &Call) -> Result<()> {
        let answer = self.call(webhook).await;
        let fault = format!("a replayed message {answer}; deduplicate by the event's id");
        require(answer == Answer::Duplicate || answer.is_refusal(), fault)
    }

    /// Sends a message that must fail verification. `what` describes its defect.
    pub(crate) async fn must_refuse(&mut self, webhook: &Call, what: &str) -> Result<()> {
        let answer = self.call(webhook).await;
        require(
            answer.is_refusal(),
            format!("a message {what} {answer}; verify it, and answer 401"),
        )
    }

    /// Sends a new event four times at once. A copy may be refused, because the cluster would retry it.
    pub(crate) async fn must_process_once(&mut self, webhook: &Call) -> Result<()> {
        const COPIES: u32 = 4;
        self.calls = self.calls.saturating_add(COPIES);
        let answers = futures::future::join_all((0..COPIES).map(|_| self.post(webhook))).await;
        for answer in &answers {
            let is_valid =
                matches!(answer, Answer::Processed | Answer::Duplicate) || answer.is_refusal();
            require(is_valid, format!("one of {COPIES} simultaneous copies {answer}"))?;
        }
        let new = answers.iter().filter(|answer| **answer == Answer::Processed).count();
        let fault = format!(
            "{new} of {COPIES} simultaneous copies were accepted as new; deduplicate atomically"
        );
        require(new == 1, fault)
    }

    async fn call(&mut self, webhook: &Call) -> Answer {
        self.calls = self.calls.saturating_add(1);
        self.post(webhook).await
    }

    async fn post(&self, webhook: &Call) -> Answer {
        let request = self.client.post(self.url.clone()).timeout(ANSWER_MAX);
        match request.headers(webhook.headers.clone()).body(webhook.body.clone()).send().await {
            Err(why) => Answer::Nothing(app::outbound::cause(why).root_cause().to_string()),
            Ok(response) if !response.status().is_success() => Answer::Status(response.status()),
            Ok(response) => match response.headers().get(DUPLICATE) {
                Some(value) if value.as_bytes().eq_ignore_ascii_case(b"true") => Answer::Duplicate,
                Some(_) | None => Answer::Processed,
            },
        }
    }
}

fn require(holds: bool, fault: String) -> Result<()> {
    if holds { Ok(()) } else { Err(ReceiverFault(fault).into()) }
}
