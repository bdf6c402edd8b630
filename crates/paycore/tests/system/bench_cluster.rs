//! `bench --cluster`: load on an existing cluster, with a verdict on the run's own changes.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

use std::path::Path;
use std::process::Command;

use serde_json::Value;

use crate::support::{BINARY, Cluster};

/// Creates an API key in the key file in `home`.
fn key(home: &Path, words: &str) -> String {
    let mut made = Command::new(BINARY);
    made.env_clear().env("HOME", home).current_dir(home);
    made.args(["keys", "new", "--file", "keys.toml", "-o", "json"]).args(words.split(' '));
    let made: Value = serde_json::from_slice(&made.output().unwrap().stdout).unwrap();
    made["key"].as_str().unwrap().to_owned()
}

#[test]
fn a_cluster_with_tls_and_keys_is_judged_by_what_the_run_changed() {
    let mut keys = Vec::new();
    let cluster = Cluster::builder().tls("required").api_keys().start_after(|cluster| {
        let home = cluster.home.path();
        keys.push(key(home, "--tenant 0 --scope admin --name boss"));
        keys.push(key(home, "--tenant 1 --scope tenant --name lin"));
    });
    cluster.leader();
    let bench = |out: &str, more: &str| {
        let words = format!(
            "bench transfer-uniform --cluster https://{} --accounts 20 --count 300 --batch 50 \
             --connections 2 --out {out} -o json {more}",
            cluster.endpoint
        );
        let output = cluster.command(&words).output().unwrap();
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
        (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
    };
    let boss = format!("--disposable --api-key {}", keys[0]);

    // Money from before the run does not count.
    let beside = format!("--baseline {}", cluster.home.path().join("first").display());
    for (out, more) in [("first", ""), ("second", beside.as_str())] {
        let (code, summary, err) =
            bench(out, &format!("{boss} --alone --slo pause_max<=60s {more}"));
        assert_eq!(code, 0, "{err}");
        let summary: Value = serde_json::from_str(&summary).unwrap();
        assert_eq!((&summary["posted"], &summary["nodes"]), (&300.into(), &Value::Null));
        let compared = &summary["baseline"]["measures"][0]["now"];
        assert_eq!(*compared == summary["posted_per_s"], out == "second", "{summary}");
        let pause = summary["pause_max_us"].as_u64().unwrap();
        assert!(pause > 0 && pause <= summary["latency_us"]["max"].as_u64().unwrap(), "{summary}");
        let checks = summary["verdict"]["checks"].as_array().unwrap();
        let has = |claim: &str| checks.iter().any(|check| check["claim"] == claim);
        assert!(has("the trial balance of every shard is zero"), "{checks:?}");
        let covered = "customer funds are covered, except for what banks paid in error";
        assert!(has(covered), "{checks:?}");
        assert!(has("the live audit finds the books of all shards balanced"), "{checks:?}");
    }

    new_years_eve(&cluster, &boss);

    let wrong = [
        (format!("{boss} --shards 2"), 64, "the cluster has 1 shards, not 2"),
        (String::new(), 77, "UNAUTHENTICATED"),
        (format!("--api-key {}", keys[0]), 64, "pass --disposable"),
        (format!("--disposable --api-key {}", keys[1]), 77, "PERMISSION_DENIED"),
        (format!("{boss} --slo pause_max<=1us"), 99, "pause_max<=1us missed"),
    ];
    for (number, (more, exit, said)) in wrong.into_iter().enumerate() {
        let (code, _, err) = bench(&format!("wrong-{number}"), &more);
        assert!(code == exit && err.contains(said), "{more}: {code}: {err}");
    }
}

#[test]
fn the_shard_count_of_a_running_cluster_is_discovered() {
    let cluster = Cluster::builder().shards(4).start();
    let bench =
        format!("bench transfer-uniform --cluster {} --count 100 --cross 50%", cluster.endpoint);
    let summary = cluster.json(&format!("{bench} --accounts 20 --batch 50 --alone --out found"));
    assert_eq!((&summary["shards"], &summary["posted"]), (&4.into(), &100.into()));
    let (code, _, error) = cluster.run(&format!("{bench} --accounts 7 --out too-few"));
    assert!(code == 64 && error.contains("two accounts for each shard"), "{code}: {error}");
}

/// The workload ends with envelopes that expire by the cluster's own clock.
fn new_years_eve(cluster: &Cluster, boss: &str) {
    let summary = cluster.json(&format!(
        "bench spring-festival --cluster https://{} --duration 1s --rate 200 --accounts 201 \
         --connections 2 --out festival --alone {boss}",
        cluster.endpoint
    ));
    let expiry = |name: &str| summary["expiry"][name].as_u64().unwrap();
    assert_eq!((expiry("envelopes"), expiry("claimed") + expiry("refunded")), (64, 64 * 8_888));
    let checks = summary["verdict"]["checks"].as_array().unwrap();
    let claim = "every expired envelope's remainder returned to its sender";
    assert!(
        checks.iter().any(|check| check["claim"] == claim && check["facts"] == 64),
        "{summary}"
    );
}
