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
