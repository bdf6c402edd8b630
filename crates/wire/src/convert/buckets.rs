//! The money that is pending in a merchant's buckets.

use ledger::{AccountId, Currency};

use super::names::account_name;
use crate::proto::cluster::PendingBucket;
use crate::proto::v1;

/// The API's view of a merchant's unsettled funds.
#[must_use]
pub fn pending_balance(
    merchant: AccountId,
    currency: Currency,
    buckets: Vec<(PendingBucket, v1::Position)>,
) -> v1::PendingBalance {
    let money =
        |units_minor| Some(v1::Money { currency_code: currency.code().into(), units_minor });
    let total = buckets.iter().map(|(bucket, _)| bucket.units_minor).fold(0, i64::saturating_add);
    let show = |(PendingBucket { shard, charges, units_minor }, position)| v1::Bucket {
        shard,
        charges,
        pending: money(units_minor),
        position: Some(position),
    };
    let buckets = buckets.into_iter().map(show).collect();
    v1::PendingBalance { account: account_name(merchant), pending: money(total), buckets }
}
