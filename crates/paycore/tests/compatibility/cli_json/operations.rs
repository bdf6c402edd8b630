//! The commands of operators: configuration, the directory, membership, backups and load tests.

use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::recorder::{Recorder, any_has};
use crate::support::Cluster;

/// The type that parses a key file is private, so `config_keys` cannot read it. This file has every key instead.
const KEY_FILE: &str = r#"
mac_key = "HEX"
tenants = [{ id = 7, requests_per_second = 1000, burst = 2000 }]
keys = [{ name = "shop", tenant = 7, scopes = ["tenant"], mac = "HEX", expires = "2099-01-01T00:00:00Z" }]
"#;

#[test]
fn operator_commands_keep_their_json() {
    let cluster = Cluster::builder().nodes(3).api_keys().start_after(create_operator_key);
    cluster.introduced();
    let cli = &mut Recorder::new(cluster);
    configuration(cli);
    directory(cli);
    load_test(cli);
    backups(cli);
    membership(cli);
    cli.surface.check("json-operations.txt");
}

/// Makes the operator's key, and puts it into the user's settings.
fn create_operator_key(cluster: &Cluster) {
    let made = cluster.json("keys new --tenant 0 --scope admin --name root --file keys.toml");
    let settings = cluster.home.path().join(".config/paycore");
    std::fs::create_dir_all(&settings).unwrap();
    let text = format!("[client]\napi_key = {}\n", made["key"]);
    std::fs::write(settings.join("config.toml"), text).unwrap();
}

fn configuration(cli: &mut Recorder) {
    cli.run("config show --origin");
    cli.run("config validate cluster.toml");
    cli.write("bad.toml", "[client]\ntimeout_ms = 0\n");
    cli.fail("config validate bad.toml");
    cli.run("config certs --out certs --topology cluster.toml");
    cli.write("all-keys.toml", &KEY_FILE.replace("HEX", &"0123456789abcdef".repeat(4)));
    cli.run("keys list --file all-keys.toml");
}

fn directory(cli: &mut Recorder) {
    let later = Timestamp::now() + SignedDuration::from_hours(2);
    let later = Timestamp::from_second(later.as_second()).unwrap();
    cli.run("tenants put 7 --label shop --requests-per-second 1000 --burst 2000");
    cli.run(&format!("keys new --tenant 7 --scope tenant --name shop --expires {later}"));
    cli.write("charges.json", r#"{"fee_ppm": 5000, "share_cap_ppm": 300000}"#);
    cli.run(&format!("tables publish charges --effective {later} --file charges.json"));
    cli.run(&format!("tables show charges --at {later}"));
    let level = cli.run("directory show")["level"].clone();
    cli.run(&format!("tables withdraw charges --effective {later}"));
    cli.run("keys list");
    cli.run("keys revoke shop");
    cli.run(&format!("cluster raise-level {level} --yes"));
    cli.run(&format!("cluster upgrade {level} --yes"));
}

fn load_test(cli: &mut Recorder) {
    let cluster = cli.cluster.endpoint.clone();
    cli.run(&format!(
        "bench transfer-uniform --cluster {cluster} --disposable --count 200 --accounts 10 --out run"
    ));
    cli.run("verify run");
}

fn backups(cli: &mut Recorder) {
    cli.run("cluster backup backup");
    cli.run("cluster check-backup backup");
    cli.run("cluster restore backup --node 1 --data restored --drill");
    cli.run("cluster backup continuous --incremental");
    cli.run("cluster list-backups continuous");
    cli.run("cluster check-backup continuous");
    cli.run("cluster check-backup continuous --restore");
    cli.run("cluster restore continuous --node 1 --data drill --drill");
    cli.run("cluster prune-backups continuous --keep 1h");
}

fn membership(cli: &mut Recorder) {
    cli.wait("cluster status", is_complete);
    cli.run("cluster accept-clock --yes");
    let follower = cli.cluster.leader() % 3 + 1;
    cli.run(&format!("cluster transfer-leader 0 {follower} --yes"));
    cli.run("cluster drain 1 --yes");
    cli.run("cluster undrain 1 --yes");
    let restart = "cluster restart 1 --yes --topology cluster.toml -o json";
    let (code, stdout, stderr, _) = cli.cluster.run_supervised(restart);
    assert_eq!(code, 0, "{stderr}");
    cli.record(restart, stdout.as_bytes());

    cli.cluster.stop_node(3);
    cli.run("log inspect n3/log -o jsonl");
    let address = cli.cluster.join_node(4);
    cli.run(&format!("cluster replace-node 3 4 {address} --yes"));
    cli.cluster.forget_node(3);
    let address = cli.cluster.join_node(5);
    cli.run(&format!("cluster add-node 5 {address} --yes"));
    let status = cli.cluster.json("cluster status --topology cluster.toml");
    let replicas = status["shards"][0]["replicas"].as_array().unwrap();
    let is_idle = |node: &u64| replicas.iter().all(|replica| replica["node"] != *node);
    let idle = cli.cluster.ids().into_iter().find(is_idle).unwrap();
    cli.run(&format!("cluster move-replica 0 {} {idle} --yes", replicas[0]["node"]));
    cli.run("cluster rebalance --yes");
    cli.run("cluster scale --groups 1 --dry-run");
    cli.run("cluster scale --groups 1 --yes");
    cli.run("cluster remove-node 5 --yes");
}

/// Whether a status has the fields that need an answer from a node and from a leader.
fn is_complete(status: &Value) -> bool {
    any_has(&status["nodes"], "free_bytes") && any_has(&status["shards"][0]["replicas"], "lag")
}
