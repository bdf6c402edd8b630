//! Daily bills: a streamed CSV file, and its checksum.

use actix_web::http::Method;
use actix_web::http::header::CONTENT_DISPOSITION;
use actix_web::web::Bytes;
use actix_web::{HttpRequest, HttpResponse};
use futures::StreamExt;
use gateway::{Parts, deadline};
use runtime::timeout_at;
use serde::{Deserialize, Serialize};
use transcode::{method_at, to_dynamic};
use utoipa::ToSchema;
use wire::Failure;
use wire::convert::{Refusal, invalid};
use wire::limits::DEADLINE_MAX;
use wire::proto::v1;

use super::extract::{Call, Id, Parameters};
use super::outcome::Answer;
use super::problem::Problem;
use crate::guard;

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

async fn parts(id: Id, request: &HttpRequest) -> Result<(Call, Parts), Problem> {
    let method = method_at("/paycore.v1.Bills/DownloadBill").expect("the proto has this method");
    let call = Call::open(request, &method).await?;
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
    let date = super::app::parameter(request, "date").to_owned();
    let asked = v1::DownloadBillRequest { account: id.0, date, kind: kind.into() };
    if call.grant.token_kind().is_some() {
        let rule = guard::rule(&call.grant, &method)?;
        call.services().check(&call.grant, rule, &to_dynamic(&asked), call.outer()).await?;
    }
    let parts = call.api.bill(&call.grant, &asked, call.deadline).await?;
    Ok((call, parts))
}

/// Read a daily bill's row count and checksum
#[utoipa::path(
    get, path = "/v1/accounts/{id}/bills/{date}", tag = "Accounts",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account"),
        ("date" = String, Path, format = Date, description = "The business day"),
        ("kind" = BillKind, Query, description = "The kind of bill"),
    ),
    responses((status = 200, description = "The bill's download path, row count and checksum", body = Bill)),
)]
pub(super) async fn describe(id: Id, request: HttpRequest) -> Answer {
    let (call, mut parts) = parts(id, &request).await?;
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
        ("date" = String, Path, format = Date, description = "The business day"),
        ("kind" = BillKind, Query, description = "The kind of bill"),
    ),
    responses((status = 200, description = "The file", body = String, content_type = "text/csv")),
)]
pub(super) async fn download(id: Id, request: HttpRequest) -> Answer {
    let (_call, mut parts) = parts(id, &request).await?;
    if request.method() == Method::HEAD {
        parts = futures::stream::empty().boxed();
    }
    let lines = parts.map(|part| match part {
        Ok(part) => Ok(Bytes::from(part.csv)),
        // An error aborts the response, so that the client cannot mistake a truncated file for a
        // complete one.
        Err(status) => Err(std::io::Error::other(status.message().to_owned())),
    });
    let mut response = HttpResponse::Ok();
    response.content_type("text/csv; charset=utf-8");
    response.insert_header((CONTENT_DISPOSITION, "attachment"));
    Ok(response.streaming(lines))
}
