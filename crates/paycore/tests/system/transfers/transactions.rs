//! Transactions over HTTP and in the SDK, within a group and between two. The ledger's tests have the rules.

mod flexible;
mod renumbered;

use client::{Money, NewReversal, NewTransaction, Request, TransferFilter};
use serde_json::{Value, json};

use super::{Currency, Tenant, account, fen, pay, pay_each};
use crate::support::{Cluster, get, post, post_without_key, until};

fn cny(minor: u64) -> Value {
    json!({"amount": minor, "currency": "CNY"})
}

struct Http<'a>(&'a Cluster);

impl Http<'_> {
    fn post(&self, path: &str, key: &str, body: &Value) -> (u16, Value) {
        let (status, text) =
            post(&self.0.http, &format!("/v1/{path}"), key, &body.to_string()).unwrap();
        (status, serde_json::from_str(&text).unwrap())
    }

    fn get(&self, path: &str) -> Value {
        serde_json::from_str(&get(&self.0.http, &format!("/v1/{path}")).unwrap().1).unwrap()
    }

    fn names(&self, path: &str) -> Vec<Value> {
        self.get(path)["data"].as_array().unwrap().iter().map(|it| it["name"].clone()).collect()
    }
}

fn column(legs: &Value, field: &str) -> Value {
    legs.as_array().unwrap().iter().map(|leg| leg[field]["amount"].clone()).collect()
}

#[test]
fn a_transaction_is_created_read_listed_and_reversed() {
    for groups in [1, 2] {
        let cluster = Cluster::builder().shards(2).groups(groups).start();
        let [buyer, fees, seller] =
            [(0, 1), (0, 2), (1, 3)].map(|(shard, number)| account(shard, number));
        let tenant = Tenant::new(&cluster, 0, &[buyer, fees, seller]);
        let [buyer, fees, seller] = [buyer, fees, seller].map(|it| it.to_string());
        let http = Http(&cluster);
        split_and_reverse(&http, &buyer, &seller, &fees);
        hold_and_end(&http, &buyer, &seller);
        bad_requests(&http, &buyer, &seller);
        reverse_transfers(&cluster, &tenant);
        flexible::check(&cluster);
        renumbered::check(&cluster);
        second_payer_sees_the_hold(&http, &buyer, &seller, &fees);
        cluster.json("audit");
    }
}

fn split_and_reverse(http: &Http<'_>, buyer: &str, seller: &str, fees: &str) {
    let shares = json!([{"credit_account": seller, "percent": "97.5"}, {"credit_account": fees, "percent": "2.5"}]);
    let mut body = json!({"split": {"debit_account": buyer, "amount": cny(999), "shares": shares}});
    let (_, tried) =
        post_without_key(&http.0.http, "/v1/transactions:check", &body.to_string()).unwrap();
    assert_eq!(
        column(&serde_json::from_str::<Value>(&tried).unwrap()["legs"], "amount"),
        json!([974, 25])
    );
    assert_eq!(http.names("transactions"), [Value::Null; 0]);

    (body["memo"], body["metadata"]) = (json!("Tea set"), json!({"order": "7"}));
    let (status, made) = http.post("transactions", "sale", &body);
    assert_eq!((status, &made["transaction"]["state"]), (201, &json!("posted")), "{made}");
    assert_eq!(http.post("transactions", "sale", &body).1["replayed"], true);
    let name = made["resource"].as_str().unwrap();
    let line = &http.get(&format!("accounts/{seller}/postings?limit=1"))["data"][0];
    assert_eq!(
        [&line["transfer"], &line["exact_kind"], &line["memo"]],
        [&made["transfer"], &json!("transaction"), &json!("Tea set")]
    );

    let reverse = |key, body: Value| http.post(&format!("{name}:reverse"), key, &body).1;
    let refund = reverse("part", json!({"amount": cny(400), "memo": "Broken"}));
    assert_eq!(refund["transaction"]["reverses"], made["transfer"], "{refund}");
    let read = http.get(name);
    assert_eq!(
        (column(&read["legs"], "reversed"), &read["reversals"]),
        (json!([390, 10]), &json!([refund["resource"]]))
    );
    let more = json!({"leg": 1, "amount": cny(16), "debit_account": buyer, "credit_account": fees});
    assert_eq!(reverse("more", json!({"legs": [more]}))["code"], "REVERSAL_EXCEEDED");
    for unclear in [json!({"legs": []}), json!({"rest": true, "amount": cny(1)})] {
        assert_eq!(reverse("unclear", unclear)["code"], "INVALID_FIELD");
    }
    let rest = reverse("rest", json!({"rest": true}));
    assert_eq!(http.get(made["transfer"].as_str().unwrap())["reversed_by"], rest["transfer"]);
    assert_eq!(http.names("transactions?metadata[order]=7"), [json!(name)]);
    let all = [&rest, &refund, &made];
    assert_eq!(http.names("transactions"), all.map(|it| it["resource"].clone()));
    assert_eq!(http.names("transfers"), all.map(|it| it["transfer"].clone()));
}

fn second_payer_sees_the_hold(http: &Http<'_>, first: &str, second: &str, payee: &str) {
    let leg = |payer| json!({"debit_account": payer, "credit_account": payee, "amount": cny(1)});
    let hold = |key, legs: Value| {
        let body = json!({"legs": legs, "ttl_ms": 3_600_000, "value_date": "2026-01-01"});
        http.post("transactions", key, &body).1["resource"].as_str().unwrap().to_owned()
    };
    let shared = hold("shared", json!([leg(first), leg(second)]));
    hold("alone", json!([leg(first)]));
    let held = format!("transactions?state=held&account={second}");
    assert_eq!(http.names(&held), [json!(shared)]);
    let listed = http.0.json(&format!("list transactions --state held --account {second}"));
    assert_eq!(listed["data"][0]["name"], shared);

    http.post(&format!("{shared}:void"), "shared", &json!({}));
    assert_eq!(http.names(&held), [Value::Null; 0]);
    let events = until("the second payer has both events", || {
        let page = http.get(&format!("events?account={second}&limit=2"));
        let events = page["data"].as_array()?.clone();
        events.iter().all(|it| it["subject"] == shared).then_some(events)
    });
    for (event, state) in events.iter().zip(["voided", "held"]) {
        assert_eq!(event["type"], format!("paycore.transaction.{state}.v1"));
        assert_eq!(event["data"]["value_date"], "2026-01-01");
    }
}

fn hold_and_end(http: &Http<'_>, buyer: &str, seller: &str) {
    let leg = json!({"debit_account": seller, "credit_account": buyer, "amount": cny(5)});
    let hold = |ttl_ms: u64, key| {
        let held = http.post("transactions", key, &json!({"legs": [leg], "ttl_ms": ttl_ms})).1;
        held["resource"].as_str().unwrap().to_owned()
    };
    for (verb, state) in [("post", "posted"), ("void", "voided")] {
        let name = hold(3_600_000, verb);
        assert_eq!(http.names("transactions?state=held"), [json!(name)]);
        assert_eq!(
            http.post(&format!("{name}:reverse"), "early", &json!({"rest": true})).1["code"],
            "NOT_REVERSIBLE"
        );
        assert_eq!(
            http.post(&format!("{name}:{verb}"), "end", &json!({})).1["transaction"]["state"],
            state
        );
        assert_eq!(
            http.post(&format!("{name}:post"), "again", &json!({})).1["metadata"]["state"],
            state
        );
    }
    let name = hold(1, "short");
    crate::support::until("it expires", || (http.get(&name)["state"] == "expired").then_some(()));
    let events = http.get(&format!("accounts/{seller}/events?limit=100")).to_string();
    for change in ["held", "posted", "voided", "expired"] {
        assert!(events.contains(&format!("paycore.transaction.{change}.v1")), "{change}: {events}");
    }
}

fn bad_requests(http: &Http<'_>, buyer: &str, seller: &str) {
    let leg = |from, to, amount: Value| json!({"debit_account": from, "credit_account": to, "amount": amount});
    let legs = [leg(buyer, seller, cny(1)), leg(seller, buyer, cny(1 << 45))];
    let rejected = http.post("transactions", "poor", &json!({"legs": legs})).1;
    assert_eq!(rejected["metadata"], json!({"leg": "1", "side": "debit", "cause": "INSUFFICIENT"}));
    let shares = json!([{"credit_account": seller, "percent": "99.9"}]);
    for (body, text) in [
        (json!({}), "missing or empty"),
        (json!({"legs": [leg(buyer, seller, cny(0))]}), "/legs/0/amount/amount"),
        (json!({"legs": vec![leg(buyer, seller, cny(1)); 65]}), "at most 64"),
        (
            json!({"split": {"debit_account": buyer, "amount": cny(9), "shares": shares}}),
            "add up to 99.9;",
        ),
    ] {
        let (status, problem) = http.post("transactions", "bad", &body);
        assert!(status == 400 && problem.to_string().contains(text), "{text}: {problem}");
    }
}

fn reverse_transfers(cluster: &Cluster, tenant: &Tenant) {
    let [payer, near, far, absent] =
        [(0, 1), (0, 2), (1, 3), (1, 9)].map(|(shard, number)| account(shard, number));
    let two = Money { amount: fen(2), currency: Currency::CNY };
    let reverse = |by: &Tenant, id, what: NewReversal| {
        by.runtime.block_on(by.client.create_transfer_reversal(id, &what, &client::new_key()))
    };
    let id = tenant.post(&pay(payer, far));
    reverse(tenant, id, NewReversal::default().amount(two)).unwrap();
    assert_eq!(tenant.get(id).unwrap().legs[0].reversed, Some(two));
    assert_eq!(tenant.send(&Request::reverse(id)).unwrap_err().code(), Some("ALREADY_REVERSED"));

    // The returned leg paid nothing, and so is not paid back.
    let split = tenant.send(&pay_each(payer, &[near, absent, far])).unwrap_err().returned_split();
    let back =
        reverse(tenant, split.unwrap().transfer.unwrap(), NewReversal::default()).unwrap().transfer;
    assert!(tenant.get(back).unwrap().legs.iter().map(|leg| leg.debit).eq([far, near]));
    assert_eq!(tenant.list(&TransferFilter::default().account(far))[0].id, back);

    let own = account(1, 20);
    let stranger = Tenant::new(cluster, 7, &[own]);
    let Tenant { client, runtime } = &stranger;
    assert_eq!(
        runtime.block_on(client.transaction(back)).unwrap_err().code(),
        Some("TRANSACTION_NOT_FOUND")
    );
    assert_eq!(
        reverse(&stranger, id, NewReversal::default()).unwrap_err().code(),
        Some("TRANSFER_NOT_FOUND")
    );
    for (debit, credit) in [(payer, own), (own, payer)] {
        let new = NewTransaction::default().leg(debit, credit, two);
        let error = runtime.block_on(client.create_transaction(&new, "foreign")).unwrap_err();
        assert!(error.to_string().contains("ACCOUNT_NOT_FOUND"), "{error}");
    }
}
