//! What merchants were paid and do not have yet.

use actix_web::{HttpRequest, HttpResponse};
use serde::Serialize;
use utoipa::ToSchema;
use wire::proto::v1;

use super::extract::{Call, Id, Parameters};
use super::outcome::Answer;
use super::views::{Balance, Position};

/// A merchant's unsettled funds, before fees.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct PendingBalance {
    /// The merchant.
    account: String,
    /// The sum over all buckets. Buckets are read separately, so the sum is not an atomic snapshot.
    pending: Balance,
    /// The buckets, starting with the one co-located with the account. There is only one unless the account was opened
    /// with more.
    buckets: Vec<Bucket>,
}

/// A partition of a merchant's charges.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Bucket {
    /// The shard that stores the bucket.
    shard: u32,
    /// The number of unpaid or unsettled charges.
    charges: u32,
    /// The money held by those charges.
    pending: Balance,
    /// The position in that shard's log that these figures reflect.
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
        ("stale_ok" = Option<bool>, Query, description = "Allow a stale read. By default the response reflects every write acknowledged before the request"),
    ),
    responses((status = 200, description = "The merchant's paid but unsettled charges", body = PendingBalance)),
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
