//! The directory on real processes: its contents survive a restart of all of them, and a gateway
//! finds replicas that have moved.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    clippy::print_stderr,
    reason = "a test that cannot go on has failed"
)]

use std::path::Path;
use std::process::Command;

use crate::support::{BINARY, Cluster, free, until};
use jiff::{Timestamp, ToSpan};
use serde_json::Value;

/// A cluster that requires API keys, and the operator's key.
struct Guarded {
    cluster: Cluster,
    root: String,
}

impl Guarded {
    fn start(nodes: u64) -> Self {
        let mut root = String::new();
        let cluster = Cluster::builder().nodes(nodes).api_keys().start_after(|cluster| {
            root = first_key(cluster.home.path());
        });
        Self { cluster, root }
    }

    fn run(&self, words: &str, key: &str) -> (i32, String, String) {
        self.cluster.run(&format!("{words} --api-key {key}"))
    }

    /// Runs a command that must succeed, and returns its output.
    fn done(&self, words: &str, key: &str) -> String {
        let (code, out, err) = self.run(words, key);
        assert_eq!(code, 0, "{words}: {err}");
        out.trim().to_owned()
    }

    fn show(&self) -> Value {
        self.cluster.json(&format!("directory show --api-key {}", self.root))
    }

    /// Waits until the directory lists every node and shard, and every shard has had an update.
    fn settled(&self, nodes: usize, shards: usize) -> Value {
        until("every node has reported and every shard is updated", || {
            let known = self.show();
            let heard = known["shards"].as_array()?.iter().filter(|shard| shard["heard"] != "-");
            let all = known["nodes"].as_array()?.len() == nodes
                && known["shards"].as_array()?.len() == shards + 1
                && heard.count() == shards;
            all.then_some(known)
        })
    }
}

fn first_key(home: &Path) -> String {
    let mut made = Command::new(BINARY);
    made.env_clear().env("HOME", home).current_dir(home);
    made.args("keys new --tenant 0 --scope admin --name root --file keys.toml".split(' '));
    let made = made.output().unwrap();
    assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
    String::from_utf8(made.stdout).unwrap().trim().to_owned()
}

#[test]
fn the_directory_survives_a_restart_of_every_process() {
    let mut guarded = Guarded::start(3);
    let root = guarded.root.clone();
    let shop = guarded.done("keys new --tenant 7 --scope tenant --name shop", &root);
    guarded.done("tenants put 7 --requests-per-second 1000 --burst 2000", &root);
    guarded.done("tenants put 7 --label shop", &root);
    let (_, _, said) = guarded.run("tenants put 7 --requests-per-second 500", &root);
    assert!(said.contains("would reset the tenant's burst of 2000"), "{said}");
    assert!(guarded.done("directory show", &root).contains("shop · 1000/s, burst 2000"));
    let open = "account open --currency CNY --opening 100.00 --tenant 7 -o json";
    let opened: Value = serde_json::from_str(&guarded.done(open, &root)).unwrap();
    let till = opened["account"].as_str().unwrap().to_owned();
    guarded.done(&format!("alias put acc_till {till}"), &shop);
    guarded.done(&format!("alias put acc_safe {till}"), &shop);
    guarded.done("alias drop acc_safe", &shop);

    let home = guarded.cluster.home.path().to_owned();
    std::fs::write(home.join("fees.json"), "{\"rate\": \"0.001\"}\n").unwrap();
    let effective = Timestamp::now() + 2.hours();
    let publish = format!("tables publish fees --effective {effective} --file fees.json");
    guarded.done(&publish, &root);
    let before = guarded.settled(3, 1);

    for id in guarded.cluster.ids() {
        guarded.cluster.kill_node(id);
    }
    guarded.cluster.stop_gateway();
    for id in guarded.cluster.ids() {
        guarded.cluster.start_node(id);
    }
    guarded.cluster.start_gateway();

    until("the gateway has read the directory again", || {
        (guarded.run("balance acc_till", &shop).0 == 0).then_some(())
    });
    let after = guarded.settled(3, 1);
    for told in ["tenants", "api_keys", "tables", "aliases", "level", "nodes"] {
        assert_eq!(after[told], before[told], "{told}");
    }
    assert_eq!(guarded.done("alias show acc_till", &shop), till);
    assert_eq!(guarded.run("balance acc_safe", &shop).0, 2, "the alias was dropped");
    let later = effective + 1.hour();
    let shown = guarded.done(&format!("tables show fees --at {later}"), &root);
    assert_eq!(shown, "{\"rate\": \"0.001\"}");
    assert_eq!(guarded.run("tables show fees", &root).0, 4, "not in force yet");
    let (_, out, err) = guarded.run("tables show cards --at 2017-12-15T00:00:00Z", &root);
    assert!(
        out.contains("\"month_free_minor\": 2000000") && err.contains("built in"),
        "{out}{err}"
    );
    let raise = format!("directory raise-level {}", ledger::LEVEL_MAX + 1);
    assert_eq!(guarded.run(&raise, &root).0, 3, "no release knows it yet");

    guarded.done("keys revoke shop", &root);
    until("the key is refused", || (guarded.run("balance acc_till", &shop).0 == 77).then_some(()));
}

#[test]
fn a_gateway_without_keys_refuses_a_cluster_that_has_them() {
    let mut guarded = Guarded::start(1);
    let assert_refused = |cluster: &Cluster| {
        for flags in ["", " --open"] {
            let (code, err) = cluster.refused(&format!("gateway --topology cluster.toml{flags}"));
            assert!(code == 78 && err.contains("has API keys") && err.contains("--keys"), "{err}");
        }
    };
    // The only key is in the gateway's file.
    guarded.show();
    guarded.cluster.stop_gateway();
    assert_refused(&guarded.cluster);

    // The directory has a key, and the node has no record, as after the restore of an older backup.
    guarded.cluster.start_gateway();
    guarded.done("keys new --tenant 7 --scope tenant --name shop", &guarded.root);
    guarded.cluster.stop_gateway();
    guarded.cluster.kill_node(1);
    std::fs::remove_file(guarded.cluster.data(1).join("SETTINGS.json")).unwrap();
    guarded.cluster.start_node(1);
    assert_refused(&guarded.cluster);
}

#[test]
fn a_gateway_that_cannot_reach_the_directory_learns_of_a_revocation_from_another_node() {
    let mut root = String::new();
    let cluster = Cluster::builder().nodes(2).tls("optional").api_keys().start_after(|cluster| {
        cluster.edit_topology("cluster.toml", &[("shards = 1", "shards = 1\nreplicas = 1")]);
        root = first_key(cluster.home.path());
    });
    let guarded = Guarded { cluster, root };
    let (cluster, root) = (&guarded.cluster, &guarded.root);
    guarded.settled(2, 1);
    assert_ne!(cluster.leader_of(0), cluster.leader_of(1));
    let shop = guarded.done("keys new --tenant 7 --scope tenant --name shop", root);

    let (directory, grpc) = (cluster.address(cluster.leader_of(1)), free());
    cluster.edit_topology("cut.toml", &[(&directory, &free())]);
    let mut command = cluster.process();
    command.args(["gateway", "--topology", "cut.toml", "--keys", "keys.toml", "--listen", &grpc]);
    command.args(["--http", &free(), "--admin", &free()]);
    let _cut_off = cluster.start_beside("cut-off", command);
    let open = format!("account open --currency CNY --endpoint https://{grpc} --timeout 2s");
    until("the key is accepted", || (guarded.run(&open, &shop).0 == 0).then_some(()));
    guarded.done("keys revoke shop", root);
    until("the key is refused", || (guarded.run(&open, &shop).0 == 77).then_some(()));
}

/// `paycore cluster …` with the newest topology.
fn operate(cluster: &Cluster, words: &str) {
    let topology = cluster.topology().display();
    let (code, out, err) = cluster.run(&format!("cluster {words} --topology {topology} --yes"));
    eprintln!("cluster {words}:\n{err}{out}");
    assert_eq!(code, 0, "{words}: {err}");
}

/// The nodes that have a replica of a shard.
fn keepers(cluster: &Cluster, shard: usize) -> Vec<u64> {
    let status =
        cluster.json(&format!("cluster status --topology {}", cluster.topology().display()));
    let replicas = status["shards"][shard]["replicas"].as_array().unwrap().iter();
    replicas.map(|replica| replica["node"].as_u64().unwrap()).collect()
}

#[test]
fn a_gateway_that_knows_one_node_finds_what_is_kept_elsewhere() {
    let mut cluster = Cluster::builder().shards(2).start();
    // Let the one-node cluster form before other nodes join.
    for group in 0..3 {
        cluster.leader_of(group);
    }
    let first = std::fs::read_to_string(cluster.topology()).unwrap();
    for id in [2, 3, 4] {
        let address = cluster.join_node(id);
        operate(&cluster, &format!("add-node {id} {address}"));
    }
    // The second shard stays at node 1; the first and the meta group leave it.
    for (shard, stays) in [(0, false), (1, true), (2, false)] {
        let now = keepers(&cluster, shard);
        let elsewhere = [2, 3, 4].into_iter().find(|node| !now.contains(node));
        match (now.contains(&1), stays, elsewhere) {
            (true, false, Some(to)) => operate(&cluster, &format!("move-replica {shard} 1 {to}")),
            (false, true, _) => {
                let from = now[0];
                operate(&cluster, &format!("move-replica {shard} {from} 1"));
            }
            (true, false, None) | (true, true, _) | (false, false, _) => {}
        }
    }
    cluster.stop_gateway();
    // Start a gateway whose topology lists only node 1.
    let newest = std::fs::read_to_string(cluster.topology()).unwrap();
    std::fs::write(cluster.topology(), first).unwrap();
    cluster.start_gateway();
    for (id, alias) in [
        ("acc_00000000000000000000000000000001", "lin"),
        ("acc_00000000000000000000000000000fff", "wang"),
    ] {
        let words =
            format!("account open --currency CNY --opening 5.00 --id {id} --alias acc_{alias}");
        until("the gateway finds the shard", || (cluster.run(&words).0 == 0).then_some(()));
    }
    let (code, out, err) = cluster.run("transfer acc_lin acc_wang 1.00 --currency CNY");
    assert_eq!(code, 0, "{out}{err}");

    // A removed node is recorded as retired, and is no longer contacted.
    std::fs::write(cluster.topology(), newest).unwrap();
    operate(&cluster, "remove-node 4");
    let known = cluster.json("directory show");
    let gone = known["nodes"].as_array().unwrap().iter().find(|node| node["node"] == 4).unwrap();
    assert_eq!(gone["retired"], true, "{known}");
    assert!(cluster.stop_node(4).success());
    let (code, out, err) = cluster.run("audit");
    assert_eq!(code, 0, "{out}{err}");
}

#[test]
fn keys_are_listed_without_secrets() {
    let guarded = Guarded::start(1);
    let done = |words: &str| guarded.done(words, &guarded.root);
    assert_eq!(done("keys list"), "no keys");
    let secret = done("keys new --tenant 7 --scope tenant --name shop");
    done("keys new --tenant 8 --scope read --name books --expires 2099-01-01T00:00:00Z");
    let shop = r#"{"name":"shop","tenant":7,"scope":"tenant"}"#;
    let books = r#"{"name":"books","tenant":8,"scope":"read","expires":"2099-01-01T00:00:00Z"}"#;
    assert_eq!(done("keys list -o jsonl"), format!("{books}\n{shop}"));
    assert_eq!(done("keys list --tenant 7 -o jsonl"), shop);
    assert_eq!(guarded.run("keys list", &secret).0, 77, "only the operator lists keys");
    done("keys revoke shop");
    assert_eq!(done("keys list -o jsonl"), books);
    let table = "name  tenant      scope   expires\nroot  0           admin   never";
    assert_eq!(done("keys list --file keys.toml"), table);
}

#[test]
fn a_name_in_the_key_file_cannot_be_created_and_its_key_can_be_revoked() {
    let guarded = Guarded::start(1);
    let root = &guarded.root;
    let refused = |words: &str| {
        let (code, out, err) = guarded.run(words, root);
        assert!(code == 2 && out.is_empty() && err.contains("key file"), "{words}: {code}: {err}");
    };
    let new = "keys new --tenant 0 --scope admin --name";
    refused(&format!("{new} root"));
    assert!(guarded.run("keys revoke root", root).2.contains("still valid"));

    guarded.done(&format!("{new} both"), root);
    let in_file = guarded.done(&format!("{new} both --file keys.toml"), root);
    until("the file is read", || (guarded.run("keys list", &in_file).0 == 0).then_some(()));
    guarded.done("keys new --tenant 7 --scope tenant --name planted", &in_file);
    let path = guarded.cluster.home.path().join("keys.toml");
    let whole = std::fs::read_to_string(&path).unwrap();
    std::fs::write(&path, whole.rsplit_once("[[keys]]").unwrap().0).unwrap();
    let is_refused =
        || guarded.run("keys list --timeout 1s", root).2.contains("was deleted from it");
    until("a deletion by hand is refused", || is_refused().then_some(()));
    std::fs::write(&path, whole).unwrap();
    guarded.done("keys revoke both --credentials end --file keys.toml", root);
    assert!(!guarded.done("keys list --file keys.toml", root).contains("both"));
    assert_eq!(guarded.run("keys list", &in_file).0, 77);
    assert_eq!(
        guarded.done("keys list", root),
        "no keys",
        "the hidden and the planted key are revoked"
    );

    let limited =
        "keys new --tenant 7 --scope read --name slow --file keys.toml --requests-per-second 50";
    let limited = guarded.done(limited, root);
    until("the file is read", || (guarded.run("tables show cards", &limited).0 == 0).then_some(()));
    refused("tenants put 7 --requests-per-second 1000");
    guarded.done("tenants put 7 --label shop", root);

    let (_, _, err) = guarded.run(&format!("{new} late --expires 2020-01-01T00:00:00Z"), root);
    assert!(err.contains("will not work"), "{err}");
}
