//! A backup keeps up with splits, merges, partitions, rollbacks and new certificates.

use std::fs;

use super::{
    SHARDS, absolute, assert_restores, back_up, caught_up, copy_dir, document, files, follow,
    one_node, pay,
};
use crate::support::bucket::{Bucket, Fault, LOCATION};
use crate::support::payments::account_on_each;
use crate::support::proxy::Proxy;
use crate::support::{Cluster, until};

#[test]
fn the_log_is_followed_through_merges_and_splits_without_a_new_base() {
    let bucket = Bucket::start();
    let old = Cluster::builder().shards(SHARDS).env(&bucket.environment()).start();
    let accounts = account_on_each(&old, SHARDS);
    let follower = follow(&old, LOCATION);
    caught_up(&old);
    // The groups end and are retired while nothing reads their logs.
    drop(follower);
    let mut payments = Vec::new();
    for groups in ["1", "3"] {
        old.json(&format!("cluster scale --groups {groups} --topology cluster.toml --yes"));
        payments.extend(pay(&old, &accounts, groups, 8));
    }
    bucket.script(|request| request.is("PUT", "files/").then_some(Fault::Refuse(403, "NoNewBase")));
    back_up(&old, LOCATION, "");
    let new = assert_restores(one_node().env(&bucket.environment()), LOCATION, &payments);
    for payment in payments {
        let [was, is] = [&old, &new].map(|it| until("it replays", || payment.try_at(&it.http)));
        assert_eq!(was["transfer"], is["transfer"]);
    }
}

#[test]
#[ignore = "slow; run by `make full`"]
fn a_cluster_that_was_rolled_back_begins_a_new_chain() {
    let mut old = Cluster::builder().start();
    let accounts = [(); 2].map(|()| account_on_each(&old, 1).remove(0));
    old.introduced();
    old.kill_node(1);
    copy_dir(&old, "n1", "snapshot");
    old.start_node(1);
    let undone = pay(&old, &accounts, "undone", 3);
    back_up(&old, "store", "");

    old.kill_node(1);
    fs::remove_dir_all(old.data(1)).unwrap();
    copy_dir(&old, "snapshot", "n1");
    fs::remove_file(old.data(1).join("ORIGIN")).unwrap();
    old.start_node(1);
    // Both logs grow past the backup's cursors, in the same terms as before.
    let payments = pay(&old, &accounts, "kept", 30);
    old.json("account open --currency CNY --alias acc_later");
    back_up(&old, "store", "");
    let new = assert_restores(Cluster::builder(), &absolute(&old, "store"), &payments);
    assert!(!undone[0].is_replayed_by(&new));
}

#[test]
#[ignore = "slow; run by `make full`"]
fn a_base_passes_over_a_node_that_is_cut_off() {
    let builder = Cluster::builder().nodes(3).fast_elections();
    let mut cluster = builder.config("[store]\ncheckpoint_log_bytes = 16384\n").start();
    let accounts = [(); 2].map(|()| account_on_each(&cluster, 1).remove(0));
    back_up(&cluster, "store", "");
    let bases = |cluster: &Cluster| -> Vec<_> {
        files(&cluster.home.path().join("store/bases")).values().map(|it| document(it)).collect()
    };
    let source = bases(&cluster)[0]["groups"][0]["node"].as_u64().unwrap();
    cut_off(&mut cluster, source);
    pay(&cluster, &accounts, "after", 2);
    back_up(&cluster, "store", "");
    copy_dir(&cluster, "store", "behind");
    back_up(&cluster, "store", "--base-every 1ms");

    let applied = cluster.status(source).unwrap().applied_index;
    let mut checkpoints = std::collections::BTreeSet::new();
    let mut rounds = 0..;
    until("the leader purges what the node lacks", || {
        cluster.load(500, &format!("load-{}", rounds.next()?));
        checkpoints.insert(cluster.status(cluster.leader())?.checkpoint_index);
        (checkpoints.range(applied + 1..).count() >= 2).then_some(())
    });
    assert_eq!(cluster.status(source).unwrap().applied_index, applied);
    let (code, _, err) =
        cluster.run("cluster backup behind --base-every 1ms --timeout 30s --topology cluster.toml");
    assert!(code == 0 && err.matches("taking a new base").count() <= 1, "{err}");
    let bases = bases(&cluster);
    assert_eq!(bases[0]["chain"], bases[1]["chain"]);
    assert_ne!(bases[1]["groups"][0]["node"], source);
}

/// Cuts the peers' links to a node. Commands still reach it.
fn cut_off(cluster: &mut Cluster, node: u64) {
    let proxy = Proxy::to(cluster.address(node));
    let through =
        cluster.edit_topology("through.toml", &[(&cluster.address(node), &proxy.address)]);
    let others: Vec<_> = cluster.ids().into_iter().filter(|other| *other != node).collect();
    for other in &others {
        cluster.kill_node(*other);
        cluster.start_node_with(*other, &through);
    }
    for shard in [0, 1] {
        let words =
            format!("cluster transfer-leader {shard} {} --topology cluster.toml --yes", others[0]);
        until("another node leads", || (cluster.run(&words).0 == 0).then_some(()));
    }
    cluster.settled();
    drop(proxy);
}

#[test]
#[ignore = "slow; run by `make full`"]
fn a_follower_takes_up_a_new_certificate() {
    let mut cluster = Cluster::builder().tls("optional").start();
    let _follower = follow(&cluster, "store");
    caught_up(&cluster);
    cluster.kill_node(1);
    fs::remove_dir_all(cluster.home.path().join("certs")).unwrap();
    cluster.make_certs("certs");
    cluster.start_node(1);
    until("the follower reports again", || super::lag_s(&cluster));
}
