//! A cluster that the last release filled is upgraded node by node under load, raised, merged into one group and split again.

mod erasure;
mod files;
mod imports;
mod load;
mod old_gateway;

use std::time::Instant;

use self::load::Load;
use crate::stored::deployment::{Deployment, create_operator_key};
use crate::stored::products;
use crate::stored::recording::{Recording, assert_replayed};
use crate::stored::release::{Release, released_binary};
use crate::support::{BINARY, Cluster, until};

const NODES: u64 = 3;

#[test]
#[ignore = "needs PAYCORE_RELEASED, a released binary; run by make upgrade"]
fn a_released_cluster_is_upgraded_node_by_node_under_load() {
    let began = Instant::now();
    let release = Release::V0_5;
    let builder = Cluster::builder().program(&released_binary()).nodes(NODES);
    let mut deployment = Deployment::start(builder, release, create_operator_key);
    assert_eq!(deployment.levels(), [(release.level, release.level); 3], "not the last release");
    let mut recording = Recording::default();
    recording.add_round(&mut deployment);
    let load = Load::start(&deployment);
    load.await_progress();

    deployment.cluster.set_program(BINARY.as_ref());
    for node in 1..=NODES {
        assert!(deployment.cluster.stop_node(node).success());
        load.await_progress();
        deployment.cluster.start_node(node);
        assert_replicas_agree(&deployment);
        // The upgraded node leads again, so each release applies what the other has proposed.
        deployment.operate("rebalance --yes");
        assert_unchanged(&deployment, &recording);
        recording.add_round(&mut deployment);
        assert_replicas_agree(&deployment);
        eprintln!(
            "node {node} upgraded: levels {:?}, {} transfers",
            deployment.levels(),
            load.count()
        );
    }
    assert!(deployment.cluster.stop_gateway().success());
    deployment.cluster.start_gateway();
    load.await_progress();
    assert_unchanged(&deployment, &recording);

    deployment.raise_to_newest_level();
    load.await_progress();
    assert_unchanged(&deployment, &recording);
    for groups in [1, 2] {
        deployment.scale(groups);
        load.await_progress();
        assert_unchanged(&deployment, &recording);
    }

    let outcome = load.stop();
    assert_replayed(&deployment.api, &outcome.transfers);
    outcome.assert_balances(&deployment.api);
    products::resolve_bank_orders(&deployment, &recording);
    products::finish(&deployment, &recording);
    recording.assert_history_kept(&deployment.api);
    deployment.audit();
    assert_raises_audited(&deployment);
    assert_replicas_agree(&deployment);
    eprintln!(
        "levels {:?}; {} product requests and {} transfers replayed, {} reads compared; \
         slowest transfer {:?}; {:?} in all",
        deployment.levels(),
        recording.writes().count(),
        outcome.transfers.len(),
        recording.reads.len(),
        outcome.slowest,
        began.elapsed(),
    );
}

fn assert_raises_audited(deployment: &Deployment) {
    let log = deployment.cli("audit log --action level");
    let has = |field: &str, value: &str| {
        log["data"].as_array().unwrap().iter().any(|it| it[field] == value)
    };
    let raised = format!("raised to {}", ledger::LEVEL_MAX);
    assert!(has("detail", &raised) && has("actor", "anonymous"), "{log}");
}

/// Every old key gets its first answer, and no read has changed.
fn assert_unchanged(deployment: &Deployment, recording: &Recording) {
    assert_replayed(&deployment.api, recording.writes());
    recording.assert_same_reads(&deployment.api);
}

/// Waits until all replicas of each group are seen at one index, and compares their digests.
fn assert_replicas_agree(deployment: &Deployment) {
    for group in 0..=u32::from(deployment.shards) {
        let replicas = until("the replicas are at the same index", || {
            let replicas = (1..=NODES).map(|node| deployment.cluster.status_of(node, group));
            let replicas: Vec<_> = replicas.collect::<Option<_>>()?;
            let index = replicas[0].applied_index;
            replicas.iter().all(|at| at.applied_index == index).then_some(replicas)
        });
        let same = replicas.iter().all(|at| at.digest == replicas[0].digest);
        assert!(same, "the replicas of group {group} differ: {replicas:?}");
    }
}
