//! Sums over an account's statement, and files of a day of it.

use actix_web::http::header::CONTENT_DISPOSITION;
use actix_web::web::Bytes;
use actix_web::{HttpRequest, HttpResponse};
use futures::StreamExt;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::convert::Refusal;
use wire::proto::v1;

use super::extract::{Call, Id, Parameters};
use super::outcome::Answer;
use super::problem::Problem;
use super::repayments::RepaymentKind;
use super::views::{Balance, JournalKind, Side, time};
use crate::services::bills::{Parts, moment};

/// What an account had at a time.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct BalanceAt {
    /// `accounts/acc_…`.
    account: String,
    /// Its balance then; what was held of it is not remembered.
    balance: Balance,
    /// The time of the last posting before then; absent where there was none.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false, format = DateTime)]
    post_time: String,
}

/// Postings of one kind on one side.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct SummaryLine {
    /// Why money moved.
    kind: JournalKind,
    /// What the repayments on the other side are, where the postings say it: each kind of them has lines of its own.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    repayment_kind: Option<RepaymentKind>,
    /// Which side of the account.
    side: Side,
    /// How many.
    count: u64,
    /// How much altogether.
    amount: Balance,
}

/// What has become of an account from one time to another.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Summary {
    /// `accounts/acc_…`.
    account: String,
    /// What it had before.
    opening: Balance,
    /// What it had after.
    closing: Balance,
    /// Every kind that there was.
    lines: Vec<SummaryLine>,
}

/// What a file is about.
#[derive(Clone, Copy, Debug, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum BillKind {
    /// What has become of a merchant's charges: a line for each payment, refund, sharing and settlement.
    Trade,
    /// What has moved on the account: a line for each posting, with the balance after it, the newest first.
    Funds,
}

/// A file, and what proves that it came whole.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Bill {
    /// Where it is.
    download_url: String,
    /// How many lines there are without the first, which names the columns.
    rows: u64,
    /// The SHA-256 of the file, in hexadecimal.
    sha256: String,
}

/// Read what an account had
#[utoipa::path(
    get, path = "/v1/accounts/{id}/balance", tag = "Accounts",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("at" = String, Query, format = DateTime, description = "When, in log time: what was posted at this very millisecond counts"),
    ),
    responses((status = 200, description = "What it had then", body = BalanceAt)),
)]
pub(super) async fn balance(call: Call, id: Id, request: HttpRequest) -> Answer {
    let mut parameters = Parameters::read(&request, &["at"])?;
    let at = moment("at", parameters.time("at")?.as_ref())?;
    call.charge()?;
    let asked = (id.0.as_str(), at.plus_ms(1));
    let found = call.doors.balance_before(&call.grant, asked, call.deadline).await?;
    let v1::Balance { account, balance, post_time } = found;
    let balance = balance.into();
    Ok(HttpResponse::Ok().json(BalanceAt { account, balance, post_time: time(post_time) }))
}

/// Add postings up
///
/// From one time to another, for instance of a month.
#[utoipa::path(
    get, path = "/v1/accounts/{id}/summary", tag = "Accounts",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("since" = String, Query, format = DateTime, description = "From when on, in log time"),
        ("until" = String, Query, format = DateTime, description = "Until before when, in log time"),
    ),
    responses((status = 200, description = "The sums", body = Summary)),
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
        _ => return Err(Refusal::field("kind", "trade or funds").into()),
    };
    call.charge()?;
    let date = request.match_info().get("date").unwrap_or_default().to_owned();
    let asked = v1::DownloadBillRequest { account: id.0.clone(), date, kind: kind.into() };
    Ok(call.doors.bill(&call.grant, &asked, call.deadline).await?)
}

/// Read how long a day's file is, and its hash
#[utoipa::path(
    get, path = "/v1/accounts/{id}/bills/{date}", tag = "Accounts",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("date" = String, Path, format = Date, description = "The business day. Days are China's"),
        ("kind" = BillKind, Query, description = "What the file is about"),
    ),
    responses((status = 200, description = "Where it is, and what proves that it came whole", body = Bill)),
)]
pub(super) async fn describe(call: Call, id: Id, request: HttpRequest) -> Answer {
    let mut parts = parts(&call, &id, &request).await?;
    let (mut rows, mut sha256) = (0, String::new());
    while let Some(part) = parts.next().await {
        let part = part?;
        (rows, sha256) = (part.rows, part.sha256);
    }
    let download_url = format!("{}/csv?{}", request.path(), request.query_string());
    Ok(HttpResponse::Ok().json(Bill { download_url, rows, sha256 }))
}

/// Download a day's file
///
/// The same however often it is asked for.
#[utoipa::path(
    get, path = "/v1/accounts/{id}/bills/{date}/csv", tag = "Accounts",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("date" = String, Path, format = Date, description = "The business day. Days are China's"),
        ("kind" = BillKind, Query, description = "What the file is about"),
    ),
    responses((status = 200, description = "The file", body = String, content_type = "text/csv")),
)]
pub(super) async fn download(call: Call, id: Id, request: HttpRequest) -> Answer {
    let parts = parts(&call, &id, &request).await?;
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
