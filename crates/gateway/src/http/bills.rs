//! Reports derived from an account's statement.

use actix_web::http::Method;
use actix_web::http::header::CONTENT_DISPOSITION;
use actix_web::web::Bytes;
use actix_web::{HttpRequest, HttpResponse};
use futures::StreamExt;
use runtime::timeout_at;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::Failure;
use wire::convert::{Refusal, invalid};
use wire::limits::DEADLINE_MAX;
use wire::proto::v1;

use super::extract::{Call, Id, Parameters};
use super::outcome::Answer;
use super::problem::Problem;
use super::repayments::RepaymentKind;
use super::views::{Balance, JournalKind, Side, time};
use crate::deadline;
use crate::services::bills::{Parts, moment};

/// An account's balance at a given time.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct BalanceAt {
    /// The account: `accounts/acc_…`.
    account: String,
    /// The posted balance. Past held amounts are not recorded.
    balance: Balance,
    /// The time of the last posting up to the requested time. Absent if there is none.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false, format = DateTime)]
    post_time: String,
}

/// The total of the postings of one kind and side.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct SummaryLine {
    /// The kind of posting.
    kind: JournalKind,
    /// The `repayment_kind` of the postings, if set. Each repayment kind has its own lines.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    repayment_kind: Option<RepaymentKind>,
    /// Debit or credit.
    side: Side,
    /// The number of postings.
    count: u64,
    /// The total amount.
    amount: Balance,
}

/// An account's activity over a period.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Summary {
    /// The account: `accounts/acc_…`.
    account: String,
    /// The balance at the start of the period.
    opening: Balance,
    /// The balance at the end of the period.
    closing: Balance,
    /// One line for each kind and side that occurred.
    lines: Vec<SummaryLine>,
}

/// The kind of bill.
#[derive(Clone, Copy, Debug, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum BillKind {
    /// A merchant's trade bill: one row per payment, refund, profit share and settlement.
    Trade,
    /// A funds bill: one row per posting, newest first, with the resulting balance.
    Funds,
}

/// A daily bill's location and checksum.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Bill {
    /// The path to download the CSV file from.
    download_url: String,
    /// The number of rows, excluding the header.
    rows: u64,
    /// The SHA-256 of the file, in hexadecimal.
    sha256: String,
}

/// Read a current or historical balance
#[utoipa::path(
    get, path = "/v1/accounts/{id}/balance", tag = "Accounts",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("at" = Option<String>, Query, format = DateTime, description = "The log time, inclusive to the millisecond. Omit it for the current balance"),
    ),
    responses((status = 200, description = "The balance at that time", body = BalanceAt)),
)]
pub(super) async fn balance(call: Call, id: Id, request: HttpRequest) -> Answer {
    let mut parameters = Parameters::read(&request, &["at"])?;
    let at = parameters.time("at")?.map(|at| moment("at", Some(&at))).transpose()?;
    call.charge()?;
    let asked = (id.0.as_str(), at.map(|at| at.plus_ms(1)));
    let found = call.doors.balance_before(&call.grant, asked, call.deadline).await?;
    let v1::Balance { account, balance, post_time } = found;
    let balance = balance.into();
    Ok(HttpResponse::Ok().json(BalanceAt { account, balance, post_time: time(post_time) }))
}

/// Summarize a period
///
/// Totals an account's postings by kind and side over a period, such as a month.
#[utoipa::path(
    get, path = "/v1/accounts/{id}/summary", tag = "Accounts",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("since" = String, Query, format = DateTime, description = "Start of the period in log time, inclusive"),
        ("until" = String, Query, format = DateTime, description = "End of the period in log time, exclusive"),
    ),
    responses((status = 200, description = "The totals", body = Summary)),
)]
pub(super) async fn summary(call: Call, id: Id, request: HttpRequest) -> Answer {
    let mut parameters = Parameters::read(&request, &["since", "until"])?;
    let asked = v1::GetSummaryRequest {
        account: id.0,
        since_time: parameters.time("since")?,
        until_time: parameters.time("until")?,
    };
    call.charge()?;
    let found = call.doors.summary(&call.grant, &asked, call.deadline).await?;
    let line = |line: v1::SummaryLine| SummaryLine {
        kind: line.kind.into(),
        repayment_kind: RepaymentKind::said(line.repayment_kind),
        side: line.side.into(),
        count: line.count,
        amount: line.amount.into(),
    };
    Ok(HttpResponse::Ok().json(Summary {
        account: found.account,
        opening: found.opening.into(),
        closing: found.closing.into(),
        lines: found.lines.into_iter().map(line).collect(),
    }))
}

async fn parts(call: &Call, id: &Id, request: &HttpRequest) -> Result<Parts, Problem> {
    let mut parameters = Parameters::read(request, &["kind"])?;
    let kind = match parameters.text("kind").as_str() {
        "trade" => v1::BillKind::Trade,
        "funds" => v1::BillKind::Funds,
        other => {
            let why = invalid::text(other, "is not a kind of bill", "trade or funds");
            return Err(Refusal::field("kind", why).into());
        }
    };
    call.charge()?;
    let date = request.match_info().get("date").unwrap_or_default().to_owned();
    let asked = v1::DownloadBillRequest { account: id.0.clone(), date, kind: kind.into() };
    Ok(call.doors.bill(&call.grant, &asked, call.deadline).await?)
}

/// Read a daily bill's row count and checksum
#[utoipa::path(
    get, path = "/v1/accounts/{id}/bills/{date}", tag = "Accounts",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("date" = String, Path, format = Date, description = "The business day in China Standard Time (UTC+8)"),
        ("kind" = BillKind, Query, description = "The kind of bill"),
    ),
    responses((status = 200, description = "The bill's download path, row count and checksum", body = Bill)),
)]
pub(super) async fn describe(call: Call, id: Id, request: HttpRequest) -> Answer {
    let mut parts = parts(&call, &id, &request).await?;
    let (mut rows, mut sha256) = (0, String::new());
    // Hashing reads the whole bill, so it gets the longest deadline unless the caller has set one.
    let is_timed = request.headers().contains_key(deadline::TIMEOUT);
    let end = if is_timed { call.deadline } else { deadline::within(DEADLINE_MAX) };
    while let Some(part) =
        timeout_at(end, parts.next()).await.map_err(|_| Failure::DeadlinePassed)?
    {
        let part = part?;
        (rows, sha256) = (part.rows, part.sha256);
    }
    let download_url = format!("{}/csv?{}", request.path(), request.query_string());
    Ok(HttpResponse::Ok().json(Bill { download_url, rows, sha256 }))
}

/// Download a daily bill
///
/// The business day must have ended. Every download returns the same bytes.
#[utoipa::path(
    get, path = "/v1/accounts/{id}/bills/{date}/csv", tag = "Accounts",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("date" = String, Path, format = Date, description = "The business day in China Standard Time (UTC+8)"),
        ("kind" = BillKind, Query, description = "The kind of bill"),
    ),
    responses((status = 200, description = "The file", body = String, content_type = "text/csv")),
)]
pub(super) async fn download(call: Call, id: Id, request: HttpRequest) -> Answer {
    let mut parts = parts(&call, &id, &request).await?;
    if request.method() == Method::HEAD {
        parts = futures::stream::empty().boxed();
    }
    let lines = parts.map(|part| match part {
        Ok(part) => Ok(Bytes::from(part.csv)),
        // A file that breaks off has no end, and says so.
        Err(status) => Err(std::io::Error::other(status.message().to_owned())),
    });
    let mut response = HttpResponse::Ok();
    response.content_type("text/csv; charset=utf-8");
    response.insert_header((CONTENT_DISPOSITION, "attachment"));
    Ok(response.streaming(lines))
}
