//! Running a command again after it ended without an answer.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a test that cannot go on has failed"
)]

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use crate::support::proxy::Proxy;
use crate::support::{Cluster, until};

#[test]
fn a_killed_transfer_is_not_paid_again_without_a_key() {
    let cluster = Cluster::shared_tenant();
    let open = || {
        let opened = cluster.json("account open --currency CNY --opening 10.00");
        opened["account"].as_str().unwrap().to_owned()
    };
    let (payer, payee) = (open(), open());
    let left = || cluster.json(&format!("balance {payer}"))["balance"]["amount"].clone();
    let transfer = format!("transfer {payer} {payee} 1.00 --currency CNY");

    let proxy = Proxy::to(cluster.endpoint.clone());
    proxy.hold_responses(true);
    let mut command = cluster.command(&format!("{transfer} -e {} --timeout 60s", proxy.address));
    let mut first = command.stderr(Stdio::piped()).spawn().unwrap();
    let mut said = BufReader::new(first.stderr.take().unwrap()).lines();
    let key = said.next().unwrap().unwrap().rsplit(' ').next().unwrap().to_owned();
    until("it is paid", || (left() == 900).then_some(()));
    cluster.json(&transfer);
    assert_eq!(left(), 800, "a command that is still running blocks no other");
    first.kill().unwrap();
    first.wait().unwrap();

    let respelled = transfer.replace(" 1.00 ", " 1 ");
    for words in [&transfer, &respelled] {
        let (code, _, err) = cluster.run(words);
        assert!(code == 76 && err.contains(&format!("--idempotency-key {key}")), "{code}: {err}");
    }
    assert_eq!(cluster.json(&format!("{respelled} --idempotency-key {key}"))["replayed"], true);
    assert_eq!(left(), 800);
    cluster.json(&transfer);
    cluster.json(&respelled);
    assert_eq!(left(), 600);
}
