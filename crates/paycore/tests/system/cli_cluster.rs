//! The command line against a running cluster: three replicas and a gateway, as `paycore demo` starts them.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::Stdio;

use crate::support::Cluster;

fn balance(demo: &Cluster, account: &str) -> i64 {
    demo.json(&format!("balance {account}"))["balance"]["amount"].as_i64().unwrap()
}

fn write(demo: &Cluster, name: &str, text: &str) -> PathBuf {
    let path = demo.home.path().join(name);
    std::fs::write(&path, text).unwrap();
    path
}

#[test]
fn a_newcomers_first_minutes() {
    let demo = Cluster::builder().start_demo("");
    moving_money(&demo);
    refusals(&demo);
    holds(&demo);
    accounts(&demo);
    an_import_that_is_killed(&demo);
}

#[test]
fn the_demos_customers_use_sessions_and_its_shop_a_merchant_key() {
    let mut demo = Cluster::builder().start_demo("--data data");
    let screen = demo.log_of("demo");
    let wallet = format!("Wallet  http://{}/wallet\n", demo.http.replace("127.0.0.1", "localhost"));
    assert!(screen.contains(&wallet) && screen.contains("#/order/sord_"), "{screen}");
    let line = demo.json("credit show acc_lan");
    demo.json("payee set acc_lan --name Lan");
    demo.restart_demo("--data data");
    assert_eq!(demo.json("credit show acc_lan")["available"], line["available"]);
    assert_eq!(demo.json("payee show acc_lan")["display_name"], "Lan", "a restart keeps a change");
    let bills = &demo.json("household show acc_lan")["links"][0]["bills"];
    assert_eq!(bills.as_array().map(Vec::len), Some(1), "a restart sends no second bill");
    a_session(&demo);
    a_merchant_key(&demo);
}

fn a_session(demo: &Cluster) {
    let session = demo.json("session create acc_jun --ttl 1h --label Phone");
    let key = session["secret"].as_str().unwrap();
    let (_, secret, said) = demo.run("session create acc_mei");
    assert!(said.contains("is valid until") && !said.contains(secret.trim()), "{said}");
    let run = |words: &str| demo.run(&format!("{words} --api-key {key}"));
    for (words, text) in [
        ("payee show acc_teahouse", "Teahouse"),
        ("card list acc_jun", "Salary"),
        ("card fee acc_jun 1000.00 --withdrawal", "fee ¥1.00"),
        ("list envelopes --account acc_jun", "¥66.00"),
        ("credit show acc_jun", "¥6632.00"),
        ("service-order list --account acc_jun", "TEA-SET-JUN"),
        ("credential list acc_jun", "Phone"),
    ] {
        let (_, out, err) = run(words);
        assert!(out.contains(text), "{words}: {out}{err}");
    }
    assert!(run("balance acc_lan").2.contains("PERMISSION_DENIED"));
    demo.json(&format!("credential revoke {}", session["credential"]["name"].as_str().unwrap()));
    assert!(run("balance acc_jun").2.contains("UNAUTHENTICATED"));
}

fn a_merchant_key(demo: &Cluster) {
    let (_, key, _) = demo.run("merchant-key create acc_teahouse");
    let json = |words: &str| demo.json(&format!("{words} --api-key {key}"));
    let created = json("charge create acc_teahouse 30.00 --currency CNY --out-trade-no A-1");
    let (charge, url) = (created["charge"].as_str().unwrap(), &created["checkout_url"]);
    assert!(url.as_str().unwrap().contains(&format!("/wallet#/checkout/{charge}?link=pcl_")));
    assert_eq!(&json("charge find acc_teahouse A-1")["checkout_url"], url);
    demo.json(&format!("pay acc_lin {charge} 30.00 --currency CNY"));
    json(&format!("charge refund {charge} 10.00 --currency CNY --out-refund-no R-1"));
    assert_eq!(json("refund find acc_teahouse R-1")["amount"]["amount"], 1_000);
    json("service-order create acc_teahouse/tea-set S-1 99.00");
    assert_eq!(json("service-order cancel acc_teahouse/S-1")["state"], "revoked");
    let (_, _, err) = demo.run(&format!("charge pending acc_shop --api-key {key}"));
    assert!(err.contains("cannot look up `acc_shop`"), "{err}");
}

fn moving_money(demo: &Cluster) {
    let (lin, wang) = (balance(demo, "acc_lin"), balance(demo, "acc_wang"));
    let (code, out, err) = demo.run("transfer acc_lin acc_wang 8.88 --currency CNY");
    assert_eq!(code, 0, "{err}");
    assert!(out.starts_with("OK tr_") && out.contains(" · ¥8.88 · committed at "), "{out}");
    let key = out.split("--idempotency-key ").nth(1).unwrap().trim();
    assert!(err.contains(key), "the key is printed before anything is sent: {err}");
    assert_eq!((balance(demo, "acc_lin"), balance(demo, "acc_wang")), (lin - 888, wang + 888));

    let again = format!("transfer acc_lin acc_wang 8.88 --currency CNY --idempotency-key {key}");
    let (code, replayed, _) = demo.run(&again);
    assert_eq!(
        (code, replayed.split(' ').take(2).collect::<Vec<_>>()),
        (0, vec!["OK", "(replayed)"])
    );
    assert_eq!(replayed.split(' ').nth(2), out.split(' ').nth(1), "the same transfer");
    assert_eq!(balance(demo, "acc_lin"), lin - 888, "nothing moved");

    let found = demo.json(&format!("lookup acc_lin transfer {key}"));
    let transfer = found["transfer"].as_str().unwrap();
    assert_eq!(out.split(' ').nth(1), Some(transfer));
    assert_eq!(demo.run("lookup acc_lin transfer never-sent").0, 4);

    let reversed = demo.json(&format!("reverse {transfer} acc_wang"));
    assert_eq!(reversed["replayed"], false);
    assert_eq!((balance(demo, "acc_lin"), balance(demo, "acc_wang")), (lin, wang));
    assert_eq!(demo.run(&format!("reverse {transfer} acc_wang")).0, 3, "once, whatever the key");

    let legs = write(
        demo,
        "legs.csv",
        "debit,credit,amount\nacc_lin,acc_wang,1.00\nacc_lin,acc_wang,0.50\n",
    );
    let done = demo.json(&format!("multi-transfer --currency CNY --legs {}", legs.display()));
    assert_eq!(done["amount"]["amount"], 150);
    assert_eq!(done["postings"].as_array().map(Vec::len), Some(4));

    let first = demo.json("statement acc_lin --limit 2");
    assert_eq!(
        (first["data"].as_array().map(Vec::len), first["has_more"].as_bool()),
        (Some(2), Some(true))
    );
    let cursor = first["next_cursor"].as_str().unwrap();
    let next = demo.json(&format!("statement acc_lin --limit 1000 --cursor {cursor}"));
    let lines = next["data"].as_array().unwrap();
    assert_eq!(lines[0]["kind"], "reversal");
    assert_eq!(
        (lines.last().unwrap()["kind"].as_str(), next["has_more"].as_bool()),
        (Some("opening"), Some(false))
    );
    assert_eq!(
        demo.run(&format!("statement acc_wang --cursor {cursor}")).0,
        2,
        "another account's cursor"
    );
}

fn refusals(demo: &Cluster) {
    let (code, _, err) = demo.run("transfer acc_lin acc_wang 999999 --currency CNY");
    assert_eq!(code, 3);
    assert!(err.contains("INSUFFICIENT: ¥") && err.contains("¥999999.00 requested"), "{err}");
    assert_eq!(demo.run("transfer acc_lin acc_wang 1 --currency CNY --idempotency-key r1").0, 0);
    assert_eq!(demo.run("transfer acc_lin acc_wang 2 --currency CNY --idempotency-key r1").0, 5);
    assert_eq!(demo.run("transfer acc_lin acc_wang 1 --currency EUR").0, 3);
    assert_eq!(demo.run("transfer acc_lin acc_lin 1 --currency CNY").0, 3);
    assert_eq!(demo.run("balance acc_019200000000700080000000deadb123").0, 4);
    let (code, _, err) = demo.run("transfer acc_lin acc_wnag 1 --currency CNY");
    assert_eq!(code, 2);
    assert!(err.contains("did you mean `acc_wang`?"), "{err}");
}

fn holds(demo: &Cluster) {
    let placed = demo.json("hold place acc_lin acc_wang 20 --currency CNY --for 1h");
    let hold = placed["hold"].as_str().unwrap();
    let before = demo.json("balance acc_lin");
    assert_eq!(before["held"]["amount"], 2_000);
    assert_eq!(demo.json(&format!("hold post {hold} --amount 5.50"))["amount"]["amount"], 550);
    let (code, _, err) = demo.run(&format!("hold post {hold} --amount 15"));
    assert_eq!(code, 3);
    assert!(err.contains("¥14.50 left of the hold, ¥15.00 requested"), "{err}");
    let shown = demo.json(&format!("hold show {hold}"));
    assert_eq!(
        (shown["remaining"]["amount"].as_i64(), shown["state"].as_str()),
        (Some(1_450), Some("active"))
    );
    demo.json(&format!("hold void {hold}"));
    assert_eq!(demo.json("balance acc_lin")["held"]["amount"], 0);
    assert_eq!(demo.run(&format!("hold void {hold}")).0, 3);
}

fn accounts(demo: &Cluster) {
    let opened =
        demo.json("account open --currency CNY --opening 5 --alias acc_chen --idempotency-key o1");
    assert_eq!(demo.json("account show acc_chen")["account"], opened["account"]);
    let again =
        demo.json("account open --currency CNY --opening 5 --alias acc_chen --idempotency-key o1");
    assert_eq!((again["replayed"].as_bool(), &again["account"]), (Some(true), &opened["account"]));
    assert_eq!(
        demo.run("account open --currency CNY --alias acc_chen").0,
        64,
        "the alias is taken"
    );
    demo.json("account freeze acc_chen --scope all --authority risk");
    assert_eq!(demo.run("transfer acc_lin acc_chen 1 --currency CNY").0, 3);
    assert_eq!(demo.json("account show acc_chen")["freezes"][0]["authority"], "risk");
    demo.json("account freeze acc_chen --scope debit --authority risk --reference case-7");
    assert!(demo.run("account unfreeze acc_chen --authority risk").2.contains("SEVERAL_FREEZES"));
    assert_eq!(demo.json("wallet security acc_chen")["freeze_orders"][1]["reference"], "case-7");
    demo.json("account unfreeze acc_chen --authority risk --reference case-7");
    demo.json("account unfreeze acc_chen --authority risk");
    assert_eq!(demo.run("account close acc_chen").0, 3, "it has a balance");
    demo.json("transfer acc_chen acc_lin 5 --currency CNY");
    demo.json("account close acc_chen");
    assert_eq!(demo.json("account show acc_chen")["state"], "closed");
}

/// An import that is killed and run again pays every row exactly once.
fn an_import_that_is_killed(demo: &Cluster) {
    const ROWS: i64 = 1_000;
    const PERIODS: i64 = 12;
    let map = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../examples/berka.toml");
    let rows: String =
        (1..=ROWS).map(|n| format!("{n}\t{}\tYZ\t{}\t{n}.05\tHH\n", n % 50, n % 7)).collect();
    let file = write(demo, "orders.tsv", &rows);
    let import = format!("import {} --map {}", file.display(), map.display());

    let mut first =
        demo.command(&import).stderr(Stdio::piped()).stdout(Stdio::null()).spawn().unwrap();
    let lines = BufReader::new(first.stderr.take().unwrap()).lines();
    let midway = lines.map_while(Result::ok).find(|line| line.starts_with("payments"));
    first.kill().unwrap();
    first.wait().unwrap();

    let summary = demo.json(&import);
    let count = |name: &str| summary[name].as_i64().unwrap();
    let sum = PERIODS * (100 * ROWS * (ROWS + 1) / 2 + 5 * ROWS);
    assert_eq!(count("posted") + count("replayed"), ROWS * PERIODS);
    assert!(midway.is_none() || count("replayed") > 0, "some were paid before it was killed");
    assert_eq!((count("paid_minor"), count("wanted_minor")), (sum, sum));
    let again = demo.json(&import);
    assert_eq!(
        (again["posted"].as_i64(), again["replayed"].as_i64()),
        (Some(0), Some(ROWS * PERIODS))
    );
}
