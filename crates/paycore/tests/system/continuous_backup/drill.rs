//! `cluster restore --drill`.

use std::io::Write as _;
use std::net::TcpListener;
use std::process::Stdio;
use std::time::Duration;

use super::{SHARDS, absolute, one_node, restore};
use crate::support::payments::{Payment, account_on_each};
use crate::support::receiver::Receiver;
use crate::support::{Cluster, until};

/// Tries to bind a card, for which a gateway calls the bank.
fn bind_card(cluster: &Cluster, account: &str) {
    let mut command = cluster.command(&format!("card bind {account} sim"));
    command.env("PAYCORE__CLIENT__TIMEOUT_MS", "2000");
    let mut child = command.stdin(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(b"6200000000000005\n").unwrap();
    assert!(!child.wait().unwrap().success(), "this bank never answers");
}

#[test]
fn a_drill_calls_no_bank_and_no_webhook_even_after_a_restart() {
    let (receiver, bank) = (Receiver::start(|_, _| 200), TcpListener::bind("127.0.0.1:0").unwrap());
    bank.set_nonblocking(true).unwrap();
    let address = bank.local_addr().unwrap();
    let section =
        format!("[[banks]]\nname = 'sim'\nnumber = 1\naddress = '{address}'\nsecret = 'bank'\n");
    let builder = || one_node().webhooks().secret("bank").config(&section);
    let mut old = builder().start();
    let accounts = account_on_each(&old, SHARDS);
    old.json(&format!("webhook set {} {}", accounts[1], receiver.url));
    old.json("cluster backup backup --topology cluster.toml");
    let payment = Payment::new("announced", &accounts, 0, 1);

    let (mut drill, _) = restore(builder(), &absolute(&old, "backup"), "--drill");
    drill.kill_node(1);
    drill.start_node(1);
    payment.is_replayed_by(&drill);
    bind_card(&drill, &accounts[0]);
    std::thread::sleep(Duration::from_secs(1));
    assert!(receiver.messages().is_empty() && bank.accept().is_err());
    assert_eq!(drill.json("cluster status --topology cluster.toml")["drill"], true);

    old.kill_node(1);
    let (real, _) = restore(builder(), &absolute(&old, "backup"), "");
    payment.is_replayed_by(&real);
    bind_card(&real, &accounts[0]);
    until("a real restore calls both", || receiver.messages().pop());
    bank.accept().unwrap();
}
