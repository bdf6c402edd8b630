//! Prepares accounts for checkouts and repayments on any cluster.

use futures::{StreamExt, TryStreamExt, stream};
use ledger::AccountId;
use wire::proto::v1;

use super::{BANK, card_number};
use crate::bench::demand::call;
use crate::bench::lane::Lane;
use crate::bench::statements::CONCURRENT;

/// Gives merchants a rate of zero, so that their checkouts move money just like transfers.
pub(in crate::bench) async fn waive_fees(
    lane: &Lane,
    merchants: impl Iterator<Item = AccountId>,
) -> anyhow::Result<()> {
    let waiving = stream::iter(merchants).map(|merchant| async move {
        let request = v1::SetMerchantFeeRequest {
            idempotency_key: format!("no fee for {merchant}"),
            account: merchant.to_string(),
            fee_ppm: Some(0),
            remove: false,
        };
        call::<v1::Posted>(lane, "Treasury/SetMerchantFee", &request).await.map(drop)
    });
    waiving.buffer_unordered(CONCURRENT).try_collect().await
}

/// Binds the run's card `n`, and returns its name. Only the simulated bank is ever used.
pub(in crate::bench) async fn bind_card(
    lane: &Lane,
    account: AccountId,
    n: u64,
) -> anyhow::Result<String> {
    let request = v1::BindCardRequest {
        idempotency_key: "card".to_owned(),
        account: account.to_string(),
        bank: BANK.0.to_owned(),
        number: card_number(n),
        ..Default::default()
    };
    Ok(call::<v1::Posted>(lane, "Customers/BindCard", &request).await?.resource)
}
