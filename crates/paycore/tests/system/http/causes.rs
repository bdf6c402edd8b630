//! An error points at its real cause.

use serde_json::{Value, json};

use super::{Demo, cny};

#[test]
fn an_error_points_at_its_cause() {
    let demo = Demo::shared();
    let charge =
        demo.create("charges", &json!({ "merchant_account": "acc_wang", "amount": cny(100) }));
    let refund = format!("{charge}:refund");
    let envelope = json!({ "sender_account": "acc_lin", "amount": cny(52_000), "split": "even", "share_count": 1 });
    let account = json!({ "currency_code": "CNY", "kind": "savings" });
    let mut wrong = Vec::new();
    for (method, path, body, expected) in [
        ("POST", "envelopes", envelope, "each share must be 1 to 20000 minor units"),
        ("GET", "accounts/acc_lin/endpoint", Value::Null, "no such webhook endpoint"),
        ("POST", "accounts/acc_lin/endpoint:stop", json!({}), "no such webhook endpoint"),
        ("GET", "accounts/acc_lin/charges/order-404", Value::Null, "no such charge"),
        ("POST", &refund, json!({}), "missing or 0"),
        ("POST", "accounts", account, "use one of wallet, overdraft, external at"),
    ] {
        let (_, problem) =
            demo.send(method, &format!("/v1/{path}"), &format!("cause-{path}"), &body);
        if !problem["detail"].to_string().contains(expected) {
            wrong.push(format!("{path}: {}", problem["detail"]));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
