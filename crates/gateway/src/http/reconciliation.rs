//! What an operator books from a bank's files: payments that nobody had asked for, differences, and the sums of a day.

use serde::Deserialize;
use utoipa::ToSchema;
use wire::convert::Refusal;
use wire::proto::v1;

use super::extract::{Body, Call, Document, Id};
use super::json::{object, optional_minor};
use super::key::IdempotencyKey;
use super::outcome::{Answer, done};
use super::requests::Money;
use super::views::Posted;

/// Writes down a bank's payment that nobody had asked for.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct WriteDownPayment {
    /// The bank, by its name in the cluster's configuration.
    #[serde(default)]
    #[schema(required = true)]
    bank: String,
    /// What the bank calls the payment.
    #[serde(default)]
    #[schema(required = true, pattern = "^[!-~]{1,64}$")]
    reference: String,
    /// How much.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
    /// Whether the bank has taken the money from a card, and not paid it out.
    #[serde(default)]
    is_funding: bool,
}

impl Document for WriteDownPayment {}

/// Says what a bank's files list of a payment.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct CorrectRepayment {
    /// The bank, by its name in the cluster's configuration.
    #[serde(default)]
    #[schema(required = true)]
    bank: String,
    /// What the files list, in minor units of the repayment's currency; 0 when none lists it.
    #[serde(default, deserialize_with = "optional_minor")]
    #[schema(required = true, nullable = false, minimum = 0)]
    listed_minor: Option<i64>,
    /// Whether it is the bank that was asked for the money.
    #[serde(default)]
    is_funding: bool,
}

impl Document for CorrectRepayment {}

/// Says what one side of a bank's file of a day adds up to.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct SettleBankDay {
    /// The bank, by its name in the cluster's configuration.
    #[serde(default)]
    #[schema(required = true)]
    bank: String,
    /// The business day, as `2026-12-31`: one that is over, and 399 days ago at the most.
    #[serde(default)]
    #[schema(required = true, pattern = "^[0-9]{4}-[0-9]{2}-[0-9]{2}$")]
    date: String,
    /// How much.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
    /// Whether it is what the bank has taken from cards, and not what it has paid out.
    #[serde(default)]
    is_funding: bool,
}

impl Document for SettleBankDay {}

/// Write down what a bank has moved without being asked
///
/// It waits in suspense until somebody says whose it is. `ORDER_EXISTS` when it was written down before. A reference that names a repayment
/// is refused: resolve that. Operators only.
#[utoipa::path(
    post, path = "/v1/suspense:write-down", tag = "Repayments",
    request_body = WriteDownPayment,
    responses((
        status = 201, description = "Written down, final", body = Posted,
        headers(("Location" = String, description = "Where the payment can be read")),
    )),
)]
pub(super) async fn write_down_payment(
    call: Call,
    key: IdempotencyKey,
    body: Body<WriteDownPayment>,
) -> Answer {
    call.charge()?;
    let WriteDownPayment { bank, reference, amount, is_funding } = body.0;
    let amount = amount.map(v1::Money::from);
    let asked =
        v1::WriteDownPaymentRequest { idempotency_key: key.0, bank, reference, amount, is_funding };
    Ok(done(call.doors.write_down_payment(&call.grant, &asked, call.caller()).await?))
}

/// Book by how much a bank's files differ from a repayment
///
/// The difference goes to suspense; no customer's money moves. Once for each payment, and once more if it was missing altogether and is
/// listed after all: `ORDER_EXISTS` when there is no more to book, which a repetition may hear, too; `ORDER_NOT_FOUND` when no such payment
/// is booked as made. Operators only.
#[utoipa::path(
    post, path = "/v1/repayments/{id}:correct", tag = "Repayments",
    params(("id" = String, Path, pattern = "^rep_[0-9a-fA-F]{32}$", description = "The repayment, `rep_…`")),
    request_body = CorrectRepayment,
    responses((
        status = 201, description = "Booked, final", body = Posted,
        headers(("Location" = String, description = "Where the correction can be read")),
    )),
)]
pub(super) async fn correct_repayment(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<CorrectRepayment>,
) -> Answer {
    call.charge()?;
    call.grant.check_operates()?;
    let CorrectRepayment { bank, listed_minor, is_funding } = body.0;
    // Read as 0, a field that was forgotten would put the whole payment into suspense.
    let listed_minor = listed_minor
        .and_then(|listed| u64::try_from(listed).ok())
        .ok_or_else(|| Refusal::field("listed_minor", "minor units; 0 when no file lists it"))?;
    let asked = v1::CorrectRepaymentRequest {
        idempotency_key: key.0,
        bank,
        name: id.0,
        is_funding,
        listed_minor,
    };
    Ok(done(call.doors.correct_repayment(&call.grant, &asked, call.caller()).await?))
}

/// Book that a bank has settled one side of a day
///
/// What it took in goes into the reserve, and what it paid out comes out of it. Once for each bank, day, currency and side: said again, it
/// changes nothing, and with another amount it is `ORDER_EXISTS`. Operators only.
#[utoipa::path(
    post, path = "/v1/bank-settlements", tag = "Repayments",
    request_body = SettleBankDay,
    responses((
        status = 201, description = "Settled, final", body = Posted,
        headers(("Location" = String, description = "Where the settlement can be read")),
    )),
)]
pub(super) async fn settle_bank_day(
    call: Call,
    key: IdempotencyKey,
    body: Body<SettleBankDay>,
) -> Answer {
    call.charge()?;
    let SettleBankDay { bank, date, amount, is_funding } = body.0;
    let amount = amount.map(v1::Money::from);
    let asked = v1::SettleBankDayRequest { idempotency_key: key.0, bank, date, amount, is_funding };
    Ok(done(call.doors.settle_bank_day(&call.grant, &asked, call.caller()).await?))
}
