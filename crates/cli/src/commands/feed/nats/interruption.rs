//! Separates errors that the feed retries from those that need an operator.

use std::error::Error as _;
use std::fmt::Display;

use app::exit::{Failure, TEMPORARY};
use async_nats::jetstream::context::{
    CreateStreamError, CreateStreamErrorKind, PublishError, PublishErrorKind,
};
use async_nats::jetstream::stream::{Config, RetentionPolicy};
use async_nats::jetstream::{self, ErrorCode};
use wire::lists::FeedPart;

pub(super) enum Interruption {
    /// Starting again from the stream's last message may help.
    Temporary(String),
    Permanent(Failure),
}

impl Interruption {
    pub(super) fn of_nats(error: impl Display) -> Self {
        Self::Temporary(format!("NATS: {error}"))
    }

    pub(super) fn of_feed(error: client::Error, part: FeedPart) -> Self {
        let hint = match error.code() {
            _ if error.is_retryable() => return Self::Temporary(format!("paycore: {error}")),
            Some("CURSOR_LOST") if part != FeedPart::WHOLE => {
                "that time holds for this part alone; regroup all parts into one with `paycore feed divide` and open it to get the \
                 time for all, then divide from that time into new streams"
            }
            Some("CURSOR_LOST") => {
                "tell the consumers to discard those events, then delete the stream and start again with --since"
            }
            Some("PAGE_TOKEN_INVALID") => {
                "the stream has the feed of another tenant or cluster; choose another --stream and --subject"
            }
            _ => return Self::Permanent(error.into()),
        };
        Self::Permanent(Failure::from(error).with_hint(hint))
    }

    pub(super) fn of_open(stream: &str, error: &CreateStreamError) -> Self {
        let message = format!("cannot open the NATS stream {stream}: {error}");
        match error.kind() {
            CreateStreamErrorKind::JetStream(why)
                if why.code() != 503
                    || why.error_code() == ErrorCode::JETSTREAM_NOT_ENABLED_FOR_ACCOUNT =>
            {
                Self::Permanent(Failure::new(TEMPORARY, message))
            }
            CreateStreamErrorKind::JetStreamUnavailable => {
                Self::Temporary(format!("{message}; the server needs --jetstream"))
            }
            _ => Self::Temporary(message),
        }
    }

    pub(super) fn of_publish(stream: &Config, error: &PublishError) -> Self {
        let message = format!("cannot publish to the NATS stream {}: {error}", stream.name);
        let refusal = error.source().and_then(|why| why.downcast_ref::<jetstream::Error>());
        let frees_space = stream.retention != RetentionPolicy::Limits || !stream.max_age.is_zero();
        let is_permanent = match (error.kind(), refusal) {
            (PublishErrorKind::MaxPayloadExceeded, _) => true,
            (PublishErrorKind::Other, Some(why)) if is_full(why) => !frees_space,
            (PublishErrorKind::Other, Some(why)) => why.code() == 400,
            _ => false,
        };
        if is_permanent {
            let hint = "change the stream's settings or the server's limits, and start again";
            return Self::Permanent(Failure::config(message).with_hint(hint));
        }
        Self::Temporary(message)
    }
}

fn is_full(error: &jetstream::Error) -> bool {
    let code = error.error_code();
    // A store also fails while its server shuts down.
    (code == ErrorCode::STREAM_STORE_FAILED && error.to_string().contains("maximum"))
        || code == ErrorCode::ACCOUNT_RESOURCES_EXCEEDED
        || code == ErrorCode::INSUFFICIENT_RESOURCES
}

impl From<Failure> for Interruption {
    fn from(failure: Failure) -> Self {
        Self::Permanent(failure)
    }
}

impl From<Interruption> for Failure {
    fn from(interruption: Interruption) -> Self {
        match interruption {
            Interruption::Temporary(why) => Self::new(TEMPORARY, why),
            Interruption::Permanent(failure) => failure,
        }
    }
}
