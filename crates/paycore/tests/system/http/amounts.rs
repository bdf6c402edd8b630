//! `amount` in place of `units_minor`.

use serde_json::{Value, json};

use super::{Demo, cny};

/// Sends `body` with each form of 100 fen in the object at `at`. All share one key: a refusal must leave it free, and the
/// replay shows that both forms are the same request.
fn check(demo: &Demo, path: &str, body: &Value, at: &str) {
    let with = |fields: Value| {
        let mut body = body.clone();
        let object = body.pointer_mut(at).unwrap().as_object_mut().unwrap();
        object.extend(fields.as_object().unwrap().clone());
        body
    };
    for (fields, pointer, detail) in [
        (
            json!({ "amount": { "amount": 100, "currency": "USD" } }),
            "/amount/currency",
            r#""USD" differs from "CNY""#,
        ),
        (json!({ "amount": { "amount": 100 } }), "/amount/currency", "missing"),
        (json!({ "amount": cny(0) }), "/amount/amount", "missing or 0"),
        (json!({ "amount": cny(100), "units_minor": 100 }), "/amount", "send only one"),
    ] {
        let (status, problem) = demo.send("POST", &format!("/v1/{path}"), path, &with(fields));
        assert_eq!(status, 400, "{path}: {problem}");
        assert_eq!(problem["errors"][0]["pointer"], format!("{at}{pointer}"), "{path}");
        assert!(problem["detail"].as_str().unwrap().contains(detail), "{problem}");
    }
    for (fields, is_replay) in
        [(json!({ "amount": cny(100) }), false), (json!({ "units_minor": 100 }), true)]
    {
        let answer = demo.write(path, path, &with(fields));
        let posted = answer.pointer("/outcomes/0/posted").unwrap_or(&answer);
        assert_eq!(posted["replayed"], is_replay, "{path}: {answer}");
    }
}

fn place_hold(demo: &Demo) -> String {
    let body = json!({ "debit_account": "acc_lin", "credit_account": "acc_wang", "amount": cny(500), "ttl_ms": 3_600_000 });
    demo.create("holds", &body)
}

#[test]
fn every_units_minor_has_an_amount_whose_currency_is_checked() {
    let demo = Demo::shared();
    let (_, api) = demo.send("GET", "/openapi.json", "none", &Value::Null);
    for (name, schema) in api["components"]["schemas"].as_object().unwrap() {
        let fields = &schema["properties"];
        assert!(fields["units_minor"].is_null() || fields["amount"].is_object(), "{name}");
    }
    let legs = json!([
        { "debit_account": "acc_lin", "credit_account": "acc_shop", "units_minor": 1 },
        { "debit_account": "acc_lin", "credit_account": "acc_wang" },
    ]);
    let body = json!({ "initiator_account": "acc_lin", "currency_code": "CNY", "legs": legs });
    check(&demo, "multi-transfers", &body, "/legs/1");
    let receivers = json!([{ "account": "acc_wang" }]);
    let body = json!({ "sender_account": "acc_lin", "amount": cny(100), "split": "directed", "receivers": receivers });
    check(&demo, "envelopes", &body, "/receivers/0");
    let rows = json!([{ "id": "1", "account": "acc_wang" }]);
    let body =
        json!({ "payer_account": "acc_shop", "batch": "may", "amount": cny(100), "rows": rows });
    check(&demo, "payrolls", &body, "/rows/0");
    check(&demo, &format!("{}:post", place_hold(&demo)), &json!({ "release_rest": true }), "");

    let body = json!({ "merchant_account": "acc_shop", "amount": cny(9_000), "is_shared": true });
    let charge = demo.create("charges", &body);
    let body = json!({ "payer_account": "acc_lin", "amount": cny(9_000) });
    demo.write(&format!("{charge}:pay"), "pay", &body);
    check(&demo, &format!("{charge}:refund"), &json!({}), "");
    check(&demo, &format!("{charge}:share"), &json!({ "shares": receivers }), "/shares/0");
    let one = json!({ "units_minor": 1 });
    let (status, posted) = demo.send("POST", &format!("/v1/{charge}:refund"), "one", &one);
    assert_eq!((status, &posted["refund"]["amount"]), (200, &cny(1)), "the released status");
    let (_, problem) = demo.send("POST", &format!("/v1/{charge}:refund"), "k", &json!({}));
    assert_eq!(problem["errors"][0]["pointer"], "/units_minor", "one form is required");

    let body = json!({ "bank": "sim", "number": "4111111111111111" });
    let autopay = format!("{}:autopay", demo.create("accounts/acc_lin/cards", &body));
    check(&demo, &autopay, &json!({ "day": 5, "part": "fixed" }), "");
    let body = json!({ "day": 5, "amount": cny(100) });
    let (_, problem) = demo.send("POST", &format!("/v1/{autopay}"), "k", &body);
    assert_eq!(problem["errors"][0]["pointer"], "/amount", "only a fixed autopay has an amount");
}

#[test]
fn a_wrong_currency_fails_only_its_own_request_of_a_batch() {
    let demo = Demo::shared();
    let (hold, usd) = (place_hold(&demo), json!({ "amount": 7, "currency": "USD" }));
    let multi = |amount: &Value| {
        let leg =
            json!({ "debit_account": "acc_lin", "credit_account": "acc_wang", "amount": amount });
        json!({ "initiator_account": "acc_lin", "currency_code": "CNY", "legs": [leg] })
    };
    let requests = json!([
        { "idempotency_key": "0", "name": hold, "post_hold": { "amount": usd } },
        { "idempotency_key": "1", "name": hold, "post_hold": { "amount": cny(100) } },
        { "idempotency_key": "2", "multi_transfer": multi(&usd) },
        { "idempotency_key": "3", "multi_transfer": multi(&cny(100)) },
        { "idempotency_key": "4", "name": format!("hold_{:032}", 1), "post_hold": { "amount": cny(1) } },
        { "idempotency_key": "5", "name": hold, "post_hold": { "amount": usd }, "void_hold": {} },
    ]);
    let answer = demo.write("batches", "none", &json!({ "requests": requests }));
    let outcomes = &answer["outcomes"];
    for (index, field) in [
        (0, "/post_hold/amount/currency"),
        (2, "/multi_transfer/legs/0/amount/currency"),
        (4, "/name"),
        (5, ""),
    ] {
        let pointer = &outcomes[index]["failed"]["errors"][0]["pointer"];
        assert_eq!(*pointer, format!("/requests/{index}{field}"), "{answer}");
    }
    assert!(outcomes[1]["posted"].is_object() && outcomes[3]["posted"].is_object(), "{answer}");
    assert_eq!(demo.read(&hold)["posted"], cny(100));
}
