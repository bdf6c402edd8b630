//! Reads in batches and sessions, and what they cost the nodes.

use std::sync::atomic::Ordering::SeqCst;
use std::time::{Duration, Instant};

use client::{Client, Currency, Freshness, ReadRequest, ReadResult, Request};
use ledger::feature::{LEVEL_5, LEVEL_6};
use serde_json::json;
use wire::convert::{account_id, envelope_id};
use wire::proto::v1;
use wire::proto::v1::read::Query;
use wire::proto::v1::read_result::Result as Answer;

use crate::support::http::Http;
use crate::support::{Cluster, code, said, tenants, yuan};

async fn sdk(cluster: &Cluster) -> Client {
    Client::connect(format!("http://{}", cluster.address)).await.unwrap()
}

/// An envelope of one share, and the claim that empties it.
async fn envelope(cluster: &mut Cluster) -> v1::ClaimEnvelopeRequest {
    let account = cluster.wallet("lin", 100).await;
    let new = v1::CreateEnvelopeRequest {
        idempotency_key: "send".to_owned(),
        sender_account: account.clone(),
        amount: Some(yuan(88)),
        share_count: 1,
        split: v1::EnvelopeSplit::Even.into(),
        ..Default::default()
    };
    let name = cluster.envelopes.create_envelope(new).await.unwrap().into_inner().resource;
    v1::ClaimEnvelopeRequest {
        idempotency_key: "claim".to_owned(),
        name,
        receiver_account: account,
    }
}

#[tokio::test]
async fn a_frame_and_a_batch_read_after_their_requests() {
    let mut cluster = Cluster::start().await;
    let claim = envelope(&mut cluster).await;
    let view = v1::GetEnvelopeRequest { name: claim.name.clone(), stale_ok: false };
    let balance = |name: &str| {
        Some(Query::GetAccount(v1::GetAccountRequest { name: name.to_owned(), stale_ok: true }))
    };
    let reads = [
        Some(Query::GetEnvelope(view.clone())),
        balance(&claim.receiver_account),
        balance(&format!("acc_{:032x}", u128::MAX / 3)),
        None,
    ];
    let reads: Vec<_> = reads.map(|query| v1::Read { query }).into();
    let requests = vec![v1::Request { command: Some(v1::request::Command::ClaimEnvelope(claim)) }];
    let frame = v1::SessionRequest { id: 7, requests, reads: reads.clone(), ..Default::default() };
    let answers = cluster.client.session(futures::stream::iter([frame])).await.unwrap();
    let answer = answers.into_inner().message().await.unwrap().unwrap();
    assert_eq!((answer.id, said(&answer.outcomes[0])), (7, "posted"));
    let results: Vec<_> = answer.results.iter().map(|it| it.result.clone().unwrap()).collect();
    let [
        Answer::Envelope(seen),
        Answer::Account(account),
        Answer::Rejected(missing),
        Answer::Failed(invalid),
    ] = &results[..]
    else {
        panic!("{results:?}");
    };
    assert_eq!(seen, cluster.envelopes.get_envelope(view).await.unwrap().get_ref());
    assert_eq!((seen.state(), &account.posted), (v1::EnvelopeState::Empty, &Some(yuan(100))));
    assert_eq!([&missing.code, &invalid.code], ["ACCOUNT_NOT_FOUND", "INVALID_FIELD"]);

    let mut batch = v1::SubmitBatchRequest { requests: Vec::new(), reads };
    assert_eq!(
        cluster.client.submit_batch(batch.clone()).await.unwrap().get_ref().results,
        answer.results
    );
    batch.reads.resize(257, v1::Read::default());
    assert_eq!(code(&cluster.client.submit_batch(batch).await.unwrap_err()), "INVALID_FIELD");
}

#[tokio::test]
async fn an_http_batch_shows_what_single_reads_show() {
    let mut cluster = Cluster::start().await;
    let v1::ClaimEnvelopeRequest { name, receiver_account, .. } = envelope(&mut cluster).await;
    let mut http = Http::connect(&cluster.http).await;
    let reads = json!([{ "get_envelope": { "name": name } }, { "get_account": { "name": receiver_account } }, { "get_envelope": { "name": "env_1" } }, {}]);
    let answer = http.post("/v1/batches", "k", &json!({ "reads": reads })).await.json();
    let results = &answer["results"];
    assert_eq!(results[0]["envelope"], http.get(&format!("/v1/{name}"), &[]).await.json());
    assert_eq!(
        results[1]["account"],
        http.get(&format!("/v1/{receiver_account}"), &[]).await.json()
    );
    assert_eq!(results[2]["failed"]["errors"][0]["pointer"], "/reads/2/get_envelope/name");
    assert_eq!(results[3]["failed"]["errors"][0]["pointer"], "/reads/3");
}

#[tokio::test]
async fn an_ended_envelope_is_read_again_only_for_its_position() {
    let mut cluster = Cluster::start().await;
    let claim = envelope(&mut cluster).await;
    let id = envelope_id("name", &claim.name).unwrap();
    cluster.envelopes.claim_envelope(claim).await.unwrap();
    let session = sdk(&cluster).await.session();
    let index = async |freshness| {
        let results = session.read(&[ReadRequest::Envelope(id, freshness); 8]).await.unwrap().await;
        let Ok(ReadResult::Envelope(view)) = &results[7] else { panic!("{results:?}") };
        view.position.index
    };
    let began = Instant::now();
    cluster.shared.orders_read.store(0, SeqCst);
    let first = index(Freshness::StaleOk).await;
    cluster.shared.pass(1);
    assert_eq!(index(Freshness::Linearizable).await, first + 1);
    while index(Freshness::StaleOk).await == first {
        assert!(began.elapsed() < Duration::from_secs(20), "the position is frozen");
    }
    let reads = u128::from(cluster.shared.orders_read.load(SeqCst));
    assert!(reads <= 2 + began.elapsed().as_millis() / 100, "{reads}");
}

#[tokio::test]
async fn reads_reach_nodes_together() {
    for level in [LEVEL_5, LEVEL_6] {
        read_together(Cluster::start_at(level).await).await;
    }
}

async fn read_together(mut cluster: Cluster) {
    let (client, mut accounts) = (sdk(&cluster).await, Vec::new());
    for opening in 1..=5 {
        accounts.push(
            account_id("name", &cluster.wallet(&opening.to_string(), opening).await).unwrap(),
        );
    }
    let read = async |freshness| {
        let reads: Vec<_> =
            accounts.iter().map(|id| ReadRequest::Account(*id, freshness)).collect();
        for (result, opening) in client.read_batch(&reads).await.into_iter().zip(1..) {
            assert!(
                matches!(&result, Ok(ReadResult::Account(it)) if it.posted == opening),
                "{result:?}"
            );
        }
        cluster.shared.batches_read.swap(0, SeqCst)
    };
    assert_eq!(read(Freshness::StaleOk).await, 1);
    assert_eq!(read(Freshness::Linearizable).await, 1);
    cluster.elect(2);
    assert!(read(Freshness::Linearizable).await >= 1);
    cluster.shared.batches_fail.store(true, SeqCst);
    assert_eq!(read(Freshness::StaleOk).await, 1);
}

#[tokio::test]
async fn a_read_only_key_reads_in_bulk_and_writes_nothing() {
    let (cluster, [writer, _, reader]) = tenants::start(|_| ()).await;
    let client = sdk(&cluster).await;
    let with_key = |bearer: &str| client.clone().with_api_key(&bearer["Bearer ".len()..]).unwrap();
    let open = [Request::open_account(Currency::CNY)];
    let id = with_key(&writer).send(&open[0]).await.unwrap().account.unwrap();
    let reads = [ReadRequest::Account(id, Freshness::Linearizable)];
    let (client, session) = (with_key(&reader), with_key(&reader).session());
    for written in [session.send(&open).await.unwrap().await, client.send_batch(&open).await] {
        assert_eq!(written[0].as_ref().unwrap_err().code(), Some("PERMISSION_DENIED"));
    }
    for read in [session.read(&reads).await.unwrap().await, client.read_batch(&reads).await] {
        assert!(matches!(&read[0], Ok(ReadResult::Account(it)) if it.id == id), "{read:?}");
    }
    let mut http = Http::connect(&cluster.http).await;
    let headers = [("Authorization", reader.as_str()), ("Content-Type", "application/json")];
    let write = json!({ "idempotency_key": "k", "open_account": { "currency_code": "CNY" } });
    for (requests, status) in [(json!([]), 200), (json!([write]), 403)] {
        let body = json!({ "requests": requests, "reads": [{ "get_account": { "name": id.to_string() } }] }).to_string();
        assert_eq!(
            http.send("POST", "/v1/batches", &headers, Some(body.as_bytes())).await.status,
            status
        );
    }
}
