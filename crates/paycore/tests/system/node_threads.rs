//! Nodes with several threads spread their groups, and keep every payment through a restart with another number of threads.

#![allow(
    clippy::unwrap_used,
    clippy::float_arithmetic,
    reason = "a test that cannot go on has failed"
)]

use std::collections::BTreeMap;

use crate::support::{Cluster, until};

/// A node's processor seconds by thread, once it is ready.
fn cpu_seconds(cluster: &Cluster, node: &str) -> BTreeMap<String, f64> {
    let page = |path| until(path, || cluster.ask(node, path).filter(|it| it.0 == 200)).1;
    page("/readyz");
    let row = |line: &str| {
        let rest = line.strip_prefix("paycore_thread_cpu_seconds_total{thread=\"")?;
        let (thread, seconds) = rest.split_once("\"} ")?;
        Some((thread.to_owned(), seconds.parse::<f64>().unwrap()))
    };
    page("/metrics").lines().filter_map(row).collect()
}

fn set_threads(cluster: &Cluster, threads: usize) {
    let folder = cluster.home.path().join(".config/paycore");
    std::fs::create_dir_all(&folder).unwrap();
    std::fs::write(folder.join("config.toml"), format!("[node]\nthreads = {threads}\n")).unwrap();
}

fn pay(cluster: &Cluster) {
    let (code, _, err) = cluster.run(&format!(
        "bench transfer-uniform --cluster https://{} --count 2000 --accounts 64 --batch 500 \
         --connections 2 --out run",
        cluster.endpoint
    ));
    assert_eq!(code, 0, "{err}");
}

#[test]
#[ignore = "slow; run by `make full`"]
fn eight_groups_share_four_threads() {
    let builder = Cluster::builder().nodes(3).shards(8).tls("optional");
    // Fifteen threads may share two cores here, so a heartbeat can be slow.
    let timing = "[consensus]\nheartbeat_ms = 600\nelection_min_ms = 4800\nelection_max_ms = 6000";
    let mut cluster = builder.config(timing).start_after(|cluster| set_threads(cluster, 4));
    let before = ["n1", "n2", "n3"].map(|node| (node, cpu_seconds(&cluster, node)));
    pay(&cluster);
    for (node, before) in before {
        let mut spent = cpu_seconds(&cluster, node);
        spent.iter_mut().for_each(|(thread, now)| *now -= before.get(thread).unwrap_or(&0.0));
        let total: f64 = spent.values().sum();
        eprintln!("{node}: {spent:.2?}");
        // The bounds allow for any placement of the leaders.
        assert!(spent.values().all(|own| *own <= 0.45 * total), "{node}: {spent:?}");
        spent.retain(|thread, own| thread.starts_with("worker-") && *own >= 0.08 * total);
        assert_eq!(spent.len(), 4, "{node}: {spent:?} of {total}");
    }

    assert!(cluster.stop_node(1).success());
    set_threads(&cluster, 1);
    cluster.start_node(1);
    assert!(!cpu_seconds(&cluster, "n1").contains_key("worker-0"));
    cluster.kill_node(2);
    // An audit writes to every group, and through every channel.
    until("the books add up", || (cluster.run("audit").0 == 0).then_some(()));
    for shard in 0..8 {
        cluster.settled_of(shard);
    }

    let (_, err) = cluster.refused("node --topology cluster.toml --id 2 --data n2 --threads 0");
    assert!(err.contains("0 is out of range; use 1 to 64 threads"), "{err}");
}
