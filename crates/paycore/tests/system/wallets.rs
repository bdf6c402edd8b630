//! Protected wallets on real processes. `products` tests the rules in detail.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

mod consent;
mod device_keys;
mod methods;
mod operations;
mod race;
mod table;
mod transactions;

use client::{AccountId, Client, Currency, Freshness, Money, Request};

const PASSWORD: &str = "834159";
const OPENING: u64 = 10_000_000;

fn fen(units: u64) -> Money {
    Money::minor(units, Currency::CNY).unwrap()
}

async fn open(client: &Client, is_protected: bool) -> AccountId {
    let open = Request::open_account(Currency::CNY).with_opening(fen(OPENING).amount);
    client.send(&open.with_protection(is_protected)).await.unwrap().account.unwrap()
}

async fn available(client: &Client, account: AccountId) -> u64 {
    client.account(account, Freshness::Linearizable).await.unwrap().available.unsigned_abs()
}

/// What a wallet has used of a limit, in fen.
async fn used(client: &Client, wallet: AccountId, limit: &str) -> u64 {
    let limits = client.protection(wallet).await.unwrap().limits;
    let limit = limits.into_iter().find(|one| one.name == limit).unwrap();
    limit.used.unwrap().units_minor.unsigned_abs()
}
