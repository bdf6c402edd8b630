//! Routes, JSON and OpenAPI that are derived from the proto files.

use std::collections::BTreeSet;

use prost_reflect::DescriptorPool;
use serde_json::{Value, json};
use transcode::Route;
use wire::convert::Refusal;
use wire::proto::v1::http_rule::Route as Declared;
use wire::proto::{DESCRIPTORS, v1};

use crate::support::http::Http;
use crate::support::{Cluster, transfer, yuan};

fn route(method: &str) -> &'static Route {
    transcode::routes().iter().find(|route| route.method.name() == method).unwrap()
}

fn decode<T: prost::Message + Default>(
    method: &str,
    path: &[&str],
    query: &str,
    body: &str,
) -> Result<T, Refusal> {
    let decoded = route(method).decode(path, query, Some("k".to_owned()), body.as_bytes())?;
    Ok(decoded.message.typed().unwrap())
}

/// A path template with `x` in every variable segment.
fn example_path(template: &str) -> String {
    let parts = template.split(['{', '}']).zip([false, true].into_iter().cycle());
    let parts = parts.map(|(part, is_variable)| match part.split_once('=') {
        Some((_, pattern)) => pattern.replace('*', "x"),
        None => if is_variable { "x" } else { part }.to_owned(),
    });
    parts.collect()
}

#[tokio::test]
async fn every_public_method_is_served_over_http_or_says_why_not() {
    let cluster = Cluster::start().await;
    let mut http = Http::connect(&cluster.http).await;
    let pool = DescriptorPool::decode(DESCRIPTORS).unwrap();
    let extension = pool.get_extension_by_name("paycore.v1.http").unwrap();
    for method in pool.services().flat_map(|service| service.methods().collect::<Vec<_>>()) {
        let (name, options) = (method.full_name(), method.options());
        let rule: v1::HttpRule =
            options.get_extension(&extension).as_message().unwrap().transcode_to().unwrap();
        let (verb, path) = match rule.route {
            Some(Declared::Get(path)) => ("GET", path),
            Some(Declared::Post(path)) => ("POST", path),
            Some(Declared::Exempt(why)) if !why.is_empty() => continue,
            Some(Declared::Exempt(_)) | None => {
                panic!("{name} needs `option (http)`; see contributing/adding-an-operation.md")
            }
        };
        let headers = [("Idempotency-Key", "k"), ("Grpc-Timeout", "0m")];
        let answer = http.send(verb, &example_path(&path), &headers, None).await;
        // An unregistered service answers with a status that carries none of our error codes.
        for code in ["ROUTE_NOT_FOUND", "METHOD_NOT_ALLOWED", "OUTCOME_UNKNOWN"] {
            assert!(!answer.text().contains(code), "{name}: {}", answer.text());
        }
    }
}

#[tokio::test]
async fn a_hand_written_body_has_every_field_of_its_message() {
    let cluster = Cluster::start().await;
    let api = Http::connect(&cluster.http).await.get("/openapi.json", &[]).await.json();
    let names = |schema: &Value| -> Vec<String> {
        schema["properties"]
            .as_object()
            .into_iter()
            .flatten()
            .map(|(name, _)| name.clone())
            .collect()
    };
    for (name, mut derived) in transcode::openapi().schemas {
        // It is derived from a payroll's response, and a batch adds the results of its reads.
        if name == "Outcomes" {
            derived["properties"]["results"] = Value::Null;
        }
        // An outcome is described as a union, and an invalid field by its place in the HTTP request.
        if name != "Outcome" && name != "Wrong" {
            assert_eq!(
                names(&api["components"]["schemas"][&name]),
                names(&derived),
                "{name}: see http/requests.rs"
            );
        }
    }
}

#[test]
fn flattening_gives_no_two_parameters_one_name() {
    for (route, operation) in transcode::openapi().operations {
        let mut seen = BTreeSet::new();
        for parameter in operation["parameters"].as_array().unwrap() {
            assert!(seen.insert(parameter["name"].to_string()), "{}: {parameter}", route.path());
        }
    }
}

#[test]
fn the_path_the_key_and_the_body_make_one_message() {
    let body = r#"{"day": 5, "amount": {"amount": 7, "currency": "CNY"}}"#;
    let expected = v1::SetAutopayRequest {
        idempotency_key: "k".to_owned(),
        name: "accounts/acc_a/cards/card_b".to_owned(),
        day: 5,
        part: v1::AutopayPart::Full.into(),
        units_minor: 7,
        ..Default::default()
    };
    assert_eq!(decode("SetAutopay", &["acc_a", "card_b"], "", body), Ok(expected));
    let hold: v1::PlaceHoldRequest = decode("PlaceHold", &[], "", r#"{"ttl_ms": 1500}"#).unwrap();
    assert_eq!(transcode::to_json(&hold)["ttl_ms"], 1_500);
    assert_eq!(hold.ttl.unwrap().to_string(), "1.500s");
}

#[test]
fn a_query_fills_nested_messages_and_maps() {
    let read = |query| decode::<v1::ListTransfersRequest>("ListTransfers", &[], query, "");
    let list =
        read("limit=5&since=2030-01-01T08:00:00+08:00&metadata%5Border%5D=a%26b&state=posted")
            .unwrap();
    assert_eq!((list.state(), list.metadata["order"].as_str()), (v1::TransferState::Posted, "a&b"));
    let query = list.query.unwrap();
    assert_eq!(query.page_size, 5);
    assert_eq!(query.since_time.unwrap().to_string(), "2030-01-01T00:00:00Z");
    for (query, name) in [
        ("metadata=a", "?metadata"),
        ("limit[a]=1", "?limit[a]"),
        ("metadata[a]=1&metadata[a]=2", "?metadata[a]"),
    ] {
        assert_eq!(read(query).unwrap_err().violations()[0].field, name);
    }
    assert_eq!(route("ListTransfers").locate("query.page_size", "", &[]).unwrap(), "?limit");
}

#[test]
fn a_body_is_read_strictly() {
    let many = json!({ "shares": vec![json!({}); 51] }).to_string();
    for (method, body, pointer, text) in [
        ("PayCharge", r#"{"name": "x"}"#, "/name", "unknown field"),
        ("PayCharge", r#"{"idempotency_key": "x"}"#, "/idempotency_key", "unknown field"),
        ("PayCharge", r#"{"a/b": 1}"#, "/a~1b", "`payer_account`"),
        ("PayCharge", r#"{"amount": null, "amount": {}}"#, "/amount", "duplicate"),
        ("PayCharge", r#"{"amount": {"amount": 1.0}}"#, "/amount/amount", "whole number"),
        ("PayCharge", r#"{"amount": [1, "CNY"]}"#, "/amount", "expected an object"),
        ("PlaceHold", r#"{"metadata": {"a": "1", "a": "2"}}"#, "/metadata/a", "repeated"),
        ("PayCharge", "{} {}", "", "trailing"),
        ("ShareCharge", r#"{"shares": [{}, {"account": 1}]}"#, "/shares/1/account", "a string"),
        ("ShareCharge", &many, "/shares", "at most 50"),
        ("SetAutopay", r#"{"part": "half"}"#, "/part", "one of full, minimum"),
        ("SetAutopay", r#"{"day": -1}"#, "/day", "-1"),
        ("SetPassword", r#"{"new_password": null}"#, "/new_password", "a string"),
        ("SetPassword", r#"{"new_password": 975310}"#, "/new_password", "a string"),
        ("CorrectRepayment", r#"{"bank": "sim"}"#, "/listed_minor", "missing"),
        (
            "AdvanceClock",
            r#"{"duration_ms": 1, "to_time": "2030-01-01T00:00:00Z"}"#,
            "/to_time",
            "`duration_ms`",
        ),
    ] {
        let wrong = decode::<()>(method, &[], "", body).unwrap_err().violations().remove(0);
        assert_eq!(wrong.field, pointer, "{body}");
        assert!(
            wrong.description.contains(text) && !wrong.description.contains("975310"),
            "{body}: {wrong:?}"
        );
    }
}

#[test]
fn an_event_is_a_cloud_event_without_empty_data() {
    let event = v1::Event {
        account: "accounts/acc_a".to_owned(),
        fee: Some(yuan(0)),
        ..Default::default()
    };
    let expected = json!({
        "specversion": "1.0", "id": "", "type": "", "subject": "", "source": "accounts/acc_a",
        "time": "1970-01-01T00:00:00Z", "data": { "fee": { "amount": 0, "currency": "CNY" } },
    });
    assert_eq!(transcode::to_json(&event), expected);
}

#[tokio::test]
async fn links_keep_the_filter_and_end_at_the_last_page() {
    let mut cluster = Cluster::start().await;
    let (payer, payee) = (cluster.wallet("a", 100).await, cluster.wallet("b", 0).await);
    for units in 1..=3 {
        cluster
            .client
            .transfer(transfer(&format!("t{units}"), &payer, &payee, units))
            .await
            .unwrap();
    }
    let mut http = Http::connect(&cluster.http).await;
    let (mut next, mut amounts) =
        (Some(format!("/v1/{payer}/postings?kind=transfer&limit=1")), Vec::new());
    while let Some(target) = next {
        let answer = http.get(&target, &[]).await;
        next = answer.header("link").map(|link| link.split(['<', '>']).nth(1).unwrap().to_owned());
        let page = answer.json();
        assert_eq!(page["has_more"], next.is_some());
        assert_eq!(page.get("next_cursor").unwrap().is_null(), next.is_none());
        amounts.extend(
            page["data"].as_array().unwrap().iter().map(|row| row["amount"]["amount"].clone()),
        );
    }
    assert_eq!(amounts, [3, 2, 1]);
}
