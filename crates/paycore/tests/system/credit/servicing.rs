//! Servicing through the API. `products` tests its rules, and `manual` runs the page's examples.

use serde_json::{Value, json};

use super::scene::{BORROWER, Scene};
use crate::support::{get, post, until};

fn amounts(rows: &Value) -> Value {
    let row = |it: &Value| json!([it["kind"], it["amount"]["amount"]]);
    rows.as_array().unwrap().iter().map(row).collect()
}

#[test]
fn a_purchase_on_another_shard_is_refunded_billed_disputed_and_paid_off() {
    let scene = Scene::start();
    let (http, line) = (&scene.cluster.http, format!("accounts/{BORROWER}/credit-lines/pay-later"));
    let send = |path: &str, key: &str, body: Value| {
        let (status, text) = post(http, &format!("/v1/{path}"), key, &body.to_string()).unwrap();
        (status, serde_json::from_str::<Value>(&text).unwrap())
    };
    let read = |path: &str| {
        serde_json::from_str::<Value>(&get(http, &format!("/v1/{path}")).unwrap().1).unwrap()
    };
    let named = |words| scene.json(words)["credit_activity"]["name"].as_str().unwrap().to_owned();
    let (bought, drawn) = (named("credit pay me shop 300"), named("credit draw me 10"));
    let id = bought.rsplit('/').next().unwrap();
    scene.json("credit pay me shop 90 --periods 3");

    let refund = json!({"transfer": bought, "amount": {"amount": 5_000, "currency": "CNY"}});
    let first = send("credit-refunds", "r-1", refund.clone());
    assert_eq!(
        (first.0, &send("credit-refunds", "r-1", refund).1["transfer"]),
        (200, &first.1["transfer"])
    );
    assert_eq!(send("credit-refunds", "r-2", json!({"transfer": drawn, "all": true})).0, 400);
    scene.fails(&format!("credit refund {id} 250.01"), "REFUND_EXCEEDED");
    until("the refund reaches the line", || (scene.line("principal") == 35_000).then_some(()));

    scene.json("clock advance --to 2027-02-13");
    until("the bill is overdue", || {
        scene
            .json("event list me --limit 100")
            .to_string()
            .contains("credit_bill.overdue")
            .then_some(())
    });
    let bill = read(&format!("{line}/bills/1"));
    let parts = json!([
        ["purchases", 25_000],
        ["cash", 1_000],
        ["instalment", 3_000],
        ["interest", 8],
        ["fee", 69]
    ]);
    assert_eq!(amounts(&bill["parts"]), parts);
    assert_eq!(bill["bill"]["outstanding"], bill["bill"]["total"], "the penalty is not its own");
    let items =
        json!([["purchase", 30_000], ["draw", 1_000], ["purchase", 9_000], ["refund", 5_000]]);
    assert_eq!(amounts(&bill["activities"]), items);
    assert_eq!(bill["activities"][0]["refund_account"], bill["activities"][3]["payee"]);
    assert_eq!(read(&format!("{line}/bills/2"))["code"], "BILL_NOT_FOUND");
    let month = scene.json("bill month me 2027-01");
    assert_eq!(
        (&month["credit"][0]["kind"], &month["credit"][0]["count"]),
        (&json!("purchase"), &json!(2))
    );

    let (status, problem) = send(&format!("{bought}:dispute"), "d-1", json!({"reason": " "}));
    assert!(status == 400 && problem.to_string().contains("say why"), "{problem}");
    assert_eq!(send(&format!("{bought}:dispute"), "d-2", json!({"reason": "broken"})).0, 200);
    assert_eq!(read(&line)["disputes"][0]["decide_date"], "2027-03-15");
    scene.fails("credit forgive me 1 --reason goodwill", "DISPUTE_OPEN");
    scene.json(&format!("credit uphold me {id} --reason broken"));
    scene.fails("credit rate me 0.07% --reason review", "RATE_ABOVE_CAP");
    let cases = json!([["dispute_upheld", 25_000], ["disputed", 25_000]]);
    assert_eq!(amounts(&read(&format!("{line}/cases"))["data"]), cases);

    let price = &read(&format!("{line}/quote?operation=pay_off"))["price"];
    assert_eq!(price["amount"], scene.line("owed"));
    assert_eq!(send(&format!("{line}:pay-off"), "p-1", json!({"quoted": price})).0, 201);
    scene.json(&format!("credit refund {id} --all"));
    until("the lender has the refund", || {
        (read(&format!("{line}/cases"))["data"][0]["kind"] == "reclaimed").then_some(())
    });
    assert_eq!(scene.line("owed"), 0);
    scene.json("audit");
    a_purchase_names_its_shop_and_a_conversion_its_charge(&scene);
    a_charge_for_repaying_early_needs_a_quote(&scene);
}

fn a_purchase_names_its_shop_and_a_conversion_its_charge(scene: &Scene) {
    let friend = scene.json("account open --currency CNY --alias friend")["account"].clone();
    let code = format!("paycore:accounts/{}", friend.as_str().unwrap());
    for payee in ["friend", &code] {
        scene.fails(
            &format!("credit pay me {payee} 5 --idempotency-key free"),
            "PAYEE_NOT_MERCHANT",
        );
    }
    let charge = scene.json("charge create friend 120 --currency CNY")["charge"].clone();
    let charge = charge.as_str().unwrap();
    let bought = scene.json(&format!("credit pay me {charge} 120 --idempotency-key free"));
    let convert = "credit convert me --unbilled 120 --periods 3";
    scene.fails(convert, charge);
    let refund = json!({"transfer": bought["transfer"]}).to_string();
    let (status, why) = post(&scene.cluster.http, "/v1/credit-refunds", "r-3", &refund).unwrap();
    assert!(status == 400 && why.contains("`all`"), "{why}");
    scene.json(&format!("{convert} --charge {charge}"));
}

fn a_charge_for_repaying_early_needs_a_quote(scene: &Scene) {
    scene.json(
        "tables publish credit.dear --effective 2027-02-20T00:00:00+08:00 --set early_settlement=all_fees_due",
    );
    scene.json("clock advance --to 2027-02-21");
    scene.json("credit open me --product dear --limit 500 --decision app-2");
    scene.json("credit pay me shop 30 --product dear --periods 3");
    for change in ["write-off me", "forgive me 1 --reason goodwill", "repay me 1"] {
        scene.fails(&format!("credit {change}"), "several lines");
    }
    scene.fails("credit pay-off me --product dear", "charges for repaying early");
    let prepay = "credit prepay me 1 10 --product dear --idempotency-key p-2";
    scene.fails(prepay, "charges for repaying early");
    scene.fails(&format!("{prepay} --at-most 9.99"), "QUOTE_EXPIRED");
    let settle = "credit settle me 1 --product dear --idempotency-key s-1";
    scene.fails(settle, "charges for repaying early");
    scene.json(&format!("{settle} --at-most 30.69"));
}
