//! Repays many cards at a bank that drops, delays and declines requests and is killed, while a
//! leader dies. Each repayment must end once, paid or refunded, and the ledger must agree with the
//! bank.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    clippy::print_stderr,
    reason = "a test that cannot go on has failed"
)]

mod customers;

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use client::{
    AccountId, Amount, Currency, Freshness, Money, NewRepayment, Posted, RepaymentState, Request,
};
use futures::StreamExt;
use hmac::{Hmac, KeyInit as _, Mac as _};
use jiff::Timestamp;
use ledger::{Shards, Time};
use products::BusinessDate;
use serde_json::Value;

use crate::support::bank::Bank;
use crate::support::sim::BankSim;
use crate::support::{Cluster, free, sample, until};

const SHARDS: u16 = 3;
const PAYERS: u64 = 50;
const CARDS: u64 = 7;

/// Each payer's opening balance, enough for all its repayments.
const OPENING: u64 = 1_000_000;

/// Requests in flight.
const AT_ONCE: usize = 64;

fn total() -> u64 {
    sample::size(250, 1_000)
}

fn payer(number: u64) -> AccountId {
    let shard = u16::try_from(number).unwrap() % SHARDS;
    AccountId::in_slot(u128::from(number + 1) << 64, Shards::new(SHARDS).unwrap().first_slot(shard))
}

/// The payer, the card and the amount of one repayment.
fn plan(number: u64) -> (AccountId, String, u64) {
    (payer(number % PAYERS), format!("tok_{}", number % CARDS), 100 + number)
}

#[test]
fn each_repayment_ends_once() {
    let address = free();
    let mut cluster =
        Cluster::builder().nodes(3).shards(SHARDS).groups(2).start_with_bank(&address, 20);
    let faults = "--drop 5 --slow 5 --later 20 --decline 10 --call-back 50";
    let sim = BankSim::start(&cluster, &address, faults);
    cluster.introduced();
    let bank = Bank::open(&cluster.endpoint);
    let open = |number| {
        let open = Request::open_account(Currency::CNY).with_account(payer(number));
        open.with_opening(Amount::from_minor(OPENING).unwrap())
    };
    let opens: Vec<Request> = (0..PAYERS).map(open).collect();
    for opened in bank.answers(&opens.iter().collect::<Vec<_>>()) {
        opened.unwrap();
    }

    let (sim, sent) = std::thread::scope(|scope| {
        let sending = scope.spawn(|| send_all(&bank));
        let book = cluster.home.path().join("bank.jsonl");
        until("the bank has a payment", || book.metadata().ok().filter(|file| file.len() > 0));
        drop(sim);
        cluster.kill_node(cluster.leader_of(0));
        let sim = BankSim::start(&cluster, &address, faults);
        (sim, sending.join().unwrap())
    });

    let (mut repaid, mut has) = (BTreeMap::new(), BTreeMap::new());
    for (number, posted) in (0..).zip(sent) {
        let (payer, card, amount) = plan(number);
        let (repaid, spent): (&mut (u64, u64), &mut u64) =
            (repaid.entry(card).or_default(), has.entry(payer).or_default());
        let read =
            || bank.runtime.block_on(bank.client.repayment(posted, Freshness::Linearizable)).ok();
        let state = until("the bank gives a final result", || {
            read().map(|found| found.state).filter(|state| *state != RepaymentState::UnderWay)
        });
        match state {
            RepaymentState::Done => {
                *repaid = (repaid.0 + amount, repaid.1 + 1);
                *spent += amount;
            }
            RepaymentState::Refunded => {}
            RepaymentState::Unpaid | RepaymentState::UnderWay => panic!("{state:?}"),
        }
    }
    judge(&bank, &sim, &repaid, &has);

    // An answer counts as late if the bank's callback came first.
    let late = ["n1", "n2", "n3"].into_iter().filter_map(|node| {
        let (_, metrics) = cluster.ask(node, "/metrics")?;
        let count =
            metrics.lines().find_map(|it| it.strip_prefix("paycore_late_bank_answers_total "));
        count?.parse::<u64>().ok()
    });
    let late: u64 = late.sum();
    assert!((1..total() * 3 / 4).contains(&late), "{late} answers were late");
}

/// Sends every repayment until its outcome is known. Returns their ids, in order.
fn send_all(bank: &Bank) -> Vec<client::RepaymentId> {
    let send = |number| async move {
        let (payer, card, amount) = plan(number);
        let money = Money { amount: Amount::from_minor(amount).unwrap(), currency: Currency::CNY };
        let new = NewRepayment::new(payer, format!("sim/{card}"), money);
        loop {
            match bank.client.send_repayment(&new).await {
                Ok(Posted { repayment, .. }) => return repayment.unwrap(),
                Err(why) if why.is_retryable() => eprintln!("repayment {number}: {why}"),
                Err(why) => panic!("repayment {number}: {why:?}"),
            }
        }
    };
    let sending = futures::stream::iter((0..total()).map(send)).buffered(AT_ONCE);
    bank.runtime.block_on(sending.collect())
}

/// Checks that the bank, the payers' balances and the audit agree.
fn judge(
    bank: &Bank,
    sim: &BankSim,
    repaid: &BTreeMap<String, (u64, u64)>,
    spent: &BTreeMap<AccountId, u64>,
) {
    for (card, expected) in repaid {
        assert_eq!(sim.card(card), *expected, "{card}");
    }
    for (payer, spent) in spent {
        let read = || bank.runtime.block_on(bank.client.account(*payer, Freshness::Linearizable));
        let account = until("the account can be read", || read().ok());
        assert_eq!(account.posted, i64::try_from(OPENING - spent).unwrap(), "{payer:?}");
    }
    let audit = until("the audit answers", || bank.runtime.block_on(bank.client.audit()).ok());
    assert_eq!(audit.discrepancies, [""; 0]);
    let (done, count) = repaid.values().fold((0, 0), |sum, card| (sum.0 + card.0, sum.1 + card.1));
    let banks = i64::try_from(done).unwrap();
    assert_eq!(
        audit.sums.iter().map(|sum| (sum.orders, sum.banks)).collect::<Vec<_>>(),
        [(0, banks)]
    );
    eprintln!("{count} of {} were repaid", total());
    assert!((total() / 2..total()).contains(&count), "some were declined, and most were not");
}

/// The operator resolves repayments by hand while the bank is unreachable, and one verdict turns
/// out to be wrong.
#[test]
fn an_operator_ends_what_a_silent_bank_does_not() {
    let address = free();
    let cluster = Cluster::builder().shards(SHARDS).start_with_bank(&address, 20);
    cluster.introduced();
    let lin = cluster.json("account open --currency CNY --opening 1000.00");
    let lin = lin["account"].as_str().unwrap().to_owned();
    let send = |amount| {
        let sent = cluster
            .json(&format!("repayment send --no-wait {lin} sim/tok_lin {amount} --currency CNY"));
        sent["repayment"].as_str().unwrap().to_owned()
    };
    let (paid, not_paid) = (send("600.00"), send("50.00"));
    let give_up = || cluster.run(&format!("repayment resolve {not_paid} --not-paid"));
    let (code, _, err) = give_up();
    assert!(code == 3 && err.contains("BANK_MAY_STILL_PAY"), "{err}");
    assert_eq!(cluster.json(&format!("repayment show {paid}"))["state"], "under way");
    let (code, _, err) = cluster.run(&format!("repayment resolve {paid} --paid --funding"));
    assert!(code != 0 && err.contains("no card funds this repayment"), "{code}: {err}");
    let resolved = cluster.json(&format!("repayment resolve {paid} --paid"));
    assert_eq!(resolved["state"], "done");
    until("the cut-off has passed", || (give_up().0 == 0).then_some(()));
    for _ in 0..2 {
        let resolved = cluster.json(&format!("repayment resolve {not_paid} --not-paid"));
        assert_eq!(resolved["state"], "refunded");
    }
    assert_eq!(cluster.json(&format!("balance {lin}"))["balance"]["amount"], 40_000);

    // The bank is back without a record of that payment, but with a manual payment to another card.
    let now = u64::try_from(Timestamp::now().as_millisecond()).unwrap();
    let by_hand = serde_json::json!({ "reference": "by-hand-1", "card": "tok_x", "amount_minor": 700,
        "currency": "CNY", "is_declined": false, "pays_at_ms": now });
    std::fs::write(cluster.home.path().join("bank.jsonl"), format!("{by_hand}\n")).unwrap();
    let _sim = BankSim::start(&cluster, &address, "");
    let done = send("10.00");
    cluster.json(&format!("repayment show {done} --wait"));
    let today = BusinessDate::at(Time(u64::try_from(Timestamp::now().as_millisecond()).unwrap()));
    let words = format!(
        "repayment reconcile sim {today} --topology {} -o json",
        cluster.topology().display()
    );
    let reconcile = || {
        let (code, out, err) = cluster.run(&words);
        let found: Value = serde_json::from_str(&out).unwrap_or_else(|_| panic!("{out}{err}"));
        (code, found, err)
    };
    let (code, found, err) = reconcile();
    assert_eq!((code, &found["listed"], &found["matched"]), (1, &2.into(), &1.into()), "{err}");
    let by_hand = found["differences"].as_array().unwrap();
    let by_hand = by_hand.iter().find(|differs| differs["reference"] == "by-hand-1").unwrap();
    assert_eq!(by_hand["what"], "written_down");
    let audit = cluster.json("audit");
    assert_eq!(audit["discrepancies"], serde_json::json!([]), "{audit}");

    // The manual payment is now booked too.
    let (code, found, err) = reconcile();
    assert_eq!((&found["listed"], &found["matched"]), (&2.into(), &2.into()), "{found}");
    // Near midnight, a payment that was just booked may still appear in the next day's file.
    let differs = found["differences"].as_array().unwrap();
    let is_told = differs.iter().any(|differs| differs["reference"] == paid.as_str());
    assert_eq!((code, is_told), if differs.is_empty() { (0, false) } else { (1, true) }, "{err}");
}

/// The bank drops every response and sends callbacks instead. A payment that never reached it is
/// retried.
#[test]
fn a_bank_calls_back() {
    let address = free();
    let cluster = Cluster::builder().shards(SHARDS).start_with_bank(&address, 3_600);
    let sim = BankSim::start(&cluster, &address, "--drop 100 --call-back 100");
    cluster.introduced();
    let lin = cluster.json("account open --currency CNY --opening 1000.00");
    let lin = lin["account"].as_str().unwrap();
    let sent: Vec<String> = (0..8)
        .map(|_| {
            let sent = format!("repayment send --no-wait {lin} sim/tok_lin 10.00 --currency CNY");
            cluster.json(&sent)["repayment"].as_str().unwrap().to_owned()
        })
        .collect();
    until("the bank has called", || {
        let state = |id| cluster.json(&format!("repayment show {id}"))["state"].take();
        sent.iter().any(|id| state(id) == "done").then_some(())
    });
    let (repaid, payments) = sim.card("tok_lin");
    assert_eq!(repaid, payments * 1_000, "it called back twice, but paid once");
    until("the duplicate callback is counted", || {
        let (_, metrics) = cluster.ask("gateway", "/metrics")?;
        let again = r#"paycore_gateway_bank_callbacks_total{heard="again"} "#;
        metrics
            .lines()
            .find_map(|line| line.strip_prefix(again))
            .filter(|count| *count != "0")
            .map(drop)
    });
}

#[test]
fn a_forged_bank_callback_is_refused() {
    let address = free();
    let cluster = Cluster::builder().shards(SHARDS).start_with_bank(&address, 3_600);
    let _silent = BankSim::start(&cluster, &address, "--drop 100");
    cluster.introduced();
    let lin = cluster.json("account open --currency CNY --opening 1000.00");
    let sent =
        format!("repayment send --no-wait {} sim/tok_lin 10.00 --currency CNY", lin["account"]);
    let repayment = cluster.json(&sent.replace('"', ""))["repayment"].take();
    let repayment = repayment.as_str().unwrap();
    let body = format!(r#"{{"reference":"{repayment}","status":"PAID"}}"#);
    let now = Timestamp::now().as_second();
    for shown in
        ["Bearer x".to_owned(), format!("PAYCORE-HMAC-SHA256 {now}.nonce.{}", "0".repeat(64))]
    {
        let mut stream = TcpStream::connect(&cluster.http).unwrap();
        write!(
            stream,
            "POST /v1/banks/sim:notify?tenant=0 HTTP/1.1\r\nhost: localhost\r\nauthorization: {shown}\r\n\
             content-type: application/json\r\ncontent-length: {}\r\nconnection: close\r\n\r\n{body}",
            body.len()
        )
        .unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).unwrap();
        assert!(answer.starts_with("HTTP/1.1 401"), "{answer}");
    }
    assert_ne!(cluster.json(&format!("repayment show {repayment}"))["state"], "done");
}

/// A repayment from the CLI. An unknown bank or a raw card number is refused, and moves nothing.
#[test]
fn a_repayment_by_hand() {
    let address = free();
    let cluster = Cluster::builder().shards(SHARDS).start_with_bank(&address, 20);
    let sim = BankSim::start(&cluster, &address, "");
    cluster.introduced();
    let lin = cluster.json("account open --currency CNY --opening 1000.00");
    let lin = lin["account"].as_str().unwrap();
    let sent = cluster.json(&format!("repayment send {lin} sim/tok_lin 600.00 --currency CNY"));
    let repayment = sent["repayment"].as_str().unwrap();
    let shown = cluster.json(&format!("repayment show {repayment}"));
    assert_eq!(
        (&shown["state"], &shown["card"]),
        (&"done".into(), &"banks/sim/cards/tok_lin".into())
    );
    for (card, why) in [
        ("other/tok_lin", "configured bank; use sim"),
        ("sim/4111111111111111", "never its number"),
    ] {
        let words = format!("repayment send {lin} {card} 1.00 --currency CNY");
        let (code, out, err) = cluster.run(&words);
        assert_ne!(code, 0, "{out}");
        assert!(err.contains(why) && !err.contains("1111"), "{err}");
    }
    for log in ["gateway", "n1", "bank"] {
        assert!(
            !cluster.log_of(log).contains("4111111111111111"),
            "a card's number in a log of {log}"
        );
    }

    drop(sim);
    let (code, _, err) =
        cluster.run(&format!("repayment send {lin} sim/tok_lin 1.00 --currency CNY --timeout 2s"));
    assert!(code == 76 && err.contains("the bank has not answered"), "{code}: {err}");
}

/// A bank pays what it has declined, makes manual payments, and lists both sides of a repayment that
/// a restore has lost. These are booked on various shards, and cleared to one account.
#[test]
fn what_reconciliation_puts_into_suspense_is_cleared_once() {
    let address = free();
    let cluster = Cluster::builder().shards(SHARDS).start_with_bank(&address, 20);
    let sim = BankSim::start(&cluster, &address, "--decline 100");
    cluster.introduced();
    let lin = cluster.json("account open --currency CNY --opening 100.00");
    let lin = lin["account"].as_str().unwrap();
    let (code, _, err) =
        cluster.run(&format!("repayment send {lin} sim/tok_lin 7.00 --currency CNY -o json"));
    assert_eq!(code, 3, "a decline fails the command: {err}");
    let declined: Value = serde_json::from_str(err.lines().last().unwrap()).unwrap();
    let late = declined["error"]["details"]["payment"].as_str().unwrap();
    assert_eq!(cluster.json(&format!("repayment show {late}"))["state"], "refunded");
    drop(sim);
    let now = u64::try_from(Timestamp::now().as_millisecond()).unwrap();
    let lost = ledger::OrderId::new(ledger::AccountKind::Repayment, 7 << 16, ledger::Slot::of(9));
    let lost = wire::convert::RepaymentId::from(lost).to_string();
    let funding = format!("from_{lost}");
    let names = [late, "hand-1", "hand-2", "hand-3", "from_1", "from_2", "from_3", &funding, &lost];
    let lines = names.map(|name| {
        let paid = serde_json::json!({ "reference": name, "card": "tok_lin", "amount_minor": 700,
            "currency": "CNY", "is_declined": false, "pays_at_ms": now });
        format!("{paid}\n")
    });
    let before = now - 2 * 86_400_000;
    let earlier = [("from_4", 300), ("hand-4", 500), ("hand-5", 400)].map(|(name, minor)| {
        let paid = serde_json::json!({ "reference": name, "card": "tok_lin", "amount_minor": minor,
            "currency": "CNY", "is_declined": false, "pays_at_ms": before });
        format!("{paid}\n")
    });
    let book = earlier.concat() + &lines.concat();
    std::fs::write(cluster.home.path().join("bank.jsonl"), book).unwrap();
    let sim = BankSim::start(&cluster, &address, "");
    let (today, topology) = (BusinessDate::at(Time(now)), cluster.topology());
    let reconcile = format!("repayment reconcile sim {today} --topology {}", topology.display());
    let (_, found, _) = cluster.run(&reconcile);
    assert!(found.contains("paid after the payer was refunded"), "{found}");

    for name in names {
        let is_listed = || cluster.run("repayment suspense").1.contains(name);
        assert!(is_listed(), "{name}");
        let how = if name.starts_with("from_") { "" } else { " --collect" };
        let clear = format!("repayment clear sim {name} {lin}{how}");
        cluster.json(&clear);
        assert_eq!(cluster.run(&clear).0, 3, "{name} is cleared once");
        assert!(!is_listed(), "{name}");
    }
    until("five are collected and four paid", || {
        (cluster.json(&format!("balance {lin}"))["balance"]["amount"] == 9_300).then_some(())
    });
    assert_eq!(cluster.json(&reconcile)["matched"], names.len());
    a_day_is_settled_once(&cluster, BusinessDate::at(Time(before)));
    drop(sim);
    a_skipped_day_is_named(&cluster, &address, before, &earlier.concat());
    std::fs::write(cluster.home.path().join("bank.jsonl"), earlier[1..].concat()).unwrap();
    let _sim = BankSim::start(&cluster, &address, "");
    a_side_that_is_dropped_is_flagged(&cluster, BusinessDate::at(Time(before)));
}

/// The bank also has a payment more than a week before the settled day.
fn a_skipped_day_is_named(cluster: &Cluster, address: &str, settled_ms: u64, book: &str) {
    assert_eq!(
        cluster.metric("n1", "paycore_bank_settlements").iter().sum::<f64>().to_string(),
        "2"
    );
    assert!(!cluster.metric("n1", "paycore_bank_unsettled_minor").is_empty());
    let skipped_ms = settled_ms - 9 * 86_400_000;
    let paid = serde_json::json!({ "reference": "hand-6", "card": "tok_lin", "amount_minor": 100,
        "currency": "CNY", "is_declined": false, "pays_at_ms": skipped_ms });
    std::fs::write(cluster.home.path().join("bank.jsonl"), format!("{paid}\n{book}")).unwrap();
    let _sim = BankSim::start(cluster, address, "");
    let [day, skipped] = [settled_ms, skipped_ms].map(|ms| BusinessDate::at(Time(ms)));
    let (code, _, err) =
        cluster.run(&format!("repayment reconcile sim {day} --topology cluster.toml"));
    assert!(code == 1 && err.contains(&format!("but not {skipped}")), "{code}: {err}");
}

/// The bank has reissued that day's file without its collections.
fn a_side_that_is_dropped_is_flagged(cluster: &Cluster, day: BusinessDate) {
    let topology = cluster.topology();
    let words = format!("repayment reconcile sim {day} --topology {} -o json", topology.display());
    let (code, out, err) = cluster.run(&words);
    let found: Value = serde_json::from_str(&out).unwrap_or_else(|_| panic!("{out}{err}"));
    let settled = serde_json::json!([
        { "is_funding": false, "amount": 900, "currency": "CNY", "is_booked": true },
        { "is_funding": true, "amount": 0, "currency": "CNY", "is_booked": false },
    ]);
    assert_eq!((code, &found["settled"]), (1, &settled), "{err}");
}

/// On that day, the bank collected 3.00 and paid out 9.00 without a request.
fn a_day_is_settled_once(cluster: &Cluster, day: BusinessDate) {
    let words =
        format!("repayment reconcile sim {day} --topology {}", cluster.topology().display());
    for _ in 0..2 {
        let (_, said, err) = cluster.run(&words);
        assert!(
            said.contains("3.00 into the reserve") && said.contains("9.00 out of"),
            "{said}{err}"
        );
        let audit = cluster.json("audit");
        assert_eq!(audit["discrepancies"], serde_json::json!([]));
        let sums = ["reserve", "uncovered"].map(|sum| audit["sums"][0][sum]["amount"].as_i64());
        assert_eq!(sums, [Some(-600), Some(600)], "{audit}");
    }
}

/// A fake bank that answers every request with this file.
fn serve_file(address: &str, file: Arc<Mutex<String>>) {
    let listener = TcpListener::bind(address).unwrap();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let head = lines.take_while(|line| !line.is_empty());
            let shown: String = head.filter(|line| line.contains("PAYCORE-HMAC")).collect();
            let (nonce, body) = (shown.split('.').nth(1).unwrap_or(""), file.lock().unwrap());
            let mac = Hmac::<sha2::Sha256>::new_from_slice(b"known to the two of them").unwrap();
            let mac = mac.chain_update(format!("{nonce}\n200\n{body}\n")).finalize().into_bytes();
            let mac = hex::encode(mac);
            let head = "HTTP/1.1 200 OK\r\nconnection: close";
            drop(write!(stream, "{head}\r\npaycore-signature: {mac}\r\n\r\n{body}"));
        }
    });
}

/// Of three payments, the bank's file lists one with less, one with more, and omits one.
#[test]
fn what_a_file_lacks_or_alters_goes_to_suspense_once() {
    let address = free();
    let cluster = Cluster::builder().shards(SHARDS).start_with_bank(&address, 20);
    let sim = BankSim::start(&cluster, &address, "");
    cluster.introduced();
    let lin = cluster.json("account open --currency CNY --opening 100.00");
    let lin = lin["account"].as_str().unwrap();
    let [less, more, missing] = [(); 3].map(|()| {
        let sent = cluster
            .json(&format!("repayment send --no-wait {lin} sim/tok_lin 7.00 --currency CNY"));
        let name = sent["repayment"].as_str().unwrap().to_owned();
        assert_eq!(cluster.json(&format!("repayment show {name} --wait"))["state"], "done");
        name
    });
    drop(sim);
    // A payment from a day's last five minutes is expected in the next day's file.
    let now = Time(u64::try_from(Timestamp::now().as_millisecond()).unwrap());
    let day = BusinessDate::at(now.plus_ms(300_000));
    let (file, end) = (Arc::new(Mutex::new(String::new())), day.plus_days(1).start().0);
    serve_file(&address, Arc::clone(&file));
    let topology = format!("--topology {}", cluster.topology().display());
    let cases = || cluster.json("repayment suspense")["suspense"].take();
    let reconcile = |rest: String, expected: &[i64]| {
        *file.lock().unwrap() = format!("{less},650,CNY\n{more},720,CNY\n{rest}\n");
        let runs =
            [(); 2].map(|()| cluster.run(&format!("repayment reconcile sim {day} {topology}")));
        let signed = |case: &Value| {
            case["amount"]["amount"].as_i64().unwrap()
                * if case["collect"] == true { -1 } else { 1 }
        };
        let mut open: Vec<i64> = cases().as_array().unwrap().iter().map(signed).collect();
        open.sort_unstable();
        assert_eq!(open, expected, "{runs:?}");
        runs.map(|(code, ..)| code)
    };
    // An incomplete file does not prove that a payment is missing.
    reconcile(format!("end,{},2", end - 1), &[-20, 50]);
    assert_eq!(reconcile(format!("end,{end},2"), &[-20, 50, 700]), [1, 0]);
    assert_eq!(reconcile(format!("{missing},700,CNY\nend,{end},3"), &[-700, -20, 50, 700]), [1, 0]);

    for case in cases().as_array().unwrap() {
        let how = if case["collect"] == true { " --collect" } else { "" };
        let name = case["reference"].as_str().unwrap();
        cluster.json(&format!("repayment clear sim {name} {lin}{how}"));
    }
    assert_eq!(cases(), serde_json::json!([]));
    assert_eq!(cluster.json(&format!("balance {lin}"))["balance"]["amount"], 7_930);
    assert_eq!(cluster.json("audit")["discrepancies"], serde_json::json!([]));
}

#[test]
fn reconciling_completes_another_tenants_repayment() {
    let address = free();
    let cluster = Cluster::builder().shards(SHARDS).start_with_bank(&address, 20);
    cluster.introduced();
    cluster.json("tenants put 7 --label shop");
    let opened = cluster.json("account open --currency CNY --opening 1000.00 --tenant 7");
    let lin = opened["account"].as_str().unwrap();
    let send = format!("repayment send --no-wait {lin} sim/tok_lin 6.00 --currency CNY --tenant 7");
    let sent = cluster.json(&send);
    let repayment = sent["repayment"].as_str().unwrap();
    let give_up = format!("repayment resolve {repayment} --not-paid --tenant 7");
    until("the cut-off has passed", || (cluster.run(&give_up).0 == 0).then_some(()));

    let now = u64::try_from(Timestamp::now().as_millisecond()).unwrap();
    let paid = serde_json::json!({ "reference": repayment, "card": "tok_lin", "amount_minor": 600,
        "currency": "CNY", "is_declined": false, "pays_at_ms": now });
    std::fs::write(cluster.home.path().join("bank.jsonl"), format!("{paid}\n")).unwrap();
    let _sim = BankSim::start(&cluster, &address, "");
    let (today, topology) = (BusinessDate::at(Time(now)), cluster.topology());
    let found =
        cluster.json(&format!("repayment reconcile sim {today} --topology {}", topology.display()));
    assert_eq!(found["differences"][0]["what"], "late", "{found}");
}
