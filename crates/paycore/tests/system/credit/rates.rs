//! Tests the rates and prices that a credit line shows.

use serde_json::json;

use super::scene::Scene;

#[test]
fn a_line_shows_its_rates_and_a_plan_keeps_its_quote() {
    let scene = Scene::start();
    let rates = &scene.json("credit show me")["rates"];
    assert_eq!([&rates["annual_interest_ppm"], &rates["cost_cap_ppm"]], [182_500, 240_000]);
    assert_eq!(rates["instalment_fees"][4], json!({ "periods": 24, "fee_ppm": 150_000 }));

    scene.json("clock advance --to 2027-01-31");
    scene.fails("credit draw me 1000 --periods 1 --model flat-fee --fee-rate 2%", "COST_CAP");
    let quote = &scene.json("credit draw me 3000 --periods 3 --quote")["schedule"];
    assert_eq!(quote["apr_simple_percent"], "22.14");
    for change in ["draw me 3000 --periods 3", "prepay me 1 1500", "settle me 1"] {
        scene.json(&format!("credit {change}"));
        assert_eq!(&scene.json("credit plan me 1")["schedule"], quote);
    }
    scene.json("audit");
}
