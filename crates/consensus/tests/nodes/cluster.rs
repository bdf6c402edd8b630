//! Tests of nodes on loopback: normal operation, and leader changes.

use crate::support::{Cluster, NOON, account, answers, batch, key, open, soon, transfer, until};
use bytes::Bytes;
use consensus::{ProposeError, Refused};
use futures::future::join_all;
use ledger::{EventFilter, EventId, EventPlace, Time};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_batch_is_applied_on_all_replicas() {
    let cluster = Cluster::new(3, 1).await;
    let opened = cluster
        .propose(0, &batch(NOON, vec![open(key(1, NOON), 1, 1_000), open(key(2, NOON), 2, 1_000)]))
        .await;
    assert!(answers(&opened).iter().all(|answer| answer.outcome.is_ok()), "{:?}", answers(&opened));
    let paid = cluster.propose(0, &batch(NOON + 1, vec![transfer(key(3, NOON), 1, 2, 400)])).await;
    assert!(paid.index > opened.index);
    cluster.applied_everywhere(0, paid.index).await;
    for id in 1..=3 {
        let replica = cluster.replica(id, 0);
        let balance =
            |number| replica.with_ledger(|ledger| ledger.account(&account(number)).unwrap().posted);
        assert_eq!((balance(1), balance(2)), (600, 1_400), "node {id}");
        assert_eq!(replica.group().status().voters, [1, 2, 3]);
    }
    cluster.agree(0);
    let leader = cluster.leader(0).await;
    cluster.replica(leader, 0).group().read_index().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_single_node_is_a_cluster() {
    let mut cluster = Cluster::new(1, 2).await;
    cluster.propose(0, &batch(NOON, vec![open(key(1, NOON), 1, 1_000)])).await;
    cluster.replica(1, 0).group().read_index().await.unwrap();
    cluster.stop(1).await;
    cluster.start_all().await;
    let again = cluster.propose(0, &batch(NOON, vec![open(key(1, NOON), 1, 1_000)])).await;
    assert!(answers(&again)[0].replayed);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn batches_enter_the_log_in_the_order_of_the_calls() {
    let cluster = Cluster::new(3, 1).await;
    let leader = cluster.leader(0).await;
    let replica = cluster.replica(leader, 0);
    let proposals = (0..200).map(|number| {
        let batch = batch(NOON, vec![open(key(number, NOON), u16::try_from(number).unwrap(), 1)]);
        replica.group().propose(Bytes::from(batch.encode().unwrap()))
    });
    let applied = soon("all are applied", join_all(proposals)).await;
    let indexes: Vec<u64> = applied.into_iter().map(|applied| applied.unwrap().index).collect();
    assert!(indexes.is_sorted_by(|one, next| one < next), "{indexes:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_leads_when_the_leader_dies_and_nothing_is_lost() {
    let mut cluster = Cluster::new(3, 1).await;
    let before = cluster
        .propose(0, &batch(NOON, vec![open(key(1, NOON), 1, 1_000), open(key(2, NOON), 2, 0)]))
        .await;
    let old = cluster.leader(0).await;
    cluster.stop(old).await;
    let new = cluster.leader(0).await;
    assert_ne!(old, new);
    // After a read round, the new leader shows what was acknowledged before.
    let replica = cluster.replica(new, 0);
    soon("the round", replica.group().read_index()).await.unwrap();
    assert_eq!(replica.with_ledger(|ledger| ledger.account(&account(1)).unwrap().posted), 1_000);
    let after = cluster.propose(0, &batch(NOON, vec![transfer(key(3, NOON), 1, 2, 10)])).await;
    assert!(after.index > before.index && after.term > before.term);
    // The old leader comes back as a follower, and catches up from the log.
    cluster.start(old).await.unwrap();
    cluster.applied_everywhere(0, after.index).await;
    cluster.agree(0);
    assert!(!cluster.replica(old, 0).group().leadership().borrow().leads);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_refuses_connections_is_replaced_without_a_time_out() {
    let mut cluster = Cluster::new(3, 1).await;
    cluster.propose(0, &batch(NOON, vec![])).await;
    let old = cluster.leader(0).await;
    (cluster.timing.election_min_ms, cluster.timing.election_max_ms) = (1_600_000, 2_000_000);
    for follower in (1..=3).filter(|id| *id != old) {
        cluster.stop(follower).await;
        cluster.start(follower).await.unwrap();
        let applied = cluster.propose(0, &batch(NOON, vec![])).await;
        cluster.applied_everywhere(0, applied.index).await;
    }
    assert_eq!(cluster.leader(0).await, old, "a follower's death changes no leader");

    cluster.stop(old).await;
    assert_ne!(cluster.leader(0).await, old);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_names_the_leader_and_proposes_nothing() {
    let cluster = Cluster::new(3, 1).await;
    let leader = cluster.leader(0).await;
    let follower = (1..=3).find(|id| *id != leader).unwrap();
    let replica = cluster.replica(follower, 0);
    until(&replica, |now| now.leader == Some(leader)).await;
    let bytes = Bytes::from(batch(NOON, vec![]).encode().unwrap());
    let refused = replica.group().propose(bytes).await.unwrap_err();
    assert_eq!(
        refused,
        ProposeError::NotProposed { leader: Some(leader), why: Refused::NotLeader }
    );
    assert_eq!(
        replica.group().read_index().await.unwrap_err(),
        consensus::ReadError::NotLeader { leader: Some(leader) }
    );
    let huge = Bytes::from(vec![1; consensus::BATCH_BYTES_MAX + 1]);
    let refused = cluster.replica(leader, 0).group().propose(huge).await.unwrap_err();
    assert!(matches!(refused, ProposeError::NotProposed { why: Refused::TooLarge, .. }));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leadership_is_handed_over_on_request() {
    let cluster = Cluster::new(3, 1).await;
    let opened = cluster.propose(0, &batch(NOON, vec![open(key(1, NOON), 1, 1_000)])).await;
    cluster.applied_everywhere(0, opened.index).await;
    let old = cluster.leader(0).await;
    let new = (1..=3).find(|id| *id != old).unwrap();
    cluster.clocks_settled().await;
    cluster.replica(old, 0).group().transfer_leadership(new).await;
    until(&cluster.replica(new, 0), |now| now.leads).await;
    cluster.propose(0, &batch(NOON, vec![open(key(2, NOON), 2, 1_000)])).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_may_stop_and_start_again() {
    let mut cluster = Cluster::new(3, 3).await;
    let mut last = [0; 3];
    for shard in 0..3 {
        for number in 0..20 {
            // Any account works, because routing an id to its shard is the caller's job.
            let opening = open(key(number, NOON), 1, 5);
            last[usize::from(shard)] =
                cluster.propose(shard, &batch(NOON + number, vec![opening])).await.index;
        }
    }
    for _ in 0..2 {
        cluster.stop_all().await;
        cluster.start_all().await;
        for shard in 0..3 {
            cluster.applied_everywhere(shard, last[usize::from(shard)]).await;
            let again = cluster.propose(shard, &batch(NOON, vec![open(key(3, NOON), 1, 5)])).await;
            assert!(answers(&again)[0].replayed, "shard {shard}: {:?}", answers(&again));
            cluster.applied_everywhere(shard, again.index).await;
            cluster.agree(shard);
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn events_resume_after_a_seen_event_or_its_time_from_volumes_and_memory() {
    let cluster = Cluster::new(1, 1).await;
    let replica = cluster.replica(1, 0);
    // An account that is opened without money has a report, and then a posting in each millisecond.
    cluster
        .propose(0, &batch(NOON, vec![open(key(1, NOON), 1, 100), open(key(2, NOON), 2, 0)]))
        .await;
    for ms in 1..=9 {
        cluster.propose(0, &batch(NOON + ms, vec![transfer(key(2 + ms, NOON), 1, 2, 1)])).await;
        if ms % 3 == 0 && ms < 9 {
            replica.group().checkpoint().await.unwrap();
        }
    }
    let all =
        replica.events(account(2), EventPlace::default(), (EventFilter::All, 99)).await.unwrap();
    assert!(all.iter().map(|(_, event)| event.at.0).eq(NOON..=NOON + 9), "{all:?}");
    let reports = (EventFilter::WithoutPostings, 99);
    assert_eq!(replica.events(account(2), EventPlace::default(), reports).await.unwrap(), all[..1]);
    let since =
        async |seen| replica.events_since(account(2), seen, (EventFilter::All, 4)).await.unwrap();
    for (number, (place, event)) in all.iter().enumerate() {
        let next: Vec<_> = all.iter().skip(number + 1).take(4).cloned().collect();
        let seen = EventId { shard: 0, place: *place, at: event.at };
        assert_eq!(since(seen).await, next);
        assert_eq!(
            since(EventId { place: EventPlace::default(), ..seen }).await,
            next,
            "of another log"
        );
    }
    assert_eq!(since(EventId { at: Time(NOON - 1), ..EventId::default() }).await, all[..4]);
}
