//! Requests for authorizations that never reach the ledger.

#![allow(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

use serde_json::{Value, json};

use crate::support::http::Http;
use crate::support::tenants;

const ACCOUNT: &str = "acc_01920000000070008000000000000000";

#[tokio::test]
async fn a_bad_payment_is_refused_and_a_tenant_cannot_name_an_unbound_card() {
    let (cluster, [tenant, ..]) = tenants::start(|_| ()).await;
    let mut http = Http::connect(&cluster.http).await;
    let headers = [
        ("Authorization", &*tenant),
        ("Idempotency-Key", "k"),
        ("Content-Type", "application/json"),
    ];
    let mut authorize = async |mut payment: Value| {
        payment["amount"] = json!({"amount": 1, "currency": "CNY"});
        let body = json!({"method": "face", "payments": [payment]}).to_string();
        let path = format!("/v1/accounts/{ACCOUNT}/authorizations");
        http.send("POST", &path, &headers, Some(body.as_bytes())).await
    };
    for (payment, field) in [
        (json!({}), "payee"),
        (json!({"kind": "envelope"}), "order_key"),
        (json!({"kind": "top_up", "payee": ACCOUNT}), "payee"),
        (json!({"kind": "offer", "payee": "nobody", "order_key": "o"}), "payee"),
        (json!({"payee": ACCOUNT, "order_key": "o"}), "order_key"),
    ] {
        let places = authorize(payment).await.places().concat();
        assert!(places.ends_with(&format!("/payments/0/{field}")), "{places}");
    }
    let by_token = json!({"payee": "banks/sim/cards/tok_1", "order_key": "o"});
    assert_eq!(authorize(by_token).await.code(), "PERMISSION_DENIED");
}
