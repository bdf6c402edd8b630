//! Refused events block no others, keep their schedule, and are reported when they are given up.

#![allow(clippy::print_stderr, reason = "a run at full size reports its measurements")]

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use client::{Currency, Money, Request};
use products::endpoint::AGAIN_S;
use serde_json::{Value, json};

use super::{Shop, cluster, private_cluster};
use crate::support::bank::Bank;
use crate::support::mock_server::{MockServer, Reply, head};
use crate::support::{Cluster, get, until};

/// From this value of `PAYCORE_TEST_REFUSED` on, [`DELAY_MAX`] is checked. That needs an idle machine.
const FULL_SIZE: usize = 10_000;
const DELAY_MAX: Duration = Duration::from_secs(5);

/// The times at which each event arrived.
type Arrivals = BTreeMap<String, Vec<Instant>>;

/// A receiver that always refuses the first events that it sees, and accepts all others.
struct Receiver {
    url: String,
    refused: Arc<Mutex<Arrivals>>,
    accepted: Arc<Mutex<Arrivals>>,
}

impl Receiver {
    fn refusing(count: usize) -> Self {
        let [refused, accepted]: [Arc<Mutex<Arrivals>>; 2] = Default::default();
        let (bad, good) = (Arc::clone(&refused), Arc::clone(&accepted));
        let server = MockServer::start(None, move |request, _| {
            let (id, bad) = (&request.headers["webhook-id"], bad.lock().unwrap());
            let is_refused = bad.len() < count || bad.contains_key(id);
            let mut arrivals = if is_refused { bad } else { good.lock().unwrap() };
            arrivals.entry(id.clone()).or_default().push(Instant::now());
            head(if is_refused { "500 No" } else { "200 OK" })
        });
        Self { url: format!("http://{}/", server.address), refused, accepted }
    }

    fn refused_at_least(&self, attempts: usize) -> usize {
        self.refused.lock().unwrap().values().filter(|times| times.len() >= attempts).count()
    }

    /// Causes an event, and returns the time from then until it is accepted.
    fn time_to_accept(&self, cause: impl FnOnce()) -> Duration {
        let (before, began) = (self.accepted.lock().unwrap().len(), Instant::now());
        cause();
        until("the new event arrives", || {
            (self.accepted.lock().unwrap().len() > before).then(|| began.elapsed())
        })
    }
}

/// Returns a function that causes a given number of events on an account.
fn payer(cluster: &Cluster, payee: &str) -> impl Fn(usize) + use<> {
    let (bank, payee) =
        (Bank::open(&cluster.endpoint), payee.parse::<client::AccountId>().unwrap());
    let fen = |units| Money::minor(units, Currency::CNY).unwrap();
    let open = Request::open_account(Currency::CNY).with_opening(fen(10_000_000).amount);
    let payer = bank.answers(&[&open]).remove(0).unwrap().account.unwrap();
    move |count: usize| {
        let requests: Vec<_> =
            (0..count).map(|_| Request::transfer(payer, payee, fen(1))).collect();
        assert!(bank.answers(&requests.iter().collect::<Vec<_>>()).iter().all(Result::is_ok));
    }
}

fn await_metric(cluster: &Cluster, line: &str) {
    until(line, || {
        let (_, metrics) = cluster.ask(&format!("n{}", cluster.leader()), "/metrics")?;
        metrics.lines().any(|found| found == line).then_some(())
    });
}

fn await_count(cluster: &Cluster, path: &str, field: &str, count: usize) {
    until(&format!("{field} is {count}"), || {
        let endpoint: Value = serde_json::from_str(&get(&cluster.http, path)?.1).ok()?;
        (endpoint[field] == count).then_some(())
    });
}

#[test]
#[ignore = "slow; run by `make full`"]
fn refused_events_delay_no_others_across_a_leaders_death() {
    let count: usize = std::env::var("PAYCORE_TEST_REFUSED").map_or(300, |it| it.parse().unwrap());
    let mut cluster = Cluster::builder().nodes(3).shards(1).webhooks().start();
    cluster.introduced();
    let (receiver, shop) = (Receiver::refusing(count), Shop::open(&cluster).id);
    let pay = payer(&cluster, &shop);
    cluster.json(&format!("webhook set {shop} {}", receiver.url));
    pay(count);
    until("every event is tried", || (receiver.refused_at_least(1) == count).then_some(()));
    await_count(&cluster, &format!("/v1/accounts/{shop}/endpoint"), "retry_count", count);
    let mut delays = vec![receiver.time_to_accept(|| pay(1))];

    let leader = cluster.leader();
    until("retries begin", || (receiver.refused_at_least(2) > count / 10).then_some(()));
    delays.push(receiver.time_to_accept(|| pay(1)));
    delays.push(receiver.time_to_accept(|| {
        cluster.kill_node(leader);
        pay(1);
    }));
    let attempts = if count >= FULL_SIZE { 4 } else { 2 };
    for attempt in 2..=attempts {
        until("all are retried", || (receiver.refused_at_least(attempt) == count).then_some(()));
    }
    await_metric(&cluster, &format!("paycore_webhook_retries{{shard=\"0\"}} {count}"));
    await_metric(&cluster, "paycore_webhook_backlogged_endpoints{shard=\"0\"} 1");

    let (mut repeated, mut overdue) = (0, Duration::ZERO);
    for times in receiver.refused.lock().unwrap().values() {
        let mut step = 0;
        for pair in times.windows(2) {
            let (wait, planned) = (pair[1] - pair[0], Duration::from_secs(AGAIN_S[step]));
            // Log time is not exactly the receiver's time.
            if wait + Duration::from_secs(1) < planned {
                repeated += 1;
            } else {
                overdue = overdue.max(wait.saturating_sub(planned * 6 / 5));
                step += 1;
            }
        }
    }
    eprintln!(
        "{count} refused; a new event before retries, amid them, after the kill: {delays:.2?}"
    );
    eprintln!("retries were at most {overdue:.2?} late, and {repeated} were repeated");
    if count >= FULL_SIZE {
        assert!(delays.iter().all(|delay| *delay < DELAY_MAX) && overdue < 2 * DELAY_MAX);
        assert!(repeated <= 128, "only the round that died with the leader is repeated");
    }
}

#[test]
fn a_hanging_retry_delays_no_new_event() {
    let cluster = cluster(|_| "private = true\ntimeout_ms = 60000".to_owned());
    let receiver = MockServer::start(
        None,
        |_, before| if before == 0 { head("500 No") } else { Reply::Stall },
    );
    let shop = Shop::sending_to(&cluster, &format!("http://{}/", receiver.address));
    shop.after(1);
    cluster.json("clock advance 20s");
    until("the retry arrives", || receiver.requests().into_iter().nth(1));
    shop.cause_event();
    until("the new event arrives", || receiver.requests().into_iter().nth(2));
    assert_eq!(shop.after(1)["deliveries"].as_array().unwrap().len(), 1, "the retry still hangs");
}

/// The endpoint has no retry, so its timer is five minutes away.
#[test]
fn a_new_leader_sends_what_the_old_one_left() {
    let mut cluster = private_cluster();
    let receiver = MockServer::start(None, |_, _| Reply::Stall);
    Shop::sending_to(&cluster, &format!("http://{}/", receiver.address));
    until("the event arrives", || receiver.requests().pop());
    cluster.kill_node(1);
    cluster.start_node(1);
    until("it arrives again", || receiver.requests().into_iter().nth(1));
}

#[test]
fn the_tenant_and_the_operator_are_told_of_events_that_were_given_up() {
    const COUNT: usize = 140;
    let cluster = private_cluster();
    let shop = Shop::open(&cluster).id;
    let pay = payer(&cluster, &shop);
    let [own, tenants] = [COUNT; 2].map(Receiver::refusing);
    cluster.json(&format!("webhook set {shop} {}", own.url));
    cluster.json(&format!("feed webhook set {} --type account.credited", tenants.url));
    pay(COUNT);
    let shows = [format!("webhook show {shop}"), "feed webhook show".to_owned()];
    for attempt in 1..=16 {
        until(&format!("attempt {attempt} of every event"), || {
            if [&own, &tenants].iter().all(|it| it.refused_at_least(attempt) == COUNT) {
                return Some(());
            }
            cluster.json("clock advance 4h");
            None
        });
    }
    cluster.json("clock advance 32d");
    for path in [format!("/v1/accounts/{shop}/endpoint").as_str(), "/v1/endpoint"] {
        await_count(&cluster, path, "given_up_count", COUNT);
    }
    await_metric(&cluster, &format!("paycore_webhook_events_given_up_total {}", 2 * COUNT));
    let log = cluster.log_of("n1");
    assert!(log.lines().any(|line| line.contains("were given up") && line.contains(&shop)));

    let repaired = [0; 2].map(Receiver::refusing);
    cluster.json(&format!("webhook set {shop} {}", repaired[0].url));
    cluster.json(&format!("feed webhook set {} --type account.credited", repaired[1].url));
    for (show, receiver) in shows.iter().zip(&repaired) {
        assert_eq!(cluster.json(show)["retries"], json!([]));
        let (_, shown, _) = cluster.run(show);
        let (_, advice) = shown.split_once("to send again: paycore ").unwrap();
        cluster.json(advice.lines().next().unwrap());
        until("all arrive", || (receiver.accepted.lock().unwrap().len() == COUNT).then_some(()));
        assert!(!cluster.run(show).1.contains("to send again"));
    }
}
