//! What ordinary HTTP and gRPC clients expect: HEAD, challenges, times, small trailers, and downloads at their own pace.

use std::time::Duration;

use futures::TryStreamExt;
use products::BusinessDate;
use prost_types::Timestamp;
use serde_json::json;
use tonic::transport::Endpoint;
use tonic_types::StatusExt;
use wire::proto::v1;
use wire::proto::v1::audit_log_client::AuditLogClient;
use wire::proto::v1::bills_client::BillsClient;
use wire::proto::v1::lists_client::ListsClient;
use wire::proto::v1::transfers_client::TransfersClient;

use crate::support::http::Http;
use crate::support::{Cluster, code, tenants, transfer, wanted, within};

const DAY_MS: u64 = 86_400_000;

#[tokio::test]
async fn head_answers_like_get_without_a_body() {
    let mut cluster = Cluster::start().await;
    let account = format!("/v1/{}", cluster.wallet("lin", 1).await);
    // On one connection, a stray body would be read as the next response.
    let mut http = Http::connect(&cluster.http).await;
    let bill =
        http.send("HEAD", &format!("{account}/bills/2020-01-01/csv?kind=funds"), &[], None).await;
    assert_eq!((bill.status, bill.header("content-type")), (200, Some("text/csv; charset=utf-8")));
    for path in [&account, "/v1/accounts/acc_x", "/openapi.json", "/docs", "/docs/", "/docs/errors"]
    {
        let (head, get) = (http.send("HEAD", path, &[], None).await, http.get(path, &[]).await);
        assert_eq!(head.status, get.status, "{path}");
        for name in ["content-type", "content-length"] {
            assert_eq!(head.header(name), get.header(name), "{path}");
        }
    }
    assert_eq!(http.send("HEAD", "/v1/batches", &[], None).await.status, 405);
}

#[tokio::test]
async fn an_empty_filter_does_not_list_everything() {
    let cluster = Cluster::start().await;
    let mut http = Http::connect(&cluster.http).await;
    for path in [
        "/v1/charges?account=",
        "/v1/transfers?account=",
        "/v1/refunds?charge=",
        "/v1/services?stage=",
        "/v1/audit/records?actor=",
        "/v1/audit/records?subject=",
    ] {
        let answer = http.get(path, &[]).await;
        assert_eq!(
            (answer.status, answer.header("content-type")),
            (400, Some("application/problem+json")),
            "{path}"
        );
    }
}

#[tokio::test]
async fn an_empty_filter_is_refused_over_grpc() {
    let cluster = Cluster::start().await;
    let endpoint = Endpoint::from_shared(format!("http://{}", cluster.address)).unwrap();
    let (channel, empty) = (endpoint.connect_lazy(), || Some(String::new()));
    let transfers = v1::ListTransfersRequest { account: empty(), ..Default::default() };
    let holds = v1::ListHoldsRequest { account: empty(), ..Default::default() };
    let refunds = v1::ListRefundsRequest { charge: empty(), ..Default::default() };
    let records = v1::ListAuditRecordsRequest { actor: empty(), ..Default::default() };
    let mut lists = ListsClient::new(channel.clone());
    for (field, status) in [
        ("account", TransfersClient::new(channel.clone()).list_transfers(transfers).await.err()),
        ("account", lists.list_holds(holds).await.err()),
        ("charge", lists.list_refunds(refunds).await.err()),
        ("actor", AuditLogClient::new(channel).list_audit_records(records).await.err()),
    ] {
        let said = status.expect(field).message().to_owned();
        assert!(said.contains(&format!("{field}: is empty")), "{said}");
    }
}

#[tokio::test]
async fn a_401_names_the_scheme() {
    let (cluster, _) = tenants::start(|_| ()).await;
    let mut http = Http::connect(&cluster.http).await;
    let unknown = format!("Bearer pk_{:064}", 0);
    for header in [("Accept", "*/*"), ("Authorization", "Basic eA=="), ("Authorization", &unknown)]
    {
        let answer = http.get("/v1/accounts/acc_x", &[header]).await;
        assert_eq!(answer.status, 401);
        assert_eq!(answer.header("www-authenticate"), Some("Bearer realm=\"paycore\""));
    }
    let bank = http.send("POST", "/v1/banks/sim:notify", &[], None).await;
    assert_eq!(bank.header("www-authenticate"), Some("PAYCORE-HMAC-SHA256 realm=\"paycore\""));
}

#[tokio::test]
async fn every_rfc_3339_time_is_taken_and_none_without_a_zone() {
    let mut cluster = Cluster::start().await;
    let lin = cluster.wallet("lin", 1).await;
    let mut http = Http::connect(&cluster.http).await;
    for query in [
        format!("/v1/{lin}/balance?at"),
        format!("/v1/{lin}/postings?since"),
        format!("/v1/{lin}/postings?until"),
        format!("/v1/{lin}/summary?until=9999-12-31T23:59:59.999999Z&since"),
        "/v1/tables/cards?at".to_owned(),
    ] {
        for time in [
            "2026-12-27T08:00:00.123456%2B08:00",
            "2026-12-27%2008:00:00+08:00",
            "2026-12-27t00:00:00.123456789012z",
            "2016-12-31T23:59:60-00:00",
            "1970-01-01T00:00:00%2B08:00",
            "0001-01-01T00:00:00Z",
        ] {
            let answer = http.get(&format!("{query}={time}"), &[]).await;
            assert_eq!(answer.status, 200, "{query}={time}: {}", answer.text());
        }
        for time in ["2026-12-27", "2026-12-27T00:00:00", "2026-12-27T00:00:00.5"] {
            let answer = http.get(&format!("{query}={time}"), &[]).await;
            assert_eq!(answer.code(), "INVALID_FIELD");
            assert!(answer.text().contains("has no time zone"), "{}", answer.text());
        }
    }
}

#[tokio::test]
async fn a_microsecond_decides_on_which_side_a_posting_lies() {
    let mut cluster = Cluster::start().await;
    let lin = cluster.wallet("lin", 1).await;
    let posted = wire::convert::timestamp(cluster.shared.ledger.lock().unwrap().now());
    let mut http = Http::connect(&cluster.http).await;
    for (nanos, since, until, balance) in [(-1_000, 1, 0, 0), (0, 1, 0, 1), (1_000, 0, 1, 1)] {
        let time = Timestamp { nanos: posted.nanos + nanos, ..posted }.normalized();
        let mut get =
            async |query: &str| http.get(&format!("/v1/{lin}/{query}={time}"), &[]).await.json();
        assert_eq!(get("postings?since").await["data"].as_array().unwrap().len(), since);
        assert_eq!(get("postings?until").await["data"].as_array().unwrap().len(), until);
        assert_eq!(get("balance?at").await["balance"]["amount"], balance);
    }
}

#[tokio::test]
async fn error_details_fit_8_kib_of_trailers_and_http_lists_every_field() {
    let mut cluster = Cluster::start().await;
    let lin = cluster.wallet("lin", 1).await;
    let request = v1::MultiTransferRequest {
        idempotency_key: "k".into(),
        initiator_account: lin.clone(),
        currency_code: "CNY".into(),
        legs: vec![v1::TransferLeg::default(); 64],
        ..Default::default()
    };
    let legs = cluster.client.multi_transfer(request).await.unwrap_err();
    let details = legs.get_error_details();
    let listed = details.bad_request().unwrap().field_violations.len();
    let omitted = &details.error_info().unwrap().metadata["violations_omitted"];
    assert!(listed >= 10, "{listed}");
    assert_eq!(listed + omitted.parse::<usize>().unwrap(), 3 * 64);

    let long = "账".repeat(10_000);
    let long = wire::status::refusal(&wire::convert::Refusal::field(long.clone(), long));
    for status in [legs, long] {
        assert_eq!(code(&status), "INVALID_FIELD");
        let response = status.into_http::<()>();
        let sizes =
            response.headers().iter().map(|(name, value)| name.as_str().len() + value.len() + 32);
        assert!(sizes.sum::<usize>() < 8_000);
    }

    let body =
        json!({ "initiator_account": lin, "currency_code": "CNY", "legs": vec![json!({}); 64] });
    let answer = Http::connect(&cluster.http).await.post("/v1/multi-transfers", "k", &body).await;
    assert_eq!(answer.places().len(), 3 * 64);
}

#[tokio::test]
async fn a_bill_can_be_read_after_the_calls_deadline() {
    let mut cluster = Cluster::start().await;
    let (lin, shop) = (cluster.wallet("lin", 5_000).await, cluster.wallet("shop", 0).await);
    // Log time now stands still, so midnight cannot divide the postings.
    cluster.shared.pass(DAY_MS);
    let date = BusinessDate::at(cluster.shared.ledger.lock().unwrap().now()).to_string();
    let requests = (0..5_000).map(|n| wanted(transfer(&n.to_string(), &lin, &shop, 1))).collect();
    cluster
        .client
        .submit_batch(v1::SubmitBatchRequest { requests, reads: Vec::new() })
        .await
        .unwrap();
    cluster.shared.pass(DAY_MS);

    let endpoint = Endpoint::from_shared(format!("http://{}", cluster.address)).unwrap();
    let mut bills = BillsClient::new(endpoint.initial_stream_window_size(16_384).connect_lazy());
    let request = v1::DownloadBillRequest { account: shop, date, kind: v1::BillKind::Funds.into() };
    let deadline = Duration::from_secs(3);
    let parts = bills.download_bill(within(deadline, request)).await.unwrap().into_inner();
    // A sleep is right here: the condition being waited for is the deadline itself.
    tokio::time::sleep(deadline).await;
    let parts: Vec<_> = parts.try_collect().await.unwrap();
    assert_eq!(parts.last().unwrap().rows, 5_000);
}
