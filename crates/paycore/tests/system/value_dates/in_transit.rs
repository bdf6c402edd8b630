//! A day is closed while one of its payments is between two groups.

use serde_json::json;

use super::{PAYEE, PAYER, read, transfer};
use crate::support::proxy::Proxy;
use crate::support::{Cluster, ask, until};

const DAY: &str = "2027-03-01";

/// Posts with a short deadline, and returns the response's body.
fn post_briefly(cluster: &Cluster, path: &str, headers: &str, body: &str) -> String {
    let head = format!(
        "POST /v1/{path} HTTP/1.1\r\nGrpc-Timeout: 1S\r\n{headers}Content-Type: application/json\r\nContent-Length: {}\r\n",
        body.len()
    );
    ask(&cluster.http, &head, body).unwrap().1
}

#[test]
fn closing_a_day_waits_for_its_money() {
    let clock = format!("[test_clock]\nstart = \"{DAY}T12:00:00+08:00\"");
    let mut cluster = Cluster::builder().nodes(3).shards(2).config(&clock).build();
    cluster.edit_topology("cluster.toml", &[("shards = 2", "shards = 2\nreplicas = 1")]);
    let link = Proxy::to(cluster.address(3));
    let topology = cluster.edit_topology("payer.toml", &[(&cluster.address(3), &link.address)]);
    cluster.start_node_with(2, &topology);
    [1, 3].into_iter().for_each(|node| cluster.start_node(node));
    cluster.start_gateway();
    cluster.introduced();
    assert_eq!([0, 1, 2].map(|group| cluster.leader_of(group)), [2, 3, 1]);
    cluster.json(&format!("account open --currency CNY --id {PAYER} --opening 1000"));
    cluster.json(&format!("account open --currency CNY --id {PAYEE}"));
    let balances = |account: &str| read(&cluster, &format!("accounts/{account}/balances/{DAY}"));
    let on_the_day = |kind: &str| [PAYER, PAYEE].map(|it| balances(it)[kind]["amount"].as_i64());

    link.hold_requests(true);
    until("the payer is debited", || {
        let body = transfer(700, "").to_string();
        post_briefly(&cluster, "transfers", "Idempotency-Key: pay\r\n", &body);
        (on_the_day("booked_balance")[0] == Some(99_300)).then_some(())
    });
    until("both shards are in the next day", || {
        post_briefly(&cluster, "clock:advance", "", r#"{"to_time": "2027-03-02T04:00:00Z"}"#);
        let time = |it: &str| balances(it)["position"]["log_time"].as_str().map(str::to_owned);
        let is_later = |it: &str| time(it).is_some_and(|time| time.starts_with("2027-03-02"));
        (is_later(PAYER) && is_later(PAYEE)).then_some(())
    });
    let close = || {
        let body = json!({"closed_through": DAY}).to_string();
        post_briefly(&cluster, "closed-period", "Idempotency-Key: close\r\n", &body)
    };
    until("the day is closed to back-dating", || {
        close();
        (read(&cluster, "closed-period")["closed_through"] == DAY).then_some(())
    });
    cluster.introduced();
    let early = close();
    assert!(early.contains("OUTCOME_UNKNOWN"), "{early}");

    link.hold_requests(false);
    until("the close returns", || close().contains("replayed").then_some(()));
    assert_eq!(on_the_day("value_balance"), [Some(99_300), Some(700)]);
    assert_eq!(on_the_day("booked_balance"), [Some(99_300), Some(0)]);
    let events = read(&cluster, &format!("accounts/{PAYEE}/events"));
    assert_eq!(events["data"][1]["data"]["value_date"], DAY, "{events}");
}
