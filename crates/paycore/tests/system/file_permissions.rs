//! Ledger data is private to its user. A command that replaces a file keeps its owner, group and mode.

#![allow(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown, symlink};
use std::path::Path;

use crate::support::Cluster;

fn permissions(path: &Path) -> (u32, u32, u32) {
    let file = fs::metadata(path).unwrap();
    (file.uid(), file.gid(), file.mode() & 0o777)
}

/// Rewrites each kind of file, after giving it the mode 0640 and `owner`.
fn rewrite_files(owner: Option<u32>) {
    let cluster = Cluster::builder().start();
    cluster.leader();
    let file = |name: &str| cluster.home.path().join(name);
    cluster.json("keys new --tenant 0 --scope admin --name root --file keys.toml");
    assert_eq!(permissions(&file("keys.toml")).2, 0o600, "a new key file is private");
    symlink("keys.toml", file("link.toml")).unwrap();
    fs::write(file("keys.toml.new"), "left by a writer that was killed").unwrap();
    cluster.json("account open --currency CNY --alias shop");
    fs::write(file("bill.csv"), "").unwrap();
    let day = jiff::Timestamp::now().checked_sub(jiff::SignedDuration::from_hours(72)).unwrap();
    let download = format!("bill download shop {} --out bill.csv", day.strftime("%F"));

    for (name, command) in [
        ("keys.toml", "keys new --tenant 7 --scope read --name direct --file keys.toml"),
        ("keys.toml", "keys new --tenant 7 --scope read --name linked --file link.toml"),
        (".config/paycore/context.toml", "account open --currency CNY --alias till"),
        ("bill.csv", download.as_str()),
    ] {
        let path = file(name);
        chown(&path, owner, owner).unwrap();
        fs::set_permissions(&path, Permissions::from_mode(0o640)).unwrap();
        let (before, content) = (permissions(&path), fs::read(&path).unwrap());
        let (code, _, error) = cluster.run(command);
        assert_eq!(code, 0, "{command}: {error}");
        assert_ne!(fs::read(&path).unwrap(), content, "{command}");
        assert_eq!(permissions(&path), before, "{command}");
    }
    assert!(file("link.toml").is_symlink());
}

#[test]
fn a_replaced_file_keeps_its_mode() {
    rewrite_files(None);
}

#[test]
#[ignore = "needs root; run by `make ignored`"]
fn a_file_that_root_replaces_keeps_its_owner() {
    rewrite_files(Some(10_001));
}

fn assert_private(path: &Path) {
    assert_eq!(permissions(path).2 & 0o077, 0, "{}", path.display());
    for entry in path.read_dir().into_iter().flatten() {
        assert_private(&entry.unwrap().path());
    }
}

#[test]
fn data_backups_and_restored_data_are_private() {
    let mut cluster = Cluster::builder().start();
    cluster.leader();
    cluster.json("account open --currency CNY --opening 1.00");
    let topology = cluster.topology().display().to_string();
    for command in ["backup saved", "restore saved --node 1 --data restored --drill"] {
        let (code, _, error) = cluster.run(&format!("cluster {command} --topology {topology}"));
        assert_eq!(code, 0, "{error}");
    }
    cluster.stop_node(1);
    let home = cluster.home.path();
    for path in [cluster.data(1), home.join("saved"), home.join("restored")] {
        assert_private(&path);
    }

    // Earlier releases left the directory with this mode.
    let log = cluster.data(1).join("log");
    fs::set_permissions(&log, Permissions::from_mode(0o755)).unwrap();
    cluster.start_node(1);
    cluster.leader();
    assert_eq!(permissions(&log).2, 0o750);
}
