//! Records a fixture with a released binary.
//!
//! ```sh
//! PAYCORE_RELEASED=/path/to/paycore \
//!     cargo test --workspace --test compatibility stored::record -- --ignored
//! ```
//!
//! This replaces that release's archive. Do it only to add something to the scenario: a test
//! that fails on the existing archive has found data that no longer opens.

use std::path::Path;
use std::process::Command;

use jiff::Timestamp;
use serde_json::json;

use super::deployment::{DECLINING_BANK, Deployment, KEY_FILES, PAYING_BANK, create_operator_key};
use super::evidence::Evidence;
use super::fixture::{BACKUP, DATA, GroupLog, MANIFEST, Manifest};
use super::recording::Recording;
use super::release::{Release, released_binary};
use super::round::{account_name, cny, time, transfer};
use crate::support::{Cluster, until};

/// A Monday morning in China, so that no business day ends during a recording or a test.
const RECORDED_AT: &str = "2026-11-16T10:00:00+08:00";

/// The day before the bill day of the credit lines. A level-2 recording starts here.
const EARLIER: &str = "2026-11-14T10:00:00+08:00";

/// Checkpoints come after a few requests. The meta group's come when it falls behind in the log.
const SLED_OFTEN: &str = "checkpoint_log_bytes = 16384\ncheckpoint_behind_bytes = 32768\n";
const REDB_OFTEN: &str = "checkpoint_log_bytes = 16384\nkind = \"redb\"\n";

#[test]
#[ignore = "needs PAYCORE_RELEASED and faketime; replaces the fixture; run by hand"]
fn record_the_fixture() {
    let release = Release::from_environment();
    let is_level_2 = release.level >= 2;
    let clock = tempfile::NamedTempFile::new().unwrap();
    set_clock(clock.path(), if is_level_2 { EARLIER } else { RECORDED_AT });
    let builder = Cluster::builder().program(&released_binary()).env(&[
        ("LD_PRELOAD", &faketime_library()),
        ("FAKETIME_TIMESTAMP_FILE", clock.path().to_str().unwrap()),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
    ]);
    let mut deployment = Deployment::start(builder, release, |cluster| {
        create_operator_key(cluster);
        set_store(cluster, SLED_OFTEN);
    });
    assert_eq!(
        deployment.levels(),
        [(release.level, release.level)],
        "PAYCORE_RELEASED is not a release"
    );

    let mut recording = Recording::default();
    if is_level_2 {
        recording.add_earlier_round(&mut deployment);
        deployment.restart(|_| set_clock(clock.path(), RECORDED_AT));
        for bank in [PAYING_BANK, DECLINING_BANK] {
            deployment.stop_bank(bank);
            deployment.start_bank(bank);
        }
    }

    // The first round ends up in checkpoints and volumes, the second stays in the log.
    recording.add_round(&mut deployment);
    push_into_checkpoints(&deployment, &Vec::from_iter(0..=release.shards));
    deployment.restart(|cluster| set_store(cluster, REDB_OFTEN));
    push_into_checkpoints(&deployment, &[release.shards - 1]);
    deployment.restart(|cluster| set_store(cluster, ""));
    let before = GroupLog::of_all(&deployment);
    recording.add_round(&mut deployment);

    let evidence = is_level_2.then(|| Evidence::record(&deployment, &recording));
    let sums = deployment.audit();
    deployment.operate(&format!("backup {BACKUP}"));
    let groups = GroupLog::of_all(&deployment);
    for (before, after) in before.iter().zip(&groups) {
        assert_eq!(before.checkpoint, after.checkpoint, "the second round is in no checkpoint");
    }
    let ended_at =
        time(&deployment.api.get(&recording.reads[0].request.path)["position"]["log_time"]);
    deployment.cluster.kill_node(1);

    let manifest =
        Manifest { ended_at_ms: ended_at.as_millisecond(), groups, sums, recording, evidence };
    let home = deployment.cluster.home.path();
    std::fs::write(home.join(MANIFEST), serde_json::to_vec(&manifest).unwrap()).unwrap();
    pack(home, release);
}

/// Sets the time that `faketime` shows to new processes.
fn set_clock(file: &Path, time: &str) {
    let offset = time.parse::<Timestamp>().unwrap().duration_since(Timestamp::now());
    std::fs::write(file, format!("{:+}", offset.as_secs())).unwrap();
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
        let account = account_name(0, groups.len() * 2 + number, shard, deployment.shards);
        let body = json!({ "account": account, "currency_code": "CNY", "opening_balance": cny(1_000_000) });
        deployment.api.post("accounts", body);
        account
    };
    let shards = groups.iter().filter(|group| **group < deployment.shards);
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

fn pack(home: &Path, release: Release) {
    let mut tar = Command::new("tar");
    tar.args(["--sort=name", "--owner=0", "--group=0", "--numeric-owner", "-czf"])
        .arg(release.archive());
    tar.arg("-C").arg(home).args([MANIFEST, DATA, BACKUP]).args(KEY_FILES);
    assert!(tar.status().unwrap().success());
}
