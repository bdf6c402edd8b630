//! A bank whose cards a cluster repays: a process of its own, which misbehaves as it is told to.

use std::net::TcpStream;

use serde_json::Value;

use super::{Builder, Cluster, get, until};

/// A bank in a process of its own. Dropped, it is killed.
pub(crate) struct BankSim {
    address: String,
    process: launcher::Process,
}

impl BankSim {
    pub(crate) fn start(cluster: &Cluster, address: &str, faults: &str) -> Self {
        let words = format!(
            "bank-sim --listen {address} --secret bank.secret --data bank.jsonl --files-at-once {faults}"
        );
        let mut command = cluster.process();
        command.args(words.split_whitespace());
        let process = cluster.start_beside("bank", command);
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

impl Builder {
    /// Starts a cluster that uses the bank at `address`, which may pay up to `window_s` seconds after a request.
    pub(crate) fn start_with_bank(self, address: &str, window_s: u32) -> Cluster {
        let builder =
            self.file("bank.secret", "known to the two of them\n").secret("passwords.secret");
        builder.config("[passwords]\nsecret = \"passwords.secret\"\n").start_after(|cluster| {
            cluster.append_config(&format!(
                "[[banks]]\nname = \"sim\"\nnumber = 1\naddress = \"{address}\"\nsecret = \"bank.secret\"\n\
                 window_s = {window_s}\nnotify = \"http://{}\"\n",
                cluster.http
            ));
        })
    }
}
