//! The endpoint of a whole tenant.

use std::collections::BTreeSet;

use client::{AccountId, Request};
use serde_json::Value;

use super::{SHARDS, cluster, fen, open_accounts, pay, restart_a_leader, send_all};
use crate::support::bank::Bank;
use crate::support::receiver::{Message, Receiver};
use crate::support::{Cluster, post, until};

/// The ids of the accounts' events of one type.
fn ids_of(bank: &Bank, accounts: &[AccountId], kind: &str) -> BTreeSet<String> {
    let events = |id: &AccountId| bank.runtime.block_on(bank.client.events(*id, None, 1_000));
    let events = accounts.iter().flat_map(|id| events(id).unwrap());
    events.filter(|event| event.kind.contains(kind)).map(|event| event.id.to_string()).collect()
}

/// Waits until exactly these events have arrived, each signed with the newest secret.
fn receives(cluster: &Cluster, receiver: &Receiver, ids: &BTreeSet<String>) {
    let messages = until("every event arrives", || {
        let messages = receiver.messages();
        let taken = messages.iter().filter(|message| message.status == 200).map(Message::id);
        let taken: BTreeSet<String> = taken.map(str::to_owned).collect();
        assert!(taken.is_subset(ids), "unwanted: {:?}", taken.difference(ids));
        (taken == *ids).then_some(messages)
    });
    let secret = &cluster.json("feed webhook secret")["signing_secrets"][0];
    let webhook = standardwebhooks::Webhook::new(secret.as_str().unwrap()).unwrap();
    for Message { headers, body, .. } in &messages {
        let headers = headers.iter().map(|(name, value)| {
            (name.parse::<http::HeaderName>().unwrap(), value.parse().unwrap())
        });
        webhook.verify(body.as_bytes(), &headers.collect()).unwrap();
    }
}

#[test]
fn every_shard_delivers_the_wanted_types_under_one_secret() {
    let mut cluster = cluster();
    let bank = Bank::open(&cluster.endpoint);
    let accounts = open_accounts(&bank);
    let (_, _, said) = cluster.run("feed webhook show");
    assert!(said.contains("has no webhook endpoint"), "{said}");

    // The first attempt of some events fails, and is repeated after 15 seconds.
    let receiver =
        Receiver::start(|id, before| if before == 0 && id.ends_with('7') { 503 } else { 200 });
    let body = format!(r#"{{"url": "{}", "types": ["account.credited"]}}"#, receiver.url);
    let set = || post(&cluster.http, "/v1/endpoint:set", "first", &body).unwrap();
    assert_eq!(set().0, 200);
    cluster.json("feed webhook rotate --keep-old-keys");
    assert_eq!(serde_json::from_str::<Value>(&set().1).unwrap()["replayed"], true);
    for _ in 0..20 {
        pay(&bank, &accounts, 10);
    }
    restart_a_leader(&mut cluster, 1);
    pay(&bank, &accounts, accounts.len());
    let credited = ids_of(&bank, &accounts, "credited");
    let shards: BTreeSet<_> = credited.iter().map(|id| id.split('-').next()).collect();
    assert_eq!(shards.len(), usize::from(SHARDS));
    receives(&cluster, &receiver, &credited);

    // A stopped endpoint gets the events that it missed, even behind more filtered-out events than
    // one round reads.
    cluster.json(&format!("feed webhook set {}", receiver.url));
    assert_eq!(cluster.json("feed webhook show")["types"][0], "account.credited");
    let (_, _, said) =
        cluster.run(&format!("feed webhook set {} --type charge.payed", receiver.url));
    assert!(said.contains("the nearest is charge.paid"), "{said}");
    cluster.json("feed webhook stop");
    let shown = cluster.json("feed webhook show");
    assert_eq!((&shown["state"], &shown["is_incomplete"]), (&"off".into(), &false.into()));
    pay(&bank, &accounts, 1_000);
    let open = |_| Request::open_account(client::Currency::CNY).with_opening(fen(1).amount);
    let later = send_all(&bank, &(0..10).map(open).collect::<Vec<_>>());
    let later: Vec<_> = later.iter().map(|posted| posted.account.unwrap()).collect();
    let second = Receiver::start(|_, _| 200);
    cluster.json(&format!("feed webhook set {} --type account.opened", second.url));
    let mut opened = ids_of(&bank, &later, "opened");
    let has_all = |ids: &BTreeSet<String>| {
        let messages = second.messages();
        ids.iter().all(|id| messages.iter().any(|message| message.id() == id)).then_some(())
    };
    until("the missed events arrive", || has_all(&opened));

    cluster.json("feed webhook replay --since 2020-01-01T00:00:00Z");
    opened.extend(ids_of(&bank, &accounts, "opened"));
    until("the earlier events arrive", || has_all(&opened));
    assert!(second.messages().iter().all(|message| !message.body.contains("debited")));
}
