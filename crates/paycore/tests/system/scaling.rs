//! `paycore cluster scale` on real processes, while payments run.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a test that cannot go on has failed"
)]

use client::{Currency, Money, Request};
use serde_json::Value;
use tonic::transport::Endpoint;
use wire::proto::cluster::cluster_client::ClusterClient;
use wire::proto::cluster::regroup_request::Change;
use wire::proto::cluster::{GroupMerge, GroupSplit, RegroupRequest};

use crate::cluster_failpoints::load::Load;
use crate::failpoints::bank::Bank;
use crate::support::{Cluster, until};

const SHARDS: u16 = 4;

#[test]
#[ignore = "slow; run by `make full`"]
fn a_cluster_grows_and_shrinks_under_load() {
    let mut cluster = Cluster::builder().nodes(3).shards(SHARDS).groups(1).start();
    cluster.introduced();
    let mut bank = Bank::open(&cluster.endpoint, SHARDS);
    let one = Money::minor(1, Currency::CNY).unwrap();
    let payee = bank.opened(3, 0);
    let early = Request::transfer(bank.opened(0, 10), payee, one);
    bank.done(&early);
    let first_group = cluster.status(1).unwrap().group_id.unwrap();
    refusals_change_nothing(&mut cluster, first_group);
    let load = Load::begin(&mut bank, &cluster.endpoint, SHARDS);

    // The command dies as soon as the split has begun. Only the topology names node 4.
    cluster.join_node(4);
    until("node 4 is up", || (status(&cluster)["nodes"][3]["up"] == true).then_some(()));
    std::fs::write(cluster.failpoints().join("command.done"), "").unwrap();
    let mut command = cluster.command("cluster scale --groups 2 --yes --topology cluster.toml");
    command.env("PAYCORE_FAIL_DIR", cluster.failpoints()).env("PAYCORE_FAIL_AS", "operator");
    assert_eq!(command.output().unwrap().status.code(), None);
    load.goes_on();
    until("a repeated split finds itself done", || {
        (regroup(&cluster, first_group, split(&[2])) == Ok(false)).then_some(())
    });
    operate(&cluster, "scale --groups 2");
    assert_eq!(cluster.groups(), ["0-1", "2-3"]);
    let now = status(&cluster);
    assert_eq!(now["nodes"][3]["replicas"], 2, "{now}");
    assert_eq!(now["shards"][3]["group"], 2, "{now}");

    // Naming a shard acts on its group.
    let voters = now["groups"][1]["voters"].as_array().unwrap();
    let free = (1..=4_u64).find(|node| !voters.contains(&Value::from(*node))).unwrap();
    let onto_another = format!("move-replica 3 {} {}", voters[0], voters[1]);
    let (code, _, err) =
        cluster.run(&format!("cluster {onto_another} --yes --topology cluster.toml"));
    assert!(code == 3 && err.contains("already has a replica"), "{code}: {err}");
    operate(&cluster, &format!("move-replica 3 {} {free}", voters[0]));
    until("shard 2 has moved too", || cluster.status_of(free, 2));
    cluster.json("cluster backup backup --topology cluster.toml");
    load.goes_on();

    operate(&cluster, "scale --groups 1");
    operate(&cluster, "remove-node 4");
    // Node 4 still runs, but is retired.
    operate(&cluster, "scale --groups 1");
    assert_eq!(cluster.groups(), ["0-3"]);
    until("node 4 keeps nothing", || {
        (0..=SHARDS).all(|shard| cluster.status_of(4, shard.into()).is_none()).then_some(())
    });
    load.goes_on();

    let quiet = load.rest();
    load.check(&bank);
    drop(quiet);
    load.end();
    bank.done(&early);
    assert_eq!(bank.account(payee).unwrap().posted, 1, "the old key is replayed");
    assert_eq!(bank.audit().discrepancies, [""; 0]);
    let log =
        cluster.json("audit log --action membership --actor anonymous --limit 100").to_string();
    assert!(log.contains("split shards 0-3 into 2") && log.contains("merge shards 0-3"), "{log}");
    cluster.stop_node(1);
    assert!(cluster.run("log inspect n1").1.contains("group 0-3 epoch 3 index"));
}

fn refusals_change_nothing(cluster: &mut Cluster, group: u32) {
    let refused = |cluster: &Cluster, flags: &str, cause: &str| {
        let (code, _, err) = cluster.run(&format!("cluster scale {flags} --topology cluster.toml"));
        assert!(code != 0 && err.contains(cause), "{flags}: {code}: {err}");
    };
    refused(cluster, "--groups 0 --yes", "use 1 to 4");
    refused(cluster, "--groups 5 --yes", "use 1 to 4");
    refused(cluster, "--groups 2", "pass --yes");
    let plan = operate(cluster, "scale --groups 3 --dry-run");
    assert_eq!(plan["steps"][0], "split shards 0-3 into 0-1, 2, 3");
    for (group, change, cause) in [
        (SHARDS.into(), split(&[2]), "group_id"),
        (group, split(&[]), "split.before"),
        (group, split(&[70_000]), "split.before"),
        (group, split(&[2, 1]), "do not fit"),
        (group, Change::Merge(GroupMerge { first: 3, last: 0 }), "do not fit"),
    ] {
        until(cause, || {
            regroup(cluster, group, change.clone()).unwrap_err().contains(cause).then_some(())
        });
    }
    cluster.kill_node(3);
    refused(cluster, "--groups 2 --yes", "node 3 has a replica of group 0, and is down");
    cluster.start_node(3);
    until("node 3 is back", || cluster.status(3));
    assert_eq!(cluster.groups(), ["0-3"]);
}

fn split(before: &[u32]) -> Change {
    Change::Split(GroupSplit { before: before.to_vec() })
}

/// Calls the leader of shard 0, and returns `is_new` or the error's message.
fn regroup(cluster: &Cluster, group_id: u32, change: Change) -> Result<bool, String> {
    let leader =
        Endpoint::from_shared(format!("http://{}", cluster.address(cluster.leader()))).unwrap();
    let answer = cluster.runtime.block_on(async {
        let mut node = ClusterClient::new(leader.connect().await.unwrap());
        node.regroup(RegroupRequest { group_id, change: Some(change) }).await
    });
    answer.map(|reply| reply.into_inner().is_new).map_err(|status| status.message().to_owned())
}

fn operate(cluster: &Cluster, words: &str) -> Value {
    cluster.json(&format!("cluster {words} --topology cluster.toml --yes --timeout 2m"))
}

fn status(cluster: &Cluster) -> Value {
    cluster.json("cluster status --topology cluster.toml")
}
