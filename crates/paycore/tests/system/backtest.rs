//! `paycore risk backtest` against the ledger's own verdicts, and on files as users give them.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::process::Command;

use serde_json::{Value, json};

use crate::support::{BINARY, Cluster, post};

/// Each feature that an export has, and the step at which a rule's points grow with it.
const STEPS: [(&str, u64); 15] = [
    ("amount_minor", 300),
    ("amount_cny_minor", 700),
    ("hour", 2),
    ("payments_hour", 1),
    ("payments_day", 1),
    ("spent_hour_minor", 900),
    ("spent_day_minor", 2_000),
    ("minutes_since_payment", 97),
    ("payments_before", 1),
    ("usual_minor", 250),
    ("percent_of_usual", 20),
    ("recent_percent_of_usual", 11),
    ("payee_reporters", 1),
    ("payee_least_fraud_minor", 400),
    ("payee_sole_reporters", 1),
];

/// Rules whose points change with every feature. They flag each payment, so that the cluster shows its points.
fn sensitive_rules() -> String {
    let mut text = "flag at 0\nchallenge at 900\nrule kind: 500 if kind = purchase\n".to_owned();
    let ages = [("payee_first_fraud_hours", 3), ("payee_last_fraud_hours", 2)];
    for ((feature, step), points) in STEPS.into_iter().chain(ages).zip(1..) {
        for least in (1..12).map(|times| times * step) {
            writeln!(text, "rule {feature}: {points} if {feature} >= {least}").unwrap();
        }
    }
    text
}

struct Traffic {
    cluster: Cluster,
    calls: u32,
}

impl Traffic {
    fn start() -> Self {
        let builder = Cluster::builder().nodes(1).shards(2).secret("passwords.secret");
        let cluster = builder
            .config("[passwords]\nsecret = \"passwords.secret\"\n")
            .config("[test_clock]\nstart = '2027-01-10T09:00:00+08:00'\n")
            .file("all.rules", &sensitive_rules())
            .start();
        cluster.json("risk mode flag");
        cluster.json("risk publish all.rules");
        Self { cluster, calls: 0 }
    }

    fn call(&mut self, path: &str, body: &Value) -> Value {
        self.calls += 1;
        let (path, key) = (format!("/v1/{path}"), format!("call-{}", self.calls));
        let (status, answer) = post(&self.cluster.http, &path, &key, &body.to_string()).unwrap();
        assert!(status < 300, "{path}: {answer}");
        serde_json::from_str(&answer).unwrap()
    }

    fn create(&mut self, path: &str, body: &Value) -> String {
        self.call(path, body)["resource"].as_str().unwrap().to_owned()
    }

    fn wallet(&mut self) -> String {
        let opening = json!({"amount": 90_000, "currency": "CNY"});
        let body =
            json!({"currency_code": "CNY", "opening_balance": opening, "is_protected": true});
        let wallet = self.create("accounts", &body);
        self.call(&format!("{wallet}/password:set"), &json!({"new_password": "135790"}));
        let enable = json!({"method": "face", "password": "135790"});
        self.call(&format!("{wallet}/verification-methods:enable"), &enable);
        wallet
    }

    /// Pays a shop, at once or by a charge, and returns the transfer.
    fn pay(&mut self, wallet: &str, shop: &str, minor: u64, is_charge: bool) -> Value {
        let amount = json!({"amount": minor, "currency": "CNY"});
        let charge = json!({"merchant_account": shop, "amount": amount});
        let payee = if is_charge { self.create("charges", &charge) } else { shop.to_owned() };
        let payments = json!([{"payee": payee, "amount": amount}]);
        let authorize = json!({"method": "face", "payments": payments});
        self.call(&format!("{wallet}/authorizations"), &authorize);
        let paid = if is_charge {
            self.call(&format!("{payee}:pay"), &json!({"payer_account": wallet, "amount": amount}))
        } else {
            let body = json!({"debit_account": wallet, "credit_account": shop, "amount": amount});
            self.call("transfers", &body)
        };
        paid["transfer"].clone()
    }

    /// A wallet pays a shop's transfer back, which counts in its hour and not in its habit.
    fn give_back(&mut self, wallet: &str, shop: &str) {
        let amount = json!({"amount": 5_000, "currency": "CNY"});
        let gift = json!({"debit_account": shop, "credit_account": wallet, "amount": amount});
        let transfer = self.call("transfers", &gift)["transfer"].as_str().unwrap().to_owned();
        let authorize = json!({"method": "face", "payments": [{"payee": shop, "amount": amount}]});
        self.call(&format!("{wallet}/authorizations"), &authorize);
        self.call(&format!("{transfer}:reverse"), &json!({}));
    }
}

#[test]
fn a_backtest_gives_each_payment_the_points_and_the_verdict_that_the_ledger_gave() {
    let mut traffic = Traffic::start();
    let wallets = [(); 2].map(|()| traffic.wallet());
    let shop =
        json!({"currency_code": "CNY", "opening_balance": {"amount": 5_000, "currency": "CNY"}});
    let shops = [(); 3].map(|()| traffic.create("accounts", &shop));
    let (mut reports, mut unreported) = ("transfer_id,reported_at\n".to_owned(), Vec::new());
    for number in 0..36_usize {
        let mixed = number * 7_919 % 101;
        let minor = 100 + 29 * mixed as u64;
        let paid = traffic.pay(&wallets[mixed % 2], &shops[mixed % 3], minor, number % 4 == 1);
        if number == 8 {
            traffic.give_back(&wallets[0], &shops[0]);
        }
        unreported.extend((number % 5 == 1).then_some(paid));
        if number % 6 == 5 {
            // The fourth pause outlasts the reports before it.
            let pause = if number == 23 { "31d" } else { "7h" };
            traffic.cluster.json(&format!("clock advance {pause}"));
            for transfer in unreported.drain(..) {
                let posted = traffic.call("fraud-reports", &json!({"transfer": transfer}));
                writeln!(reports, "{transfer},{}", posted["post_time"]).unwrap();
            }
        }
    }
    let (cluster, home) = (&traffic.cluster, traffic.cluster.home.path());
    // The export shows a charge's merchant once it is settled.
    cluster.json("clock advance 1d");
    fs::write(home.join("frauds.csv"), reports).unwrap();
    fs::write(home.join("wallets.csv"), format!("account\n{}", wallets.join("\n"))).unwrap();

    let findings = cluster.json("risk findings --limit 100");
    let finding = |it: &Value| {
        let transfer = it["subject"].as_str().unwrap().replace("transfers/", "");
        (transfer, format!("{} {}", it["verdict"].as_str().unwrap(), it["points"]))
    };
    let live: BTreeMap<_, _> = findings["data"].as_array().unwrap().iter().map(finding).collect();
    let has = |verdict| live.values().any(|it| it.starts_with(verdict));
    assert!(live.len() == 37 && has("flag") && has("challenge"), "{live:?}");
    for format in ["parquet", "csv"] {
        cluster.json(&format!("export {format} --format {format}"));
        let flags =
            "--rules all.rules --reports frauds.csv --wallets wallets.csv --features features.csv";
        let summary = cluster.json(&format!("risk backtest {format} {flags} --day-offset +08:00"));
        assert_eq!(summary["payments"], json!({"frauds": 7, "honest": 30}));
        let features = fs::read_to_string(home.join("features.csv")).unwrap();
        let rows = features.lines().skip(1).map(|line| line.split(',').collect::<Vec<_>>());
        let replayed = rows.map(|row| (row[0].to_owned(), format!("{} {}", row[5], row[6])));
        assert_eq!(replayed.collect::<BTreeMap<_, _>>(), live, "{format}");
    }
    let day = home.join("csv/transfers/day=2027-01-10");
    fs::remove_file(day.read_dir().unwrap().next().unwrap().unwrap().path()).unwrap();
    assert!(cluster.run("risk backtest parquet").2.contains("--wallets"));
    let (_, _, error) = cluster.run("risk backtest csv --all-payers");
    assert!(error.contains("has lost some of its files */day=2027-01-10/"), "{error}");
}

/// An export of five payments to one shop, an hour apart from 08:00 on. The first and the fourth are frauds.
struct Files(tempfile::TempDir);

const DAY: &str = "books/transfers/day=2027-01-10";

fn account(number: u32) -> String {
    format!("acc_{number:032x}")
}

impl Files {
    fn new() -> Self {
        let (files, shop) = (Self(tempfile::tempdir().unwrap()), account(9));
        let mut legs = "posting_id,transfer_id,kind,payer,payee,currency,amount_minor\n".to_owned();
        let rows = [("transfer", 1, 500), ("transfer", 2, 100), ("transfer", 2, 700)];
        let later = [("transfer", 3, 900), ("reversal", 3, 800)];
        for ((kind, payer, minor), n) in rows.into_iter().chain(later).zip(0_u64..) {
            let (at, payer) = (1_799_539_200_000 + n * 3_600_000, account(payer));
            writeln!(legs, "evt_0-{n}-0-{at},tr_0-{n}-0,{kind},{payer},{shop},CNY,{minor}")
                .unwrap();
        }
        fs::create_dir_all(files.0.path().join(DAY)).unwrap();
        files.write(&format!("{DAY}/0000-00000.csv"), &legs);
        files.write(
            "frauds.csv",
            "transfer_id;reported_at\ntr_0-0-0;2027-01-10T09:30:00+08:00\ntr_0-3-0;2027-01-20T00:00:00Z\ntr_7-7-7;2027-01-20T00:00:00Z\n",
        );
        files
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.path().join(name), text).unwrap();
    }

    /// The output, or else the error.
    fn backtest(&self, flags: &str) -> Result<String, String> {
        let mut command = Command::new(BINARY);
        command.args(["risk", "backtest"]).args(flags.split_whitespace());
        command.args((!flags.contains("--wallets")).then_some("--all-payers"));
        let output =
            command.current_dir(&self.0).env_clear().env("HOME", self.0.path()).output().unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();
        if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
    }
}

#[test]
fn a_backtest_counts_what_each_rule_stops_and_leaves_out_a_rule_that_it_cannot_run() {
    let files = Files::new();
    files.write(
        "try.rules",
        "challenge at 50
        rule reported: hold if payee_reporters >= 1
        rule large: 30 if amount_minor >= 500
        rule early: 30 if hour < 10
        rule old_wallet: deny if wallet_hours > 24
        rule cash_out: deny if kind = withdrawal
        rule cash_out: deny if source = balance
        shadow small: deny if amount_minor <= 100",
    );
    let out = files.backtest("books --rules try.rules").unwrap();
    assert!(out.contains("Not tested: early, which needs hour."), "{out}");
    let flags = "books --rules try.rules --reports frauds.csv --day-offset +08:00";
    let out = files.backtest(flags).unwrap();
    let lines: Vec<_> =
        out.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
    // No rule sees the first report before 09:30, and none may stop the reversal.
    for expected in [
        "payments 5 · frauds 2 · honest 3",
        "reported 1 1 0 1 ¥9.00",
        "large 1 0 0 0 ¥5.00",
        "early 1 0 0 0 ¥5.00",
        "small (shadow) 0 1 0 0",
        "all rules 2 1 0 1 ¥14.00",
        "with shadow rules 2 2 0 1 ¥14.00",
        "Not tested: old_wallet, which needs wallet_hours.",
        "Not tested: cash_out, which needs kind = withdrawal, source.",
        "Reports of transfers that are not in the export: 1, the first in row 4.",
    ] {
        assert!(lines.iter().any(|line| line == expected), "{expected}\n{out}");
    }

    // The first payer is no wallet, and the report of its payment counts all the same.
    files.write("wallets.csv", &format!("account\n{}\n{}\n", account(2), account(3)));
    let period = "--since 2027-01-10T10:00:00+08:00 --until 2027-01-10T12:00:00+08:00";
    for (more, payments) in [("--wallets wallets.csv", [1, 3, 1]), (period, [1, 1, 0])] {
        let out = files.backtest(&format!("{flags} {more} -o json")).unwrap();
        let summary: Value = serde_json::from_str(&out).unwrap();
        assert_eq!(summary["payments"], json!({"frauds": payments[0], "honest": payments[1]}));
        assert_eq!(summary["unscored_frauds"], payments[2]);
        assert_eq!(summary["all_rules"]["stopped"], json!({"frauds": 1, "honest": 1}));
    }
}

#[test]
fn a_backtest_refuses_what_would_give_a_wrong_result() {
    let files = Files::new();
    files.write("early.csv", "transfer_id,reported_at\ntr_0-3-0,2027-01-10T10:00:00+08:00\n");
    files.write("local.csv", "transfer_id,reported_at\ntr_0-3-0,2027-01-20 10:00\n");
    files.write("aliases.csv", "account\nacc_lin\n");
    let refuses = |flags: &str, why: &str| {
        let error = files.backtest(flags).unwrap_err();
        assert!(error.contains(why), "{flags}: {error}");
    };
    refuses("books --reports early.csv", "row 2: tr_0-3-0 is reported before it was paid");
    refuses("books --reports local.csv", "not a time with its zone");
    refuses("books --wallets aliases.csv", "`acc_lin`, not an account's id");
    refuses("books --day-offset -05:00", "--day-offset");
    refuses("books --since 2028-01-01T00:00:00Z", "no payment");
    refuses("books --features frauds.csv", "frauds.csv exists");
    refuses("books/transfers", "has no files in transfers/");
    let day = files.0.path().join(DAY);
    fs::copy(day.join("0000-00000.csv"), day.join("0000-00000 copy.csv")).unwrap();
    refuses("books", "twice");
    files.write(&format!("{DAY}/0001-00000.parquet"), "PAR1");
    refuses("books", "0001-00000.parquet");
}

#[test]
#[ignore = "needs PAYCORE_TEST_PYTHON; run by `make ignored`"]
fn the_example_learns_rules_that_find_generated_fraud() {
    let output = Command::new(std::env::var_os("PAYCORE_TEST_PYTHON").unwrap())
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/../../bench/fraud"))
        .args((!crate::support::sample::is_full()).then_some("--offline"))
        .env("PAYCORE", BINARY)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let result: Value = serde_json::from_slice(&output.stdout).unwrap();
    // Guessing would give the share of frauds, which is under a tenth.
    let count = |name: &str| result[name].as_u64().unwrap();
    assert!(count("frauds") >= 10 && count("frauds") * 10 < count("tested"), "{result}");
    assert!(result["average_precision"].as_f64().unwrap() > 0.5, "{result}");
}
