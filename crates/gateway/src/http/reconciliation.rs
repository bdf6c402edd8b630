//! What an operator books from a bank's files: payments that nobody had asked for, differences, and the sums of a day.

use serde::Deserialize;
use utoipa::ToSchema;
use wire::convert::{Refusal, invalid};
use wire::proto::v1;

use super::extract::{Body, Call, Document, Id};
use super::json::{object, optional_minor};
use super::key::IdempotencyKey;
use super::outcome::Answer;
use super::requests::Money;
use super::views::Posted;

/// Books an unsolicited bank payment.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct WriteDownPayment {
    /// The bank's name in the cluster configuration.
    #[serde(default)]
    #[schema(required = true)]
    bank: String,
    /// The bank's reference for the payment.
    #[serde(default)]
    #[schema(required = true, pattern = "^[!-~]{1,64}$")]
    reference: String,
    /// The amount.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
    /// True for a collection from a card, false for a payout.
    #[serde(default)]
    is_funding: bool,
}

impl Document for WriteDownPayment {}

/// Reports the amount that a bank's settlement files list for a payment.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct CorrectRepayment {
    /// The bank's name in the cluster configuration.
    #[serde(default)]
    #[schema(required = true)]
    bank: String,
    /// The listed amount, in minor units of the repayment's currency. 0 if no file lists the payment.
    #[serde(default, deserialize_with = "optional_minor")]
    #[schema(required = true, nullable = false, minimum = 0)]
    listed_minor: Option<i64>,
    /// True for the funding card's bank, false for the receiving card's bank.
    #[serde(default)]
    is_funding: bool,
}

impl Document for CorrectRepayment {}

/// Reports a bank's total collections or payouts for a business day.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct SettleBankDay {
    /// The bank's name in the cluster configuration.
    #[serde(default)]
    #[schema(required = true)]
    bank: String,
    /// A completed business day, at most 399 days ago, such as `2026-12-31`.
    #[serde(default)]
    #[schema(required = true, pattern = "^[0-9]{4}-[0-9]{2}-[0-9]{2}$")]
    date: String,
    /// The amount.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
    /// True for collections from cards, false for payouts.
    #[serde(default)]
    is_funding: bool,
}

impl Document for SettleBankDay {}

/// Book an unsolicited bank payment
///
/// The payment stays in suspense until it is cleared. Returns `ORDER_EXISTS` if it is already booked. A reference that
/// names a repayment is refused; resolve that repayment instead. Operators only.
#[utoipa::path(
    post, path = "/v1/suspense:write-down", tag = "Repayments",
    request_body = WriteDownPayment,
    responses((
        status = 201, description = "Booked", body = Posted,
        headers(("Location" = String, description = "The path of the new payment")),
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
    call.respond(call.doors.write_down_payment(&call.grant, &asked, call.caller()).await?).await
}

/// Book a reconciliation difference
///
/// Books to suspense the difference between a completed payment and the bank's settlement files. No customer money
/// moves. A payment can be corrected once, and a second time if it was missing from the files and appears later.
/// Returns `ORDER_EXISTS` if nothing is left to book, which can also happen on a retry, and `ORDER_NOT_FOUND` if no
/// such completed payment was booked. Operators only.
#[utoipa::path(
    post, path = "/v1/repayments/{id}:correct", tag = "Repayments",
    params(("id" = String, Path, pattern = "^rep_[0-9a-fA-F]{32}$", description = "The repayment, `rep_…`")),
    request_body = CorrectRepayment,
    responses((
        status = 201, description = "Booked", body = Posted,
        headers(("Location" = String, description = "The path of the new correction")),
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
    let expected = "the listed amount in minor units, or 0 if no file lists the payment";
    let listed_minor = listed_minor
        .ok_or_else(|| format!("missing; use {expected}"))
        .and_then(|listed| u64::try_from(listed).map_err(|_| invalid::number(listed, expected)))
        .map_err(|why| Refusal::field("listed_minor", why))?;
    let asked = v1::CorrectRepaymentRequest {
        idempotency_key: key.0,
        bank,
        name: id.0,
        is_funding,
        listed_minor,
    };
    call.respond(call.doors.correct_repayment(&call.grant, &asked, call.caller()).await?).await
}

/// Book a bank settlement
///
/// Books a day's collections into the reserve, or its payouts out of it, once per bank, day, currency and direction.
/// Repeating it has no effect; a different amount returns `ORDER_EXISTS`. Operators only.
#[utoipa::path(
    post, path = "/v1/bank-settlements", tag = "Repayments",
    request_body = SettleBankDay,
    responses((
        status = 201, description = "Settled", body = Posted,
        headers(("Location" = String, description = "The path of the new settlement")),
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
    call.respond(call.doors.settle_bank_day(&call.grant, &asked, call.caller()).await?).await
}
