//! The JSON of a batch's reads and their results.

use serde::{Deserialize, Serialize, Serializer};
use transcode::strict::object;
use utoipa::openapi::{Ref, RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};
use wire::proto::v1;
use wire::proto::v1::read::Query;
use wire::proto::v1::read_result::Result as Answer;
use wire::session;

use super::outcome::{Failed, Rejected};
use super::place::Place;
use super::resources::Shown;

/// One read in a batch. It has exactly one of these members.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct Read {
    /// Like `GET /v1/envelopes/{id}`.
    #[serde(default, deserialize_with = "object")]
    get_envelope: Option<ReadTarget>,
    /// Like `GET /v1/accounts/{id}`.
    #[serde(default, deserialize_with = "object")]
    get_account: Option<ReadTarget>,
}

/// What to read.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
struct ReadTarget {
    /// `envelopes/env_…`, `accounts/acc_…`, or the bare id.
    #[serde(default)]
    #[schema(required = true)]
    name: String,
    /// Allow a stale read. By default the result reflects every write acknowledged before the request.
    #[serde(default)]
    stale_ok: bool,
}

/// The result of one read.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum ReadResult {
    /// The answer to `get_envelope`.
    Envelope(Envelope),
    /// The answer to `get_account`.
    Account(Account),
    /// The tenant has no such envelope or account.
    Rejected(Rejected),
    /// The read is invalid, or was not answered.
    Failed(Failed),
}

/// Wraps messages whose schemas are the derived ones.
macro_rules! resources {
    ($($name:ident)*) => {$(
        #[derive(Debug)]
        pub(super) struct $name(v1::$name);

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                Shown(&self.0).serialize(to)
            }
        }

        impl PartialSchema for $name {
            fn schema() -> RefOr<Schema> {
                Ref::from_schema_name(stringify!($name)).into()
            }
        }

        impl ToSchema for $name {}
    )*};
}

resources!(Envelope Account);

impl Read {
    pub(super) fn message(&self) -> session::Read {
        let query = match (self.get_envelope.clone(), self.get_account.clone()) {
            (Some(ReadTarget { name, stale_ok }), None) => {
                Some(Query::GetEnvelope(v1::GetEnvelopeRequest { name, stale_ok }))
            }
            (None, Some(ReadTarget { name, stale_ok })) => {
                Some(Query::GetAccount(v1::GetAccountRequest { name, stale_ok }))
            }
            (Some(_), Some(_)) | (None, None) => None,
        };
        session::Read::Message(v1::Read { query })
    }

    /// The result of this read, which has the index `at` in its batch.
    pub(super) fn show(&self, at: usize, result: session::ReadResult) -> ReadResult {
        let method = if self.get_envelope.is_some() { "get_envelope" } else { "get_account" };
        let place = |field: &str| match field {
            "query" => Place::Body(format!("/reads/{at}")),
            _ => Place::Body(format!("/reads/{at}/{method}/{field}")),
        };
        match result.into_message() {
            Answer::Envelope(envelope) => ReadResult::Envelope(Envelope(envelope)),
            Answer::Account(account) => ReadResult::Account(Account(account)),
            Answer::Rejected(rejected) => ReadResult::Rejected(rejected.into()),
            Answer::Failed(failed) => ReadResult::Failed(Failed::shown(failed, place)),
        }
    }
}
