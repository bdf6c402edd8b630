//! Statements, page by page.

use actix_web::http::header::LINK;
use actix_web::{HttpRequest, HttpResponse};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::proto::v1;

use super::extract::{Body, Call, Document, Id, Parameters};
use super::outcome::Answer;
use super::repayments::RepaymentKind;
use super::views::{JournalKind, Statement};

/// Read a statement
///
/// Lists an account's postings, newest first. The `Link` header also points to the next page.
#[utoipa::path(
    get, path = "/v1/accounts/{id}/postings", tag = "Accounts",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The account, `acc_…`"),
        ("limit" = Option<i32>, Query, minimum = 0, description = "Maximum number of results. 0 or absent means 100; values above 1,000 are treated as 1,000"),
        ("cursor" = Option<String>, Query, description = "The previous page's `next_cursor`. Omit it for the newest page"),
        ("stale_ok" = Option<bool>, Query, description = "Allow a stale read. By default the response reflects every write acknowledged before the request"),
        ("since" = Option<String>, Query, format = DateTime, description = "Only postings at or after this log time"),
        ("until" = Option<String>, Query, format = DateTime, description = "Only postings before this log time"),
        ("kind" = Option<JournalKind>, Query, description = "Only postings of this kind. A filtered page can be short even if more pages follow"),
        ("repayment_kind" = Option<RepaymentKind>, Query, description = "Only postings of this kind of repayment, including their refunds. Pages can be short, as with `kind`"),
    ),
    responses((
        status = 200, description = "A page", body = Statement,
        headers(("Link" = String, description = "The next page, as `rel=\"next\"`; absent on the last one")),
    )),
)]
pub(super) async fn postings(call: Call, id: Id, request: HttpRequest) -> Answer {
    let known = ["limit", "cursor", "stale_ok", "since", "until", "kind", "repayment_kind"];
    let mut parameters = Parameters::read(&request, &known)?;
    let kind = parameters.choice("kind", "JOURNAL_KIND_", v1::JournalKind::as_str_name)?;
    let repayment_kind =
        parameters.choice("repayment_kind", "REPAYMENT_KIND_", v1::RepaymentKind::as_str_name)?;
    let asked = v1::ListPostingsRequest {
        parent: id.0,
        page_size: parameters.number("limit")?,
        page_token: parameters.text("cursor"),
        stale_ok: parameters.flag("stale_ok")?,
        since_time: parameters.time("since")?,
        until_time: parameters.time("until")?,
        kind,
        repayment_kind,
    };
    call.charge()?;
    let page = call.doors.reads.statement(call.grant.behalf(), &asked, call.deadline).await?;
    let page = Statement::from(page);
    let mut response = HttpResponse::Ok();
    if let Some(cursor) = &page.next_cursor {
        // A cursor is hexadecimal; the rest is as its caller has written it.
        let said = request.query_string().split('&');
        let same = said.filter(|said| !said.is_empty() && !said.starts_with("cursor="));
        let query = same.map(|same| format!("{same}&")).collect::<String>();
        let next = format!("<{}?{query}cursor={cursor}>; rel=\"next\"", request.path());
        response.insert_header((LINK, next));
    }
    Ok(response.json(page))
}

/// The accounts whose statements to read.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct BatchListPostings {
    /// 1 to 1,000 accounts, in any order: `accounts/acc_…`, or the bare id.
    #[serde(default)]
    #[schema(required = true, min_items = 1, max_items = 1000)]
    parents: Vec<String>,
    /// Maximum number of postings per account. 0 or absent means 100. It is capped at 1,000, and at 16,000 divided by
    /// the number of accounts.
    #[serde(default)]
    #[schema(minimum = 0)]
    limit: u32,
    /// Allow a stale read. By default the response reflects every write acknowledged before the request.
    #[serde(default)]
    stale_ok: bool,
}

impl Document for BatchListPostings {
    /// A thousand of the longest aliases take two thirds of it.
    const BYTES_MAX: usize = 128 << 10;
}

/// The newest page of several statements. Each page is consistent, but together they may show only one side of a
/// transfer.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Statements {
    /// One entry per account, in the order of `parents`. If the tenant's rate limit is reached, the list is cut short,
    /// to no fewer than one entry. Request the remaining accounts again.
    data: Vec<AccountPostings>,
}

/// The newest page of one account's statement.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct AccountPostings {
    /// Null if the tenant has no account with this id or alias.
    #[schema(required = true)]
    page: Option<Statement>,
}

/// Read several statements
///
/// Returns the newest page for each account. For further pages, pass its `next_cursor` to
/// `GET /v1/accounts/{id}/postings`. Each account counts as one request against the tenant's rate limit. The call is
/// read-only and needs no idempotency key.
#[utoipa::path(
    post, path = "/v1/postings:batch-list", tag = "Accounts", request_body = BatchListPostings,
    responses((status = 200, description = "A page for each account", body = Statements)),
)]
pub(super) async fn batch_list(call: Call, Body(body): Body<BatchListPostings>) -> Answer {
    let BatchListPostings { parents, limit, stale_ok } = body;
    let page_size = i32::try_from(limit).unwrap_or(i32::MAX);
    let asked = v1::BatchListPostingsRequest { parents, page_size, stale_ok };
    call.charge()?;
    let read = call.doors.reads.statements(&call.grant, &asked, call.deadline).await?;
    let shown = |one: v1::AccountPostings| AccountPostings { page: one.page.map(Statement::from) };
    let data = read.statements.into_iter().map(shown).collect();
    Ok(HttpResponse::Ok().json(Statements { data }))
}
