//! Records a fixture with a released binary.
//!
//! ```sh
//! PAYCORE_RELEASED=/path/to/paycore \
//!     cargo test --workspace --test compatibility stored::record -- --ignored
//! ```
//!
//! This replaces that release's archive. Do it only to add something to the scenario: a test
//! that fails on the existing archive has found data that no longer opens.
//!
//! From level 3 on, the binary must have failpoints, as the one that `cargo test` builds does.

use std::path::Path;
use std::process::Command;

use age::secrecy::ExposeSecret as _;
use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use super::deployment::{DECLINING_BANK, Deployment, KEY_FILES, PAYING_BANK, create_operator_key};
use super::evidence::Evidence;
use super::fixture::{
    ARCHIVE, BACKUP, CONTINUOUS, CONTINUOUS_KEY, DATA, GroupLog, LIVE_BACKUP, MANIFEST, Manifest,
    continuous_until, enable_archive,
};
use super::prepared::Prepared;
use super::recording::Recording;
use super::release::{Release, released_binary};
use super::round::{account_name, cny, time, transfer};
use crate::support::{Cluster, until};

/// A Monday morning in China, so that no business day ends during a recording or a test.
const RECORDED_AT: &str = "2026-11-16T10:00:00+08:00";

/// The day before the bill day of the credit lines. From level 2 on, a recording starts here.
const EARLIER: &str = "2026-11-14T10:00:00+08:00";

/// Checkpoints come after a few requests. The meta group's come when it falls behind in the log.
const SLED_OFTEN: &str = "checkpoint_log_bytes = 16384\ncheckpoint_behind_bytes = 32768\n";
const REDB_OFTEN: &str = "checkpoint_log_bytes = 16384\nkind = \"redb\"\n";

#[test]
#[ignore = "needs PAYCORE_RELEASED and faketime; replaces the fixture; run by hand"]
fn record_the_fixture() {
    let release = Release::from_environment();
    let [is_level_2, is_level_3, is_level_4] = [2, 3, 4].map(|level| release.level >= level);
    let clock = tempfile::NamedTempFile::new().unwrap();
    set_clock(clock.path(), if is_level_2 { EARLIER } else { RECORDED_AT });
    let mut deployment = start(release, clock.path());

    let mut recording = Recording::default();
    if is_level_2 {
        recording.add_earlier_round(&mut deployment);
        deployment.restart(|_| set_clock(clock.path(), RECORDED_AT));
        for bank in [PAYING_BANK, DECLINING_BANK] {
            deployment.stop_bank(bank);
            deployment.start_bank(bank);
        }
    }
    if is_level_4 {
        await_archive_and_purge(&deployment.cluster);
    }

    // The first round ends up in checkpoints and volumes, the second stays in the log.
    recording.add_round(&mut deployment);
    if is_level_3 {
        deployment.scale(1);
        deployment.scale(2);
    }
    push_into_checkpoints(&deployment, &Vec::from_iter(0..=release.shards));
    deployment.restart(|cluster| set_store(cluster, REDB_OFTEN));
    push_into_checkpoints(&deployment, &[if is_level_4 { 0 } else { release.shards - 1 }]);
    deployment.restart(|cluster| set_store(cluster, ""));
    let prepared = is_level_3.then(|| {
        begin_continuous_backup(&deployment);
        if is_level_4 {
            back_up_a_split_and_a_merge(&deployment);
        }
        Prepared::open_accounts(&deployment)
    });
    let before = GroupLog::of_all(&deployment);
    if is_level_3 {
        recording.add_short_round(&mut deployment);
    } else {
        recording.add_round(&mut deployment);
    }

    let evidence = is_level_2.then(|| Evidence::record(&deployment, &recording));
    let sums = deployment.audit();
    deployment.operate(&format!("backup {}", if is_level_3 { LIVE_BACKUP } else { BACKUP }));
    let groups = GroupLog::of_all(&deployment);
    for (before, after) in before.iter().zip(&groups) {
        assert_eq!(before.checkpoint, after.checkpoint, "the second round is in no checkpoint");
    }
    let ended_at = if let Some(prepared) = &prepared {
        end_between_phases(&mut deployment, prepared, clock.path())
    } else {
        let read = deployment.api.get(&recording.reads[0].request.path);
        deployment.cluster.kill_node(1);
        time(&read["position"]["log_time"])
    };

    let ended_at_ms = ended_at.as_millisecond();
    let manifest = Manifest { ended_at_ms, groups, sums, recording, evidence, prepared };
    let home = deployment.cluster.home.path();
    std::fs::write(home.join(MANIFEST), serde_json::to_vec(&manifest).unwrap()).unwrap();
    pack(home, release);
}

/// Starts a new cluster of the released binary, at the time in the `clock` file.
fn start(release: Release, clock: &Path) -> Deployment {
    let builder = Cluster::builder().program(&released_binary()).env(&[
        ("LD_PRELOAD", &faketime_library()),
        ("FAKETIME_TIMESTAMP_FILE", clock.to_str().unwrap()),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
    ]);
    let deployment = Deployment::start(builder, release, |cluster| {
        create_operator_key(cluster);
        if release.level >= 4 {
            enable_archive(cluster);
        }
        set_store(cluster, SLED_OFTEN);
    });
    assert_eq!(
        deployment.levels(),
        [(release.level, release.level)],
        "PAYCORE_RELEASED is not a release"
    );
    deployment
}

/// Both take checkpoints, so they must end before the round that stays in the log.
fn await_archive_and_purge(cluster: &Cluster) {
    until("the first day is archived", || cluster.has_archived(1).then_some(()));
    until("its erasure is purged", || {
        (cluster.metric("n1", "paycore_erasure_pending_seconds") == [0.0]).then_some(())
    });
}

/// Stores the base. What follows is restored from the backup's log.
fn begin_continuous_backup(deployment: &Deployment) {
    #[allow(
        deprecated,
        reason = "a classic key is what older `age-keygen` prints, and its headers are small"
    )]
    let identity = age::x25519::Identity::generate();
    let file = deployment.cluster.home.path().join(CONTINUOUS_KEY);
    std::fs::write(file, identity.to_string().expose_secret()).unwrap();
    let key = identity.to_public();
    deployment.operate(&format!("backup {CONTINUOUS} --incremental --encrypt-to {key}"));
}

/// Only the last group takes part, so the first keeps its checkpoint in redb.
fn back_up_a_split_and_a_merge(deployment: &Deployment) {
    // Nodes keep an ended group's log only for a backup that has followed them.
    let cluster = &deployment.cluster;
    let words = format!("cluster backup {CONTINUOUS} --follow --topology cluster.toml");
    let follower = cluster.start_beside("follower", cluster.command(&words));
    until("the backup follows", || {
        cluster.metric("n1", "paycore_backup_lag_seconds").into_iter().find(|lag| *lag < 3.0)
    });
    drop(follower);
    for groups in [3, 2] {
        deployment.scale(groups);
        extend_continuous_backup(deployment);
    }
}

fn extend_continuous_backup(deployment: &Deployment) {
    deployment.operate(&format!("backup {CONTINUOUS} --incremental"));
    let bases = deployment.cluster.home.path().join(CONTINUOUS).join("bases");
    assert_eq!(bases.read_dir().unwrap().count(), 1, "the backup has missed some log");
}

/// Leaves the transaction unfinished in the data directory and in both backups. Returns a time at
/// which the node was dead.
fn end_between_phases(deployment: &mut Deployment, prepared: &Prepared, clock: &Path) -> Timestamp {
    prepared.interrupt(deployment);
    let offset = std::fs::read_to_string(clock).unwrap().parse().unwrap();
    let ended_at = Timestamp::now() + SignedDuration::from_secs(offset);
    let cluster = &mut deployment.cluster;
    cluster.json(&format!("cluster backup {BACKUP} --data {DATA}"));
    let (data, copy) = (cluster.data(1), cluster.home.path().join("killed"));
    assert!(Command::new("cp").arg("-a").args([&data, &copy]).status().unwrap().success());
    // A node would refuse the copy. Releases before 0.6.0 write no such file.
    drop(std::fs::remove_file(copy.join("ORIGIN")));

    // Only a running node can give its log to the continuous backup.
    cluster.start_all();
    prepared.assert_completes(deployment);
    extend_continuous_backup(deployment);
    deployment.cluster.kill_node(1);
    std::fs::remove_dir_all(&data).unwrap();
    std::fs::rename(copy, data).unwrap();
    for backup in [BACKUP, &continuous_until(ended_at)] {
        Prepared::assert_in_backup(
            &deployment.cluster.json(&format!("cluster check-backup {backup}")),
        );
    }
    ended_at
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
    if release.level >= 3 {
        tar.args([LIVE_BACKUP, CONTINUOUS, CONTINUOUS_KEY]);
    }
    if release.level >= 4 {
        tar.arg(ARCHIVE);
    }
    assert!(tar.status().unwrap().success());
}
