//! Several shards in one group, and splits and merges.

use consensus::{Regroup, RegroupError};
use ledger::batch::BATCH_REQUESTS_MAX;
use ledger::{Command, Ledger, Leg, Rejection, RequestResult};

use crate::support::{self, Cluster, NOON, account, batch, eventually, key, open, soon, transfer};

/// One account on each of four shards.
const ACCOUNTS: [u16; 4] = [1, 1_025, 2_049, 3_073];

async fn one_group(nodes: u64) -> Cluster {
    let mut cluster = Cluster::planned(nodes, 4).await;
    cluster.groups = Some(1);
    let cluster = cluster.started().await;
    let opens = ACCOUNTS.map(|number| open(key(number.into(), NOON), number, 100_000));
    cluster.propose(0, &batch(NOON, opens.into())).await;
    cluster
}

/// Sends the request to the shard's leader until the group is sealed.
async fn regroup(cluster: &Cluster, shard: u16, regroup: Regroup) {
    soon("the group is sealed", async {
        loop {
            let leader = cluster.leader(shard).await;
            let group = cluster.replica(leader, shard).group().id();
            match cluster.nodes[&leader].node.regroup(group, regroup.clone()).await {
                Err(
                    RegroupError::NotLeader { .. }
                    | RegroupError::ReplicaDown(_)
                    | RegroupError::Behind { .. },
                ) => tokio::task::yield_now().await,
                sealed => return sealed.unwrap(),
            }
        }
    })
    .await;
}

/// Waits until every node has exactly these groups and the meta group, all settled.
async fn settled(cluster: &Cluster, groups: &[&str]) {
    for running in cluster.nodes.values() {
        eventually("the groups settle", || {
            let all = running.node.groups().into_iter().map(|group| group.status());
            let settled = all.filter(|status| !status.is_sealed && !status.is_settling);
            settled.map(|status| status.group.to_string()).eq(groups.iter().copied().chain(["4"]))
        })
        .await;
    }
}

fn ledgers(cluster: &Cluster) -> [(u64, u128); 4] {
    [0, 1, 2, 3].map(|shard| cluster.replica(1, shard).with_ledger(|it| (it.index(), it.digest())))
}

#[tokio::test]
async fn payments_inside_a_group_are_final_in_their_entry() {
    let cluster = one_group(1).await;
    let [a, b, _, d] = ACCOUNTS;
    let requests = [(d, a, 5), (b, a, 900_000), (a, d, 7), (a, d + 1, 9)];
    let requests: Vec<_> = (10..)
        .zip(requests)
        .map(|(number, (from, to, minor))| transfer(key(number, NOON), from, to, minor))
        .collect();
    let applied = cluster.propose(0, &batch(NOON, requests.clone())).await;

    let waits: Vec<bool> = applied
        .decided
        .answers
        .iter()
        .map(|said| matches!(said, RequestResult::Later { .. }))
        .collect();
    assert_eq!(waits, [false, false, false, true], "answers keep the order of the entry");
    let outcome = |at: usize| applied.decided.answers[at].now().unwrap().outcome;
    let [(returned, Err(Rejection::Returned { .. }))] = applied.decided.finals[..] else {
        panic!("{applied:?}")
    };
    assert_eq!(returned, requests[3].scoped_key());
    // Steps are part of transfer names, so the order of the rounds must never change.
    let names = [0, 2]
        .map(|at| outcome(at).unwrap().transfer)
        .map(|name| (name.shard, name.index, name.position));
    assert_eq!(names, [(3, 2, 0), (0, 2, 2)]);
    assert_eq!(ledgers(&cluster).map(|(step, _)| step), [3, 2, 1, 3]);
    assert!(
        applied.effects.iter().all(|effects| effects.sent_to.is_empty()),
        "nothing is left to relay"
    );

    let direct = cluster.propose(0, &batch(NOON, vec![transfer(key(20, NOON), a, d, 1); 2])).await;
    let [first, copy] = support::answers(&direct)[..] else { panic!("{direct:?}") };
    assert!(!first.replayed && copy.replayed);
    assert_eq!(first.outcome.unwrap(), copy.outcome.unwrap());

    // A payment that the payee refuses goes through the channel.
    let refused = vec![transfer(key(21, NOON), a, d + 1, 1); 2];
    let twice = cluster.propose(0, &batch(NOON, refused)).await.decided;
    assert_eq!(twice.answers, [false, true].map(|replayed| RequestResult::Later { replayed }));
    assert!(
        matches!(twice.finals[..], [(_, Err(Rejection::Returned { .. }))]),
        "both callers get the outcome"
    );
}

#[tokio::test]
async fn history_stays_within_the_budget_in_any_number_of_groups() {
    const BUDGET: u64 = 1 << 20;
    for groups in [1, 4] {
        let mut cluster = Cluster::planned(1, 4).await;
        (cluster.groups, cluster.checkpoint.history_bytes_max) = (Some(groups), BUDGET);
        let cluster = cluster.started().await;
        let payments = |round: u64, payer: u16| {
            let keys = (round * 50..).take(50).map(|number| key(number, NOON));
            batch(NOON, keys.map(|key| transfer(key, payer, payer + 1, 1)).collect())
        };
        for (shard, payer) in (0..).zip(ACCOUNTS) {
            let opens = [payer, payer + 1].map(|number| open(key(0, NOON), number, 100_000));
            cluster.propose(shard, &batch(NOON, opens.into())).await;
        }
        for round in 0..60 {
            for (shard, payer) in (0..).zip(ACCOUNTS) {
                cluster.propose(shard, &payments(round, payer)).await;
            }
            let used =
                (0..4).map(|shard| cluster.replica(1, shard).with_ledger(Ledger::history_bytes));
            let used: u64 = used.map(|bytes| bytes.open + bytes.frozen).sum();
            assert!(
                (1..BUDGET * 9 / 8).contains(&used),
                "{used} bytes in {groups} groups, round {round}"
            );
        }
        let again = cluster.propose(0, &payments(0, ACCOUNTS[0])).await;
        assert!(support::answers(&again).iter().all(|answer| answer.replayed));
    }
}

#[tokio::test]
async fn messages_beyond_the_last_round_go_on_in_the_next_entry_also_after_a_restart() {
    let mut cluster = one_group(1).await;
    let (debit, credit) = (account(ACCOUNTS[0]), account(ACCOUNTS[1]));
    let leg = Leg { debit, credit, amount: ledger::Amount::from_minor(1).unwrap() };
    let split =
        Command::MultiTransfer { initiator: debit, currency: support::yuan(), legs: vec![leg; 64] };
    let count = 9 * BATCH_REQUESTS_MAX / 64;
    let requests =
        (10..).take(count).map(|number| support::request(key(number, NOON), split.clone()));
    let first = cluster.propose(0, &batch(NOON, requests.collect())).await;
    let answered = first.decided.answers.iter().filter_map(RequestResult::now).count();
    assert!(answered < count && cluster.replica(1, 0).group().has_backlog());

    cluster.replica(1, 0).group().checkpoint().await.unwrap();
    cluster.stop_all().await;
    cluster.start_all().await;
    let second = cluster.propose(0, &batch(NOON, Vec::new())).await;
    assert_eq!(answered + second.decided.finals.len(), count);
    assert!(!cluster.replica(1, 0).group().has_backlog());
}

#[tokio::test]
async fn a_checkpoint_that_only_some_shards_have_is_rolled_back() {
    let mut cluster = one_group(1).await;
    let mut checkpoints = Vec::new();
    for number in 10..12 {
        cluster
            .propose(
                0,
                &batch(NOON, vec![transfer(key(number, NOON), ACCOUNTS[0], ACCOUNTS[3], 1)]),
            )
            .await;
        checkpoints.push(cluster.replica(1, 0).group().checkpoint().await.unwrap());
    }
    let before = ledgers(&cluster);
    cluster.stop_all().await;
    storage::store::roll_back(&storage::store::RealFiles, &cluster.data_dir(1).join("shard-03"))
        .unwrap();
    cluster.start_all().await;
    cluster.leader(0).await;
    assert_eq!(cluster.replica(1, 0).group().status().checkpoint, Some(checkpoints[0]));
    assert_eq!(ledgers(&cluster), before);
}

#[tokio::test]
async fn groups_split_and_merge_across_restarts() {
    let mut cluster = one_group(3).await;
    let old = cluster.replica(cluster.leader(0).await, 0);
    regroup(&cluster, 0, Regroup::Split(vec![1, 3])).await;
    assert!(old.group().read_index().await.is_err(), "a sealed group confirms no read");
    let pay = batch(NOON, vec![transfer(key(10, NOON), ACCOUNTS[0], ACCOUNTS[3], 1)]);
    assert!(old.group().propose(pay.encode().unwrap().into()).await.is_err());
    drop(old);
    settled(&cluster, &["0", "1-2", "3"]).await;

    // No relay runs here, so the payment stays in its channel until the merge.
    assert!(cluster.propose(0, &pay).await.decided.finals.is_empty());
    regroup(&cluster, 3, Regroup::Merge(0..=3)).await;
    cluster.stop_all().await;
    cluster.groups = Some(2);
    cluster.start_all().await;
    settled(&cluster, &["0-3"]).await;

    let applied = cluster.propose(0, &batch(NOON, Vec::new())).await;
    assert!(matches!(applied.decided.finals[..], [(_, Ok(_))]));
    cluster.applied_everywhere(0, applied.index).await;
    (0..4).for_each(|shard| cluster.agree(shard));
    assert_eq!(cluster.replica(1, 0).with_ledger(Ledger::index), 4, "the steps go on");
}
