//! Names the limit behind a gateway's `RATE_LIMITED` or `OVERLOADED`, in the message and in the metadata `limit`.

use std::collections::HashMap;
use std::time::Duration;

use tonic::Status;
use tonic_types::{ErrorDetails, StatusExt};

use super::{DOMAIN, grpc_code};
use crate::failure::Failure;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GatewayLimit {
    #[error("the tenant's rate limit is exceeded")]
    TenantRate,
    #[error("the rate limit of this session, merchant key or checkout link is exceeded")]
    CredentialRate,
    #[error("this wallet's sessions have used their half of the tenant's rate limit")]
    WalletRate,
    #[error("this account's passwords are checked one at a time, and too many are waiting")]
    AccountPasswords,
    #[error("too many password checks are waiting on this gateway")]
    GatewayPasswords,
    #[error("the tenant or the gateway has too many event watches open")]
    Watches,
    #[error("the tenant or the gateway has too many HTTP batches and payrolls in progress")]
    Batches,
    #[error("the wallet, the tenant or the gateway has too many downloads in progress")]
    Downloads,
    #[error("the tenant or the gateway has too many requests in flight")]
    Requests,
    #[error("the cluster is overloaded, and calls of this priority give way to others")]
    Priority,
}

impl GatewayLimit {
    const fn failure_and_name(self) -> (Failure, &'static str) {
        match self {
            Self::TenantRate => (Failure::RateLimited, "tenant_rate"),
            Self::CredentialRate => (Failure::RateLimited, "credential_rate"),
            Self::WalletRate => (Failure::RateLimited, "wallet_rate"),
            Self::AccountPasswords => (Failure::Overloaded, "account_passwords"),
            Self::GatewayPasswords => (Failure::Overloaded, "gateway_passwords"),
            Self::Watches => (Failure::Overloaded, "watches"),
            Self::Batches => (Failure::Overloaded, "batches"),
            Self::Downloads => (Failure::Overloaded, "downloads"),
            Self::Requests => (Failure::Overloaded, "requests"),
            Self::Priority => (Failure::Overloaded, "priority"),
        }
    }
}

/// The status for an exceeded limit. Without `wait`, it advises the catalogue's delay.
#[must_use]
pub fn exceeded(limit: GatewayLimit, wait: Option<Duration>) -> Status {
    let (failure, name) = limit.failure_and_name();
    let entry = failure.entry();
    let metadata = HashMap::from([("limit".to_owned(), name.to_owned())]);
    let mut details = ErrorDetails::with_error_info(entry.code, DOMAIN, metadata);
    details.set_retry_info(wait.or_else(|| entry.retry_after_ms.map(Duration::from_millis)));
    Status::with_error_details(grpc_code(entry), limit.to_string(), details)
}

/// The status for a tenant's exceeded rate limit, with the time to wait.
#[must_use]
pub fn rate_limited(wait: Duration) -> Status {
    exceeded(GatewayLimit::TenantRate, Some(wait))
}
