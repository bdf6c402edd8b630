//! A tenant's trial balance: its lines, its days, and its cut.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a panic fails the test"
)]

use std::time::Duration;

use serde_json::Value;

use crate::support::payments::Payers;
use crate::support::proxy::Proxy;
use crate::support::{Cluster, get, until};

/// Of two shards, slots below `0x800` are on the first.
fn open(cluster: &Cluster, slot: u16, flags: &str) -> String {
    let id = format!("acc_01920000000070008000000000000{slot:03x}");
    cluster.json(&format!("account open --id {id} {flags}"));
    id
}

/// Each line as `currency name accounts: opening debits credits closing`. The report must balance.
fn lines(cluster: &Cluster, flags: &str) -> Vec<String> {
    let report = cluster.json(&format!("trial-balance --timeout 60s {flags}"));
    let mut lines = Vec::new();
    for section in report["currencies"].as_array().unwrap() {
        assert_eq!(section["debits"], section["credits"]);
        assert_eq!(section["debit_balances"], section["credit_balances"]);
        let currency = section["currency_code"].as_str().unwrap();
        for line in section["lines"].as_array().unwrap() {
            let name = line["group"].as_str().or(line["kind"].as_str()).unwrap();
            let columns = ["opening_balance", "debits", "credits", "closing_balance"];
            let figures = columns.map(|column| line[column]["amount"].to_string()).join(" ");
            lines.push(format!("{currency} {name} {}: {figures}", line["accounts"]));
        }
    }
    lines
}

#[test]
fn lines_follow_groups_tenants_orders_and_value_dates() {
    let cluster = Cluster::builder().shards(2).config("[test_clock]\nstart = '2027-03-01'").start();
    cluster.introduced();
    let cash = open(&cluster, 1, "--currency CNY --opening 100 --metadata gl=cash");
    let [near, far] = [2, 0xf00].map(|it| open(&cluster, it, "--currency CNY --metadata gl=sales"));
    let others = [3, 0xf01].map(|it| open(&cluster, it, "--currency CNY --tenant 7"));
    open(&cluster, 4, "--currency JPY --opening 5");
    let pay = |words: String| cluster.json(&format!("transfer {words} --currency CNY"));
    pay(format!("{cash} {near} 7"));
    pay(format!("{near} {far} 7"));
    cluster.json(&format!("account close {near}"));
    cluster.json("clock advance 1d");
    cluster.json(&format!("envelope send {cash} --total 20 --shares 2"));
    // This report carries the first day forward, which is then changed by back-dating.
    assert_eq!(lines(&cluster, "")[0], "CNY wallet 3: 10000 2000 0 8000");
    for other in others {
        pay(format!("{cash} {other} 1 --value-date 2027-03-01"));
    }

    let today = [
        "CNY cash 1: 9100 2000 0 7100",
        "CNY sales 2: 700 0 0 700",
        "CNY envelope 0: 0 0 2000 2000",
        "CNY opening 0: -10000 0 0 -10000",
        "CNY other_tenants 0: 200 0 0 200",
        "JPY wallet 1: 5 0 0 5",
        "JPY opening 0: -5 0 0 -5",
    ];
    assert_eq!(lines(&cluster, "--group-by gl"), today);
    let first_day = [
        "CNY cash 1: 0 900 10000 9100",
        "CNY sales 2: 0 700 1400 700",
        "CNY opening 0: 0 10000 0 -10000",
        "CNY other_tenants 0: 0 0 200 200",
    ];
    assert_eq!(lines(&cluster, "--group-by gl --to 2027-03-01")[..4], first_day);
    assert_eq!(lines(&cluster, "--from 2027-03-01")[0], "CNY wallet 3: 0 3600 11400 7800");
    let undated = ["CNY wallet 2: 0 0 200 200", "CNY other_tenants 0: 0 200 0 -200"];
    assert_eq!(lines(&cluster, "--tenant 7"), undated);

    // A closed day keeps its groups until it is reopened.
    cluster.json("period --close-through 2027-03-01");
    cluster.json("clock advance 1m");
    cluster.json(&format!("account set-metadata {cash} --metadata gl=bank"));
    assert_eq!(lines(&cluster, "--group-by gl --to 2027-03-01")[..4], first_day);
    assert!(lines(&cluster, "--group-by gl --to 2027-03-02")[0].starts_with("CNY bank"));
    cluster.json("period --close-through 2027-02-28 --reopen");
    assert!(lines(&cluster, "--group-by gl --to 2027-03-01")[0].starts_with("CNY bank"));

    for (query, expected) in [
        ("to=2027-03-03", "2027-03-02 or earlier"),
        ("from=2027-03-02&to=2027-03-01", "2027-03-01 or earlier"),
        ("from=March", "is not a date"),
        ("group_by=gl%3Dcash", "is not a metadata key"),
    ] {
        let path = format!("/v1/trial-balance?{query}");
        let (_, body) = until(query, || get(&cluster.http, &path).filter(|it| it.0 < 500));
        assert!(body.contains("INVALID_FIELD") && body.contains(expected), "{query}: {body}");
    }
}

#[test]
fn money_between_groups_is_in_transit() {
    let mut cluster = Cluster::builder().nodes(3).shards(2).build();
    cluster.edit_topology("cluster.toml", &[("shards = 2", "shards = 2\nreplicas = 1")]);
    let link = Proxy::to(cluster.address(2));
    let topology = cluster.edit_topology("payer.toml", &[(&cluster.address(2), &link.address)]);
    cluster.start_node(1);
    cluster.start_node(2);
    cluster.start_node_with(3, &topology);
    cluster.start_gateway();
    cluster.introduced();
    let payer = open(&cluster, 0xf00, "--currency CNY --opening 100");
    let payee = open(&cluster, 1, "--currency CNY");
    let shows =
        |expected: &[&str]| (lines(&cluster, "--from 2020-01-01") == expected).then_some(());
    let opening = "CNY opening 0: 0 10000 0 -10000";

    link.hold_requests(true);
    until("the money has left", || {
        cluster.run(&format!(
            "transfer {payer} {payee} 7 --currency CNY --idempotency-key k --timeout 1s"
        ));
        shows(&["CNY wallet 2: 0 700 10000 9300", "CNY in_transit 0: 0 0 700 700", opening])
    });
    link.hold_requests(false);
    until("it has arrived", || shows(&["CNY wallet 2: 0 700 10700 10000", opening]));
}

#[test]
fn many_pages_balance_under_traffic() {
    let cluster = Cluster::builder().shards(2).start();
    cluster.introduced();
    let bench = "bench transfer-uniform --accounts 2400 --count 1000 --batch 500 --out bench";
    let (code, _, error) = cluster.run(&format!("{bench} --cluster {}", cluster.endpoint));
    assert_eq!(code, 0, "{error}");
    let accounts =
        [1, 2, 0xf00, 0xf01].map(|it| open(&cluster, it, "--currency CNY --opening 10000"));
    let opened =
        cluster.json("trial-balance --timeout 60s")["currencies"][0]["debit_balances"].take();
    let payers = Payers::start(&cluster, &accounts, Duration::from_millis(5));
    for _ in 0..2 {
        payers.wait_for(10);
        let section: Value = cluster.json("trial-balance --timeout 60s")["currencies"][0].take();
        assert_eq!(section["lines"][0]["accounts"], 2_404);
        // Money that arrived without having left would add a debit balance.
        assert_eq!([&section["debit_balances"], &section["credit_balances"]], [&opened; 2]);
    }
}
