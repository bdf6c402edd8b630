//! A bank whose cards a cluster repays: a process of its own, which misbehaves as it is told to.

use std::net::TcpStream;
use std::process::{Child, Stdio};

use serde_json::Value;

use super::{Cluster, get, until};

/// A bank in a process of its own. Dropped, it is killed.
pub(crate) struct BankSim {
    address: String,
    process: Child,
}

impl BankSim {
    pub(crate) fn start(cluster: &Cluster, address: &str, manners: &str) -> Self {
        let words = format!(
            "bank-sim --listen {address} --secret bank.secret --data bank.jsonl --files-at-once {manners}"
        );
        let log = cluster.home.path().join("bank.log");
        let log = std::fs::File::options().create(true).append(true).open(log).unwrap();
        let mut command = cluster.process();
        command
            .args(words.split_whitespace())
            .stdin(Stdio::null())
            .stdout(log.try_clone().unwrap());
        let process = command.stderr(log).spawn().unwrap();
        until("the bank opens", || TcpStream::connect(address).ok());
        Self { address: address.to_owned(), process }
    }

    /// What was paid into a card, and by how many payments.
    pub(crate) fn card(&self, card: &str) -> (u64, u64) {
        let (status, body) = get(&self.address, &format!("/cards/{card}")).unwrap();
        assert_eq!(status, 200, "{body}");
        let card: Value = serde_json::from_str(&body).unwrap();
        (card["repaid_minor"].as_u64().unwrap(), card["payments"].as_u64().unwrap())
    }
}

impl Drop for BankSim {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

/// A cluster of so many nodes and shards that deals with the bank at an address, which may still pay so many seconds after it was asked.
pub(crate) fn cluster_with_a_bank(
    (address, window_s): (&str, u32),
    size: (u64, u16),
    environment: &[(&str, &str)],
) -> Cluster {
    cluster_with_a_bank_and((address, window_s), size, environment, "")
}

/// The same with more sections in its topology.
pub(crate) fn cluster_with_a_bank_and(
    (address, window_s): (&str, u32),
    size: (u64, u16),
    environment: &[(&str, &str)],
    more: &str,
) -> Cluster {
    Cluster::prepared_in("dev-3.toml", size, environment, |cluster| {
        std::fs::write(cluster.home.path().join("bank.secret"), "known to the two of them\n")
            .unwrap();
        std::fs::write(cluster.home.path().join("passwords.secret"), "0123456789abcdef".repeat(4))
            .unwrap();
        let bank = format!(
            "\n[passwords]\nsecret = \"passwords.secret\"\n\n[[banks]]\nname = \"sim\"\nnumber = 1\naddress = \"{address}\"\nsecret = \"bank.secret\"\nwindow_s = {window_s}\nnotify = \"http://{}\"\n",
            cluster.http
        );
        let text = std::fs::read_to_string(cluster.topology()).unwrap();
        std::fs::write(cluster.topology(), text + &bank + more).unwrap();
        Vec::new()
    })
}
