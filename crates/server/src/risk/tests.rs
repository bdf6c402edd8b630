//! The client against an engine on loopback, which decides by a payment's amount.

use std::convert::Infallible;

use futures::future::join_all;
use http::{Request, Response};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::*;

const ALLOWED: u64 = 1;
const DENIED: u64 = 2;
const GARBLED: u64 = 3;
/// These three spoil the whole request.
const LEFT_OUT: u64 = 4;
const FAILED: u64 = 5;
const STALLED: u64 = 6;

/// The tenants of the payments in each request.
type Seen = Arc<Mutex<Vec<Vec<u64>>>>;

async fn answer(request: Request<Incoming>, seen: Seen) -> Result<Response<String>, Infallible> {
    let body = request.into_body().collect().await.unwrap().to_bytes();
    let question: Value = serde_json::from_slice(&body).unwrap();
    let payments = question.get("payments").unwrap().as_array().unwrap();
    let column = |name: &str| -> Vec<u64> {
        payments.iter().map(|it| it.get(name).unwrap().as_u64().unwrap()).collect()
    };
    seen.lock().unwrap().push(column("tenant"));
    let amounts = column("units_minor");
    if amounts.contains(&STALLED) {
        std::future::pending::<()>().await;
    }
    tokio::time::sleep(Duration::from_millis(20)).await;
    let verdicts = amounts.iter().filter_map(|amount| match *amount {
        ALLOWED => Some(json!("allow")),
        DENIED => Some(json!("deny")),
        GARBLED => Some(json!({"score": 7})),
        _ => None,
    });
    let response = Response::builder().status(if amounts.contains(&FAILED) { 500 } else { 200 });
    Ok(response.body(json!({"verdicts": Vec::from_iter(verdicts)}).to_string()).unwrap())
}

async fn start(timeout_s: u64) -> (Arc<dyn RiskEngine>, Seen) {
    let (listener, seen) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), Seen::default());
    let url = format!("http://{}/", listener.local_addr().unwrap()).parse().unwrap();
    let shared = Arc::clone(&seen);
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let seen = Arc::clone(&shared);
            let service = service_fn(move |request| answer(request, Arc::clone(&seen)));
            tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
        }
    });
    let client = app::outbound::trusting([]).no_proxy().build().unwrap();
    (Arc::new(Engine::new(client, url, Duration::from_secs(timeout_s), Verdict::Hold)), seen)
}

fn payment(tenant: u32, amount: u64) -> Payment {
    Payment {
        tenant,
        key: String::new(),
        by: "transfer",
        payer: String::new(),
        payees: Vec::new(),
        units_minor: Some(amount),
        currency: None,
        proof: None,
    }
}

#[tokio::test]
async fn a_tenants_calls_share_requests_and_each_gets_its_own_verdicts() {
    let (engine, seen) = start(60).await;
    let kinds = [(ALLOWED, Verdict::Allow), (DENIED, Verdict::Deny), (GARBLED, Verdict::Hold)];
    let calls = (0..600).zip([1, 2].into_iter().cycle()).map(|(number, tenant)| {
        let own = kinds.into_iter().cycle().skip(number % 7).take(if number < 100 { 2 } else { 1 });
        let (amounts, expected): (Vec<_>, Vec<_>) = own.unzip();
        let verdicts = engine.judge(amounts.into_iter().map(|it| payment(tenant, it)).collect());
        verdicts.map(move |verdicts| assert_eq!(verdicts, expected))
    });
    join_all(calls).await;
    let mut seen = seen.lock().unwrap().clone();
    seen.sort();
    assert_eq!(seen, [vec![1; 94], vec![1; 256], vec![2; 94], vec![2; 256]]);
}

#[tokio::test]
async fn a_payment_that_spoils_a_request_harms_no_other() {
    let (engine, _) = start(2).await;
    let spoiled = [(1, LEFT_OUT), (2, FAILED), (3, STALLED)].map(|(tenant, amount)| {
        join_all([ALLOWED, amount, DENIED].map(|it| engine.judge(vec![payment(tenant, it)])))
    });
    for verdicts in join_all(spoiled).await {
        assert_eq!(verdicts.concat(), [Verdict::Allow, Verdict::Hold, Verdict::Deny]);
    }
}

#[tokio::test]
async fn a_slow_answer_holds_up_no_later_payment() {
    let (engine, seen) = start(60).await;
    let mut stalled = engine.judge(vec![payment(1, STALLED)]);
    while seen.lock().unwrap().is_empty() {
        tokio::task::yield_now().await;
    }
    assert_eq!(engine.judge(vec![payment(1, ALLOWED)]).await, [Verdict::Allow]);
    assert!((&mut stalled).now_or_never().is_none());
}
