//! A cluster of three shards with a test clock, and its command line.

use std::io::Write;
use std::process::Stdio;

use serde_json::Value;

use crate::support::sim::BankSim;
use crate::support::{Cluster, free};

/// The last three digits are the slot, so these two are on different shards.
pub(super) const BORROWER: &str = "acc_01920000000070008000000000000001";
pub(super) const SHOP: &str = "acc_01920000000070008000000000000f00";

pub(super) struct Scene {
    pub(super) cluster: Cluster,
    bank: String,
}

impl Scene {
    pub(super) fn empty(nodes: u64, start: &str) -> Self {
        let bank = free();
        let config = format!(
            "[test_clock]\nstart = '{start}'\n[passwords]\nsecret = 'secret'\n\
             [[banks]]\nname = 'sim'\nnumber = 1\naddress = '{bank}'\nsecret = 'bank.secret'\nwindow_s = 86400\n"
        );
        let builder = Cluster::builder().nodes(nodes).shards(3).webhooks().config(&config);
        let cluster = builder.secret("bank.secret").secret("secret").start();
        cluster.introduced();
        Self { cluster, bank }
    }

    /// On 15 January 2027, `me` has 500.00 and a limit of 5,000.00, and there is a `shop`.
    pub(super) fn start() -> Self {
        let scene = Self::empty(1, "2027-01-15");
        scene
            .json(&format!("account open --currency CNY --opening 500 --id {BORROWER} --alias me"));
        scene.json(&format!(
            "account open --currency CNY --id {SHOP} --alias shop --metadata merchant=true"
        ));
        scene.json("credit open me --limit 5000 --decision app-1");
        scene
    }

    pub(super) fn bank(&self, faults: &str) -> BankSim {
        let flags = format!("--test-clock -e {} {faults}", self.cluster.endpoint);
        BankSim::start(&self.cluster, &self.bank, &flags)
    }

    pub(super) fn json(&self, words: &str) -> Value {
        self.cluster.json(words)
    }

    pub(super) fn fails(&self, words: &str, code: &str) {
        let (exit, out, err) = self.cluster.run(words);
        assert!(exit != 0 && err.contains(code), "{words}: {out}{err}");
    }

    /// Runs a command that reads a secret.
    pub(super) fn with_input(&self, input: &str, words: &str) {
        let mut child = self
            .cluster
            .command(words)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .spawn()
            .unwrap();
        writeln!(child.stdin.take().unwrap(), "{input}").unwrap();
        assert!(child.wait().unwrap().success(), "{words}");
    }

    /// An amount of the borrower's line, in fen.
    pub(super) fn line(&self, field: &str) -> i64 {
        self.json("credit show me")[field]["amount"].as_i64().unwrap()
    }
}
