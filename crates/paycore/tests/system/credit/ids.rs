//! Every id that appears in a response or a statement can be read back, and has the right kind.

use serde_json::{Value, json};

use super::scene::{BORROWER, SHOP, Scene};
use crate::support::{ask, until};

/// Two accounts on the borrower's shard: one in the same tenant, and one in tenant 1.
const NEIGHBOUR: &str = "acc_01920000000070008000000000001001";
const GUEST: &str = "acc_01920000000070008000000000002001";

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("{value} is no text"))
}

/// The exact kind of a transfer or a posting, or else the code of an error.
fn kind(value: &Value) -> &str {
    text(["exact_kind", "kind", "code"].iter().find_map(|field| value.get(field)).unwrap())
}

fn fen(amount: i64) -> Value {
    json!({"amount": amount, "currency": "CNY"})
}

impl Scene {
    fn read_as(&self, tenant: u32, name: &str) -> Value {
        let head = format!("GET /v1/{name} HTTP/1.1\r\nPaycore-Tenant: {tenant}\r\n");
        serde_json::from_str(&ask(&self.cluster.http, &head, "").unwrap().1).unwrap()
    }

    fn write(&self, path: &str, body: &Value) -> Value {
        let (status, answer) = crate::refunds::post(&self.cluster.http, path, body);
        assert!(status < 300, "{path}: {answer}");
        answer
    }

    /// Moves money in ways that leave a leg without an account of the tenant, or without an order.
    /// Returns each response and its kind.
    fn move_money(&self) -> Vec<(Value, &'static str)> {
        let mut answers = Vec::new();
        let line = format!("accounts/{BORROWER}/credit-lines/pay-later");
        let buy = |payee: &str| {
            self.write(&format!("{line}:pay"), &json!({"payee": payee, "amount": fen(900)}))
        };
        let refund =
            |charge: &str| self.write(&format!("{charge}:refund"), &json!({"units_minor": 10}));
        let charge = |shop: &str| {
            let made =
                self.write("charges", &json!({"merchant_account": shop, "amount": fen(900)}));
            text(&made["resource"]).to_owned()
        };
        for shop in [NEIGHBOUR, SHOP] {
            let charge = charge(shop);
            answers.extend([
                (buy(shop), "credit"),
                (buy(&charge), "credit"),
                (refund(&charge), "refund"),
            ]);
        }
        answers.push((self.write(&format!("{line}:draw"), &json!({"amount": fen(100)})), "credit"));

        let charge = charge(SHOP);
        self.json(&format!("charge pay {charge} {GUEST} 9 --currency CNY --tenant 1"));
        answers.push((refund(&charge), "refund"));
        answers.push((self.write(&format!("{charge}:settle"), &json!({})), "charge"));
        answers.push((refund(&charge), "refund"));
        answers
    }
}

#[test]
fn every_id_of_an_answer_or_a_statement_is_readable_with_its_kind() {
    let scene = Scene::start();
    scene.json(&format!("account open --currency CNY --id {NEIGHBOUR} --metadata merchant=true"));
    scene.json(&format!("account open --currency CNY --opening 9 --id {GUEST} --tenant 1"));
    scene.json("tenants allow 1 0");
    let answers = scene.move_money();
    let reads = |tenant| {
        answers
            .iter()
            .map(|(it, _)| scene.read_as(tenant, text(&it["transfer"])))
            .collect::<Vec<_>>()
    };
    let own = reads(0);
    assert_eq!(Vec::from_iter(own.iter().map(kind)), Vec::from_iter(answers.iter().map(|it| it.1)));
    assert!(reads(2).iter().all(|read| kind(read) == "TRANSFER_NOT_FOUND"));
    for purchase in own.iter().filter(|read| kind(read) == "credit") {
        assert_eq!(purchase["legs"].as_array().unwrap().len(), 1, "{purchase}");
        assert_eq!(scene.read_as(0, text(&purchase["order_resource"]))["state"], "active");
    }
    assert_eq!(kind(&scene.json(&format!("get-transfer {}", text(&own[3]["name"])))), "credit");

    let service = json!({
        "merchant_account": SHOP, "code": "rental", "mode": "deposit_free", "threshold": 500, "risk_cap": fen(900),
    });
    let service = scene.write("services", &service);
    scene.json(&format!("service waive {} --to live", text(&service["resource"])));
    scene.json(&format!("service-order create {SHOP}/rental R-1 9.00"));
    scene.json(&format!("service-order confirm {SHOP}/R-1 {BORROWER}"));
    scene.json(&format!("service-order complete {SHOP}/R-1 --item Rental=4.50"));
    let statement = |account: &str| {
        scene.read_as(0, &format!("accounts/{account}/postings"))["data"]
            .as_array()
            .unwrap()
            .clone()
    };
    until("the rental is paid", || {
        statement(BORROWER).into_iter().find(|it| kind(it) == "service_order")
    });
    for account in [BORROWER, NEIGHBOUR, SHOP] {
        for posting in statement(account) {
            let transfer = scene.read_as(0, text(&posting["transfer"]));
            assert_eq!(kind(&transfer), kind(&posting), "{transfer} of {posting}");
            let names = [posting.get("counter_resource"), transfer.get("order_resource")];
            let name = names.into_iter().flatten().next().unwrap_or(&posting["counter_account"]);
            let counterparty = scene.read_as(0, text(name));
            assert!(counterparty["name"].is_string(), "{counterparty} of {posting}");
        }
    }
}
