//! Payments over HTTP between accounts on every shard, with a record of when each was acknowledged.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::Duration;

use jiff::Timestamp;
use serde_json::{Value, json};

use super::{Cluster, post, until};

/// A transfer of one cent.
#[derive(Clone, Debug)]
pub(crate) struct Payment {
    pub(crate) key: String,
    pub(crate) payer_shard: usize,
    body: String,
}

impl Payment {
    pub(crate) fn new(key: &str, accounts: &[String], payer: usize, payee: usize) -> Self {
        let amount = json!({ "amount": 1, "currency": "CNY" });
        let body = json!({ "debit_account": accounts[payer], "credit_account": accounts[payee], "amount": amount });
        Self { key: key.to_owned(), payer_shard: payer, body: body.to_string() }
    }

    /// Sends it once, and returns the response if it is a success.
    pub(crate) fn try_at(&self, http: &str) -> Option<Value> {
        let (status, body) = post(http, "/v1/transfers", &self.key, &self.body)?;
        (200..300).contains(&status).then(|| serde_json::from_str(&body).unwrap())
    }

    /// Sends the payment until it succeeds. Returns whether it was a replay.
    pub(crate) fn is_replayed_by(&self, cluster: &Cluster) -> bool {
        until("the payment succeeds", || self.try_at(&cluster.http))["replayed"] == true
    }
}

/// One account with money on each shard, in the shards' order.
pub(crate) fn account_on_each(cluster: &Cluster, shards: u16) -> Vec<String> {
    let mut accounts = vec![String::new(); shards.into()];
    while accounts.iter().any(String::is_empty) {
        let opened = cluster.json("account open --currency CNY --opening 10000.00");
        let name = opened["account"].as_str().unwrap();
        let id: ledger::AccountId = name.parse().unwrap();
        let shard = ledger::Shards::new(shards).unwrap().shard(id.slot());
        name.clone_into(&mut accounts[usize::from(shard)]);
    }
    accounts
}

/// Pays from every shard to every other, until it is stopped.
pub(crate) struct Payers {
    acknowledged: Arc<Mutex<Vec<(Timestamp, Payment)>>>,
    is_stopped: Arc<AtomicBool>,
    threads: Vec<JoinHandle<()>>,
}

impl Payers {
    /// Starts the payers. Each waits for `pause` between its payments.
    pub(crate) fn start(cluster: &Cluster, accounts: &[String], pause: Duration) -> Self {
        let mut payers =
            Self { acknowledged: Arc::default(), is_stopped: Arc::default(), threads: Vec::new() };
        for payer in 0..accounts.len() {
            let (http, accounts) = (cluster.http.clone(), accounts.to_vec());
            let (acknowledged, is_stopped) =
                (Arc::clone(&payers.acknowledged), Arc::clone(&payers.is_stopped));
            payers.threads.push(std::thread::spawn(move || {
                for number in (0..).take_while(|_| !is_stopped.load(Ordering::Relaxed)) {
                    let payee = (payer + 1 + number % (accounts.len() - 1)) % accounts.len();
                    let payment =
                        Payment::new(&format!("{payer}-{number}"), &accounts, payer, payee);
                    if payment.try_at(&http).is_some() {
                        acknowledged.lock().unwrap().push((Timestamp::now(), payment));
                    }
                    std::thread::sleep(pause);
                }
            }));
        }
        payers
    }

    /// Waits until `more` further payments are acknowledged.
    pub(crate) fn wait_for(&self, more: usize) {
        let count = || self.acknowledged.lock().unwrap().len();
        let wanted = count() + more;
        until("payments go on", || (count() >= wanted).then_some(()));
    }

    /// Stops the payers, and the gateway so that none of them waits for it. Returns what was acknowledged, and when.
    pub(crate) fn stop(mut self, cluster: &mut Cluster) -> Vec<(Timestamp, Payment)> {
        self.is_stopped.store(true, Ordering::Relaxed);
        cluster.kill_gateway();
        self.threads.drain(..).for_each(|thread| thread.join().unwrap());
        std::mem::take(&mut self.acknowledged.lock().unwrap())
    }
}

impl Drop for Payers {
    fn drop(&mut self) {
        self.is_stopped.store(true, Ordering::Relaxed);
    }
}
