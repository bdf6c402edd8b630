//! Validation errors name the field as the caller wrote it, the value, the cause and the remedy.

use serde_json::{Value, json};
use wire::limits::BATCH_REQUESTS_MAX;
use wire::proto::v1;

use crate::support::Cluster;
use crate::support::http::{Answer, Http};

const ACCOUNT: &str = "acc_01900000000070008000000000000abc";

fn detail(answer: &Answer) -> String {
    assert_eq!(answer.code(), "INVALID_FIELD", "{}", answer.text());
    answer.json()["detail"].as_str().unwrap().to_owned()
}

fn transfer(debit: &str, amount: i64, currency: &str) -> Value {
    let amount = json!({ "amount": amount, "currency": currency });
    json!({ "debit_account": debit, "credit_account": ACCOUNT, "amount": amount })
}

#[tokio::test]
async fn an_error_has_the_field_the_value_the_cause_and_the_remedy() {
    let cluster = Cluster::start().await;
    let mut http = Http::connect(&cluster.http).await;
    for (body, expected) in [
        (
            transfer("lin", 1, "CNY"),
            r#"/debit_account: "lin" is not a valid id; use an id that starts with acc_"#,
        ),
        (transfer("", 1, "CNY"), "/debit_account: missing; use an id that starts with acc_"),
        (
            transfer(ACCOUNT, -5, "CNY"),
            "/amount/amount: -5 is out of range; use 1 to 10^15 minor units",
        ),
        (
            transfer(ACCOUNT, 1, "RMB"),
            r#"/amount/currency: "RMB" is not a supported currency; use an upper-case ISO 4217 code such as CNY"#,
        ),
    ] {
        assert_eq!(detail(&http.post("/v1/transfers", "k", &body).await), expected);
    }
    let wrong_kind = detail(&http.get(&format!("/v1/holds/{ACCOUNT}"), &[]).await);
    assert!(wrong_kind.contains(ACCOUNT), "an id is not taken for a card number: {wrong_kind}");
}

#[tokio::test]
async fn an_error_lists_exactly_the_documented_values_and_each_is_accepted() {
    let cluster = Cluster::start().await;
    let mut http = Http::connect(&cluster.http).await;
    let api = http.get("/openapi.json", &[]).await.json();
    let postings = format!("/v1/accounts/{ACCOUNT}/postings?");
    let outcomes = format!("/v1/outcomes?subject={ACCOUNT}&idempotency_key=k&");
    for (route, parameter, schema) in [
        (&postings, "kind", "JournalKind"),
        (&postings, "repayment_kind", "RepaymentKind"),
        (&outcomes, "operation", "Operation"),
    ] {
        let values = api["components"]["schemas"][schema]["enum"].as_array().unwrap();
        let values = values.iter().map(|value| value.as_str().unwrap());
        let values: Vec<_> = values.filter(|value| *value != "unspecified").collect();
        let list = values.join(", ");
        assert_eq!(
            detail(&http.get(&format!("{route}{parameter}=order"), &[]).await),
            format!(r#"{parameter}: "order" is not a known value; use one of {list}"#)
        );
        for value in values {
            let answer = http.get(&format!("{route}{parameter}={value}"), &[]).await;
            assert!(answer.places().iter().all(|place| place != parameter), "{}", answer.text());
        }
    }
}

#[tokio::test]
async fn an_error_names_the_parameter_that_the_caller_sent() {
    let cluster = Cluster::start().await;
    let mut http = Http::connect(&cluster.http).await;
    for (rest, place) in [
        ("repayments?after=evt_0-1-0-1", "after"),
        ("events?after=x", "after"),
        ("events?cursor=x", "cursor"),
        ("postings?page_size=1", "page_size"),
        ("postings?page_token=x", "page_token"),
        ("postings?name=x", "name"),
        ("postings?limit=-1", "limit"),
        ("summary", "since"),
        ("summary?since=2026-02-01T00:00:00Z&until=2026-01-01T00:00:00Z", "until"),
        ("cards/visa", "card"),
    ] {
        let answer = http.get(&format!("/v1/accounts/{ACCOUNT}/{rest}"), &[]).await;
        assert_eq!(answer.places(), [place], "{rest}: {}", answer.text());
    }
    assert_eq!(http.get("/v1/accounts/lin/customer", &[]).await.places(), ["id"]);
    let events = format!("/v1/accounts/{ACCOUNT}/events");
    for header in ["Last-Event-ID", "Paycore-Tenant"] {
        let answer = http.get(&events, &[("Accept", "text/event-stream"), (header, "x")]).await;
        assert_eq!(answer.places(), [header]);
    }

    let amount = json!({ "amount": 1, "currency": "CNY" });
    for (rest, body, place) in [
        ("lin/customer:set-level".to_owned(), json!({ "level": 1 }), "id"),
        ("lin:pay".to_owned(), json!({ "payee": ACCOUNT, "amount": amount }), "id"),
        ("lin/cards/card_0123456789abcdef:top-up".to_owned(), json!({ "amount": amount }), "id"),
        (format!("{ACCOUNT}/cards/visa:top-up"), json!({ "amount": amount }), "card"),
    ] {
        let answer = http.post(&format!("/v1/accounts/{rest}"), "k", &body).await;
        assert_eq!(answer.places(), [place], "{rest}: {}", answer.text());
    }
}

#[tokio::test]
async fn an_error_repeats_neither_secrets_nor_long_values() {
    let cluster = Cluster::start().await;
    let mut http = Http::connect(&cluster.http).await;
    for value in [
        "4111111111111111".to_owned(),
        "visa 4111-1111-1111-1112".to_owned(),
        format!("pk_{}", "ab".repeat(32)),
        "ab".repeat(32),
        "whsec_c2VjcmV0".to_owned(),
        "红".repeat(100),
    ] {
        for body in [
            transfer(&value, 1, &value),
            json!({ "amount": { "amount": value } }),
            json!({ value.clone(): 1 }),
        ] {
            let answer = http.post("/v1/transfers", "k", &body).await;
            assert!(detail(&answer).len() < 400, "{}", answer.text());
            assert!(!answer.text().contains(&value), "{}", answer.text());
        }
    }
    let encoded_twice = json!(r#"{"password":"sesame"}"#);
    let target = format!("/v1/accounts/{ACCOUNT}/password:check");
    let error = detail(&http.post(&target, "k", &encoded_twice).await);
    assert!(error.contains("expected an object") && !error.contains("sesame"), "{error}");
}

#[tokio::test]
async fn the_errors_of_a_full_batch_fit_in_one_response() {
    let cluster = Cluster::start().await;
    let mut client = cluster.client.clone();
    let transfer = v1::TransferRequest {
        idempotency_key: "k".to_owned(),
        debit_account: "x".repeat(80),
        credit_account: "y".repeat(80),
        amount: Some(v1::Money::default()),
        ..Default::default()
    };
    let request = v1::Request { command: Some(v1::request::Command::Transfer(transfer)) };
    let batch =
        v1::SubmitBatchRequest { requests: vec![request; BATCH_REQUESTS_MAX], reads: Vec::new() };
    let outcomes = client.submit_batch(batch).await.unwrap().into_inner().outcomes;
    for (place, violations) in [(0, 4), (BATCH_REQUESTS_MAX - 1, 1)] {
        let Some(v1::outcome::Result::Failed(failed)) = &outcomes[place].result else {
            panic!("{:?}", outcomes[place]);
        };
        assert_eq!(failed.field_violations.len(), violations);
        assert_eq!(failed.field_violations[0].field, "debit_account");
    }
}
