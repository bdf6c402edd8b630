//! Value dates through HTTP, the CLI, the SDK, an import and the sealed books, on two shards.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a panic fails the test"
)]

mod events;
mod in_transit;
mod long_history;

use client::ValueDate;
use futures::TryStreamExt;
use serde_json::{Value, json};

use crate::support::bank::Bank;
use crate::support::{Cluster, get, post, until};

/// The last three digits are the slot, so these are on different shards.
const PAYER: &str = "acc_01920000000070008000000000000001";
const PAYEE: &str = "acc_01920000000070008000000000000f00";

fn start() -> Cluster {
    let cluster = Cluster::builder().shards(2).webhooks().config("[test_clock]").start();
    cluster.introduced();
    cluster.json(&format!("account open --currency CNY --id {PAYER} --opening 1000"));
    cluster.json(&format!("account open --currency CNY --id {PAYEE}"));
    cluster
}

fn read(cluster: &Cluster, path: &str) -> Value {
    serde_json::from_str(&get(&cluster.http, &format!("/v1/{path}")).unwrap().1).unwrap()
}

fn transfer(fen: u64, date: &str) -> Value {
    let amount = json!({"amount": fen, "currency": "CNY"});
    json!({"debit_account": PAYER, "credit_account": PAYEE, "amount": amount, "value_date": date})
}

fn value_balance(cluster: &Cluster, account: &str, date: &str) -> i64 {
    let balances = read(cluster, &format!("accounts/{account}/balances/{date}"));
    assert_eq!(balances["booked_balance"]["amount"], 0, "{balances}");
    balances["value_balance"]["amount"].as_i64().unwrap()
}

#[test]
fn a_value_date_is_checked_shown_and_sealed() {
    let cluster = start();
    let send = |path: &str, key: &str, body: Value| {
        post(&cluster.http, &format!("/v1/{path}"), key, &body.to_string()).unwrap().1
    };
    send("closed-period", "close", json!({"closed_through": "2023-12-31"}));
    assert_eq!(read(&cluster, "closed-period")["closed_through"], "2023-12-31");
    assert!(cluster.run("audit log").1.contains("books closed through 2023-12-31"));
    let (_, _, too_soon) = cluster.run("period --close-through 2149-01-01");
    assert!(too_soon.contains("PERIOD_NOT_OVER"), "{too_soon}");
    for (key, date, expected) in [
        ("a", "2024-02-30", "is not a day of the calendar"),
        ("a", "2149-01-01", "VALUE_DATE_IN_FUTURE"),
        ("b", "2023-12-31", "closed through 2023-12-31"),
        ("c", "2024-03-10", r#""replayed":false"#),
        ("c", "2024-03-11", "KEY_REUSED"),
    ] {
        let answer = send("transfers", key, transfer(700, date));
        assert!(answer.contains(expected), "{date}: {answer}");
    }
    let line = json!({"idempotency_key": "d", "transfer": transfer(20, "2024-01-05")});
    let answer = send("batches", "batch", json!({"requests": [line]}));
    assert_eq!(value_balance(&cluster, PAYEE, "2024-01-05"), 20, "{answer}");
    cluster.json(&format!(
        "multi-transfer --currency CNY --leg {PAYER}:{PAYEE}:0.03 --value-date 2024-02-01"
    ));
    cluster.json(&format!("transfer {PAYER} {PAYEE} 50 --currency CNY"));

    let booked = read(&cluster, &format!("accounts/{PAYEE}/postings"))["data"].take();
    let dates: Vec<_> =
        booked.as_array().unwrap().iter().map(|it| it["value_date"].as_str()).collect();
    assert_eq!(dates, [None, Some("2024-02-01"), Some("2024-01-05"), Some("2024-03-10")]);
    let first = booked[3]["transfer"].as_str().unwrap();
    assert_eq!(read(&cluster, first)["value_date"], "2024-03-10");
    let early = send(&format!("{first}:reverse"), "e", json!({"value_date": "2024-03-09"}));
    assert!(early.contains("VALUE_DATE_TOO_EARLY"), "{early}");
    cluster.json(&format!("reverse {first} --value-date 2024-03-12"));
    let days = ["2024-01-04", "2024-03-11", "2024-03-12"];
    assert_eq!(days.map(|day| value_balance(&cluster, PAYER, day)), [0, -723, -23]);

    let page = format!("statement {PAYEE} --by-value-date --to 2024-03-11 --limit 2");
    let rest = cluster
        .json(&format!("{page} --cursor {}", cluster.json(&page)["next_cursor"].as_str().unwrap()));
    assert_eq!(
        (&rest["data"][0]["value_date"], &rest["has_more"]),
        (&json!("2024-01-05"), &json!(false))
    );
    let bank = Bank::open(&cluster.endpoint);
    let from: ValueDate = "2024-02-01".parse().unwrap();
    let lines = bank.client.value_postings(PAYEE.parse().unwrap(), Some(from), None);
    let balances: Vec<i64> =
        bank.runtime.block_on(lines.map_ok(|line| line.balance).try_collect()).unwrap();
    assert_eq!(balances, [5_023, 23, 723, 23]);

    cluster.json("clock advance 1d");
    let export = until("the day is sealed", || {
        Some(cluster.run("audit export").1).filter(|it| it.matches("2024-03-10").count() == 2)
    });
    let verify = |text: &str| {
        let mut verifier = ::books::Verifier::new(&[]);
        text.lines()
            .try_for_each(|line| verifier.line(line))
            .and_then(|()| verifier.finish())
            .is_ok()
    };
    assert!(verify(&export) && !verify(&export.replace("2024-03-10", "2024-03-09")));
}

#[test]
fn a_transaction_and_its_reversals_take_value_dates() {
    let cluster = start();
    let legs = format!("--currency CNY --leg {PAYER}:{PAYEE}:9 --leg {PAYEE}:{PAYER}:2");
    let (_, _, dry) =
        cluster.run(&format!("transaction create {legs} --value-date 2149-01-01 --dry-run"));
    assert!(dry.contains("VALUE_DATE_IN_FUTURE"), "{dry}");
    let made = cluster.json(&format!("transaction create {legs} --value-date 2024-03-10"));
    assert_eq!(made["transaction"]["value_date"], "2024-03-10");
    let reverse = format!(
        "transaction reverse {} --leg 0:1:{PAYER}:{PAYEE} --value-date",
        made["id"].as_str().unwrap()
    );
    let (_, _, early) = cluster.run(&format!("{reverse} 2024-03-09"));
    assert!(early.contains("VALUE_DATE_TOO_EARLY"), "{early}");
    cluster.json(&format!("{reverse} 2024-03-11"));
    let paid = cluster
        .json(&format!("transfer {PAYER} {PAYEE} 0.50 --currency CNY --value-date 2024-03-12"));
    cluster.json(&format!(
        "reverse {} --amount 0.20 --value-date 2024-03-13",
        paid["transfer"].as_str().unwrap()
    ));
    let days = ["2024-03-09", "2024-03-10", "2024-03-11", "2024-03-12", "2024-03-13"];
    assert_eq!(days.map(|day| value_balance(&cluster, PAYEE, day)), [0, 700, 600, 650, 630]);
}

#[test]
fn an_import_replays_a_history_in_which_rows_spend_earlier_ones() {
    let cluster = start();
    let write =
        |name: &str, text: &str| std::fs::write(cluster.home.path().join(name), text).unwrap();
    let map = "namespace = 'old'\nhashes = 'unkeyed'\ncurrency = 'CNY'\npayer = { account = '{from}', existing = true }\n\
               payee = { account = '{to}', existing = true }\n[payment]\namount = 'amount'\n";
    write("plain.toml", map);
    write("unclear.toml", &format!("{map}value_date = 'date'"));
    write("dated.toml", &format!("{map}value_date = 'date'\ndate_order = 'day-first'"));
    // Newest first. Each day, the payee gets 9.00 and pays back 8.00 of it.
    let days = (1..=9)
        .rev()
        .map(|day| format!("{day}/3/2024,{PAYEE},{PAYER},8\n{day}/3/2024,{PAYER},{PAYEE},9\n"));
    write("old.csv", &format!("date,from,to,amount\n{}", days.collect::<String>()));
    for (map, code, expected) in [
        ("unclear", 2, "date_order"),
        ("dated", 0, "¥153.00 paid by this run"),
        ("dated", 0, "¥153.00 paid before"),
        ("plain", 2, "would be paid again"),
    ] {
        let (exit, out, err) = cluster.run(&format!("import old.csv --map {map}.toml"));
        assert!(
            exit == code && format!("{out}{err}").contains(expected),
            "{map}: {exit} {out} {err}"
        );
    }
    assert_eq!(
        ["2024-03-01", "2024-03-09"].map(|day| value_balance(&cluster, PAYEE, day)),
        [100, 900]
    );
}
