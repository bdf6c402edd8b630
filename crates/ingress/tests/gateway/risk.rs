//! How each verdict of a risk engine affects payments, in both APIs.

use std::sync::{Arc, Mutex};

use futures::FutureExt;
use futures::future::BoxFuture;
use gateway::{Payment, RiskEngine, Verdict};
use ledger::{CredentialKind, TenantId};
use serde_json::json;
use wire::convert::ToIntent;
use wire::proto::v1;

use crate::support::http::Http;
use crate::support::{Cluster, code, said, transfer, wanted, yuan};

/// Gives every payment the same verdict, but allows those with a proof.
#[derive(Debug)]
struct Engine {
    says: Mutex<Verdict>,
    heard: Mutex<Vec<Payment>>,
}

impl Engine {
    fn now_says(&self, verdict: Verdict) {
        *self.says.lock().unwrap() = verdict;
    }
}

impl RiskEngine for Engine {
    fn judge(&self, payments: Vec<Payment>) -> BoxFuture<'static, Vec<Verdict>> {
        let says = *self.says.lock().unwrap();
        let judge = |payment: &Payment| if payment.proof.is_some() { Verdict::Allow } else { says };
        let verdicts = payments.iter().map(judge).collect();
        self.heard.lock().unwrap().extend(payments);
        futures::future::ready(verdicts).boxed()
    }
}

async fn judged() -> (Cluster, Arc<Engine>, [String; 2]) {
    let (says, heard) = (Mutex::new(Verdict::Allow), Mutex::default());
    let engine = Arc::new(Engine { says, heard });
    let mut cluster = Cluster::start_with_risk(Arc::<Engine>::clone(&engine)).await;
    let lin = cluster.wallet("open lin", 10_000).await;
    let wang = cluster.wallet("open wang", 0).await;
    assert!(engine.heard.lock().unwrap().is_empty(), "opening an account is not a payment");
    (cluster, engine, [lin, wang])
}

fn gift(sender: &str) -> v1::CreateEnvelopeRequest {
    v1::CreateEnvelopeRequest {
        idempotency_key: "gift".into(),
        sender_account: sender.to_owned(),
        amount: Some(yuan(100)),
        share_count: 1,
        split: v1::EnvelopeSplit::Even.into(),
        is_within_limits: true,
        ..Default::default()
    }
}

/// The type and subject of an account's risk events.
async fn verdicts(cluster: &Cluster, account: &str) -> Vec<serde_json::Value> {
    let mut http = Http::connect(&cluster.http).await;
    let page = http.get(&format!("/v1/{account}/events"), &[]).await.json();
    let events = page["data"].as_array().unwrap().iter();
    let verdicts = events.filter(|event| event["type"].as_str().unwrap().contains(".risk."));
    verdicts.map(|event| json!([event["type"], event["subject"]])).collect()
}

#[tokio::test]
async fn a_denial_is_final_and_an_earlier_outcome_is_replayed() {
    let (mut cluster, engine, [lin, wang]) = judged().await;
    let pay = |key| transfer(key, &lin, &wang, 7);
    let done = cluster.client.transfer(pay("done")).await.unwrap().into_inner();
    engine.now_says(Verdict::Deny);
    let again = cluster.client.transfer(pay("done")).await.unwrap().into_inner();
    assert_eq!((again.transfer, again.replayed), (done.transfer, true));
    assert_eq!(code(&cluster.client.transfer(pay("denied")).await.unwrap_err()), "RISK_DENIED");
    engine.now_says(Verdict::Allow);
    assert_eq!(code(&cluster.client.transfer(pay("denied")).await.unwrap_err()), "RISK_DENIED");
    let other = transfer("denied", &lin, &wang, 8);
    assert_eq!(code(&cluster.client.transfer(other).await.unwrap_err()), "KEY_REUSED");
    assert_eq!(cluster.balance(&wang), 7);

    let heard = engine.heard.lock().unwrap();
    let Payment { by, payer, payees, units_minor, currency, proof, .. } = &heard[0];
    assert_eq!((*by, payer, payees), ("transfer", &lin, &vec![wang.clone()]));
    assert_eq!((*units_minor, *currency, proof), (Some(7), Some("CNY"), &None));
    assert_eq!(heard[0].key, heard[1].key, "a retry has the same key");
}

#[tokio::test]
async fn a_challenge_asks_for_a_proof_in_each_api() {
    let (cluster, engine, [lin, wang]) = judged().await;
    engine.now_says(Verdict::Challenge);
    let mut client = cluster.client.clone();
    let pay = |key| transfer(key, &lin, &wang, 1);
    assert_eq!(code(&client.transfer(pay("one")).await.unwrap_err()), "RISK_CHALLENGED");
    let mut proven = tonic::Request::new(pay("one"));
    proven.metadata_mut().insert("paycore-proof", "face".parse().unwrap());
    assert!(
        !client.transfer(proven).await.unwrap().into_inner().replayed,
        "it was not applied before"
    );

    let requests = vec![wanted(pay("many")), wanted(pay("one")), v1::Request::default()];
    let batch = v1::SubmitBatchRequest { requests: requests.clone(), reads: Vec::new() };
    let outcomes = client.submit_batch(batch).await.unwrap().into_inner().outcomes;
    let codes: Vec<&str> = outcomes.iter().map(said).collect();
    assert_eq!(
        codes,
        ["RISK_CHALLENGED", "posted", "INVALID_FIELD"],
        "an earlier outcome is replayed"
    );
    let frame = v1::SessionRequest {
        id: 1,
        requests,
        timeout_ms: 5_000,
        traceparent: None,
        reads: Vec::new(),
    };
    let mut answers = client.session(futures::stream::iter([frame])).await.unwrap().into_inner();
    let outcomes = answers.message().await.unwrap().unwrap().outcomes;
    assert_eq!(outcomes.iter().map(said).collect::<Vec<_>>(), codes);

    let mut http = Http::connect(&cluster.http).await;
    let amount = json!({ "amount": 1, "currency": "CNY" });
    let body = json!({ "debit_account": lin, "credit_account": wang, "amount": amount });
    let refused = http.post("/v1/transfers", "web", &body).await;
    assert_eq!((refused.status, refused.code().as_str()), (422, "RISK_CHALLENGED"));
    let headers = [
        ("Idempotency-Key", "web"),
        ("Content-Type", "application/json"),
        ("Paycore-Proof", "face"),
    ];
    let body = body.to_string();
    let posted = http.send("POST", "/v1/transfers", &headers, Some(body.as_bytes())).await;
    assert_eq!(posted.status, 200, "{}", posted.text());
    assert_eq!(cluster.balance(&wang), 2);
}

#[tokio::test]
async fn a_held_payment_waits() {
    let (mut cluster, engine, [lin, wang]) = judged().await;
    engine.now_says(Verdict::Hold);
    let pay = || transfer("held", &lin, &wang, 5);
    let held = cluster.client.transfer(pay()).await.unwrap_err();
    assert_eq!((code(&held), cluster.balance(&wang)), ("RISK_HELD", 0));
    engine.now_says(Verdict::Allow);
    assert!(!cluster.client.transfer(pay()).await.unwrap().into_inner().replayed);
    assert_eq!(cluster.balance(&wang), 5);
}

#[tokio::test]
async fn every_payer_is_judged() {
    let (mut cluster, engine, [lin, wang]) = judged().await;
    let legs = [(&lin, &wang, 3), (&lin, &wang, 4), (&wang, &lin, 5)];
    let leg = |(debit, credit, units): (&String, &String, i64)| v1::TransferLeg {
        debit_account: debit.clone(),
        credit_account: credit.clone(),
        units_minor: units,
    };
    let request = v1::MultiTransferRequest {
        idempotency_key: "legs".into(),
        initiator_account: lin.clone(),
        currency_code: "CNY".into(),
        legs: legs.into_iter().map(leg).collect(),
        ..Default::default()
    };
    // The payers are not co-located, but the risk check runs before that is detected.
    assert_eq!(code(&cluster.client.multi_transfer(request).await.unwrap_err()), "LEGS_TOO_FAR");
    let heard = engine.heard.lock().unwrap();
    let mut paid: Vec<_> =
        heard.iter().map(|one| (one.payer.clone(), one.units_minor, one.payees.len())).collect();
    paid.sort_by_key(|(_, units, _)| *units);
    assert_eq!(paid, [(wang, Some(5), 1), (lin, Some(7), 2)]);
}

#[tokio::test]
async fn nothing_is_made_whose_payment_is_not_allowed() {
    let (mut cluster, engine, [lin, _]) = judged().await;
    let request = v1::CreateEnvelopeRequest {
        idempotency_key: "gift".into(),
        sender_account: lin,
        amount: Some(yuan(100)),
        share_count: 1,
        split: v1::EnvelopeSplit::Even.into(),
        receivers: Vec::new(),
        from_card: String::new(),
        is_within_limits: false,
        ttl: None,
        ..Default::default()
    };
    // Only the verdict reaches the shard under this key.
    for (verdict, said, seen) in
        [(Verdict::Hold, "RISK_HELD", 1), (Verdict::Deny, "RISK_DENIED", 2)]
    {
        engine.now_says(verdict);
        let refused = cluster.envelopes.create_envelope(request.clone()).await.unwrap_err();
        assert_eq!((code(&refused), cluster.seen("gift")), (said, seen));
    }
}

#[tokio::test]
async fn what_a_payment_has_waited_for_is_kept_once_and_with_its_order() {
    let (mut cluster, engine, [lin, wang]) = judged().await;
    let gift = gift(&lin);
    for verdict in [Verdict::Challenge, Verdict::Hold, Verdict::Challenge, Verdict::Hold] {
        engine.now_says(verdict);
        cluster.envelopes.create_envelope(gift.clone()).await.unwrap_err();
    }
    engine.now_says(Verdict::Allow);
    let sent = cluster.envelopes.create_envelope(gift).await.unwrap().into_inner().resource;
    engine.now_says(Verdict::Hold);
    cluster.client.transfer(transfer("plain", &lin, &wang, 7)).await.unwrap_err();
    let key = engine.heard.lock().unwrap().last().unwrap().key.clone();

    let expected = [
        json!(["paycore.risk.challenged.v1", sent]),
        json!(["paycore.risk.held.v1", sent]),
        json!(["paycore.risk.allowed.v1", sent]),
        json!(["paycore.risk.held.v1", format!("requests/{key}")]),
    ];
    assert_eq!(verdicts(&cluster, &lin).await, expected);
    assert_eq!((cluster.balance(&lin), cluster.balance(&wang)), (9_900, 0));
}

#[tokio::test]
async fn the_first_verdict_is_kept_with_what_it_allowed() {
    let (mut cluster, engine, [lin, wang]) = judged().await;
    let gift = gift(&lin);
    let pay = || transfer("once", &lin, &wang, 7);
    let sent = cluster.envelopes.create_envelope(gift.clone()).await.unwrap().into_inner();
    engine.now_says(Verdict::AllowByDefault);
    let paid = cluster.client.transfer(pay()).await.unwrap().into_inner();
    cluster.client.transfer(transfer("too much", &lin, &wang, 1 << 20)).await.unwrap_err();
    for verdict in [Verdict::Allow, Verdict::AllowByDefault, Verdict::Hold, Verdict::Deny] {
        engine.now_says(verdict);
        assert!(cluster.client.transfer(pay()).await.unwrap().into_inner().replayed);
        let again = cluster.envelopes.create_envelope(gift.clone()).await.unwrap();
        assert!(again.into_inner().replayed);
    }

    let expected = [
        json!(["paycore.risk.allowed.v1", sent.resource]),
        json!(["paycore.risk.allowed_by_default.v1", paid.transfer]),
    ];
    assert_eq!(verdicts(&cluster, &lin).await, expected);
}

#[tokio::test]
async fn the_security_status_has_the_last_twenty_decisions() {
    let (mut cluster, engine, [lin, wang]) = judged().await;
    let (mut http, path) = (Http::connect(&cluster.http).await, format!("/v1/{lin}/security"));
    let verdicts =
        [Verdict::Allow; 20].into_iter().chain([Verdict::Challenge, Verdict::Hold, Verdict::Deny]);
    for (key, verdict) in verdicts.enumerate() {
        engine.now_says(verdict);
        let paid = cluster.client.transfer(transfer(&key.to_string(), &lin, &wang, 1)).await;
        assert_eq!(paid.is_ok(), verdict == Verdict::Allow);
    }
    // This one is an action of the customer's record.
    let amount = json!({ "amount": 1, "currency": "CNY" });
    let body = json!({ "payee": wang, "amount": amount });
    assert_eq!(http.post(&format!("/v1/{lin}:pay"), "pay", &body).await.code(), "RISK_DENIED");

    let status = http.get(&path, &[]).await.json();
    let decisions = status["risk_decisions"].as_array().unwrap();
    let newest: Vec<_> = decisions.iter().take(5).map(|one| one["verdict"].clone()).collect();
    assert_eq!(newest, ["denied", "denied", "held", "challenged", "allowed"]);
    assert_eq!((decisions.len(), &decisions[2]["amount"]), (20, &amount));
}

#[tokio::test]
async fn a_spare_key_is_no_way_past_a_challenge() {
    let (mut cluster, engine, [lin, wang]) = judged().await;
    let too_much = transfer("shared", &lin, &wang, 1_000_000);
    let mut of_session = too_much.to_intent(TenantId(0)).unwrap().request;
    of_session.attach(|it| it.credential = Some(CredentialKind::Session));
    cluster.shared.apply(&[of_session]);

    let pay = transfer("shared", &lin, &wang, 7);
    engine.now_says(Verdict::Challenge);
    assert_eq!(code(&cluster.client.transfer(pay.clone()).await.unwrap_err()), "RISK_CHALLENGED");
    assert_eq!(cluster.balance(&wang), 0);
    engine.now_says(Verdict::Allow);
    assert!(!cluster.client.transfer(pay.clone()).await.unwrap().into_inner().replayed);
    engine.now_says(Verdict::Challenge);
    assert!(cluster.client.transfer(pay).await.unwrap().into_inner().replayed);
    assert_eq!(cluster.balance(&wang), 7);
}
