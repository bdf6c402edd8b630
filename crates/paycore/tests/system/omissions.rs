//! A value that is left out removes, replaces and picks nothing.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a panic fails the test")]

use serde_json::json;

use crate::support::Cluster;

#[track_caller]
fn assert_fails(cluster: &Cluster, words: &str, says: &str) {
    let (code, out, err) = cluster.run(words);
    assert!(code != 0 && err.contains(says), "{words}: {out}{err}");
}

fn open(cluster: &Cluster, flags: &str) -> String {
    let opened = cluster.json(&format!("account open --currency CNY {flags}"));
    opened["account"].as_str().unwrap().to_owned()
}

#[test]
fn a_command_must_say_what_it_removes_or_sets() {
    let cluster = Cluster::shared_tenant();
    let account = open(&cluster, "");
    for command in ["customer limit", "card limit", "payee handle"] {
        assert_fails(&cluster, &format!("{command} {account}"), "--remove");
    }
    cluster.json(&format!("customer limit {account} --remove"));
    assert_fails(&cluster, &format!("credit amend {account} mk_1 --reason typo"), "--withdraw");
    assert_fails(&cluster, "treasury cap 7 1.00 --currency CNY", "--overdraft or --lending");
}

#[test]
fn an_identity_keeps_its_checks() {
    let cluster = Cluster::shared_tenant();
    let account = open(&cluster, "");
    let identify = |flags: &str| format!("customer identity {account} {flags}");
    cluster.json(&identify("--class 3 --name-checked --face-checked"));
    assert_fails(&cluster, &identify("--class 2 --name-checked"), "face has been checked");
    cluster.json(&identify("--class 2 --name-checked --replace"));
}

#[test]
fn an_earlier_day_reopens_the_books_only_on_request() {
    let cluster = Cluster::shared_tenant();
    let january = "period --close-through 2024-01-31";
    let first = format!("{january} --idempotency-key january");
    cluster.json(&first);
    cluster.json("period --close-through 2024-02-29");
    assert_fails(&cluster, january, "would reopen");
    assert_eq!(cluster.json(&first)["replayed"], true);
    assert_eq!(cluster.json("period")["closed_through"], "2024-02-29");
    cluster.json(&format!("{january} --reopen"));
    assert_eq!(cluster.json("period")["closed_through"], "2024-01-31");
}

#[test]
fn setting_a_pair_keeps_the_others() {
    let cluster = Cluster::shared_tenant();
    let account = open(&cluster, "--metadata gl=cash");
    for (flags, expected) in [
        ("--metadata tier=gold", json!({"gl": "cash", "tier": "gold"})),
        ("--remove gl", json!({"tier": "gold"})),
        ("--clear --metadata crm=7", json!({"crm": "7"})),
    ] {
        cluster.json(&format!("account set-metadata {account} {flags}"));
        assert_eq!(cluster.json(&format!("account show {account}"))["metadata"], expected);
    }
}
