//! A recovery of many payments, which is killed and run again. `PAYCORE_FULL=1` loses 10,000.

use std::process::Stdio;
use std::time::{Duration, Instant};

use client::{AccountId, Amount, CardId, Currency, CustomerRequest, Freshness, Money};
use futures::{StreamExt, stream};
use serde_json::json;

use super::{RECOVER, Site, VISA, counts};
use crate::support::bank::Bank;
use crate::support::{Cluster, sample, until};

const TENANT: ledger::TenantId = ledger::TenantId(7);

struct Customers {
    sdk: Bank,
    cards: Vec<(AccountId, CardId)>,
}

fn connect(cluster: &Cluster) -> Bank {
    let mut sdk = Bank::open(&cluster.endpoint);
    sdk.client = sdk.client.for_tenant(TENANT);
    sdk
}

impl Customers {
    fn open(site: &Site, count: usize) -> Self {
        let sdk = connect(&site.old);
        let sign_up = |number| {
            super::open(&site.old, &format!("acc_n{number}"), VISA);
            let shown = site.old.json(&format!("balance acc_n{number} --tenant 7"));
            let account: AccountId = shown["account"].as_str().unwrap().parse().unwrap();
            let customer =
                sdk.runtime.block_on(sdk.client.customer(account, Freshness::Linearizable));
            (account, customer.unwrap().cards[0].id)
        };
        let cards = (0..count).map(sign_up).collect();
        Self { sdk, cards }
    }

    /// Tops up each wallet by 1.00 so many times, always under the same keys.
    fn top_up(&self, times: usize) {
        let money = Money { amount: Amount::from_minor(100).unwrap(), currency: Currency::CNY };
        let send = |number: usize| async move {
            let request = CustomerRequest::top_up(self.cards[number % self.cards.len()], money);
            self.sdk.client.change_customer(&request.with_key(format!("{number}"))).await.unwrap();
        };
        let calls = stream::iter(0..times * self.cards.len()).for_each_concurrent(32, send);
        self.sdk.runtime.block_on(calls);
    }

    /// The top-ups that have arrived.
    fn arrived(&self) -> usize {
        let read = |(account, _): &(AccountId, CardId)| {
            let account = self.sdk.client.account(*account, Freshness::Linearizable);
            usize::try_from(self.sdk.runtime.block_on(account).unwrap().posted).unwrap() / 100 - 100
        };
        self.cards.iter().map(read).sum()
    }
}

#[test]
fn a_killed_recovery_books_each_payment_once_when_it_is_run_again() {
    let (wallets, times) = sample::size((3, 10), (100, 100));
    let lost = wallets * times;
    let mut site = Site::new(3_600, "");
    let mut customers = Customers::open(&site, wallets);
    site.back_up();
    customers.top_up(times);
    until("the bank has paid", || (customers.arrived() == lost).then_some(()));

    let new = site.restore("");
    customers.sdk = connect(&new);
    let began = Instant::now();
    let mut first = new.command(RECOVER).stdout(Stdio::null()).spawn().unwrap();
    let booked = until("a payment is booked", || Some(customers.arrived()).filter(|it| *it > 0));
    first.kill().unwrap();
    first.wait().unwrap();
    let report = new.json("repayment recover --bank sim");
    let took = began.elapsed();
    eprintln!("{lost} payments in {took:?}, killed after {booked}");
    if sample::is_full() {
        assert_eq!(counts(&report), json!([lost, 0, 0]));
        assert!(took < Duration::from_mins(1));
    }
    assert_eq!(customers.arrived(), lost);
    customers.top_up(times + 1);
    until("the new top-ups arrive", || (customers.arrived() == lost + wallets).then_some(()));
    assert_eq!(site.payments(), lost + wallets);
    new.json("audit");
}
