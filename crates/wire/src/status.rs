//! Converts rejections, failures and refusals to `google.rpc.Status`, and back. No other module
//! maps errors to gRPC codes.
//!
//! Every paycore status has exactly one `ErrorInfo` of domain [`DOMAIN`], whose reason is the error
//! code. It also has `RetryInfo` if the catalogue names a delay, and `BadRequest` if fields are
//! invalid.
//!
//! A status without that `ErrorInfo` comes from a proxy or a broken connection. The request's
//! outcome is then unknown, unless the connection was never made. [`DecodedStatus`] tells these cases apart.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use ledger::Rejection;
use strum::IntoEnumIterator as _;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt};

use crate::admin_error::AdminError;
use crate::catalogue::{self, Entry, Kind};
use crate::convert::{FieldViolation, Refusal};
use crate::failure::Failure;
use crate::proto::cluster::Leader;
use crate::reply;

mod limit;
mod shorten;
mod subject;
#[cfg(test)]
mod tests;

pub use limit::{GatewayLimit, exceeded, rate_limited};
pub use subject::rejection_of;

/// The `ErrorInfo` domain of paycore's error codes.
pub const DOMAIN: &str = "paycore";

/// Metadata of `ErrorInfo`: the leader's node id.
const LEADER_ID: &str = "leader_id";
/// Metadata of `ErrorInfo`: the leader's address.
const LEADER_ADDRESS: &str = "leader_address";
/// Metadata of `ErrorInfo`: `true` if the rejection is replayed.
pub const REPLAYED: &str = "replayed";
/// A gRPC trailer of `GetAlias`, which says that the missing alias was deleted.
pub const ALIAS_DELETED: &str = "paycore-alias-deleted";

/// A rejection as a status. A test checks that every rejection is in the catalogue.
#[must_use]
pub fn rejection(rejection: &Rejection, replayed: bool) -> Status {
    worded_rejection(rejection, replayed, rejection.to_string())
}

fn worded_rejection(rejection: &Rejection, replayed: bool, message: String) -> Status {
    let entry = catalogue::find(rejection.code()).expect("every rejection is in the catalogue");
    let mut metadata: HashMap<String, String> =
        reply::operands(rejection).map(|(name, value)| (name.to_owned(), value)).collect();
    if replayed {
        metadata.insert(REPLAYED.to_owned(), true.to_string());
    }
    coded(entry, message, metadata, &[])
}

/// A rejection that already has its message and metadata, as a status.
#[must_use]
pub fn rejected(rejected: crate::proto::v1::Rejected) -> Status {
    let Some(entry) = catalogue::find(&rejected.code) else {
        return failure(Failure::OutcomeUnknown, None);
    };
    let mut metadata = rejected.metadata;
    if rejected.replayed {
        metadata.insert(REPLAYED.to_owned(), true.to_string());
    }
    coded(entry, rejected.message, metadata, &[])
}

/// A failure as a status. `leader` is the node to retry at, if known.
#[must_use]
pub fn failure(failure: Failure, leader: Option<&Leader>) -> Status {
    let metadata = leader.map(|leader| {
        HashMap::from([
            (LEADER_ID.to_owned(), leader.node_id.to_string()),
            (LEADER_ADDRESS.to_owned(), leader.address.clone()),
        ])
    });
    coded(failure.entry(), failure.to_string(), metadata.unwrap_or_default(), &[])
}

/// The cause of a read that ran out of time although the archive works.
pub const ARCHIVE_SLOW: &str = "the archive is slow, and a retry continues with what has arrived";

/// A failure, with its cause added to the message.
#[must_use]
pub fn failure_because(failure: Failure, cause: &str) -> Status {
    coded(failure.entry(), format!("{failure}: {cause}"), HashMap::new(), &[])
}

/// A refusal as a status. One that is too large for gRPC's trailers is shortened, and keeps the
/// whole refusal as its source for the HTTP API, which has no such limit.
#[must_use]
pub fn refusal(refusal: &Refusal) -> Status {
    let mut metadata = HashMap::new();
    if let Refusal::CursorLost { since, .. } = refusal {
        metadata.insert("since".to_owned(), crate::convert::timestamp(*since).to_string());
    }
    if matches!(refusal, Refusal::Unauthenticated(crate::convert::CredentialFault::WalletClosed)) {
        metadata.insert("cause".to_owned(), "wallet_closed".to_owned());
    }
    let whole = coded(refusal.entry(), refusal.to_string(), metadata, &refusal.violations());
    if shorten::fits(&whole) {
        return whole;
    }
    let mut short = shorten::shorten(refusal);
    short.set_source(Arc::new(refusal.clone()));
    short
}

#[must_use]
pub fn admin_error(admin_error: AdminError) -> Status {
    admin_error_saying(admin_error, admin_error.to_string())
}

/// Like [`admin_error`], with a more exact message.
#[must_use]
pub fn admin_error_saying(admin_error: AdminError, message: String) -> Status {
    let numbers = admin_error.numbers().into_iter();
    let metadata = numbers.map(|(name, value)| (name.to_owned(), value.to_string())).collect();
    coded(admin_error.entry(), message, metadata, &[])
}

fn coded(
    entry: &Entry,
    message: String,
    metadata: HashMap<String, String>,
    violations: &[FieldViolation],
) -> Status {
    let mut details = ErrorDetails::with_error_info(entry.code, DOMAIN, metadata);
    if let Some(ms) = entry.retry_after_ms {
        details.set_retry_info(Some(Duration::from_millis(ms)));
    }
    for wrong in violations {
        details.add_bad_request_violation(wrong.field.as_ref(), wrong.description.as_ref());
    }
    Status::with_error_details(grpc_code(entry), message, details)
}

/// The gRPC code for a name that the catalogue may use.
fn code_of(name: &str) -> Option<Code> {
    match name {
        "INVALID_ARGUMENT" => Some(Code::InvalidArgument),
        "ALREADY_EXISTS" => Some(Code::AlreadyExists),
        "NOT_FOUND" => Some(Code::NotFound),
        "FAILED_PRECONDITION" => Some(Code::FailedPrecondition),
        "UNAVAILABLE" => Some(Code::Unavailable),
        "UNIMPLEMENTED" => Some(Code::Unimplemented),
        "DEADLINE_EXCEEDED" => Some(Code::DeadlineExceeded),
        "RESOURCE_EXHAUSTED" => Some(Code::ResourceExhausted),
        "UNAUTHENTICATED" => Some(Code::Unauthenticated),
        "PERMISSION_DENIED" => Some(Code::PermissionDenied),
        _ => None,
    }
}

fn grpc_code(entry: &Entry) -> Code {
    code_of(entry.grpc).expect("the catalogue uses only known gRPC codes")
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DecodedStatus {
    /// A status with one of paycore's error codes.
    Coded {
        entry: &'static Entry,
        message: String,
        /// Machine-readable details.
        metadata: Vec<(String, String)>,
        violations: Vec<FieldViolation>,
        /// How long to wait before the next attempt.
        retry_after: Option<Duration>,
    },
    /// The connection was never made, so the request was not sent.
    NotConnected { message: String },
    /// A status without a known paycore code. The request's outcome is unknown.
    Foreign {
        /// The gRPC code's description, and the status's message.
        message: String,
    },
}

impl DecodedStatus {
    #[must_use]
    pub fn read(status: &Status) -> Self {
        let details = status.get_error_details();
        let info = details.error_info().filter(|info| info.domain == DOMAIN);
        let entry = info.and_then(|info| catalogue::find(&info.reason));
        let (Some(entry), Some(info)) = (entry, info) else {
            let message = format!("{}: {}", status.code().description(), status.message());
            if never_connected(status) {
                return Self::NotConnected { message };
            }
            return Self::Foreign { message };
        };
        let mut metadata: Vec<_> =
            info.metadata.iter().map(|(name, value)| (name.clone(), value.clone())).collect();
        metadata.sort();
        let violations = details.bad_request().map(|bad| {
            let wrong = bad.field_violations.iter();
            wrong.map(|wrong| FieldViolation {
                field: wrong.field.clone().into(),
                description: wrong.description.clone().into(),
            })
        });
        Self::Coded {
            entry,
            message: status.message().to_owned(),
            metadata,
            violations: violations.into_iter().flatten().collect(),
            retry_after: details.retry_info().and_then(|retry| retry.retry_delay),
        }
    }

    /// Whether the request may have been applied. If not, it never will be unless it is sent again.
    #[must_use]
    pub fn is_unknown(&self) -> bool {
        match self {
            Self::Coded { entry, .. } => entry.kind == Kind::Unknown,
            Self::NotConnected { .. } => false,
            Self::Foreign { .. } => true,
        }
    }

    /// The shard's leader, if the status names one.
    #[must_use]
    pub fn leader(&self) -> Option<Leader> {
        let Self::Coded { metadata, .. } = self else { return None };
        let said = |name| metadata.iter().find(|(known, _)| known == name).map(|(_, value)| value);
        let node_id = said(LEADER_ID)?.parse().ok()?;
        Some(Leader { node_id, address: said(LEADER_ADDRESS)?.clone() })
    }

    /// The [`Failure`] with this status's code, if any.
    #[must_use]
    pub fn failure(&self) -> Option<Failure> {
        let Self::Coded { entry, .. } = self else { return None };
        Failure::iter().find(|failure| failure.code() == entry.code)
    }
}

fn never_connected(status: &Status) -> bool {
    let mut source = std::error::Error::source(status);
    while let Some(error) = source {
        if error.is::<tonic::ConnectError>() {
            return true;
        }
        source = error.source();
    }
    false
}
