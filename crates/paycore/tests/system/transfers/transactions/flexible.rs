//! `up_to` legs, posts in part and forced reversals, in single calls, batches and sessions.

use std::time::Duration;

use client::{Currency, Money, NewPost, NewReversal, NewTransaction, Request};
use serde_json::{Value, json};

use super::{Http, cny, column};
use crate::support::{Cluster, post_without_key};
use crate::transfers::{Tenant, account, fen};

pub(super) fn check(cluster: &Cluster) {
    let [buyer, empty, shop, other] =
        [(0, 21), (0, 22), (1, 23), (1, 24)].map(|(shard, number)| account(shard, number));
    let tenant = Tenant::new(cluster, 0, &[buyer, other]);
    tenant.post_all([empty, shop].map(|it| Request::open_account(Currency::CNY).with_account(it)));
    let [buyer, empty, shop, other] = [buyer, empty, shop, other].map(|it| it.to_string());
    let http = Http(cluster);
    let sale = post_a_part(&http, &buyer, &shop);
    sweep(&http, &empty, &shop, &other);
    charge_back(&http, &sale, &shop);
    in_a_session(cluster, &tenant);
}

fn unkeyed(http: &Http<'_>, path: &str, body: &Value) -> Value {
    serde_json::from_str(&post_without_key(&http.0.http, path, &body.to_string()).unwrap().1)
        .unwrap()
}

/// Leaves the shop with 60 fen.
fn post_a_part(http: &Http<'_>, buyer: &str, shop: &str) -> String {
    let leg = |minor| json!({"debit_account": buyer, "credit_account": shop, "amount": cny(minor)});
    let batch = |requests: Value| unkeyed(http, "/v1/batches", &json!({"requests": requests}));
    let hold = json!({"legs": [leg(5), leg(100)], "ttl_ms": 3_600_000});
    let done = batch(json!([
        {"idempotency_key": "fuel", "create_transaction": hold},
        {"idempotency_key": "zero", "create_transaction": {"legs": [leg(0)]}},
        {"idempotency_key": "none", "name": "tr_0-1-999", "void_transaction": {}},
    ]))
    .to_string();
    assert!(done.contains("/requests/1/create_transaction/legs/0/amount/amount"), "{done}");
    assert!(done.contains("TRANSACTION_NOT_FOUND"), "{done}");
    let typo =
        batch(json!([{"idempotency_key": "typo", "post_transaction": {"legs": [{"leg": "x"}]}}]));
    assert!(typo.to_string().contains("/requests/0/post_transaction/legs/0/leg"), "{typo}");

    let held = http.post("transactions", "fuel", &hold).1;
    assert_eq!(held["replayed"], true);
    let name = held["resource"].as_str().unwrap();
    let too_much = http.post(&format!("{name}:post"), "much", &json!({"amount": cny(106)})).1;
    assert_eq!(too_much["code"], "HOLD_EXCEEDED");
    assert_eq!(http.post(&format!("{name}:post"), "none", &json!({"legs": []})).0, 400);
    let mut part = json!({"legs": [leg(60)], "release_other_legs": true});
    part["legs"][0]["leg"] = json!(1);
    batch(json!([{"idempotency_key": "part", "name": name, "post_transaction": part}]));
    let again =
        http.0.json(&format!("transaction post {name} --leg 1:0.60 --idempotency-key part"));
    let amounts = ["legs", "held_legs"].map(|it| column(&again["transaction"][it], "amount"));
    assert_eq!((&again["replayed"], amounts), (&json!(true), [json!([60]), json!([5, 100])]));
    name.to_owned()
}

/// The coordinator's only leg comes to nothing. Leaves the shop with 15 fen.
fn sweep(http: &Http<'_>, empty: &str, shop: &str, other: &str) {
    let leg = |from, to, minor, up_to| json!({"debit_account": from, "credit_account": to, "amount": cny(minor), "up_to": up_to});
    let mut legs =
        [leg(empty, other, 9, true), leg(shop, other, 500, true), leg(other, shop, 15, false)];
    let tried = unkeyed(http, "/v1/transactions:check", &json!({"legs": legs}));
    assert_eq!(column(&tried["legs"], "amount"), json!([60, 15]));
    let made = http.post("transactions", "sweep", &json!({"legs": legs, "memo": "Sweep"})).1;
    assert_eq!(made["transaction"]["legs"], tried["legs"]);
    assert_eq!(http.get(&format!("accounts/{shop}/postings?limit=1"))["data"][0]["memo"], "Sweep");
    assert_eq!(http.names("transfers")[0], made["transfer"]);
    legs.reverse();
    let again = http.post("transactions", "sweep", &json!({"legs": legs, "memo": "Sweep"})).1;
    assert_eq!(again["resource"], made["resource"]);
}

fn charge_back(http: &Http<'_>, sale: &str, shop: &str) {
    http.0.json("treasury cap 0 1.00 --currency CNY");
    http.0.json("account open --currency CNY --kind overdraft --limit 1.00 --alias acc_debts");
    let forced = http.0.json(&format!("transaction reverse {sale} --debt-account acc_debts"));
    let legs = &forced["transaction"]["legs"];
    assert_eq!(column(legs, "amount"), json!([15, 45]));
    assert_eq!(legs[1]["owed_by"], format!("accounts/{shop}"));
    assert_eq!(column(&http.get(sale)["legs"], "reversed"), json!([60]));
}

fn in_a_session(cluster: &Cluster, tenant: &Tenant) {
    let (buyer, other) = (account(0, 21), account(1, 24));
    let money = |minor| Money { amount: fen(minor), currency: Currency::CNY };
    let frame = |by: &Tenant, requests: &[Request]| {
        by.runtime.block_on(async { by.client.session().send(requests).await.unwrap().await })
    };
    let swap = |first, second| {
        let new =
            NewTransaction::default().leg(first, second, money(9)).leg(second, first, money(9));
        Request::create_transaction(new.hold(Duration::from_secs(3_600))).with_key("swap")
    };
    let made = frame(
        tenant,
        &[swap(buyer, other), Request::transfer(buyer, other, money(1)), swap(other, buyer)],
    );
    let [held, paid, again] = [0, 1, 2].map(|place| made[place].as_ref().unwrap().transfer);
    assert_eq!(held, again);

    // The two attempts listed the legs in different orders, so the index alone would be refused.
    let read = tenant.runtime.block_on(tenant.client.transaction(held)).unwrap();
    let first = read.legs[0].debit_account.trim_start_matches("accounts/").parse().unwrap();
    let second = if first == buyer { other } else { buyer };
    let ends = [
        Request::post_transaction(
            held,
            NewPost::default().release_other_legs().leg_between(0, first, second, money(4)),
        ),
        Request::reverse_transaction(paid, &NewReversal::default()),
    ];
    for result in frame(&Tenant::new(cluster, 7, &[account(0, 25)]), &ends) {
        assert_eq!(result.unwrap_err().code(), Some("TRANSACTION_NOT_FOUND"));
    }
    let ids: Vec<_> = frame(tenant, &ends).into_iter().map(|it| it.unwrap().transfer).collect();
    assert_eq!(tenant.post_all(ends), ids);
    assert_eq!(tenant.get(held).unwrap().legs[0].amount, money(4));
}
