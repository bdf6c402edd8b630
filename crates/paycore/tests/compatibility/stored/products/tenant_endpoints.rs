//! A tenant's webhook endpoint. The tenant has no account, so nothing is sent to the stored URL.

use serde_json::json;

use crate::stored::api::{Request, text};
use crate::stored::round::{RoundWriter, StoredRound};
use crate::support::until;

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let tenant = 100 + round.number();
    let words = format!("keys new --tenant {tenant} --scope tenant --name hooks-{tenant}");
    let key = text(&round.deployment.cli(&words)["key"]);
    round.label("webhook tenant's key", &key);
    let set = round.request("endpoint:set", json!({ "url": round.deployment.receiver.url }));
    round.send(&Request { api_key: Some(key.clone()), ..set }).success();
    for path in ["endpoint", "endpoint/secret"] {
        round.watch_request(Request { api_key: Some(key.clone()), ..Request::get(path) });
    }
}

pub(super) fn finish(round: &StoredRound<'_>) {
    let receiver = &round.deployment.receiver;
    let post = |path, body| {
        let api_key = Some(round.name("webhook tenant's key").to_owned());
        round.api().send(&Request { api_key, ..Request::post(path, path, body) }).success()
    };
    post("endpoint:set", json!({ "url": receiver.url }));
    let account = text(&post("accounts", json!({ "currency_code": "CNY" }))["resource"]);
    until("the new account's event is delivered", || {
        receiver.messages().iter().any(|message| message.body.contains(&account)).then_some(())
    });
    post("endpoint:stop", json!({}));
}
