//! Customer payments on a real cluster, by static codes, dynamic codes, payment codes and cards.
//! Each code pays once, a rejected payment leaves nothing behind, and limits apply per customer.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a test that cannot go on has failed"
)]

use std::io::Write as _;
use std::process::Stdio;

use serde_json::{Value, json};

use crate::support::sim::BankSim;
use crate::support::{Cluster, free, get, post, until};

/// A published test card number.
const NUMBER: &str = "6200000000000005";

struct Run {
    cluster: Cluster,
    lin: String,
    shop: String,
}

impl Run {
    fn done(&self, words: &str) -> Value {
        self.cluster.json(words)
    }

    /// Runs a command that must be rejected with one of these codes.
    fn refused(&self, words: &str, codes: &[&str]) {
        let (code, out, err) = self.cluster.run(words);
        assert_eq!(code, 3, "{words}: {out}{err}");
        assert!(codes.iter().any(|code| err.contains(code)), "{words}: {err}");
    }

    fn open(&self, flags: &str) -> String {
        let opened = self.done(&format!("account open --currency CNY {flags}"));
        opened["account"].as_str().unwrap().to_owned()
    }

    fn balance(&self, of: &str) -> i64 {
        self.done(&format!("balance {of}"))["balance"]["amount"].as_i64().unwrap()
    }

    fn charge(&self, paid: &Value) -> Value {
        self.done(&format!("charge show {}", paid["charge"].as_str().unwrap()))
    }

    fn bind(&self) {
        let mut command = self.cluster.process();
        let words = format!("card bind {} sim --label salary --timeout 60s", self.lin);
        let endpoint = format!("http://{}", self.cluster.endpoint);
        command.args(words.split_whitespace()).args(["--endpoint", &endpoint]);
        let mut typed = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        writeln!(typed.stdin.take().unwrap(), "{NUMBER}").unwrap();
        let typed = typed.wait_with_output().unwrap();
        assert!(typed.status.success(), "{typed:?}");
    }

    /// Posts over HTTP, and retries on 503.
    fn ask(&self, key: &str, path: &str, body: &Value) -> (u16, Value) {
        let (status, said) = until("the gateway answers", || {
            let answer = post(&self.cluster.http, path, key, &body.to_string());
            answer.filter(|(status, _)| *status != 503)
        });
        (status, serde_json::from_str(&said).unwrap_or_else(|_| panic!("{said}")))
    }
}

#[test]
fn people_pay_by_codes_and_by_cards() {
    let address = free();
    let cluster = Cluster::builder().shards(3).start_with_bank(&address, 20);
    let _sim = BankSim::start(&cluster, &address, "");
    cluster.introduced();
    let open = |opening| {
        let opened = cluster.json(&format!("account open --currency CNY --opening {opening}"));
        opened["account"].as_str().unwrap().to_owned()
    };
    let (lin, shop) = (open("1000.00"), open("1.00"));
    let run = Run { cluster, lin, shop };
    by_printed_codes(&run);
    by_shown_codes(&run);
    by_cards(&run);
    a_cards_history(&run);
    over_http(&run);
    unclaimed_money(&run);
    gifts_within_limits(&run);
    payroll(&run);
    let audit = run.done("audit");
    assert_eq!(audit["discrepancies"], json!([]), "{audit}");
}

fn by_printed_codes(run: &Run) {
    let Run { lin, shop, .. } = run;
    let code = run.done(&format!("code merchant {shop}"));
    let code = code["code"].as_str().unwrap();
    assert_eq!(code, format!("paycore:accounts/{shop}"));
    let pay = format!("pay {lin} {code} 12.50 --currency CNY --idempotency-key tea");
    let paid = run.done(&pay);
    assert_eq!(run.done(&pay)["charge"], paid["charge"]);
    assert_eq!((run.balance(lin), &run.charge(&paid)["state"]), (98_750, &json!("paid")));
    let too_much = format!("pay {lin} {code} 487.51 --currency CNY");
    run.refused(&too_much, &["LIMIT_EXCEEDED"]);
    run.done(&format!("pay {lin} {code} 487.50 --currency CNY"));
    run.refused(&format!("pay {lin} {shop} 500.01 --currency CNY"), &["LIMIT_EXCEEDED"]);
    run.done(&format!("card identity {lin} --class 2 --name-checked"));
    run.done(&format!("pay {lin} {shop} 500.00 --currency CNY"));
    assert_eq!((run.balance(lin), run.balance(shop)), (0, 50_100));
    run.refused(&format!("pay {lin} {shop} 0.01 --currency CNY"), &["INSUFFICIENT"]);
    run.done(&format!("transfer {shop} {lin} 500.00 --currency CNY"));
}

fn by_shown_codes(run: &Run) {
    let Run { lin, shop, .. } = run;
    let made = run.done(&format!("charge create {shop} 30.00 --currency CNY"));
    let charge = made["charge"].as_str().unwrap();
    let code = run.done(&format!("code charge {charge}"));
    let code = code["code"].as_str().unwrap();
    run.done(&format!("pay {lin} {code} 30.00 --currency CNY"));
    assert_eq!(run.charge(&made)["state"], "paid");
    // If the merchant is on another shard, the payment is returned instead.
    let again = format!("pay {lin} {code} 30.00 --currency CNY");
    run.refused(&again, &["ORDER_NOT_PAYABLE", "RETURNED"]);

    let code = run.done(&format!("code payer {lin}"));
    let code = code["code"].as_str().unwrap();
    let collect = |key, amount| {
        format!("charge collect {shop} {code} {amount} --currency CNY --idempotency-key {key}")
    };
    let paid = run.done(&collect("till-1", "70.00"));
    assert_eq!(run.done(&collect("till-1", "70.00"))["charge"], paid["charge"]);
    assert_eq!(run.charge(&paid)["payer_account"], lin.as_str());
    run.refused(&collect("till-2", "70.00"), &["CODE_EXPIRED"]);
    // Reusing a key by mistake does not close the charge that the key created.
    let other =
        run.done(&format!("charge create {shop} 5.00 --currency CNY --idempotency-key till-3"));
    let (_, _, said) = run.cluster.run(&collect("till-3", "70.00"));
    assert_eq!(
        (said.contains("KEY_REUSED"), &run.charge(&other)["state"]),
        (true, &json!("unpaid")),
        "{said}"
    );
    assert_eq!(run.balance(lin), 40_000);
    let code = run.done(&format!("code payer {lin}"));
    let code = code["code"].as_str().unwrap();
    // A retry with a newly scanned code gets `CHARGE_PAID`, and does not pay twice.
    let again =
        format!("charge collect {shop} {code} 70.00 --currency CNY --idempotency-key till-1");
    run.refused(&again, &["CHARGE_PAID"]);
    assert_eq!(run.balance(lin), 40_000);
    let code = run.done(&format!("code payer {lin}"));
    let code = code["code"].as_str().unwrap();
    let dear = format!("charge collect {shop} {code} 400.01 --currency CNY");
    run.refused(&dear, &["INSUFFICIENT"]);
}

fn by_cards(run: &Run) {
    let Run { lin, shop, .. } = run;
    run.bind();
    run.done(&format!("card remind {lin} salary --days 10"));
    assert_eq!(run.done(&format!("card list {lin}"))["cards"][0]["remind_days"], 10);
    until("the reminder arrives", || {
        run.cluster
            .run(&format!("event list {lin} --without-postings"))
            .1
            .contains("card.owes")
            .then_some(())
    });
    let made = run.done(&format!("charge create {shop} 250.00 --currency CNY"));
    let charge = made["charge"].as_str().unwrap();
    let pay = |amount, key| {
        format!("pay {lin} {charge} {amount} --currency CNY --card salary --idempotency-key {key}")
    };
    run.refused(&pay("250.01", "mistyped"), &["ORDER_NOT_PAYABLE"]);
    let asked = run.done(&pay("250.00", "first-tab"));
    let payment = asked["repayment"].as_str().unwrap();
    let payment = run.done(&format!("repayment show {payment} --wait"));
    let seen = (&payment["kind"], &payment["state"], &payment["payee"]);
    assert_eq!(seen, (&json!("payment"), &json!("done"), &json!(format!("charges/{charge}"))));
    assert_eq!((run.balance(lin), &run.charge(&made)["state"]), (40_000, &json!("paid")));
    run.refused(&pay("250.00", "second-tab"), &["ORDER_NOT_PAYABLE"]);
    assert_eq!(run.done(&pay("250.00", "first-tab"))["repayment"], asked["repayment"]);
    run.done(&format!("charge refund {charge} 50.00 --currency CNY"));
    until("the refund is on the card", || {
        let (_, events, _) = run.cluster.run(&format!("event list {lin} --without-postings"));
        events.contains("card_refund.done").then_some(())
    });
    assert_eq!(run.balance(lin), 40_000);

    let sent = run.done(&format!("envelope send {lin} --total 10.00 --shares 1 --card salary"));
    let envelope = sent["envelope"].as_str().unwrap();
    assert_eq!(run.done(&format!("envelope show {envelope}"))["state"], "open");
    run.done(&format!("envelope claim {envelope} {shop}"));
    assert_eq!(run.balance(lin), 40_000);
}

/// Each repayment is listed once across pages, whether a card or the account paid it.
fn a_cards_history(run: &Run) {
    let lin = &run.lin;
    run.done(&format!("transfer {} {lin} 0.01 --currency CNY", run.open("--opening 0.01")));
    run.done(&format!("repayment send {lin} sim/tok_other 0.01 --currency CNY"));
    let kinds = |listed: &Value| -> Vec<String> {
        let all = listed.as_array().unwrap().iter();
        all.map(|one| one["kind"].as_str().unwrap().to_owned()).collect()
    };
    let by_card = ["payment", "refund", "payment"];
    let all = kinds(&run.done(&format!("repayment list {lin}"))["repayments"]);
    assert_eq!(all, [&by_card[..], &["repayment"]].concat());
    let its = run.done(&format!("repayment list {lin} --card salary"));
    assert_eq!(kinds(&its["repayments"]), by_card);

    let card = run.done(&format!("card list {lin}"))["cards"][0]["card"].take();
    let first = format!("/v1/accounts/{lin}/repayments?limit=2&card={}", card.as_str().unwrap());
    let (mut path, mut paged) = (first.clone(), Vec::new());
    loop {
        let (status, page) = get(&run.cluster.http, &path).unwrap();
        assert_eq!(status, 200, "{page}");
        let page: Value = serde_json::from_str(&page).unwrap();
        paged.extend(kinds(&page["data"]));
        if page["has_more"] == false {
            break;
        }
        path = format!("{first}&cursor={}", page["next_cursor"].as_str().unwrap());
    }
    assert_eq!(paged, by_card);
    for (card, code) in [("card_0000000000000000", "CARD_NOT_FOUND"), ("salary", "INVALID_FIELD")] {
        let path = format!("/v1/accounts/{lin}/repayments?card={card}");
        let (_, said) = get(&run.cluster.http, &path).unwrap();
        assert!(said.contains(code), "{said}");
    }
}

fn over_http(run: &Run) {
    let Run { lin, shop, .. } = run;
    let yuan = |units: u64| json!({ "amount": units, "currency": "CNY" });
    let pay = format!("/v1/accounts/{lin}:pay");
    let (status, said) = run.ask("pay", &pay, &json!({ "payee": shop, "amount": yuan(100) }));
    assert_eq!(status, 200, "{said}");
    let (status, said) =
        run.ask("pay x", &pay, &json!({ "payee": "paycore:x", "amount": yuan(100) }));
    assert_eq!((status, &said["code"]), (400, &json!("INVALID_FIELD")), "{said}");
    let code = format!("/v1/accounts/{lin}:create-payment-code");
    let (status, code) = run.ask("code", &code, &json!({}));
    assert_eq!(status, 200, "{code}");
    let collect = json!({ "merchant_account": shop, "amount": yuan(200), "payment_code": code["code"],
        "out_trade_no": "T-7" });
    let (status, said) = run.ask("collect", "/v1/charges:collect", &collect);
    assert_eq!(status, 201, "{said}");
    assert!(said["resource"].as_str().unwrap().starts_with("charges/chg_"), "{said}");
    let charge = run.done(&format!("charge show {}", said["resource"].as_str().unwrap()));
    assert_eq!(charge["out_trade_no"], "T-7");
    let code = run.done(&format!("code payer {lin}"));
    let again = format!("charge collect {shop} {} 2.00", code["code"].as_str().unwrap());
    run.refused(&format!("{again} --currency CNY --out-trade-no T-7"), &["CHARGE_PAID"]);
    let forged = json!({ "merchant_account": shop, "amount": yuan(200), "payment_code": "paycore:payers/00" });
    let (status, said) = run.ask("forged", "/v1/charges:collect", &forged);
    assert_eq!((status, &said["code"]), (400, &json!("INVALID_FIELD")), "{said}");
    assert_eq!(run.balance(lin), 39_700);
}

/// Shares on several shards are claimed for closed accounts, and the operator pays them to another.
fn unclaimed_money(run: &Run) {
    let (sender, heir) = (run.open("--opening 6.00"), run.open(""));
    let closed: Vec<String> = (0..6).map(|_| run.open("")).collect();
    for gone in &closed {
        run.done(&format!("account close {gone}"));
        run.refused(
            &format!("offer send {sender} {gone} 1.00 --currency CNY"),
            &["ACCOUNT_CLOSED"],
        );
        let sent = run.done(&format!("envelope send {sender} --total 1.00 --shares 1"));
        run.refused(&format!("account close {sender}"), &["offers that it has sent"]);
        let claim = crate::support::late_claim(sent["envelope"].as_str().unwrap(), gone);
        assert_eq!(run.ask("late", "/v1/batches", &claim).0, 200);
    }
    let list = || run.done("unclaimed list")["unclaimed"].as_array().cloned();
    let all = until("all of it is listed", || list().filter(|all| all.len() == 6));
    // List page by page over HTTP, and release the first one there.
    let (mut names, mut cursor) = (Vec::new(), Some(String::new()));
    while let Some(after) = cursor {
        let path = format!("/v1/unclaimed?limit=1&cursor={after}");
        let page: Value = serde_json::from_str(&get(&run.cluster.http, &path).unwrap().1).unwrap();
        names.extend(page["data"][0]["name"].as_str().map(str::to_owned));
        cursor = page["next_cursor"].as_str().map(str::to_owned);
    }
    let name = |found: &Value| format!("unclaimed/{}", found["name"].as_str().unwrap());
    assert_eq!(names, all.iter().map(name).collect::<Vec<_>>());
    let path = format!("/v1/{}:release", names[0]);
    let (status, said) = run.ask("release", &path, &json!({ "credit_account": heir }));
    assert_eq!(status, 200, "{said}");
    for found in &all[1..] {
        assert!(closed.iter().any(|gone| found["receiver_account"] == gone.as_str()), "{found}");
        let release = format!("unclaimed release {} {heir}", found["name"].as_str().unwrap());
        for replayed in [false, true] {
            assert_eq!(run.done(&format!("{release} --idempotency-key k"))["replayed"], replayed);
        }
        assert!(run.cluster.run(&release).2.contains("ORDER_NOT_FOUND"));
    }
    until("the money arrives", || (run.balance(&heir) == 600).then_some(()));
    assert_eq!(list(), Some(Vec::new()));
}

/// An unverified customer may pay 1,000.00 in total.
fn gifts_within_limits(run: &Run) {
    let (sender, shop) = (run.open("--opening 2000.00"), &run.shop);
    let offer = format!("offer send {sender} {shop} 900.00 --currency CNY --within-limits");
    let envelope = format!("envelope send {sender} --total 100.00 --shares 1 --within-limits");
    for (key, words) in [("offer", offer), ("envelope", envelope)] {
        let once = format!("{words} --idempotency-key {key}");
        let name = run.done(&once)[key].take();
        assert_eq!(run.done(&once)[key], name);
        assert_eq!(run.done(&format!("{key} show {}", name.as_str().unwrap()))["state"], "open");
        run.refused(&words, &["LIMIT_EXCEEDED"]);
    }
    for (path, mut body) in [
        ("/v1/offers", json!({ "receiver_account": shop })),
        ("/v1/envelopes", json!({ "share_count": 1, "split": "even" })),
    ] {
        body["sender_account"] = json!(sender);
        body["amount"] = json!({ "amount": 1, "currency": "CNY" });
        body["is_within_limits"] = json!(true);
        assert_eq!(run.ask(path, path, &body).1["code"], "LIMIT_EXCEEDED");
    }
    assert_eq!(run.balance(&sender), 100_000);
}

/// A batch is checked as a whole, and each of its rows is paid once, however the file changes.
fn payroll(run: &Run) {
    let (firm, one, two, gone) =
        (run.open("--opening 10.00"), run.open(""), run.open(""), run.open(""));
    run.done(&format!("account close {gone}"));
    let file = run.cluster.home.path().join("wages.csv");
    let pay = |rows: String, total: u32| {
        std::fs::write(&file, format!("id,account,amount\n{rows}\n")).unwrap();
        let flags = format!("--batch 2026-12 --total {total} --currency CNY -o json");
        let (code, out, _) = run.cluster.run(&format!("payroll {firm} {} {flags}", file.display()));
        let report: Value = serde_json::from_str(&out).unwrap_or_default();
        let rows = report["rows"].as_array().into_iter().flatten();
        let outcomes: Vec<_> = rows.map(|row| row["outcome"].as_str().unwrap()).collect();
        // Another shard's refusal is a return.
        format!("{code}: {}", outcomes.join(", ").replace("RETURNED", "ACCOUNT_CLOSED"))
    };
    assert_eq!(pay(format!("a,{one},6\nb,{two},3"), 10), "64: ", "a wrong total");
    assert_eq!(pay(format!("a,{one},6\na,{two},3"), 9), "64: ", "one id twice");
    assert_eq!(pay(format!("a,{one},6\nb,{two},5"), 11), "3: ", "more than the balance");
    assert_eq!(run.balance(&firm), 1_000);
    assert_eq!(pay(format!("a,{one},6\nb,{gone},3"), 9), "3: paid, ACCOUNT_CLOSED");
    assert_eq!(pay(format!("c,{two},3\na,{one},6"), 9), "0: paid, paid before");
    assert_eq!(pay(format!("a,{one},1"), 1), "5: KEY_REUSED");
    let again =
        format!("payroll {firm} {} --batch 2026-12 --total 1 --currency CNY", file.display());
    let (_, out, err) = run.cluster.run(&again);
    assert!(out.contains("may have been paid") && err.contains("payer's statement"), "{out}{err}");
    assert_eq!([firm, one, two].map(|account| run.balance(&account)), [100, 600, 300]);
}
