//! Pay Score on three shards: what the gateway adds to the rules, and what a merchant gets to see.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

use client::scores::NewScore;
use client::{AccountId, Currency, Money, Request};
use serde_json::{Value, json};

use crate::refunds::{get, post};
use crate::support::Cluster;
use crate::support::bank::Bank;

const BORN: &str = "1990-05-17";

/// A cluster whose table needs no bound card, and so no bank.
fn cluster() -> Cluster {
    let clock = "\n[test_clock]\nstart = \"2027-01-10T09:00:00+08:00\"\n";
    let cluster = Cluster::builder().shards(3).config(clock).start();
    cluster.introduced();
    let change = "--effective 2027-01-10T11:00:00+08:00 --set requires_verification=false";
    cluster.json(&format!("tables publish score {change}"));
    cluster.json("clock advance 3h");
    cluster
}

fn wallet(cluster: &Cluster) -> AccountId {
    let opened = cluster.json("account open --currency CNY --opening 100.00");
    opened["account"].as_str().unwrap().parse().unwrap()
}

#[test]
fn an_opening_counts_the_last_six_months_once() {
    let cluster = cluster();
    let (sdk, http) = (Bank::open(&cluster.endpoint), &cluster.http);
    let [single, batched, idle, shop] = [(); 4].map(|()| wallet(&cluster));
    let pay = |from, to, minor, times| {
        let amount = Money::minor(minor, Currency::CNY).unwrap();
        let all: Vec<_> = (0..times)
            .map(|_| {
                Request::transfer(from, to, amount).with_key(format!("pay-{}", client::new_key()))
            })
            .collect();
        assert!(sdk.answers(&all.iter().collect::<Vec<_>>()).iter().all(Result::is_ok));
    };
    let seen =
        |account| get(http, &format!("accounts/{account}/score"))["evidence"]["payments"].clone();
    pay(single, shop, 100, 7);
    cluster.json("clock advance 1d");
    pay(single, shop, 100, 2);
    // These credits push the payments to the statement's second page, and are too small to cancel one.
    pay(shop, single, 1, 1_000);
    pay(batched, shop, 100, 3);
    cluster.json("clock advance --to 2027-07-11T12:00:00+08:00");

    let open =
        || post(http, &format!("accounts/{single}/score:open"), &json!({ "birth_date": BORN }));
    assert_eq!(open().0, 200);
    pay(single, shop, 100, 1);
    assert_eq!(open().1["code"], "SCORE_EXISTS");
    let batch = [(idle, BORN), (shop, "2020-01-01"), (batched, BORN), (shop, "2030-01-01")];
    let batch = batch.map(|(account, born)| NewScore::new(account, born).with_key(born));
    for _ in 0..2 {
        let results = sdk.runtime.block_on(sdk.client.open_scores(&batch));
        let codes: Vec<_> =
            results.iter().map(|it| it.as_ref().err().map(|why| why.code().unwrap())).collect();
        assert_eq!(codes, [None, Some("GUARDIAN_CONSENT_NEEDED"), None, Some("INVALID_FIELD")]);
    }
    assert_eq!([single, batched, idle].map(seen), [2, 3, 0]);
    cluster.json("clock advance 1d");
    assert_eq!([single, batched].map(seen), [1, 0]);

    let history = format!("accounts/{single}/score/history?limit=2");
    let first = get(http, &history);
    let cursor = first["next_cursor"].as_str().unwrap();
    let last = get(http, &format!("{history}&cursor={cursor}"));
    let rows = [&first, &last].into_iter().flat_map(|page| page["data"].as_array().unwrap());
    let curve: Value = rows.map(|row| json!([row["reason"], row["score"]])).collect();
    assert_eq!(curve, json!([["daily_update", 540], ["earlier_payments", 541], ["opened", 540]]));
    assert_eq!(last["has_more"], false);
    let foreign = get(http, &format!("accounts/{idle}/score/history?cursor={cursor}"));
    assert_eq!(foreign["code"], "PAGE_TOKEN_INVALID");
}

#[test]
fn bad_input_is_named_and_changes_nothing() {
    let cluster = cluster();
    let (http, account) = (&cluster.http, wallet(&cluster));
    let score = format!("accounts/{account}/score");
    let call = |path: &str, body: Value| post(http, &format!("{score}{path}"), &body).1;
    assert_eq!(call(":complain", json!({ "case_id": "C-1" }))["code"], "SCORE_NOT_OPENED");
    cluster.json(&format!("score open {account} --born 1950-01-01 --guardian-consent G-1"));
    let before = cluster.json(&format!("score blacklist {account} --decision D-7"));
    assert_eq!(before["guardian_consent_id"], "G-1");
    for (path, body, said) in [
        (":open", json!({ "birth_date": "1990-02-30" }), "1990-02-30"),
        (":setInputs", json!({ "inputs": { "social": 1_001 } }), "1001 is out of range"),
        (":blacklist", json!({}), "decision_id"),
        (":blacklist", json!({ "decision_id": "D-8" }), "ALREADY_BLACKLISTED"),
        ("/incidents/x:review", json!({}), "names no incident"),
        ("/incidents/2:review", json!({}), "INCIDENT_NOT_FOUND"),
        ("/incidents/1:review", json!({}), "APPEAL_NOT_OPEN"),
        ("/incidents/1:appeal", json!({ "statement": "s".repeat(257) }), "has 257 bytes"),
        ("/incidents/1:decide", json!({ "decision_id": "D-8" }), "is_upheld"),
    ] {
        let answer = call(path, body).to_string();
        assert!(answer.contains(said), "{path}: {answer}");
    }
    for verb in ["show", "history", "complaint --case C-1"] {
        let (_, _, said) = cluster.run(&format!("score {verb} {account} --tenant 7"));
        assert!(said.contains("SCORE_NOT_OPENED"), "{verb}: {said}");
    }
    assert_eq!(get(http, &score), before);
    assert!(cluster.json("audit log --action freeze").to_string().contains("decision D-7"));
}

#[test]
fn a_merchant_learns_the_reason_class_and_never_the_number() {
    let cluster = cluster();
    let [customer, shop] = [(); 2].map(|()| wallet(&cluster));
    let report = cluster.json(&format!("score open {customer} --born {BORN} --social 613"));
    assert!(mentions(&report, 556), "{report}");
    let policy = "--mode deposit-free --threshold 550 --risk-cap 99.00 --currency CNY";
    cluster.json(&format!("service apply {shop} rental {policy}"));
    cluster.json(&format!("service waive {shop}/rental --to live"));
    let rent = |number: &str| {
        cluster.json(&format!("service-order create {shop}/rental {number} 99.00"));
        cluster.json(&format!("service-order confirm {shop}/{number} {customer}"));
        cluster.json(&format!("service-order show {shop}/{number}"))
    };
    let granted = rent("R-1");
    let complain = format!("accounts/{customer}/score:complain");
    let (_, complaint) = post(&cluster.http, &complain, &json!({ "case_id": "C-1" }));
    let refused = rent("R-2");
    let is_refused = |order: &Value| order.to_string().contains("below_threshold");
    assert_eq!([&granted, &refused].map(is_refused), [false, true], "{granted} {refused}");
    assert_eq!(cluster.json(&format!("score show {customer}"))["score"], 540);

    // A webhook carries these same events.
    let events = [customer, shop].map(|it| get(&cluster.http, &format!("accounts/{it}/events")));
    assert_eq!(
        events.each_ref().map(|it| it.to_string().contains("paycore.score.")),
        [true, false]
    );
    let visible = json!([granted, complaint, refused, events]);
    assert!(!mentions(&visible, 556) && !mentions(&visible, 540), "{visible}");
}

/// Whether a number occurs anywhere in a document, also as a word of a text.
fn mentions(document: &Value, number: u32) -> bool {
    match document {
        Value::Array(items) => items.iter().any(|item| mentions(item, number)),
        Value::Object(fields) => fields.values().any(|field| mentions(field, number)),
        Value::String(text) => text.split(' ').any(|word| word.parse() == Ok(number)),
        Value::Null | Value::Bool(_) | Value::Number(_) => *document == number,
    }
}
