//! Tests of automatic leader balancing, and of a large cluster with fewer lanes.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use consensus::{Change, ChangeError, Ground, Node, NodeConfig, Offload, Roads, SystemClocks};
use storage::log::{LogWriter, RealDisk, Wal, WriterOptions};
use storage::store::{MemoryStore, RealFiles};

use crate::support::{Cluster, NOON, batch, eventually, key, open, soon};

/// Too slow for an election, and too fast to count as a stall.
const SLOW_SYNC: Duration = Duration::from_millis(1_300);

fn leads(cluster: &Cluster, node: u64) -> Vec<u16> {
    let is_led = |shard: &u16| cluster.replica(node, *shard).group().leadership().borrow().leads;
    (0..cluster.shards).filter(is_led).collect()
}

/// Retries while a newly started node is unreachable or has no clock samples.
async fn change(cluster: &Cluster, shard: u16, change: Change) {
    soon("the change is made", async {
        let mut look = tokio::time::interval(Duration::from_millis(50));
        while let Err(error) = cluster.change(shard, change.clone()).await {
            assert!(matches!(error, ChangeError::MustNotLead(_) | ChangeError::Unreachable(_)));
            look.tick().await;
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leaders_spread_after_a_failure_unless_they_are_pinned() {
    let mut cluster = Cluster::planned(3, 3).await;
    cluster.timing = consensus::Timing::default();
    cluster.spread_leaders_after = Some(Duration::from_millis(500));
    cluster.start_all().await;
    for shard in 0..=3 {
        cluster.leader(shard).await;
        // A majority elects the leader, so the third node may not have its replica yet.
        let is_everywhere = || cluster.nodes.values().all(|it| it.node.replica(shard).is_some());
        eventually("all nodes have the group", is_everywhere).await;
    }
    cluster.clocks_settled().await;
    cluster.stop(3).await;
    change(&cluster, 0, Change::Lead { node: 1 }).await;
    change(&cluster, 1, Change::LeadUnpinned { node: 2 }).await;
    change(&cluster, 1, Change::Lead { node: 1 }).await;
    change(&cluster, 2, Change::LeadUnpinned { node: 1 }).await;
    // Groups are offered in order, so the last one moves only because the others are pinned.
    eventually("one lead moves", || leads(&cluster, 2).len() == 1).await;
    assert_eq!(leads(&cluster, 1), [0, 1]);

    cluster.start(3).await.unwrap();
    let meta = cluster.replica_soon(3, 3).await.group().leadership();
    eventually("the idle node gets the meta group", || meta.borrow().leads).await;
    assert_eq!(leads(&cluster, 1), [0, 1]);
    assert!(cluster.replica(1, 1).group().status().is_pinned);

    change(&cluster, 1, Change::LeadUnpinned { node: 1 }).await;
    eventually("the unpinned lead moves", || leads(&cluster, 3) == [1]).await;
    assert_eq!((leads(&cluster, 1), leads(&cluster, 2)), (vec![0], vec![2]));
    cluster.stop_all().await;
}

/// A real disk, whose next `slow_syncs` syncs are slow.
fn slow_ground(config: &NodeConfig, slow_syncs: Arc<AtomicU32>) -> Ground {
    let disk = RealDisk::new(config.data_dir.join("log")).unwrap();
    let (wal, recovered) = Wal::open(disk, config.log, [1; 16]).unwrap();
    let delay = move |_| {
        if slow_syncs.load(Ordering::Relaxed) > 0 {
            std::thread::sleep(SLOW_SYNC);
            slow_syncs.fetch_sub(1, Ordering::Relaxed);
        }
    };
    let options = WriterOptions { on_commit: Some(Box::new(delay)), ..WriterOptions::default() };
    Ground {
        log: LogWriter::start(wal, options),
        is_new_log: recovered.is_new,
        disk_id: recovered.disk_id,
        parts: Ground::parts(Arc::new(RealFiles), Arc::new(MemoryStore::default())),
        clocks: Arc::new(SystemClocks::default()),
        roads: Roads::grpc(None),
        offload: Offload::Threads,
        has_room: tokio::sync::watch::Sender::new(true),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_returns_to_a_slow_disk_only_once_it_is_fast_again() {
    let mut cluster = Cluster::planned(3, 1).await;
    cluster.timing = consensus::Timing::default();
    cluster.spread_leaders_after = Some(Duration::from_secs(1));
    let slow_syncs = Arc::new(AtomicU32::new(0));
    for id in 1..=3 {
        let mut config = cluster.config(id);
        config.zones = (1..=3).map(|node| (node, format!("zone-{node}"))).collect();
        config.leader_zones = vec!["zone-1".to_owned()];
        let slow_syncs = if id == 1 { Arc::clone(&slow_syncs) } else { Arc::default() };
        let ground = slow_ground(&config, slow_syncs);
        let running = cluster.serve(id, Node::open_on(config, ground).await.unwrap()).await;
        cluster.nodes.insert(id, running);
    }
    let starting = cluster.nodes.values().map(|running| async {
        running.node.start().await.unwrap();
        running.node.initialize().await.unwrap();
    });
    soon("the cluster starts", futures::future::join_all(starting)).await;
    cluster.clocks_settled().await;
    change(&cluster, 0, Change::Lead { node: 2 }).await;
    let term = || cluster.replica(2, 0).group().status().term;
    let before = term();

    slow_syncs.store(4, Ordering::Relaxed);
    let mut payments = tokio::time::interval(Duration::from_millis(100));
    for number in 1.. {
        payments.tick().await;
        match slow_syncs.load(Ordering::Relaxed) {
            0 => break,
            3 => change(&cluster, 0, Change::LeadUnpinned { node: 2 }).await,
            _ => {}
        }
        assert_eq!(term(), before, "an election was held");
        cluster.propose(0, &batch(NOON, vec![open(key(number, NOON), 1, 100)])).await;
    }
    eventually("the leader returns", || leads(&cluster, 1) == [0]).await;
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_group_of_a_large_cluster_moves_to_a_node_that_was_far() {
    let mut cluster = Cluster::new(10, 1).await;
    assert_eq!(cluster.replica(cluster.leader(0).await, 0).group().status().voters, [4, 5, 6]);
    let clock = cluster.nodes[&4].node.clock();
    eventually("all clocks count", || (1..=10).all(|node| node == 4 || clock.has_heard(node)))
        .await;
    cluster.propose(0, &batch(NOON, vec![open(key(1, NOON), 1, 100)])).await;

    cluster.clocks_settled().await;
    cluster.add_voter(0, 10).await;
    change(&cluster, 0, Change::Lead { node: 10 }).await;
    let index = cluster.propose(0, &batch(NOON, vec![open(key(2, NOON), 2, 100)])).await.index;
    soon("a follower applies", cluster.replica(4, 0).group().applied(index)).await.unwrap();
    cluster.remove(0, 4).await;
    eventually("the replica goes", || cluster.nodes[&4].node.replica(0).is_none()).await;
    cluster.stop_all().await;
}
