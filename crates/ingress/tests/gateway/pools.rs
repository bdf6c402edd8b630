//! One tenant cannot use up what all tenants share.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::stream::FuturesUnordered;
use futures::{StreamExt, poll};
use gateway::{TenantPool, Topology};
use ledger::{Shards, TenantId};
use serde_json::json;
use tokio::time::timeout;
use tonic_health::pb::health_check_response::ServingStatus;
use wire::proto::v1;

use crate::support::http::Http;
use crate::support::tenants::{self, authorized};
use crate::support::{Cluster, code, said, transfer, wanted, within};
use crate::threads::until;

#[tokio::test]
async fn stalled_uploads_leave_room_for_another_tenants_payroll() {
    let (cluster, [staller, other, reader]) = tenants::start_on(3, |_| ()).await;
    let stall = async |bearer: &str| {
        let mut http = Http::connect(&cluster.http).await;
        let head = format!(
            "POST /v1/payrolls HTTP/1.1\r\nHost: test\r\nAuthorization: {bearer}\r\nGrpc-Timeout: 60S\r\n\
             Content-Type: application/json\r\nContent-Length: 100\r\n\r\n{{"
        );
        http.write(head.as_bytes()).await;
        timeout(Duration::from_secs(30), http.read("POST")).await.unwrap().code()
    };
    assert_eq!(stall(&reader).await, "PERMISSION_DENIED");
    let mut uploads: FuturesUnordered<_> = (0..40).map(|_| stall(&staller)).collect();
    for _ in 16..40 {
        assert_eq!(uploads.next().await.unwrap(), "OVERLOADED");
    }
    let payroll = json!({
        "payer_account": format!("acc_{:032x}", 1),
        "batch": "december",
        "amount": { "amount": 1, "currency": "CNY" },
        "rows": [{ "id": "1", "account": format!("acc_{:032x}", 2), "units_minor": 1 }],
    });
    let headers = [("Authorization", other.as_str()), ("Content-Type", "application/json")];
    let (mut http, body) = (Http::connect(&cluster.http).await, payroll.to_string());
    let answer = http.send("POST", "/v1/payrolls", &headers, Some(body.as_bytes())).await;
    assert_eq!(answer.code(), "ACCOUNT_NOT_FOUND", "it reached the shard");
}

#[tokio::test]
async fn small_batches_that_wait_for_a_leader_keep_no_other_batch_out() {
    let mut cluster = Cluster::start().await;
    let (lin, wang) = (cluster.wallet("lin", 1_000).await, cluster.wallet("wang", 0).await);
    cluster.elect(0);
    let mut waiting = Vec::new();
    for n in 1..=40 {
        let amount = json!({ "amount": 1, "currency": "CNY" });
        let transfer = json!({ "debit_account": lin, "credit_account": wang, "amount": amount });
        let body =
            json!({ "requests": [{ "idempotency_key": n.to_string(), "transfer": transfer }] });
        let mut http = Http::connect(&cluster.http).await;
        waiting.push(tokio::spawn(async move {
            let headers = [("Grpc-Timeout", "60S"), ("Content-Type", "application/json")];
            http.send("POST", "/v1/batches", &headers, Some(body.to_string().as_bytes())).await
        }));
        until(|| cluster.vitals.requests_in_flight() == n).await;
    }
    cluster.elect(1);
    futures::future::try_join_all(waiting).await.unwrap();
    assert_eq!(cluster.balance(&wang), 40);
}

/// A cluster whose shard 0 works, and whose shard 1 has no leader.
async fn with_a_stalled_group() -> Cluster {
    let cluster = Cluster::start_leaderless(|config| {
        let nodes = &config.topology.replicas()[0];
        config.topology = Topology::everywhere(Shards::new(2).unwrap(), nodes);
    })
    .await;
    *cluster.shared.leaderless.lock().unwrap() = Some(1);
    cluster.elect(1);
    cluster.wait_for(ServingStatus::Serving).await;
    cluster
}

/// Sends transfers between two unknown accounts of a shard, and returns how often each code came back.
async fn send_batch(address: String, shard: u16, count: usize) -> BTreeMap<String, usize> {
    let [debit, credit] = [1, 2].map(|it| format!("acc_{:032x}", 0x800 * shard + it));
    let amount = json!({ "amount": 1, "currency": "CNY" });
    let transfer = json!({ "debit_account": debit, "credit_account": credit, "amount": amount });
    let items = (0..count).map(|n| format!(r#"{{"idempotency_key":"{n}","transfer":{transfer}}}"#));
    let body = format!(r#"{{"requests":[{}]}}"#, Vec::from_iter(items).join(","));
    let headers = [("Grpc-Timeout", "60S"), ("Content-Type", "application/json")];
    let mut http = Http::connect(&address).await;
    let answer = http.send("POST", "/v1/batches", &headers, Some(body.as_bytes())).await;
    assert_eq!(answer.status, 200, "{}", answer.text());
    let codes = ["ACCOUNT_NOT_FOUND", "NO_LEADER", "OVERLOADED"];
    let count = |code| (code, answer.text().matches(&format!(r#""code":"{code}""#)).count());
    codes.map(count).into_iter().filter(|it| it.1 > 0).map(|(code, n)| (code.into(), n)).collect()
}

#[tokio::test]
async fn large_batches_that_wait_for_a_stalled_group_keep_no_other_batch_out() {
    let cluster = with_a_stalled_group().await;
    for waiting in 1..=16 {
        tokio::spawn(send_batch(cluster.http.clone(), 1, 500));
        until(|| cluster.vitals.requests_in_flight() == 500 * waiting).await;
    }
    let codes = send_batch(cluster.http.clone(), 0, 500).await;
    assert_eq!(codes, [("ACCOUNT_NOT_FOUND".into(), 500)].into());
    assert_eq!(cluster.vitals.requests_in_flight(), 8_000, "they go on waiting");
}

/// Sends a payroll between two unknown accounts of a shard, and returns the error's code.
async fn send_payroll(address: String, shard: u16, count: usize) -> String {
    let [payer, payee] = [1, 2].map(|it| format!("acc_{:032x}", 0x800 * shard + it));
    let row = |n: usize| json!({ "id": n.to_string(), "account": payee, "units_minor": 1 });
    let body = json!({
        "payer_account": payer,
        "batch": "december",
        "amount": { "amount": count, "currency": "CNY" },
        "rows": Vec::from_iter((0..count).map(row)),
    });
    let headers = [("Grpc-Timeout", "60S"), ("Content-Type", "application/json")];
    let (mut http, body) = (Http::connect(&address).await, body.to_string());
    http.send("POST", "/v1/payrolls", &headers, Some(body.as_bytes())).await.code()
}

#[tokio::test]
async fn large_payrolls_that_wait_for_a_stalled_group_keep_no_other_payroll_out() {
    let cluster = with_a_stalled_group().await;
    for waiting in 1..=16 {
        tokio::spawn(send_payroll(cluster.http.clone(), 1, 1_500));
        until(|| cluster.vitals.requests_in_flight() == 1_500 * waiting).await;
    }
    assert_eq!(send_payroll(cluster.http.clone(), 0, 1_500).await, "ACCOUNT_NOT_FOUND");
    assert_eq!(cluster.vitals.requests_in_flight(), 24_000, "they go on waiting");
}

#[tokio::test]
async fn full_batches_stop_waiting_for_a_stalled_group_before_they_fill_the_gateway() {
    let cluster = with_a_stalled_group().await;
    let send = |_| send_batch(cluster.http.clone(), 1, 8_192);
    let stalled = futures::future::join_all((0..8).map(send));
    for codes in timeout(Duration::from_secs(50), stalled).await.unwrap() {
        assert_eq!(codes, [("NO_LEADER".into(), 8_192)].into());
    }
    assert_eq!(cluster.vitals.requests_in_flight(), 0);
}

#[tokio::test]
async fn a_tenant_gets_three_quarters_of_the_requests_in_flight() {
    let (mut cluster, [large, small, _]) =
        tenants::start(|config| config.limits.requests_in_flight = 40).await;
    let pay = |n: u32| {
        transfer(&n.to_string(), &format!("acc_{:032x}", 1), &format!("acc_{:032x}", 2), 1)
    };
    let batch = v1::SubmitBatchRequest {
        requests: (0..40).map(pay).map(wanted).collect(),
        reads: Vec::new(),
    };
    cluster.elect(0);
    let (mut client, mut request) = (cluster.client.clone(), authorized(&large, batch.clone()));
    request.set_timeout(Duration::from_secs(60));
    let waiting = tokio::spawn(async move { client.submit_batch(request).await });
    // The batch is how the gateway learns that the leader is gone.
    cluster.wait_for(ServingStatus::NotServing).await;
    let mut request = authorized(&small, pay(99));
    request.set_timeout(Duration::from_secs(2));
    let status = cluster.client.transfer(request).await.unwrap_err();
    assert!(status.code() == tonic::Code::Cancelled || code(&status) == "NO_LEADER", "{status:?}");
    cluster.elect(1);
    let first = waiting.await.unwrap();
    for answer in [first, cluster.client.submit_batch(authorized(&large, batch)).await] {
        let outcomes = answer.unwrap().into_inner().outcomes;
        let admitted = outcomes.iter().position(|outcome| said(outcome) == "OVERLOADED");
        assert_eq!(admitted, Some(31), "30, and the reserve of its priority");
    }
}

#[tokio::test]
async fn a_batch_that_fills_the_gateway_leaves_room_for_a_single_call_and_its_refused_keys_free() {
    let mut cluster = Cluster::start_with(|config| config.limits.requests_in_flight = 64).await;
    let (lin, wang) = (cluster.wallet("lin", 1_000).await, cluster.wallet("wang", 0).await);
    let batch = |numbers: std::ops::Range<u32>| {
        let requests = numbers.map(|n| wanted(transfer(&n.to_string(), &lin, &wang, 1))).collect();
        within(Duration::from_secs(60), v1::SubmitBatchRequest { requests, reads: Vec::new() })
    };
    cluster.elect(0);
    let (mut client, request) = (cluster.client.clone(), batch(0..100));
    let flood = tokio::spawn(async move { client.submit_batch(request).await });
    until(|| cluster.vitals.requests_in_flight() == 66).await;
    let (mut client, request) = (cluster.client.clone(), transfer("single", &lin, &wang, 1));
    let single = tokio::spawn(async move { client.transfer(request).await });
    until(|| cluster.vitals.requests_in_flight() == 67).await;
    cluster.elect(1);
    single.await.unwrap().unwrap();

    let outcomes = flood.await.unwrap().unwrap().into_inner().outcomes;
    let codes: Vec<_> = outcomes.iter().map(said).collect();
    assert_eq!(codes, [vec!["posted"; 66], vec!["OVERLOADED"; 34]].concat());
    let Some(v1::outcome::Result::Failed(refusal)) = &outcomes[66].result else { unreachable!() };
    assert!(refusal.retryable && !refusal.outcome_unknown, "{refusal:?}");
    assert!(refusal.message.contains("too many requests in flight"), "{refusal:?}");
    cluster.client.submit_batch(batch(66..100)).await.unwrap();
    assert_eq!(cluster.balance(&wang), 101);
}

#[tokio::test]
async fn a_tenant_does_not_wait_behind_anothers_backlog() {
    let pool = TenantPool::new(1, 1);
    let held = pool.acquire(TenantId(1)).await;
    let mut waiting = [1, 1, 1, 2].map(|tenant| Box::pin(pool.acquire(TenantId(tenant))));
    for waiter in &mut waiting {
        assert!(poll!(waiter).is_pending());
    }
    drop(held);
    assert_eq!(futures::future::select_all(waiting).await.1, 3);
}
