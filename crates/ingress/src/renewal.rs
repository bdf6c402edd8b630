//! Asks clients to reconnect from time to time.
//!
//! A Kubernetes Service, like any balancer of TCP, picks a gateway once for each connection. Without renewal, an added gateway would
//! get none of the clients that are already connected. Nothing is cut off: a gRPC client gets a GOAWAY, after which its open calls and
//! streams go on for as long as they like, and an HTTP client gets `Connection: close` with a response.

use std::time::Duration;

use access::Remote;
use tonic::codegen::http::HeaderMap;
use tonic::codegen::http::header::USER_AGENT;

/// Each of this many connections in a row gets another age, so that clients that connected together do not return together.
const STEPS: u32 = 64;

/// The age at which a connection is renewed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Renewal {
    pub(crate) age_min: Duration,
}

impl Default for Renewal {
    /// Soon enough for an autoscaler, and rare enough that handshakes cost nothing. The Rust SDK's sessions rely on this age.
    fn default() -> Self {
        Self { age_min: Duration::from_secs(120) }
    }
}

impl Renewal {
    /// Up to a quarter above the least age.
    fn age_of(self, remote: &Remote) -> Duration {
        let step = remote.number().checked_rem(STEPS.into()).and_then(|it| it.try_into().ok());
        let extra = self.age_min.saturating_mul(step.unwrap_or(0)).checked_div(4 * STEPS);
        self.age_min.saturating_add(extra.unwrap_or_default())
    }

    /// Whether an HTTP connection should end with the next response.
    pub(crate) fn is_due(self, remote: &Remote) -> bool {
        remote.age() >= self.age_of(remote)
    }

    /// Waits until a gRPC connection should get its GOAWAY. For some clients, that is never.
    pub(crate) async fn until_due(self, remote: &Remote) {
        loop {
            tokio::time::sleep(self.age_of(remote)).await;
            if remote.is_movable() {
                return;
            }
        }
    }
}

/// Whether a call comes from a library that resends by itself what a GOAWAY has kept from being sent. The gRPC project's libraries
/// do. tonic instead fails the next call, unless our SDK is around it and says so.
pub(crate) fn follows_goaway(headers: &HeaderMap) -> bool {
    let agent = headers.get(USER_AGENT).and_then(|agent| agent.to_str().ok()).unwrap_or_default();
    let names = |product: &str| agent.split(' ').any(|word| word.starts_with(product));
    names("paycore-sdk/") || (names("grpc-") && !names("tonic/"))
}
