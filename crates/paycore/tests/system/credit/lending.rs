//! The lender's portfolio, work lists and import.

use std::time::{Duration, Instant};

use client::credit::{CreditAutopay, CreditRequest, Instalments, LineId};
use client::lending::PortfolioRow;
use client::{Client, Currency, ListQuery, Money, Request};
use serde_json::{Value, json};

use super::scene::{BORROWER, SHOP, Scene};
use crate::support::bank::Bank;
use crate::support::{PATIENCE, get, until};

const HEADER: &str =
    "loan_id,account,principal,periods,model,rate,start_date,paid_periods,arrears,penalties";

/// Loans of 1,200.00 without a fee, whose bills are due on the 9th. On 15 January, `me` is 37 days overdue.
const LOANS: &str = "007,me,\"1,200.00\",12,flat-fee,0%,2026-07-01,4,150.00,2.00\n\
                     A-2,shop,1200,12,flat-fee,0%,2026/7/1,6,,\n";

impl Scene {
    fn write_loans(&self, text: &str) {
        std::fs::write(self.cluster.home.path().join("loans.csv"), text).unwrap();
    }

    fn import(&self, flags: &str) -> Value {
        self.json(&format!("credit import loans.csv --currency CNY --due-after-days 8 {flags}"))
    }
}

#[test]
fn a_loan_is_imported_once_in_whichever_encoding_its_id_is_read() {
    let scene = Scene::start();
    // In GB18030, these bytes are 谢强.
    scene.write_loans(&format!("{HEADER}\nлǿ,me,1200,12,flat-fee,0%,2026-07-01,6,,\n"));
    scene.fails(
        "credit import loans.csv --currency CNY --encoding koi8-r",
        "save the file as UTF-8",
    );
    assert_eq!(scene.import("--encoding gb18030")["imported"], 1);
    let again = scene.import("--encoding utf-8");
    assert_eq!(json!([again["imported"], again["already_imported"]]), json!([0, 1]));
}

#[test]
fn a_file_of_loans_is_checked_whole_and_imported_once() {
    let scene = Scene::start();
    let bad = [
        ("7,me,10,3,listed,,2027-01-01,0,,", "row 2 too"),
        ("B-1,nobody,10,3,listed,,2027-01-01,0,,", "`nobody`"),
        ("B-2,me,10,3,annuity,7.2,2027-01-01,0,,", "4.9%"),
        ("B-3,me,10,3,listed,,01/02/2026,0,,", "--date-order"),
        ("B-4,me,10,3,listed,,2027-02-01,0,,", "in the future"),
        ("B-5,me,1200,12,listed,,2026-07-01,4,0,", "¥107.51 to ¥215.00"),
        ("B-6,me,1200,12,listed,,2026-07-01,9,,", "use 0 to 7"),
        ("B-7,me,1200,12,annuity,60%,2026-07-01,6,,", "cap"),
        ("B-8,shop,1200,12,listed,,2026-07-02,6,,", "billing day"),
    ];
    scene.write_loans(&format!("{HEADER}\n{LOANS}{}", bad.map(|(row, _)| row).join("\n")));
    let (_, _, errors) =
        scene.cluster.run("credit import loans.csv --currency CNY --due-after-days 8");
    for (row, (_, why)) in (4..).zip(bad) {
        let said = |line: &str| line.contains(&format!("row {row}:")) && line.contains(why);
        assert!(errors.lines().any(said), "row {row}: {errors}");
    }

    scene.write_loans(&format!("{}\n{LOANS}", HEADER.replace("arrears", "overdue")));
    let (_, _, errors) =
        scene.cluster.run("credit import loans.csv --currency CNY --due-after-days 8 --dry-run");
    assert!(errors.contains("the column `overdue` is not known"), "{errors}");
    assert_eq!(scene.import("--dry-run --ignore-column Overdue")["imported"], 2);

    scene.write_loans(&format!("{HEADER}\n{LOANS}"));
    scene.fails("credit import loans.csv --currency CNY", "cash-loan would make that 8");
    for flags in ["--dry-run", ""] {
        let done = scene.import(flags);
        let shown =
            json!([done["imported"], done["principal"]["amount"], done["arrears"]["amount"]]);
        assert_eq!(shown, json!([2, 135_000, 15_200]), "{done}");
    }
    let line = scene.json("credit show me --product cash-loan");
    assert_eq!(json!([line["days_past_due"], line["limit"]["amount"]]), json!([37, 0]));
    assert_eq!(scene.json("account show me")["balance"]["amount"], 50_000, "nothing is paid out");

    // Import the file as a spreadsheet would save it, then with later figures, and then with a loan
    // moved to another shard.
    let saved = format!("Loans\n{}\n", HEADER.replace(',', ";"));
    scene.write_loans(&format!("{saved}7;me;1.200,00;12;Flat fee;0 %;01.07.2026;4;150,00;2,00\n"));
    let again = scene.import("--date-order dmy");
    assert_eq!(json!([again["imported"], again["already_imported"]]), json!([0, 1]));
    scene.write_loans(&format!("{HEADER}\n7,me,1200,12,flat-fee,0%,2026-07-01,5,,\n"));
    scene.fails(
        "credit import loans.csv --currency CNY --due-after-days 8",
        "was imported with other figures",
    );
    scene.write_loans(&format!("{HEADER}\na-2,me,1200,12,flat-fee,0%,2026-07-01,6,,\n"));
    scene.fails("credit import loans.csv --currency CNY --due-after-days 8", SHOP);

    let (_, csv, _) = scene.cluster.run("credit portfolio --csv");
    let expected = "cash-loan,CNY,2,2,1,1350.00,0.00,2.00,1352.00,600.00,0.00,752.00,0.00,0.00,\
                    152.00,0.00,200.00,600.00,0.00,0.00,2.00,0.00";
    assert_eq!(csv.lines().nth(1), Some(expected), "{csv}");

    scene.json("credit autopay shop full --product cash-loan");
    scene.write_loans(&format!("{HEADER}\nA-3,shop,1200,12,flat-fee,0%,2026-07-01,6,,\n"));
    scene.fails("credit import loans.csv --currency CNY --due-after-days 8", "has autopay");
    scene.json("audit");
}

#[test]
fn work_lists_show_what_is_open_with_its_deadline() {
    let scene = Scene::start();
    let _bank = scene.bank("");
    let purchase = scene.json("credit pay me shop 100");
    let purchase = purchase["transfer"].as_str().unwrap();
    scene.json(&format!("credit dispute me {purchase} --reason broken"));
    scene.json("credit draw me 200");
    scene.json("customer identity me --class 3 --name-checked --face-checked");
    scene.with_input("6200000000000005", "card bind me sim --label salary");
    scene.json("credit apply me --product cash-loan --born 1990-05-17");
    for call in
        ["open me --born 1990-05-17", "complaint me --case c-1", "appeal me 1 --statement no"]
    {
        scene.json(&format!("score {call}"));
    }
    scene.json("clock advance --to 2027-02-20");
    scene.json("credit request-restructuring me --product pay-later --periods 6 --reason ill");
    let work = |words: &str| {
        let all = scene.json(&format!("credit work {words}"));
        let brief = |it: &Value| json!([it["kind"], it["since_date"], it["is_late"]]);
        Value::from_iter(all["data"].as_array().unwrap().iter().map(brief))
    };
    let expected = json!([
        ["appeal", "2027-01-15", true],
        ["application", "2027-01-15", true],
        ["dispute", "2027-01-15", true],
        ["restructuring", "2027-02-20", false],
        ["overdue", "2027-02-09", false],
    ]);
    assert_eq!(work(""), expected);
    assert_eq!(work("overdue --min-days 12"), json!([]));
    let (_, page) =
        get(&scene.cluster.http, "/v1/credit-work?kind=overdue&min_days_past_due=11").unwrap();
    assert!(page.contains(BORROWER), "{page}");

    scene.json("score uphold me 1 --decision d-1");
    scene.json(&format!("credit reject me {purchase} --product pay-later --reason delivered"));
    scene.json("credit restructure me --product pay-later --periods 6");
    assert_eq!(work(""), json!([["application", "2027-01-15", true]]));
    scene.json("credit decide me --product cash-loan --limit 800 --decision d-2");
    assert_eq!(work(""), json!([]));
    a_decision_names_one_of_several_applications(&scene);
}

fn a_decision_names_one_of_several_applications(scene: &Scene) {
    scene.json("account open --currency CNY --alias applicant");
    scene.json("customer identity applicant --class 3 --name-checked --face-checked");
    scene.with_input("6200000000000005", "card bind applicant sim --label salary");
    for product in ["pay-later", "cash-loan"] {
        scene.json(&format!("credit apply applicant --product {product} --born 1990-05-17"));
    }
    let decide = "credit decide applicant --limit 800 --decision d-3";
    scene.fails(decide, "add --product");
    scene.json(&format!("{decide} --product cash-loan"));
    let lines = scene.json("credit list --account applicant");
    assert!(lines["data"][0]["name"].as_str().unwrap().ends_with("/cash-loan"), "{lines}");
    assert_eq!(lines["data"].as_array().unwrap().len(), 1);
}

/// Lines of both products. Some have no debt, some have autopay, and the others fall overdue.
async fn open_lines(client: &Client, count: usize) -> Vec<LineId> {
    let yuan = |units: usize| Money::minor(units as u64 * 100, Currency::CNY).unwrap();
    let mut lines = Vec::new();
    while lines.len() < count {
        let numbers = lines.len()..count.min(lines.len() + 1_000);
        let opens: Vec<_> = numbers.clone().map(|_| Request::open_account(Currency::CNY)).collect();
        let mut steps = [Vec::new(), Vec::new()];
        for (n, opened) in numbers.zip(client.send_batch(&opens).await) {
            let line =
                LineId::new(opened.unwrap().account.unwrap(), ["pay-later", "cash-loan"][n % 2]);
            let bill_day = u8::try_from(n % 28).unwrap() + 1;
            steps[0].push(CreditRequest::open(&line, yuan(5_000), bill_day, "app"));
            if n % 7 > 0 {
                let plan = (n % 3 > 0).then(|| Instalments::listed(12));
                steps[1].push(CreditRequest::draw(&line, yuan(1_000 + n % 997), None, plan));
            }
            if n % 5 == 0 {
                steps[1].push(CreditRequest::autopay(&line, CreditAutopay::Minimum, None));
            }
            lines.push(line);
        }
        for step in steps {
            client.credit_batch(&step).await.into_iter().for_each(|done| _ = done.unwrap());
        }
    }
    lines
}

/// Compares the report of `count` lines with the audit, and returns the time of the fastest of
/// three.
fn report_of(count: usize) -> Duration {
    let scene = Scene::empty(1, "2027-01-15");
    let Bank { client, runtime, .. } = &Bank::open(&scene.cluster.endpoint);
    let client = &client.clone().with_timeout(PATIENCE);
    let lines = runtime.block_on(open_lines(client, count));
    for _ in 0..12 {
        runtime.block_on(client.advance_clock(Duration::from_hours(5 * 24))).unwrap();
    }
    runtime.block_on(client.credit(&CreditRequest::write_off(&lines[1]))).unwrap();
    // Lines in arrears stay in memory.
    until("the other lines are dormant", || {
        scene.json("clock advance 1m");
        let (_, page) = scene.cluster.ask("n1", "/metrics")?;
        let is_dormant =
            |line: &&str| line.starts_with("paycore_ledger_open_orders") && line.contains("disk");
        let value = |line: &str| line.rsplit(' ').next().unwrap().parse::<usize>().unwrap();
        (page.lines().filter(is_dormant).map(value).sum::<usize>() > count / 4).then_some(())
    });

    let timed = |_| {
        let began = Instant::now();
        (runtime.block_on(client.portfolio()).unwrap(), began.elapsed())
    };
    let (rows, time) = (0..3).map(timed).min_by_key(|(_, time)| *time).unwrap();
    eprintln!("the portfolio report of {count} lines took {time:?}");
    let total = |figure: fn(&PortfolioRow) -> i64| rows.iter().map(figure).sum::<i64>();
    assert_eq!((rows.len(), total(|it| it.lines)), (2, i64::try_from(count).unwrap()));
    let audit = scene.json("audit");
    for (name, reported) in [
        ("principal", total(|it| it.principal_minor)),
        ("interest", total(|it| it.interest_minor)),
        ("fees", total(|it| it.fees_minor)),
        ("interest_income", total(|it| it.interest_income_minor)),
        ("penalty_income", total(|it| it.penalty_income_minor)),
        ("written_off", total(|it| it.written_off_minor)),
    ] {
        assert!(reported > 0, "{name}");
        assert_eq!(audit["sums"][0]["credit"][name]["amount"], reported, "{name}");
    }
    let aged = total(|it| it.current_minor + it.overdue_1_to_30_minor + it.overdue_31_to_60_minor);
    assert_eq!(aged, total(|it| it.outstanding_minor));

    // The SDK pages by itself. A caller that names no page size gets the whole report too.
    let whole = get(&scene.cluster.http, "/v1/credit-portfolio").unwrap().1;
    let whole: Value = serde_json::from_str(&whole).unwrap();
    let lines = whole["data"].as_array().unwrap().iter().map(|row| row["lines"].as_i64().unwrap());
    assert_eq!(lines.sum::<i64>(), total(|it| it.lines), "{whole}");
    let first = runtime.block_on(client.portfolio_page(&ListQuery::default().limit(7))).unwrap();
    assert_eq!(first.items.iter().map(|row| row.lines).sum::<i64>(), 7);
    assert!(first.next_cursor.is_some());
    time
}

/// The lines are more than a default page. `PAYCORE_PORTFOLIO_LINES=10000,100000` also checks that ten times the lines take at most twelve times as long.
#[test]
fn the_portfolio_adds_up_to_the_audit() {
    let sizes = std::env::var("PAYCORE_PORTFOLIO_LINES").unwrap_or_else(|_| "104".to_owned());
    let per_line = |size: &str| {
        let count: u32 = size.parse().unwrap();
        report_of(count as usize) / count
    };
    let times: Vec<_> = sizes.split(',').map(per_line).collect();
    assert!(times.iter().all(|time| *time * 10 <= times[0] * 12), "for each line: {times:?}");
}
