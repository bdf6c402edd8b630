//! A tenant's events from all shards: as a stream, as webhooks, and in NATS.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

mod cut_off;
mod nats;
mod parts;
mod restore;
pub(crate) mod stream;
mod webhook;

use std::collections::BTreeMap;

use client::{AccountId, Currency, Money, Request};

use crate::support::Cluster;
use crate::support::bank::Bank;

const SHARDS: u16 = 3;

/// Event ids by account, each account's in order.
type ByAccount = BTreeMap<String, Vec<String>>;

fn cluster() -> Cluster {
    let cluster = Cluster::builder().nodes(3).shards(SHARDS).groups(2).webhooks().start();
    cluster.introduced();
    cluster
}

fn fen(amount: u64) -> Money {
    Money::minor(amount, Currency::CNY).unwrap()
}

fn send_all(bank: &Bank, requests: &[Request]) -> Vec<client::Posted> {
    bank.answers(&requests.iter().collect::<Vec<_>>()).into_iter().map(Result::unwrap).collect()
}

/// Opens enough accounts that every shard has some.
fn open_accounts(bank: &Bank) -> Vec<AccountId> {
    let open = |_| Request::open_account(Currency::CNY).with_opening(fen(100_000_000).amount);
    let opened = send_all(bank, &(0..48).map(open).collect::<Vec<_>>());
    opened.into_iter().map(|posted| posted.account.unwrap()).collect()
}

/// Makes transfers, each of which is two events.
fn pay(bank: &Bank, accounts: &[AccountId], count: usize) {
    let account = |number: usize| accounts[number % accounts.len()];
    let transfer = |number| Request::transfer(account(number), account(number + 1), fen(1));
    send_all(bank, &(0..count).map(transfer).collect::<Vec<_>>());
}

/// The expected events, read from each account's own list.
fn expected(bank: &Bank, accounts: &[AccountId]) -> ByAccount {
    let mut all = ByAccount::new();
    for account in accounts {
        let (ids, mut after) = (all.entry(format!("accounts/{account}")).or_default(), None);
        loop {
            let page = bank.runtime.block_on(bank.client.events(*account, after, 1_000)).unwrap();
            let Some(last) = page.last() else { break };
            after = Some(last.id);
            ids.extend(page.iter().map(|event| event.id.to_string()));
        }
    }
    all
}

fn add(seen: &mut ByAccount, event: &serde_json::Value) {
    let text = |name: &str| event[name].as_str().unwrap().to_owned();
    seen.entry(text("source")).or_default().push(text("id"));
}

fn restart_a_leader(cluster: &mut Cluster, shard: u32) {
    let leader = cluster.leader_of(shard);
    cluster.kill_node(leader);
    cluster.start_node(leader);
}
