//! The messages of views and balance reads. Responses keep only the fields that are checked.

use bytes::Bytes;
use prost::Message;
use serde::Deserialize;
use wire::convert::EnvelopeId;
pub(super) use wire::limits::BATCH_READS_MAX;
use wire::proto::v1;

use super::grpc::put_message;
use super::template::{ID_DIGITS, cut, put_digits};

/// A subset of `SessionResponse`.
#[derive(Clone, PartialEq, Message)]
pub(super) struct FrameResults {
    #[prost(message, repeated, tag = "3")]
    pub(super) results: Vec<ReadAnswer>,
}

/// A subset of `SubmitBatchResponse`.
#[derive(Clone, PartialEq, Message)]
pub(super) struct BatchResults {
    #[prost(message, repeated, tag = "2")]
    pub(super) results: Vec<ReadAnswer>,
}

/// A subset of `ReadResult`. A read that failed has neither field.
#[derive(Clone, PartialEq, Message)]
pub(super) struct ReadAnswer {
    #[prost(message, optional, tag = "1")]
    pub(super) envelope: Option<EnvelopeAnswer>,
    #[prost(message, optional, tag = "2")]
    pub(super) account: Option<AccountAnswer>,
}

/// A subset of `Envelope`.
#[derive(Clone, PartialEq, Message, Deserialize)]
pub(super) struct EnvelopeAnswer {
    #[prost(message, required, tag = "3")]
    amount: MinorAnswer,
    #[prost(message, required, tag = "7")]
    remaining: MinorAnswer,
    #[prost(message, repeated, tag = "8")]
    shares: Vec<ShareAnswer>,
}

impl EnvelopeAnswer {
    pub(super) fn adds_up(&self) -> bool {
        let mut shares = self.shares.iter().map(|share| share.amount.units_minor);
        let total = shares.try_fold(self.remaining.units_minor, i64::checked_add);
        self.amount.units_minor > 0 && total == Some(self.amount.units_minor)
    }
}

/// A subset of `EnvelopeShare`.
#[derive(Clone, PartialEq, Message, Deserialize)]
struct ShareAnswer {
    #[prost(message, required, tag = "2")]
    amount: MinorAnswer,
}

/// A subset of `Account`.
#[derive(Clone, PartialEq, Message)]
pub(super) struct AccountAnswer {
    #[prost(message, required, tag = "4")]
    pub(super) posted: MinorAnswer,
}

/// `Money` without the currency, of which a run has only one.
#[derive(Clone, Copy, PartialEq, Message, Deserialize)]
pub(super) struct MinorAnswer {
    #[prost(int64, tag = "2")]
    #[serde(rename = "amount")]
    pub(super) units_minor: i64,
}

/// An encoded view in a session frame, split at the envelope's id.
pub(super) struct ViewTemplate {
    before: Vec<u8>,
    after: Vec<u8>,
}

impl ViewTemplate {
    pub(super) fn new() -> Self {
        let id = "E".repeat(ID_DIGITS);
        let view = v1::GetEnvelopeRequest { name: format!("envelopes/env_{id}"), stale_ok: true };
        let reads = vec![v1::Read { query: Some(v1::read::Query::GetEnvelope(view)) }];
        let model = v1::SessionRequest { reads, ..Default::default() }.encode_to_vec();
        let (before, after) = cut(&model, id.as_bytes());
        Self { before, after: after.to_vec() }
    }

    pub(super) fn frame(&self, envelopes: impl Iterator<Item = EnvelopeId>) -> Bytes {
        let mut bytes = Vec::new();
        put_message(&mut bytes, |to| {
            for envelope in envelopes {
                to.extend_from_slice(&self.before);
                put_digits(envelope.order().to_u128(), to);
                to.extend_from_slice(&self.after);
            }
        });
        bytes.into()
    }
}
