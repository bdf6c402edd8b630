//! Damaged, foreign and encrypted backups, and restore ids that are used again.

use age::pq::Identity;
use age::secrecy::ExposeSecret as _;

use super::{SHARDS, absolute, files, one_node, restore, three_nodes};
use crate::support::payments::{Payment, account_on_each};
use crate::support::{Cluster, sample, until};

const BACK_UP: &str = "cluster backup store --incremental --topology cluster.toml";

/// The restore must fail, say `cause`, and leave nothing from which a node could start.
fn assert_refused(cluster: &Cluster, flags: &str, cause: &str) {
    let words = format!(
        "cluster restore store --topology cluster.toml --node 1 --data new --drill {flags}"
    );
    let (code, _, err) = cluster.run(&words);
    assert!(code != 0 && err.contains(cause), "{cause}: {err}");
    let new = cluster.home.path().join("new");
    assert!(!new.exists() || files(&new).is_empty(), "{cause}");
}

#[test]
fn every_damaged_or_missing_object_is_named() {
    let old = one_node().start();
    let accounts = account_on_each(&old, SHARDS);
    for key in ["first", "second", "third"] {
        Payment::new(key, &accounts, 0, 3).is_replayed_by(&old);
        old.json(BACK_UP);
    }
    let store = old.home.path().join("store");
    let all: Vec<_> = files(&store).into_iter().collect();
    let last_segment = all.iter().rfind(|(path, _)| path.starts_with(store.join("log"))).unwrap();
    for (path, good) in sample::choose(20, &all) {
        let name = path.strip_prefix(old.home.path()).unwrap().to_str().unwrap();
        let mut flipped = good.clone();
        flipped[good.len() / 2] ^= 4;
        for bad in [&flipped[..], &good[..good.len() - 1]] {
            std::fs::write(path, bad).unwrap();
            assert_refused(&old, "", name);
        }
        // Without its last segment, a store is only older.
        if *path != last_segment.0 {
            std::fs::remove_file(path).unwrap();
            assert_refused(
                &old,
                "",
                if name.contains("bases/") { "no complete base" } else { name },
            );
        }
        std::fs::write(path, good).unwrap();
    }

    let other = one_node().start();
    other.leader();
    let (code, _, err) = other.run(&BACK_UP.replace("store", &absolute(&old, "store")));
    assert!(code == 3 && err.contains("another cluster"), "{err}");
    other.json(BACK_UP);
    let (foreign, own) = (other.home.path().join("store/log"), store.join("log"));
    let segment = std::fs::read_dir(&foreign).unwrap().next().unwrap().unwrap().file_name();
    std::fs::copy(foreign.join(&segment), own.join(&segment)).unwrap();
    assert_refused(&old, "", segment.to_str().unwrap());
}

#[test]
fn damage_to_the_newest_base_leaves_earlier_times_and_stops_a_prune() {
    let old = one_node().start();
    old.json("account open --currency CNY");
    let earlier = old.json(BACK_UP)["complete_until"].as_str().unwrap().to_owned();
    old.json(BACK_UP);
    let until = old.json("cluster list-backups store")["bases"][0]["from"]
        .as_str()
        .unwrap()
        .max(&earlier)
        .to_owned();
    old.json("account open --currency CNY");
    old.json(&format!("{BACK_UP} --base-every 1ms"));
    let newest =
        |folder: &str| files(&old.home.path().join("store").join(folder)).pop_last().unwrap().0;

    // The base must be older than the time to keep, or the one before it stays anyway.
    old.json("account open --currency CNY");
    old.json(BACK_UP);
    let len = std::fs::read(newest("files")).unwrap().len();
    for content in [vec![7; len], b"short".to_vec()] {
        std::fs::write(newest("files"), content).unwrap();
        let (code, _, err) = old.run("cluster prune-backups store --keep 1ms");
        assert!(code != 0 && err.contains("nothing was deleted"), "{code}: {err}");
    }
    assert!(old.json("cluster list-backups store")["bases"][1]["lacks"].is_string());
    for folder in ["log", "bases"] {
        std::fs::write(newest(folder), "short").unwrap();
        old.json(&format!("cluster check-backup store --until {until}"));
    }
}

#[test]
fn an_encrypted_backup_shows_no_data_and_needs_its_key() {
    let [key, other] = [(); 2].map(|()| Identity::generate());
    let builder = one_node().file("key", key.to_string().expose_secret());
    let old = builder.file("other", other.to_string().expose_secret()).start();
    let has_memo = |store: &str| {
        let all = files(&old.home.path().join(store)).into_values();
        all.filter(|bytes| bytes.windows(9).any(|bytes| bytes == b"secretive")).count()
    };
    let accounts = account_on_each(&old, SHARDS);
    let pay =
        format!("transfer {} {} 1.00 --currency CNY --memo secretive", accounts[0], accounts[1]);
    for _ in ["in the base", "in the log"] {
        old.json(&pay);
        old.json(&format!("{BACK_UP} --encrypt-to {}", key.to_public()));
        old.json(&BACK_UP.replace("store", "plain"));
    }
    assert!(has_memo("plain") > 0 && has_memo("store") == 0);

    assert_refused(&old, "", "is encrypted to");
    assert_refused(&old, "--identity other", "other: wrong key");
    let (code, _, err) = old.run(&format!("{BACK_UP} --encrypt-to {}", other.to_public()));
    assert!(code != 0, "a store keeps its keys: {err}");
    let flags = format!("--drill --identity {}", absolute(&old, "key"));
    let (new, _) = restore(one_node(), &absolute(&old, "store"), &flags);
    assert_eq!(new.json(&format!("balance {}", accounts[1]))["available"]["amount"], 1_000_200);
}

#[test]
fn a_restore_id_begins_one_cluster_only() {
    let mut old = one_node().start();
    old.json("account open --currency CNY");
    old.json(BACK_UP);
    old.kill_node(1);
    let store = absolute(&old, "store");
    let (first, restored) = restore(three_nodes(), &store, "");
    drop(first);

    let mut second = three_nodes().build();
    let again = |node: u64| {
        let [id, until] = ["birth", "until"].map(|field| restored[field].as_str().unwrap());
        format!(
            "cluster restore {store} --topology cluster.toml --node {node} --data n{node} --restore-id {id} --until {until}"
        )
    };
    let (code, _, err) = second.run(&again(1));
    assert!(code == 64 && err.contains("same transfer names"), "{err}");
    let (code, _, err) = second.run(again(2).split(" --until").next().unwrap());
    assert!(code == 64 && err.contains("--until is missing"), "{err}");
    // The other two are a majority, but not a cluster.
    for node in [2, 3] {
        second.json(&again(node));
        second.start_node(node);
    }
    until("they wait", || second.log_of("n3").find("waits for the node"));
    std::thread::sleep(std::time::Duration::from_secs(4));
    assert!([2, 3].iter().all(|node| second.status(*node).is_none_or(|status| !status.leads)));
}
