//! The JSON form of outcomes, for a single transfer and for each request of a batch.

use std::collections::BTreeMap;

use actix_web::HttpResponse;
use serde::Serialize;
use utoipa::ToSchema;
use wire::proto::v1;
use wire::proto::v1::outcome::Result as OutcomeResult;
use wire::{Failure, catalogue};

use super::extract::Call;
use super::key::IdempotencyKey;
use super::place::Place;
use super::posted::Posted;
use super::problem::{Problem, Wrong, describe};
use super::requests::Wanted;

pub(super) type Answer = Result<HttpResponse, Problem>;

impl Call {
    /// Authorizes and submits one write, and builds the response.
    pub(super) async fn carry_out<T: Wanted>(
        self,
        key: IdempotencyKey,
        name: String,
        wanted: T,
    ) -> Answer {
        self.moves()?;
        self.charge()?;
        let intent = self.grant.read(&wanted.message(key.0, name));
        self.respond(self.api.writer.write(intent, self.caller::<T::Message>()).await?, false).await
    }
}

/// The result of one request.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Outcome {
    /// The ledger applied the request. Final.
    Posted(Posted),
    /// The ledger rejected the request. Final: a retry with the same key gets the same rejection.
    Rejected(Rejected),
    /// The attempt got no outcome from the ledger. Not final: the same key can be sent again.
    Failed(Failed),
    /// Some legs of a multi-leg transfer are paid. Final. The metadata has `paid_legs` and `returned_legs`.
    PartlyPaid(Rejected),
    /// Another request has the key (`KEY_REUSED`) or may have had it (`KEY_TOO_OLD`), and may have moved money. Final.
    KeyInUse(Rejected),
}

/// A final rejection by the ledger.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Rejected {
    /// The error code. See `/docs/errors`.
    code: String,
    /// A human-readable message in English.
    message: String,
    /// Machine-readable details. Amounts are in minor units.
    metadata: BTreeMap<String, String>,
    /// Whether this is the stored outcome of an earlier request with the same key.
    replayed: bool,
}

/// An attempt that got no outcome from the ledger.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Failed {
    /// The error code. See `/docs/errors`.
    code: String,
    /// A human-readable message in English.
    message: String,
    /// Whether the request may have been applied. If false, this attempt was not.
    outcome_unknown: bool,
    /// Whether to retry with the same key and fields.
    retryable: bool,
    /// The invalid fields. Pointers are relative to the whole request body.
    errors: Vec<Wrong>,
}

impl Outcome {
    /// Converts an outcome to its JSON form. `place` maps a message field to its location in the
    /// HTTP request.
    pub(super) fn shown(outcome: v1::Outcome, place: impl Fn(&str) -> Place) -> Self {
        match outcome.result {
            Some(OutcomeResult::Posted(posted)) => Self::Posted(posted.into()),
            Some(OutcomeResult::Rejected(rejected)) => Self::Rejected(rejected.into()),
            Some(OutcomeResult::PartlyPaid(split)) => Self::PartlyPaid(split.into()),
            Some(OutcomeResult::KeyInUse(taken)) => Self::KeyInUse(taken.into()),
            Some(OutcomeResult::Failed(failed)) => Self::Failed(Failed::shown(failed, place)),
            None => Self::Failed(Failed::unknown()),
        }
    }
}

impl From<v1::Rejected> for Rejected {
    fn from(v1::Rejected { code, message, metadata, replayed }: v1::Rejected) -> Self {
        Self { code, message, metadata: metadata.into_iter().collect(), replayed }
    }
}

impl Failed {
    pub(super) fn shown(failed: v1::Failed, place: impl Fn(&str) -> Place) -> Self {
        let v1::Failed { code, message, outcome_unknown, retryable, field_violations } = failed;
        let wrong = field_violations.iter();
        let wrong: Vec<_> =
            wrong.map(|wrong| (place(&wrong.field), wrong.description.as_str())).collect();
        let message = if code == "INVALID_FIELD" { describe(&wrong) } else { message };
        let errors = wrong.into_iter().map(|(place, detail)| Wrong::new(place, detail)).collect();
        Self { code, message, outcome_unknown, retryable, errors }
    }

    /// The failure for an outcome without a result.
    fn unknown() -> Self {
        let failure = Failure::OutcomeUnknown;
        let catalogue::Entry { code, retryable, .. } = *failure.entry();
        let message = failure.to_string();
        Self {
            code: code.to_owned(),
            message,
            outcome_unknown: true,
            retryable,
            errors: Vec::new(),
        }
    }
}
