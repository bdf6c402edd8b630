//! The demo's water company, and its bill for one customer.

use client::households::BillerKind;
use client::{AccountId, AliasState, ChargeRequest, Client, Currency, Error, Money, ValueDate};

use super::customers::set_name;
use super::services::{key, open_account};

const ALIAS: &str = "acc_water";

const DUE_IN_MS: u64 = 14 * 24 * 60 * 60 * 1_000;

/// Returns the biller, unless the user has deleted its alias.
pub(super) async fn open(
    client: &Client,
    customer: AccountId,
) -> Result<Option<(&'static str, AccountId)>, Error> {
    if client.alias_state(ALIAS).await? == AliasState::Deleted {
        return Ok(None);
    }
    let opened = open_account(client, ALIAS, 0, async |biller| {
        set_name(client, biller, "清泉水务 Spring Water").await?;
        client.set_biller(biller, BillerKind::Water, &key("biller")).await?;
        let link = client.create_bill_link(customer, biller, "20481234", &key("link")).await?;
        let due = ValueDate::at(client.clock().await?.time.plus_ms(DUE_IN_MS));
        let amount = Money::parse("46.80", Currency::CNY).expect("a valid amount");
        let bill = ChargeRequest::create(biller, amount, false).for_bill_link(link.name, due);
        let bill = bill.with_memo("水费 Water, 12 m³").with_key(key(&format!("bill {due}")));
        client.send_charge(&bill).await.map(drop)
    });
    opened.await.map(Some)
}
