//! Records the fixture with the released binary.
//!
//! ```sh
//! PAYCORE_RELEASED=/path/to/paycore-314703a \
//!     cargo test --workspace --test compatibility stored::record -- --ignored
//! ```
//!
//! This replaces the archive in `released/`. Do it only to add something to the scenario: a test
//! that fails on the existing archive has found data that no longer opens.

use std::path::Path;
use std::process::Command;

use jiff::Timestamp;
use serde_json::json;

use super::deployment::{Deployment, KEY_FILES, SHARDS, create_operator_key, released_binary};
use super::fixture::{BACKUP, DATA, GroupLog, MANIFEST, Manifest, archive};
use super::recording::Recording;
use super::round::{account_name, cny, time, transfer};
use crate::support::{Cluster, until};

/// A Monday morning in China, so that no business day ends during a recording or a test.
const RECORDED_AT: &str = "2026-11-16T10:00:00+08:00";

/// Checkpoints come after a few requests. The meta group's come when it falls behind in the log.
const SLED_OFTEN: &str = "checkpoint_log_bytes = 16384\ncheckpoint_behind_bytes = 32768\n";
const REDB_OFTEN: &str = "checkpoint_log_bytes = 16384\nkind = \"redb\"\n";

#[test]
#[ignore = "needs PAYCORE_RELEASED and faketime; replaces the fixture; run by hand"]
fn record_the_fixture() {
    let offset = RECORDED_AT.parse::<Timestamp>().unwrap().duration_since(Timestamp::now());
    let (library, offset) = (faketime_library(), format!("{:+}", offset.as_secs()));
    let environment =
        [("LD_PRELOAD", &*library), ("FAKETIME", &*offset), ("FAKETIME_DONT_FAKE_MONOTONIC", "1")];
    let program = released_binary();
    let mut deployment = Deployment::start(Some(&program), 1, &environment, |cluster| {
        create_operator_key(cluster);
        set_store(cluster, SLED_OFTEN);
    });
    assert_eq!(deployment.levels(), [(1, 1)], "PAYCORE_RELEASED is not the released binary");

    // The first round ends up in checkpoints and volumes, the second stays in the log.
    let mut recording = Recording::default();
    recording.add_round(&mut deployment);
    push_into_checkpoints(&deployment, &Vec::from_iter(0..=SHARDS));
    deployment.restart(|cluster| set_store(cluster, REDB_OFTEN));
    push_into_checkpoints(&deployment, &[SHARDS - 1]);
    deployment.restart(|cluster| set_store(cluster, ""));
    let before = GroupLog::of_all(&deployment);
    recording.add_round(&mut deployment);

    let sums = deployment.audit();
    deployment.operate(&format!("backup {BACKUP}"));
    let groups = GroupLog::of_all(&deployment);
    for (before, after) in before.iter().zip(&groups) {
        assert_eq!(before.checkpoint, after.checkpoint, "the second round is in no checkpoint");
    }
    let ended_at =
        time(&deployment.api.get(&recording.reads[0].request.path)["position"]["log_time"]);
    deployment.cluster.kill_node(1);

    let manifest = Manifest { ended_at_ms: ended_at.as_millisecond(), groups, sums, recording };
    let home = deployment.cluster.home.path();
    std::fs::write(home.join(MANIFEST), serde_json::to_vec_pretty(&manifest).unwrap()).unwrap();
    pack(home);
}

/// The library that `faketime` preloads into programs with threads.
fn faketime_library() -> String {
    let shown =
        Command::new("faketime").args(["-m", "-f", "+0", "printenv", "LD_PRELOAD"]).output();
    String::from_utf8(shown.expect("faketime is installed").stdout).unwrap().trim().to_owned()
}

/// Replaces the topology's `[store]`, which is its last section.
fn set_store(cluster: &Cluster, settings: &str) {
    let topology = std::fs::read_to_string(cluster.topology()).unwrap();
    let rest = topology.split("[store]").next().unwrap();
    std::fs::write(cluster.topology(), format!("{rest}[store]\n{settings}")).unwrap();
}

/// Makes transfers on the shards among `groups` until each group has its present state in a
/// checkpoint, and has purged the start of its log.
fn push_into_checkpoints(deployment: &Deployment, groups: &[u16]) {
    let before = GroupLog::of_all(deployment);
    let open = |number: usize, shard: u16| {
        let account = account_name(0, groups.len() * 2 + number, shard);
        let body = json!({ "account": account, "currency_code": "CNY", "opening_balance": cny(1_000_000) });
        deployment.api.post("accounts", body);
        account
    };
    let shards = groups.iter().filter(|group| **group < SHARDS);
    let pairs: Vec<_> = shards.map(|shard| (open(0, *shard), open(1, *shard))).collect();
    until("checkpoints cover the log so far", || {
        for (payer, payee) in pairs.iter().cycle().take(12) {
            deployment.api.post("transfers", transfer(payer, payee, 1));
        }
        let now = GroupLog::of_all(deployment);
        let mut groups = groups.iter().map(|group| usize::from(*group));
        groups
            .all(|group| now[group].purged > 0 && now[group].checkpoint >= before[group].applied)
            .then_some(())
    });
}

fn pack(home: &Path) {
    let mut tar = Command::new("tar");
    tar.args(["--sort=name", "--owner=0", "--group=0", "--numeric-owner", "-czf"]).arg(archive());
    tar.arg("-C").arg(home).args([MANIFEST, DATA, BACKUP]).args(KEY_FILES);
    assert!(tar.status().unwrap().success());
}
