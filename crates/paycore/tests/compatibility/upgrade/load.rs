//! Transfers that continue during an upgrade. Each is kept with its key and its answer.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use serde_json::json;

use crate::stored::api::{Api, Exchange, Request, text};
use crate::stored::deployment::Deployment;
use crate::stored::round::{account_name, cny, transfer};
use crate::support::until;

const OPENING: i64 = 1_000_000_000;

/// Each sender's shortest time between two transfers. The rate leaves moments at which all
/// replicas are at one index, and keeps the final replay short.
const INTERVAL: Duration = Duration::from_millis(40);

/// Transfers that each sender must complete to count as progress.
const PROGRESS: usize = 20;

/// One sender for each shard. It pays an account on every shard in turn.
pub(super) struct Load {
    accounts: Vec<String>,
    senders: Vec<Sender>,
    is_stopped: Arc<AtomicBool>,
}

struct Sender {
    count: Arc<AtomicUsize>,
    thread: JoinHandle<Vec<(Exchange, Duration)>>,
}

/// What a load did.
pub(super) struct Outcome {
    accounts: Vec<String>,
    pub(super) transfers: Vec<Exchange>,
    /// The longest time from a first attempt to its answer.
    pub(super) slowest: Duration,
}

impl Load {
    pub(super) fn start(deployment: &Deployment) -> Self {
        let open = |number: usize| -> Vec<String> {
            let open = |shard| {
                let account = account_name(0, number, shard, deployment.shards);
                let body = json!({ "account": account, "currency_code": "CNY", "opening_balance": cny(OPENING) });
                text(&deployment.api.post("accounts", body)["resource"])
            };
            (0..deployment.shards).map(open).collect()
        };
        let (payers, payees) = (open(0), open(1));
        let is_stopped = Arc::new(AtomicBool::new(false));
        let start = |payer: &String| {
            Sender::start(
                deployment.connect(),
                payer.clone(),
                payees.clone(),
                Arc::clone(&is_stopped),
            )
        };
        let senders = payers.iter().map(start).collect();
        Self { accounts: [payers, payees].concat(), senders, is_stopped }
    }

    pub(super) fn count(&self) -> usize {
        self.senders.iter().map(Sender::count).sum()
    }

    /// Waits until money has moved from every shard again.
    pub(super) fn await_progress(&self) {
        let targets: Vec<_> = self.senders.iter().map(|sender| sender.count() + PROGRESS).collect();
        for (sender, target) in self.senders.iter().zip(targets) {
            until("the load goes on", || {
                assert!(!sender.thread.is_finished(), "a transfer has failed");
                (sender.count() >= target).then_some(())
            });
        }
    }

    pub(super) fn stop(mut self) -> Outcome {
        self.is_stopped.store(true, Ordering::Relaxed);
        let sent = self.senders.drain(..).flat_map(|sender| sender.thread.join().unwrap());
        let (transfers, times): (Vec<_>, Vec<_>) = sent.unzip();
        let slowest = times.into_iter().max().unwrap();
        Outcome { accounts: self.accounts.clone(), transfers, slowest }
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        self.is_stopped.store(true, Ordering::Relaxed);
    }
}

impl Sender {
    fn start(api: Api, payer: String, payees: Vec<String>, is_stopped: Arc<AtomicBool>) -> Self {
        let count = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&count);
        let thread = std::thread::spawn(move || {
            let mut sent = Vec::new();
            for (fen, payee) in (1..).zip(payees.iter().cycle()) {
                if is_stopped.load(Ordering::Relaxed) {
                    break;
                }
                let began = Instant::now();
                let body = transfer(&payer, payee, fen);
                let exchange = api.send(&Request::post("transfers", &format!("load-{fen}"), body));
                assert!(exchange.is_success(), "{exchange:?}");
                sent.push((exchange, began.elapsed()));
                counter.fetch_add(1, Ordering::Relaxed);
                std::thread::sleep(INTERVAL.saturating_sub(began.elapsed()));
            }
            sent
        });
        Self { count, thread }
    }

    fn count(&self) -> usize {
        self.count.load(Ordering::Relaxed)
    }
}

impl Outcome {
    /// Every acknowledged transfer has moved its money exactly once.
    pub(super) fn assert_balances(&self, api: &Api) {
        let mut expected: BTreeMap<_, _> =
            self.accounts.iter().map(|name| (name.clone(), OPENING)).collect();
        for Exchange { request: Request { body, .. }, .. } in &self.transfers {
            let fen = body["amount"]["amount"].as_i64().unwrap();
            *expected.get_mut(&text(&body["debit_account"])).unwrap() -= fen;
            *expected.get_mut(&text(&body["credit_account"])).unwrap() += fen;
        }
        for (account, fen) in expected {
            assert_eq!(api.get(&account)["posted"]["amount"], fen, "{account}");
        }
    }
}
