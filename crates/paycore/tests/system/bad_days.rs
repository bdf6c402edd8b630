//! An operator on a bad day: commands that overlap, and disks that fill up.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a test that cannot go on has failed"
)]

use std::process::Stdio;

use ledger::LEVEL_MAX;
use tonic::transport::Endpoint;
use wire::proto::cluster::cluster_client::ClusterClient;
use wire::proto::cluster::{AddLearnerRequest, ChangeVotersRequest};

use crate::support::payments::account_on_each;
use crate::support::{Cluster, until};

fn operate(cluster: &Cluster, words: &str) -> (i32, String) {
    let (code, _, err) = cluster.run(&format!("cluster {words} --yes --topology cluster.toml"));
    (code, err)
}

fn done(cluster: &Cluster, words: &str) {
    let (code, err) = operate(cluster, words);
    assert_eq!(code, 0, "{words}: {err}");
}

fn status(cluster: &Cluster) -> String {
    cluster.run("cluster status --topology cluster.toml").1
}

/// Changes the voters of shard 0 as a released CLI does: without a lock, and whatever they are now.
/// Asserts that its leader refuses.
fn assert_refused(cluster: &Cluster, add: u64, remove: u64, why: &str) {
    until(why, || {
        let leader = format!("http://{}", cluster.address(cluster.leader()));
        let answer = cluster.runtime.block_on(async {
            let channel = Endpoint::from_shared(leader).unwrap().connect().await.unwrap();
            let mut node = ClusterClient::new(channel);
            if add != 0 {
                let address = cluster.address(add);
                node.add_learner(AddLearnerRequest { shard: 0, node_id: add, address }).await?;
            }
            node.change_voters(ChangeVotersRequest { shard: 0, add, remove }).await
        });
        let message = answer.expect_err(why).message().to_owned();
        if message == format!("node {remove} leads the shard") {
            operate(cluster, "transfer-leader 0 1");
        }
        message.contains(why).then_some(())
    });
}

#[test]
fn a_leader_keeps_the_replica_count_and_the_zones_whatever_it_is_asked() {
    let put_in_zone = |cluster: &Cluster, node: u64, zone: char| {
        let id = format!("id = {node}\n");
        cluster.edit_topology("cluster.toml", &[(&id, &format!("{id}zone = '{zone}'\n"))]);
    };
    let mut cluster = Cluster::builder().nodes(3).start_after(|cluster| {
        (1..).zip("abc".chars()).for_each(|(node, zone)| put_in_zone(cluster, node, zone));
    });
    cluster.introduced();
    cluster.name_node(4);
    put_in_zone(&cluster, 4, 'a');
    cluster.start_node(4);

    assert_refused(&cluster, 0, 3, "shard 0 would have fewer than 3 replicas");
    assert_refused(&cluster, 4, 3, "the zone of node 1 would hold 2 of the 3 voters of shard 0");
    done(&cluster, "move-replica 0 1 4");
}

#[test]
fn a_second_command_is_told_who_is_running_and_a_dead_one_blocks_nobody() {
    let cluster = Cluster::builder().nodes(3).shards(2).groups(1).start();
    cluster.introduced();
    let hook = "touch hooked; while kill -0 $PPID; do sleep 0.1; done";
    let mut first = cluster.command("cluster restart 3 --yes --topology cluster.toml");
    first.args(["--reason", "ticket 7", "--hook", hook]).env("USER", "ana").env_remove("SUDO_USER");
    let mut first = first.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    until("the hook runs", || cluster.home.path().join("hooked").exists().then_some(()));

    let (code, err) = operate(&cluster, "scale --groups 2");
    assert_eq!(code, 75, "{err}");
    let shown = status(&cluster);
    assert_refused(&cluster, 0, 3, "another command is running: `restart` by ana");
    first.kill().unwrap();
    first.wait().unwrap();
    for part in ["`restart` by ana", &format!("(process {})", first.id()), "ticket 7"] {
        assert!(err.contains(part) && shown.contains(part), "{part}: {err}{shown}");
    }
    assert_eq!(cluster.groups(), ["0-1"]);

    done(&cluster, "scale --groups 2 --timeout 90s");
    assert_eq!(cluster.groups(), ["0", "1"]);
}

#[test]
fn a_replica_that_moves_away_takes_its_files_along_and_can_come_back() {
    let mut cluster = Cluster::builder().shards(2).groups(1).start();
    let accounts = account_on_each(&cluster, 2);
    let pay = |key: u64| {
        format!(
            "transfer {} {} 1.00 --currency CNY --idempotency-key {key}",
            accounts[0], accounts[1]
        )
    };
    cluster.json(&pay(1));
    cluster.join_node(2);
    until("node 2 is up", || (status(&cluster).matches(" up ").count() == 2).then_some(()));

    for (from, to, key) in [(1, 2, 2), (2, 1, 3)] {
        done(&cluster, &format!("move-replica 0 {from} {to} --timeout 90s"));
        until("the files are deleted", || {
            let is_gone = |folder: &&str| !cluster.data(from).join(folder).exists();
            ["shard-00", "shard-01"].iter().all(is_gone).then_some(())
        });
        cluster.kill_node(from);
        cluster.start_node(from);
        until("payments go on", || (cluster.run(&pay(key)).0 == 0).then_some(()));
        assert_eq!(cluster.json(&pay(1))["replayed"], true);
        until("both are up", || (status(&cluster).matches(" up ").count() == 2).then_some(()));
    }
    cluster.json("audit");
}

#[test]
fn every_command_names_the_full_disks() {
    let reserve = format!("[store]\nfree_bytes_min = {}\n", 1_u64 << 50);
    let cluster = Cluster::builder().nodes(3).shards(2).groups(1).config(&reserve).start();
    let shown = until("every group has a leader", || {
        Some(status(&cluster))
            .filter(|shown| shown.matches(" leader ").count() == 2 && !shown.contains("no leader"))
    });
    assert!(shown.contains("warning: node 1: its disk is nearly full"), "{shown}");
    assert!(shown.contains("warning: group 0 refuses writes"), "{shown}");

    let leader = cluster.leader();
    let follower = if leader == 1 { 2 } else { 1 };
    for words in [
        format!("transfer-leader 0 {follower}"),
        format!("drain {leader}"),
        format!("restart {leader}"),
        "scale --groups 2".to_owned(),
    ] {
        let (code, err) = operate(&cluster, &format!("{words} --timeout 3s"));
        assert!(code != 0 && err.contains("its disk is nearly full"), "{words}: {code}: {err}");
        assert!(!err.contains("idempotency key"), "{words}: {err}");
    }
}

#[test]
fn the_level_is_logged_and_an_unknown_one_gets_advice_for_an_operator() {
    let cluster = Cluster::builder().start();
    cluster.introduced();
    let (code, err) = operate(&cluster, "raise-level 99");
    assert!(code == 3 && err.contains("LEVEL_NOT_READY"), "{code}: {err}");
    assert!(err.contains(&format!("name a level up to {LEVEL_MAX}")), "{err}");
    until("the level is logged", || {
        cluster.log_of("n1").find(&format!("feature level {LEVEL_MAX} is in force"))
    });
}
