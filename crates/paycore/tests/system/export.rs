//! `paycore export` against real clusters. The `export` crate tests resuming in detail.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

mod duckdb;

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::json;
use tonic::transport::Endpoint;
use wire::proto::v1;
use wire::proto::v1::transfers_client::TransfersClient;

use crate::support::bucket::{Bucket, LOCATION};
use crate::support::payments::account_on_each;
use crate::support::{Cluster, post_without_key, until};
use crate::tenant_isolation::{OPERATOR, Tenants};

/// The CSV files of a table, by name.
fn files(root: &Path, table: &str) -> BTreeMap<String, String> {
    let days = root.join(table).read_dir().unwrap();
    let paths =
        days.flat_map(|day| day.unwrap().path().read_dir().unwrap()).map(|it| it.unwrap().path());
    let name = |path: &Path| path.strip_prefix(root).unwrap().display().to_string();
    paths.map(|path| (name(&path), std::fs::read_to_string(path).unwrap())).collect()
}

/// Some columns of every row, sorted. No field may have a comma.
fn select(root: &Path, table: &str, columns: &[&str]) -> Vec<String> {
    let mut rows = Vec::new();
    for text in files(root, table).values() {
        let (header, lines) = text.split_once('\n').unwrap();
        for line in lines.lines() {
            let row: BTreeMap<_, _> = header.split(',').zip(line.split(',')).collect();
            let fields: Vec<_> = columns.iter().map(|column| row[column]).collect();
            rows.push(fields.join(" ").trim_end().replace('"', ""));
        }
    }
    rows.sort();
    rows
}

#[test]
fn a_tenant_exports_only_its_own_postings_dates_and_metadata() {
    let (tenants, home) = (Tenants::start(), tempfile::tempdir().unwrap());
    // The last three digits are the slot: the last two accounts are on the other shard.
    let [payer, near, far, own] =
        [(1, "001"), (2, "002"), (2, "f00"), (1, "f01")].map(|(tenant, slot)| {
            tenants.open(tenant, &format!("--id acc_01920000000070008000000000000{slot}"))
        });
    let flags = "--currency CNY --memo Tea --metadata k=v --value-date 2024-03-10";
    tenants.fails(1, &format!("transfer {payer} {far} 4.00 {flags}"), "RETURNED");
    tenants.done(OPERATOR, "tenants allow 2 1");
    tenants.done(1, &format!("transfer {payer} {near} 1.00 {flags}"));
    tenants.done(1, &format!("transfer {payer} {far} 2.00 {flags}"));
    tenants.done(1, &format!("transaction create --leg {payer}:{own}:3.00 {flags}"));
    let [first, second] = [1, 2].map(|tenant| {
        let root = home.path().join(tenant.to_string());
        tenants.done(tenant, &format!("export {} --format csv", root.display()));
        root
    });

    let rows = select(&first, "postings", &["amount", "value_date", "memo", "metadata"]);
    let dated: Vec<_> =
        rows.iter().filter_map(|row| row.strip_suffix(" 2024-03-10 Tea {k:v}")).collect();
    assert_eq!(dated, ["-1.00", "-2.00", "-3.00", "-4.00", "3.00", "4.00"]);
    assert_eq!(
        select(&first, "transfers", &["amount", "kind", "payee"]),
        [
            format!("1.00 transfer {near}"),
            format!("100.00 opening {payer}"),
            format!("100.00 opening {own}"),
            format!("2.00 transfer {far}"),
            format!("3.00 transaction {own}"),
            format!("4.00 return {payer}"),
            format!("4.00 transfer {far}"),
        ]
    );
    let rows = select(&second, "postings", &["amount", "memo", "metadata"]);
    assert_eq!(rows, ["1.00 Tea", "100.00", "100.00", "2.00 Tea"]);
    assert!(!select(&second, "postings", &["value_date"]).concat().contains("2024"));
    tenants.fails(2, &format!("export {} --format csv", first.display()), "tenant=1");
    tenants.fails(1, &format!("export {}", first.display()), "format=csv");
}

/// Pays 1 to `count` minor units in one batch. Each has its amount as its memo, and 2 KB of metadata.
fn pay(cluster: &Cluster, accounts: &[String], count: usize) {
    let requests = (1..=count).map(|amount| {
        json!({ "idempotency_key": client::new_key(), "transfer": {
            "debit_account": accounts[0],
            "credit_account": accounts[1],
            "amount": { "amount": amount, "currency": "CNY" },
            "memo": amount.to_string(),
            "metadata": { "k": "v".repeat(2_000) },
        }})
    });
    let body = json!({ "requests": requests.collect::<Vec<_>>() }).to_string();
    until("the batch is paid", || {
        let (status, answer) = post_without_key(&cluster.http, "/v1/batches", &body)?;
        assert!(status == 200 || status >= 500, "{answer}");
        (answer.matches("transfers/tr_").count() == count).then_some(())
    });
}

#[test]
fn each_row_appears_once_across_a_kill_scaling_archiving_and_a_restore() {
    let (archive, bucket) = (tempfile::tempdir().unwrap(), Bucket::start());
    let config = format!("[archive]\nlocation = '{}'\nafter_days = 1\n", archive.path().display());
    let builder = || {
        Cluster::builder().nodes(1).shards(2).groups(1).config(&config).env(&bucket.environment())
    };
    let mut old = builder().config("[test_clock]\nstart = '2027-03-01'\n").start();
    old.introduced();
    let (accounts, root) = (account_on_each(&old, 2), old.home.path().join("books"));
    let export = format!("export {} --format csv", root.display());
    // Their text does not fit into one page.
    pay(&old, &accounts, 600);
    let follower = old.start_beside("export", old.command(&format!("{export} --follow")));
    let await_runs = |runs: usize| {
        until("a run", || old.log_of("export").matches("up to date").nth(runs - 1).map(drop));
    };
    await_runs(1);
    assert!(old.run(&export).2.contains("another export is writing"));
    old.json("cluster scale --groups 2 --topology cluster.toml --yes");
    old.json("clock advance 3d");
    pay(&old, &accounts, 2);
    await_runs(2);
    drop(follower);
    until("the first day is archived", || {
        old.log_of("n1").matches("history archived").nth(1).map(drop)
    });

    let backup = old.home.path().join("backup").display().to_string();
    old.json(&format!("cluster backup {backup} --topology cluster.toml"));
    pay(&old, &accounts, 5);
    old.json(&export);
    old.kill_node(1);
    let new = builder().start_after(|new| {
        let data = new.data(1).display().to_string();
        new.json(&format!(
            "cluster restore {backup} --topology cluster.toml --node 1 --data {data}"
        ));
    });
    pay(&new, &accounts, 1);
    let (code, _, err) = new.run(&export);
    assert!(code == 0 && err.contains("_lost"), "{err}");

    let paid = (1..=600)
        .chain([1, 2, 1])
        .flat_map(|it| [-it, it].map(|side| format!("transfer {side} {it}")));
    let (mut paid, mut rows) =
        (Vec::from_iter(paid), select(&root, "postings", &["kind", "amount_minor", "memo"]));
    paid.sort();
    rows.retain(|row| !row.starts_with("opening"));
    assert_eq!(rows, paid);

    let to_bucket = format!("export {LOCATION} --format csv");
    assert_eq!([(); 2].map(|()| new.json(&to_bucket)["files_written"] == 0), [false, true]);
    for (name, text) in ["postings", "transfers", "balances"].iter().flat_map(|it| files(&root, it))
    {
        assert!(bucket.state().objects[&name] == text, "{name} differs");
    }
}

#[test]
fn a_wrong_shard_or_cursor_is_refused() {
    let cluster = Cluster::builder().nodes(1).shards(1).start();
    account_on_each(&cluster, 1);
    let endpoint = Endpoint::from_shared(format!("http://{}", cluster.endpoint)).unwrap();
    let mut client = TransfersClient::new(cluster.runtime.block_on(endpoint.connect()).unwrap());
    for (shard, time_ms, why) in
        [(1, 0, "not a shard"), (0, u64::MAX, "out of range"), (0, 1 << 42, "lost"), (0, 0, "lost")]
    {
        let after = Some(v1::ExportCursor { time_ms, index: u64::MAX, number: u32::MAX });
        let call = client.export_postings(v1::ExportPostingsRequest { shard, after });
        let status = cluster.runtime.block_on(call).unwrap_err();
        assert!(status.message().contains(why), "{status}");
    }
}
