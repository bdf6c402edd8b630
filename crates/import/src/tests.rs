use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use ledger::{AccountId, Currency};
use sha2::Digest;

use super::job::{Job, OnError, OnPaid};
use super::tally::{Summary, Tally};
use super::template::account_id;
use app::exit::Failure;
use app::output::{Color, Format, Screen, Streams};

mod bad_rows;
mod bank;
mod berka;
mod encodings;
mod repeats;

use bank::{Bank, Mood};

const MAP: &str = r#"
namespace = "t"
currency = "CNY"
periods = 3
[file]
delimiter = "comma"
header = false
[columns]
payer = { at = 2, shape = "digits" }
payee = { at = 3, shape = "alphanumeric" }
amount = { at = 4 }
[payment]
amount = "amount"
[payer]
account = "acc:{payer}"
existing = false
opening = "covers-all"
[payee]
account = "shop:{payee}"
existing = false
"#;

fn quiet() -> Screen {
    let streams = Streams { out_is_tty: false, err_is_tty: false, no_color: true };
    Screen::new(Format::Table, Color::Never, true, streams)
}

/// A folder with a map and a file of payments.
struct Fixture {
    home: tempfile::TempDir,
    on_error: OnError,
    allows_repeats: bool,
}

impl Fixture {
    fn with(map: &str, file: &[u8]) -> Self {
        let home = tempfile::tempdir().unwrap();
        std::fs::write(home.path().join("map.toml"), map).unwrap();
        std::fs::write(home.path().join("file.csv"), file).unwrap();
        Self { home, on_error: OnError::Stop, allows_repeats: false }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    fn job(&self) -> Job {
        Job {
            file: self.path("file.csv"),
            map: self.path("map.toml"),
            periods: None,
            format: spreadsheet::Options::default(),
            total: None,
            on_paid: OnPaid::Stop,
            has_new_identity: false,
            allows_repeats: self.allows_repeats,
            aliases: None,
            on_error: self.on_error,
            report: Some(self.path("report.csv")),
        }
    }

    async fn import(&self, bank: &Bank) -> Result<Summary, Failure> {
        let import = self.job().prepare(quiet())?;
        import.carry_out((bank, bank), Duration::from_secs(600), std::future::pending()).await
    }

    /// The report without its list of accounts.
    fn report(&self) -> String {
        let report = std::fs::read_to_string(self.path("report.csv")).unwrap();
        report.split_inclusive('\n').filter(|line| !line.contains(",account,OPENED")).collect()
    }
}

fn payer(number: usize) -> AccountId {
    let name = format!("acc:{number}");
    account_id("t", &name, &name)
}

fn shop(name: &str) -> AccountId {
    let name = format!("shop:{name}");
    account_id("t", &name, &name)
}

/// 300 rows, enough for several batches per period, with repeated payers and varied amounts.
fn rows() -> String {
    (1..=300).map(|n| format!("{n},{},s{},{}.{:02}\n", n % 97, n % 11, n, n % 100)).collect()
}

/// Checks each account's debits and credits against amounts that are computed independently of the
/// importer.
fn check_exactly_once(bank: &Bank, file: &str, periods: usize) {
    let mut payers: BTreeMap<usize, Vec<u64>> = BTreeMap::new();
    let mut shops: BTreeMap<&str, Vec<u64>> = BTreeMap::new();
    for line in file.lines() {
        let fields: Vec<&str> = line.split(',').collect();
        let minor: u64 = fields[3].replace('.', "").parse().unwrap();
        for _ in 0..periods {
            payers.entry(fields[1].parse().unwrap()).or_default().push(minor);
            shops.entry(fields[2]).or_default().push(minor);
        }
    }
    let sorted = |mut amounts: Vec<u64>| {
        amounts.sort_unstable();
        amounts
    };
    for (number, wanted) in payers {
        let paid = bank.lines(payer(number)).into_iter().filter(|(_, is_credit)| !is_credit);
        assert_eq!(
            sorted(paid.map(|(amount, _)| amount).collect()),
            sorted(wanted),
            "payer {number}"
        );
        assert!(
            (0..100).contains(&bank.posted(payer(number)).unwrap()),
            "less than one yuan is left"
        );
    }
    for (name, wanted) in shops {
        let got = bank.lines(shop(name)).into_iter().map(|(amount, is_credit)| {
            assert!(is_credit);
            amount
        });
        assert_eq!(sorted(got.collect()), sorted(wanted), "shop {name}");
    }
    bank.owed(Currency::CNY);
}

#[tokio::test(start_paused = true)]
async fn every_row_is_paid_once_in_every_period() {
    let file = rows();
    let (fixture, bank) = (Fixture::with(MAP, file.as_bytes()), Bank::reliable());
    let summary = fixture.import(&bank).await.unwrap();
    check_exactly_once(&bank, &file, 3);
    let sum = 3 * file
        .lines()
        .map(|l| l.rsplit(',').next().unwrap().replace('.', "").parse::<u128>().unwrap())
        .sum::<u128>();
    let wanted = Tally {
        rows: 300,
        accounts_opened: 97 + 11,
        payments: 900,
        posted: 900,
        paid_minor: sum,
        paid_now_minor: sum,
        ..Tally::default()
    };
    assert_eq!((summary.tally.clone(), summary.wanted_minor), (wanted, sum));
    assert_eq!(summary.verdict(), Ok(()));
    assert_eq!(bank.accounts(), 97 + 11);
    assert_eq!(fixture.report().lines().count(), 1, "nothing went wrong");
}

#[tokio::test(start_paused = true)]
async fn the_same_file_again_pays_nothing() {
    let file = rows();
    let (fixture, bank) = (Fixture::with(MAP, file.as_bytes()), Bank::reliable());
    let first = fixture.import(&bank).await.unwrap().tally;
    let again = fixture.import(&bank).await.unwrap();
    check_exactly_once(&bank, &file, 3);
    assert_eq!((again.tally.posted, again.tally.replayed), (0, first.posted));
    assert_eq!((again.tally.paid_minor, again.tally.paid_now_minor), (first.paid_minor, 0));
    assert_eq!((again.tally.accounts_opened, again.tally.accounts_there), (0, 108));
    assert_eq!(again.verdict(), Ok(()));
}

#[tokio::test(start_paused = true)]
async fn a_crash_at_any_call_costs_nothing_and_doubles_nothing() {
    let file: String = rows().lines().take(100).map(|line| format!("{line}\n")).collect();
    let fixture = Fixture::with(MAP, file.as_bytes());
    let calls = {
        let bank = Bank::reliable();
        fixture.import(&bank).await.unwrap();
        bank.calls()
    };
    assert!(calls >= 8, "{calls} calls are too few to crash between");
    for crash in [Mood::Hangs, Mood::Swallows] {
        for at in 0..calls {
            // One call never returns, and the importer is killed while it waits.
            let bank = Bank::new(move |call| if call == at { crash } else { Mood::Answers });
            let killed = tokio::time::timeout(Duration::from_secs(60), fixture.import(&bank)).await;
            assert!(killed.is_err(), "call {at} came back");
            let bank = bank.with_faults(|_| Mood::Answers);
            let summary = fixture.import(&bank).await.unwrap();
            assert_eq!(summary.verdict(), Ok(()), "{crash:?} at call {at}");
            check_exactly_once(&bank, &file, 3);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn lost_answers_are_asked_for_again_until_they_are_known() {
    let file = rows();
    for seed in 0..20_usize {
        let fixture = Fixture::with(MAP, file.as_bytes());
        let moods = [Mood::Answers, Mood::Refuses, Mood::Loses, Mood::Forgets, Mood::Halves];
        let bank = Bank::new(move |call| {
            let drawn = sha2::Sha256::digest([seed.to_be_bytes(), call.to_be_bytes()].concat());
            moods[usize::from(drawn[0]) % moods.len()]
        });
        let summary = fixture.import(&bank).await.unwrap();
        assert_eq!(summary.verdict(), Ok(()), "seed {seed}");
        assert_eq!(summary.tally.posted + summary.tally.replayed, 900, "seed {seed}");
        check_exactly_once(&bank, &file, 3);
    }
}

#[tokio::test(start_paused = true)]
async fn outcomes_unknown_at_the_deadline_are_reported_as_unknown() {
    let fixture = Fixture::with(MAP, b"1,1,s1,5.00\n");
    // The accounts are opened. Then answers are lost, and later requests are refused. The outcomes
    // must stay unknown.
    let bank = Bank::new(|call| match call {
        0 => Mood::Answers,
        1 => Mood::Loses,
        _ => Mood::Refuses,
    });
    let summary = fixture.import(&bank).await.unwrap();
    assert_eq!((summary.tally.unknown, summary.tally.not_made), (3, 0));
    assert_eq!(summary.verdict().unwrap_err().exit(), 76);
    assert!(fixture.report().contains("unknown,OUTCOME_UNKNOWN"), "{}", fixture.report());
    // A second run finds that the payments were made.
    let again = fixture.import(&bank.with_faults(|_| Mood::Answers)).await.unwrap();
    assert_eq!((again.tally.replayed, again.verdict()), (3, Ok(())));
}

#[tokio::test(start_paused = true)]
async fn unproposed_payments_are_reported_as_not_made() {
    let fixture = Fixture::with(MAP, b"1,1,s1,5.00\n");
    let bank = Bank::new(|_| Mood::Refuses);
    let summary = fixture.import(&bank).await.unwrap();
    assert_eq!((summary.tally.unknown, summary.tally.left()), (0, 3));
    assert_eq!(summary.verdict().unwrap_err().exit(), 75);
    assert_eq!(bank.accounts(), 0);
}

#[tokio::test(start_paused = true)]
async fn an_interrupted_import_finishes_what_is_under_way_and_no_more() {
    let file = rows();
    let (fixture, bank) = (Fixture::with(MAP, file.as_bytes()), Bank::reliable());
    let import = fixture.job().prepare(quiet()).unwrap();
    let summary =
        import.carry_out((&bank, &bank), Duration::from_secs(600), async {}).await.unwrap();
    assert_eq!(summary.tally.unknown, 0);
    assert!(summary.tally.left() > 0);
    assert_eq!(summary.verdict().unwrap_err().exit(), 75);
    let again = fixture.import(&bank).await.unwrap();
    assert_eq!(again.verdict(), Ok(()));
    check_exactly_once(&bank, &file, 3);
}

#[tokio::test(start_paused = true)]
async fn a_refused_payment_is_reported_and_the_rest_goes_on_or_not() {
    let map = MAP.replace("covers-all", "12.00");
    let file = "1,1,s1,5.00\n2,2,s1,4.00\n";
    let mut fixture = Fixture::with(&map, file.as_bytes());
    fixture.on_error = OnError::Continue;
    let bank = Bank::reliable();
    let summary = fixture.import(&bank).await.unwrap();
    assert_eq!((summary.tally.posted, summary.tally.rejected), (5, 1));
    assert_eq!(summary.verdict().unwrap_err().exit(), 3);
    let report = fixture.report();
    let line = report.lines().nth(1).unwrap();
    assert!(
        line.starts_with("1,3,rejected,INSUFFICIENT,,\"¥2.00 available, ¥5.00 requested\","),
        "{line}"
    );

    // With `stop`, no new batch starts after the first rejection.
    let long = rows();
    let fixture = Fixture::with(&MAP.replace("covers-all", "1.00"), long.as_bytes());
    let bank = Bank::reliable();
    let summary = fixture.import(&bank).await.unwrap();
    assert!(summary.tally.left() > 0 && summary.tally.rejected > 0, "{summary:?}");
    assert_eq!(summary.verdict().unwrap_err().exit(), 3);
}

#[tokio::test(start_paused = true)]
async fn a_row_with_an_identity_is_paid_once_even_in_a_corrected_file() {
    let map =
        MAP.replace("[payment]", "[payment]\nidentity = \"{1}\"").replace("covers-all", "100.00");
    let bank = Bank::reliable();
    let fixture = Fixture::with(&map, b"1,1,s1,5.00\n2,2,s1,4.00\n");
    fixture.import(&bank).await.unwrap();
    let fixture = Fixture::with(&map, b"2,2,s1,4.00\n3,1,s1,6.00\n1,1,s1,5.00\n");
    let summary = fixture.import(&bank).await.unwrap();
    assert_eq!((summary.tally.posted, summary.tally.replayed), (3, 6));
    assert_eq!(bank.posted(shop("s1")), Some(3 * (500 + 400 + 600)));

    // A different amount under the same identity is refused.
    let fixture = Fixture::with(&map, b"1,1,s1,7.00\n");
    assert_eq!(fixture.import(&bank).await.unwrap_err().exit(), 3);
    assert!(fixture.report().contains("KEY_REUSED"));
}

#[tokio::test(start_paused = true)]
async fn memos_can_be_added_edited_and_removed_without_paying_again() {
    for identity in ["", "identity = \"{1}\""] {
        let map = |keys| MAP.replace("[payment]", &format!("[payment]\n{identity}\n{keys}"));
        let file = rows().replace('\n', ",rent,tea\n");
        let bank = Bank::new(|call| if call < 12 { Mood::Answers } else { Mood::Refuses });
        let begun = Fixture::with(&map(""), file.as_bytes()).import(&bank).await.unwrap().tally;
        assert!((1..900).contains(&begun.posted), "{begun:?}");

        let bank = bank.with_faults(|_| Mood::Answers);
        for keys in ["memo = \"5\"\nreference = \"1\"", "memo = \"6\"", ""] {
            let summary = Fixture::with(&map(keys), file.as_bytes()).import(&bank).await.unwrap();
            assert_eq!(summary.tally.posted + summary.tally.replayed, 900, "{keys}: {summary:?}");
            check_exactly_once(&bank, &file, 3);
        }
        let all = bank.annotations.take().into_values();
        let annotated = all.filter(|it| it.memo() == "rent" && it.get("reference").is_some());
        assert_eq!(annotated.count() as u64, 900 - begun.posted);
    }
}

#[tokio::test(start_paused = true)]
async fn a_memo_that_is_too_long_stops_the_run_before_it_pays() {
    let file = format!("1,1,s1,5.00,\n2,2,s1,4.00,{}\n", "x".repeat(257));
    let (map, bank) = (MAP.replace("[payment]", "[payment]\nmemo = \"5\""), Bank::reliable());
    let fixture = Fixture { on_error: OnError::Continue, ..Fixture::with(&map, file.as_bytes()) };
    let why = fixture.import(&bank).await.unwrap_err();
    assert!(why.message().starts_with("row 2: ") && why.message().contains("257 bytes"), "{why:?}");
    assert_eq!(bank.accounts(), 0);
}

#[tokio::test(start_paused = true)]
async fn existing_accounts_are_used_unchanged() {
    let bank = Bank::reliable();
    Fixture::with(MAP, b"1,1,s1,5.00\n").import(&bank).await.unwrap();
    // Another file would give the same payer another opening balance, but the account keeps its
    // balance.
    let mut fixture = Fixture::with(MAP, b"9,1,s1,1.00\n");
    assert!(fixture.import(&bank).await.is_err() && fixture.report().contains("a correction"));
    fixture.allows_repeats = true;
    let summary = fixture.import(&bank).await.unwrap();
    assert_eq!((summary.tally.accounts_there, summary.tally.accounts_failed), (2, 0));
    assert_eq!(summary.verdict().unwrap_err().exit(), 3);
    assert!(fixture.report().contains("INSUFFICIENT"));
}

#[tokio::test(start_paused = true)]
async fn an_edit_during_the_run_changes_no_payment() {
    let file = rows();
    let fixture = Fixture::with(MAP, file.as_bytes());
    let (path, edited) = (fixture.path("file.csv"), file.replace(",s1,", ",s2,"));
    let bank = Bank::new(move |_| {
        std::fs::write(&path, &edited).unwrap();
        Mood::Answers
    });
    fixture.import(&bank).await.unwrap();
    check_exactly_once(&bank, &file, 3);
}

#[tokio::test(start_paused = true)]
async fn a_killed_import_is_finished_from_a_sorted_copy() {
    // Every row appears twice, and both copies are payments.
    let file = rows().repeat(2);
    let sorted: String = file.split_inclusive('\n').rev().collect();
    let bank = Bank::new(|call| if call < 9 { Mood::Answers } else { Mood::Hangs });
    let [first, copy] = [&file, &sorted]
        .map(|rows| Fixture { allows_repeats: true, ..Fixture::with(MAP, rows.as_bytes()) });
    assert!(tokio::time::timeout(Duration::from_secs(60), first.import(&bank)).await.is_err());
    let bank = bank.with_faults(|_| Mood::Answers);
    let stopped = copy.import(&bank).await.unwrap_err();
    assert!(stopped.message().contains("earlier import") && bank.calls() == 0, "{stopped}");
    let import = Job { on_paid: OnPaid::Skip, ..copy.job() }.prepare(quiet()).unwrap();
    import
        .carry_out((&bank, &bank), Duration::from_secs(60), std::future::pending())
        .await
        .unwrap();
    assert_eq!(first.import(&bank).await.unwrap().tally.posted, 0);
    check_exactly_once(&bank, &file, 3);
}

#[test]
fn a_dry_run_reports_what_would_be_paid() {
    let fixture = Fixture::with(MAP, b"1,1,s1,5.00\n2,2,s1,4.00\n");
    let summary = fixture.job().prepare(quiet()).unwrap().rehearse().unwrap();
    assert_eq!((summary.tally.payments, summary.wanted_minor, summary.accounts), (6, 2_700, 3));
    assert_eq!(summary.verdict(), Ok(()));
}

#[test]
fn what_cannot_be_imported_is_refused_before_anything_is_sent() {
    let refused =
        |job: Job| job.prepare(quiet()).and_then(super::job::Import::rehearse).unwrap_err();
    let fixture = Fixture::with(MAP, b"1,1,s1,5.00\n");
    let report = Job { report: Some(fixture.path("file.csv")), ..fixture.job() };
    assert_eq!(refused(report).exit(), 64);
    assert_eq!(std::fs::read(fixture.path("file.csv")).unwrap(), b"1,1,s1,5.00\n");
    assert_eq!(refused(Job { file: fixture.path("none"), ..fixture.job() }).exit(), 74);
    assert_eq!(
        refused(Job { file: fixture.home.path().to_path_buf(), ..fixture.job() }).exit(),
        64
    );
    assert_eq!(refused(Job { map: fixture.path("none"), ..fixture.job() }).exit(), 78);
    for (was, is, part) in [
        ("periods", "period", "unknown key `period`; did you mean `periods`?"),
        ("{payer}", "{payr}", "there is no column `payr`; did you mean `payer`?"),
        ("\"CNY\"", "\"XAU\"", "`currency` is `XAU`"),
        ("covers-all", "cover-all", "`payer.opening` is `cover-all`"),
        ("periods = 3", "periods = 0", "`periods` is 0"),
        ("\"comma\"", "\"coma\"", "did you mean `comma`?"),
        ("at = 2", "title = \"a\"", "the file has no header"),
        (
            "amount = \"amount\"",
            "amount = \"amount\"\ndecimals = 3",
            "`payment.decimals` is 3; CNY has 2",
        ),
    ] {
        std::fs::write(fixture.path("map.toml"), MAP.replacen(was, is, 1)).unwrap();
        let wrong = refused(fixture.job());
        assert!(wrong.message().contains(part), "{part}: {wrong}");
        assert_eq!(wrong.exit(), 78);
    }
}

fn examples(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples").join(name)
}

#[tokio::test]
async fn a_copy_of_a_file_that_was_imported_at_level_1_is_not_paid_again() {
    let map = MAP.replace("periods = 3", "").replace("covers-all", "100");
    let bank = Bank::reliable();
    bank.has_bookmarks.set(false);
    // Only an import whose payer exists can count as begun.
    Fixture::with(&map, b"0,7,c,1.00\n").import(&bank).await.unwrap();
    Fixture::with(&map, b"1,7,a,5.00\n2,7,b,6.00\n").import(&bank).await.unwrap();
    let copy = Fixture::with(&map, b"1,7,a,5\r\n2,7,b,6\r\n");
    bank.has_bookmarks.set(true);
    let refused = copy.import(&bank).await.unwrap_err();
    assert_eq!(copy.report().matches("MAYBE_PAID").count(), 2, "{refused:?}");
    assert_eq!(bank.posted(shop("a")), Some(500));
    Fixture::with(&map, b"3,8,a,7\n").import(&bank).await.unwrap();
    assert_eq!(bank.posted(shop("a")), Some(1_200));
}
