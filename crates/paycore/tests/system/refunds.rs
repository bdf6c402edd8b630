//! Refund numbers, look-ups and the trade bill over HTTP, for merchants with and without buckets.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::support::{self, Cluster, until};

const CHARGES: i64 = 6;

/// A payment of 100.00 less its fee.
const NET: i64 = 9_940;

struct Shop<'a> {
    http: &'a str,
    account: String,
    charges: Vec<String>,
}

pub(crate) fn get(http: &str, path: &str) -> Value {
    serde_json::from_str(&support::get(http, &format!("/v1/{path}")).unwrap().1).unwrap()
}

/// Sends a request under a new key until its answer is final.
pub(crate) fn post(http: &str, path: &str, body: &Value) -> (u16, Value) {
    let (path, key) = (format!("/v1/{path}"), format!("key-{}", client::new_key()));
    let send = || support::post(http, &path, &key, &body.to_string()).filter(|it| it.0 < 500);
    let (status, answer) = until(&path, send);
    (status, serde_json::from_str(&answer).unwrap())
}

pub(crate) fn resource((_, answer): (u16, Value)) -> String {
    answer["resource"].as_str().unwrap_or_else(|| panic!("{answer}")).to_owned()
}

impl<'a> Shop<'a> {
    /// A merchant that has nothing but its settled charges.
    fn open(http: &'a str, buckets: u32, payer: &Value) -> Self {
        let open = json!({ "currency_code": "CNY", "buckets": buckets });
        let account = resource(post(http, "accounts", &open));
        let amount = json!({ "amount": 10_000, "currency": "CNY" });
        let settled = |number| {
            let terms = json!({
                "merchant_account": account, "amount": amount, "out_trade_no": format!("A-{number}"),
                "ttl_ms": 900_000, "memo": "Tea", "metadata": { "till": "3" },
            });
            let charge = resource(post(http, "charges", &terms));
            let payment = json!({ "payer_account": payer, "amount": amount });
            assert_eq!(post(http, &format!("{charge}:pay"), &payment).0, 200);
            assert_eq!(post(http, &format!("{charge}:settle"), &json!({})).0, 200);
            charge
        };
        let shop = Self { http, charges: (0..CHARGES).map(settled).collect(), account };
        shop.await_balance(CHARGES * NET);
        shop
    }

    fn await_balance(&self, minor: i64) {
        let has_it = || get(self.http, &self.account)["posted"]["amount"] == minor;
        until("the merchant's balance", || has_it().then_some(()));
    }

    fn refund(&self, charge: &str, number: &str, minor: i64) -> (u16, Value) {
        let body = json!({
            "units_minor": minor, "out_refund_no": number, "reason": "=torn, \"wet\"",
            "metadata": { "ticket": number },
        });
        post(self.http, &format!("{charge}:refund"), &body)
    }

    /// Refunds a quarter of a charge under four keys at once.
    fn race(&self, charge: &str, number: &str) -> String {
        let answers = std::thread::scope(|scope| {
            let racers = [(); 4].map(|()| scope.spawn(|| self.refund(charge, number, 2_500)));
            racers.map(|racer| racer.join().unwrap())
        });
        assert!(answers.iter().all(|(status, _)| *status == 200), "{answers:?}");
        let mut names = BTreeSet::from(answers.map(resource));
        assert_eq!(names.len(), 1, "{names:?}");
        names.pop_first().unwrap()
    }

    fn check_numbers(&self) {
        let Self { http, account, charges } = self;
        let name = self.race(&charges[0], "R-0");
        let refund = get(http, &name);
        assert_eq!(refund, get(http, &format!("{account}/refunds/R-0")));
        assert_eq!(refund["returned_fee"]["amount"], 15, "{refund}");
        assert_eq!(refund["metadata"]["ticket"], "R-0");
        assert_eq!(get(http, &format!("{account}/refunds/R-9"))["code"], "REFUND_NOT_FOUND");
        assert_eq!(get(http, &format!("{account}/charges/A-9"))["code"], "ORDER_NOT_FOUND");
        for (number, charge) in charges.iter().enumerate() {
            let minor = if number == 0 { 1 } else { 2_500 };
            assert_eq!(self.refund(charge, "R-0", minor).1["code"], "REFUND_NO_CONFLICT");
            let found = get(http, &format!("{account}/charges/A-{number}"));
            let seen = json!([found["name"], found["ttl_ms"], found["memo"]]);
            assert_eq!(seen, json!([charge, 900_000, "Tea"]));
            assert!(found["create_time"].is_string() && found["pay_time"].is_string(), "{found}");
        }
        self.check_transfers(&charges[0], &refund["transfer"]);
    }

    /// The charge names its payment, its settlement and a refund, in that order.
    fn check_transfers(&self, charge: &str, refund: &Value) {
        let names = get(self.http, charge)["transfers"].as_array().unwrap().clone();
        let last_leg = |name: &Value| {
            let transfer = get(self.http, name.as_str().unwrap());
            let leg = transfer["legs"].as_array().and_then(|legs| legs.last());
            let leg = leg.unwrap_or_else(|| panic!("{transfer}"));
            json!([leg["credit_account"], leg["amount"]["amount"]])
        };
        let legs: Vec<Value> = names.iter().map(last_leg).collect();
        assert_eq!(legs[..2], [json!([charge, 10_000]), json!([self.account, NET])]);
        assert!(names[2..].contains(refund), "{names:?}");
    }
}

#[test]
fn a_refund_to_another_shard_names_its_charge() {
    let cluster = Cluster::builder().shards(3).start();
    cluster.introduced();
    let http = &cluster.http;
    let open = || cluster.json("account open --currency CNY --opening 1.00")["account"].clone();
    let (merchant, amount) = (open(), json!({ "amount": 100, "currency": "CNY" }));
    until("a payer is on another shard", || {
        let terms = json!({ "merchant_account": merchant, "amount": amount });
        let charge = resource(post(http, "charges", &terms));
        let payment = json!({ "payer_account": open(), "amount": amount });
        assert_eq!(post(http, &format!("{charge}:pay"), &payment).0, 200);
        assert_eq!(post(http, &format!("{charge}:refund"), &json!({ "units_minor": 40 })).0, 200);
        let refund = get(http, get(http, &charge)["transfers"][1].as_str().unwrap());
        let is_away = refund["legs"][0]["debit_account"] != charge;
        assert_eq!(refund["order_resource"].as_str(), is_away.then_some(&*charge), "{refund}");
        is_away.then_some(())
    });
}

#[test]
fn numbered_refunds_happen_once_and_the_trade_bill_adds_up_to_the_account() {
    let clock = "\n[test_clock]\nstart = \"2027-03-01T09:00:00+08:00\"\n";
    let cluster = Cluster::builder().shards(3).config(clock).start();
    cluster.introduced();
    let payer = &cluster.json("account open --currency CNY --opening 5000.00")["account"];
    let shops = [1, 64].map(|buckets| Shop::open(&cluster.http, buckets, payer));
    shops.iter().for_each(Shop::check_numbers);
    // Returns the deposits of the racers that lost.
    cluster.json("clock advance 1m");
    for shop in &shops {
        shop.await_balance(CHARGES * NET - 2_485);
    }

    cluster.json("clock advance 1d");
    for shop in &shops {
        let download = format!("bill download {} 2027-03-01 --kind trade", shop.account);
        let bill =
            until("the day is over", || Some(cluster.run(&download)).filter(|it| it.0 == 0)).1;
        let rows: Vec<Vec<&str>> = bill.lines().map(|row| row.split(',').collect()).collect();
        let sum = |name: &str| -> i64 {
            let column = rows[0].iter().position(|cell| *cell == name).unwrap();
            let cells = rows[1..].iter().map(|row| row[column].replace('.', ""));
            cells.filter(|cell| !cell.is_empty()).map(|cell| cell.parse::<i64>().unwrap()).sum()
        };
        assert_eq!(["net", "fee", "returned_fee"].map(sum), [CHARGES * NET - 2_485, 360, 15]);
        assert!(bill.contains(r#",R-0,"'=torn, ""wet""",,"{""ticket"":""R-0""}""#), "{bill}");

        // Before the last of these, the merchant has less than the refund.
        for (number, charge) in shop.charges.iter().enumerate() {
            let rest = if number == 0 { 7_500 } else { 10_000 };
            let (_, answer) = shop.refund(charge, &format!("S-{number}"), rest);
            assert_eq!(answer["refund"]["amount"]["amount"], rest, "{answer}");
        }
        shop.await_balance(0);
    }
    cluster.json("audit");
}
