//! Outcomes: of one call, of each request of a batch, and of a request that is only asked about.

use std::collections::BTreeMap;

use actix_web::http::header::LOCATION;
use actix_web::{HttpRequest, HttpResponse};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::proto::v1;
use wire::proto::v1::outcome::Result as Said;
use wire::{Failure, catalogue};

use super::extract::{Call, Parameters};
use super::key::IdempotencyKey;
use super::place::Place;
use super::problem::{Problem, REPLAYED_HEADER, Wrong, describe};
use super::requests::Wanted;
use super::views::Posted;

/// What a handler gives.
pub(super) type Answer = Result<HttpResponse, Problem>;

impl Call {
    /// Has something done, and says what became of it.
    pub(super) async fn carry_out(
        self,
        key: IdempotencyKey,
        name: String,
        wanted: impl Wanted,
    ) -> Answer {
        self.moves()?;
        self.charge()?;
        let intent = self.grant.read(&wanted.message(key.0, name));
        self.respond(self.doors.carry_out(intent, self.caller()).await?).await
    }

    /// The response to a write that was applied, with the object that it created.
    pub(super) async fn respond(&self, posted: v1::Posted) -> Answer {
        let mut posted = Posted::from(posted);
        if let Some(name) = posted.resource.clone() {
            // Boxed, so that transfers do not carry the state of a read.
            Box::pin(self.attach_created(&name, &mut posted)).await;
        }
        // A replay is the same answer again: it has the same status.
        let mut response = match &posted.resource {
            Some(made) => {
                let mut response = HttpResponse::Created();
                response.insert_header((LOCATION, format!("/v1/{made}")));
                response
            }
            None => HttpResponse::Ok(),
        };
        if posted.replayed {
            response.insert_header((REPLAYED_HEADER, "true"));
        }
        Ok(response.json(posted))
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
    /// As JSON shows it. `place` finds a field of the request in the body that it came with.
    pub(super) fn shown(outcome: v1::Outcome, place: impl Fn(&str) -> Place) -> Self {
        match outcome.result {
            Some(Said::Posted(posted)) => Self::Posted(posted.into()),
            Some(Said::Rejected(v1::Rejected { code, message, metadata, replayed })) => {
                let metadata = metadata.into_iter().collect();
                Self::Rejected(Rejected { code, message, metadata, replayed })
            }
            Some(Said::Failed(failed)) => Self::Failed(Failed::shown(failed, place)),
            None => Self::Failed(Failed::unknown()),
        }
    }
}

impl Failed {
    fn shown(failed: v1::Failed, place: impl Fn(&str) -> Place) -> Self {
        let v1::Failed { code, message, outcome_unknown, retryable, field_violations } = failed;
        let wrong = field_violations.iter();
        let wrong: Vec<_> =
            wrong.map(|wrong| (place(&wrong.field), wrong.description.as_str())).collect();
        let message = if code == "INVALID_FIELD" { describe(&wrong) } else { message };
        let errors = wrong.into_iter().map(|(place, detail)| Wrong::new(place, detail)).collect();
        Self { code, message, outcome_unknown, retryable, errors }
    }

    /// An answer that says nothing leaves the outcome unknown.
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

/// The operation that an idempotency key was used for.
#[derive(Clone, Copy, Debug, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Operation {
    /// Subject: the account.
    OpenAccount,
    /// Subject: the account.
    FreezeAccount,
    /// Subject: the account.
    UnfreezeAccount,
    /// Subject: the account.
    CloseAccount,
    /// Subject: the debit account, or the initiator of a multi-leg transfer.
    Transfer,
    /// Subject: the debit account.
    PlaceHold,
    /// Subject: the hold.
    PostHold,
    /// Subject: the hold.
    VoidHold,
    /// Subject: the credited account.
    ReverseTransfer,
    /// Subject: the envelope.
    ClaimEnvelope,
    /// Accepting or returning an offer. Subject: the offer.
    AnswerOffer,
    /// Closing, refunding, sharing or settling a charge. Subject: the charge.
    ChangeCharge,
    /// Any customer or card operation, including top-ups, withdrawals and repayments of bound cards. Subject: the
    /// account.
    ChangeCustomer,
    /// Any webhook endpoint operation. Subject: the account.
    ChangeEndpoint,
}

/// Look up an outcome
///
/// Returns a request's outcome by idempotency key, without resending the request.
#[utoipa::path(
    get, path = "/v1/outcomes", tag = "Outcomes",
    params(
        ("subject" = String, Query, description = "The resource that the request acted on: `acc_…`, `hold_…`, `env_…`, `off_…` or `chg_…`. For a transfer or a new hold, the debit account; for a reversal, the credited account"),
        ("operation" = Operation, Query, description = "The request's operation, which determines the type of `subject`"),
        ("idempotency_key" = String, Query, min_length = 1, max_length = 255, description = "The request's idempotency key"),
    ),
    responses((status = 200, description = "The outcome", body = Outcome)),
)]
pub(super) async fn look_up(call: Call, request: HttpRequest) -> Answer {
    let mut said = Parameters::read(&request, &["subject", "operation", "idempotency_key"])?;
    let asked = v1::LookupOutcomeRequest {
        subject: said.text("subject"),
        operation: said.choice("operation", "OPERATION_", v1::Operation::as_str_name)?,
        idempotency_key: said.text("idempotency_key"),
    };
    call.charge()?;
    let outcome = call.doors.reads.outcome(call.grant.behalf(), &asked, call.deadline).await?;
    let shown = Outcome::shown(outcome, |field| Place::of(field, true));
    Ok(HttpResponse::Ok().json(shown))
}
