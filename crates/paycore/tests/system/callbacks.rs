//! A merchant's events across a leader failure. Every webhook reaches an unreliable receiver,
//! signed and encrypted, and a stream delivers each event once.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    clippy::print_stderr,
    reason = "a test that cannot go on has failed"
)]

use std::collections::BTreeSet;
use std::io::Write as _;
use std::process::{Command, Stdio};

use client::{
    AccountId, ChargeRequest, Currency, EndpointRequest, EndpointState, Event, EventFilter,
    EventId, Freshness, Money, NewEnvelope, Request, Split,
};
use futures::StreamExt;
use serde_json::{Value, json};

use crate::support::bank::Bank;
use crate::support::receiver::{Message, Receiver};
use crate::support::{Cluster, get, until};

const CHARGES: u64 = 60;
/// The opening balance, and for each charge its creation, payment and refund, and a tip.
const EVENTS: u64 = 1 + 4 * CHARGES;
const ENVELOPES: usize = 40;

/// On the first attempt, refuses every fifth event and does not answer every seventh.
fn moody(event: &str, before: usize) -> u16 {
    let number: u64 = event.split('-').nth(1).unwrap().parse().unwrap();
    match before {
        0 if number.is_multiple_of(5) => 503,
        0 if number.is_multiple_of(7) => 0,
        _ => 200,
    }
}

fn yuan(fen: u64) -> Money {
    Money::minor(fen, Currency::CNY).unwrap()
}

fn cluster() -> Cluster {
    Cluster::builder().nodes(3).shards(2).webhooks().start()
}

struct Shop {
    bank: Bank,
    merchant: AccountId,
    customer: AccountId,
}

impl Shop {
    fn open(cluster: &Cluster) -> Self {
        let bank = Bank::open(&cluster.endpoint);
        let open = |fen| {
            let open = Request::open_account(Currency::CNY).with_opening(yuan(fen).amount);
            bank.runtime.block_on(bank.client.send(&open)).unwrap().account.unwrap()
        };
        let (merchant, customer) = (open(1), open(1_000_000));
        Self { bank, merchant, customer }
    }

    fn send(&self, request: &ChargeRequest) -> client::Posted {
        self.bank.runtime.block_on(self.bank.client.send_charge(request)).unwrap()
    }

    /// The customer pays a charge, gets a partial refund, and tips the merchant.
    fn sell(&self) {
        let charge = ChargeRequest::create(self.merchant, yuan(500), false);
        let charge = self.send(&charge).charge.unwrap();
        self.send(&ChargeRequest::pay(charge, self.customer, yuan(500)));
        self.send(&ChargeRequest::refund(charge, yuan(200).amount));
        self.tip();
    }

    fn tip(&self) {
        let tip = Request::transfer(self.customer, self.merchant, yuan(7));
        self.bank.runtime.block_on(self.bank.client.send(&tip)).unwrap();
    }

    fn change(&self, request: &EndpointRequest) {
        self.bank.runtime.block_on(self.bank.client.change_endpoint(request)).unwrap();
    }

    fn events(&self) -> Vec<Event> {
        let events = self.bank.client.events(self.merchant, None, 1_000);
        self.bank.runtime.block_on(events).unwrap()
    }
}

#[test]
#[ignore = "slow; run by `make full`"]
fn each_event_is_delivered_and_streamed_once() {
    let mut cluster = cluster();
    cluster.introduced();
    let shop = Shop::open(&cluster);
    let receiver = Receiver::start(moody);
    let set = EndpointRequest::set(shop.merchant, &receiver.url);
    shop.change(&set);
    shop.sell();
    let again = shop.bank.client.change_endpoint(&set);
    assert!(shop.bank.runtime.block_on(again).unwrap().replayed, "the same request again");
    let watching = watch(&cluster, shop.merchant);

    for number in 1..CHARGES {
        if number == CHARGES / 2 {
            kill_leaders(&mut cluster);
        }
        shop.sell();
    }
    let events = shop.events();
    assert_eq!(events.len() as u64, EVENTS);
    let arrived = until("every event is accepted", || {
        let messages = receiver.messages();
        let taken: BTreeSet<&str> =
            messages.iter().filter(|one| one.status == 200).map(Message::id).collect();
        let is_taken = |event: &Event| taken.contains(event.id.to_string().as_str());
        // The first event, the opening, predates the endpoint.
        events[1..].iter().all(is_taken).then(|| messages.clone())
    });
    let told: Vec<EventId> = watching.join().unwrap();
    assert_eq!(
        told,
        events.iter().map(|event| event.id).collect::<Vec<_>>(),
        "in order, each once"
    );

    let secret = shop.bank.client.endpoint_secret(shop.merchant);
    let secret = shop.bank.runtime.block_on(secret).unwrap();
    let webhook = standardwebhooks::Webhook::new(&secret.signing[0]).unwrap();
    for Message { headers, body, .. } in &arrived {
        let signed = headers.iter().map(|(name, value)| {
            let name: http::HeaderName = name.parse().unwrap();
            (name, http::HeaderValue::from_str(value).unwrap())
        });
        webhook.verify(body.as_bytes(), &signed.collect()).unwrap();
        assert!(!body.contains("payer_account"), "the payload is encrypted: {body}");
    }
    // The receiver's last response reaches the log a moment later.
    until("nothing waits to be sent again", || {
        let endpoint = shop.bank.client.endpoint(shop.merchant, Freshness::Linearizable);
        let endpoint = shop.bank.runtime.block_on(endpoint).unwrap();
        assert_eq!(endpoint.state, EndpointState::On);
        endpoint.retries.is_empty().then_some(())
    });
    opened_by_others(&cluster, shop.merchant, &arrived[0], &secret.signing[0], &secret.sealing[0]);
    a_posting_alone_is_sent_unless_they_are_left_out(&shop);
}

fn a_posting_alone_is_sent_unless_they_are_left_out(shop: &Shop) {
    let receiver = Receiver::start(|_, _| 200);
    let arrived = |word: &str| {
        receiver.messages().iter().filter(|message| message.body.contains(word)).count()
    };
    shop.change(&EndpointRequest::set(shop.merchant, &receiver.url));
    shop.tip();
    until("the tip's event arrives", || (arrived("account.credited") == 1).then_some(()));
    let filter = EventFilter::WithoutPostings;
    shop.change(&EndpointRequest::set_for(shop.merchant, &receiver.url, filter));
    let before = arrived("account.credited");
    shop.tip();
    shop.sell();
    until("the refund's event arrives", || (arrived("charge.refunded") > 0).then_some(()));
    assert_eq!(arrived("account.credited"), before);
}

fn kill_leaders(cluster: &mut Cluster) {
    let leaders: BTreeSet<u64> = [0, 1].map(|shard| cluster.leader_of(shard)).into();
    for leader in &leaders {
        cluster.kill_node(*leader);
        cluster.start_node(*leader);
    }
}

#[test]
fn a_sender_gets_one_event_for_each_envelope_across_a_leader_change() {
    let mut cluster = cluster();
    cluster.introduced();
    let Shop { bank, merchant, customer } = Shop::open(&cluster);
    let mut sent = BTreeSet::new();
    for number in 0..ENVELOPES {
        if number == ENVELOPES / 2 {
            kill_leaders(&mut cluster);
        }
        let new = NewEnvelope::new(customer, yuan(100), Split::Even(1));
        let made = bank.runtime.block_on(bank.client.send_envelope(&new)).unwrap();
        let claim = Request::claim_envelope(made.envelope.unwrap(), merchant);
        bank.runtime.block_on(bank.client.send(&claim)).unwrap();
        sent.insert(made.envelope.unwrap());
    }
    assert!(sent.iter().all(|envelope| envelope.order().slot() == customer.slot()));
    let reports = (EventFilter::WithoutPostings, 1_000);
    let told = until("the sender has every event", || {
        let events = bank.client.events_of(customer, None, reports);
        bank.runtime.block_on(events).ok().filter(|events| events.len() >= 3 * ENVELOPES)
    });
    let opened = until("each share has arrived", || {
        let events = bank.client.events_of(merchant, None, reports);
        bank.runtime.block_on(events).ok().filter(|events| events.len() == ENVELOPES)
    });
    assert!(opened.iter().all(|event| event.kind == "paycore.envelope.opened.v1"), "{opened:?}");
    let (made, told): (Vec<_>, Vec<_>) =
        told.iter().partition(|event| event.kind == "paycore.envelope.created.v1");
    let (paid, told): (Vec<&Event>, Vec<_>) =
        told.iter().partition(|event| event.kind == "paycore.envelope.paid.v1");
    assert_eq!((made.len(), paid.len()), (ENVELOPES, ENVELOPES));
    assert!(told.iter().all(|event| event.kind == "paycore.envelope.emptied.v1"), "{told:?}");
    let subjects: Vec<_> = told.iter().map(|event| event.subject.clone()).collect();
    assert_eq!(subjects.len(), ENVELOPES, "each once");
    let named = sent.iter().map(|envelope| format!("envelopes/{envelope}"));
    assert_eq!(subjects.iter().cloned().collect::<BTreeSet<_>>(), named.collect());

    let (code, shown, _) =
        cluster.run(&format!("event list {customer} --limit 1 --without-postings"));
    assert_eq!(code, 0);
    let line = format!(" envelope.created {} · ¥1.00 · evt_", made[0].subject);
    assert!(shown.contains(&line), "{shown}");
    let (code, _, said) = cluster.run(&format!("account close {merchant}"));
    assert_eq!(code, 3);
    assert!(said.contains("ACCOUNT_IN_USE: the account still has a balance\n"), "{said}");
    assert!(said.contains("pay out the balance"), "{said}");
}

/// Streams an account's events, and resumes whenever the stream breaks.
fn watch(cluster: &Cluster, account: AccountId) -> std::thread::JoinHandle<Vec<EventId>> {
    let endpoint = cluster.endpoint.clone();
    std::thread::spawn(move || {
        let bank = Bank::open(&endpoint);
        let mut told: Vec<EventId> = Vec::new();
        bank.runtime.block_on(async {
            while (told.len() as u64) < EVENTS {
                let watched = bank.client.watch_events(account, told.last().copied()).await;
                let Ok(events) = watched else { continue };
                let mut events = std::pin::pin!(events);
                while let Some(Ok(event)) = events.next().await {
                    told.push(event.id);
                    if told.len() as u64 == EVENTS {
                        return;
                    }
                    // Reconnect now and then.
                    if told.len().is_multiple_of(25) {
                        break;
                    }
                }
            }
        });
        told
    })
}

/// Verifies and decrypts a webhook with independent libraries, and compares it with the HTTP API's
/// event.
fn opened_by_others(
    cluster: &Cluster,
    account: AccountId,
    message: &Message,
    signing: &str,
    sealing: &str,
) {
    let Some(python) = std::env::var_os("PAYCORE_TEST_PYTHON") else {
        eprintln!(
            "left out: PAYCORE_TEST_PYTHON names no Python with standardwebhooks and cryptography"
        );
        return;
    };
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/outside/webhook.py");
    let mut reader = Command::new(python);
    reader.args([script, signing, sealing]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut reader = reader.spawn().unwrap();
    let sent = json!({ "headers": message.headers, "body": message.body });
    write!(reader.stdin.take().unwrap(), "{sent}").unwrap();
    let read = reader.wait_with_output().unwrap();
    assert!(read.status.success());
    let opened: Value = serde_json::from_slice(&read.stdout).unwrap();
    let (_, page) =
        get(&cluster.http, &format!("/v1/accounts/{account}/events?limit=1000")).unwrap();
    let page: Value = serde_json::from_str(&page).unwrap();
    let shown = page["data"].as_array().unwrap().iter().find(|event| event["id"] == message.id());
    assert_eq!(opened, shown.unwrap()["data"]);
}
