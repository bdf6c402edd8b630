//! Repayments, top-ups, charges, their payments and refunds, in batches and sessions.

use std::sync::Arc;
use std::time::Duration;

use access::MacKey;
use client::{ChargeRequest, Client, Currency, Money, TenantId};
use futures::channel::mpsc;
use futures::future::{BoxFuture, join_all, ready};
use futures::{FutureExt, stream};
use gateway::{Meter, Options, Passwords, Payment, RiskEngine, Verdict};
use serde_json::{Value, json};
use tokio::sync::watch;
use tonic_health::pb::health_check_response::ServingStatus;
use wire::Unary;
use wire::card_banks::{BankNews, BankSaid, CardBanks, CardBill, CardToken, HolderCheck, News};
use wire::convert::{CardNumber, account_id};
use wire::proto::v1;
use wire::proto::v1::request::Command;
use wire::session::{batched, batched_methods};

use crate::support::http::Http;
use crate::support::tenants::{self, authorized};
use crate::support::{Cluster, said, transfer, wanted, within, yuan};

/// Gives a token for every card, and does nothing else.
#[derive(Debug)]
struct Bank;

impl CardBanks for Bank {
    fn list(
        &self,
        _: u16,
        _: wire::card_banks::ListQuery,
    ) -> BoxFuture<'static, Result<wire::card_banks::ListPage, wire::card_banks::NoList>> {
        Box::pin(async { Err(wire::card_banks::NoList::Unsupported) })
    }

    fn file(
        &self,
        _: u16,
        _: products::BusinessDate,
        _: String,
    ) -> BoxFuture<'static, Option<wire::card_banks::FilePage>> {
        Box::pin(async { None })
    }

    fn token(&self, _: u16, _: CardNumber) -> BoxFuture<'static, BankSaid<CardToken>> {
        ready(BankSaid::This(CardToken { token: "tok_1".into(), funding: None })).boxed()
    }

    fn check_holder(
        &self,
        _: u16,
        _: products::customer::CheckId,
        _: HolderCheck,
    ) -> BoxFuture<'static, BankSaid<products::customer::BankVerdict>> {
        ready(BankSaid::NotKnown).boxed()
    }

    fn bill(&self, _: u16, _: String) -> BoxFuture<'static, BankSaid<CardBill>> {
        ready(BankSaid::NotKnown).boxed()
    }

    fn hear(&self, _: u16, _: News<'_>) -> BankSaid<BankNews> {
        BankSaid::NotKnown
    }
}

/// Denies payments of 13 fen, and judges those of 7 only once `may_judge` is true.
#[derive(Debug)]
struct Engine {
    may_judge: watch::Receiver<bool>,
}

impl RiskEngine for Engine {
    fn judge(&self, payments: Vec<Payment>) -> BoxFuture<'static, Vec<Verdict>> {
        let mut may_judge = self.may_judge.clone();
        Box::pin(async move {
            if payments.iter().any(|it| it.units_minor == Some(7)) {
                may_judge.wait_for(|may| *may).await.unwrap();
            }
            let is_denied = |it: &Payment| it.units_minor == Some(13);
            let verdict = |it| if is_denied(it) { Verdict::Deny } else { Verdict::Allow };
            payments.iter().map(verdict).collect()
        })
    }
}

/// A customer with 100.00 and a shop.
async fn start(options: Options) -> (Cluster, [String; 2]) {
    let passwords = Some(Passwords::new(MacKey::random().unwrap()));
    let options = Options { card_banks: Some(Arc::new(Bank)), passwords, ..options };
    let mut cluster = Cluster::begin(|_| (), options);
    cluster.elect(1);
    cluster.wait_for(ServingStatus::Serving).await;
    let wallets = [cluster.wallet("lin", 10_000).await, cluster.wallet("shop", 0).await];
    (cluster, wallets)
}

fn item(request: &impl Unary) -> v1::Request {
    v1::Request { command: Some(batched(request)) }
}

fn new_charge(key: &str, merchant: &str) -> v1::CreateChargeRequest {
    v1::CreateChargeRequest {
        idempotency_key: key.into(),
        merchant_account: merchant.into(),
        amount: Some(yuan(100)),
        ..Default::default()
    }
}

fn pay(key: &str, payer: &str, payee: &str, minor: i64) -> v1::PayRequest {
    v1::PayRequest {
        idempotency_key: key.into(),
        payer_account: payer.into(),
        payee: payee.into(),
        amount: Some(yuan(minor)),
        ..Default::default()
    }
}

fn frame(id: u64, requests: Vec<v1::Request>) -> v1::SessionRequest {
    v1::SessionRequest { id, requests, timeout_ms: 60_000, ..Default::default() }
}

async fn in_batch(cluster: &Cluster, requests: Vec<v1::Request>) -> Vec<v1::Outcome> {
    let call =
        within(Duration::from_secs(60), v1::SubmitBatchRequest { requests, reads: Vec::new() });
    cluster.client.clone().submit_batch(call).await.unwrap().into_inner().outcomes
}

async fn in_frame(cluster: &Cluster, requests: Vec<v1::Request>) -> Vec<v1::Outcome> {
    let answers = cluster.client.clone().session(stream::iter([frame(1, requests)])).await;
    answers.unwrap().into_inner().message().await.unwrap().unwrap().outcomes
}

async fn in_http_batch(http: &mut Http, requests: Value) -> Vec<Value> {
    let answer = http.post("/v1/batches", "unused", &json!({ "requests": requests })).await;
    assert_eq!(answer.status, 200, "{}", answer.text());
    answer.json()["outcomes"].as_array().unwrap().clone()
}

fn codes(outcomes: &[v1::Outcome]) -> Vec<&str> {
    outcomes.iter().map(said).collect()
}

fn posted(outcome: &v1::Outcome) -> v1::Posted {
    let Some(v1::outcome::Result::Posted(posted)) = &outcome.result else { panic!("{outcome:?}") };
    posted.clone()
}

/// Makes a single call, repeats it in each kind of batch, and returns what it names. The amount is 1.00.
async fn paid_once(
    cluster: &Cluster,
    request: &impl Unary,
    (key, path): (&str, &str),
    (operation, name, mut body): (&str, &str, Value),
) -> String {
    let mut http = Http::connect(&cluster.http).await;
    body["amount"] = json!({ "amount": 100, "currency": "CNY" });
    let single = http.post(path, key, &body).await;
    assert!(single.status < 300, "{operation}: {}", single.text());
    let single = single.json();

    let repeat = json!([{ "idempotency_key": key, "name": name, operation: body }]);
    let repeat = &in_http_batch(&mut http, repeat).await[0];
    let shown = (&repeat["posted"]["transfer"], &repeat["posted"]["replayed"]);
    assert_eq!(shown, (&single["transfer"], &json!(true)), "{repeat}");
    let replay = posted(&in_batch(cluster, vec![item(request)]).await[0]);
    assert_eq!(replay, posted(&in_frame(cluster, vec![item(request)]).await[0]));
    assert_eq!((json!(replay.transfer), replay.replayed), (single["transfer"].clone(), true));
    assert_eq!(replay.resource, single["resource"].as_str().unwrap_or_default(), "{operation}");
    replay.resource
}

#[tokio::test]
async fn a_single_call_that_is_repeated_in_a_batch_pays_once() {
    let (cluster, [lin, shop]) = start(Options::default()).await;
    let (mut http, amount) = (Http::connect(&cluster.http).await, Some(yuan(100)));
    let card = json!({ "bank": "sim", "number": "6200000000000005" });
    let bound = http.post(&format!("/v1/{lin}/cards"), "bind", &card).await;
    let card = bound.json()["resource"].as_str().expect("it is bound").to_owned();

    let body = ("create_charge", "", json!({ "merchant_account": shop }));
    let charge = paid_once(&cluster, &new_charge("a", &shop), ("a", "/v1/charges"), body).await;

    let (idempotency_key, name, payer_account) = ("b".to_owned(), charge.clone(), lin.clone());
    let request =
        v1::PayChargeRequest { idempotency_key, name, payer_account, amount: amount.clone() };
    let body = ("pay_charge", &*charge, json!({ "payer_account": lin }));
    assert_eq!(
        paid_once(&cluster, &request, ("b", &format!("/v1/{charge}:pay")), body).await,
        charge
    );
    assert_eq!(cluster.balance(&lin), 9_900);

    let (idempotency_key, name) = ("c".to_owned(), charge.clone());
    let request =
        v1::RefundChargeRequest { idempotency_key, name, units_minor: 100, ..Default::default() };
    let body = ("refund_charge", &*charge, json!({}));
    paid_once(&cluster, &request, ("c", &format!("/v1/{charge}:refund")), body).await;
    assert_eq!(cluster.balance(&lin), 10_000);

    let body = ("pay", &*lin, json!({ "payee": shop }));
    paid_once(&cluster, &pay("d", &lin, &shop, 100), ("d", &format!("/v1/{lin}:pay")), body).await;
    assert_eq!(cluster.balance(&lin), 9_900);

    let code = http.post(&format!("/v1/{lin}:create-payment-code"), "code", &json!({})).await;
    let code = code.json()["code"].as_str().unwrap().to_owned();
    let request = v1::CollectChargeRequest {
        idempotency_key: "e".into(),
        merchant_account: shop.clone(),
        amount: amount.clone(),
        payment_code: code.clone(),
        ..Default::default()
    };
    let body = ("collect_charge", "", json!({ "merchant_account": shop, "payment_code": code }));
    paid_once(&cluster, &request, ("e", "/v1/charges:collect"), body).await;
    assert_eq!(cluster.balance(&lin), 9_800);

    let request = v1::CreateRepaymentRequest {
        idempotency_key: "f".into(),
        payer_account: lin.clone(),
        card: card.clone(),
        amount: amount.clone(),
        ..Default::default()
    };
    let body = ("create_repayment", "", json!({ "payer_account": lin, "card": card }));
    let repayment = paid_once(&cluster, &request, ("f", "/v1/repayments"), body).await;
    assert_eq!(cluster.balance(&lin), 9_700);

    let request = v1::CreateTopUpRequest {
        idempotency_key: "g".into(),
        card: card.clone(),
        amount,
        no_wait: true,
    };
    let body = ("create_top_up", &*card, json!({ "no_wait": true }));
    let top_up = paid_once(&cluster, &request, ("g", &format!("/v1/{card}:top-up")), body).await;
    assert!(top_up.starts_with("repayments/") && top_up != repayment, "{top_up}");
}

#[tokio::test]
async fn a_charge_that_is_settled_in_a_batch_is_settled_once() {
    let (cluster, [lin, shop]) = start(Options::default()).await;
    let mut http = Http::connect(&cluster.http).await;
    let name = posted(&in_frame(&cluster, vec![item(&new_charge("a", &shop))]).await[0]).resource;
    let body = json!({ "payer_account": lin, "amount": { "amount": 100, "currency": "CNY" } });
    assert!(http.post(&format!("/v1/{name}:pay"), "b", &body).await.status < 300);

    let settle = json!([{ "idempotency_key": "c", "name": name, "settle_charge": {} }]);
    let settled = in_http_batch(&mut http, settle).await;
    assert_eq!(settled[0]["posted"]["resource"], json!(name), "{settled:?}");
    let request = v1::SettleChargeRequest { idempotency_key: "c".into(), name: name.clone() };
    let replay = posted(&in_frame(&cluster, vec![item(&request)]).await[0]);
    assert_eq!((replay.resource, replay.replayed), (name, true));
}

#[tokio::test]
async fn each_call_has_its_own_outcome() {
    let (_may_judge, may_judge) = watch::channel(true);
    let risk: Arc<dyn RiskEngine> = Arc::new(Engine { may_judge });
    let (cluster, [lin, shop]) = start(Options { risk: Some(risk), ..Options::default() }).await;
    let raw = |method: &str, request: &[u8]| {
        let call = v1::BatchedCall { method: method.to_owned(), request: request.to_vec() };
        v1::Request { command: Some(Command::Call(call)) }
    };
    let (requests, expected): (Vec<_>, Vec<_>) = [
        (item(&pay("good", &lin, &shop, 1)), "posted"),
        (item(&pay("too much", &lin, &shop, 10_001)), "INSUFFICIENT"),
        (wanted(transfer("plain", &lin, &shop, 2)), "posted"),
        (item(&pay("risky", &lin, &shop, 13)), "RISK_DENIED"),
        (item(&pay("", &lin, &shop, 1)), "MISSING_KEY"),
        (item(&transfer("not batched", &lin, &shop, 1)), "INVALID_FIELD"),
        (raw(v1::PayRequest::PATH, &[0xff]), "INVALID_FIELD"),
        // Field 15 is unknown.
        (raw(v1::PayRequest::PATH, &[15 << 3, 1]), "INVALID_FIELD"),
        (item(&new_charge("sale", &shop)), "posted"),
    ]
    .into_iter()
    .unzip();
    assert_eq!(codes(&in_batch(&cluster, requests.clone()).await), expected);
    assert_eq!(codes(&in_frame(&cluster, requests).await), expected);
    assert_eq!(cluster.balance(&shop), 3);

    let listed = batched_methods().iter().map(|method| raw(method, &[])).collect();
    for outcome in in_batch(&cluster, listed).await {
        assert!(!format!("{outcome:?}").contains("in a batch"), "{outcome:?}");
    }

    let charge =
        posted(&in_batch(&cluster, vec![item(&new_charge("sale", &shop))]).await[0]).resource;
    let money = |currency| json!({ "amount": 100, "currency": currency });
    let requests = json!([
        { "idempotency_key": "a", "name": charge, "pay_charge": { "payer_account": lin, "amount": money("CNY") } },
        { "idempotency_key": "b", "name": charge, "refund_charge": { "amount": money("USD") } },
        { "idempotency_key": "c", "transfer": { "debit_account": lin, "credit_account": shop, "amount": money("CNY") } },
        { "idempotency_key": "d", "name": "nobody", "pay": { "payee": shop, "amount": money("CNY") } },
        { "idempotency_key": "e", "name": "nothing", "create_top_up": { "amount": money("CNY") } },
        { "idempotency_key": "f", "create_charge": { "merchant_account": "nobody", "amount": money("CNY") } },
    ]);
    let outcomes = in_http_batch(&mut Http::connect(&cluster.http).await, requests).await;
    let shown = outcomes.iter().map(|it| match it.get("posted") {
        Some(_) => "posted",
        None => it["failed"]["errors"][0]["pointer"].as_str().unwrap_or("?"),
    });
    let expected = [
        "posted",
        "/requests/1/refund_charge/amount/currency",
        "posted",
        "/requests/3/name",
        "/requests/4/name",
        "/requests/5/create_charge/merchant_account",
    ];
    assert_eq!(Vec::from_iter(shown), expected, "{outcomes:?}");
}

#[tokio::test]
async fn a_call_has_only_the_rights_of_its_key() {
    let (mut cluster, [own, other, read_only]) = tenants::start(|_| ()).await;
    let open = v1::OpenAccountRequest {
        idempotency_key: "shop".into(),
        currency_code: "CNY".into(),
        ..Default::default()
    };
    let shop =
        cluster.client.open_account(authorized(&own, open)).await.unwrap().into_inner().resource;
    let unbound = v1::CreateRepaymentRequest {
        idempotency_key: "card".into(),
        payer_account: shop.clone(),
        card: "banks/sim/cards/tok_1".into(),
        amount: Some(yuan(1)),
        ..Default::default()
    };
    let requests = vec![item(&unbound), item(&new_charge("sale", &shop))];
    for (key, expected) in
        [(&own, "posted"), (&other, "ACCOUNT_NOT_FOUND"), (&read_only, "PERMISSION_DENIED")]
    {
        let mut call = authorized(key, stream::iter([frame(1, requests.clone())]));
        call.metadata_mut().insert(wire::session::READS_HEADER, "1".parse().unwrap());
        let mut answers = cluster.client.session(call).await.unwrap().into_inner();
        let outcomes = answers.message().await.unwrap().unwrap().outcomes;
        assert_eq!(codes(&outcomes), ["PERMISSION_DENIED", expected]);
    }
    assert_eq!(cluster.seen("card"), 0);
}

#[tokio::test]
async fn a_slow_verdict_holds_up_no_other_frame() {
    let (let_judge, may_judge) = watch::channel(false);
    let risk: Arc<dyn RiskEngine> = Arc::new(Engine { may_judge });
    let (mut cluster, [lin, shop]) =
        start(Options { risk: Some(risk), ..Options::default() }).await;
    let (frames, outgoing) = mpsc::unbounded();
    let requests = [
        item(&pay("slow", &lin, &shop, 7)),
        wanted(transfer("slow too", &lin, &shop, 7)),
        item(&pay("quick", &lin, &shop, 1)),
    ];
    for (id, request) in (0..).zip(requests) {
        frames.unbounded_send(frame(id, vec![request])).unwrap();
    }
    let mut answers = cluster.client.session(outgoing).await.unwrap().into_inner();
    let first = tokio::time::timeout(Duration::from_secs(30), answers.message()).await;
    let first = first.expect("the last frame does not wait").unwrap().unwrap();
    assert_eq!((first.id, codes(&first.outcomes)), (2, vec!["posted"]));
    let_judge.send_replace(true);
    for _ in 0..2 {
        assert_eq!(codes(&answers.message().await.unwrap().unwrap().outcomes), ["posted"]);
    }
    assert_eq!(cluster.balance(&shop), 15);
}

#[tokio::test]
async fn a_call_keeps_its_priority_in_a_frame_and_is_bulk_in_a_batch() {
    let meter = Arc::new(Meter::default());
    let (cluster, [_, shop]) =
        start(Options { meter: Arc::clone(&meter), ..Options::default() }).await;
    let calls = || {
        let priorities = meter.traffic().priorities;
        ["merchant", "bulk"]
            .map(|name| priorities.iter().find(|it| it.priority == name).unwrap().calls)
    };
    let sales = vec![item(&new_charge("a", &shop)), item(&new_charge("b", &shop))];
    in_frame(&cluster, sales.clone()).await;
    assert_eq!(calls(), [2, 0]);
    in_batch(&cluster, sales).await;
    assert_eq!(calls(), [2, 2]);
}

#[tokio::test]
async fn the_errors_of_a_large_batch_fit_its_response() {
    let (cluster, [lin, shop]) = start(Options::default()).await;
    let long = "\u{1}".repeat(70);
    let amount = Some(v1::Money { currency_code: long.clone(), units_minor: -1 });
    let invalid = v1::PayRequest { amount, from_card: long.clone(), ..pay("k", &long, &long, 1) };
    let mut requests = vec![item(&invalid); 4_000];
    requests.push(item(&pay("good", &lin, &shop, 1)));
    let outcomes = in_batch(&cluster, requests).await;
    assert_eq!(codes(&outcomes[3_999..]), ["INVALID_FIELD", "posted"]);
}

#[tokio::test]
async fn the_concurrent_calls_of_the_sdk_act_for_their_own_tenants() {
    let cluster = Cluster::start().await;
    let mut client = Client::connect(format!("http://{}", cluster.address)).await.unwrap();
    let price = Money::minor(100, Currency::CNY).unwrap();
    for tenant in [1, 2] {
        client = client.for_tenant(TenantId(tenant));
        let opened = client.send(&client::Request::open_account(Currency::CNY)).await.unwrap();
        let nobody = account_id("name", "acc_01920000000070008000000000000001").unwrap();
        let merchants = [opened.account.unwrap(), nobody].repeat(10);
        let sales =
            Vec::from_iter(merchants.iter().map(|it| ChargeRequest::create(*it, price, false)));
        let results = join_all(sales.iter().map(|sale| client.send_charge(sale))).await;
        for pair in results.chunks(2) {
            assert!(pair[0].as_ref().unwrap().charge.is_some());
            assert_eq!(pair[1].as_ref().unwrap_err().code(), Some("ACCOUNT_NOT_FOUND"));
        }
    }
}
