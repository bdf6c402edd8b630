//! What an operator settles with banks: repayments that a bank does not answer for, and payments in suspense.

use actix_web::{HttpRequest, HttpResponse};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::proto::v1;

use super::extract::{Body, Call, Document, Id, Parameters};
use super::key::IdempotencyKey;
use super::outcome::{Answer, done};
use super::views::{Balance, Posted, time};

/// What a bank says for certain about a payment.
#[derive(Clone, Copy, Debug, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum BankVerdict {
    /// It was made.
    Paid,
    /// It was not, and never will be. `BANK_MAY_STILL_PAY` while the payment is open and the bank's cut-off has not passed.
    NotPaid,
}

/// Says what became of a repayment at its bank.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct ResolveRepayment {
    /// What the bank has said.
    #[serde(default)]
    #[schema(required = true, nullable = false)]
    verdict: Option<BankVerdict>,
    /// Whether it is the bank that was asked for the money, and not the one that was to be paid.
    #[serde(default)]
    is_funding: bool,
}

impl Document for ResolveRepayment {}

/// Says whose a bank's payment in suspense is.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct ClearSuspense {
    /// The bank, by its name in the cluster's configuration.
    #[serde(default)]
    #[schema(required = true)]
    bank: String,
    /// The payment, as it is listed.
    #[serde(default)]
    #[schema(required = true)]
    reference: String,
    /// Who is paid, or pays.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    account: String,
    /// Whether the bank has paid the money out, so that the account pays.
    #[serde(default)]
    is_collected: bool,
}

impl Document for ClearSuspense {}

/// A bank's payment in suspense.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct SuspenseCase {
    /// What it is cleared by.
    reference: String,
    /// Its bank. Absent unless the payment is the operator's own, or the tenant's for whom he asks.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    bank: String,
    /// Its card, `banks/BANK/cards/TOKEN`; absent likewise.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    card: String,
    /// How much.
    amount: Balance,
    /// Whether somebody owes it; otherwise it is owed to somebody.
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

/// A page of what waits in suspense.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct SuspenseList {
    /// The oldest first.
    data: Vec<SuspenseCase>,
    /// Asks for the next page; null on the last one.
    #[schema(required = true)]
    next_cursor: Option<String>,
    /// Whether there is a next page.
    has_more: bool,
}

/// Say what a card's bank has told you
///
/// What the bank has said for certain before stays so. But if it has paid although the payer had his money back, that goes to suspense, once.
/// Operators only.
#[utoipa::path(
    post, path = "/v1/repayments/{id}:resolve", tag = "Repayments",
    params(("id" = String, Path, pattern = "^rep_[0-9a-fA-F]{32}$", description = "The repayment, `rep_…`")),
    request_body = ResolveRepayment,
    responses((status = 200, description = "Heard, final", body = Posted)),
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
    Ok(done(call.doors.resolve_repayment(&call.grant, &asked, call.caller()).await?))
}

/// List banks' payments that wait in suspense
///
/// Those of all tenants. Operators only.
#[utoipa::path(
    get, path = "/v1/suspense", tag = "Repayments",
    params(
        ("currency_code" = String, Query, pattern = "^[A-Z]{3}$", description = "Those in this currency, by ISO 4217"),
        ("limit" = Option<i32>, Query, minimum = 0, description = "How many at the most: 1 to 1,000; 100 when absent or 0. More is read as 1,000"),
        ("cursor" = Option<String>, Query, description = "The `next_cursor` of the page before; absent for the first page"),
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

/// Say whose a bank's payment in suspense is
///
/// It leaves suspense whole and once, within 399 days of its booking. `ORDER_NOT_FOUND` when no such payment was put there;
/// `ORDER_NOT_PAYABLE`, or `RETURNED` from another shard, when it was cleared before. Operators only.
#[utoipa::path(
    post, path = "/v1/suspense:clear", tag = "Repayments",
    request_body = ClearSuspense,
    responses((
        status = 201, description = "Cleared, final", body = Posted,
        headers(("Location" = String, description = "Where the clearing can be read")),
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
    Ok(done(call.doors.clear_suspense(&call.grant, &asked, call.caller()).await?))
}
