//! A line over plain HTTP, with a merchant on another shard.

use serde_json::{Value, json};

use super::scene::{BORROWER, SHOP, Scene};
use crate::support::receiver::Receiver;
use crate::support::{get, post, until};

fn fen(amount: i64) -> Value {
    json!({"amount": amount, "currency": "CNY"})
}

fn path(rest: &str) -> String {
    format!("/v1/accounts/{BORROWER}/credit-lines/pay-later{rest}")
}

impl Scene {
    fn get(&self, rest: &str) -> Value {
        serde_json::from_str(&get(&self.cluster.http, &path(rest)).unwrap().1).unwrap()
    }

    fn post(&self, rest: &str, key: &str, body: &Value) -> Value {
        let (_, answer) = post(&self.cluster.http, &path(rest), key, &body.to_string()).unwrap();
        serde_json::from_str(&answer).unwrap()
    }
}

#[test]
fn a_purchase_follows_its_quote_and_every_request_replays_months_later() {
    let scene = Scene::start();
    let receiver = Receiver::start(|_, _| 200);
    scene.json(&format!("webhook set me {}", receiver.url));
    let quote = scene.get("/quote?operation=pay&amount_minor=30000&periods=3");
    let code = format!("paycore:accounts/{SHOP}");
    let requests = [
        (":pay", json!({"payee": code, "amount": fen(30_000), "instalments": {"periods": 3}})),
        (":draw", json!({"amount": fen(10_000)})),
        (":cancel-draw", json!({"amount": fen(4_000)})),
        (":repay", json!({"amount": fen(6_000)})),
        ("/plans/1:prepay", json!({"amount": fen(5_000)})),
        (":set-limit", json!({"limit": fen(100_000), "decision_id": "review"})),
        (":set-autopay", json!({"autopay": "full"})),
        (":close", json!({})),
    ];
    let send = || requests.each_ref().map(|(rest, body)| scene.post(rest, rest, body));
    let first = send();
    assert!(first.iter().all(|answer| answer["replayed"] == false), "{first:#?}");
    assert_eq!(quote["schedule"]["total_cost"], fen(690));
    assert_eq!(scene.get("/plans/1")["schedule"], quote["schedule"]);

    let charge = first[0]["credit_activity"]["payee"].as_str().unwrap();
    scene.json(&format!("charge refund {charge} 50 --currency CNY"));
    scene.json("clock advance --to 2027-06-01");
    let newest = scene.get("/bills?limit=1");
    let oldest = scene.get(&format!("/bills?cursor={}", newest["next_cursor"].as_str().unwrap()));
    for (page, due) in [(newest, "2027-03-09"), (oldest, "2027-02-09")] {
        let bill = &page["data"][0];
        assert_eq!([&bill["due_date"], &bill["state"]], [due, "paid"]);
        assert_eq!(bill["total"], fen(10_230));
    }
    for (again, first) in send().iter().zip(&first) {
        assert_eq!((&again["replayed"], &again["transfer"]), (&json!(true), &first["transfer"]));
    }
    assert_eq!(scene.get("")["state"], "closed");
    for event in [
        "purchase.done",
        "refund.done",
        "bill.issued",
        "bill.due_soon",
        "plan.completed",
        "line.closed",
    ] {
        let kind = format!("paycore.credit_{event}.v1");
        let sent =
            until(event, || receiver.messages().into_iter().find(|it| it.body.contains(&kind)));
        assert!(sent.body.contains("/credit-lines/pay-later"), "{}", sent.body);
    }
    scene.json("audit");
}

#[test]
fn a_bad_request_changes_nothing_and_a_payment_code_pays_once() {
    let scene = Scene::start();
    let before = scene.get("");
    let loan = |terms: Value| json!({"amount": fen(100), "instalments": terms});
    let cases = [
        (":draw", json!({"amount": fen(0)}), "/amount/amount"),
        (":draw", json!({"amount": {"amount": 1, "currency": "USD"}}), "CURRENCY_MISMATCH"),
        (":draw", json!({"amount": fen(1), "card": "card_0000000000000001"}), "CARD_NOT_FOUND"),
        (":draw", loan(json!({"periods": 361})), "/instalments/periods"),
        (":draw", loan(json!({"periods": 5})), "CREDIT_NOT_OFFERED"),
        (":draw", loan(json!({"periods": 3, "pricing": "annuity"})), "/instalments/rate_ppm"),
        (":cancel-draw", json!({"amount": fen(1)}), "NOT_CANCELLABLE"),
        (":convert", json!({"instalments": {"periods": 3}}), "NO_ELIGIBLE_DEBT"),
        (":set-limit", json!({"limit": fen(1), "decision_id": "a b"}), "/decision_id"),
        ("/plans/9:settle", json!({}), "PLAN_NOT_FOUND"),
    ];
    for (key, (rest, body, expected)) in cases.iter().enumerate() {
        let answer = scene.post(rest, &key.to_string(), body).to_string();
        assert!(answer.contains(expected), "{rest} {body}: {answer}");
    }
    assert_eq!(scene.get(""), before);

    let code = scene.json("code payer me --credit pay-later");
    let collect =
        format!("charge collect shop {} 25 --currency CNY", code["code"].as_str().unwrap());
    scene.json(&collect);
    scene.fails(&collect, "CODE_EXPIRED");
    scene.fails(&collect.replace(".pay-later", ""), "INVALID_FIELD");
    assert_eq!(scene.line("available"), 497_500);
}

#[test]
fn an_advance_of_years_returns_only_after_every_bill() {
    let scene = Scene::start();
    scene.json("credit draw me 3600 --periods 60 --model flat-fee --fee-rate 0%");
    scene.json("credit autopay me full");
    scene.json("clock advance --to 2032-01-09 --timeout 60s");
    assert_eq!(scene.get("/plans/1")["state"], "completed");
}
