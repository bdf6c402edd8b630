//! Service orders over HTTP, on three shards with a bank.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a test that cannot go on has failed"
)]

use serde_json::{Value, json};

use crate::refunds::{get, post, resource};
use crate::support::receiver::Receiver;
use crate::support::sim::BankSim;
use crate::support::{self, Cluster, free, until};

/// A merchant whose orders are spread over all shards, and a customer with 100.00 and a card.
struct Shop {
    http: String,
    merchant: String,
    service: String,
    customer: String,
    card: String,
}

fn yuan(fen: i64) -> Value {
    json!({ "amount": fen, "currency": "CNY" })
}

fn priced(fen: i64) -> Value {
    json!({ "items": [{ "name": "租金", "amount_minor": fen }], "total_minor": fen })
}

impl Shop {
    fn open(cluster: &Cluster) -> Self {
        let http = cluster.http.clone();
        let create = |path: &str, body| resource(post(&http, path, &body));
        let merchant = create("accounts", json!({ "currency_code": "CNY", "buckets": 64 }));
        let customer =
            create("accounts", json!({ "currency_code": "CNY", "opening_balance": yuan(10_000) }));
        let card = create(
            &format!("{customer}/cards"),
            json!({ "bank": "sim", "number": "6200000000000005" }),
        );
        let sources = json!({ "sources": ["wallet", card] });
        let (status, listed) = post(&http, &format!("{customer}/funding-order"), &sources);
        assert_eq!(status, 200, "{listed}");
        let application = json!({
            "merchant_account": merchant, "code": "rental", "mode": "deposit_free", "threshold": 500,
            "risk_cap": yuan(29_900),
        });
        let service = create("services", application);
        cluster.json(&format!("service waive {service} --to live"));
        Self { http, merchant, service, customer, card }
    }

    fn call(&self, name: &str, verb: &str, body: &Value) -> Value {
        post(&self.http, &format!("{name}:{verb}"), body).1
    }

    fn create(&self, number: &str, fen: i64, customer: &str) -> (u16, Value) {
        let body = json!({
            "service": self.service, "out_order_no": number, "risk_fund": yuan(fen),
            "customer_account": customer,
        });
        post(&self.http, "service-orders", &body)
    }

    /// Reads a resource until one of its fields has a value.
    fn await_field(&self, name: &str, pointer: &str, value: impl Into<Value>) -> Value {
        let value = value.into();
        let read = || Some(get(&self.http, name)).filter(|it| it.pointer(pointer) == Some(&value));
        until(&format!("{name}{pointer} is {value}"), read)
    }

    fn pay_a_deposit(&self) {
        let Self { http, merchant, customer, .. } = self;
        assert_eq!(self.create("R-1", 29_901, "").1["code"], "RISK_CAP_EXCEEDED");
        assert_eq!(self.create("R-1", 9_900, customer).1["code"], "SERVICE_NOT_AUTHORIZED");
        let order = resource(self.create("R-1", 9_900, ""));
        assert_eq!(resource(self.create("R-1", 9_900, "")), order);
        assert_eq!(self.create("R-1", 9_800, "").1["code"], "TRADE_NO_CONFLICT");
        let (path, body) =
            (format!("/v1/{order}:confirm"), json!({ "customer_account": customer }));
        for _ in 0..2 {
            let send = || support::post(http, &path, "once", &body.to_string());
            assert_eq!(until("an answer", || send().filter(|it| it.0 < 500)).0, 200);
        }
        assert_eq!(get(http, &format!("{merchant}/service-orders/R-1"))["deposit_paid"], true);
        assert_eq!(get(http, customer)["posted"]["amount"], 100);
        let invalid = self.call(&order, "complete", &priced(-1)).to_string();
        assert!(invalid.contains("/items/0/amount_minor"), "{invalid}");

        self.call(&order, "complete", &priced(450));
        let done = self.await_field(&order, "/state", "done");
        let charge = get(http, done["charge"].as_str().unwrap());
        let seen =
            json!([charge["amount"]["amount"], charge["payer_account"], charge["out_trade_no"]]);
        assert_eq!(seen, json!([450, customer, "R-1"]));
        self.await_field(customer, "/posted/amount", 9_550);
        let statement = get(http, &format!("{customer}/postings")).to_string();
        // The first release's SDK reads no other name.
        let counter = order.replace("service-orders/sord_", "accounts/acc_");
        assert!(statement.contains(&counter) && statement.contains("service_order"), "{statement}");
    }

    fn authorize(&self, cluster: &Cluster) {
        let Self { customer, service, .. } = self;
        let id = customer.trim_start_matches("accounts/");
        cluster.json(&format!("customer identity {id} --class 3 --name-checked --face-checked"));
        cluster.json(&format!("score open {id} --born 1990-01-01"));
        let name = format!("{customer}/{service}");
        self.call(&name, "authorize", &json!({ "authorization_code": "A-1" }));
        assert_eq!(get(&self.http, &name)["authorized"], true);
    }
}

#[test]
fn orders_are_collected_once_across_a_silent_bank_and_a_leader_kill() {
    let address = free();
    let mut cluster =
        Cluster::builder().nodes(3).shards(3).webhooks().start_with_bank(&address, 60);
    let bank = BankSim::start(&cluster, &address, "");
    cluster.introduced();
    let (shop, receiver) = (Shop::open(&cluster), Receiver::start(|_, _| 200));
    let Shop { http, merchant, customer, card, .. } = &shop;
    let (status, answer) =
        post(http, &format!("{merchant}/endpoint:set"), &json!({ "url": receiver.url }));
    assert!(status < 300, "{answer}");
    shop.pay_a_deposit();
    shop.authorize(&cluster);

    drop(bank);
    let order = resource(shop.create("R-2", 29_900, customer));
    shop.call(&order, "complete", &priced(20_000));
    let leader = cluster.leader();
    cluster.kill_node(leader);
    assert_eq!(shop.call(&order, "modify", &priced(1))["code"], "COLLECTION_IN_PROGRESS");
    assert_eq!(shop.call(&order, "sync", &json!({}))["code"], "COLLECTION_IN_PROGRESS");
    let _bank = BankSim::start(&cluster, &address, "");
    let done = shop.await_field(&order, "/state", "done");
    assert!(card.ends_with(done["collection"]["paid_by"].as_str().unwrap()), "{done}");
    shop.await_field(&format!("{merchant}/pending"), "/pending/amount", 20_450);
    shop.await_field(customer, "/posted/amount", 9_550);

    let listed = get(http, &format!("service-orders?account={customer}&state=done"));
    assert_eq!(
        json!([listed["data"][0]["name"], listed["data"][1]["out_order_no"]]),
        json!([order, "R-1"])
    );
    let is_paid = |event: &Value| {
        event["type"] == "paycore.service_order.paid.v1" && event["subject"] == order
    };
    until("the webhook", || {
        receiver.messages().iter().map(|it| serde_json::from_str(&it.body).unwrap()).find(is_paid)
    });
    let copy = until("the customer's event", || {
        get(http, &format!("{customer}/events"))["data"]
            .as_array()?
            .iter()
            .find(|it| is_paid(it))
            .cloned()
    });
    assert_eq!(copy["data"]["service_order"]["charge"], done["charge"]);
    let id = customer.trim_start_matches("accounts/");
    let printed = cluster.json(&format!("event list {id} --limit 100"));
    let printed = printed["data"].as_array().unwrap().iter().find(|it| is_paid(it)).unwrap();
    assert_eq!(printed["service_order"], copy["data"]["service_order"]);
    cluster.json("audit");
}
