//! An HTTP client's ids and cursors keep working while groups split and merge.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

use std::collections::BTreeSet;

use client::{AccountId, Amount, Currency, Request};
use ledger::Shards;
use serde_json::{Value, json};

use crate::feed::stream::read_events;
use crate::support::bank::Bank;
use crate::support::receiver::Receiver;
use crate::support::{Cluster, get, post, until};

const SHARDS: u16 = 4;

/// Pays from shard to shard in turn, and remembers each transfer's name. It never retries, because
/// a regrouping must be invisible to clients.
struct Payer {
    http: String,
    accounts: Vec<AccountId>,
    names: Vec<String>,
}

impl Payer {
    /// Opens an account on each shard.
    fn new(cluster: &Cluster) -> Self {
        let slot = |shard| Shards::new(SHARDS).unwrap().first_slot(shard);
        let account =
            |shard| AccountId::in_slot(0x0192_0000_0000_7000_8000_0000_0000_1000, slot(shard));
        let accounts: Vec<_> = (0..SHARDS).map(account).collect();
        let bank = Bank::open(&cluster.endpoint);
        for id in &accounts {
            let open = Request::open_account(Currency::CNY)
                .with_account(*id)
                .with_opening(Amount::from_minor(100).unwrap());
            bank.answers(&[&open]).remove(0).unwrap();
        }
        Self { http: cluster.http.clone(), accounts, names: Vec::new() }
    }

    fn account(&self, number: usize) -> String {
        self.accounts[number % self.accounts.len()].to_string()
    }

    fn get(&self, path: &str) -> Value {
        success(get(&self.http, path))
    }

    fn send(&self, number: usize) -> Value {
        let body = json!({
            "debit_account": self.account(number),
            "credit_account": self.account(number + 1),
            "amount": {"amount": 1, "currency": "CNY"},
        });
        success(post(&self.http, "/v1/transfers", &format!("pay-{number}"), &body.to_string()))
    }

    /// Pays, and reads the transfer back.
    fn pay(&mut self) {
        let name = text(&self.send(self.names.len())["transfer"]);
        assert!(!self.names.contains(&name), "{name} is used twice");
        assert_eq!(self.get(&format!("/v1/{name}"))["state"], "posted");
        self.names.push(name);
    }
}

#[track_caller]
fn success(response: Option<(u16, String)>) -> Value {
    let (status, body) = response.unwrap();
    assert!(status < 300, "{status} {body}");
    serde_json::from_str(&body).unwrap()
}

#[track_caller]
fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

/// A payment within a group takes one log entry. Between groups, the payer's log alone takes two.
/// Timers log entries too, so one undisturbed payment is enough.
fn assert_a_payment_takes_one_entry(cluster: &Cluster, payer: &mut Payer) {
    let last_entry = || cluster.status(cluster.leader()).unwrap().last_log_index;
    until("a payment between two shards takes one entry", || {
        let before = last_entry();
        payer.pay();
        (last_entry() == before + 1).then_some(())
    });
}

fn scale_while_paying(cluster: &Cluster, payer: &mut Payer, groups: usize) {
    std::thread::scope(|scope| {
        let command = format!("cluster scale --groups {groups} --yes --topology cluster.toml");
        let scaling = scope.spawn(move || cluster.run(&command));
        while !scaling.is_finished() {
            payer.pay();
        }
        let (code, out, err) = scaling.join().unwrap();
        assert_eq!(code, 0, "{out}{err}");
    });
    let group = |shard| cluster.status_of(cluster.leader_of(shard), shard).unwrap().group_id;
    assert_eq!((0..u32::from(SHARDS)).map(group).collect::<BTreeSet<_>>().len(), groups);
    (0..SHARDS).for_each(|_| payer.pay());
}

/// Ends a day, and returns the hashes on which the replicas of each shard and of the meta group agree.
fn seal_day(cluster: &Cluster, date: &str) -> Vec<String> {
    cluster.json("clock advance 1d");
    crate::books::agreed_hashes(cluster, date, usize::from(SHARDS) + 1)
}

#[test]
fn keys_names_cursors_webhooks_and_books_outlast_splits_and_merges() {
    let builder = Cluster::builder().nodes(3).shards(SHARDS).groups(1).webhooks();
    let cluster = builder.config("[test_clock]\nstart = \"2027-03-01\"\n").start();
    cluster.introduced();
    let mut payer = Payer::new(&cluster);
    (0..8).for_each(|_| payer.pay());
    assert_a_payment_takes_one_entry(&cluster, &mut payer);
    let mut hashes = seal_day(&cluster, "2027-03-01");

    let postings = format!("/v1/accounts/{}/postings", payer.account(3));
    let pages = ["/v1/transfers", "/v1/accounts", postings.as_str()].map(|list| {
        let cursor = text(&payer.get(&format!("{list}?limit=2"))["next_cursor"]);
        format!("{list}?cursor={cursor}")
    });
    let rows = |payer: &Payer, page: &str| -> Vec<String> {
        let name = |row: &Value| text(row.get("transfer").unwrap_or(&row["name"]));
        payer.get(page)["data"].as_array().unwrap().iter().map(name).collect()
    };
    let old_rows = pages.each_ref().map(|page| rows(&payer, page));
    assert!(old_rows.iter().all(|rows| !rows.is_empty()));
    let (mut cursor, mut credits) = (String::new(), BTreeSet::new());
    read_events(&cluster, &mut cursor, payer.accounts.len() + 2 * payer.names.len());
    let receiver = Receiver::start(|_, _| 200);
    cluster.json(&format!("feed webhook set {} --type account.credited", receiver.url));

    for groups in [3, 1] {
        let paid = payer.names.len();
        scale_while_paying(&cluster, &mut payer, groups);
        for number in (0..4).chain(paid - 4..paid) {
            let (again, name) = (payer.send(number), &payer.names[number]);
            assert!(again["replayed"] == true && again["transfer"] == **name, "{again}");
            assert_eq!(payer.get(&format!("/v1/{name}"))["name"], **name);
        }
        assert_eq!(pages.each_ref().map(|page| rows(&payer, page)), old_rows);

        let (new, before) = (payer.names.len() - paid, credits.len());
        let mut events = read_events(&cluster, &mut cursor, 2 * new);
        events.retain(|event| event["type"] == "paycore.account.credited.v1");
        credits.extend(events.iter().map(|event| text(&event["id"])));
        assert_eq!(credits.len(), before + new, "the feed has each credit once");
        until("each credit arrives as a webhook", || {
            let ids: BTreeSet<_> =
                receiver.messages().iter().map(|sent| sent.id().to_owned()).collect();
            ids.is_superset(&credits).then_some(())
        });
    }

    cluster.json("feed webhook stop");
    assert_a_payment_takes_one_entry(&cluster, &mut payer);
    success(post(&cluster.http, &format!("/v1/{}:reverse", payer.names[3]), "undo", ""));
    hashes.extend(seal_day(&cluster, "2027-03-02"));
    let export = crate::books::export_over_http(&cluster);
    std::fs::write(cluster.home.path().join("books.jsonl"), export).unwrap();
    let (code, out, err) =
        cluster.run(&format!("audit verify books.jsonl --trusted-hash {}", hashes.join(",")));
    assert!(code == 0 && out.starts_with("VERIFIED hash chain"), "{out}{err}");
}
