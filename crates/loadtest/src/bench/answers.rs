//! Decodes responses, keeping only the fields that the verdict needs.
//!
//! These are the public messages with fewer fields. Decoding all fields would cost the load
//! generator more than the request cost the gateway.

use bytes::Bytes;
use ledger::TransferId;
use prost::Message;
use tonic::Status;
use wire::catalogue::{Entry, Kind};
use wire::status::DecodedStatus;

use super::grpc::CallError;
use crate::verify::TransferNumber;

/// A subset of `SessionResponse`. Without the id, it also decodes `SubmitBatchResponse`.
#[derive(Clone, PartialEq, Message)]
pub(super) struct FrameAnswer {
    #[prost(uint64, tag = "1")]
    pub(super) id: u64,
    /// One encoded outcome per request, decoded by [`AttemptResult::outcome`].
    #[prost(bytes = "bytes", repeated, tag = "2")]
    pub(super) outcomes: Vec<Bytes>,
}

/// A subset of `SubmitBatchResponse`.
#[derive(Clone, PartialEq, Message)]
pub(super) struct BatchAnswer {
    #[prost(message, repeated, tag = "1")]
    pub(super) outcomes: Vec<OutcomeAnswer>,
}

/// A subset of `Outcome`.
#[derive(Clone, PartialEq, Message)]
pub(super) struct OutcomeAnswer {
    #[prost(oneof = "AnswerKind", tags = "1, 2, 3, 5")]
    said: Option<AnswerKind>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum AnswerKind {
    #[prost(message, tag = "1")]
    Posted(PostedAnswer),
    #[prost(message, tag = "2")]
    Rejected(RejectedAnswer),
    #[prost(message, tag = "3")]
    Failed(FailedAnswer),
    #[prost(message, tag = "5")]
    KeyInUse(RejectedAnswer),
}

/// A subset of `Posted`.
#[derive(Clone, PartialEq, Message)]
pub(super) struct PostedAnswer {
    #[prost(string, tag = "1")]
    transfer: String,
    #[prost(bool, tag = "3")]
    replayed: bool,
    #[prost(int64, tag = "5")]
    share_minor: i64,
}

/// A subset of `Rejected`.
#[derive(Clone, PartialEq, Message)]
struct RejectedAnswer {
    #[prost(string, tag = "1")]
    code: String,
    #[prost(bool, tag = "4")]
    replayed: bool,
}

/// A subset of `Failed`.
#[derive(Clone, PartialEq, Message)]
struct FailedAnswer {
    #[prost(string, tag = "1")]
    code: String,
    #[prost(bool, tag = "3")]
    outcome_unknown: bool,
    #[prost(bool, tag = "4")]
    retryable: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum AttemptResult {
    Posted {
        transfer: TransferNumber,
        replayed: bool,
        /// The claimed envelope share in minor units, or 0.
        share: u16,
    },
    Rejected {
        code: String,
        replayed: bool,
    },
    /// No outcome was received from the ledger.
    Failed {
        code: String,
        /// Whether the request may have taken effect.
        unknown: bool,
        retryable: bool,
    },
}

/// The code for a malformed response or transfer id.
const NOT_UNDERSTOOD: &str = "ANSWER_NOT_UNDERSTOOD";

/// The code for a broken connection or a timeout.
const CONNECTION_LOST: &str = "CONNECTION_LOST";

const NOT_CONNECTED: &str = "NOT_CONNECTED";

/// The code for a status that is not in the error catalogue.
const FOREIGN_STATUS: &str = "FOREIGN_STATUS";

impl AttemptResult {
    /// No response arrived, so the outcome is unknown.
    pub(super) fn nothing() -> Self {
        Self::Failed { code: CONNECTION_LOST.to_owned(), unknown: true, retryable: true }
    }

    /// There was no connection, so the request had no effect.
    pub(super) fn not_connected() -> Self {
        Self::Failed { code: NOT_CONNECTED.to_owned(), unknown: false, retryable: true }
    }

    /// The response is malformed, so the outcome is unknown.
    pub(super) fn nonsense() -> Self {
        Self::Failed { code: NOT_UNDERSTOOD.to_owned(), unknown: true, retryable: true }
    }

    pub(super) fn no_answer(why: &CallError) -> Self {
        match why {
            CallError::Status(status) => Self::status(status),
            CallError::Broken(_) | CallError::Nonsense(_) => Self::nothing(),
            CallError::NotConnected(_) => Self::not_connected(),
        }
    }

    pub(super) fn outcome(bytes: &[u8]) -> Self {
        OutcomeAnswer::decode(bytes).map_or_else(|_| Self::nonsense(), Self::from)
    }

    /// A posted transfer. A malformed id or share counts as a malformed response.
    pub(super) fn posted(transfer: &str, replayed: bool, share_minor: i64) -> Self {
        let (transfer, share) = (read_transfer(transfer), u16::try_from(share_minor).ok());
        transfer.zip(share).map_or_else(Self::nonsense, |(transfer, share)| Self::Posted {
            transfer,
            replayed,
            share,
        })
    }

    pub(super) fn of(entry: &Entry, replayed: bool) -> Self {
        let code = entry.code.to_owned();
        match entry.kind {
            Kind::Rejection | Kind::PartlyPaid => Self::Rejected { code, replayed },
            Kind::NotProposed | Kind::Unknown | Kind::Refusal => {
                let unknown = entry.kind == Kind::Unknown;
                Self::Failed { code, unknown, retryable: entry.retryable }
            }
        }
    }

    /// Converts the status of a failed unary call.
    pub(super) fn status(status: &Status) -> Self {
        let said = DecodedStatus::read(status);
        let unknown = said.is_unknown();
        match said {
            DecodedStatus::Coded { entry, metadata, .. } => {
                let is_replayed =
                    |(name, value): &(String, String)| name == "replayed" && value == "true";
                Self::of(entry, metadata.iter().any(is_replayed))
            }
            DecodedStatus::NotConnected { .. } | DecodedStatus::Foreign { .. } => {
                Self::Failed { code: FOREIGN_STATUS.to_owned(), unknown, retryable: true }
            }
        }
    }
}

impl From<PostedAnswer> for AttemptResult {
    fn from(PostedAnswer { transfer, replayed, share_minor }: PostedAnswer) -> Self {
        Self::posted(&transfer, replayed, share_minor)
    }
}

impl From<OutcomeAnswer> for AttemptResult {
    fn from(answer: OutcomeAnswer) -> Self {
        match answer.said {
            Some(AnswerKind::Posted(posted)) => posted.into(),
            Some(
                AnswerKind::Rejected(RejectedAnswer { code, replayed })
                | AnswerKind::KeyInUse(RejectedAnswer { code, replayed }),
            ) => Self::Rejected { code, replayed },
            Some(AnswerKind::Failed(FailedAnswer { code, outcome_unknown, retryable })) => {
                Self::Failed { code, unknown: outcome_unknown, retryable }
            }
            None => Self::nonsense(),
        }
    }
}

/// Parses `transfers/tr_…`.
pub(super) fn read_transfer(name: &str) -> Option<TransferNumber> {
    let id: TransferId = name.strip_prefix("transfers/").unwrap_or(name).parse().ok()?;
    TransferNumber::pack(id)
}

#[cfg(test)]
mod tests {
    use ledger::{Answer, Posted, Rejection, Time};
    use strum::IntoEnumIterator as _;
    use wire::{Failure, Reply};

    use super::*;

    fn heard(reply: &Reply) -> AttemptResult {
        let bytes = wire::convert::outcome(reply, None).encode_to_vec();
        AttemptResult::outcome(&bytes)
    }

    #[test]
    fn the_few_fields_read_as_the_public_messages() {
        let transfer = TransferId { shard: 3, index: 1_042, position: 7 };
        let posted = Posted { transfer, at: Time(1_760_000_000_123) };
        for replayed in [false, true] {
            let answer = Answer { outcome: Ok(posted), replayed };
            let transfer = TransferNumber::pack(transfer).unwrap();
            assert_eq!(
                heard(&Reply::Answer(answer)),
                AttemptResult::Posted { transfer, replayed, share: 0 }
            );

            let rejection = Rejection::Insufficient { available: 1, requested: 2 };
            let outcome = Err(rejection);
            let code = "INSUFFICIENT".to_owned();
            let rejected = AttemptResult::Rejected { code, replayed };
            assert_eq!(heard(&Reply::Answer(Answer { outcome, replayed })), rejected);
            let status = wire::status::rejection(&rejection, replayed);
            assert_eq!(AttemptResult::status(&status), rejected);
        }
        for failure in Failure::iter() {
            let expected = AttemptResult::Failed {
                code: failure.code().to_owned(),
                unknown: failure.is_unknown(),
                retryable: failure.entry().retryable,
            };
            assert_eq!(heard(&Reply::Failure(failure)), expected);
            assert_eq!(AttemptResult::status(&wire::status::failure(failure, None)), expected);
        }
    }

    #[test]
    fn a_malformed_response_is_an_unknown_outcome() {
        let nothing: AttemptResult = OutcomeAnswer::default().into();
        let nameless: AttemptResult = PostedAnswer::default().into();
        let foreign = AttemptResult::status(&Status::internal("a proxy's"));
        for heard in [nothing, nameless, foreign, AttemptResult::nothing()] {
            assert!(matches!(heard, AttemptResult::Failed { unknown: true, .. }), "{heard:?}");
        }
    }
}
