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

/// Pays unclaimed funds to a different account.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct ReleaseUnclaimed {
    /// The payee.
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

/// A payout that could not be credited to its receiver.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Unclaimed {
    /// The unclaimed funds: `unclaimed/ord_…`.
    name: String,
    /// The intended receiver.
    receiver_account: String,
    /// The amount.
    amount: Balance,
    /// When the credit is next retried, in log time. Absent if the receiver can never be credited; only then can the
    /// funds be released.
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

/// A page of unclaimed funds.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct UnclaimedList {
    /// The results, ordered by shard.
    data: Vec<Unclaimed>,
    /// Pass this as `cursor` to get the next page. Null on the last page.
    #[schema(required = true)]
    next_cursor: Option<String>,
    /// Whether there is a next page, which may be empty.
    has_more: bool,
}

/// List unclaimed funds
///
/// Lists payouts that could not be credited to their receivers, for all tenants. Operators only.
#[utoipa::path(
    get, path = "/v1/unclaimed", tag = "Unclaimed money",
    params(
        ("limit" = Option<i32>, Query, minimum = 0, description = "Maximum number of results. 0 or absent means 100; values above 1,000 are treated as 1,000"),
        ("cursor" = Option<String>, Query, description = "The previous page's `next_cursor`. Omit it for the first page"),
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

/// Release unclaimed funds
///
/// Pays the funds to a different account. A second release gets `ORDER_NOT_FOUND`. Rejected with `UNCLAIMED_STILL_OWED`
/// while the original receiver may still be credited. If the new account is on another shard and cannot be credited
/// either, the funds are listed again under a new name. Operators only.
#[utoipa::path(
    post, path = "/v1/unclaimed/{id}:release", tag = "Unclaimed money",
    params(("id" = String, Path, pattern = "^ord_[0-9a-fA-F]{32}$", description = "The unclaimed funds, `ord_…`")),
    request_body = ReleaseUnclaimed,
    responses((status = 200, description = "Released", body = Posted)),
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
