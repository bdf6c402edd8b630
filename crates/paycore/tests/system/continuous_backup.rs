//! Continuous backups, restores to a time, drills, and backups from the disks that are left.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

mod bad_store;
mod cluster_changes;
mod day_offset;
mod disks;
mod drill;
mod refusals;
mod s3;
mod seeded;
mod slow_link;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};

use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use crate::support::payments::{Payers, Payment, account_on_each};
use crate::support::{Builder, Cluster, until};

const SHARDS: u16 = 4;

/// The most acknowledged history that a restore may lose.
const LOSS_MAX: SignedDuration = SignedDuration::from_secs(10);

/// A process that is killed when this is dropped.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

/// Three nodes with two groups, whose frequent checkpoints leave volumes.
fn three_nodes() -> Builder {
    let builder = Cluster::builder().nodes(3).shards(SHARDS).groups(2).fast_elections();
    builder.config("[store]\ncheckpoint_log_bytes = 65536\n")
}

fn one_node() -> Builder {
    Cluster::builder().shards(SHARDS).groups(2)
}

fn follow(cluster: &Cluster, store: &str) -> Running {
    let path = cluster.home.path().join("follow.log");
    let log = std::fs::File::options().create(true).append(true).open(path).unwrap();
    let mut command =
        cluster.command(&format!("cluster backup {store} --follow --topology cluster.toml"));
    command.stdin(Stdio::null()).stdout(log.try_clone().unwrap()).stderr(log);
    Running(command.spawn().unwrap())
}

/// The lag as the alert computes it.
fn lag_s(cluster: &Cluster) -> Option<f64> {
    let of = |node| cluster.metric(&format!("n{node}"), "paycore_backup_lag_seconds");
    cluster.ids().into_iter().flat_map(of).reduce(f64::min)
}

/// Waits until the backup has everything up to now.
fn caught_up(cluster: &Cluster) {
    let began = std::time::Instant::now();
    while !lag_s(cluster).is_some_and(|lag| lag < began.elapsed().as_secs_f64().min(3.0)) {
        // A busy machine with an S3 server on it may need minutes.
        assert!(began.elapsed() < 4 * crate::support::PATIENCE, "{}", cluster.log_of("follow"));
        std::thread::sleep(std::time::Duration::from_millis(200));
    }
}

/// Restores every node as the first one's output says, starts them, and returns that output.
fn restore(builder: Builder, source: &str, flags: &str) -> (Cluster, Value) {
    let mut first = Value::Null;
    let cluster = builder.start_after(|new| {
        for node in new.ids() {
            let mut words = format!(
                "cluster restore {source} --topology cluster.toml --node {node} --data n{node} "
            );
            if let Some(id) = first["birth"].as_str() {
                let until = first["until"].as_str().map(|until| format!("--until {until}"));
                words += &format!("--restore-id {id} {}", until.unwrap_or_default());
                assert_eq!(new.json(&words)["groups"], first["groups"]);
            } else {
                first = new.json(&(words + flags));
            }
        }
    });
    until("the books balance", || (cluster.run("audit").0 == 0).then_some(()));
    (cluster, first)
}

fn time(value: &Value) -> Timestamp {
    value.as_str().unwrap().parse().unwrap()
}

fn absolute(cluster: &Cluster, name: &str) -> String {
    cluster.home.path().join(name).display().to_string()
}

/// Runs an incremental backup.
fn back_up(cluster: &Cluster, store: &str, flags: &str) -> Value {
    cluster.json(&format!(
        "cluster backup {store} --incremental --topology cluster.toml --timeout 90s {flags}"
    ))
}

/// Makes `count` payments around the accounts.
fn pay(cluster: &Cluster, accounts: &[String], name: &str, count: usize) -> Vec<Payment> {
    let payment = |n: usize| {
        Payment::new(&format!("{name}-{n}"), accounts, n % accounts.len(), (n + 1) % accounts.len())
    };
    (0..count).map(payment).inspect(|payment| _ = payment.is_replayed_by(cluster)).collect()
}

fn assert_restores(builder: Builder, source: &str, payments: &[Payment]) -> Cluster {
    // The old cluster may still run.
    let (new, _) = restore(builder, source, "--drill");
    for payment in payments {
        assert!(payment.is_replayed_by(&new), "{payment:?} is lost");
    }
    new
}

fn copy_dir(cluster: &Cluster, from: &str, to: &str) {
    let mut copy = std::process::Command::new("cp");
    assert!(copy.args(["-a", from, to]).current_dir(&cluster.home).status().unwrap().success());
}

/// The content of a base or of a segment's header.
fn document(bytes: &[u8]) -> Value {
    let line = bytes.split(|byte| *byte == b'\n').nth(1).unwrap();
    serde_json::from_slice::<Value>(line).unwrap()["content"].take()
}

/// Every file below a directory, with its content.
fn files(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for path in std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            found.append(&mut files(&path));
        } else {
            found.insert(path.clone(), std::fs::read(path).unwrap());
        }
    }
    found
}

/// Kills the backup process, a leader and the store, scales the groups, and then destroys all disks under load.
fn lose_everything(
    store: &str,
    environment: &[(&str, &str)],
    interrupt_store: impl FnOnce(&dyn Fn()),
) {
    let mut old = three_nodes().env(environment).start();
    // On a busy machine, the backup to S3 could barely keep up with a heavier load.
    let pause = std::time::Duration::from_millis(200);
    let payers = Payers::start(&old, &account_on_each(&old, SHARDS), pause);
    let follower = follow(&old, store);
    caught_up(&old);

    drop(follower);
    payers.wait_for(20);
    let follower = follow(&old, store);
    caught_up(&old);
    let leader = old.leader_of(0);
    old.kill_node(leader);
    payers.wait_for(20);
    old.start_node(leader);
    interrupt_store(&|| {
        until("the lag grows", || lag_s(&old).filter(|lag| *lag > 3.0));
        payers.wait_for(20);
    });
    caught_up(&old);
    old.json("cluster scale --groups 3 --topology cluster.toml --yes");
    caught_up(&old);
    payers.wait_for(40);

    let destroyed = Timestamp::now();
    for node in old.ids() {
        old.kill_node(node);
        std::fs::remove_dir_all(old.data(node)).unwrap();
    }
    let acknowledged = payers.stop(&mut old);
    drop(follower);

    let (new, restored) = restore(three_nodes().env(environment), store, "");
    let complete = time(&restored["complete_until"]);
    assert!(complete > destroyed - LOSS_MAX, "{complete} is too long before {destroyed}");
    let promised: Vec<_> = acknowledged.iter().filter(|(at, _)| *at < complete).collect();
    assert!(promised.len() >= 60);
    for (at, payment) in promised {
        assert!(payment.is_replayed_by(&new), "{payment:?} of {at} is lost");
    }
}

#[test]
fn a_folder_has_what_was_acknowledged_seconds_before_all_disks_were_lost() {
    let home = tempfile::tempdir().unwrap();
    let (store, away) = (home.path().join("store"), home.path().join("away"));
    lose_everything(store.to_str().unwrap(), &[], |meanwhile| {
        // Simulate a failed mount.
        std::fs::rename(&store, &away).unwrap();
        std::fs::write(&store, "").unwrap();
        meanwhile();
        std::fs::remove_file(&store).unwrap();
        std::fs::rename(&away, &store).unwrap();
    });
}

#[test]
fn a_backup_adds_what_is_new_restores_to_a_time_and_is_pruned() {
    let old = one_node().start();
    let accounts = account_on_each(&old, SHARDS);
    old.load(5_000, "load");
    let store = absolute(&old, "store");
    let back_up = |flags: &str| back_up(&old, &store, flags);
    let first = back_up("");
    let [early, late] = ["early", "late"].map(|key| Payment::new(key, &accounts, 0, 3));
    assert!(!early.is_replayed_by(&old));
    let between = Timestamp::now() + SignedDuration::from_millis(5);
    std::thread::sleep(std::time::Duration::from_millis(20));
    assert!(!late.is_replayed_by(&old));
    let second = back_up("");
    let bytes = |backup: &Value| backup["uploaded_bytes"].as_u64().unwrap();
    assert!(bytes(&second) * 20 < bytes(&first), "{second} after {first}");

    let (new, _) = restore(one_node(), &store, &format!("--until {between} --drill"));
    assert!(early.is_replayed_by(&new) && !late.is_replayed_by(&new));

    assert_eq!(back_up("--base-every 1ms")["new_bases"], 1);
    back_up("");
    let bases = || old.json(&format!("cluster list-backups {store}"))["bases"].clone();
    let before = bases();
    assert_eq!(old.json(&format!("cluster prune-backups {store} --keep 1h"))["bases"], 0);
    assert_eq!(
        old.json(&format!("cluster prune-backups {store} --keep 1ms --dry-run"))["bases"],
        1
    );
    assert_eq!(bases(), before);
    old.json(&format!("cluster prune-backups {store} --keep 1ms"));
    assert_eq!(bases().as_array().unwrap()[..], before.as_array().unwrap()[1..]);
    let (code, _, err) = old.run(&format!("cluster check-backup {store} --until {between}"));
    assert!(code == 64 && err.contains("begins at"), "{err}");
    let (new, _) = restore(one_node(), &store, "--drill");
    assert!(late.is_replayed_by(&new));
}
