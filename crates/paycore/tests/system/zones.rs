//! Six nodes in three zones: one zone fails and returns, and two nodes change zones.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a test that cannot go on has failed"
)]

use std::collections::BTreeSet;

use serde_json::Value;

use crate::support::{Cluster, until};

fn status(cluster: &Cluster) -> Value {
    until("every group has a leader", || {
        let (_, shown, _) = cluster.run("cluster status --topology cluster.toml -o json");
        let status: Value = serde_json::from_str(&shown).ok()?;
        let is_led = status["groups"].as_array()?.iter().all(|group| group["leader"].is_u64());
        is_led.then_some(status)
    })
}

fn operate(cluster: &Cluster, words: &str) {
    cluster.json(&format!("cluster {words} --yes --topology cluster.toml"));
}

fn assert_one_voter_in_each_zone(status: &Value) {
    let nodes = status["nodes"].as_array().unwrap();
    for group in status["groups"].as_array().unwrap() {
        let voters = group["voters"].as_array().unwrap();
        let voting = nodes.iter().filter(|node| voters.contains(&node["node"]));
        let zones: BTreeSet<&str> = voting.map(|node| node["zone"].as_str().unwrap()).collect();
        assert_eq!((voters.len(), zones.len()), (3, 3), "{status}");
    }
}

#[test]
#[ignore = "slow; run by `make full`"]
fn payments_survive_a_zone_and_its_nodes_lead_again() {
    let mut cluster = Cluster::builder().nodes(6).shards(8).groups(6).start_after(|cluster| {
        for (node, zone) in (1..=6).zip("aabbcc".chars()) {
            let id = format!("id = {node}\n");
            cluster.edit_topology("cluster.toml", &[(&id, &format!("{id}zone = '{zone}'\n"))]);
        }
        cluster.edit_topology("cluster.toml", &[("leaders_after_s = 0", "leaders_after_s = 1")]);
    });
    let first = status(&cluster);
    assert_one_voter_in_each_zone(&first);
    let (code, _, err) = cluster.run("cluster move-replica 0 4 1 --yes --topology cluster.toml");
    assert!(code == 3 && err.contains("zone a would hold 2 of the 3 replicas"), "{code}: {err}");
    assert_eq!(status(&cluster)["groups"][0]["voters"], first["groups"][0]["voters"]);

    cluster.kill_node(1);
    cluster.kill_node(2);
    assert_one_voter_in_each_zone(&status(&cluster));
    cluster.load(200, "without-a-zone");
    cluster.start_node(1);
    cluster.start_node(2);
    until("every node leads again", || {
        let status = status(&cluster);
        status["nodes"].as_array()?.iter().all(|node| node["leads"] != 0).then_some(())
    });

    for clears in ["rebalance", "scale --groups 6"] {
        // An election on a busy machine ends a pin.
        until("the leader is pinned", || {
            operate(&cluster, "transfer-leader 0 6");
            (status(&cluster)["groups"][0]["pinned"] == true).then_some(())
        });
        operate(&cluster, clears);
        assert_eq!(status(&cluster)["groups"][0]["pinned"], false, "{clears}");
    }

    let swap = [("2\nzone = 'a'", "2\nzone = 'b'"), ("3\nzone = 'b'", "3\nzone = 'a'")];
    cluster.edit_topology("cluster.toml", &swap);
    for node in [2, 3] {
        cluster.kill_node(node);
        cluster.start_node(node);
    }
    until("all nodes are up", || {
        let status = status(&cluster);
        status["nodes"].as_array()?.iter().all(|node| node["up"] == true).then_some(())
    });
    let (_, shown, _) = cluster.run("cluster status --topology cluster.toml");
    assert!(shown.contains("zone b holds 2 of the 3 replicas of group 0"), "{shown}");
    operate(&cluster, "rebalance --replicas");
    assert_one_voter_in_each_zone(&status(&cluster));
}
