//! Reading many envelopes and accounts at once, in a batch or a session.

use ledger::AccountId;
use wire::convert::{EnvelopeId, Refusal, account_name, envelope_name};
use wire::limits::BATCH_READS_MAX;
use wire::proto::v1;
use wire::proto::v1::read::Query;
use wire::proto::v1::read_result::Result as Answer;
use wire::status;

use crate::annotated::Annotated;
use crate::call::Call;
use crate::client::Client;
use crate::envelopes::Envelope;
use crate::error::Error;
use crate::reads::Freshness;
use crate::views::Account;

/// One read of [`Client::read_batch`] or [`crate::Session::read`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ReadRequest {
    /// Reads an envelope, like [`Client::annotated_envelope`].
    Envelope(EnvelopeId, Freshness),
    /// Reads an account with its balances, like [`Client::annotated_account`].
    Account(AccountId, Freshness),
}

/// The answer to a [`ReadRequest`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ReadResult {
    /// An envelope, with its greeting and metadata.
    Envelope(Annotated<Envelope>),
    /// An account, with its memo and metadata.
    Account(Annotated<Account>),
}

impl ReadRequest {
    pub(crate) fn message(&self) -> v1::Read {
        let query = match *self {
            Self::Envelope(id, freshness) => Query::GetEnvelope(v1::GetEnvelopeRequest {
                name: envelope_name(id),
                stale_ok: freshness.stale_ok(),
            }),
            Self::Account(id, freshness) => Query::GetAccount(v1::GetAccountRequest {
                name: account_name(id),
                stale_ok: freshness.stale_ok(),
            }),
        };
        v1::Read { query: Some(query) }
    }
}

impl ReadResult {
    pub(crate) fn read(result: v1::ReadResult) -> Result<Self, Error> {
        let read = match result.result {
            Some(Answer::Envelope(envelope)) => {
                Envelope::read_annotated(envelope).map(Self::Envelope)
            }
            Some(Answer::Account(account)) => Account::read_annotated(account).map(Self::Account),
            Some(Answer::Rejected(rejected)) => return Err(Error::of_rejected(&rejected)),
            Some(Answer::Failed(failed)) => return Err(Error::of_failed(&failed)),
            None => None,
        };
        read.ok_or(Error::Unreadable("result"))
    }
}

impl Client {
    /// Makes 1 to 256 reads in one call, and retries those that may be retried. Returns one result per read, in order.
    /// Together they are not a snapshot.
    pub async fn read_batch(&self, reads: &[ReadRequest]) -> Vec<Result<ReadResult, Error>> {
        if let Err(refused) = check_count(reads.len()) {
            return vec![Err(refused); reads.len()];
        }
        let part = |places: &[usize]| {
            let reads = places.iter().filter_map(|place| reads.get(*place));
            let reads = reads.map(ReadRequest::message).collect();
            Call::of(&v1::SubmitBatchRequest { requests: Vec::new(), reads })
        };
        let read = |answer: v1::SubmitBatchResponse| {
            answer.results.into_iter().map(ReadResult::read).collect()
        };
        self.send_each(reads.len(), part, read).await
    }
}

pub(crate) fn check_count(reads: usize) -> Result<(), Error> {
    if (1..=BATCH_READS_MAX).contains(&reads) {
        return Ok(());
    }
    Err(refused(format!("has {reads} items; send 1 to {BATCH_READS_MAX}")))
}

fn refused(why: String) -> Error {
    Error::of_status(&status::refusal(&Refusal::field("reads", why)))
}
