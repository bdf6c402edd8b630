//! A payroll batch over several runs, and the legs of a multi-transfer.

use std::process::Stdio;

use client::{AccountId, Amount, Client, Currency, Money, Payroll, TenantId};

use super::Workspace;
use super::saved::{gb18030, utf16};

fn payroll(home: &Workspace, rows: &str, total: u32) -> String {
    home.write("wages.csv", format!("id,account,amount\n{rows}\n"));
    format!("payroll acc_firm wages.csv --batch march --total {total} --currency CNY")
}

#[test]
fn a_batch_pays_no_account_again_and_never_more_than_its_total() {
    let home = Workspace::start();
    home.open_accounts();
    home.json(&payroll(&home, "01,acc_a,30\n02,acc_b,20", 50));
    let report = home.json(&payroll(&home, "01,acc_b,20\n02,acc_a,30", 50));
    assert_eq!(home.balances(), [3_000, 2_000, 0]);
    assert_eq!([&report["paid_now"]["amount"], &report["paid_before"]["amount"]], [0, 5_000]);
    home.fails(&payroll(&home, "1,acc_a,30\n2,acc_b,20", 50), 64, &["row 2", "under another id"]);
    home.fails(&payroll(&home, "01,acc_a,30\n2,acc_b,25", 55), 64, &["row 3", "under another id"]);
    home.fails(&payroll(&home, "01,acc_a,30\n3,acc_c,20", 50), 64, &["¥70.00", "total of ¥50.00"]);

    let dry_run =
        home.json(&(payroll(&home, "01,acc_a,30\n02,acc_b,20\n9,acc_c,9", 59) + " --dry-run"));
    assert_eq!(dry_run["to_pay"]["amount"], 900);
    home.json(&payroll(&home, "01,acc_a,30\n02,acc_b,20\n3,acc_c,4\n4,acc_b,5", 59));
    assert_eq!(home.balances(), [3_000, 2_500, 400]);
}

#[test]
fn a_rejected_row_that_was_paid_under_a_new_id_counts_as_paid_under_its_own() {
    let home = Workspace::start();
    home.open_accounts();
    home.json("account freeze acc_b --scope all --authority risk");
    let original = "1,acc_a,30\n2,acc_b,20";
    home.fails(&payroll(&home, original, 50), 3, &["1 of 2 rows"]);
    home.json("account unfreeze acc_b --authority risk");
    home.json(&payroll(&home, "2b,acc_b,20", 20));
    assert_eq!(home.json(&payroll(&home, original, 50))["paid_before"]["amount"], 5_000);
    assert_eq!(home.balances(), [3_000, 2_000, 0]);
}

#[test]
fn a_row_that_was_paid_without_a_journal_keeps_its_key() {
    let home = Workspace::start();
    home.open_accounts();
    let mut transfer =
        home.0.command("transfer acc_firm acc_a 30 --currency CNY --idempotency-key");
    assert!(transfer.arg("payroll march =\"01\"").output().unwrap().status.success());
    home.json(&payroll(&home, "=\"01\",acc_a,30", 30));
    home.fails(&payroll(&home, "1,acc_a,30", 30), 64, &["under another id"]);
    assert_eq!(home.balance("acc_a"), 3_000);
}

/// One known id shows when the batch was paid. It needs a test clock.
pub(super) fn check_an_old_batch_without_a_journal(home: &Workspace) {
    home.open_accounts();
    for (id, payment) in [("ann", "acc_a 30"), ("bo", "acc_b 20")] {
        let words = format!("transfer acc_firm {payment} --currency CNY --idempotency-key");
        let paid = home.0.command(&words).arg(format!("payroll march {id}")).output().unwrap();
        assert!(paid.status.success());
    }
    home.json("clock advance 30d");
    let words = payroll(home, "ann,acc_a,30\nbob,acc_b,20", 50);
    home.fails(&words, 64, &["row 3", "another transfer paid ¥20.00"]);
    home.json(&words.replace("march", "april"));
}

#[test]
fn runs_at_the_same_time_pay_a_batch_once() {
    let home = Workspace::start();
    home.open_accounts();
    let start = |run: u8| {
        // The longest ids, in more rows than one bookmark holds.
        let rows: String = (0..60).map(|row| format!("{run}{row:063},acc_a,1\n")).collect();
        home.write(&format!("{run}.csv"), format!("id,account,amount\n{rows}"));
        let words = format!("payroll acc_firm {run}.csv --batch march --total 60 --currency CNY");
        home.0.command(&words).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap()
    };
    let codes = [1, 2, 3, 4].map(start).map(|mut run| run.wait().unwrap().code().unwrap());
    assert!(codes.iter().all(|code| [0, 64, 75, 76].contains(code)), "{codes:?}");
    let paid = [1, 2, 3, 4].map(|run| start(run).wait().unwrap().success());
    assert_eq!(paid.iter().filter(|it| **it).count(), 1, "{codes:?}");
    assert_eq!(home.balance("acc_a"), 6_000);
}

#[test]
fn two_batches_at_the_same_time_pay_their_common_row_once() {
    let home = Workspace::start();
    home.open_accounts();
    let start = |(batch, rows): (&str, &str)| {
        home.write(batch, format!("id,account,amount\n{rows}\n"));
        let words = format!("payroll acc_firm {batch} --batch {batch} --total 50 --currency CNY");
        home.0.command(&words).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap()
    };
    let batches = [("bonus", "1,acc_a,30\n2,acc_b,20"), ("prize", "1,acc_a,30\n2,acc_c,20")];
    let paid = batches.map(start).map(|mut run| run.wait().unwrap().success());
    assert_ne!(paid[0], paid[1]);
    assert_eq!(home.balance("acc_a"), 3_000);
}

#[test]
fn payroll_and_multi_transfer_read_what_spreadsheets_save() {
    let home = Workspace::start();
    home.open_accounts();
    let words = payroll(&home, "1,acc_a,30\n\n2,acc_nobody,20", 50);
    home.fails(&words, 2, &["wages.csv, row 4, column B"]);
    home.write("wages.csv", gb18030("三月工资\r\nID,姓名,Account,Amount\r\n1,陈静,acc_a,￥30\r\n2,谢强,acc_b,20元\r\n合计,,,50\r\n"));
    home.fails(&words, 64, &["wages.csv, line 1", "--encoding gb18030"]);
    assert_eq!(
        home.json(&format!("{words} --encoding gb18030"))["detected"],
        "GB18030, comma-separated, header in row 2, totals in row 5"
    );
    home.write(
        "legs.csv",
        utf16("\u{feff}Credit\tDebit\tAmount\tNote\r\nacc_c\tacc_firm\t0,50\tfee\r\n"),
    );
    home.json("multi-transfer --currency CNY --legs legs.csv");
    assert_eq!(home.balances(), [3_000, 2_000, 50]);
}

#[test]
fn another_spelling_of_a_batch_or_an_id_pays_nothing() {
    let home = Workspace::start();
    home.open_accounts();
    let words = payroll(&home, "001,acc_a,30", 30);
    home.write("wages.csv", "id,account,amount,Amount\n001,acc_a,30,2\n");
    home.fails(&words, 64, &["both column C"]);
    let mut transfer =
        home.0.command("transfer acc_firm acc_a 30 --currency CNY --idempotency-key");
    assert!(transfer.arg("payroll march 001").output().unwrap().status.success());
    home.fails(&payroll(&home, "1,acc_a,30", 30), 64, &["without a journal", "`001`"]);
    home.fails(&payroll(&home, "001,acc_a,30\n1,acc_a,30", 60), 64, &["row 3", "`001`"]);
    home.json(&payroll(&home, "001,acc_a,30", 30));
    home.fails(&words.replace("march", "March"), 64, &["use `march`"]);
    home.json(&words.replace("march", "april --allow-repeats"));
    assert_eq!(home.balance("acc_a"), 6_000);
}

#[test]
fn another_batch_name_does_not_pay_a_row_again() {
    let home = Workspace::start();
    home.open_accounts();
    home.json(&payroll(&home, "1,acc_a,30\n2,acc_b,20", 50));
    let renamed = |rows, total| payroll(&home, rows, total).replace("march", "2027-03");
    let cause = ["row 3", "batch `march` paid ¥20.00", "--allow-repeats"];
    home.fails(&renamed("7,acc_c,5\n8,acc_b,20", 25), 64, &cause);
    home.json(&renamed("7,acc_c,5\n8,acc_b,21", 26));
    home.json("transfer acc_firm acc_c 9 --currency CNY");
    home.fails(&renamed("9,acc_c,9", 9).replace("2027-03", "bonus"), 64, &["another transfer"]);
    assert_eq!(home.balances(), [3_000, 4_100, 1_400]);
}

#[test]
fn a_batch_is_not_paid_again_from_another_account() {
    let home = Workspace::start();
    home.open_accounts();
    let words = payroll(&home, "1,acc_a,30\n2,acc_b,20", 50);
    home.json(&words);
    home.json("account open --currency CNY --opening 100 --alias acc_branch");
    let from_branch = words.replace("acc_firm", "acc_branch");
    home.fails(&from_branch, 64, &["row 2", "has paid the row from"]);
    payroll(&home, "1,acc_c,30\n2,acc_b,19\n3,acc_a,1", 50);
    home.json(&from_branch);
    assert_eq!(home.balances(), [3_100, 3_900, 3_000], "another employer may use the name");
}

/// The payer's newest page does not reach back to the payment, so the payee's statement shows it.
#[test]
fn a_call_is_compared_with_the_commands_runs_however_busy_the_payer_is() {
    let home = Workspace::start();
    home.open_accounts();
    home.json(&payroll(&home, "001,acc_a,30\n002,acc_b,20", 50));
    let [firm, a, b, c] = ["acc_firm", "acc_a", "acc_b", "acc_c"].map(|name| {
        let account = home.json(&format!("account show {name}"));
        account["account"].as_str().unwrap().parse::<AccountId>().unwrap()
    });
    let call = |batch: &str, rows: Vec<(AccountId, u64)>| {
        let total = Money::minor(rows.iter().map(|row| row.1).sum(), Currency::CNY).unwrap();
        rows.into_iter().zip(1..).fold(Payroll::new(firm, batch, total), |all, ((to, fen), id)| {
            all.with_row(format!("{id}"), to, Amount::from_minor(fen).unwrap())
        })
    };
    let command = home.0.command("payroll");
    let tenant = command.get_envs().find(|(name, _)| *name == "PAYCORE__CLIENT__TENANT");
    let tenant = tenant.unwrap().1.unwrap().to_str().unwrap().parse().unwrap();
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
        let client = Client::connect(format!("http://{}", home.0.endpoint)).await.unwrap();
        let client = client.for_tenant(TenantId(tenant));
        let cents = client.send_payroll(&call("cents", vec![(c, 1); 1_100])).await;
        assert!(cents.iter().all(Result::is_ok));
        for (batch, rows, cause) in [
            ("march", vec![(a, 3_000)], "under another id"),
            ("march", vec![(a, 3_100)], "under another id"),
            ("March", vec![(a, 1)], "another spelling"),
            ("march-fixed", vec![(a, 3_100), (b, 2_000)], "batch `march` paid"),
        ] {
            let why = client.send_payroll(&call(batch, rows)).await.remove(0).unwrap_err();
            assert!(why.to_string().contains(cause), "{batch}: {why}");
        }
    });
    assert_eq!(home.balances(), [3_000, 2_000, 1_100]);
}
