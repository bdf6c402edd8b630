//! Webhook endpoints: an active one with a rotated secret, and a stopped one.
//!
//! A stored URL names a port of the recording. Nothing is ever sent there: no delivery is pending,
//! the accounts have no timers, and `finish` replaces the URL before it causes an event.

use serde_json::json;

use crate::stored::api::text;
use crate::stored::round::{RoundWriter, StoredRound, transfer};
use crate::support::until;

const ACCOUNTS: [&str; 2] = ["account with an endpoint", "account with a stopped endpoint"];

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let payer = round.open("endpoint payer", 0, 1_000);
    let url = round.deployment.receiver.url.clone();
    let [active, stopped] = ACCOUNTS.map(|label| {
        let account = round.open(label, 1, 0);
        round.post(&format!("{account}/endpoint:set"), json!({ "url": url }));
        round.post("transfers", transfer(&payer, &account, 10));
        round.api().expect(&format!("{account}/endpoint"), "/deliveries/0/status", 200);
        round.watch(&format!("{account}/endpoint"));
        round.watch(&format!("{account}/endpoint/secret"));
        account
    });
    round.post(&format!("{active}/endpoint:rotate"), json!({ "keep_old_keys": true }));
    round.post(&format!("{stopped}/endpoint:stop"), json!({}));
}

pub(super) fn finish(round: &StoredRound<'_>) {
    let receiver = &round.deployment.receiver;
    for label in ACCOUNTS {
        let account = round.name(label);
        round.call(label, "/endpoint:set", json!({ "url": receiver.url }));
        round.api().post("transfers", transfer(round.name("endpoint payer"), account, 20));
        let events = round.api().get(&format!("{account}/events?limit=100"));
        let event = text(&events["data"].as_array().unwrap().last().unwrap()["id"]);
        until("the new event is delivered", || {
            receiver.messages().iter().any(|message| message.id() == event).then_some(())
        });
        until("the delivery is recorded, at any feature level", || {
            let endpoint = round.api().get(&format!("{account}/endpoint"));
            endpoint["deliveries"].as_array()?.iter().any(|it| it["event"] == event).then_some(())
        });
        let secrets = format!("{account}/endpoint/secret");
        let recorded = &round.recording.read(&secrets)["signing_secrets"][0];
        assert_eq!(&round.api().get(&secrets)["signing_secrets"][0], recorded);
    }
}
