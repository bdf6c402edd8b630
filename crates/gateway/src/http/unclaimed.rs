//! Money that its receivers could not take: listed, released.

use actix_web::{HttpRequest, HttpResponse};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::proto::v1;

use super::extract::{Body, Call, Document, Id, Parameters};
use super::key::IdempotencyKey;
use super::outcome::Answer;
use super::requests::Wanted;
use super::views::{Balance, Posted, time};

/// Pays unclaimed money to another account.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct ReleaseUnclaimed {
    /// Who is paid.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    credit_account: String,
}

impl Document for ReleaseUnclaimed {}

impl Wanted for ReleaseUnclaimed {
    type Message = v1::ReleaseUnclaimedRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        let Self { credit_account } = self;
        v1::ReleaseUnclaimedRequest { idempotency_key: key, name, credit_account }
    }
}

/// Money that its receiver could not take.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Unclaimed {
    /// `unclaimed/ord_…`.
    name: String,
    /// Whom it was meant for.
    receiver_account: String,
    /// How much.
    amount: Balance,
    /// When it is offered to its receiver again, in log time. Absent when he can never take it: only then can it be released.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false, format = DateTime)]
    retry_time: String,
}

impl From<v1::Unclaimed> for Unclaimed {
    fn from(found: v1::Unclaimed) -> Self {
        Self {
            name: found.name,
            receiver_account: found.receiver_account,
            amount: found.amount.into(),
            retry_time: time(found.retry_time),
        }
    }
}

/// A page of unclaimed money.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct UnclaimedList {
    /// What was found, shard by shard.
    data: Vec<Unclaimed>,
    /// Asks for the next page; null on the last one.
    #[schema(required = true)]
    next_cursor: Option<String>,
    /// Whether there is a next page, which may be empty.
    has_more: bool,
}

/// List unclaimed money
///
/// What orders paid to accounts that could not take it, of all tenants. Operators only.
#[utoipa::path(
    get, path = "/v1/unclaimed", tag = "Unclaimed money",
    params(
        ("limit" = Option<i32>, Query, minimum = 0, description = "How many at the most: 1 to 1,000; 100 when absent or 0. More is read as 1,000"),
        ("cursor" = Option<String>, Query, description = "The `next_cursor` of the page before; absent for the first page"),
    ),
    responses((status = 200, description = "A page", body = UnclaimedList)),
)]
pub(super) async fn list_unclaimed(call: Call, request: HttpRequest) -> Answer {
    call.grant.check_operates()?;
    let mut parameters = Parameters::read(&request, &["limit", "cursor"])?;
    let asked = v1::ListUnclaimedRequest {
        page_size: parameters.number("limit")?,
        page_token: parameters.text("cursor"),
    };
    call.charge()?;
    let page = call.doors.reads.unclaimed(&asked, call.deadline).await?;
    let data = page.unclaimed.into_iter().map(Unclaimed::from).collect();
    let next_cursor = Some(page.next_page_token).filter(|token| !token.is_empty());
    let has_more = next_cursor.is_some();
    Ok(HttpResponse::Ok().json(UnclaimedList { data, next_cursor, has_more }))
}

/// Pay unclaimed money to another account
///
/// Once: afterwards it is `ORDER_NOT_FOUND`. `UNCLAIMED_STILL_OWED` while its receiver may still take it. If the account is on another shard
/// and cannot take it either, the money is listed again, under a new name. Operators only.
#[utoipa::path(
    post, path = "/v1/unclaimed/{id}:release", tag = "Unclaimed money",
    params(("id" = String, Path, pattern = "^ord_[0-9a-fA-F]{32}$", description = "The money, `ord_…`")),
    request_body = ReleaseUnclaimed,
    responses((status = 200, description = "Released, final", body = Posted)),
)]
pub(super) async fn release_unclaimed(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<ReleaseUnclaimed>,
) -> Answer {
    call.grant.check_operates()?;
    call.carry_out(key, id.0, body.0).await
}
