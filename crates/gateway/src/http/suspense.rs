//! What an operator settles with banks: repayments that a bank does not answer for, and payments in suspense.

use actix_web::{HttpRequest, HttpResponse};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::proto::v1;

use super::extract::{Body, Call, Document, Id, Parameters};
use super::key::IdempotencyKey;
use super::outcome::Answer;
use super::views::{Balance, Posted, time};

/// A bank's definite result for a payment.
#[derive(Clone, Copy, Debug, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum BankVerdict {
    /// The bank made the payment.
    Paid,
    /// The bank did not and will not make the payment. Rejected with `BANK_MAY_STILL_PAY` while the payment is open and
    /// the bank's cut-off has not passed.
    NotPaid,
}

/// Records the bank's result for a repayment.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct ResolveRepayment {
    /// The bank's result.
    #[serde(default)]
    #[schema(required = true, nullable = false)]
    verdict: Option<BankVerdict>,
    /// True for the funding card's bank, false for the receiving card's bank.
    #[serde(default)]
    is_funding: bool,
}

impl Document for ResolveRepayment {}

/// Clears a suspense item against an account.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct ClearSuspense {
    /// The bank's name in the cluster configuration.
    #[serde(default)]
    #[schema(required = true)]
    bank: String,
    /// The item's reference, from `GET /v1/suspense`.
    #[serde(default)]
    #[schema(required = true)]
    reference: String,
    /// The account to credit or debit.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    account: String,
    /// True to debit the account for a bank payout, false to credit it.
    #[serde(default)]
    is_collected: bool,
}

impl Document for ClearSuspense {}

/// A bank's payment in suspense.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct SuspenseCase {
    /// The reference to pass to `POST /v1/suspense:clear`.
    reference: String,
    /// The bank. Absent unless the payment belongs to the operator, or to the tenant that the operator is acting for.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    bank: String,
    /// The card: `banks/BANK/cards/TOKEN`. Absent in the same cases as `bank`.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    card: String,
    /// The amount.
    amount: Balance,
    /// True for a receivable, false for a payable.
    is_collected: bool,
    /// When it was booked, in log time.
    #[schema(format = DateTime)]
    book_time: String,
}

impl From<v1::SuspenseCase> for SuspenseCase {
    fn from(case: v1::SuspenseCase) -> Self {
        Self {
            reference: case.reference,
            bank: case.bank,
            card: case.card,
            amount: case.amount.into(),
            is_collected: case.is_collected,
            book_time: time(case.book_time),
        }
    }
}

/// A page of suspense items.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct SuspenseList {
    /// The oldest first.
    data: Vec<SuspenseCase>,
    /// Pass this as `cursor` to get the next page. Null on the last page.
    #[schema(required = true)]
    next_cursor: Option<String>,
    /// Whether there is a next page.
    has_more: bool,
}

/// Resolve a repayment
///
/// Records the result that the bank gave to an operator. An earlier definite result is not overwritten. If the bank
/// paid after the payer was refunded, the amount is booked to suspense, once. Operators only.
#[utoipa::path(
    post, path = "/v1/repayments/{id}:resolve", tag = "Repayments",
    params(("id" = String, Path, pattern = "^rep_[0-9a-fA-F]{32}$", description = "The repayment, `rep_…`")),
    request_body = ResolveRepayment,
    responses((status = 200, description = "Recorded", body = Posted)),
)]
pub(super) async fn resolve_repayment(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<ResolveRepayment>,
) -> Answer {
    call.charge()?;
    let ResolveRepayment { verdict, is_funding } = body.0;
    let verdict = match verdict {
        None => v1::BankVerdict::Unspecified,
        Some(BankVerdict::Paid) => v1::BankVerdict::Paid,
        Some(BankVerdict::NotPaid) => v1::BankVerdict::NotPaid,
    };
    let asked = v1::ResolveRepaymentRequest {
        idempotency_key: key.0,
        name: id.0,
        verdict: verdict.into(),
        is_funding,
    };
    call.respond(call.doors.resolve_repayment(&call.grant, &asked, call.caller()).await?).await
}

/// List suspense items
///
/// Lists the bank payments in suspense, for all tenants. Operators only.
#[utoipa::path(
    get, path = "/v1/suspense", tag = "Repayments",
    params(
        ("currency_code" = String, Query, pattern = "^[A-Z]{3}$", description = "ISO 4217 currency code"),
        ("limit" = Option<i32>, Query, minimum = 0, description = "Maximum number of results. 0 or absent means 100; values above 1,000 are treated as 1,000"),
        ("cursor" = Option<String>, Query, description = "The previous page's `next_cursor`. Omit it for the first page"),
    ),
    responses((status = 200, description = "A page", body = SuspenseList)),
)]
pub(super) async fn list_suspense(call: Call, request: HttpRequest) -> Answer {
    let mut parameters = Parameters::read(&request, &["currency_code", "limit", "cursor"])?;
    let asked = v1::ListSuspenseRequest {
        currency_code: parameters.text("currency_code"),
        page_size: parameters.number("limit")?,
        page_token: parameters.text("cursor"),
    };
    call.charge()?;
    let page = call.doors.suspense(&call.grant, &asked, call.deadline).await?;
    let data = page.cases.into_iter().map(SuspenseCase::from).collect();
    let next_cursor = Some(page.next_page_token).filter(|token| !token.is_empty());
    let has_more = next_cursor.is_some();
    Ok(HttpResponse::Ok().json(SuspenseList { data, next_cursor, has_more }))
}

/// Clear a suspense item
///
/// Clears the item against an account, once and in full, within 399 days of its booking. Returns `ORDER_NOT_FOUND` if
/// there is no such item. If it is already cleared, returns `ORDER_NOT_PAYABLE`, or `RETURNED` across shards. Operators
/// only.
#[utoipa::path(
    post, path = "/v1/suspense:clear", tag = "Repayments",
    request_body = ClearSuspense,
    responses((
        status = 201, description = "Cleared", body = Posted,
        headers(("Location" = String, description = "The path of the new clearing")),
    )),
)]
pub(super) async fn clear_suspense(
    call: Call,
    key: IdempotencyKey,
    body: Body<ClearSuspense>,
) -> Answer {
    call.charge()?;
    let ClearSuspense { bank, reference, account, is_collected } = body.0;
    let asked =
        v1::ClearSuspenseRequest { idempotency_key: key.0, bank, reference, account, is_collected };
    call.respond(call.doors.clear_suspense(&call.grant, &asked, call.caller()).await?).await
}
