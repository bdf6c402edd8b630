//! A cluster of real processes that grows and shrinks while the bench runs, and loses nothing.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    clippy::print_stderr,
    reason = "a test that cannot go on has failed"
)]

mod load;
mod rolling;
mod steps;
mod upgrade;

use std::collections::BTreeMap;
use std::process::Stdio;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use serde_json::Value;

use crate::support::{Cluster, until};
use load::Load;

const SHARDS: u16 = 4;

/// The bench's duration in a full run: longer than all the operations together.
const LOAD_SECONDS: u64 = 120;

/// Serializes the tests that measure a cluster.
fn alone() -> MutexGuard<'static, ()> {
    static TURN: Mutex<()> = Mutex::new(());
    TURN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// `paycore cluster …` with the newest topology.
fn operate(cluster: &Cluster, words: &str) {
    let topology = cluster.topology().display();
    let (code, out, err) = cluster.run(&format!("cluster {words} --topology {topology} --yes"));
    eprintln!("cluster {words}:\n{err}{out}");
    assert_eq!(code, 0, "{words}: {err}");
}

fn status(cluster: &Cluster) -> Value {
    cluster.json(&format!("cluster status --topology {}", cluster.topology().display()))
}

/// Like [`operate`], while restarting the nodes that exit. Returns the restarted nodes.
fn operate_supervised(cluster: &mut Cluster, words: &str) -> Vec<u64> {
    let topology = cluster.topology().display().to_string();
    let words = format!("cluster {words} --topology {topology} --yes");
    let (code, out, err, restarted) = cluster.run_supervised(&words);
    eprintln!("{words}:\n{err}{out}");
    assert_eq!(code, 0, "{words}: {err}");
    restarted
}

/// Like [`operate_supervised`], with `--hook`.
fn with_hook(cluster: &mut Cluster, words: &str, hook: &str) -> Vec<u64> {
    let topology = cluster.topology().display().to_string();
    let mut command = cluster.command(&format!("cluster {words} --topology {topology} --yes"));
    let mut child = command.args(["--hook", hook]).stdout(Stdio::null()).spawn().unwrap();
    let restarted = cluster.supervise(|| child.try_wait().unwrap().is_none());
    assert!(child.wait().unwrap().success(), "{words}");
    restarted
}

/// Runs a cluster command that must fail with `code`.
fn refused(cluster: &Cluster, words: &str, code: &str) {
    let topology = cluster.topology().display();
    let (exit, _, err) = cluster.run(&format!("cluster {words} --topology {topology} --yes"));
    assert!(exit != 0 && err.contains(code), "{words}: {exit}: {err}");
}

/// Checks that nothing was lost and that no pause was too long. Prints the longest pause.
fn judge(load: Load, cluster: &Cluster) {
    let summary = load.end(cluster);
    let longest = summary["pause_max_us"].as_u64().unwrap() / 1_000;
    eprintln!("{} payments, the longest pause {longest} ms", summary["posted"]);
    let verdict = &summary["verdict"];
    assert_eq!(verdict["ok"], true, "{verdict}");
    // Both trial balances must have been checked: the bench's own and the live audit's.
    for claim in ["trial balance of every shard", "the live audit finds the books"] {
        let checks = verdict["checks"].as_array().unwrap();
        let check = checks.iter().find(|check| check["claim"].as_str().unwrap().contains(claim));
        assert_eq!(check.unwrap()["facts"], SHARDS, "{verdict}");
    }
    agree(cluster);
}

/// The nodes that have a replica of each shard.
fn placement(cluster: &Cluster) -> BTreeMap<u64, Vec<u64>> {
    let status = status(cluster);
    let shards = status["shards"].as_array().unwrap().iter().map(|shard| {
        let replicas = shard["replicas"].as_array().unwrap().iter();
        assert_eq!(shard["changing"], false, "{shard}");
        let nodes = replicas.map(|replica| {
            assert_ne!(replica["role"], "learner", "{shard}");
            replica["node"].as_u64().unwrap()
        });
        (shard["shard"].as_u64().unwrap(), nodes.collect())
    });
    shards.collect()
}

/// Checks each shard's replica count, and that the nodes' loads differ by at most one.
fn is_even(cluster: &Cluster, nodes: &[u64], replicas: usize) {
    let placement = placement(cluster);
    assert!(placement.values().all(|on| on.len() == replicas), "{placement:?}");
    let load = |node: &u64| placement.values().filter(|on| on.contains(node)).count();
    let loads: Vec<usize> = nodes.iter().map(load).collect();
    // The meta group is spread with the shards.
    assert_eq!(loads.iter().sum::<usize>(), replicas * (usize::from(SHARDS) + 1), "{placement:?}");
    assert!(loads.iter().max().unwrap() - loads.iter().min().unwrap() <= 1, "{placement:?}");
}

/// Checks that each shard's replicas reach the same index and digest.
fn agree(cluster: &Cluster) {
    for (shard, nodes) in placement(cluster) {
        until("replicas agree", || {
            let shard = u32::try_from(shard).unwrap();
            let all: Option<Vec<_>> =
                nodes.iter().map(|node| cluster.status_of(*node, shard)).collect();
            let all = all?;
            let first = &all[0];
            if all.iter().any(|at| at.applied_index != first.applied_index) {
                return None;
            }
            assert!(all.iter().all(|at| at.digest == first.digest), "replicas differ: {all:?}");
            Some(())
        });
    }
}

#[test]
#[ignore = "slow; run by `make full`"]
fn from_one_node_to_five_and_back_to_three_while_the_bench_runs_and_nothing_is_lost() {
    let _turn = alone();
    let mut cluster = Cluster::builder().shards(SHARDS).start();
    let began = Instant::now();
    let mut load = Load::in_laps(&cluster, LOAD_SECONDS, None);
    load.goes_on();

    for node in [2, 3] {
        let address = cluster.join_node(node);
        operate(&cluster, &format!("add-node {node} {address}"));
        load.goes_on();
    }
    is_even(&cluster, &[1, 2, 3], 3);
    operate(&cluster, "rebalance");
    let leaders = status(&cluster);
    let leads = |node: usize| leaders["nodes"][node]["leads"].as_u64().unwrap();
    assert!((0..3).all(|node| leads(node) >= 1), "{leaders}");

    load.goes_on();
    // Kill the command midway, and run it again.
    let address = cluster.join_node(4);
    let topology = cluster.topology().display().to_string();
    let words = format!("cluster add-node 4 {address} --topology {topology} --yes");
    let mut killed = cluster.command(&words).stderr(Stdio::null()).spawn().unwrap();
    until("the first learner is added", || {
        let at = status(&cluster);
        let has_four = |shard: &Value| {
            shard["replicas"].as_array().unwrap().iter().any(|replica| replica["node"] == 4)
        };
        at["shards"].as_array().unwrap().iter().any(has_four).then_some(())
    });
    killed.kill().unwrap();
    killed.wait().unwrap();
    operate(&cluster, &format!("add-node 4 {address}"));
    is_even(&cluster, &[1, 2, 3, 4], 3);
    load.goes_on();
    let address = cluster.join_node(5);
    operate(&cluster, &format!("add-node 5 {address}"));
    operate(&cluster, "rebalance --replicas");
    is_even(&cluster, &[1, 2, 3, 4, 5], 3);
    load.goes_on();

    operate(&cluster, "drain 2");
    assert_eq!(status(&cluster)["nodes"][1]["leads"], 0);
    operate(&cluster, "undrain 2");

    // Remove the newest node, and then the first, which is the only one in the gateway's topology.
    for node in [5, 1] {
        operate(&cluster, &format!("remove-node {node}"));
        assert!(cluster.stop_node(node).success(), "{}", cluster.log_of(&format!("n{node}")));
        load.goes_on();
    }
    is_even(&cluster, &[2, 3, 4], 3);
    let refused = format!("cluster remove-node 4 --topology {topology} --yes");
    let (code, _, err) = cluster.run(&refused);
    assert!(code == 3 && err.contains("REPLICATION_AT_RISK"), "{code}: {err}");

    eprintln!("operated for {:?}", began.elapsed());
    load.goes_on();
    judge(load, &cluster);
}

#[test]
fn a_change_is_in_the_audit_log_although_its_node_dies() {
    let mut cluster = Cluster::builder().nodes(3).fast_elections().start();
    cluster.introduced();
    let step = consensus::failpoint::Operation::DrainWritten;
    std::fs::write(cluster.failpoints().join(step.name()), "").unwrap();
    let mut drain =
        cluster.command("cluster drain 3 --topology cluster.toml --yes").spawn().unwrap();
    cluster.end_of(3);
    drain.kill().unwrap();
    drain.wait().unwrap();
    cluster.start_node(3);
    crate::support::until("the drain is recorded", || {
        cluster
            .run("audit log --action membership")
            .1
            .contains("drained (outcome unknown)")
            .then_some(())
    });
}
