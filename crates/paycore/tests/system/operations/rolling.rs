//! A node that died is replaced, and all are restarted, while the bench runs.

use std::process::Stdio;
use std::time::SystemTime;

use serde_json::Value;

use super::load::Load;
use super::{
    SHARDS, agree, alone, judge, operate, operate_supervised, placement, refused, status, with_hook,
};
use crate::support::{Cluster, until};

/// Requests a second: enough that every shard works all the time.
const RATE: u64 = 500;

/// A hook that stops a node with SIGTERM, as a supervisor does.
pub(crate) const KILL: &str = "kill -TERM $(cat n{node}.pid)";

#[test]
#[ignore = "slow; run by `make full`"]
fn a_dead_node_is_replaced_and_all_are_restarted_while_the_bench_runs_and_nothing_is_lost() {
    let _turn = alone();
    let mut cluster = Cluster::builder().nodes(3).shards(SHARDS).start();
    cluster.introduced();
    let mut load = Load::in_laps(&cluster, 90, Some(RATE));
    load.goes_on();

    let address = cluster.join_node(4);
    refused(&cluster, &format!("replace-node 2 4 {address}"), "NODE_ALIVE");
    cluster.kill_node(2);
    operate(&cluster, &format!("replace-node 2 4 {address}"));
    operate(&cluster, &format!("replace-node 2 4 {address}"));
    assert!(placement(&cluster).values().all(|on| *on == [1, 3, 4]));
    load.goes_on();
    it_never_comes_back(&mut cluster, 2);
    load.goes_on();

    // Kill the restart command after the first node, and resume it with the same `--since`.
    let restart = format!("restart --since {}", now());
    let first = interrupted(&mut cluster, &restart);
    assert_eq!(first.len(), 1, "one at a time: {first:?}");
    load.goes_on();
    let mut restarted = operate_supervised(&mut cluster, &restart);
    restarted.extend(first);
    restarted.sort_unstable();
    assert_eq!(restarted, [1, 3, 4], "each of them once");
    assert_eq!(
        operate_supervised(&mut cluster, &restart),
        [0; 0],
        "a second run has nothing to do"
    );
    assert!(nodes(&cluster).iter().all(|node| node["up"] == false || node["drained"] == false));
    load.goes_on();
    judge(load, &cluster);

    not_without_somebody_to_start_it(&mut cluster);
    not_without_a_majority(&mut cluster);
}

/// A retired node that is started again drops its replicas, and cannot be added again.
fn it_never_comes_back(cluster: &mut Cluster, node: u64) {
    let retired = |cluster: &Cluster| {
        let known = cluster.json("directory show");
        let nodes = known["nodes"].as_array().unwrap().clone();
        nodes.into_iter().find(|known| known["node"] == node).unwrap()["retired"] == true
    };
    until("the directory lists it as retired", || retired(cluster).then_some(()));
    cluster.start_node(node);
    until("it drops its replicas", || {
        let keeps = (0..=SHARDS).filter(|shard| cluster.status_of(node, (*shard).into()).is_some());
        let log = cluster.log_of(&format!("n{node}"));
        (keeps.count() == 0 && log.contains("leaves a group")).then_some(())
    });
    assert!(retired(cluster), "it stays retired");
    refused(cluster, &format!("add-node {node} {}", cluster.address(node)), "NODE_RETIRED");
    assert!(cluster.stop_node(node).success());
}

/// Starts a command, and kills it after the first node's restart. Returns the restarted nodes.
fn interrupted(cluster: &mut Cluster, words: &str) -> Vec<u64> {
    let topology = cluster.topology().display().to_string();
    let words = format!("cluster {words} --topology {topology} --yes");
    let log = cluster.home.path().join("interrupted.log");
    let said = std::fs::File::create(&log).unwrap();
    let mut command = cluster.command(&words).stdout(Stdio::null()).stderr(said).spawn().unwrap();
    let restarted = cluster.supervise(|| {
        assert_eq!(command.try_wait().unwrap(), None, "it was to be killed");
        !std::fs::read_to_string(&log).unwrap().contains("done: restart node")
    });
    command.kill().unwrap();
    command.wait().unwrap();
    restarted
}

/// Without a supervisor, a node stays down and the command reports it. An operator's earlier drain
/// survives the restart.
fn not_without_somebody_to_start_it(cluster: &mut Cluster) {
    operate(cluster, "drain 3");
    refused(cluster, "restart 3 --wait 3s", "NODE_NOT_BACK");
    assert_eq!(cluster.end_of(3).code(), Some(75), "it asks to be started again");
    let since = now();
    cluster.start_node(3);
    let finish = format!("restart 3 --since {since}");
    assert_eq!(operate_supervised(cluster, &finish), [0; 0], "only its drain is to be ended");
    let nodes = nodes(cluster);
    let third = nodes.iter().find(|node| node["node"] == 3).unwrap();
    assert_eq!((&third["drained"], &third["restarting"]), (&true.into(), &false.into()));
    operate(cluster, "undrain 3");
    // A hook works too, and a node that is not due is skipped.
    let restarted = with_hook(cluster, &format!("restart 3 4 --since {since}"), KILL);
    assert_eq!(restarted, [4]);
    agree(cluster);
}

/// With two of three nodes dead, there is no quorum for a replacement.
fn not_without_a_majority(cluster: &mut Cluster) {
    let address = cluster.join_node(5);
    cluster.kill_node(3);
    cluster.kill_node(4);
    refused(cluster, &format!("replace-node 3 5 {address}"), "QUORUM_AT_RISK");
    cluster.start_node(3);
    cluster.start_node(4);
    agree(cluster);
}

fn nodes(cluster: &Cluster) -> Vec<Value> {
    status(cluster)["nodes"].as_array().unwrap().clone()
}

fn now() -> String {
    jiff::Timestamp::try_from(SystemTime::now()).unwrap().to_string()
}
