//! Memos and metadata through the CLI, HTTP and the SDK, on two shards.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a panic fails the test")]

use client::{Currency, Freshness, Money, Request};
use futures::{StreamExt, TryStreamExt};
use serde_json::{Value, json};

use crate::support::bank::Bank;
use crate::support::receiver::Receiver;
use crate::support::{Cluster, get, post, until};

/// The last three digits are the slot, so these are on different shards.
const PAYER: &str = "acc_01920000000070008000000000000001";
const PAYEE: &str = "acc_01920000000070008000000000000f00";

fn start() -> Cluster {
    let cluster = Cluster::builder().shards(2).webhooks().config("[test_clock]").start();
    cluster.introduced();
    cluster.json(&format!("account open --currency CNY --id {PAYER} --opening 1000"));
    cluster.json(&format!("account open --currency CNY --id {PAYEE} --memo till --metadata k=1"));
    cluster
}

fn annotation(of: &Value) -> Value {
    json!([of["memo"], of["metadata"]])
}

fn newest_line(cluster: &Cluster, account: &str) -> Value {
    cluster.json(&format!("statement {account} --limit 1"))["data"][0].take()
}

fn read(cluster: &Cluster, path: &str) -> Value {
    serde_json::from_str(&get(&cluster.http, &format!("/v1/{path}")).unwrap().1).unwrap()
}

#[test]
fn http_reads_them_strictly_and_both_sides_see_them() {
    let cluster = start();
    let send = |fields: &str| {
        let parties = format!(r#""debit_account":"{PAYER}","credit_account":"{PAYEE}""#);
        let body = format!(r#"{{{parties},"amount":{{"amount":1,"currency":"CNY"}},{fields}}}"#);
        post(&cluster.http, "/v1/transfers", "key", &body).unwrap().1
    };
    let too_long = format!(r#""memo":"{}""#, "福".repeat(86));
    for (fields, expected) in [
        (too_long.as_str(), "has 258 bytes"),
        (r#""metadata":{"a":1}"#, "/metadata/a"),
        (r#""metadata":{"source":"6200000000000005"}"#, "valid card number"),
        (r#""metadata":{"a":"1","a":"2"}"#, "is repeated"),
        (r#""metadata":{"batch":"1"},"batch":"2""#, "cannot be combined"),
        (r#""memo":"=A1,\"x\"\n","metadata":{"a":"1","b":"2"}"#, r#""replayed":false"#),
        (r#""metadata":{"b":"2","a":"1"},"memo":"=A1,\"x\"\n""#, r#""replayed":true"#),
        (r#""memo":"=A1,\"x\"\n","metadata":{"a":"1"}"#, "KEY_REUSED"),
    ] {
        let answer = send(fields);
        assert!(answer.contains(expected), "{fields}: {answer}");
    }
    let sent = json!(["=A1,\"x\"\n", {"a": "1", "b": "2"}]);
    let posted: jiff::Timestamp =
        newest_line(&cluster, PAYEE)["post_time"].as_str().unwrap().parse().unwrap();
    let day = jiff::tz::offset(8).to_datetime(posted).date();
    cluster.json("clock advance 1d");
    let (_, bill) =
        get(&cluster.http, &format!("/v1/accounts/{PAYEE}/bills/{day}/csv?kind=funds")).unwrap();
    assert!(bill.contains(r#","'=A1,""x"" ","{""a"":""1"",""b"":""2""}""#), "{bill}");
    for account in [PAYER, PAYEE] {
        assert_eq!(
            annotation(&read(&cluster, &format!("accounts/{account}/postings"))["data"][0]),
            sent
        );
        assert_eq!(
            annotation(&read(&cluster, &format!("accounts/{account}/events"))["data"][1]["data"]),
            sent
        );
    }
}

#[test]
fn a_customers_payment_to_an_account_takes_a_note() {
    const NEIGHBOUR: &str = "acc_01920000000070008000000000000002";
    let cluster = start();
    cluster.json(&format!("account open --currency CNY --id {NEIGHBOUR}"));
    let pay = |key: &str, payee: &str, more: &str| {
        let body =
            format!(r#"{{"payee":"{payee}","amount":{{"amount":100,"currency":"CNY"}},{more}}}"#);
        post(&cluster.http, &format!("/v1/accounts/{PAYER}:pay"), key, &body).unwrap().1
    };
    let note = r#""memo":"Dinner""#;
    let by_card = r#""memo":"Dinner","from_card":"card_0000000000000001""#;
    let too_long = format!(r#""memo":"{}""#, "福".repeat(86));
    for (key, payee, more, expected) in [
        ("far", PAYEE, by_card, "only from the balance"),
        ("far", &format!("paycore:{PAYEE}"), note, "only from the balance"),
        ("far", PAYEE, &too_long, "has 258 bytes"),
        ("far", PAYEE, note, r#""replayed":false"#),
        ("far", PAYEE, note, r#""replayed":true"#),
        ("far", PAYEE, r#""memo":"Lunch""#, "KEY_REUSED"),
        ("near", NEIGHBOUR, note, r#""replayed":false"#),
    ] {
        let answer = pay(key, payee, more);
        assert!(answer.contains(expected), "{payee} {more}: {answer}");
    }
    for account in [PAYER, PAYEE, NEIGHBOUR] {
        assert_eq!(newest_line(&cluster, account)["memo"], "Dinner", "{account}");
    }
}

#[test]
fn another_tenant_sees_only_the_memo_and_events_keep_their_version() {
    let cluster = start();
    cluster.json("tenants put 8 --label other");
    cluster.json("tenants allow 0 8");
    for slot in ["002", "f01"] {
        let other = format!("acc_01920000000070008000000000000{slot} --tenant 8");
        let id = other.split(' ').next().unwrap();
        cluster.json(&format!("account open --currency CNY --id {other}"));
        cluster
            .json(&format!("transfer {PAYER} {id} 1 --currency CNY --memo hi --metadata k=secret"));
        assert_eq!(annotation(&newest_line(&cluster, PAYER)), json!(["hi", {"k": "secret"}]));
        assert_eq!(annotation(&newest_line(&cluster, &other)), json!(["hi", null]));
        assert_eq!(
            annotation(&cluster.json(&format!("event list {other}"))["data"][1]),
            json!(["hi", null])
        );
    }
    let path = format!("/v1/accounts/{PAYEE}:set-metadata");
    let (_, refusal) = post(&cluster.http, &path, "other", r#"{"metadata":{"j":"1"}}"#).unwrap();
    assert!(refusal.contains("remove_others"), "{refusal}");
    for flags in ["--metadata k=2", "--clear"] {
        cluster.json(&format!("account set-metadata {PAYEE} {flags}"));
    }
    let events = cluster.json(&format!("event list {PAYEE}"));
    let versions: Value = events["data"].as_array().unwrap().iter().map(annotation).collect();
    assert_eq!(versions, json!([["till", {"k": "1"}], ["till", {"k": "2"}], ["till", null]]));
}

#[test]
fn a_full_page_of_full_annotations_survives_a_restart() {
    let mut cluster = start();
    let bank = Bank::open(&cluster.endpoint);
    let (payer, payee) = (PAYER.parse().unwrap(), PAYEE.parse().unwrap());
    let transfer = |number: u64| {
        let pairs = (10..30).map(|key| (key.to_string(), format!("{number:0100}")));
        let request = Request::transfer(payer, payee, Money::minor(1, Currency::CNY).unwrap());
        request.with_memo(format!("{number:0256}")).with_metadata(pairs)
    };
    let requests: Vec<_> = (0..1_000).map(transfer).collect();
    let (batch, frame) = requests.split_at(500);
    bank.runtime.block_on(async {
        assert!(bank.client.send_batch(batch).await.iter().all(Result::is_ok));
        let session = bank.client.session();
        assert!(session.send(frame).await.unwrap().await.iter().all(Result::is_ok));
    });
    cluster.stop_node(1);
    cluster.start_node(1);
    bank.runtime.block_on(async {
        let lines = bank.client.annotated_postings(payee, 1_000, Freshness::Linearizable);
        let mut lines: Vec<_> = lines.try_collect().await.unwrap();
        let events = bank.client.watch_annotated_events(payee, None).await.unwrap();
        let events: Vec<_> = events.skip(1).take(1_000).try_collect().await.unwrap();
        assert!(events.iter().map(|it| &it.metadata).eq(lines.iter().rev().map(|it| &it.metadata)));
        lines.sort_by_key(|line| line.memo.clone());
        assert!(lines.iter().map(|line| line.metadata["29"].parse::<u64>().unwrap()).eq(0..1_000));
    });
}

#[test]
fn payroll_and_import_lines_carry_a_batch_that_no_retry_depends_on() {
    let cluster = start();
    let write = |name, text: &str| std::fs::write(cluster.home.path().join(name), text).unwrap();
    write("in.csv", &format!("id,account,amount\n1,{PAYEE},2.00\n"));
    let batch = || newest_line(&cluster, PAYEE)["metadata"]["batch"].take();
    cluster.json(&format!("payroll {PAYER} in.csv --batch may --total 2 --currency CNY"));
    assert_eq!(batch(), "may");
    // The released CLI sends the same row without its batch.
    let money = json!({"amount": 200, "currency": "CNY"});
    let plain = json!({"debit_account": PAYER, "credit_account": PAYEE, "amount": money});
    let (_, answer) =
        post(&cluster.http, "/v1/transfers", "payroll may 1", &plain.to_string()).unwrap();
    assert!(answer.contains(r#""replayed":true"#), "{answer}");

    let map = "namespace = 'n'\nhashes = 'unkeyed'\ncurrency = 'CNY'\npayment = { amount = 'amount' }\n\
               payer = { account = '{id}', existing = false, opening = '9' }\n\
               payee = { account = '{account}', existing = true }";
    write("map.toml", map);
    assert_eq!(cluster.json("import in.csv --map map.toml")["posted"], 1);
    assert_eq!(cluster.json("import in.csv --map map.toml --batch other")["replayed"], 1);
    assert_eq!(batch(), "n", "a file's name may be a person's");
    assert_eq!(cluster.json(&format!("balance {PAYEE}"))["balance"]["amount"], 400);
}

#[test]
fn the_payees_webhook_has_the_memo_and_not_the_tenants_metadata() {
    let (cluster, receiver) = (start(), Receiver::start(|_, _| 200));
    cluster.json(&format!("webhook set {PAYEE} {}", receiver.url));
    cluster.json(&format!(
        "multi-transfer --leg {PAYER}:{PAYEE}:1 --currency CNY --memo hi --metadata k=v"
    ));
    let message = until("the event arrives", || receiver.messages().pop());

    let bank = Bank::open(&cluster.endpoint);
    let secret =
        bank.runtime.block_on(bank.client.endpoint_secret(PAYEE.parse().unwrap())).unwrap();
    assert_eq!(annotation(&message.data(&secret.sealing[0])), json!(["hi", null]));
}
