//! The 03:00 update. Each customer has made a payment since opening the score, so each score rises.

use anyhow::Context;
use client::scores::NewScore;
use client::{AccountId, Client, Request};
use ledger::{Slot, Time};
use wire::convert::timestamp;
use wire::proto::v1::{self, ScoreChangeReason};

use super::customers::{Customers, all_posted, fen};
use crate::verify::Check;

pub(super) const UPDATED_AT: &str = "2027-03-01T03:00:00+08:00";

/// With the built-in weights, these inputs give 590.5, and one payment adds 0.7.
const SOCIAL: u32 = 700;
const ASSETS: u32 = 705;
const OPENED: u32 = 590;
const UPDATED: u32 = 591;

const SHOP_ID: u128 = 0x0192_3456_789a_7bcd_8123 << 48;

/// Lets plain wallets open a score. Verifying a name and a card for each would take far longer than the run.
pub(super) async fn waive_verification(client: &Client) -> anyhow::Result<()> {
    let table = v1::Table {
        name: "score".to_owned(),
        effective_time: Some(timestamp(Time(0))),
        content: r#"{"requires_verification": false}"#.to_owned(),
        ..v1::Table::default()
    };
    let idempotency_key = "bench-score-table".to_owned();
    let request =
        v1::PublishTableRequest { idempotency_key, table: Some(table), previous_version: None };
    client.publish_table(request).await?;
    // Advancing the clock waits until every shard has received the meta group's messages.
    client.advance_clock_to(client.clock().await?.time).await?;
    Ok(())
}

pub(super) async fn open(customers: &Customers) -> anyhow::Result<()> {
    let (client, price) = (&customers.client, fen(100)?);
    // A payment within a slot has the ledger read both owners, so each wallet gets a shop in another.
    let [shop, other_shop] = [0, 1].map(|slot| AccountId::in_slot(SHOP_ID, Slot::of(slot)));
    for shop in [shop, other_shop] {
        client.send(&Request::open_account(price.currency).with_account(shop)).await?;
    }
    let inputs =
        v1::ScoreInputs { social: Some(SOCIAL), assets: Some(ASSETS), ..Default::default() };
    let open_and_pay = async |wallets: &[AccountId]| {
        let (mut scores, mut payments) = (Vec::new(), Vec::new());
        for &wallet in wallets {
            scores.push(NewScore::new(wallet, "1990-01-01").with_inputs(inputs.clone()));
            let shop = if wallet.slot() == shop.slot() { other_shop } else { shop };
            payments.push(Request::transfer(wallet, shop, price));
        }
        all_posted(client.open_scores(&scores).await).context("opening a score")?;
        all_posted(client.send_batch(&payments).await).context("paying the shop")
    };
    customers.in_batches(open_and_pay).await
}

pub(super) async fn check(customers: &Customers) -> anyhow::Result<Check> {
    let fault = async |wallet| {
        let changes = customers.client.score_history(wallet, 10, None).await?.items;
        let updates = changes.iter().filter(|it| it.reason() == ScoreChangeReason::DailyUpdate);
        let updates: Vec<_> = updates.map(|it| (it.previous_score, it.score)).collect();
        Ok((updates != [(OPENED, UPDATED)])
            .then(|| format!("{wallet}: its daily updates are {updates:?}")))
    };
    customers
        .check_sample("each sampled score was updated once, and counts its payment", fault)
        .await
}
