//! The output of `paycore webhook`.

use client::{DeliveryFailure, EndpointDetails, EndpointState, EventFilter};
use serde::Serialize;

use app::output::{Paint, Show, time};

/// A past or scheduled delivery attempt.
#[derive(Debug, Serialize)]
struct AttemptView {
    event: String,
    time: String,
    tries: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    failure: Option<&'static str>,
    is_given_up: bool,
}

#[derive(Debug, Serialize)]
pub(super) struct EndpointView {
    account: String,
    url: String,
    state: &'static str,
    without_postings: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    header_name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    resume_time: Option<String>,
    retry_count: u32,
    given_up_count: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    given_up_after: Option<String>,
    retries: Vec<AttemptView>,
    deliveries: Vec<AttemptView>,
}

impl EndpointView {
    pub(super) fn new(details: &EndpointDetails) -> Self {
        let endpoint = &details.endpoint;
        let state = match endpoint.state {
            EndpointState::On => "on",
            EndpointState::Off => "off",
            EndpointState::Gone => "gone",
        };
        let retries = endpoint.retries.iter().map(|retry| AttemptView {
            event: retry.event.to_string(),
            time: time(retry.next),
            tries: retry.tries,
            status: None,
            failure: None,
            is_given_up: false,
        });
        let deliveries = details.deliveries().map(|(delivery, failure)| AttemptView {
            event: delivery.event.to_string(),
            time: time(delivery.at),
            tries: delivery.tries,
            status: Some(delivery.status),
            failure: failure.map(DeliveryFailure::name),
            is_given_up: delivery.is_given_up,
        });
        Self {
            account: endpoint.account.to_string(),
            url: endpoint.url.clone(),
            state,
            without_postings: endpoint.filter == EventFilter::WithoutPostings,
            header_name: details.header_name.clone(),
            resume_time: details.resumes_at.map(time),
            retry_count: details.retry_count,
            given_up_count: details.given_up_count,
            given_up_after: details.given_up_after.map(|event| event.to_string()),
            retries: retries.collect(),
            deliveries: deliveries.collect(),
        }
    }
}

impl Show for EndpointView {
    fn text(&self, paint: Paint) -> String {
        let filter = if self.without_postings { ", without postings" } else { "" };
        let mut lines = vec![
            format!("endpoint   {}", paint.bold(&self.url)),
            format!("state      {}{filter}", self.state),
        ];
        lines.extend(self.header_name.iter().map(|name| format!("header     {name}")));
        lines.extend(
            self.resume_time.iter().map(|at| format!("paused     until {at} (Retry-After)")),
        );
        if self.retry_count > 0 {
            lines.push(format!("retries    {} waiting", self.retry_count));
        }
        if let Some(after) = &self.given_up_after {
            let replay = format!("paycore webhook replay {} --after {after}", self.account);
            lines.push(format!("given up   {}; to send again: {replay}", self.given_up_count));
        }
        for AttemptView { event, time, tries, status, failure, is_given_up } in &self.deliveries {
            let result = match status {
                Some(0) | None => format!("failed ({})", failure.unwrap_or_default()),
                Some(status) => format!("HTTP {status}"),
            };
            let end = if *is_given_up { ", given up" } else { "" };
            lines.push(format!("{time} {event} · attempt {tries}: {result}{end}"));
        }
        for AttemptView { event, time, tries, .. } in &self.retries {
            lines.push(format!("{time} {event} · attempt {}: scheduled", tries.saturating_add(1)));
        }
        lines.join("\n")
    }
}

#[derive(Serialize)]
pub(crate) struct SecretView {
    pub(crate) signing_secrets: Vec<String>,
    pub(crate) sealing_keys: Vec<String>,
}

impl Show for SecretView {
    fn text(&self, _: Paint) -> String {
        let signing = self.signing_secrets.iter().map(|secret| format!("signing secret  {secret}"));
        let encryption = self.sealing_keys.iter().map(|key| format!("encryption key  {key}"));
        signing.chain(encryption).collect::<Vec<_>>().join("\n")
    }
}
