//! A create call returns the object.

use serde_json::{Value, json};

use super::{Demo, cny};

/// Creates a resource, compares the returned object with a read of it, and returns its name.
fn check(demo: &Demo, path: &str, field: &str, body: &Value) -> String {
    let posted = demo.write(path, path, body);
    let name = posted["resource"].as_str().unwrap();
    for (key, value) in demo.read(name).as_object().unwrap() {
        // The log and the bank move on between the two calls.
        let is_stable = match field {
            "repayment" => ["name", "kind", "amount"].contains(&key.as_str()),
            _ => key != "position",
        };
        assert!(!is_stable || posted[field][key] == *value, "{path}: {key} is {value}: {posted}");
    }
    name.to_owned()
}

#[test]
fn every_kind_of_resource_is_returned() {
    let demo = Demo::shared();
    check(
        &demo,
        "accounts",
        "account",
        &json!({ "currency_code": "CNY", "opening_balance": cny(5) }),
    );
    check(&demo, "aliases", "alias", &json!({ "alias": "acc_till", "account": "acc_shop" }));
    let body = json!({ "debit_account": "acc_lin", "credit_account": "acc_wang", "amount": cny(5), "ttl_ms": 3_600_000 });
    check(&demo, "holds", "hold", &body);
    let body =
        json!({ "sender_account": "acc_lin", "amount": cny(5), "split": "even", "share_count": 1 });
    check(&demo, "envelopes", "envelope", &body);
    let body =
        json!({ "sender_account": "acc_lin", "receiver_account": "acc_wang", "amount": cny(5) });
    check(&demo, "offers", "offer", &body);
    let body = json!({ "bank": "sim", "number": "6200000000000005" });
    let card = check(&demo, "accounts/acc_lin/cards", "card", &body);
    check(&demo, &format!("{card}:top-up"), "repayment", &json!({ "amount": cny(500) }));
    let body = json!({ "bank": "sim", "date": "2026-01-05", "amount": cny(5) });
    check(&demo, "bank-settlements", "repayment", &body);

    let body = json!({ "merchant_account": "acc_shop", "amount": cny(5) });
    let charge = check(&demo, "charges", "charge", &body);
    demo.write(&format!("{charge}:close"), "close", &Value::Null);
    let replay = demo.write("charges", "charges", &body);
    assert_eq!((&replay["replayed"], &replay["charge"]["state"]), (&json!(true), &json!("closed")));
}
