//! Converts the ledger's outcomes, and failures, to the API's responses.

use ledger::{AccountId, AccountKind, Answer, HoldId, Posted, Rejection, Slot, Time};
use products::customer::CardId;
use prost_types::Timestamp;
use tonic::Status;

use super::names::{
    ChargeId, EnvelopeId, OfferId, RepaymentId, ServiceOrderId, account_name, card_name,
    charge_name, envelope_name, hold_name, offer_name, repayment_name, service_order_name,
    transfer_name,
};
use super::refusal::{FieldViolation, Refusal};
use crate::catalogue::Kind;
use crate::failure::Failure;
use crate::proto::v1;
use crate::proto::v1::outcome::Result as OutcomeResult;
use crate::reply::{self, Reply};
use crate::status;

/// The resource that a request creates. The response names it, because its id may have been
/// derived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Made {
    Account(AccountId),
    Hold(HoldId),
    Envelope(EnvelopeId),
    Service(ledger::OrderId),
    Offer(OfferId),
    /// A service order that was created or changed.
    ServiceOrder(ServiceOrderId),
    Repayment(RepaymentId),
    /// A repayment that a customer record creates in this slot. Its id is derived from the log
    /// entry.
    RepaymentIn(Slot),
    Charge(ChargeId),
    /// A card that was bound to an account.
    Card(AccountId, CardId),
    /// The transaction that was posted or voided. `None` if the request itself is the transaction.
    Transaction(Option<ledger::TransferId>),
}

impl Made {
    /// The resource name. `by` is the outcome of the request.
    #[must_use]
    pub fn name(self, by: &Posted) -> String {
        match self {
            Self::Account(id) => account_name(id),
            Self::Hold(id) => hold_name(id),
            Self::Envelope(id) => envelope_name(id),
            Self::Service(id) => super::service_name(id),
            Self::Offer(id) => offer_name(id),
            Self::ServiceOrder(id) => service_order_name(id),
            Self::Repayment(id) => repayment_name(id),
            Self::RepaymentIn(slot) => repayment_name(by.made(AccountKind::Repayment, slot).into()),
            Self::Charge(id) => charge_name(id),
            Self::Transaction(id) => super::transaction_name(id.unwrap_or(by.transfer)),
            Self::Card(account, id) => card_name(account, id),
        }
    }
}

#[must_use]
pub fn timestamp(time: Time) -> Timestamp {
    let seconds = i64::try_from(time.0 / 1_000).expect("a thousandth of a u64 fits an i64");
    let nanos = u32::try_from(time.0 % 1_000).expect("below 1,000").saturating_mul(1_000_000);
    Timestamp { seconds, nanos: i32::try_from(nanos).expect("below 10^9") }
}

/// The response to a request that the ledger applied.
#[must_use]
pub fn posted(posted: &Posted, replayed: bool, made: Option<Made>) -> v1::Posted {
    v1::Posted {
        transfer: transfer_name(posted.transfer),
        post_time: Some(timestamp(posted.at)),
        replayed,
        resource: made.map_or_else(String::new, |made| made.name(posted)),
        share_minor: 0,
    }
}

/// The outcome of one request of a batch or a frame.
#[must_use]
pub fn outcome(reply: &Reply, made: Option<Made>) -> v1::Outcome {
    let result = match reply {
        Reply::Answer(Answer { outcome: Ok(done), replayed }) => {
            OutcomeResult::Posted(posted(done, *replayed, made))
        }
        Reply::Share { posted: done, replayed, share } => {
            let posted = posted(done, *replayed, made);
            OutcomeResult::Posted(v1::Posted { share_minor: (*share).into(), ..posted })
        }
        Reply::Answer(Answer { outcome: Err(rejection), replayed }) => {
            return rejected(rejection, *replayed).into();
        }
        Reply::Failure(failure) => OutcomeResult::Failed(failed(*failure)),
    };
    v1::Outcome { result: Some(result) }
}

fn rejected(rejection: &Rejection, replayed: bool) -> v1::Rejected {
    v1::Rejected {
        code: rejection.code().into(),
        message: rejection.to_string(),
        metadata: reply::operands(rejection)
            .map(|(name, value)| (name.to_owned(), value))
            .collect(),
        replayed,
    }
}

pub(crate) fn failed(failure: Failure) -> v1::Failed {
    v1::Failed {
        code: failure.code().into(),
        message: failure.to_string(),
        outcome_unknown: failure.is_unknown(),
        retryable: failure.entry().retryable,
        field_violations: Vec::new(),
    }
}

impl v1::Rejected {
    /// Whether an error code says that another request has the key, or may have had it.
    #[must_use]
    pub fn means_key_in_use(code: &str) -> bool {
        matches!(code, "KEY_REUSED" | "KEY_TOO_OLD")
    }
}

/// `rejected` promises that no money moved, so the final answers that cannot promise it have their own outcomes.
impl From<v1::Rejected> for v1::Outcome {
    fn from(rejected: v1::Rejected) -> Self {
        let result = match rejected.code.as_str() {
            crate::split::PARTLY_PAID => OutcomeResult::PartlyPaid(rejected),
            code if v1::Rejected::means_key_in_use(code) => OutcomeResult::KeyInUse(rejected),
            _ => OutcomeResult::Rejected(rejected),
        };
        Self { result: Some(result) }
    }
}

impl From<FieldViolation> for v1::FieldViolation {
    fn from(wrong: FieldViolation) -> Self {
        Self { field: wrong.field.into_owned(), description: wrong.description.into_owned() }
    }
}

impl From<&Refusal> for v1::Outcome {
    fn from(refusal: &Refusal) -> Self {
        let field_violations = refusal.violations().into_iter().map(Into::into).collect();
        let failed = v1::Failed {
            code: refusal.code().into(),
            message: refusal.to_string(),
            outcome_unknown: false,
            retryable: refusal.entry().retryable,
            field_violations,
        };
        Self { result: Some(OutcomeResult::Failed(failed)) }
    }
}

/// The error of a single call, as the outcome of a request in a batch.
impl From<&Status> for v1::Outcome {
    fn from(status: &Status) -> Self {
        let status::DecodedStatus::Coded { entry, message, metadata, violations, .. } =
            status::DecodedStatus::read(status)
        else {
            return Self { result: Some(OutcomeResult::Failed(failed(Failure::OutcomeUnknown))) };
        };
        let code = entry.code.to_owned();
        if matches!(entry.kind, Kind::Rejection | Kind::PartlyPaid) {
            let replayed = metadata.iter().any(|(name, _)| name == "replayed");
            let metadata = metadata.into_iter().filter(|(name, _)| name != "replayed").collect();
            return v1::Rejected { code, message, metadata, replayed }.into();
        }
        let result = OutcomeResult::Failed(v1::Failed {
            code,
            message,
            outcome_unknown: entry.kind == Kind::Unknown,
            retryable: entry.retryable,
            field_violations: violations.into_iter().map(Into::into).collect(),
        });
        Self { result: Some(result) }
    }
}
