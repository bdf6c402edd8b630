//! Lists, webhooks, wallets, Pay Score, credit and the books, on a cluster with a test clock.

use super::recorder::Recorder;
use super::{files, script};
use crate::phone::Phone;
use crate::support::receiver::Receiver;
use crate::support::sim::BankSim;
use crate::support::{Cluster, free, get, post};

/// The type that parses a map is private, so `config_keys` cannot read it. This map has every key instead.
const IMPORT_MAP: &str = r#"
namespace = "import"
hashes = "unkeyed"
currency = "CNY"
periods = 1
exact_names = true
file = { delimiter = "comma", header = true, quotes = true }
columns = { number = { at = 1, shape = "digits" }, amount = { title = "Amount" } }
payment = { amount = "amount", decimals = 2, identity = "{number}", memo = "number", reference = "number" }
payer = { account = "payer:{number}", owner = "{number}", existing = false, opening = "covers-all" }
payee = { account = "payee:{number}", owner = "{number}", existing = false }
"#;

const LOANS: &str = "loan_id,account,principal,periods,model,rate,start_date,paid_periods
L-1,acc_he,1200.00,12,annuity,7.2%,2027-03-01,5
";

#[test]
fn product_commands_keep_their_json() {
    let address = free();
    let cluster = Cluster::builder()
        .webhooks()
        .config("[test_clock]\nstart = \"2027-01-15\"\n")
        .file("run.json", r#"{"summary": {"passed": 30, "calls": 200, "failures": 0}}"#)
        .file("map.toml", IMPORT_MAP)
        .file("orders.csv", "Number,Amount\n1,3.00\n")
        .file("loans.csv", LOANS)
        .start_with_bank(&address, 86_400);
    cluster.introduced();
    let _bank =
        BankSim::start(&cluster, &address, &format!("--test-clock -e {}", cluster.endpoint));
    let (failing, accepting) = (Receiver::start(|_, _| 500), Receiver::start(|_, _| 200));
    let cli = &mut Recorder::new(cluster);
    script::run(cli, "accounts", &[("receiver", &failing.url)]);
    verify_card(cli, &address);
    for name in [
        "customers",
        "households",
        "services",
        "transactions",
        "credit",
        "lending",
        "administration",
    ] {
        script::run(cli, name, &[("receiver", &accepting.url)]);
    }
    amend_mark(cli);
    export_books(cli);
    remove_device_key(cli);
    files::bank_account(cli);
    files::export_tables(cli);
    files::download_wallet(cli);
    cli.surface.check("json-products.txt");
}

fn verify_card(cli: &mut Recorder, bank: &str) {
    cli.run_with_input("card verify acc_lin sim --label travel", "5555555555554444\nTest Holder\n");
    cli.run("card list acc_lin");
    let (_, code) = get(bank, "/codes/4444").unwrap();
    cli.run_with_input("card confirm acc_lin travel", &code);
}

fn amend_mark(cli: &mut Recorder) {
    let record = cli.run("credit record acc_lin --limit 100");
    let overdue = record["data"].as_array().unwrap().iter().find(|mark| mark["kind"] == "overdue");
    let (_, mark) = overdue.unwrap()["name"].as_str().unwrap().rsplit_once('/').unwrap();
    cli.run(&format!("credit amend acc_lin {mark} --amount 1 --reason late"));
    cli.run("credit record acc_lin --limit 100");
}

/// No command enrols a key.
fn remove_device_key(cli: &mut Recorder) {
    let wallet = cli.get("account", "account open --currency CNY");
    cli.run_with_input(&format!("password set {wallet}"), "246810\n");
    let key = serde_json::json!({
        "password": "246810", "public_key": Phone::new().public_key(), "label": "Phone",
        "credential_id": "AQID",
    });
    let path = format!("/v1/accounts/{}/device-keys", wallet.trim_start_matches("accounts/"));
    let (status, enrolled) = post(&cli.cluster.http, &path, "enrol", &key.to_string()).unwrap();
    assert!(status < 300, "{enrolled}");
    let shown = cli.run(&format!("wallet show {wallet}"));
    let name = shown["device_keys"][0]["name"].as_str().expect("the key is listed");
    cli.run(&format!("wallet revoke {wallet} {name}"));
}

fn export_books(cli: &mut Recorder) {
    let export = "audit export --from 2027-01-15 --to 2027-01-15";
    let (code, books, stderr) = cli.cluster.run(export);
    assert_eq!(code, 0, "{stderr}");
    cli.record(export, books.as_bytes());
    cli.write("books.jsonl", &books);
    cli.run("audit verify books.jsonl --untrusted");
}
