//! A webhook endpoint with the reasons for its failed deliveries.

use ledger::{EventId, Time};
use wire::proto::v1;

use crate::events::{Delivery, Endpoint};
use crate::posted::time;

/// Why a webhook delivery failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum DeliveryFailure {
    /// The response had a status other than 2xx.
    HttpStatus,
    /// No response came within the timeout, 15 seconds by default.
    Timeout,
    /// Nothing listens on the port.
    ConnectionRefused,
    /// The host was unreachable, closed the connection, or did not speak HTTP.
    ConnectionFailed,
    /// The host name did not resolve.
    Dns,
    /// The TLS handshake failed, for example on an expired or untrusted certificate.
    Tls,
    /// The address is private, or has no TLS.
    BlockedAddress,
    /// The cluster's egress proxy was unreachable, or refused the tunnel.
    Proxy,
    /// The node could not build the request.
    Internal,
    /// The event was given up to make room in the retry queue.
    RetryQueueFull,
    /// The cause was not recorded (feature level 1), or is newer than this SDK.
    Unknown,
}

impl DeliveryFailure {
    /// The name in the HTTP API, such as `connection_refused`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::HttpStatus => "http_status",
            Self::Timeout => "timeout",
            Self::ConnectionRefused => "connection_refused",
            Self::ConnectionFailed => "connection_failed",
            Self::Dns => "dns",
            Self::Tls => "tls",
            Self::BlockedAddress => "blocked_address",
            Self::Proxy => "proxy",
            Self::Internal => "internal",
            Self::RetryQueueFull => "retry_queue_full",
            Self::Unknown => "unknown",
        }
    }

    fn read(delivery: &v1::EndpointDelivery) -> Option<Self> {
        use v1::DeliveryFailure as Wire;
        let failure = match delivery.failure() {
            Wire::HttpStatus => Self::HttpStatus,
            Wire::Timeout => Self::Timeout,
            Wire::ConnectionRefused => Self::ConnectionRefused,
            Wire::ConnectionFailed => Self::ConnectionFailed,
            Wire::Dns => Self::Dns,
            Wire::Tls => Self::Tls,
            Wire::BlockedAddress => Self::BlockedAddress,
            Wire::Proxy => Self::Proxy,
            Wire::Internal => Self::Internal,
            Wire::RetryQueueFull => Self::RetryQueueFull,
            Wire::Unknown | Wire::Unspecified => Self::Unknown,
        };
        (!(200..300).contains(&delivery.status)).then_some(failure)
    }
}

/// The result of [`crate::Client::endpoint_details`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct EndpointDetails {
    /// The endpoint.
    pub endpoint: Endpoint,
    /// The name of the custom header, if there is one.
    pub header_name: Option<String>,
    /// When deliveries resume, in log time. Present only during a pause requested with `Retry-After`.
    pub resumes_at: Option<Time>,
    /// The number of events that await a retry. [`Endpoint::retries`] lists up to 128 of them.
    pub retry_count: u32,
    /// The number of events that were given up at feature level 3 or later, and not replayed since.
    pub given_up_count: u32,
    /// A replay after this id includes every event that was given up.
    pub given_up_after: Option<EventId>,
    failures: Vec<Option<DeliveryFailure>>,
}

impl EndpointDetails {
    /// The latest delivery attempts, oldest first, each with its reason if it failed.
    pub fn deliveries(&self) -> impl Iterator<Item = (Delivery, Option<DeliveryFailure>)> {
        self.endpoint.deliveries.iter().copied().zip(self.failures.iter().copied())
    }

    pub(crate) fn read(endpoint: &v1::Endpoint) -> Option<Self> {
        Some(Self {
            endpoint: Endpoint::read(endpoint)?,
            header_name: Some(endpoint.header_name.clone()).filter(|name| !name.is_empty()),
            resumes_at: time(endpoint.resume_time.as_ref()),
            retry_count: endpoint.retry_count,
            given_up_count: endpoint.given_up_count,
            given_up_after: endpoint.given_up_after.parse().ok(),
            failures: endpoint.deliveries.iter().map(DeliveryFailure::read).collect(),
        })
    }
}
