//! A gateway with API keys: rate limits, and sessions whose key changes. The system tests cover
//! each scope's permissions.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use crate::support::http::Http;
use crate::support::{Cluster, code, said, transfer, wanted};
use access::keyring::{KeyEntry, Keyring, Scope, rate};
use access::{ApiKey, MacKey};
use ledger::TenantId;
use tokio::sync::{mpsc, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Code;
use tonic::transport::{Channel, Endpoint};
use tonic_types::StatusExt;
use wire::proto::v1;
use wire::proto::v1::admin_client::AdminClient;
use wire::proto::v1::clock_client::ClockClient;
use wire::proto::v1::repayments_client::RepaymentsClient;

/// A keyring with one key, of tenant 1 or of the operator, limited to one request a second after
/// `burst`.
fn ring(key: &ApiKey, scope: Scope, burst: u32) -> Arc<Keyring> {
    let secret = MacKey::random().unwrap();
    let tenant = if scope == Scope::Admin { TenantId(0) } else { TenantId(1) };
    let mac = key.mac(&secret);
    let scopes = [scope].into_iter().collect();
    let entry = KeyEntry { name: "shop".into(), tenant, scopes, mac, expires: None };
    let rates = BTreeMap::from([(tenant, rate(tenant, 1, burst).unwrap())]);
    Arc::new(Keyring::new(secret, vec![entry], rates).unwrap())
}

fn shown<T>(key: &ApiKey, message: T) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    let bearer = format!("Bearer {}", key.reveal()).parse().unwrap();
    request.metadata_mut().insert("authorization", bearer);
    request
}

fn requests(count: usize, name: &str) -> Vec<v1::Request> {
    let account = |n: u8| format!("acc_{n:032x}");
    let key = |n: usize| format!("{name} {n}");
    (0..count).map(|n| wanted(transfer(&key(n), &account(1), &account(2), 1))).collect()
}

fn channel(cluster: &Cluster) -> Channel {
    let address = Endpoint::from_shared(format!("http://{}", cluster.address)).unwrap();
    address.connect_lazy()
}

#[tokio::test]
async fn what_is_past_the_rate_is_refused_before_anything_is_proposed() {
    let key = ApiKey::random().unwrap();
    let (_source, keys) = watch::channel(ring(&key, Scope::Tenant, 100));
    let mut cluster = Cluster::start_with_keys(keys).await;
    let batch = v1::SubmitBatchRequest { requests: requests(300, "b"), reads: Vec::new() };
    let answer = cluster.client.submit_batch(shown(&key, batch)).await.unwrap().into_inner();
    let codes: Vec<_> = answer.outcomes.iter().map(said).collect();
    let passed = codes.iter().position(|code| *code == "RATE_LIMITED").unwrap();
    assert!((100..300).contains(&passed), "{passed}");
    assert!(codes[..passed].iter().all(|code| *code == "ACCOUNT_NOT_FOUND"));
    assert!(codes[passed..].iter().all(|code| *code == "RATE_LIMITED"), "the first ones pass");
    assert_eq!((cluster.seen("b 0"), cluster.seen("b 299")), (1, 0));

    // Unary calls eventually hit the limit, and get a retry delay.
    let frames = || cluster.shared.frames.load(Ordering::SeqCst);
    let mut client = cluster.client.clone();
    let refused = loop {
        let before = frames();
        let asked = transfer("u", &format!("acc_{:032x}", 1), &format!("acc_{:032x}", 2), 1);
        let status = client.transfer(shown(&key, asked)).await.unwrap_err();
        if code(&status) == "RATE_LIMITED" {
            assert_eq!(frames(), before);
            break status;
        }
    };
    assert_eq!(refused.code(), Code::ResourceExhausted);
    let wait = refused.get_error_details().retry_info().unwrap().retry_delay.unwrap();
    assert!(!wait.is_zero() && wait.as_millis() <= 1_000, "{wait:?}");
    let asked = v1::GetAccountRequest { name: format!("acc_{:032x}", 1), stale_ok: true };
    let mut codes = Vec::new();
    while !codes.contains(&"RATE_LIMITED") {
        codes.push(code(&client.get_account(shown(&key, asked.clone())).await.unwrap_err()));
    }
}

#[tokio::test]
async fn an_http_request_counts_once_although_it_calls_two_methods() {
    let key = ApiKey::random().unwrap();
    let (_source, keys) = watch::channel(ring(&key, Scope::Tenant, 1));
    let cluster = Cluster::start_with_keys(keys).await;
    let mut http = Http::connect(&cluster.http).await;
    let bearer = format!("Bearer {}", key.reveal());
    let headers = [
        ("Authorization", bearer.as_str()),
        ("Idempotency-Key", "k"),
        ("Content-Type", "application/json"),
    ];
    let body = br#"{"currency_code": "CNY"}"#;
    let opened = http.send("POST", "/v1/accounts", &headers, Some(body)).await.json();
    assert_eq!(opened["account"]["state"], "open", "{opened}");
    let mut statuses = Vec::new();
    for _ in 0..10 {
        statuses.push(http.send("POST", "/v1/accounts", &headers, Some(body)).await.status);
    }
    assert!(statuses.contains(&429), "{statuses:?}");
}

#[tokio::test]
async fn each_of_many_statements_counts_against_the_rate() {
    let key = ApiKey::random().unwrap();
    let (_source, keys) = watch::channel(ring(&key, Scope::Read, 100));
    let mut cluster = Cluster::start_with_keys(keys).await;
    let parents = (1..=300).map(|n| format!("acc_{n:032x}")).collect();
    let asked = v1::BatchListPostingsRequest { parents, ..Default::default() };
    let answer = cluster.client.batch_list_postings(shown(&key, asked)).await.unwrap();
    let passed = answer.into_inner().statements.len();
    assert!((100..300).contains(&passed), "{passed}");
}

#[tokio::test]
async fn each_read_of_a_batch_counts_against_the_rate() {
    let key = ApiKey::random().unwrap();
    let (_source, keys) = watch::channel(ring(&key, Scope::Read, 100));
    let mut cluster = Cluster::start_with_keys(keys).await;
    let asked = v1::GetAccountRequest { name: format!("acc_{:032x}", 1), stale_ok: true };
    let reads = vec![v1::Read { query: Some(v1::read::Query::GetAccount(asked)) }; 256];
    let batch = v1::SubmitBatchRequest { requests: Vec::new(), reads };
    let answer = cluster.client.submit_batch(shown(&key, batch)).await.unwrap().into_inner();
    let passed = answer.results.iter().position(|it| {
        matches!(&it.result, Some(v1::read_result::Result::Failed(no)) if no.code == "RATE_LIMITED")
    });
    assert!(passed >= Some(100), "{passed:?}");
}

#[tokio::test]
async fn a_session_ends_when_its_key_does() {
    let key = ApiKey::random().unwrap();
    let (source, keys) = watch::channel(ring(&key, Scope::Tenant, 100));
    let mut cluster = Cluster::start_with_keys(keys).await;
    let (frames, outgoing) = mpsc::channel(4);
    let opened = cluster.client.session(shown(&key, ReceiverStream::new(outgoing)));
    let mut answers = opened.await.unwrap().into_inner();
    let frame = |id, count| {
        let requests = requests(count, &format!("s{id}"));
        v1::SessionRequest {
            id,
            requests,
            timeout_ms: 10_000,
            traceparent: None,
            reads: Vec::new(),
        }
    };
    frames.send(frame(1, 300)).await.unwrap();
    let first = answers.message().await.unwrap().unwrap();
    assert_eq!(said(&first.outcomes[0]), "ACCOUNT_NOT_FOUND");
    assert_eq!(said(&first.outcomes[299]), "RATE_LIMITED", "each request of a frame counts");

    source.send_replace(ring(&ApiKey::random().unwrap(), Scope::Tenant, 100));
    frames.send(frame(2, 1)).await.unwrap();
    let ended = answers.message().await.unwrap_err();
    assert_eq!((code(&ended), ended.code()), ("UNAUTHENTICATED", Code::Unauthenticated));
    assert_eq!(cluster.seen("s2 0"), 0);
}

#[tokio::test]
async fn only_an_operator_audits_reads_everything_and_speaks_for_banks() {
    for (scope, expected) in [
        (Scope::Read, Some("PERMISSION_DENIED")),
        (Scope::Tenant, Some("PERMISSION_DENIED")),
        (Scope::Admin, None),
    ] {
        let key = ApiKey::random().unwrap();
        let (_source, keys) = watch::channel(ring(&key, scope, 100));
        let cluster = Cluster::start_with_keys(keys).await;
        let mut client = AdminClient::new(channel(&cluster));
        let audited = client.audit(shown(&key, v1::AuditRequest {})).await;
        assert_eq!(audited.err().map(|status| code(&status)), expected, "{scope:?}");
        let all = v1::ReadAllRequest::default();
        let read = client.read_all(shown(&key, all.clone())).await;
        assert_eq!(read.err().map(|status| code(&status)), expected, "{scope:?}");
        let resolve = v1::ResolveRepaymentRequest {
            idempotency_key: "r".into(),
            name: "rep_0192000000008400800000000deadb12".into(),
            verdict: v1::BankVerdict::NotPaid.into(),
            is_funding: false,
        };
        let mut repayments = RepaymentsClient::new(channel(&cluster));
        let resolved = repayments.resolve_repayment(shown(&key, resolve)).await;
        let is_denied = resolved.is_err_and(|status| code(&status) == "PERMISSION_DENIED");
        assert_eq!(is_denied, expected.is_some(), "{scope:?}");
        let correct = shown(&key, v1::CorrectRepaymentRequest::default());
        let corrected = repayments.correct_repayment(correct).await.unwrap_err();
        assert_eq!(code(&corrected), expected.unwrap_or("MISSING_KEY"), "{scope:?}");
        let settle = shown(&key, v1::SettleBankDayRequest::default());
        let settled = repayments.settle_bank_day(settle).await.unwrap_err();
        assert_eq!(code(&settled), expected.unwrap_or("MISSING_KEY"), "{scope:?}");
        let clear = shown(&key, v1::ClearSuspenseRequest::default());
        let cleared = repayments.clear_suspense(clear).await.unwrap_err();
        assert_eq!(code(&cleared), expected.unwrap_or("MISSING_KEY"), "{scope:?}");
        let listed = client.list_unclaimed(shown(&key, v1::ListUnclaimedRequest::default())).await;
        assert_eq!(listed.err().map(|status| code(&status)), expected, "{scope:?}");
        let release = v1::ReleaseUnclaimedRequest {
            idempotency_key: "u".into(),
            name: "unclaimed/ord_0192000000008200800000000deadb12".into(),
            credit_account: format!("acc_{:032x}", 1),
        };
        let released = client.release_unclaimed(shown(&key, release)).await.unwrap_err();
        assert_eq!(code(&released), expected.unwrap_or("ORDER_NOT_FOUND"), "{scope:?}");
        let bearer = format!("Bearer {}", key.reveal());
        let headers = [
            ("Idempotency-Key", "h"),
            ("Content-Type", "application/json"),
            ("Authorization", bearer.as_str()),
        ];
        let mut http = Http::connect(&cluster.http).await;
        for (method, target) in [
            ("GET", "/v1/unclaimed?limit=-1"),
            ("POST", "/v1/unclaimed/x:release"),
            ("GET", "/v1/suspense"),
            ("POST", "/v1/suspense:clear"),
            ("POST", "/v1/repayments/x:resolve"),
            ("POST", "/v1/suspense:write-down"),
            ("POST", "/v1/repayments/x:correct"),
            ("POST", "/v1/bank-settlements"),
        ] {
            // JSON is read before the scope is checked, and this field cannot be left out.
            let body = if target.ends_with(":correct") { r#"{"listed_minor": 0}"# } else { "" };
            let answer = http.send(method, target, &headers, Some(body.as_bytes())).await;
            assert_eq!(answer.code(), expected.unwrap_or("INVALID_FIELD"), "{scope:?} {target}");
        }
        let nobody = client.read_all(all).await.unwrap_err();
        assert_eq!(code(&nobody), "UNAUTHENTICATED");
        let frames = cluster.shared.frames.load(Ordering::SeqCst);
        assert_eq!(frames > 0, scope == Scope::Admin, "nothing is proposed for others");
    }
}

#[tokio::test]
async fn a_full_export_needs_a_known_currency() {
    let cluster = Cluster::start().await;
    let mut client = AdminClient::new(channel(&cluster));
    let refused = client.read_all(v1::ReadAllRequest { currency_code: "YEN".into() }).await;
    assert_eq!(code(&refused.unwrap_err()), "INVALID_FIELD");
    assert_eq!(cluster.shared.frames.load(Ordering::SeqCst), 0);
}

#[tokio::test]
async fn only_an_operator_repays_a_card_that_is_not_bound() {
    for (scope, card, expected) in [
        (Scope::Tenant, "sim/tok_1", "PERMISSION_DENIED"),
        (Scope::Tenant, "card_0000000000000001", "ORDER_NOT_FOUND"),
        (Scope::Admin, "sim/tok_1", "ACCOUNT_NOT_FOUND"),
    ] {
        let key = ApiKey::random().unwrap();
        let (_source, keys) = watch::channel(ring(&key, scope, 100));
        let mut cluster = Cluster::start_with_keys(keys).await;
        let payer = "acc_01920000000070008000000000000001";
        let asked = v1::CreateRepaymentRequest {
            idempotency_key: "r".into(),
            payer_account: payer.into(),
            card: card.into(),
            amount: Some(crate::support::yuan(100)),
            from_card: String::new(),
            portion: 0,
            no_wait: false,
        };
        let refused = cluster.repayments.create_repayment(shown(&key, asked)).await.unwrap_err();
        assert_eq!(code(&refused), expected);

        let amount = serde_json::json!({ "amount": 100, "currency": "CNY" });
        let body = serde_json::json!({ "payer_account": payer, "card": card, "amount": amount });
        let (body, bearer) = (body.to_string(), format!("Bearer {}", key.reveal()));
        let headers = [
            ("Idempotency-Key", "h"),
            ("Content-Type", "application/json"),
            ("Authorization", &bearer),
        ];
        let mut http = Http::connect(&cluster.http).await;
        let refused = http.send("POST", "/v1/repayments", &headers, Some(body.as_bytes())).await;
        assert_eq!(refused.code(), expected);
    }
}

#[tokio::test]
async fn any_key_reads_the_clock_and_only_an_operator_may_ask_to_advance_it() {
    for (scope, refusal) in
        [(Scope::Tenant, "PERMISSION_DENIED"), (Scope::Admin, "TEST_CLOCK_ABSENT")]
    {
        let key = ApiKey::random().unwrap();
        let (_source, keys) = watch::channel(ring(&key, scope, 100));
        let cluster = Cluster::start_with_keys(keys).await;
        let mut clock = ClockClient::new(channel(&cluster));
        let read = clock.get_clock(shown(&key, v1::GetClockRequest {})).await.unwrap();
        assert!(!read.into_inner().is_test_clock);
        let advance = clock.advance_clock(shown(&key, v1::AdvanceClockRequest::default())).await;
        assert_eq!(code(&advance.unwrap_err()), refusal);
    }
}
