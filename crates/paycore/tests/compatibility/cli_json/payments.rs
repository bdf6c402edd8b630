//! The commands that move money or read it.

use jiff::{SignedDuration, Timestamp};
use ledger::Time;
use products::BusinessDate;
use serde_json::json;

use super::recorder::{Recorder, any_has};
use crate::support::receiver::Receiver;
use crate::support::sim::BankSim;
use crate::support::{Cluster, free};

/// A number that card networks publish for tests.
const CARD_NUMBER: &str = "6200000000000005\n";

const IMPORT_MAP: &str = r#"
namespace = "import"
currency = "CNY"
file = { delimiter = "tab", header = false }
columns = { payer = { at = 1 }, payee = { at = 2 }, amount = { at = 3 } }
payment = { amount = "amount", decimals = 2 }
payer = { account = "payer:{payer}", existing = false, opening = "covers-all" }
payee = { account = "payee:{payee}", existing = false }
"#;

#[test]
fn payment_commands_keep_their_json() {
    let address = free();
    let sections = format!(
        "[passwords]\nsecret = \"bank.secret\"\n\
         [callbacks]\nsecret = \"bank.secret\"\nprivate = true\n\
         [[banks]]\nname = \"sim\"\nnumber = 1\naddress = \"{address}\"\nsecret = \"bank.secret\"\n"
    );
    let cluster = Cluster::builder().secret("bank.secret").config(&sections).start();
    cluster.introduced();
    let cli = &mut Recorder::new(cluster);
    accounts(cli);
    transfers(cli);
    holds(cli);
    envelopes_and_offers(cli);
    charges(cli);
    webhooks(cli);
    reconciliation(cli, &address);
    let bank = BankSim::start(&cli.cluster, &address, "");
    cards(cli);
    repayments(cli);
    drop(bank);
    let silent =
        cli.get("repayment", "repayment send acc_lin sim/tok_lin 1.00 --currency CNY --no-wait");
    cli.run(&format!("repayment resolve {silent} --paid"));
    reports(cli);
    cli.run_with_input("password set acc_lin", "123456\n");
    cli.run_with_input("password check acc_lin", "123456\n");
    cli.surface.check("json-payments.txt");
}

fn accounts(cli: &mut Recorder) {
    cli.run("account open --currency CNY --opening 90000.00 --alias acc_lin --class 3 --name-checked --face-checked");
    cli.run("account open --currency CNY --opening 100.00 --alias acc_wang");
    cli.run("account open --currency CNY --opening 100.00 --alias acc_shop");
    cli.run("account open --currency CNY --alias acc_gone");
    cli.run("account freeze acc_wang --scope debit --authority risk");
    cli.run("account show acc_wang");
    cli.run("account unfreeze acc_wang --authority risk");
    cli.run("account close acc_gone");
    cli.run("alias put acc_other acc_wang");
    cli.run("alias show acc_other");
    cli.run("alias drop acc_other");
}

fn transfers(cli: &mut Recorder) {
    let send = "transfer acc_lin acc_wang 8.88 --currency CNY --idempotency-key rent";
    let transfer = cli.get("transfer", send);
    cli.run("lookup acc_lin transfer rent");
    cli.run(&format!("reverse {transfer} acc_wang"));
    cli.run("multi-transfer --currency CNY --leg acc_lin:acc_wang:1 --leg acc_lin:acc_shop:2");
    cli.fail("transfer acc_wang acc_lin 9999.00 --currency CNY");
    let wang = cli.get("account", "balance acc_wang");
    cli.write("wages.csv", &format!("id,account,amount\n1,{wang},5.00\n"));
    cli.run("payroll acc_shop wages.csv --batch december --total 5.00 --currency CNY");
    cli.write("orders.tsv", "1\t2\t3.00\n");
    cli.write("map.toml", IMPORT_MAP);
    cli.run("import orders.tsv --map map.toml");
}

fn holds(cli: &mut Recorder) {
    let place = "hold place acc_lin acc_shop 30.00 --currency CNY --for 15m";
    let hold = cli.get("hold", place);
    cli.run(&format!("hold post {hold} --amount 21.50"));
    cli.run(&format!("hold show {hold}"));
    cli.run(&format!("hold void {hold}"));
    // `read-all` lists the holds that are open.
    cli.run(place);
}

fn envelopes_and_offers(cli: &mut Recorder) {
    let envelope = cli.get("envelope", "envelope send acc_lin --total 8.88 --shares 2 --random");
    cli.run(&format!("envelope claim {envelope} acc_wang"));
    cli.run(&format!("envelope show {envelope}"));
    let offer = cli.get("offer", "offer send acc_lin acc_wang 2.00 --currency CNY");
    cli.run(&format!("offer show {offer}"));
    cli.run(&format!("offer return {offer}"));
    let offer = cli.get("offer", "offer send acc_lin acc_wang 2.00 --currency CNY");
    cli.run(&format!("offer accept {offer} acc_wang"));
    // A share claimed for a closed account becomes unclaimed funds.
    let claim = crate::support::late_claim(&envelope, "acc_gone").to_string();
    assert_eq!(
        crate::support::post(&cli.cluster.http, "/v1/batches", "late", &claim).unwrap().0,
        200
    );
    let listed = cli.wait("unclaimed list", |list| any_has(&list["unclaimed"], "name"));
    let name = listed["unclaimed"][0]["name"].as_str().unwrap();
    cli.run(&format!("unclaimed release {name} acc_lin"));
}

fn charges(cli: &mut Recorder) {
    let create = "charge create acc_shop 30.00 --currency CNY";
    let charge = cli.get("charge", &format!("{create} --shared --out-trade-no A-1"));
    cli.run(&format!("code charge {charge}"));
    cli.run(&format!("charge pay {charge} acc_lin 30.00 --currency CNY"));
    cli.wait(&format!("charge show {charge}"), |charge| charge["payer_account"].is_string());
    cli.run("charge pending acc_shop");
    cli.run(&format!("charge share {charge} acc_wang=5.00 --currency CNY"));
    cli.run(&format!("charge return-share {charge} acc_wang 1.00 --currency CNY"));
    cli.run(&format!("charge refund {charge} 1.00 --currency CNY"));
    cli.run(&format!("charge settle {charge}"));
    let unpaid = cli.get("charge", create);
    cli.run(&format!("charge close {unpaid}"));
    let code = cli.get("code", "code merchant acc_shop");
    cli.run(&format!("pay acc_lin {code} 1.00 --currency CNY"));
    let code = cli.get("code", "code payer acc_lin");
    cli.run(&format!("charge collect acc_shop {code} 1.00 --currency CNY"));
}

fn webhooks(cli: &mut Recorder) {
    let receiver = Receiver::start(|_, _| 500);
    cli.run(&format!("event send acc_wang {}", receiver.url));
    cli.run("transfer acc_lin acc_wang 1.00 --currency CNY");
    cli.wait("event endpoint acc_wang", |endpoint| {
        any_has(&endpoint["retries"], "event") && any_has(&endpoint["deliveries"], "status")
    });
    cli.run("event secret acc_wang");
    cli.run("event rotate acc_wang --keep-old-keys");
    cli.run("event replay acc_wang --all");
    cli.run("event stop acc_wang");
    cli.run("event watch acc_wang --count 4");
}

/// Two days ago, the bank made a payment without a request.
fn reconciliation(cli: &mut Recorder, address: &str) {
    let then = Timestamp::now() - SignedDuration::from_hours(48);
    let then = Time(then.as_millisecond().try_into().unwrap());
    let payment = json!({ "reference": "by-hand", "card": "tok_lin", "amount_minor": 700,
        "currency": "CNY", "is_declined": false, "pays_at_ms": then.0 });
    cli.write("bank.jsonl", &format!("{payment}\n"));
    let _bank = BankSim::start(&cli.cluster, address, "");
    cli.fail(&format!("repayment reconcile sim {}", BusinessDate::at(then)));
    cli.wait("repayment suspense", |list| any_has(&list["suspense"], "reference"));
    cli.run("repayment clear sim by-hand acc_lin --collect");
}

fn cards(cli: &mut Recorder) {
    cli.run_with_input("card bind acc_lin sim --label salary", CARD_NUMBER);
    cli.run_with_input("card bind acc_lin sim --label spare", "4111111111111111\n");
    cli.run("card label acc_lin spare travel");
    cli.run("card level acc_lin 5");
    cli.run("card limit acc_lin 50000.00");
    cli.run("card identity acc_lin --class 2 --name-checked --face-checked");
    cli.run("card bill acc_lin salary");
    cli.run("card autopay acc_lin salary --day 8 --amount 1.00 --or-card travel");
    cli.run("card list acc_lin");
    cli.run("card stop-autopay acc_lin salary");
    cli.run("card remind acc_lin salary --days 3");
}

fn repayments(cli: &mut Recorder) {
    for words in [
        "card top-up acc_lin salary 100.00",
        "card withdraw acc_lin salary 10.00",
        "pay acc_lin acc_shop 1.00 --currency CNY --card salary",
        "repayment send acc_lin salary --minimum",
        "repayment send acc_lin salary 5.00 --currency CNY --from travel",
    ] {
        let repayment = cli.get("repayment", words);
        cli.run(&format!("repayment show {repayment} --wait"));
    }
    cli.run("repayment list acc_lin");
    cli.run("card unbind acc_lin travel");
}

fn reports(cli: &mut Recorder) {
    let newest = cli.run("statement acc_lin --limit 1");
    let posted: Timestamp = newest["data"][0]["post_time"].as_str().unwrap().parse().unwrap();
    let day = BusinessDate::at(Time(posted.as_millisecond().try_into().unwrap())).to_string();
    cli.run("statement acc_lin --limit 100");
    cli.run(&format!("bill month acc_lin {}", day.rsplit_once('-').unwrap().0));
    cli.run(&format!("balance acc_lin --at {}", Timestamp::now()));
    cli.run("event list acc_lin --limit 100");
    cli.run("event list acc_shop --limit 100");
    cli.run("audit");
    cli.run("read-all");
}
