//! What a user is told about amounts: reads count held money, and errors use the units that were typed.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a test that cannot go on has failed"
)]

use std::sync::Arc;

use serde_json::{Value, json};

use crate::support::{Cluster, Shared, post};

fn cluster() -> Arc<Cluster> {
    static CLUSTER: Shared = Shared::new();
    CLUSTER.get(|| {
        let cluster = Cluster::builder().shards(2).start();
        cluster.introduced();
        cluster.json("treasury cap 0 100.00 --currency CNY");
        cluster
    })
}

/// Opens an account on the first shard or on the second.
fn open(cluster: &Cluster, number: u8, shard: usize, flags: &str) -> String {
    let id = format!("acc_0192000000007000800000000{number:04}{}", ["001", "f00"][shard]);
    cluster.json(&format!("account open --id {id} {flags}"));
    id
}

fn made(cluster: &Cluster, words: &str, what: &str) -> String {
    cluster.json(words)[what].as_str().unwrap().to_owned()
}

#[test]
fn a_returned_capture_is_not_read_as_posted() {
    let cluster = cluster();
    let payer = open(&cluster, 1, 0, "--currency CNY --opening 50.00");
    let payee = open(&cluster, 2, 1, "--currency CNY");
    let hold = made(
        &cluster,
        &format!("hold place {payer} {payee} 30.00 --currency CNY --for 1h"),
        "hold",
    );
    cluster.json(&format!("account freeze {payee} --scope all --authority user"));
    assert!(cluster.run(&format!("hold post {hold}")).2.contains("RETURNED"));

    let shown = cluster.json(&format!("hold show {hold}"));
    assert_eq!(json!([shown["state"], shown["posted"]["amount"]]), json!(["active", 0]));
    assert_eq!(cluster.json(&format!("account show {payer}"))["held"]["amount"], 3_000);
    cluster.json(&format!("hold void {hold}"));
    assert!(cluster.run("list holds --state voided -o json").1.contains(&hold));
    let events = cluster.run(&format!("event list {payer}")).1;
    assert!(events.contains("hold.released") && !events.contains("hold.posted"), "{events}");
}

#[test]
fn read_all_shows_an_account_as_account_show_does() {
    let cluster = cluster();
    let payer = open(&cluster, 3, 0, "--currency CNY --kind overdraft --limit 40.00");
    let payee = open(&cluster, 4, 1, "--currency CNY");
    cluster.json(&format!("hold place {payer} {payee} 5.00 --currency CNY --for 1h"));
    cluster.json(&format!("transaction create --leg {payer}:{payee}:20.00:CNY --hold 1h"));

    let facts = |account: &Value| {
        let amounts = ["held", "available", "overdraft_limit"].map(|it| &account[it]["amount"]);
        json!([account["kind"], amounts])
    };
    let expected = json!(["overdraft", [2_500, 1_500, 4_000]]);
    assert_eq!(facts(&cluster.json(&format!("account show {payer}"))), expected);
    let all = cluster.json("read-all");
    let listed = all["accounts"].as_array().unwrap().iter().find(|it| it["account"] == *payer);
    assert_eq!(facts(listed.unwrap()), expected);
}

#[test]
fn a_payroll_may_use_what_is_available_of_an_overdraft() {
    let cluster = cluster();
    let payer = open(&cluster, 5, 0, "--currency CNY --kind overdraft --limit 10.00");
    let payee = open(&cluster, 6, 1, "--currency CNY");
    let file = cluster.home.path().join("wages.csv");
    std::fs::write(&file, format!("id,account,amount\n1,{payee},7.00\n")).unwrap();
    let words = format!("payroll {payer} {} --batch b --total 7.00 --currency CNY", file.display());
    assert_eq!(cluster.json(&words)["paid"]["amount"], 700);
}

#[test]
fn an_error_has_the_units_that_its_caller_used() {
    let cluster = cluster();
    let payer = open(&cluster, 7, 0, "--currency USD --opening 50.00");
    let shop = open(&cluster, 8, 0, "--currency USD");
    let (pool, euros) =
        (open(&cluster, 9, 0, "--currency EUR"), open(&cluster, 10, 0, "--currency EUR"));
    let paid = made(&cluster, &format!("transfer {payer} {shop} 8.00 --currency USD"), "transfer");
    cluster.json(&format!("transfer {shop} {payer} 6.00 --currency USD"));
    let charge =
        made(&cluster, &format!("charge create {shop} 10.00 --currency USD --shared"), "charge");
    cluster.json(&format!("charge pay {charge} {payer} 10.00 --currency USD"));
    let exchange = format!(
        "transaction exchange {payer} 0.01 --currency USD --to {euros} --target-currency EUR --rate 0.01 \
         --source-liquidity {shop} --target-liquidity {pool}"
    );

    let cases = [
        (format!("reverse {paid} --idempotency-key back"), "$2.00 available, $8.00 requested"),
        (format!("lookup {shop} reverse back"), "$2.00 available, $8.00 requested"),
        (format!("reverse {paid} --amount 9.00"), "$8.00 are left to reverse, $9.00 requested"),
        (format!("charge refund {charge} 11.00 --currency USD"), "refunded, $11.00 requested"),
        (format!("charge share {charge} {payer}=9.00 --currency USD"), "shared, $9.00 requested"),
        (format!("treasury payout {shop} 70.00 --currency USD"), "the payout of $70.00"),
        ("account open --currency USD --kind overdraft --limit 3.00".to_owned(), "rise by $3.00"),
        (format!("envelope send {payer} --total 300.00 --shares 1"), "$0.01 to $200.00"),
        (exchange, "between €0.01 and"),
    ];
    let wrong = cases.iter().filter_map(|(words, expected)| {
        let (_, _, error) = cluster.run(words);
        (!error.contains(expected) || error.contains("minor units")).then_some(error)
    });
    assert_eq!(wrong.collect::<Vec<_>>(), [""; 0]);

    let money = |amount: u64| json!({"amount": amount, "currency": "USD"});
    let transfer = json!({"debit_account": shop, "credit_account": payer, "amount": money(800)});
    let (_, body) = post(&cluster.http, "/v1/transfers", "k", &transfer.to_string()).unwrap();
    assert!(body.contains("200 available, 800 requested"), "{body}");
}
