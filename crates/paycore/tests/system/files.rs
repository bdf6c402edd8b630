//! Tests the commands that read files, with files as people really save them.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

mod aliases;
mod bookmarks;
mod edits;
mod forms;
mod import;
mod limits;
mod payroll;
mod repeats;
mod saved;
mod tables;
mod units;
mod workbooks;

use serde_json::Value;

use crate::support::Cluster;

const MAP: &str = r#"
namespace = "refunds"
currency = "CNY"
[payment]
amount = "amount"
[payer]
account = "{from}"
existing = false
opening = "90000000.00"
[payee]
account = "{to}"
existing = false
"#;

const IMPORT: &str = "import in.csv --map map.toml";

/// A cluster of two shards, and the directory in which commands run.
struct Workspace(Cluster);

impl Workspace {
    /// A tenant of a shared cluster.
    fn start() -> Self {
        Self::of(Cluster::shared_tenant())
    }

    /// The operator's tenant, in a cluster of its own.
    fn alone() -> Self {
        let cluster = Cluster::builder().shards(2).password_secret().start();
        cluster.introduced();
        Self::of(cluster)
    }

    fn of(cluster: Cluster) -> Self {
        let workspace = Self(cluster);
        workspace.write("map.toml", MAP);
        workspace
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        std::fs::write(self.0.home.path().join(name), content).unwrap();
    }

    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.0.home.path().join(name)).unwrap()
    }

    fn json(&self, words: &str) -> Value {
        self.0.json(words)
    }

    #[track_caller]
    fn fails(&self, words: &str, exit: i32, parts: &[&str]) {
        let (code, out, err) = self.0.run(words);
        assert!(
            code == exit && parts.iter().all(|part| err.contains(part)),
            "{words}: expected {parts:?}: {code}: {out}{err}"
        );
    }

    /// Opens `acc_firm` with 1,000.00, and the empty `acc_a`, `acc_b` and `acc_c`.
    fn open_accounts(&self) {
        for flags in ["acc_firm --opening 1000", "acc_a", "acc_b", "acc_c"] {
            self.json(&format!("account open --currency CNY --alias {flags}"));
        }
    }

    fn balance(&self, account: &str) -> i64 {
        self.json(&format!("balance {account}"))["balance"]["amount"].as_i64().unwrap()
    }

    fn balances(&self) -> [i64; 3] {
        ["acc_a", "acc_b", "acc_c"].map(|account| self.balance(account))
    }

    /// Imports `in.csv`. Returns what this run paid and what was paid before, in minor units.
    fn import(&self, flags: &str) -> [u64; 2] {
        let summary = self.json(&format!("{IMPORT} {flags}"));
        ["paid_now_minor", "paid_before_minor"].map(|field| summary[field].as_u64().unwrap())
    }
}
