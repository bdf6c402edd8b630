//! The SDK's error type.

use std::time::Duration;

use ledger::Rejection;
use tonic::Status;
use wire::catalogue::{self, Kind};
use wire::convert::FieldViolation;
use wire::proto::v1;
use wire::split::{PARTLY_PAID, ReturnedSplit};
use wire::status::DecodedStatus;

use crate::connections::was_turned_away;

/// The CLI's exit code for an unknown outcome.
const EXIT_UNKNOWN: u8 = 76;
/// The CLI's exit code for a retryable failure.
const EXIT_TEMPORARY: u8 = 75;
/// The CLI's exit code for an error code that this release does not know.
const EXIT_REJECTED: u8 = 3;
/// The CLI's exit code for a malformed response.
const EXIT_PROTOCOL: u8 = 76;

/// The violation of a refused repetition that holds the earlier key.
const EARLIER_KEY: &str = "earlier_key";

/// Why a call did not succeed. The variant tells whether the request may have been applied, and whether to retry.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The ledger rejected the request. This is final for its idempotency key. Fix the cause and send a new request.
    #[error("{code}: {message}")]
    Rejected {
        /// The error code.
        code: String,
        /// A human-readable message.
        message: String,
        /// Machine-readable details.
        metadata: Vec<(String, String)>,
        /// Whether this is the stored outcome of an earlier request with the same key.
        replayed: bool,
    },
    /// Another request has the key (`KEY_REUSED`) or may have had it (`KEY_TOO_OLD`), and may have moved money. Find out what it
    /// did before you pay with a new key.
    #[error("{code}: {message}")]
    KeyInUse {
        /// The error code.
        code: String,
        /// A human-readable message.
        message: String,
        /// Machine-readable details.
        metadata: Vec<(String, String)>,
        /// Whether this is the stored outcome of an earlier request with the same key.
        replayed: bool,
    },
    /// Some legs of a multi-leg transfer are paid, and [`Self::returned_split`] has those that came back. This is final for
    /// its idempotency key.
    #[error("PARTLY_PAID: {message}")]
    PartlyPaid {
        /// A human-readable message.
        message: String,
        /// Machine-readable details.
        metadata: Vec<(String, String)>,
        /// Whether this is the stored outcome of an earlier request with the same key.
        replayed: bool,
    },
    /// The request was not applied, and the client has stopped retrying. Resend it later with the same key.
    #[error("{code}: {message}; nothing was done")]
    NotProposed {
        /// The error code.
        code: String,
        /// A human-readable message.
        message: String,
        /// How long to wait before retrying.
        retry_after: Option<Duration>,
    },
    /// The request was not sent, because there was no connection. Check the server's address.
    #[error("no connection: {message}; nothing was done")]
    NotConnected {
        /// A human-readable message.
        message: String,
    },
    /// The request may have been applied. Resend it with the same key to learn its outcome.
    #[error("the outcome is unknown: {message}")]
    Unknown {
        /// A human-readable message.
        message: String,
    },
    /// The request is invalid, is not allowed, or names something that does not exist. It was not applied; correct it
    /// before resending.
    #[error("{code}: {message}")]
    Refused {
        /// The error code.
        code: String,
        /// A human-readable message.
        message: String,
        /// The invalid fields.
        violations: Vec<FieldViolation>,
    },
    /// The response to a read could not be decoded. Use the SDK release that matches the server.
    #[error("the answer's {0} cannot be read")]
    Unreadable(&'static str),
}

impl Error {
    /// The error code, if there is one.
    #[must_use]
    pub fn code(&self) -> Option<&str> {
        match self {
            Self::Rejected { code, .. }
            | Self::KeyInUse { code, .. }
            | Self::NotProposed { code, .. }
            | Self::Refused { code, .. } => Some(code),
            Self::PartlyPaid { .. } => Some(PARTLY_PAID),
            Self::Unknown { .. } => Some("OUTCOME_UNKNOWN"),
            Self::NotConnected { .. } | Self::Unreadable(_) => None,
        }
    }

    /// Whether the request may have been applied.
    #[must_use]
    pub const fn is_unknown(&self) -> bool {
        match self {
            Self::Unknown { .. } => true,
            Self::Rejected { .. }
            | Self::KeyInUse { .. }
            | Self::PartlyPaid { .. }
            | Self::NotProposed { .. }
            | Self::NotConnected { .. }
            | Self::Refused { .. }
            | Self::Unreadable(_) => false,
        }
    }

    /// Whether to retry the same request with the same key.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        match self {
            Self::NotProposed { code, .. } => {
                catalogue::find(code).is_none_or(|entry| entry.retryable)
            }
            Self::NotConnected { .. } | Self::Unknown { .. } => true,
            Self::Rejected { .. }
            | Self::KeyInUse { .. }
            | Self::PartlyPaid { .. }
            | Self::Refused { .. }
            | Self::Unreadable(_) => false,
        }
    }

    /// How long to wait before sending it again.
    #[must_use]
    pub const fn retry_after(&self) -> Option<Duration> {
        match self {
            Self::NotProposed { retry_after, .. } => *retry_after,
            Self::Rejected { .. }
            | Self::KeyInUse { .. }
            | Self::PartlyPaid { .. }
            | Self::NotConnected { .. }
            | Self::Unknown { .. }
            | Self::Refused { .. }
            | Self::Unreadable(_) => None,
        }
    }

    /// The typed rejection. For a code of a later release, use [`Self::code`] and the metadata.
    #[must_use]
    pub fn rejection(&self) -> Option<Rejection> {
        let (Self::Rejected { code, metadata, .. } | Self::KeyInUse { code, metadata, .. }) = self
        else {
            return None;
        };
        wire::reply::rejection(code, |name| {
            let (_, value) = metadata.iter().find(|(known, _)| known == name)?;
            Some(value.as_str())
        })
    }

    /// The legs of a multi-leg transfer that came back, and those that stay paid.
    #[must_use]
    pub fn returned_split(&self) -> Option<ReturnedSplit> {
        let (Self::Rejected { metadata, .. } | Self::PartlyPaid { metadata, .. }) = self else {
            return None;
        };
        ReturnedSplit::read(metadata)
    }

    /// The key of an identical payment whose outcome is unknown, if this one was refused for that. Send the request with this key
    /// to resume that payment, or with a new one to pay again.
    #[must_use]
    pub fn earlier_key(&self) -> Option<&str> {
        let Self::Refused { violations, .. } = self else { return None };
        violations.iter().find(|it| it.field == EARLIER_KEY).map(|it| it.description.as_ref())
    }

    /// The exit code that the CLI uses for this error.
    #[must_use]
    pub fn exit_code(&self) -> u8 {
        let entry = self.code().and_then(catalogue::find);
        match self {
            Self::Rejected { .. }
            | Self::KeyInUse { .. }
            | Self::PartlyPaid { .. }
            | Self::Refused { .. } => entry.map_or(EXIT_REJECTED, |entry| entry.exit),
            Self::NotProposed { .. } => entry.map_or(EXIT_TEMPORARY, |entry| entry.exit),
            Self::NotConnected { .. } => EXIT_TEMPORARY,
            Self::Unknown { .. } => EXIT_UNKNOWN,
            Self::Unreadable(_) => EXIT_PROTOCOL,
        }
    }

    /// Reinterprets the error of a retry that follows an attempt with an unknown outcome. A retry
    /// that was not applied proves nothing about the earlier attempt. Neither does a refusal: an
    /// API key may be revoked, or a clock corrected, between the two.
    pub(crate) fn after_unknown(self) -> Self {
        match self {
            Self::NotConnected { message } => Self::Unknown { message },
            Self::NotProposed { code, message, .. } | Self::Refused { code, message, .. } => {
                Self::Unknown { message: format!("{code}: {message}") }
            }
            Self::Rejected { .. }
            | Self::KeyInUse { .. }
            | Self::PartlyPaid { .. }
            | Self::Unknown { .. }
            | Self::Unreadable(_) => self,
        }
    }

    /// The refusal of a payment that may repeat the one with this key, or of another request in its batch.
    pub(crate) fn of_repetition(earlier_key: Option<&str>) -> Self {
        let message = earlier_key.map_or_else(
            || "not sent, because another request of the batch may repeat a payment".to_owned(),
            |key| {
                format!(
                    "not sent, because an identical payment with the key {key} has an unknown outcome; \
                     pass that key to `with_key` to resume it, or a new key to pay again"
                )
            },
        );
        let violation = |key: &str| FieldViolation {
            field: EARLIER_KEY.into(),
            description: key.to_owned().into(),
        };
        let violations = earlier_key.map(violation).into_iter().collect();
        Self::Refused { code: "MISSING_KEY".to_owned(), message, violations }
    }

    pub(crate) fn of_status(status: &Status) -> Self {
        let said = DecodedStatus::read(status);
        let (entry, message, metadata, violations, retry_after) = match said {
            DecodedStatus::Coded { entry, message, metadata, violations, retry_after } => {
                (entry, message, metadata, violations, retry_after)
            }
            DecodedStatus::NotConnected { message } => return Self::NotConnected { message },
            DecodedStatus::Foreign { message } if was_turned_away(status) => {
                return Self::NotConnected { message };
            }
            DecodedStatus::Foreign { message } => return Self::Unknown { message },
        };
        let code = entry.code.to_owned();
        match entry.kind {
            Kind::Rejection | Kind::PartlyPaid => {
                let replayed = metadata.iter().any(|(name, _)| name == wire::status::REPLAYED);
                Self::of_final(code, message, metadata, replayed)
            }
            Kind::NotProposed => Self::NotProposed { code, message, retry_after },
            Kind::Unknown => Self::Unknown { message },
            Kind::Refusal => Self::Refused { code, message, violations },
        }
    }

    pub(crate) fn of_rejected(rejected: &v1::Rejected) -> Self {
        let pair = |(name, value): (&String, &String)| (name.clone(), value.clone());
        let mut metadata: Vec<_> = rejected.metadata.iter().map(pair).collect();
        metadata.sort();
        Self::of_final(rejected.code.clone(), rejected.message.clone(), metadata, rejected.replayed)
    }

    /// Goes by the metadata, because an older gateway calls a partly paid transfer `RETURNED`.
    fn of_final(
        code: String,
        message: String,
        metadata: Vec<(String, String)>,
        replayed: bool,
    ) -> Self {
        if ReturnedSplit::read(&metadata).is_some_and(|split| split.is_partly_paid()) {
            return Self::PartlyPaid { message, metadata, replayed };
        }
        if v1::Rejected::means_key_in_use(&code) {
            return Self::KeyInUse { code, message, metadata, replayed };
        }
        Self::Rejected { code, message, metadata, replayed }
    }

    pub(crate) fn of_failed(failed: &v1::Failed) -> Self {
        let v1::Failed { code, message, outcome_unknown, retryable, field_violations } =
            failed.clone();
        if outcome_unknown {
            return Self::Unknown { message };
        }
        if retryable {
            let entry = catalogue::find(&code);
            let retry_after = entry.and_then(|entry| entry.retry_after_ms);
            let retry_after = retry_after.map(Duration::from_millis);
            return Self::NotProposed { code, message, retry_after };
        }
        let violations = field_violations.into_iter().map(|wrong| FieldViolation {
            field: wrong.field.into(),
            description: wrong.description.into(),
        });
        Self::Refused { code, message, violations: violations.collect() }
    }
}

#[cfg(test)]
mod tests {
    use ledger::{Blocker, Time};
    use strum::IntoEnumIterator as _;
    use wire::convert::{Refusal, outcome};
    use wire::{Failure, Reply, status};

    use super::*;
    use crate::posted::Posted;

    fn of_many(reply: Reply) -> Error {
        Posted::of_outcome(&outcome(&reply, None)).unwrap_err()
    }

    /// A gRPC status and a batch outcome convert to the same error.
    #[test]
    fn single_and_batch_calls_give_the_same_error() {
        for failure in Failure::iter() {
            let one = Error::of_status(&status::failure(failure, None));
            assert_eq!(one.is_unknown(), failure.is_unknown(), "{failure:?}");
            assert_eq!(one.is_retryable(), failure.entry().retryable, "{failure:?}");
            assert_eq!(one.exit_code(), failure.entry().exit, "{failure:?}");
            assert_eq!(of_many(Reply::Failure(failure)), one, "{failure:?}");
        }
        for rejection in wire::reply::every_rejection() {
            let one = Error::of_status(&status::rejection(&rejection, false));
            let answer = ledger::Answer { outcome: Err(rejection), replayed: false };
            assert_eq!(of_many(Reply::Answer(answer)), one, "{rejection:?}");
            assert_eq!((one.rejection(), one.code()), (Some(rejection), Some(rejection.code())));
            assert!(!one.is_retryable() && !one.is_unknown());
        }
        for refusal in Refusal::every() {
            let one = Error::of_status(&status::refusal(&refusal));
            let outcome = wire::proto::v1::Outcome::from(&refusal);
            assert_eq!(Posted::of_outcome(&outcome), Err(one.clone()), "{refusal:?}");
            assert_eq!(one.exit_code(), refusal.entry().exit);
            assert!(!one.is_retryable() && !one.is_unknown());
        }
    }

    #[test]
    fn an_older_gateways_partly_paid_transfer_is_no_rejection() {
        let returned = |paid: &str| {
            let metadata = [("returned_legs", "1"), ("paid_legs", paid)];
            let metadata = metadata.map(|(name, legs)| (name.to_owned(), legs.to_owned())).into();
            Error::of_rejected(&v1::Rejected {
                code: "RETURNED".into(),
                metadata,
                ..Default::default()
            })
        };
        assert_eq!((returned("0").code(), returned("0").exit_code()), (Some("PARTLY_PAID"), 6));
        assert!(matches!(returned(""), Error::Rejected { .. }));
    }

    #[test]
    fn a_key_that_may_have_paid_is_no_rejection() {
        for rejection in [Rejection::KeyReused, Rejection::KeyTooOld { cut_off: Time(17) }] {
            let reply = Reply::Answer(ledger::Answer { outcome: Err(rejection), replayed: false });
            assert!(matches!(outcome(&reply, None).result, Some(v1::outcome::Result::KeyInUse(_))));
            assert!(matches!(of_many(reply), Error::KeyInUse { .. }));
        }
    }

    #[test]
    fn a_rejections_numbers_come_through() {
        for rejection in [
            Rejection::Insufficient { available: 3_000, requested: 9_900 },
            Rejection::HoldExceeded { remaining: 1, requested: u64::MAX },
            Rejection::AccountInUse { blockers: Blocker::iter().collect() },
        ] {
            let replayed = Error::of_status(&status::rejection(&rejection, true));
            assert_eq!(replayed.rejection(), Some(rejection));
            assert!(matches!(replayed, Error::Rejected { replayed: true, .. }));
        }
    }

    #[test]
    fn an_unknown_outcome_stays_unknown_after_a_failed_retry() {
        for failure in Failure::iter() {
            let error = Error::of_status(&status::failure(failure, None)).after_unknown();
            assert!(error.is_unknown(), "{failure:?}");
        }
        let foreign = Error::of_status(&Status::unavailable("a proxy gave up"));
        assert!(foreign.is_unknown());
    }
}
