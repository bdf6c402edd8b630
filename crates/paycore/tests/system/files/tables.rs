//! Publishing a table shows what it changes.

use serde_json::json;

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
    let fee =
        json!({ "name": "withdrawal.fee_ppm", "from": 3_000, "to": 1_000, "is_omitted": true });
    assert_eq!(
        home.json(&publish("cards", 2, "--file t.json --dry-run"))["changes"],
        json!([limit, fee])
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
