//! Tests of automatic leader balancing, and of a large cluster with fewer lanes.

use std::time::Duration;

use consensus::{Change, ChangeError};

use crate::support::{Cluster, NOON, batch, eventually, key, open, soon};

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
