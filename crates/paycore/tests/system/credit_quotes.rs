//! `paycore credit quote`.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test that panics has failed")]

use serde_json::{Value, json};

use crate::cli::Shell;

fn quote(terms: &str) -> Value {
    let (code, out, err) =
        Shell::new().run(&format!("credit quote -o json --currency CNY {terms}"));
    assert_eq!(code, 0, "{terms}: {err}");
    serde_json::from_str(&out).unwrap()
}

#[test]
fn a_quote_has_its_periods_and_both_annual_rates() {
    let plan = quote(
        "--principal 1111.11 --periods 12 --model flat-fee --fee-rate 7.5% --start 2027-01-31",
    );
    assert_eq!(plan["periods"][0]["principal"], json!({"amount": 9259, "currency": "CNY"}));
    assert_eq!(plan["periods"][0]["due_date"], "2027-02-28");
    assert_eq!([&plan["apr_simple_percent"], &plan["apr_compound_percent"]], ["13.57", "14.44"]);
}

#[test]
fn an_odd_first_period_counts_by_its_days() {
    let rate = |due: &str| {
        let terms =
            "--principal 1000 --periods 1 --model flat-fee --fee-rate 1% --start 2027-03-01";
        quote(&format!("{terms} --first-due {due}"))["apr_simple_percent"].clone()
    };
    // 1% for 15 days, where a month has 365 / 12 of them: 12 × (1.01 ^ (365 / 12 / 15) − 1).
    assert_eq!([rate("2027-04-01"), rate("2027-03-16")], ["12.00", "24.46"]);
}

#[test]
fn a_quote_rounds_as_a_product_does() {
    let plan = quote("--principal 1.00 --periods 1 --model flat-fee --fee-rate 2.5%");
    assert_eq!(plan["total"]["fee"]["amount"], 2);
}

#[test]
fn a_bad_term_is_named() {
    for (terms, named) in [
        ("--periods 361 --annual-rate 5%", "--periods: 361"),
        ("--periods 3 --annual-rate 0.05", "such as 4.9%"),
        ("--periods 3 --fee-rate 5%", "needs --annual-rate"),
        ("--periods 3 --annual-rate 5% --day-count 360", "actual/365"),
        ("--periods 3 --annual-rate 5% --first-due 2020-01-01", "--first-due: 2020-01-01"),
    ] {
        let line = format!("credit quote --currency CNY --principal 100 --model annuity {terms}");
        let (code, _, err) = Shell::new().run(&line);
        assert!(code != 0 && err.contains(named), "{terms}: {err}");
    }
}

#[test]
#[ignore = "needs credit-cases.json in PAYCORE_TEST_DATA; run by `make ignored`"]
fn schedules_from_real_data_are_reproduced() {
    let data = std::env::var("PAYCORE_TEST_DATA").unwrap();
    let cases = std::fs::read(format!("{data}/credit-cases.json")).unwrap();
    let cases: Vec<Value> = serde_json::from_slice(&cases).unwrap();
    assert!(!cases.is_empty());
    for case in cases {
        let terms = case["terms"].as_object().unwrap().iter();
        let flags: Vec<_> = terms.map(|(name, value)| format!("--{name} {value}")).collect();
        let plan = quote(&flags.join(" ").replace('"', ""));
        let periods = plan["periods"].as_array().unwrap();
        for (name, expected) in case["expected"].as_object().unwrap() {
            let found = match name.as_str() {
                "regular_payment" => periods[1]["payment"]["amount"].clone(),
                "total_fee" => plan["total"]["fee"]["amount"].clone(),
                // The source gives one decimal, so ours may be half a tenth away.
                "apr_simple_percent" => {
                    let digits =
                        |it: &Value| it.as_str().unwrap().replace('.', "").parse::<u32>().unwrap();
                    let apart = digits(&plan[name]).abs_diff(digits(expected).saturating_mul(10));
                    assert!(apart <= 5, "{} for {expected} in {}", plan[name], case["id"]);
                    continue;
                }
                part => periods.iter().map(|period| period[part]["amount"].clone()).collect(),
            };
            assert_eq!(&found, expected, "{name} of {}", case["id"]);
        }
    }
}
