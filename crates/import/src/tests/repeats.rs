//! Rows that were paid, and come back with another key.

use super::{Bank, Fixture, MAP};

/// Imports one row whose identity has this date. Returns how many payments were made, or the error.
async fn pay_on(bank: &Bank, date: &str) -> Result<u64, String> {
    let map = MAP
        .replace("periods = 3", "")
        .replace("\"covers-all\"", "\"100.00\"")
        .replace("[payment]", "[payment]\nidentity = \"{1}:{payee}\"");
    let fixture = Fixture::with(&map, format!("{date},1,s1,5.00\n").as_bytes());
    let summary = fixture.import(bank).await.map_err(|why| why.message().to_owned())?;
    Ok(summary.tally.posted)
}

#[tokio::test(start_paused = true)]
async fn a_reformatted_date_in_an_identity_stops_the_run() {
    let forms = ["2026-03-01", "2026/3/1", "1 Mar 2026", "3/1/2026", "03/01/2026"];
    for first in forms {
        let bank = Bank::reliable();
        assert_eq!(pay_on(&bank, first).await, Ok(1), "{first}");
        for second in forms.into_iter().filter(|form| *form != first) {
            let why = pay_on(&bank, second).await.unwrap_err();
            assert!(why.contains("the form of a date"), "{first}, {second}: {why}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn dates_in_one_form_are_different_identities() {
    for dates in [
        ["3/1/2026", "1/3/2026"],
        ["03/01/2026", "01/03/2026"],
        ["3/01/2026", "1/03/2026"],
        ["2026/3/1", "2026/1/3"],
    ] {
        let bank = Bank::reliable();
        for date in dates {
            assert_eq!(pay_on(&bank, date).await, Ok(1), "{date}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn every_payer_is_compared_with_its_payments_from_before_the_namespace() {
    let bank = Bank::reliable();
    let opening: String = (1..=70).map(|n| format!("{n},{n},s1,5.00\n")).collect();
    Fixture::with(MAP, opening.as_bytes()).import(&bank).await.unwrap();
    let map = r#"
        namespace = "other"
        currency = "CNY"
        payment = { amount = "amount" }
        payer = { account = "{from}", existing = true }
        payee = { account = "{to}", existing = true }
    "#;
    let row = |n: usize| {
        let amount = if n == 70 { "5.00" } else { "4.00" };
        format!("{},{},{amount}\n", super::payer(n), super::shop("s1"))
    };
    let file = format!("from,to,amount\n{}", (1..=70).map(row).collect::<String>());
    let why = Fixture::with(map, file.as_bytes()).import(&bank).await.unwrap_err();
    assert!(why.message().contains("row 71 could be paid twice"), "{}", why.message());
}
