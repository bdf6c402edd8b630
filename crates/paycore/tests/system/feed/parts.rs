//! A feed that is divided among consumers.

mod consumer;

use std::sync::Mutex;

use client::AccountId;
use client::feed::{DivideFeedRequest, WatchFeedBatchesRequest};
use futures::StreamExt;
use serde_json::{Value, json};

use self::consumer::{Api, Consumers, Events};
use super::stream::read_events;
use super::{open_accounts, pay};
use crate::support::bank::Bank;
use crate::support::{Cluster, PATIENCE, get, post, post_without_key, sample, until};

/// Makes events of each shape: postings with and without text and value dates, stored events, and references.
struct Load<'a> {
    cluster: &'a Cluster,
    bank: &'a Bank,
    accounts: &'a [AccountId],
    calls: usize,
}

impl Load<'_> {
    fn post(&mut self, path: &str, body: &Value) -> Value {
        self.calls += 1;
        let key = format!("call-{}", self.calls);
        let (status, body) = until("the call has an outcome", || {
            post(&self.cluster.http, path, &key, &body.to_string()).filter(|it| it.0 < 500)
        });
        assert!(status < 300, "{path}: {status} {body}");
        serde_json::from_str(&body).unwrap()
    }

    fn step(&mut self) {
        pay(self.bank, self.accounts, sample::size(48, 2_000));
        let [one, two, three] =
            [0, 1, 2].map(|it| self.accounts[(self.calls + it) % self.accounts.len()].to_string());
        let amount = json!({ "amount": 2, "currency": "CNY" });
        let mut transfer = json!({ "debit_account": one, "credit_account": two, "amount": amount });
        match self.calls % 3 {
            0 => transfer["value_date"] = json!("2024-03-10"),
            1 => transfer["memo"] = json!("rent"),
            _ => transfer["metadata"] = json!({ "order": "A-1" }),
        }
        self.post("/v1/transfers", &transfer);
        let envelope = json!({
            "sender_account": one, "amount": amount, "share_count": 2, "split": "even", "greeting": "新年快乐",
        });
        let envelope = self.post("/v1/envelopes", &envelope)["resource"].take();
        for receiver in [two, three] {
            let path = format!("/v1/{}:claim", envelope.as_str().unwrap());
            self.post(&path, &json!({ "receiver_account": receiver }));
        }
    }

    fn while_scaling_to(&mut self, groups: usize) {
        let cluster = self.cluster;
        std::thread::scope(|scope| {
            let command = format!("cluster scale --groups {groups} --yes --topology cluster.toml");
            let scaling = scope.spawn(move || cluster.run(&command));
            self.step();
            while !scaling.is_finished() {
                self.step();
            }
            let (code, out, err) = scaling.join().unwrap();
            assert_eq!(code, 0, "{out}{err}");
        });
    }
}

/// Each account's own list, which is read without the tenant's index and encoded by the gateway.
fn listed(cluster: &Cluster, accounts: &[AccountId]) -> Events {
    let of_account = |account: &AccountId| {
        let (mut events, mut query) = (Vec::new(), String::new());
        loop {
            let path = format!("/v1/accounts/{account}/events?limit=1000{query}");
            let mut page: Value =
                serde_json::from_str(&get(&cluster.http, &path).unwrap().1).unwrap();
            events.append(page["data"].as_array_mut().unwrap());
            if page["has_more"] != true {
                return (format!("accounts/{account}"), events);
            }
            query = format!("&cursor={}", page["next_cursor"].as_str().unwrap());
        }
    };
    accounts.iter().map(of_account).collect()
}

fn count(events: &Events) -> usize {
    events.values().map(Vec::len).sum()
}

/// Waits until the stored events are exactly the listed ones.
fn await_all(cluster: &Cluster, accounts: &[AccountId], stored: &Mutex<Events>) {
    let mut seen = 0;
    loop {
        let more = || Some(stored.lock().unwrap().clone()).filter(|now| count(now) > seen);
        let stored = until(&format!("more than {seen} events arrive"), more);
        let listed = listed(cluster, accounts);
        for (account, events) in &stored {
            for (number, event) in events.iter().enumerate() {
                assert_eq!(Some(event), listed[account].get(number), "event {number} of {account}");
            }
        }
        seen = count(&stored);
        if seen == count(&listed) {
            return;
        }
    }
}

fn divide(cluster: &Cluster, parts: usize, cursors: &[String]) -> Vec<String> {
    let cursors: String = cursors.iter().map(|it| format!(" --cursor {it}")).collect();
    let divided = cluster.json(&format!("feed divide --parts {parts}{cursors}"));
    serde_json::from_value(divided["cursors"].clone()).unwrap()
}

#[test]
fn four_consumers_that_are_killed_and_regrouped_as_two_get_each_event_once() {
    // History leaves memory early, so events are read from volumes too.
    let store = format!("[store]\ncheckpoint_log_bytes = {}\n", sample::size(100_000, 2_000_000));
    let builder = Cluster::builder().nodes(3).shards(sample::size(4, 8)).groups(1);
    let cluster = &builder.config(&store).start();
    cluster.introduced();
    let bank = &Bank::open(&cluster.endpoint);
    let accounts = &open_accounts(bank);
    let mut load = Load { cluster, bank, accounts, calls: 0 };
    load.step();

    // One consumer has read a part of the whole feed, with the stream and the cursor of earlier releases.
    let (mut whole, mut stored) = (String::new(), Events::new());
    for event in read_events(cluster, &mut whole, 70) {
        stored.entry(event["source"].as_str().unwrap().to_owned()).or_default().push(event);
    }
    let stored = &Mutex::new(stored);
    let consumers = Consumers { cluster, bank, stored };

    let apis = [Api::GrpcBatches, Api::HttpBatches, Api::Cli, Api::GrpcBatches];
    let four = apis.into_iter().zip(divide(cluster, 4, &[whole])).collect();
    let mut last = consumers.run(four, |kills| {
        for groups in [2, 1, 4, 3, 8, 1].into_iter().take(sample::size(2, 6)) {
            let before = kills();
            load.while_scaling_to(groups);
            until("every consumer is killed", || {
                (kills() > before).then_some(()).or_else(|| {
                    load.step();
                    None
                })
            });
        }
    });
    load.step();

    last.reverse();
    let two = apis.into_iter().zip(divide(cluster, 2, &last)).collect();
    consumers.run(two, |_| {
        load.step();
        await_all(cluster, accounts, stored);
    });

    // A reader that comes late finds the same events.
    let stored = &Mutex::default();
    let late = vec![(Api::GrpcBatches, String::new())];
    Consumers { cluster, bank, stored }.run(late, |_| await_all(cluster, accounts, stored));
    eprintln!("{} events", count(&stored.lock().unwrap()));
}

#[test]
fn batches_carry_many_events_and_wrong_cursors_are_refused() {
    let cluster = &Cluster::builder().nodes(1).shards(2).groups(1).start();
    cluster.introduced();
    let bank = Bank::open(&cluster.endpoint);
    pay(&bank, &open_accounts(&bank), 1_200);

    let request = DivideFeedRequest { parts: 2, ..Default::default() };
    let parts = bank.runtime.block_on(bank.client.divide_feed(request)).unwrap();
    assert_eq!(parts, divide(cluster, 2, &[]));
    let types = vec!["account.debited".to_owned()];
    let mut batches =
        bank.client.feed_batches(WatchFeedBatchesRequest { types, ..Default::default() });
    let mut sizes = Vec::new();
    while sizes.iter().sum::<usize>() < 1_200 {
        let batch =
            bank.runtime.block_on(async { tokio::time::timeout(PATIENCE, batches.next()).await });
        let events = batch.unwrap().unwrap().unwrap().events;
        assert!(events.iter().all(|it| it.r#type == "paycore.account.debited.v1"));
        sizes.push(events.len());
    }
    assert!(sizes[0] == 0 && sizes.len() < 10 && sizes.iter().sum::<usize>() == 1_200, "{sizes:?}");

    let whole = divide(cluster, 1, &parts);
    for (body, said) in [
        (json!({ "parts": 3 }), "use 1 to 2"),
        (json!({ "parts": 1, "cursors": [parts[0]] }), "lacks part 2 of 2"),
        (json!({ "parts": 1, "cursors": [parts[0], parts[1], parts[0]] }), "/cursors/2"),
        (json!({ "parts": 1, "cursors": [whole[0], parts[1]] }), "another division"),
        (json!({ "parts": 1, "cursors": [parts[0], "abc"] }), "not from this tenant's feed"),
    ] {
        let (status, text) =
            post_without_key(&cluster.http, "/v1/feed:divide", &body.to_string()).unwrap();
        assert!(
            status == 400 && text.contains("INVALID_FIELD") && text.contains(said),
            "{body}: {text}"
        );
    }
}
