//! Draws and repayments at a bank that is down, or declines.

use client::credit::{CreditRequest, LineId};
use client::{Currency, Money};
use serde_json::{Value, json};

use super::scene::{BORROWER, SHOP, Scene};
use crate::support::bank::Bank;
use crate::support::{post, until};

/// Moves the clock through the retries until nothing is pending, and returns the newest state.
fn decided(scene: &Scene) -> Value {
    until("the bank answers", || {
        scene.json("clock advance 20s");
        scene.json("credit show me")["pending"][0].is_null().then_some(())
    });
    scene.json("credit statement me")["data"][0]["state"].clone()
}

#[test]
fn card_money_changes_the_debt_only_once_the_bank_confirms_it() {
    let scene = Scene::start();
    let bank = scene.bank("");
    scene.with_input("6200000000000005", "card bind me sim --label salary");
    drop(bank);

    let draw = "credit draw me 3000 --card salary --idempotency-key draw --no-wait";
    assert_eq!(scene.json(draw)["credit_activity"]["state"], "pending");
    assert_eq!([scene.line("held"), scene.line("principal")], [300_000, 0]);
    scene.fails("credit draw me 2000.01", "CREDIT_LIMIT_EXCEEDED");
    let bank = scene.bank("--later 100");
    assert_eq!(decided(&scene), "done");
    assert_eq!(scene.json(draw)["replayed"], true);
    assert_eq!([scene.line("held"), scene.line("principal")], [0, 300_000]);

    let repayment = scene.json("credit repay me 1000 --card salary");
    assert_eq!(decided(&scene), "done");
    assert_eq!(scene.line("principal"), 200_000);
    drop(bank);

    let bank = scene.bank("--decline 100");
    for operation in ["draw", "repay"] {
        scene.fails(&format!("credit {operation} me 100 --card salary"), "PAYMENT_DECLINED");
        assert_eq!(decided(&scene), "failed");
        assert_eq!(scene.line("available"), 300_000);
    }
    declined_debits_are_errors_of_the_api(&scene);
    drop(bank);
    a_silent_bank_leaves_the_outcome_unknown(&scene);

    let _bank = scene.bank("");
    scene.json("clock advance --to 2027-01-25");
    let bounce = format!("credit bounce me {}", repayment["transfer"].as_str().unwrap());
    scene.json(&bounce);
    scene.fails(&bounce, "ALREADY_BOUNCED");
    assert_eq!(scene.line("owed"), 301_500, "ten days of interest on all of it");

    scene.json("credit autopay me full --card salary");
    scene.fails("credit autopay me minimum", "--replace");
    scene.json("clock advance --to 2027-02-09");
    assert_eq!(decided(&scene), "done");
    let bill = || scene.json("credit bills me")["data"][0].clone();
    assert_eq!(bill()["state"], "paid");

    scene.json("clock advance --to 2027-02-19");
    scene.json("credit bounce me autopay-1");
    assert_eq!(bill()["state"], "overdue");
    let past_due = scene.line("past_due");
    assert_eq!(bill()["unpaid"]["amount"], past_due);
    assert_eq!(past_due, 302_550 + 1_050, "the bill, and the penalty since its grace days");
    scene.fails("credit repay me 5000 --card salary", "CREDIT_OUT_OF_RANGE");
    scene.json("credit repay me 3036 --card salary");
    assert_eq!(decided(&scene), "done");
    assert_eq!(bill()["state"], "settled");
    scene.json("audit");
}

fn send(scene: &Scene, path: &str, key: &str, body: &Value) -> (u16, Value) {
    let sent = post(&scene.cluster.http, &format!("/v1/{path}"), key, &body.to_string());
    let (status, text) = sent.unwrap();
    (status, serde_json::from_str(&text).unwrap())
}

fn declined_debits_are_errors_of_the_api(scene: &Scene) {
    let me = format!("accounts/{BORROWER}");
    let number = json!({"bank": "sim", "number": "6200000000000005", "label": "salary"});
    let card = send(scene, &format!("{me}/cards"), "same card", &number).1["resource"].clone();
    let amount = json!({"amount": 100, "currency": "CNY"});
    let envelope = json!({"sender_account": me, "amount": amount, "share_count": 1, "split": "even", "from_card": card});
    for (path, mut body) in [
        (format!("{me}:pay"), json!({"payee": SHOP, "amount": amount, "from_card": card})),
        (format!("{}:top-up", card.as_str().unwrap()), json!({"amount": amount})),
        (format!("{me}/credit-lines/pay-later:repay"), json!({"amount": amount, "card": card})),
        ("envelopes".to_owned(), envelope),
    ] {
        for no_wait in [false, false, true] {
            body["no_wait"] = json!(no_wait);
            let (status, problem) = send(scene, &path, &path, &body);
            assert_eq!((status, &problem["code"]), (422, &json!("PAYMENT_DECLINED")), "{path}");
        }
    }
    let card = card.as_str().unwrap().rsplit('/').next().unwrap().parse().ok();
    let line = LineId::pay_later(BORROWER.parse().unwrap());
    let repay = CreditRequest::repay(&line, Money::minor(100, Currency::CNY).unwrap(), card);
    let Bank { client, runtime, .. } = &Bank::open(&scene.cluster.endpoint);
    let results = runtime.block_on(client.credit_batch(&[
        repay.no_wait(true).with_key("early"),
        CreditRequest::repay(&line, Money::minor(200, Currency::CNY).unwrap(), card),
    ]));
    let codes: Vec<_> =
        results.iter().map(|it| it.as_ref().err().and_then(client::Error::code)).collect();
    assert_eq!(codes, [None, Some("PAYMENT_DECLINED")]);
}

fn a_silent_bank_leaves_the_outcome_unknown(scene: &Scene) {
    let pay = "pay me shop 1.00 --currency CNY --card salary --idempotency-key silent";
    scene.fails(&format!("{pay} --timeout 2s"), "OUTCOME_UNKNOWN");
    assert_eq!(scene.json(&format!("{pay} --no-wait"))["replayed"], true);
    let _bank = scene.bank("");
    scene.json("clock advance 1m");
    assert_eq!(scene.json(pay)["replayed"], true);
}
