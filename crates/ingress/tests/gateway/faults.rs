//! What a gateway does when leaders change, streams break, queues are full and time runs out.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use crate::support::{Cluster, Fault, Hints, code, said, transfer, wanted, within};
use futures::future::join_all;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic_health::pb::health_check_response::ServingStatus;
use wire::Failure;
use wire::proto::v1;

/// A deadline that a test lets pass. Even on a busy machine, the request is sent before it.
const SHORT_MS: u32 = 2_000;

/// A cluster with money in the first wallet and none in the second.
async fn rich(configure: impl FnOnce(&mut gateway::GatewayConfig)) -> (Cluster, String, String) {
    let mut cluster = Cluster::start_with(configure).await;
    let lin = cluster.wallet("open lin", 100_000).await;
    let wang = cluster.wallet("open wang", 0).await;
    (cluster, lin, wang)
}

/// The result of one transfer with this timeout. It uses a session, because a unary client would
/// time out by itself at the same moment, or sooner on a busy machine.
async fn submit(cluster: &Cluster, request: v1::TransferRequest, timeout_ms: u32) -> String {
    let frame = v1::SessionRequest {
        id: 1,
        requests: vec![wanted(request)],
        timeout_ms,
        traceparent: None,
        reads: Vec::new(),
    };
    let mut client = cluster.client.clone();
    let mut answers = client.session(futures::stream::iter([frame])).await.unwrap().into_inner();
    said(&answers.message().await.unwrap().unwrap().outcomes[0]).to_owned()
}

/// Drives a call until a node has received its key.
async fn until_sent(cluster: &Cluster, key: &str, call: impl Future<Output = String>) {
    let received = async {
        while cluster.seen(key) == 0 {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    tokio::select! {
        biased;
        () = received => {}
        said = call => panic!("{key} ended as {said} before a node received it"),
    }
}

/// Sends a transfer of 1 with these faults injected, and checks that it is posted and that money
/// moves once.
async fn check_carried_through(faults: &[Fault], times_seen: usize, replayed: bool) {
    let (mut cluster, lin, wang) = rich(|_| ()).await;
    cluster.inject(faults.iter().copied());
    let posted = cluster.client.transfer(transfer("t", &lin, &wang, 1)).await.unwrap().into_inner();
    assert_eq!(posted.replayed, replayed, "{faults:?}");
    assert_eq!(cluster.seen("t"), times_seen, "{faults:?}");
    assert_eq!(cluster.balance(&wang), 1, "{faults:?}");
}

#[tokio::test]
async fn a_broken_stream_is_followed_by_the_same_records_with_the_same_keys() {
    check_carried_through(&[Fault::CutBefore], 2, false).await;
    check_carried_through(&[Fault::CutAfter], 2, true).await;
    check_carried_through(&[Fault::CutBefore, Fault::CutAfter, Fault::CutBefore], 4, true).await;
    check_carried_through(&[Fault::Garble], 2, true).await;
}

#[tokio::test]
async fn transient_failures_are_retried() {
    for failure in [Failure::Overloaded, Failure::Draining, Failure::NoLeader] {
        check_carried_through(&[Fault::Fail(failure); 3], 4, false).await;
    }
    check_carried_through(&[Fault::Fail(Failure::OutcomeUnknown)], 2, false).await;
    check_carried_through(&[Fault::ApplyAndFail(Failure::OutcomeUnknown)], 2, true).await;
}

#[tokio::test]
async fn lasting_failures_are_passed_on_at_once() {
    let (mut cluster, lin, wang) = rich(|_| ()).await;
    for failure in [
        Failure::DiskFull,
        Failure::KeyFromFuture,
        Failure::Diverged,
        Failure::PeerBehind,
        Failure::RateLimited,
        Failure::DeadlinePassed,
        Failure::InvalidRecord,
    ] {
        cluster.inject([Fault::Fail(failure)]);
        let key = failure.code();
        let refused = cluster.client.transfer(transfer(key, &lin, &wang, 1)).await.unwrap_err();
        assert_eq!((code(&refused), cluster.seen(key)), (failure.code(), 1));
    }
    assert_eq!(cluster.balance(&wang), 0);
}

#[tokio::test]
async fn a_batch_of_which_half_was_refused_is_carried_through() {
    let (mut cluster, lin, wang) = rich(|_| ()).await;
    cluster.inject([Fault::FailHalf(Failure::Overloaded)]);
    let keys: Vec<_> = (0..100).map(|n| format!("n{n}")).collect();
    let requests = keys.iter().map(|key| wanted(transfer(key, &lin, &wang, 1))).collect();
    let batch = v1::SubmitBatchRequest { requests, reads: Vec::new() };
    let outcomes = cluster.client.submit_batch(batch).await.unwrap().into_inner().outcomes;
    assert!(outcomes.iter().all(|outcome| said(outcome) == "posted"));
    assert_eq!(cluster.balance(&wang), 100);
    let seen: Vec<_> = keys.iter().map(|key| cluster.seen(key)).collect();
    let expected: Vec<_> = (0..100).map(|n| 1 + n % 2).collect();
    assert_eq!(seen, expected, "an answered request is not resent");
}

#[tokio::test]
async fn a_hint_leads_to_the_new_leader() {
    let (mut cluster, lin, wang) = rich(|_| ()).await;
    for (n, leader) in [2, 3, 1, 3].into_iter().enumerate() {
        cluster.elect(leader);
        let key = format!("t{n}");
        cluster.client.transfer(transfer(&key, &lin, &wang, 1)).await.unwrap();
        assert_eq!(cluster.seen(&key), 2, "once at the old leader, once at the new one");
    }
    assert_eq!(cluster.balance(&wang), 4);
}

#[tokio::test]
async fn without_a_hint_every_node_is_asked() {
    let (mut cluster, lin, wang) = rich(|_| ()).await;
    *cluster.shared.hints.lock().unwrap() = Hints::None;
    cluster.elect(3);
    cluster.client.transfer(transfer("t", &lin, &wang, 1)).await.unwrap();
    assert_eq!((cluster.balance(&wang), cluster.seen("t")), (1, 2));
}

#[tokio::test]
async fn nodes_that_name_one_another_are_not_asked_in_a_circle() {
    let (cluster, lin, wang) = rich(|_| ()).await;
    *cluster.shared.hints.lock().unwrap() = Hints::Wrong(2);
    cluster.shared.statuses_read.store(0, Ordering::SeqCst);
    cluster.elect(0);
    let outcome = submit(&cluster, transfer("t", &lin, &wang, 1), 1_000).await;
    // The outcome is unknown if the deadline passes during an attempt.
    assert!(["NO_LEADER", "OUTCOME_UNKNOWN"].contains(&outcome.as_str()), "{outcome}");
    assert!(cluster.seen("t") <= 1, "it is resent only to a node that says it leads");
    let asked = cluster.shared.statuses_read.load(Ordering::SeqCst);
    assert!((3..=200).contains(&asked), "asked {asked} times in a second");
}

#[tokio::test]
async fn a_killed_leader_is_replaced() {
    let (mut cluster, lin, wang) = rich(|_| ()).await;
    cluster.client.transfer(transfer("t1", &lin, &wang, 1)).await.unwrap();
    cluster.kill(1);
    cluster.elect(2);
    cluster.client.transfer(transfer("t2", &lin, &wang, 1)).await.unwrap();
    cluster.kill(2);
    cluster.elect(3);
    let read = v1::GetAccountRequest { name: wang.clone(), stale_ok: false };
    cluster.client.get_account(read).await.unwrap();
    for n in 0..10 {
        let read = v1::GetAccountRequest { name: wang.clone(), stale_ok: true };
        cluster.client.get_account(read).await.unwrap_or_else(|status| panic!("{n}: {status}"));
    }
    assert_eq!(cluster.balance(&wang), 2);
}

#[tokio::test]
async fn without_a_leader_a_request_fails_at_its_deadline() {
    let (mut cluster, lin, wang) = rich(|_| ()).await;
    cluster.elect(0);
    let begun = Instant::now();
    let request = within(Duration::from_secs(1), transfer("t", &lin, &wang, 1));
    let refused = cluster.client.transfer(request).await.unwrap_err();
    assert_eq!((code(&refused), refused.code()), ("NO_LEADER", tonic::Code::Unavailable));
    assert!(begun.elapsed() >= Duration::from_millis(900), "it waited for a leader");
    let read = v1::GetAccountRequest { name: lin.clone(), stale_ok: false };
    let refused = cluster.client.get_account(within(Duration::from_secs(1), read)).await;
    assert_eq!(code(&refused.unwrap_err()), "NO_LEADER");
    let stale = v1::GetAccountRequest { name: lin.clone(), stale_ok: true };
    assert!(cluster.client.get_account(stale).await.is_ok(), "a stale answer needs no leader");

    cluster.elect(2);
    assert!(cluster.client.transfer(transfer("t", &lin, &wang, 1)).await.is_ok());
    assert_eq!(cluster.balance(&wang), 1);
}

/// The first attempt may be in the log, and a later `NO_LEADER` does not undo it.
#[tokio::test]
async fn a_possibly_proposed_request_is_never_reported_as_not_proposed() {
    let mut cases = Vec::new();
    for lost in [Fault::CutBefore, Fault::CutAfter, Fault::Fail(Failure::OutcomeUnknown)] {
        for then in [Failure::NoLeader, Failure::Overloaded, Failure::DiskFull, Failure::Draining] {
            let (cluster, lin, wang) = rich(|_| ()).await;
            cluster.inject([lost]);
            cluster.inject([Fault::Fail(then); 1_000]);
            cases.push(async move {
                let said = submit(&cluster, transfer("t", &lin, &wang, 1), SHORT_MS).await;
                assert_eq!(said, "OUTCOME_UNKNOWN", "{lost:?}, then {then:?}");
            });
        }
    }
    join_all(cases).await;
}

#[tokio::test]
async fn a_silent_leader_leaves_the_outcome_unknown_and_is_left() {
    let (mut cluster, lin, wang) = rich(|config| config.limits.frames_in_flight = 1).await;
    // Nothing more is sent until the stream is abandoned.
    cluster.inject([Fault::Swallow]);
    assert_eq!(submit(&cluster, transfer("t", &lin, &wang, 1), SHORT_MS).await, "OUTCOME_UNKNOWN");
    cluster.client.transfer(transfer("after", &lin, &wang, 1)).await.unwrap();
    assert_eq!(cluster.seen("t"), 1, "an expired request is not resent");
    assert_eq!(cluster.balance(&wang), 1);
}

#[tokio::test]
async fn a_deferred_request_does_not_block_others() {
    let (cluster, lin, wang) = rich(|config| config.limits.frames_in_flight = 1).await;
    cluster.inject([Fault::Defer; 11]);
    let mut waiting = Vec::new();
    for key in (0..10).map(|n| format!("far{n}")) {
        let mut call = Box::pin(submit(&cluster, transfer(&key, &lin, &wang, 1), 60_000));
        until_sent(&cluster, &key, &mut call).await;
        waiting.push(call);
    }
    let said = submit(&cluster, transfer("late", &lin, &wang, 1), SHORT_MS).await;
    assert_eq!(said, "OUTCOME_UNKNOWN");
    assert_eq!(submit(&cluster, transfer("near", &lin, &wang, 1), 10_000).await, "posted");
}

#[tokio::test]
async fn a_request_that_expires_unsent_is_reported_as_not_proposed() {
    let (mut cluster, lin, wang) = rich(|config| config.limits.frames_in_flight = 1).await;
    // The only frame allowed in flight is never answered, so the next request expires in the queue.
    cluster.inject([Fault::Swallow]);
    let mut slow = Box::pin(submit(&cluster, transfer("slow", &lin, &wang, 1), SHORT_MS));
    until_sent(&cluster, "slow", &mut slow).await;
    assert_eq!(submit(&cluster, transfer("behind", &lin, &wang, 1), 100).await, "DEADLINE_PASSED");
    assert_eq!(slow.await, "OUTCOME_UNKNOWN");
    let after = cluster.client.transfer(transfer("after", &lin, &wang, 1)).await;
    assert!(after.is_ok());
    assert_eq!(cluster.seen("behind"), 0);
}

#[tokio::test]
async fn a_sessions_frame_has_its_own_deadline() {
    let (mut cluster, lin, wang) = rich(|_| ()).await;
    cluster.inject([Fault::Swallow]);
    let frame = v1::SessionRequest {
        id: 9,
        requests: vec![wanted(transfer("t", &lin, &wang, 1))],
        timeout_ms: SHORT_MS,
        traceparent: None,
        reads: Vec::new(),
    };
    let stream = futures::stream::iter([frame]);
    let mut answers = cluster.client.session(stream).await.unwrap().into_inner();
    let answer = answers.message().await.unwrap().unwrap();
    assert_eq!((answer.id, said(&answer.outcomes[0])), (9, "OUTCOME_UNKNOWN"));
    assert!(answers.message().await.unwrap().is_none());
}

#[tokio::test]
async fn a_full_gateway_reports_overloaded() {
    let (mut cluster, lin, wang) = rich(|config| config.limits.requests_in_flight = 5).await;
    cluster.elect(0);
    let mut client = cluster.client.clone();
    let first = transfer("first", &lin, &wang, 1);
    let first = tokio::spawn(async move { client.transfer(first).await });
    // The request is admitted and waits. It makes the gateway notice that there is no leader.
    cluster.wait_for(ServingStatus::NotServing).await;
    let requests = (0..10).map(|n| wanted(transfer(&format!("n{n}"), &lin, &wang, 1))).collect();
    let batch =
        within(Duration::from_secs(1), v1::SubmitBatchRequest { requests, reads: Vec::new() });
    let outcomes = cluster.client.submit_batch(batch).await.unwrap().into_inner().outcomes;
    let codes: Vec<_> = outcomes.iter().map(said).collect();
    assert_eq!(codes[..4], ["NO_LEADER"; 4]);
    assert_eq!(codes[4..], ["OVERLOADED"; 6]);
    cluster.elect(1);
    assert!(first.await.unwrap().is_ok());
    // The budget was released.
    let all = (0..5).map(|n| wanted(transfer(&format!("m{n}"), &lin, &wang, 1))).collect();
    let batch = v1::SubmitBatchRequest { requests: all, reads: Vec::new() };
    let outcomes = cluster.client.submit_batch(batch).await.unwrap().into_inner().outcomes;
    assert!(outcomes.iter().all(|outcome| said(outcome) == "posted"));
}

#[tokio::test]
async fn an_idle_link_learns_of_a_new_leader_from_a_read() {
    let (mut cluster, lin, _) = rich(|_| ()).await;
    cluster.elect(2);
    let read = v1::GetAccountRequest { name: lin, stale_ok: false };
    cluster.client.get_account(read).await.unwrap();
    // No write was sent, so only the read's suspicion can have moved the link to node 2.
    cluster.elect(0);
    cluster.kill(2);
    cluster.wait_for(ServingStatus::NotServing).await;
}

/// Random faults from a seed. Each key must move its money once, and every reply must be true.
#[tokio::test]
async fn under_random_faults_every_key_has_one_effect() {
    for seed in 0..6 {
        run_with_faults(seed).await;
    }
}

async fn run_with_faults(seed: u64) {
    let mut random = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1;
    let mut next = move |below: u64| {
        random ^= random << 13;
        random ^= random >> 7;
        random ^= random << 17;
        random % below
    };
    let (mut cluster, lin, wang) = rich(|_| ()).await;
    let faults: Vec<_> = (0..120)
        .map(|_| match next(10) {
            0 => Fault::CutBefore,
            1 | 2 => Fault::CutAfter,
            3 => Fault::Fail(Failure::Overloaded),
            4 => Fault::FailHalf(Failure::NoLeader),
            5 => Fault::ApplyAndFail(Failure::OutcomeUnknown),
            6 => Fault::Garble,
            7 => Fault::FailHalf(Failure::Draining),
            _ => Fault::None,
        })
        .collect();
    cluster.inject(faults);

    let (sender, stream) = mpsc::channel(64);
    let mut answers =
        cluster.client.session(ReceiverStream::new(stream)).await.unwrap().into_inner();
    for id in 0..60 {
        // Every key comes in two frames.
        let keys = (0..5).map(|n| format!("s{}", id / 2 * 5 + n));
        let requests = keys.map(|key| wanted(transfer(&key, &lin, &wang, 1))).collect();
        sender
            .send(v1::SessionRequest {
                id,
                requests,
                timeout_ms: 0,
                traceparent: None,
                reads: Vec::new(),
            })
            .await
            .unwrap();
    }
    let singles = (0..60).map(|n| {
        let mut client = cluster.client.clone();
        let request = transfer(&format!("u{}", n / 2), &lin, &wang, 1);
        async move { client.transfer(request).await }
    });
    let change_leaders = async {
        for leader in [2, 3, 1, 2] {
            tokio::task::yield_now().await;
            cluster.elect(leader);
        }
    };
    let (singles, ()) = tokio::join!(join_all(singles), change_leaders);
    for (n, answer) in singles.into_iter().enumerate() {
        answer.unwrap_or_else(|status| panic!("seed {seed}: single {n}: {status}"));
    }
    for _ in 0..60 {
        let answer = answers.message().await.unwrap().unwrap();
        let codes: Vec<_> = answer.outcomes.iter().map(said).collect();
        assert_eq!(codes, ["posted"; 5], "seed {seed}: frame {}", answer.id);
    }
    assert_eq!(cluster.balance(&wang), 30 * 5 + 30, "seed {seed}");
}
