//! What merchants were paid and do not have yet.

use actix_web::{HttpRequest, HttpResponse};
use serde::Serialize;
use utoipa::ToSchema;
use wire::proto::v1;

use super::extract::{Call, Id, Parameters};
use super::outcome::Answer;
use super::views::{Balance, Position};

/// What waits with a merchant's charges, before fees.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct PendingBalance {
    /// The merchant.
    account: String,
    /// The sum of his buckets. Each is read by itself, so this is not of one instant.
    pending: Balance,
    /// His own first: the only one, unless he was opened with more.
    buckets: Vec<Bucket>,
}

/// A part of a merchant's charges.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Bucket {
    /// Where it lives.
    shard: u32,
    /// How many charges are unpaid or not settled.
    charges: u32,
    /// What they have.
    pending: Balance,
    /// Up to where this is true, in its shard's log.
    position: Position,
}

impl From<v1::PendingBalance> for PendingBalance {
    fn from(v1::PendingBalance { account, pending, buckets }: v1::PendingBalance) -> Self {
        let show = |v1::Bucket { shard, charges, pending, position }| Bucket {
            shard,
            charges,
            pending: pending.into(),
            position: position.into(),
        };
        Self { account, pending: pending.into(), buckets: buckets.into_iter().map(show).collect() }
    }
}

/// Read a merchant's pending balance
#[utoipa::path(
    get, path = "/v1/accounts/{id}/pending", tag = "Charges",
    params(
        ("id" = String, Path, pattern = "^acc_[0-9A-Za-z_.-]{1,64}$", description = "The merchant, `acc_…`"),
        ("stale_ok" = Option<bool>, Query, description = "Whether an answer that lags behind will do. Otherwise it shows everything acknowledged before the question"),
    ),
    responses((status = 200, description = "What he was paid and does not have yet", body = PendingBalance)),
)]
pub(super) async fn pending_balance(call: Call, id: Id, request: HttpRequest) -> Answer {
    let mut parameters = Parameters::read(&request, &["stale_ok"])?;
    let asked =
        v1::GetPendingBalanceRequest { account: id.0, stale_ok: parameters.flag("stale_ok")? };
    call.charge()?;
    let found =
        call.doors.reads.pending_balance(call.grant.behalf(), &asked, call.deadline).await?;
    Ok(HttpResponse::Ok().json(PendingBalance::from(found)))
}
