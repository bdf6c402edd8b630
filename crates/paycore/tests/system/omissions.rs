//! A value that is left out removes, replaces and picks nothing.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a panic fails the test")]

use serde_json::json;

use crate::support::{Cluster, post};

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
