//! What the gateway adds to the rules about a person: the `owner` of a new account, applications and amendments.

use serde_json::json;

use super::scene::Scene;
use crate::support::post;

fn open(scene: &Scene, alias: &str) {
    scene.json(&format!(
        "account open --currency CNY --owner lin --alias {alias} --metadata merchant=true"
    ));
}

#[test]
fn an_owners_wallets_share_their_cap_their_arrears_and_one_history() {
    let scene = Scene::start();
    let _bank = scene.bank("");
    for alias in ["first", "second", "third"] {
        open(&scene, alias);
    }
    scene.json("credit open first --limit 150000 --decision app-2");
    scene.fails("credit open second --limit 50000.01 --decision app-3", "EXPOSURE_CAP_EXCEEDED");
    scene.fails("credit pay first third 100", "PURCHASE_FROM_SELF");
    open(&scene, "fourth");
    let charge = scene.json("charge create fourth 100 --currency CNY");
    scene.fails(
        &format!("credit pay first {} 100", charge["charge"].as_str().unwrap()),
        "ORDER_NOT_PAYABLE",
    );

    scene.json("account open --currency CNY --opening 6000 --alias employer");
    scene.json("transfer employer first 6000 --currency CNY");
    // The wage takes one of the two payments back from the score.
    scene.json("credit pay first shop 2000");
    scene.json("credit pay first shop 4000");
    scene.json("transfer first second 5000 --currency CNY");
    scene.json("customer identity first --class 3 --name-checked --face-checked");
    scene.with_input("6200000000000005", "card bind first sim --label salary");
    scene.json("score open first --born 1990-05-17 --social 700 --assets 700 --money-fund 10000");
    assert_eq!(scene.json("score show first")["evidence"]["payments"], 1);
    let apply = "credit apply first --product cash-loan --born 1990-05-17 --idempotency-key apply";
    let answer = scene.json(apply);
    let amounts = ["payments", "income", "limit"].map(|it| answer[it]["amount"].clone());
    assert_eq!(
        (&answer["state"], amounts),
        (&json!("granted"), [600_000, 600_000, 100_000].map(|it| json!(it)))
    );
    assert_eq!(scene.json(apply), answer);

    scene.json("clock advance --to 2027-03-12");
    scene.fails("credit draw first 10 --product cash-loan", "BORROWER_IN_ARREARS");
    let account = scene.json("balance second")["account"].as_str().unwrap().to_owned();
    let body = json!({"product": "pay-later", "birth_date": "1990-05-17"}).to_string();
    let path = format!("/v1/accounts/{account}/credit-applications");
    let (status, refused) = post(&scene.cluster.http, &path, "again", &body).unwrap();
    assert!(status == 201 && refused.contains(r#""no_card","arrears""#), "{refused}");
    assert_eq!(
        scene.json("credit applications --state refused")["data"].as_array().unwrap().len(),
        1
    );

    let marks = || scene.json("credit record first")["data"].clone();
    let [overdue, granted] =
        [0, 1].map(|place| marks()[place]["name"].as_str().unwrap().to_owned());
    scene
        .fails(&format!("credit amend first {granted} --withdraw --reason typo"), "MARK_NOT_FOUND");
    scene.json(&format!("credit amend first {overdue} --amount 600 --reason typo"));
    let amended = marks();
    assert_eq!((&amended[0]["amends"], &amended[1]["reason"]), (&json!(overdue), &json!("typo")));
    assert_eq!(amended[1]["corrected_amount"]["amount"], 60_000);
    scene.json("score appeal first 1 --statement mistake");
    scene.json("score uphold first 1 --decision D-1");
    crate::support::until("the mark is withdrawn", || {
        let is_withdrawn =
            |it: &serde_json::Value| it["name"] == *overdue && it["is_withdrawn"] == true;
        marks().as_array().unwrap().iter().any(is_withdrawn).then_some(())
    });
    assert!(scene.cluster.run("credit export").1.contains("overdue_withdrawn"));
    scene.json("audit");
}
