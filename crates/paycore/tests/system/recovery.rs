//! `paycore repayment recover` on restored clusters, beside the simulated bank. The products' tests have every kind of payment.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that panics has failed"
)]

mod many;
mod upgrade;

use std::io::Write as _;
use std::process::Stdio;

use serde_json::{Value, json};

use crate::support::bank::Bank;
use crate::support::sim::BankSim;
use crate::support::{Builder, Cluster, free, until};

const RECOVER: &str = "repayment recover";

/// A cluster and its bank, which may pay for `window_s` after it was asked.
struct Site {
    old: Cluster,
    bank: Option<BankSim>,
    address: String,
    window_s: u32,
}

fn with_bank(address: &str, window_s: u32) -> Builder {
    let builder = Cluster::builder().shards(4).secret("bank.secret").secret("passwords.secret");
    builder.config("[passwords]\nsecret = 'passwords.secret'\n").config(&format!(
        "[[banks]]\nname = 'sim'\nnumber = 1\naddress = '{address}'\nsecret = 'bank.secret'\nwindow_s = {window_s}\n"
    ))
}

impl Site {
    fn new(window_s: u32, bank_flags: &str) -> Self {
        Self::of(window_s, bank_flags, |builder| builder)
    }

    fn of(window_s: u32, bank_flags: &str, change: impl FnOnce(Builder) -> Builder) -> Self {
        let address = free();
        let old = change(with_bank(&address, window_s)).start();
        let bank = Some(BankSim::start(&old, &address, bank_flags));
        Self { old, bank, address, window_s }
    }

    fn back_up(&self) {
        self.old.json("cluster backup backup --topology cluster.toml");
    }

    /// Kills the old nodes, and starts a new cluster from the backup.
    fn restore(&mut self, flags: &str) -> Cluster {
        self.restore_as(1, flags)
    }

    fn restore_as(&mut self, nodes: u64, flags: &str) -> Cluster {
        self.old.ids().into_iter().for_each(|node| self.old.kill_node(node));
        let (backup, mut flags) = (self.old.home.path().join("backup"), flags.to_owned());
        let new = with_bank(&self.address, self.window_s).nodes(nodes).start_after(|new| {
            for node in new.ids() {
                let place = format!("--topology cluster.toml --node {node} --data n{node}");
                let ready =
                    new.json(&format!("cluster restore {} {place} {flags}", backup.display()));
                flags = format!("--restore-id {}", ready["birth"].as_str().unwrap());
            }
        });
        until("the books balance", || (new.run("audit").0 == 0).then_some(()));
        new
    }

    /// The payments in the bank's table.
    fn payments(&self) -> usize {
        let table = std::fs::read_to_string(self.old.home.path().join("bank.jsonl")).unwrap();
        table.lines().filter(|line| line.contains("\"reference\"")).count()
    }
}

const VISA: &str = "4111111111111111";

/// Opens a wallet of tenant 7 with 100.00 and a card.
fn open(cluster: &Cluster, wallet: &str, number: &str) {
    let flags = format!("--idempotency-key {wallet} --tenant 7");
    cluster.json(&format!("account open --currency CNY --alias {wallet} --opening 100 {flags}"));
    with_input(cluster, &format!("card bind {wallet} sim --label visa {flags}"), number);
}

fn with_input(cluster: &Cluster, words: &str, line: &str) {
    let mut child =
        cluster.command(words).stdin(Stdio::piped()).stdout(Stdio::null()).spawn().unwrap();
    writeln!(child.stdin.take().unwrap(), "{line}").unwrap();
    assert!(child.wait().unwrap().success(), "{words}");
}

fn top_up(wallet: &str, amount: &str, key: &str) -> String {
    format!("card top-up {wallet} visa {amount} --idempotency-key {key} --tenant 7")
}

/// Runs a command that uses a card, and returns the payment's name once the bank has paid.
fn paid(cluster: &Cluster, words: &str) -> String {
    let answer = cluster.json(words).to_string();
    let name = &answer[answer.find("rep_").unwrap_or_else(|| panic!("{answer}"))..];
    let name = name.split('"').next().unwrap().to_owned();
    cluster.json(&format!("repayment show {name} --wait --tenant 7"));
    name
}

fn balance(cluster: &Cluster, wallet: &str) -> Value {
    cluster.json(&format!("balance {wallet} --tenant 7"))["balance"]["amount"].clone()
}

fn assert_refused(cluster: &Cluster, words: &str, cause: &str) {
    let output =
        cluster.command(words).env("PAYCORE__CLIENT__TIMEOUT_MS", "2000").output().unwrap();
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(!output.status.success() && error.contains(cause), "{words}: {error}");
}

/// The numbers of recovered payments, of those without a note, and of those in suspense.
fn counts(report: &Value) -> Value {
    let bank = &report["banks"][0];
    json!([bank["recovered"], bank["without_note"], bank["in_suspense"]])
}

/// A UUID of version 7 from a clock that is off by so many minutes.
fn key_from_clock(minutes: i64) -> String {
    let ms = jiff::Timestamp::now().as_millisecond() + minutes * 60_000;
    format!("{:08x}-{:04x}{}", ms >> 16, ms & 0xffff, &client::new_key()[13..])
}

/// A text, and UUIDs from a correct, a fast and a slow clock.
fn keys(text: &str) -> [String; 4] {
    [text.to_owned(), key_from_clock(0), key_from_clock(5), key_from_clock(-24 * 60)]
}

#[test]
fn lost_payments_replay_under_every_key_and_the_old_cluster_is_fenced() {
    let mut site = Site::new(3_600, "");
    open(&site.old, "acc_lin", VISA);
    site.back_up();
    let mut lost = keys("invoice-1").map(|key| top_up("acc_lin", "10.00", &key)).to_vec();
    for card in ["visa", "sim/token"] {
        lost.push(format!(
            "repayment send acc_lin {card} 30.00 --currency CNY --idempotency-key {card} --tenant 7"
        ));
    }
    let names: Vec<_> = lost.iter().map(|words| paid(&site.old, words)).collect();

    let new = site.restore("");
    assert_refused(&new, &lost[0], "CARDS_WAITING");
    assert_eq!(counts(&new.json(RECOVER)), json!([6, 0, 0]));
    assert_eq!(new.json(RECOVER), json!({"banks": [], "waiting": []}));
    assert_eq!(Vec::from_iter(lost.iter().map(|words| paid(&new, words))), names);
    assert_eq!((balance(&new, "acc_lin"), site.payments()), (json!(8_000), 6));
    assert!(new.json("audit log").to_string().contains("opened its cards after booking"));

    for key in keys("invoice-2") {
        paid(&new, &top_up("acc_lin", "10.00", &key));
    }
    site.old.start_node(1);
    site.old.json(&format!("{} --no-wait", top_up("acc_lin", "10.00", "late")));
    until("the bank refuses the old node", || site.old.log_of("n1").find("fenced"));
    assert_eq!((balance(&new, "acc_lin"), site.payments()), (json!(12_000), 10));
}

#[test]
fn a_shortfall_names_its_wallet_and_is_collected_once() {
    let mut site = Site::new(3_600, "");
    open(&site.old, "acc_lin", VISA);
    site.old.json("account open --currency CNY --alias acc_wang --opening 100 --tenant 7");
    site.back_up();
    let gift = "transfer acc_wang acc_lin 50.00 --currency CNY --tenant 7";
    site.old.json(gift);
    let lost = paid(&site.old, "repayment send acc_lin visa 130.00 --currency CNY --tenant 7");

    let new = site.restore("");
    let report = new.json(RECOVER);
    let case = &report["banks"][0]["cases"][0];
    assert_eq!(
        (&case["amount"]["amount"], &case["tenant"]),
        (&json!(3_000), &json!(7)),
        "{report}"
    );
    assert_eq!(
        new.json("repayment suspense --tenant 7")["suspense"][0]["account"],
        case["account"]
    );
    new.json(gift);
    let collect = format!(
        "repayment clear sim {lost} {} --collect --tenant 7",
        case["account"].as_str().unwrap()
    );
    new.json(&collect);
    assert_refused(&new, &collect, "ORDER_NOT_PAYABLE");
    assert_eq!(balance(&new, "acc_lin"), 2_000);
    assert_eq!(new.json("repayment suspense")["suspense"], json!([]));
    assert_eq!(counts(&new.json("repayment recover --bank sim")), json!([0, 0, 0]));
}

#[test]
fn a_new_customers_calls_are_repeated_in_order() {
    let mut site = Site::new(3_600, "");
    site.back_up();
    open(&site.old, "acc_new", VISA);
    let lost = top_up("acc_new", "77.00", "first");
    let name = paid(&site.old, &lost);

    let new = site.restore("");
    let report = new.json(RECOVER);
    assert!(report["banks"][0]["stranded"][0]["waits_until"].is_string(), "{report}");
    open(&new, "acc_new", VISA);
    assert_eq!(paid(&new, &lost), name);
    assert_eq!((balance(&new, "acc_new"), site.payments()), (json!(17_700), 1));
}

#[test]
fn a_gate_that_was_opened_anyway_is_audited_and_can_still_be_booked() {
    let mut site = Site::new(3_600, "");
    open(&site.old, "acc_lin", VISA);
    site.back_up();
    paid(&site.old, &top_up("acc_lin", "10.00", "lost"));
    site.bank = None;

    let new = site.restore("");
    assert_refused(&new, RECOVER, "BANK_SILENT");
    let report = new.json("repayment recover --bank sim --open-anyway adapter-is-down");
    assert_eq!((&report["waiting"], &report["banks"][0]["fenced"]), (&json!([]), &json!(false)));
    assert!(new.json("audit log").to_string().contains("adapter-is-down"));

    site.bank = Some(BankSim::start(&site.old, &site.address, ""));
    assert_eq!(counts(&new.json(RECOVER)), json!([1, 0, 0]));
    paid(&new, &top_up("acc_lin", "1.00", "new"));
    assert_eq!(balance(&new, "acc_lin"), 11_100);
}

#[test]
fn neither_a_drill_nor_another_name_takes_over_the_cards() {
    let mut site = Site::new(3_600, "");
    open(&site.old, "acc_lin", VISA);
    site.back_up();
    let drill = site.restore("--drill");
    let topology = std::fs::read_to_string(site.old.topology()).unwrap();
    let renamed = topology.replacen("name = \"", "name = \"other-", 1);
    std::fs::write(site.old.home.path().join("renamed.toml"), renamed).unwrap();
    let restore = "cluster restore backup --topology renamed.toml --node 1 --data new";
    assert_refused(&site.old, restore, "`name` is other-");
    assert_refused(&drill, RECOVER, "drill");
    assert_refused(&drill, "repayment recover --bank sim --open-anyway practice", "drill");
    site.old.start_node(1);
    paid(&site.old, &top_up("acc_lin", "10.00", "real"));
    assert_eq!(balance(&site.old, "acc_lin"), 11_000);
}

/// The daily file has no cards, so the payment goes to suspense.
fn assert_is_booked_from_the_file(site: &mut Site) {
    open(&site.old, "acc_lin", VISA);
    site.back_up();
    let retry = top_up("acc_lin", "10.00", &key_from_clock(5));
    let lost = paid(&site.old, &retry);

    let new = site.restore("");
    assert_refused(&new, &retry, "CARDS_WAITING");
    let report = until("the file is complete", || {
        let (code, report, error) = new.run("repayment recover -o json");
        assert!(code == 0 || error.contains("CARDS_WAITING"), "{error}");
        (code == 0).then(|| serde_json::from_str::<Value>(&report).unwrap())
    });
    assert_eq!(counts(&report), json!([0, 1, 1]));
    assert_refused(&new, &retry, "POSSIBLE_REPEAT");
    new.json(&format!("repayment clear sim from_{lost} acc_lin --tenant 7"));
    assert_refused(&new, &top_up("acc_lin", "10.00", "again"), "POSSIBLE_REPEAT");
    paid(&new, &top_up("acc_lin", "1.00", "other"));
    assert_eq!((balance(&new, "acc_lin"), site.payments()), (json!(11_100), 2));
}

#[test]
fn an_adapter_without_a_list_keeps_cards_waiting_for_its_file() {
    assert_is_booked_from_the_file(&mut Site::new(8, "--no-recoveries"));
}

#[test]
fn a_lost_claim_is_collected_from_the_closed_wallets_money_once() {
    let mut site = Site::new(3_600, "");
    open(&site.old, "acc_lin", VISA);
    site.old.json("closure sweep acc_lin --tenant 7");
    site.back_up();
    let claim = |amount: &str| {
        format!("closure claim acc_lin --card visa --amount {amount} --currency CNY --tenant 7")
    };
    paid(&site.old, &claim("30.00"));

    let new = site.restore("");
    new.json(RECOVER);
    let cases = || new.json("repayment suspense")["suspense"].as_array().unwrap().len();
    until("the case is cleared", || (cases() == 0).then_some(()));
    assert_refused(&new, &claim("70.01"), "INSUFFICIENT");
    paid(&new, &claim("70.00"));
    new.json("audit");
}

#[test]
fn a_protected_wallet_on_three_nodes_pays_its_lost_withdrawal_without_a_new_authorization() {
    let mut site = Site::of(3_600, "", |builder| builder.nodes(3));
    open(&site.old, "acc_lin", VISA);
    with_input(&site.old, "password set acc_lin --tenant 7", "834159");
    site.old.json("wallet protect acc_lin --keep-unverified-cards --tenant 7");
    site.back_up();
    let authorize = "wallet authorize acc_lin card:visa 30.00 --currency CNY --tenant 7";
    with_input(&site.old, authorize, "834159");
    let withdraw =
        |key| format!("card withdraw acc_lin visa 30.00 --idempotency-key {key} --tenant 7");
    let (name, left) = (paid(&site.old, &withdraw("lost")), balance(&site.old, "acc_lin"));

    let new = site.restore_as(3, "");
    assert_eq!(counts(&new.json(RECOVER)), json!([1, 0, 0]));
    assert_eq!((paid(&new, &withdraw("lost")), balance(&new, "acc_lin")), (name, left));
    assert_refused(&new, &withdraw("new"), "AUTHORIZATION_NEEDED");
    assert_eq!(site.payments(), 1);
}

#[test]
fn a_lost_purchase_is_paid_by_its_retry_or_says_where_its_money_went() {
    let mut site = Site::new(3_600, "");
    open(&site.old, "acc_lin", VISA);
    site.old.json("account open --currency CNY --alias acc_shop --tenant 7");
    site.back_up();
    let buy = |key| {
        format!(
            "pay acc_lin paycore:accounts/acc_shop 17.00 --currency CNY --card visa --idempotency-key {key} --tenant 7"
        )
    };
    ["first", "second"].into_iter().for_each(|key| drop(site.old.json(&buy(key))));

    let new = site.restore("");
    assert_eq!(new.json(RECOVER)["banks"][0]["stranded"].as_array().unwrap().len(), 2);
    new.json(&buy("first"));
    new.json("transfer acc_lin acc_shop 117.00 --currency CNY --tenant 7");
    assert_refused(&new, &buy("second"), "KEPT_IN_WALLET");
    assert_eq!((balance(&new, "acc_lin"), site.payments()), (json!(0), 2));
}

#[test]
fn an_adapter_that_answers_404_for_a_while_opens_no_gate() {
    let mut site = Site::new(1, "");
    open(&site.old, "acc_lin", VISA);
    site.back_up();
    let new = site.restore("");
    let mut sdk = Bank::open(&new.endpoint);
    sdk.client = sdk.client.with_timeout(std::time::Duration::from_secs(4));
    let mut page = |flags, token: &str| {
        site.bank = None;
        site.bank = Some(BankSim::start(&site.old, &site.address, flags));
        sdk.runtime.block_on(sdk.client.recover_cards("sim", token))
    };
    let files = page("--no-recoveries", "").unwrap().next.unwrap();
    let back = page("", &files).unwrap();
    assert_eq!(back.waiting_banks, ["sim"]);
    let income = page("", &back.next.unwrap()).unwrap().next.unwrap();
    let payouts = page("", &income).unwrap().next.unwrap();
    let error = page("--no-recoveries", &payouts).unwrap_err();
    assert!(error.to_string().contains("stopped serving"), "{error}");
    assert_eq!(page("", &payouts).unwrap().waiting_banks, [""; 0]);
}
