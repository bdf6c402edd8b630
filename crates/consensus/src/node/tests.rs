//! White-box tests of nodes on loopback, with faults injected into their internals.

#![allow(
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    clippy::unwrap_used,
    reason = "tests, and what they share"
)]

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use ledger::GroupId;
use ledger::{Books, Ledger};

use super::open::ground;
use super::start::Readiness;
use super::*;
use crate::CheckpointOptions;
use crate::clock::{Reading, SystemClocks, TimeSource};
use crate::peers::messages::Recalled;
use crate::{ProposeError, Refused};

#[path = "../../tests/nodes/support/mod.rs"]
mod support;

use support::{Cluster, NOON, batch, key, open, soon, transfer, until};

/// Proposes enough entries to reach a digest comparison.
async fn reach_a_comparison(cluster: &Cluster) -> u64 {
    let leader = cluster.leader(0).await;
    let replica = cluster.replica(leader, 0);
    let bytes = |number: u64| {
        Bytes::from(batch(NOON, vec![transfer(key(number, NOON), 1, 2, 1)]).encode().unwrap())
    };
    let proposals = (100..1_100).map(|number| replica.group().propose(bytes(number)));
    let applied = soon("all are applied", join_all(proposals)).await;
    applied.into_iter().map(|applied| applied.unwrap().index).max().unwrap()
}

fn accounts() -> ledger::Batch {
    batch(NOON, vec![open(key(1, NOON), 1, 1_000_000), open(key(2, NOON), 2, 1)])
}

/// A ledger in which one account's opening balance differs from the other replicas'.
fn other_ledger(books: Books) -> Ledger {
    let mut ledger = Ledger::new(books);
    let accounts = vec![open(key(1, NOON), 1, 1_000_001), open(key(2, NOON), 2, 1)];
    let fetched = ledger.begin_fetch();
    ledger.apply(1, &batch(NOON, accounts), &fetched);
    ledger
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_that_differs_from_a_majority_stops() {
    let cluster = Cluster::new(3, 1).await;
    let opened = cluster.propose(0, &accounts()).await;
    cluster.applied_everywhere(0, opened.index).await;
    let leader = cluster.leader(0).await;
    let odd = (1..=3).find(|id| *id != leader).unwrap();
    let shard = cluster.replica(odd, 0).shard.clone();
    shard.state.replace(other_ledger(shard.books));

    let last = reach_a_comparison(&cluster).await;
    let mut stopped = cluster.nodes[&odd].node.stopped();
    let reason = soon("it stops", stopped.wait_for(Option::is_some)).await.unwrap().clone();
    assert!(matches!(reason, Some(StopReason::Diverged { shard: 0, index: 1_000 })), "{reason:?}");
    for id in (1..=3).filter(|id| *id != odd) {
        soon("the others continue", cluster.replica(id, 0).group().applied(last)).await.unwrap();
        assert!(cluster.nodes[&id].node.stopped().borrow().is_none());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_whose_books_differ_from_a_majority_stops_alone() {
    let cluster = Cluster::new(3, 1).await;
    let opened = cluster.propose(0, &accounts()).await;
    cluster.applied_everywhere(0, opened.index).await;
    let odd = cluster.leader(0).await;
    for id in 1..=3 {
        cluster.replica(id, 0).group().note_day(ledger::days::Date(20_000), u128::from(id == odd));
    }
    let mut stopped = cluster.nodes[&odd].node.stopped();
    let reason = soon("it stops", stopped.wait_for(Option::is_some)).await.unwrap().clone();
    assert!(matches!(reason, Some(StopReason::OtherBooks { shard: 0 })), "{reason:?}");
    for id in (1..=3).filter(|id| *id != odd) {
        assert!(cluster.nodes[&id].node.stopped().borrow().is_none());
        assert!(!cluster.replica(id, 0).group().is_disputed());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_majority_nothing_more_is_written() {
    let cluster = Cluster::new(3, 1).await;
    let opened = cluster.propose(0, &accounts()).await;
    cluster.applied_everywhere(0, opened.index).await;
    let leader = cluster.leader(0).await;
    // The two followers diverge in different ways.
    for (id, is_empty) in (1..=3).filter(|id| *id != leader).zip([false, true]) {
        let shard = cluster.replica(id, 0).shard.clone();
        let ledger = if is_empty { Ledger::new(shard.books) } else { other_ledger(shard.books) };
        shard.state.replace(ledger);
    }
    reach_a_comparison(&cluster).await;
    let state = Arc::clone(&cluster.replica(leader, 0).group().state);
    support::eventually("it is noticed", || state.is_disputed()).await;
    let bytes = Bytes::from(accounts().encode().unwrap());
    let refused = cluster.replica(leader, 0).group().propose(bytes).await.unwrap_err();
    assert!(
        matches!(refused, ProposeError::NotProposed { why: Refused::Diverged, .. }),
        "{refused:?}"
    );
}

#[tokio::test]
async fn a_new_group_starts_at_the_newest_level_and_stops_at_an_unknown_one() {
    use ledger::directory::{Name, Record};
    use ledger::{AccountId, Command, LEVEL_MAX, Message, Request, TenantId};

    let cluster = Cluster::new(3, 1).await;
    let opened = cluster.propose(0, &accounts()).await;
    cluster.applied_everywhere(0, opened.index).await;
    for id in 1..=3 {
        let level = cluster.replica(id, 0).with_ledger(|ledger| ledger.directory().level());
        assert_eq!(level, LEVEL_MAX);
    }

    let level = LEVEL_MAX + 1;
    let raised = Message::Record { name: Name::Level, version: 1, record: Record::Level(level) };
    let books = AccountId::from_u128(0);
    let command = Command::Deliver { books, from: 1, acked: 0, message: Some((1, raised)) };
    let request = Request { key: key(3, NOON), tenant: TenantId(0), command };
    let bytes = Bytes::from(batch(NOON, vec![request]).encode().unwrap());
    let leader = cluster.leader(0).await;
    soon("it fails", cluster.replica(leader, 0).group().propose(bytes)).await.unwrap_err();
    let mut stopped = cluster.nodes[&leader].node.stopped();
    let reason =
        soon("it stops", stopped.wait_for(Option::is_some)).await.unwrap().clone().unwrap();
    let expected = format!("feature level {level} is not known to this release");
    assert!(reason.to_string().contains(&expected), "{reason}");
    assert_eq!(reason.advice(), "start the release that wrote it, or a newer one");
}

#[tokio::test]
async fn a_full_disk_takes_no_more_and_still_answers() {
    // On one thread, as nodes run in production.
    let cluster = Cluster::new(1, 1).await;
    cluster.propose(0, &accounts()).await;
    let node = &cluster.nodes[&1].node.0;
    let bytes = Bytes::from(accounts().encode().unwrap());
    node.has_room.send_replace(false);
    let refused = cluster.replica(1, 0).group().propose(bytes.clone()).await.unwrap_err();
    assert!(matches!(refused, ProposeError::NotProposed { why: Refused::DiskFull, .. }));
    cluster.replica(1, 0).group().read_index().await.unwrap();
    node.has_room.send_replace(true);
    cluster.replica(1, 0).group().propose(bytes).await.unwrap();
}

#[tokio::test]
async fn a_leader_whose_checkpoints_are_behind_takes_no_more() {
    let mut cluster = Cluster::planned(1, 1).await;
    let checkpoint = CheckpointOptions {
        log_bytes_min: 1,
        gathered_bytes_max: 1,
        // Disables automatic checkpoints.
        look_every: Duration::from_secs(3_600),
        ..CheckpointOptions::default()
    };
    let config = NodeConfig { checkpoint, ..cluster.config(1) };
    let running = cluster.serve(1, Node::open(config).await.unwrap()).await;
    running.node.start().await.unwrap();
    running.node.initialize().await.unwrap();
    cluster.nodes.insert(1, running);
    cluster.propose(0, &accounts()).await;
    let (replica, bytes) = (cluster.replica(1, 0), Bytes::from(accounts().encode().unwrap()));
    let refused = replica.group().propose(bytes.clone()).await.unwrap_err();
    assert!(matches!(refused, ProposeError::NotProposed { why: Refused::Behind, .. }), "{refused}");
    replica.group().read_index().await.unwrap();

    // Without disk space the node cannot catch up, so another node should lead.
    let (responder, state) = (&cluster.nodes[&1].node.0.responder, &replica.group().state);
    assert!(responder.has_room());
    state.set_lacks_room(true);
    let refused = replica.group().propose(bytes.clone()).await.unwrap_err();
    assert!(matches!(refused, ProposeError::NotProposed { why: Refused::DiskFull, .. }));
    assert!(!responder.has_room(), "it should not lead");
    state.set_lacks_room(false);
    replica.group().checkpoint().await.unwrap();
    replica.group().propose(bytes).await.unwrap();
}

#[tokio::test]
async fn the_ledger_waits_for_a_spill_that_is_late() {
    let mut cluster = Cluster::planned(1, 1).await;
    cluster.checkpoint =
        CheckpointOptions { spill_bytes: 1, spill_bytes_max: 1, ..CheckpointOptions::default() };
    let cluster = cluster.started().await;
    let (replica, node) = (cluster.replica(1, 0), &cluster.nodes[&1].node.0);
    let others_turn = node.turns.spill.acquire().await.unwrap();
    // Without a leader, a proposal would be refused instead of waiting.
    cluster.leader(0).await;
    let accounts = accounts();
    let mut opening = std::pin::pin!(cluster.propose(0, &accounts));
    let early = tokio::time::timeout(Duration::from_millis(300), &mut opening).await;
    assert!(early.is_err(), "apply continued although no history left memory");
    drop(others_turn);
    let opened = opening.await;

    cluster.propose(0, &batch(NOON, vec![transfer(key(3, NOON), 1, 2, 1)])).await;
    let written = replica.shard.checkpoints.written_upto().unwrap();
    assert!(written.0 >= opened.index, "memory has no more than two spills");
}

#[tokio::test]
async fn replicas_that_have_the_log_but_have_not_applied_it_hold_up_a_split_and_get_no_lead() {
    let mut cluster = Cluster::planned(3, 2).await;
    cluster.groups = Some(1);
    let cluster = cluster.started().await;
    cluster.propose(0, &accounts()).await;
    let leader = cluster.leader(0).await;
    let followers: Vec<u64> = (1..=3).filter(|id| *id != leader).collect();
    let replicas: Vec<_> = followers.iter().map(|id| cluster.replica(*id, 0)).collect();
    let paused = join_all(replicas.iter().map(|it| it.group().state.applying.lock())).await;
    for _ in 0..20 {
        cluster.propose(0, &accounts()).await;
    }

    let node = &cluster.nodes[&leader].node;
    let split = || node.regroup(replicas[0].group().id(), Regroup::Split(vec![1]));
    let refused = split().await;
    assert!(matches!(refused, Err(RegroupError::Behind { lag: 20.., .. })), "{refused:?}");
    let refused = node.change(0, Change::Lead { node: followers[0] }).await;
    assert!(matches!(refused, Err(ChangeError::Behind { lag: 20.., .. })), "{refused:?}");
    drop(paused);
    soon("the split begins", async {
        while split().await.is_err() {
            tokio::task::yield_now().await;
        }
    })
    .await;
}

#[tokio::test]
async fn a_checkpoint_is_not_begun_on_a_disk_that_has_no_room_for_it() {
    let mut cluster = Cluster::planned(1, 1).await;
    let config = cluster.config(1);
    // The disk is real, but with `Offload::Inline` the test controls `has_room`.
    let ground = ground(&config, Offload::Inline).unwrap();
    let running = cluster.serve(1, Node::open_on(config, ground).await.unwrap()).await;
    running.node.start().await.unwrap();
    running.node.initialize().await.unwrap();
    cluster.nodes.insert(1, running);
    let applied = cluster.propose(0, &accounts()).await;
    let (replica, node) = (cluster.replica(1, 0), &cluster.nodes[&1].node);
    node.0.has_room.send_replace(false);
    let refused = replica.group().checkpoint().await.unwrap_err();
    assert_eq!(refused.kind(), std::io::ErrorKind::StorageFull, "{refused}");
    assert!(replica.group().state.mark().is_none());
    assert!(node.stopped().borrow().is_none(), "the node keeps running");
    let empty = 1 << 20;
    assert!(replica.group().keeper.bytes_needed() > empty, "two accounts take something");
    node.0.has_room.send_replace(true);
    assert_eq!(replica.group().checkpoint().await.unwrap(), applied.index);
}

#[tokio::test]
async fn a_waiting_merger_stops_with_its_group() {
    let cluster = Cluster::new(1, 1).await;
    cluster.propose(0, &accounts()).await;
    let (replica, node) = (cluster.replica(1, 0), &cluster.nodes[&1].node.0);
    let _taken = node.turns.merge.acquire().await.unwrap();
    for number in 10..22 {
        let paid = batch(NOON, vec![transfer(key(number, NOON), 1, 2, 1)]);
        cluster.propose(0, &paid).await;
        replica.group().checkpoint().await.unwrap();
    }
    let is_due = || !replica.shard.checkpoints.merge_due().is_empty();
    support::eventually("a merge is due", is_due).await;
    // By the end of this proposal, the merger is waiting for its permit.
    cluster.propose(0, &accounts()).await;
    let tasks = || Arc::strong_count(&replica.group().keeper) - 1;
    assert_eq!(tasks(), 3, "one makes checkpoints, one indexes keys, and one merges");
    replica.group().ends.send_replace(true);
    support::eventually("all end", || tasks() == 0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_group_is_made_only_of_voters_that_all_have_nothing() {
    let cluster = Cluster::planned(3, 2).await;
    let running = cluster.open(1).await;
    let node = &running.node.0;
    let pristine = |disk| Recalled { disk: [disk; 16], ..Recalled::default() };
    let mut answers = BTreeMap::from([(2, pristine(2))]);
    assert!(
        matches!(node.readiness(GroupId::single(0), &answers), Readiness::Waiting),
        "a majority is not enough"
    );
    answers.insert(3, pristine(3));
    let Readiness::Ready(members) = node.readiness(GroupId::single(0), &answers) else {
        panic!("all have answered")
    };
    assert_eq!(members.keys().copied().collect::<Vec<_>>(), [1, 2, 3]);
    assert_eq!((members[&2].disk, members[&3].disk), ([2; 16], [3; 16]));
    assert_eq!(members[&1].disk, node.peers.roster.disk);
    answers.insert(
        3,
        Recalled { traces: BTreeSet::from([ledger::GroupId::single(0)]), ..pristine(3) },
    );
    assert!(matches!(node.readiness(GroupId::single(0), &answers), Readiness::Exists));
    assert!(matches!(node.readiness(GroupId::single(1), &answers), Readiness::Ready(_)));
    running.stop().await;
}

/// A machine whose clock is five minutes fast.
struct Fast(SystemClocks);

impl TimeSource for Fast {
    fn read(&self) -> Reading {
        let reading = self.0.read();
        Reading { wall_ms: reading.wall_ms + 300_000, ..reading }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_a_wrong_clock_hands_over_what_it_leads() {
    let mut cluster = Cluster::planned(3, 1).await;
    // The first voter creates the group, and is its first leader.
    let config = cluster.config(1);
    let found = ground(&config, Offload::Threads).unwrap();
    let ground = Ground { clocks: Arc::new(Fast(SystemClocks::default())), ..found };
    let wrong = cluster.serve(1, Node::open_on(config, ground).await.unwrap()).await;
    let others = [cluster.open(2).await, cluster.open(3).await];
    let all = [&wrong, &others[0], &others[1]];
    let starting = all.map(|running| async {
        running.node.start().await.unwrap();
        running.node.initialize().await.unwrap();
    });
    soon("the cluster starts", join_all(starting)).await;
    for (id, running) in (1..).zip([wrong].into_iter().chain(others)) {
        cluster.nodes.insert(id, running);
    }
    let right = cluster.replica(2, 0);
    until(&right, |now| matches!(now.leader, Some(2 | 3))).await;
    assert!(cluster.nodes[&1].node.clock().alarm().is_some());
    // The node's cluster clock follows the median, not its own wall clock.
    let (ours, theirs) = (cluster.nodes[&1].node.clock().now(), right.clock().now());
    assert!(ours.0.abs_diff(theirs.0) < 1_000, "{ours:?} {theirs:?}");
    cluster.propose(0, &accounts()).await;
}
