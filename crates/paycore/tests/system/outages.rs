//! What a user and an operator see when a gateway or a leader dies.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a test that cannot go on has failed"
)]

use std::net::TcpListener;

use serde_json::Value;

use crate::support::{Cluster, free, until};

#[test]
fn the_cli_goes_on_to_the_next_gateway() {
    let cluster = Cluster::builder().tls("optional").start();
    cluster.leader();
    // It accepts connections and says nothing, like a paused process.
    let paused = TcpListener::bind("127.0.0.1:0").unwrap();
    let list = format!("https://{},{},{}", free(), paused.local_addr().unwrap(), cluster.endpoint);
    cluster.json(&format!("account open --currency CNY --endpoint {list}"));

    cluster.json(&format!("context add all --endpoint {list} --ca certs/ca.pem"));
    let output = cluster.process().args(["audit", "--context", "all"]).output().unwrap();
    assert!(output.status.success(), "{output:?}");

    let (first, second) = (free(), free());
    let (code, _, err) = cluster.run(&format!("audit -e https://{first},{second}"));
    assert!(code == 75 && err.contains(&first) && err.contains(&second), "{code}: {err}");
    let (code, _, err) = cluster.run(&format!("audit -e {first},{}", cluster.endpoint));
    assert!(code == 78 && err.contains("expects TLS"), "{code}: {err}");
    let (code, _, err) = cluster.run(&format!("audit -e {list},http://{first}"));
    assert!(code != 0 && err.contains("mixes http:// and https://"), "{code}: {err}");
}

#[test]
#[ignore = "slow; run by `make full`"]
fn an_import_whose_cluster_is_gone_says_so_and_how_long_it_will_wait() {
    const MAP: &str = r#"namespace = "gone"
hashes = "unkeyed"
currency = "CNY"
payment = { amount = "amount" }
payer = { account = "lin", existing = true }
payee = { account = "{payee}", existing = true }
"#;
    let rows =
        (1..=200).fold("payee,amount\n".to_owned(), |rows, n| format!("{rows}wang,{n}.00\n"));
    let mut cluster = Cluster::builder().file("map.toml", MAP).file("rows.csv", &rows).start();
    cluster.leader();
    cluster.json("account open --currency CNY --alias lin --opening 30000000.00");
    cluster.json("account open --currency CNY --alias wang");
    let command = cluster.command("import rows.csv --map map.toml --periods 1200");
    let _import = cluster.start_beside("import", command);
    until("the first row is paid", || {
        let balance = cluster.json("balance wang");
        (balance.pointer("/balance/amount").unwrap() != 0).then_some(())
    });
    cluster.kill_gateway();

    let said = until("the import says why it waits", || {
        Some(cluster.log_of("import")).filter(|said| said.contains("--timeout ends the import in"))
    });
    assert_eq!(said.matches("waiting for the cluster").count(), 1, "{said}");
}

#[test]
fn the_default_log_tells_of_elections_without_openrafts_tracing() {
    let mut cluster = Cluster::builder().nodes(3).fast_elections().start();
    let former = cluster.leader();
    cluster.settled();
    cluster.kill_node(former);
    let leader = until("another node leads", || Some(cluster.leader()).filter(|it| *it != former));

    for id in cluster.ids().into_iter().filter(|id| *id != former) {
        let lines = || -> Vec<Value> {
            let log = cluster.log_of(&format!("n{id}"));
            log.lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
        };
        let is_traced = |line: &&Value| {
            line["target"].as_str().unwrap().starts_with("openraft") && line["level"] != "ERROR"
        };
        let all = lines();
        assert_eq!(all.iter().filter(is_traced).count(), 0, "of {} lines", all.len());
        for (message, field, value) in [
            ("the group has a leader", "leader", Value::from(leader)),
            ("the group's members", "voters", Value::from("[{1, 2, 3}]")),
            ("no connection to a peer", "peer", Value::from(former)),
        ] {
            let says = |line: &Value| {
                line["fields"]["message"] == message && line["fields"][field] == value
            };
            until(message, || lines().iter().any(says).then_some(()));
        }
    }
}
