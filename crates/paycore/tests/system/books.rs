//! The audit log and the sealed books of real clusters.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

use std::collections::BTreeSet;

use ::books::Verifier;
use serde_json::Value;
use sha2::{Digest, Sha256};

use crate::support::{Cluster, get, until};
use crate::tenants::key;

const TOPOLOGY: &str = "--topology cluster.toml";

/// Waits until all three replicas of each ledger have hashed a date, and returns the ledgers'
/// hashes.
pub(crate) fn agreed_hashes(cluster: &Cluster, date: &str, ledgers: usize) -> Vec<String> {
    let rows = until(&format!("every replica has hashed {date}"), || {
        let report = cluster.json(&format!("cluster seals {TOPOLOGY}"));
        let mut rows = report["replicas"].as_array()?.clone();
        rows.retain(|row| row["date"] == date);
        (rows.len() == 3 * ledgers).then_some(rows)
    });
    assert!(rows.iter().all(|row| row["own_hash"] == row["sealed_hash"]), "{rows:?}");
    let hashes: BTreeSet<_> = rows.iter().map(|row| row["own_hash"].as_str().unwrap()).collect();
    assert_eq!(hashes.len(), ledgers, "{rows:?}");
    hashes.into_iter().map(str::to_owned).collect()
}

fn export(cluster: &Cluster, range: &str) -> String {
    let (code, out, err) = cluster.run(&format!("audit export {range}"));
    assert_eq!(code, 0, "{err}");
    out
}

fn faulty_line(lines: &[&str]) -> Option<u64> {
    let mut verifier = Verifier::new(&[]);
    let read = lines.iter().try_for_each(|line| verifier.line(line));
    read.and_then(|()| verifier.finish()).err()?.line
}

fn assert_every_record_is_protected(export: &str) {
    let lines: Vec<&str> = export.lines().collect();
    assert_eq!(faulty_line(&lines), None);
    for (at, line) in lines.iter().enumerate() {
        // The last digit of the record's own content.
        let digit = line[..line.rfind("\"check\"").unwrap()].rfind(char::is_numeric).unwrap();
        let other = if line[digit..].starts_with('1') { "2" } else { "1" };
        let edited = [&line[..digit], other, &line[digit + 1..]].concat();
        let [mut changed, mut dropped, mut moved] = [(); 3].map(|()| lines.clone());
        changed[at] = &edited;
        dropped.remove(at);
        let partner = (at + 1) % lines.len();
        moved.swap(at, partner);
        let found = [changed, dropped, moved].map(|forged| faulty_line(&forged));
        assert_eq!(found, [at, at, at.min(partner)].map(|at| Some(at as u64 + 1)), "{line}");
    }
}

/// The export without some days of some shards, with new line numbers and checksums.
fn without(export: &str, shards: &[u64], days: &[&str]) -> String {
    let (mut forged, mut number, mut check, mut is_dropped) = (String::new(), 0, [0_u8; 8], false);
    for line in export.lines() {
        let record: Value = serde_json::from_str(line).unwrap();
        if record["type"] == "opening" {
            is_dropped = shards.contains(&record["shard"].as_u64().unwrap())
                && days.iter().any(|day| record["date"] == format!("2027-03-{day}"));
        }
        if is_dropped && record["type"] != "end" {
            continue;
        }
        let fields = line.split_once(',').unwrap().1.rsplit_once(',').unwrap().0;
        let hash = Sha256::new().chain_update(check).chain_update(format!("{{{fields}}}"));
        check.copy_from_slice(&hash.finalize()[..8]);
        number += 1;
        let digits = u64::from_be_bytes(check);
        forged.push_str(&format!("{{\"n\":{number},{fields},\"check\":\"{digits:016x}\"}}\n"));
    }
    forged
}

/// Both exports end with 3 March. `whole` is from the start of the chain, and `later` from 2 March.
fn assert_missing_days_are_found(cluster: &Cluster, whole: &str, later: &str) {
    let verify = |text: &str, flags: &str| {
        std::fs::write(cluster.home.path().join("books.jsonl"), text).unwrap();
        cluster.run(&format!("audit verify books.jsonl {flags}"))
    };
    let (code, _, err) = verify(later, "");
    assert!(code == 2 && err.contains("no trusted hash proves"), "{code}: {err}");
    assert!(verify(later, "--untrusted").1.starts_with("CONSISTENT hash chain"));
    for (forged, gap) in [
        (without(whole, &[1], &["01"]), "shard 1 has no day before 2027-03-02"),
        (without(whole, &[0, 1, 2], &["01"]), "shard 0 has no day before 2027-03-02"),
        (without(later, &[1], &["02"]), "shard 1 has no day before 2027-03-03"),
        (without(later, &[2], &["03"]), "meta has no day after 2027-03-02"),
        (without(later, &[0, 1, 2], &["03"]), "shard 0 has no day after 2027-03-02"),
        (without(later, &[0], &["02", "03"]), "shard 0 has no days"),
    ] {
        let (code, out, err) = verify(&forged, "--untrusted");
        assert!(code == 1 && err.contains(gap), "{gap}: {out}{err}");
        let (_, out, _) = verify(&forged, "--untrusted --allow-gaps");
        assert!(out.starts_with("CONSISTENT WITH GAPS") && out.contains(gap), "{gap}: {out}");
    }
}

pub(crate) fn export_over_http(cluster: &Cluster) -> String {
    let (mut text, mut query) = (String::new(), String::new());
    loop {
        let path = format!("/v1/audit/export{query}");
        let (_, body) = until(&path, || get(&cluster.http, &path).filter(|it| it.0 != 503));
        let page: Value = serde_json::from_str(&body).unwrap();
        let lines = page["data"].as_array().expect(&body).iter();
        text.extend(lines.flat_map(|line| [line.as_str().unwrap(), "\n"]));
        let Some(cursor) = page["next_cursor"].as_str() else { return text };
        query = format!("?cursor={cursor}");
    }
}

#[test]
fn replicas_agree_on_each_day_and_any_change_to_an_export_is_located() {
    let mut cluster = Cluster::builder()
        .nodes(3)
        .shards(2)
        .groups(1)
        .config("\n[test_clock]\nstart = \"2027-03-01\"\n")
        .start();
    let pay_around = |cluster: &Cluster| {
        for from in 0..6 {
            cluster.json(&format!(
                "transfer acc_{from} acc_{} 1.{from}0 --currency CNY",
                (from + 1) % 6
            ));
        }
    };
    until("the gateway is ready", || (cluster.run("audit log").0 == 0).then_some(()));
    for name in 0..6 {
        cluster.json(&format!("account open --currency CNY --opening 100.00 --alias acc_{name}"));
    }
    pay_around(&cluster);
    assert!(cluster.run("audit export --to 2027-03-01").2.contains("has not ended"));
    cluster.json("clock advance 1d");
    agreed_hashes(&cluster, "2027-03-01", 3);
    let first_day = export(&cluster, "");

    // A leader dies during the second day, and returns after it and an idle day have been sealed.
    pay_around(&cluster);
    let dead = cluster.leader();
    cluster.kill_node(dead);
    pay_around(&cluster);
    cluster.json("clock advance 1d");
    cluster.json("clock advance 1000d");
    cluster.start_node(dead);
    let trusted = agreed_hashes(&cluster, "2027-03-03", 3).join(",");
    let (_, metrics) = cluster.ask(&format!("n{dead}"), "/metrics").unwrap();
    assert!(metrics.contains("paycore_seal_checks_total{result=\"mismatch\"} 0"), "{metrics}");
    assert!(metrics.contains("paycore_shard_group_info{shard=\"1\",group=\"0\"} 1"), "{metrics}");
    assert_eq!(cluster.json("audit seals")["data"].as_array().unwrap().len(), 9);

    let whole = export(&cluster, "");
    assert_eq!(export(&cluster, "--to 2027-03-01"), first_day);
    assert_eq!(export_over_http(&cluster), whole);
    assert!(whole.matches("\"journal\"").count() >= 24, "{whole}");
    assert_eq!(whole.matches("\"action\":\"clock\"").count(), 3);
    // The clock has skipped the days after these.
    let whole = export(&cluster, "--to 2027-03-03");
    let later = export(&cluster, "--from 2027-03-02 --to 2027-03-03");
    cluster.ids().into_iter().for_each(|node| cluster.kill_node(node));
    let verify = |text: &str| {
        std::fs::write(cluster.home.path().join("books.jsonl"), text).unwrap();
        cluster.run(&format!("audit verify books.jsonl --trusted-hash {trusted}"))
    };
    let saved_on_windows = format!("\u{feff}{}", whole.replace('\n', "\r\n"));
    assert_eq!(verify(&saved_on_windows).1.matches("trusted through 2027-03-03").count(), 3);
    let (code, _, err) = verify(&first_day);
    assert!(code == 1 && err.contains("no day has the trusted hash"), "{err}");
    assert_every_record_is_protected(&whole);
    assert_missing_days_are_found(&cluster, &whole, &later);
}

#[test]
fn the_log_names_the_key_or_certificate_and_the_reason() {
    let mut root = String::new();
    let cluster = Cluster::builder().nodes(3).tls("required").api_keys().start_after(|cluster| {
        root = key(cluster.home.path(), "--tenant 0 --scope admin --name root");
    });
    let ask = |words: &str| cluster.json(&format!("{words} --api-key {root}"));
    let log = |filter: &str| -> Vec<String> {
        let page = ask(&format!("audit log --oldest-first {filter}"));
        let text =
            |it: &Value| ["action", "actor", "reason"].map(|f| it[f].as_str().unwrap()).join(" ");
        page["data"].as_array().unwrap().iter().map(text).collect()
    };
    assert_eq!(log(""), [""; 0]);
    ask("account open --currency CNY --opening 5.00 --alias acc_lin --tenant 7 --reason 迁移");
    let (_, shop, _) =
        cluster.run(&format!("keys new --tenant 7 --scope tenant --name shop --api-key {root}"));
    let freeze = "account freeze acc_lin --scope debit --authority risk --idempotency-key once";
    for reason in ["first", "retry"] {
        cluster.json(&format!("{freeze} --reason {reason} --api-key {shop}"));
    }
    let of_tenant = [
        "opening_balance key:root 迁移",
        "operator_write key:root 迁移",
        "api_key key:root ",
        "freeze key:shop first",
    ];
    assert_eq!(log("--tenant 7"), of_tenant);
    assert_eq!(log("--subject acc_lin --actor key:shop"), of_tenant[3..]);
    assert!(cluster.run(&format!("audit log --api-key {shop}")).2.contains("PERMISSION_DENIED"));

    let heir = cluster.leader() % 3 + 1;
    cluster.json(&format!("cluster transfer-leader 0 {heir} --yes --reason rack-4 {TOPOLOGY}"));
    let moved = until("the change is recorded", || log("--action membership").pop());
    let certificate = moved.strip_prefix("membership certificate:").expect(&moved);
    assert_eq!(certificate.strip_suffix(" rack-4").map(str::len), Some(64), "{moved}");
}

#[test]
fn a_shard_is_repaired_and_the_repair_recorded_while_the_meta_group_is_down() {
    let mut cluster = Cluster::builder().nodes(4).start();
    cluster.leader_of(0);
    cluster.leader_of(1);
    // Shard 0 is on nodes 1, 2 and 4, and the meta group on nodes 1 to 3.
    assert!(cluster.status_of(4, 1).is_none() && cluster.status_of(3, 0).is_none());
    for node in [2, 3] {
        cluster.kill_node(node);
    }
    let heir = 5 - cluster.leader();
    cluster.json(&format!("cluster transfer-leader 0 {heir} --yes --reason outage {TOPOLOGY}"));
    cluster.start_node(3);
    let record = until("the log can be read", || {
        let (_, out, _) = cluster.run("audit log --subject shards/0 -o json");
        serde_json::from_str::<Value>(&out).ok()?["data"].get(0).cloned()
    });
    assert_eq!([&record["actor"], &record["reason"]], ["anonymous", "outage"]);
}
