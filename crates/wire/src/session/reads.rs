//! The reads of a frame or a batch, and their results.

use ledger::{AccountId, OrderId};
use prost::Message;
use prost::encoding::{WireType, encode_key, encode_varint, encoded_len_varint};
use tonic::Status;

use super::plain::{last, part, tag};
use crate::catalogue::Kind;
use crate::convert::{self, Refusal, TenantContext};
use crate::proto::v1;
use crate::proto::v1::read::Query as Asked;
use crate::proto::v1::read_result::Result as Answer;
use crate::status::DecodedStatus;
use crate::{Encoded, EnvelopeView, Failure};

/// `Read.get_envelope` and `ReadResult.envelope`
const ENVELOPE: u8 = tag(1);
/// `Read.get_account`
const ACCOUNT: u8 = tag(2);
/// `name` of either request
const NAME: u8 = tag(1);
/// `stale_ok` of either request, which is true
const STALE_OK: [u8; 2] = [2 << 3, 1];
/// The number of `SubmitBatchResponse.results`
const BATCH_RESULTS: u32 = 2;

/// A read as it arrived.
#[derive(Clone, Debug, PartialEq)]
pub enum Read {
    Plain(Query),
    Message(v1::Read),
}

/// A valid read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Query {
    Envelope { id: OrderId, stale_ok: bool },
    Account { id: AccountId, stale_ok: bool },
}

impl Query {
    /// Decodes a plain `Read`.
    pub(super) fn read(read: &[u8]) -> Option<Self> {
        let kind = *read.first()?;
        let (name, rest) = part(part(read, kind).and_then(last)?, NAME)?;
        let stale_ok = rest == STALE_OK;
        if !stale_ok && !rest.is_empty() {
            return None;
        }
        match kind {
            ENVELOPE => {
                Some(Self::Envelope { id: convert::plain_envelope(name)?.order(), stale_ok })
            }
            ACCOUNT => Some(Self::Account { id: convert::plain_account(name)?, stale_ok }),
            _ => None,
        }
    }
}

impl Read {
    /// Validates the read, and resolves an alias.
    pub fn to_query(&self, context: TenantContext<'_>) -> Result<Query, Refusal> {
        let message = match self {
            Self::Plain(query) => return Ok(*query),
            Self::Message(message) => message,
        };
        match &message.query {
            Some(Asked::GetEnvelope(asked)) => {
                let id = convert::envelope_id("name", &asked.name)?.order();
                Ok(Query::Envelope { id, stale_ok: asked.stale_ok })
            }
            Some(Asked::GetAccount(asked)) => {
                let id = convert::named_account("name", &asked.name, context)?;
                Ok(Query::Account { id, stale_ok: asked.stale_ok })
            }
            None => Err(Refusal::field(
                "query",
                "must have exactly one of get_envelope and get_account",
            )),
        }
    }
}

/// The result of one read.
#[derive(Clone, Debug)]
pub enum ReadResult {
    View(EnvelopeView),
    /// Not yet a message, because an overloaded gateway refuses reads by the thousand.
    Failed(Failure),
    Other(Box<Answer>),
}

impl ReadResult {
    /// Appends a `ReadResult` as the field with this number.
    pub(super) fn put(&self, number: u32, to: &mut Vec<u8>) {
        encode_key(number, WireType::LengthDelimited, to);
        match self {
            Self::View(view) => {
                let length = view.encoded_len() as u64;
                let head = (encoded_len_varint(length) as u64).saturating_add(1);
                encode_varint(length.saturating_add(head), to);
                to.push(ENVELOPE);
                encode_varint(length, to);
                view.encode_raw(to);
            }
            Self::Failed(failure) => put_answer(&Answer::Failed(convert::failed(*failure)), to),
            Self::Other(answer) => put_answer(answer, to),
        }
    }

    #[must_use]
    pub fn into_message(self) -> Answer {
        match self {
            Self::View(view) => Answer::Envelope(view.to_message()),
            Self::Failed(failure) => Answer::Failed(convert::failed(failure)),
            Self::Other(answer) => *answer,
        }
    }
}

fn put_answer(answer: &Answer, to: &mut Vec<u8>) {
    encode_varint(answer.encoded_len() as u64, to);
    answer.encode(to);
}

impl From<v1::Account> for ReadResult {
    fn from(account: v1::Account) -> Self {
        Self::Other(Box::new(Answer::Account(account)))
    }
}

impl From<Failure> for ReadResult {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure)
    }
}

/// The error of a single call, as the result of one read among many.
impl From<Status> for ReadResult {
    fn from(status: Status) -> Self {
        let DecodedStatus::Coded { entry, message, metadata, violations, .. } =
            DecodedStatus::read(&status)
        else {
            return Failure::NoLeader.into();
        };
        let code = entry.code.to_owned();
        Self::Other(Box::new(if entry.kind == Kind::Rejection {
            let metadata = metadata.into_iter().collect();
            Answer::Rejected(v1::Rejected { code, message, metadata, replayed: false })
        } else {
            Answer::Failed(v1::Failed {
                code,
                message,
                outcome_unknown: false,
                retryable: entry.retryable,
                field_violations: violations.into_iter().map(Into::into).collect(),
            })
        }))
    }
}

/// An encoded `SubmitBatchResponse`.
#[must_use]
pub fn batch_response(outcomes: Vec<v1::Outcome>, results: &[ReadResult]) -> Encoded {
    let mut bytes = v1::SubmitBatchResponse { outcomes, results: Vec::new() }.encode_to_vec();
    for result in results {
        result.put(BATCH_RESULTS, &mut bytes);
    }
    Encoded(bytes.into())
}
