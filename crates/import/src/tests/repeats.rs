//! Rows that were paid, and come back with another key.

use std::time::Duration;

use super::{Bank, Fixture, MAP, Mood, payer, shop};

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
        format!("{},{},{amount}\n", payer(n), shop("s1"))
    };
    let file = format!("from,to,amount\n{}", (1..=70).map(row).collect::<String>());
    let why = Fixture::with(map, file.as_bytes()).import(&bank).await.unwrap_err();
    assert!(why.message().contains("row 71 could be paid twice"), "{}", why.message());
}

fn with_identity() -> String {
    let map = MAP.replace("periods = 3", "").replace("\"covers-all\"", "\"100.00\"");
    map.replace("[payment]", "[payment]\nidentity = \"{1}\"")
}

/// Returns how many payments were made, or the error with the report.
async fn import(bank: &Bank, map: &str, file: &str) -> Result<u64, String> {
    let fixture = Fixture::with(map, file.as_bytes());
    let summary = fixture.import(bank).await;
    summary.map(|it| it.tally.posted).map_err(|why| format!("{why} {}", fixture.report()))
}

#[tokio::test(start_paused = true)]
async fn a_paid_identity_is_not_paid_again_by_another_payer() {
    let (bank, map) = (Bank::reliable(), with_identity());
    let paid: String = (1..=200).map(|n| format!("R{n},1,s{n},0.05\n")).collect();
    assert_eq!(import(&bank, &map, &paid).await, Ok(200));
    let why = import(&bank, &map, &paid.replace(",1,", ",2,")).await.unwrap_err();
    assert!(why.contains("200 rows") && why.contains("by another payer"), "{why}");
    let why = import(&bank, &map, &paid.replace("R77,1", "R77,2")).await.unwrap_err();
    assert!(why.contains("row 77 could"), "{why}");

    assert_eq!(import(&bank, &map, "R1,2,s1,6.00\n").await, Ok(1), "each has its own numbers");
    assert_eq!(import(&bank, &map, "R2,1,s2,0.05\nR2,3,s2,0.05\n").await, Ok(1), "both pay");
    assert_eq!(import(&bank, &map, "X,4,s1,500.00\n").await, Ok(0));
    let rich = map.replace("100.00", "900.00");
    assert_eq!(import(&bank, &rich, "X,5,s1,500.00\n").await, Ok(1), "it was rejected");
}

#[tokio::test(start_paused = true)]
async fn a_name_with_a_new_owner_gets_no_second_account() {
    let plain = with_identity();
    let owned = format!("{plain}owner = \"{{payer}}\"");
    for (first, second) in [(&plain, &owned), (&owned, &plain)] {
        let bank = Bank::reliable();
        assert_eq!(import(&bank, first, "1,1,7,5.00\n").await, Ok(1));
        let why = import(&bank, second, "2,1,7,6.00\n").await.unwrap_err();
        assert!(why.contains("its owner"), "{why}");
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_new_namespace_hashes_its_names_with_the_secret() {
    let (bank, old) = (Bank::reliable(), with_identity());
    assert_eq!(import(&bank, &old, "1,1,s1,5.00\n").await, Ok(1));
    bank.secret.set("first");
    assert_eq!(import(&bank, &old, "1,1,s1,5.00\n").await, Ok(0));
    let longer = "1,1,s1,5.00\n2,1,s1,1.00\n";
    assert!(import(&bank, &old, longer).await.unwrap_err().contains("began without a secret"));
    assert_eq!(import(&bank, &format!("hashes = 'unkeyed'\n{old}"), longer).await, Ok(1));
    assert_eq!(bank.posted(shop("s1")), Some(600));

    let new = old.replace("\"t\"", "\"new\"");
    assert_eq!(import(&bank, &new, "1,1,s1,7.00\n").await, Ok(1));
    assert_eq!(import(&bank, &new, "1,1,s1,7.00\n2,1,s1,1.00\n").await, Ok(1));
    let guess = crate::template::account_id("new", "shop:s1", "shop:s1");
    assert_eq!((bank.posted(guess), bank.accounts()), (None, 4));
    for other in ["second", ""] {
        bank.secret.set(other);
        let why = import(&bank, &new, "1,1,s1,7.00\n").await.unwrap_err();
        assert!(why.contains("secret_for_owners"), "{why}");
    }

    bank.secret.set("from level 1");
    let (third, row) = (old.replace("\"t\"", "\"third\""), "1,1,s1,9.00\n");
    assert!(import(&bank, &third, row).await.unwrap_err().contains("feature level 1"));
    assert_eq!(import(&bank, &format!("hashes = 'keyed'\n{third}"), row).await, Ok(1));
}

/// Opens a payer and a shop. Returns a map and a row for them, by namespace and by identity and amount.
async fn existing(bank: &Bank) -> (impl Fn(&str) -> String, impl Fn(&str, &str) -> String) {
    import(bank, &with_identity(), "0,1,s1,0.01\n").await.unwrap();
    let map = |namespace: &str| {
        format!(
            "namespace = '{namespace}'\ncurrency = 'CNY'\nfile.header = false\n\
             payment = {{ amount = '4', identity = '{{1}}' }}\n\
             payer = {{ account = '{{2}}', existing = true }}\n\
             payee = {{ account = '{{3}}', existing = true }}"
        )
    };
    (map, |id: &str, amount: &str| format!("{id},{},{},{amount}\n", payer(1), shop("s1")))
}

#[tokio::test(start_paused = true)]
async fn an_import_waits_for_another_that_may_still_pay_from_its_payer() {
    let bank = Bank::new(|call| if call == 2 { Mood::Swallows } else { Mood::Answers });
    let (map, row) = existing(&bank).await;
    let (first, second) = (row("1", "5.00"), row("1", "5.00") + &row("2", "1.00"));
    let killed =
        tokio::time::timeout(Duration::from_secs(5), import(&bank, &map("a"), &first)).await;
    assert!(killed.is_err());
    let why = import(&bank, &map("b"), &second).await.unwrap_err();
    assert!(why.contains("the import `a` is paying"), "{why}");
    assert_eq!(import(&bank, &map("a"), &first).await, Ok(1));
    let why = import(&bank, &map("b"), &second).await.unwrap_err();
    assert!(why.contains("row 1 could be paid twice"), "{why}");
}

#[tokio::test(start_paused = true)]
async fn a_recent_payment_is_found_behind_any_number_of_newer_postings() {
    let bank = Bank::reliable();
    let (map, row) = existing(&bank).await;
    assert_eq!(import(&bank, &map("a"), &row("1", "1.00")).await, Ok(1));
    assert_eq!(import(&bank, &map("b"), &row("2", "5.00")).await, Ok(1));
    for (pages, cause) in [(500, "outside this namespace"), (20_000, "would have to be compared")] {
        bank.busy_pages.set(pages);
        let why = import(&bank, &map("a"), &row("2", "5.00")).await.unwrap_err();
        assert!(why.contains(cause), "{why}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_first_file_after_an_upgrade_is_compared_with_all_earlier_payments() {
    let (bank, map) = (Bank::reliable(), with_identity());
    assert_eq!(import(&bank, &map, "3/1/2026,1,s1,5.00\n").await, Ok(1));
    // Release 0.5.0 recorded neither.
    bank.forget(&["import/traced/", "import/identity/"]);
    let why = import(&bank, &map, "2026-03-01,1,s1,5.00\n").await.unwrap_err();
    assert!(why.contains("first run with this release"), "{why}");
    assert_eq!(import(&bank, &map, "3/1/2026,1,s1,5.00\n4/2/2026,1,s1,5.00\n").await, Ok(1));
}

#[tokio::test(start_paused = true)]
async fn a_later_file_is_compared_with_what_an_earlier_release_paid() {
    let (bank, map) = (Bank::reliable(), with_identity());
    assert_eq!(import(&bank, &map, "A-1,1,s1,5.00\n").await, Ok(1));
    bank.forget(&["import/traced/", "import/identity/", "import/payers/"]);
    assert_eq!(import(&bank, &map, "B-1,1,s2,6.00\n").await, Ok(1));
    let why = import(&bank, &map, "renumbered,1,s1,5.00\n").await.unwrap_err();
    assert!(why.contains("an earlier release made"), "{why}");
    // What this release has paid is known by its identity.
    assert_eq!(import(&bank, &map, "B-2,1,s2,6.00\n").await, Ok(1));
}
