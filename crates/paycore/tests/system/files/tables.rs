//! Publishing a table shows what it changes, and changes nothing else.

use serde_json::{Value, json};

use super::Workspace;
use super::saved::utf16;

#[test]
fn every_change_is_shown_and_one_value_can_change_alone() {
    let home = Workspace::alone();
    let publish = |name, day, flags| {
        format!("tables publish {name} --effective 2100-01-0{day}T00:00:00Z {flags}")
    };
    home.write(
        "t.json",
        utf16("\u{feff}{\"withdrawal\": {\"fee_ppm\": 3000, \"fee_min_minor\": 10}}"),
    );
    home.json(&publish("cards", 1, "--file t.json"));

    home.write("t.json", "\u{feff}{\"order_max_minor\": 7}");
    let limit =
        json!({ "name": "order_max_minor", "from": 5_000_000, "to": 7, "is_omitted": false });
    assert_eq!(
        home.json(&publish("cards", 2, "--file t.json --dry-run"))["changes"],
        json!([limit])
    );
    assert_eq!(
        home.json(&publish("cards", 2, "--set order_max_minor=7"))["changes"],
        json!([limit])
    );
    let (_, shown, _) = home.0.run("tables show cards --at 2100-01-03T00:00:00Z");
    assert!(
        shown.contains("\"fee_ppm\": 3000") && shown.contains("\"order_max_minor\": 7"),
        "{shown}"
    );

    keeps_every_decision(&home);

    home.fails(&publish("card", 3, "--file t.json"), 64, &["did you mean `cards`?"]);
    home.json(&publish("card", 3, "--file t.json --custom"));
    home.fails(
        &publish("cards", 3, "--set withdrawal.fee_pmm=1"),
        2,
        &["did you mean `withdrawal.fee_ppm`?"],
    );
    home.fails(&publish("cards", 3, "--set order_max_minor=1.5"), 2, &["`order_max_minor` is 1.5"]);
    home.write("t.json", "{\n  \"order_max_minor\": 7,\n}");
    home.fails(
        &publish("cards", 3, "--file t.json"),
        2,
        &["t.json, line 3, column 1: trailing comma"],
    );
}

fn keeps_every_decision(home: &Workspace) {
    let change = |verb, name, day, flags| {
        format!("tables {verb} {name} --effective 2100-02-0{day}T00:00:00Z {flags}")
    };
    let values = |name, day| {
        let table = home.json(&format!("tables show {name} --at 2100-02-0{day}T00:00:00Z"));
        serde_json::from_str::<Value>(table["applied_content"].as_str().unwrap()).unwrap()
    };
    home.json(&change("publish", "authorizations", 1, "--set biometric_day_max_minor=0"));
    home.write("limit.json", r#"{"one_time_code_day_max_minor": 7}"#);
    let from_file =
        change("publish", "authorizations", 5, "--file limit.json --idempotency-key limit");
    home.json(&from_file);
    assert_eq!(home.json(&from_file)["replayed"], true);
    assert_eq!(values("authorizations", 5)["biometric_day_max_minor"], 0);

    let between = change("publish", "authorizations", 3, "--set standing_payment_max_minor=0");
    let undone = ["2100-02-05T00:00:00Z", "`standing_payment_max_minor` from 0 to 100000"];
    home.fails(&between, 2, &undone);
    home.fails(
        &change("withdraw", "authorizations", 1, ""),
        2,
        &["`biometric_day_max_minor` at 0"],
    );
    home.json(&change("withdraw", "authorizations", 5, ""));
    home.json(&between);
    home.json(&change("publish", "authorizations", 5, "--file limit.json"));
    assert_eq!(values("authorizations", 5)["standing_payment_max_minor"], 0);

    let strict = "--set application.is_open=false --set instalment_fees_ppm.3=100";
    home.json(&change("publish", "credit.pay-later", 1, strict));
    home.write("credit.json", r#"{"application": {"age_min": 21}, "due": {"on_day": 20}}"#);
    home.json(&change("publish", "credit.pay-later", 2, "--file credit.json"));
    let mut expected = values("credit.pay-later", 1);
    (expected["application"]["age_min"], expected["due"]) = (21.into(), json!({ "on_day": 20 }));
    let found = values("credit.pay-later", 2);
    assert_eq!(products::tables::complete("credit.pay-later", found), expected);
}
