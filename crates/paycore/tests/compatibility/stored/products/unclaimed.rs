//! Unclaimed money: envelope shares whose receivers, on another shard, could not be credited.

use serde_json::{Value, json};

use crate::stored::api::{Api, eventually, text};
use crate::stored::round::{RoundWriter, StoredRound, cny, shard_of};
use crate::support::late_claim;

const SHARE: i64 = 250;

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let sender = round.open("unclaimed sender", 1, 3 * SHARE);
    let body = json!({ "sender_account": sender, "amount": cny(3 * SHARE), "share_count": 3, "split": "even" });
    let envelope = round.create("unclaimed envelope", "envelopes", body);
    let shards = round.deployment.shards;
    let other_shard = (shard_of(&envelope, shards) + 1) % shards;

    for label in ["released share", "unreleased share"] {
        let closed = round.open(&format!("receiver of the {label}"), other_shard, 0);
        round.post(&format!("{closed}:close"), json!({}));
        let order = claim(round, &envelope, &closed);
        round.label(label, &order);
        if label == "released share" {
            round.post(&format!("{order}:release"), json!({ "credit_account": sender }));
        }
    }

    // This share is offered again a day later, and then arrives.
    let frozen = round.open("unfrozen claimant", other_shard, 0);
    round.post(&format!("{frozen}:freeze"), json!({ "scope": "all", "authority": "judicial" }));
    claim(round, &envelope, &frozen);
    round.post(&format!("{frozen}:unfreeze"), json!({ "authority": "judicial" }));
    round.api().expect(&sender, "/posted/amount", SHARE);
    round.watch("unclaimed");
}

/// Claims a share that cannot be credited. Returns the order that keeps it.
fn claim(round: &mut RoundWriter<'_>, envelope: &str, receiver: &str) -> String {
    round.post("batches", late_claim(envelope, receiver));
    eventually("the share is unclaimed", || {
        let orders = list(round.api());
        let order = orders.iter().find(|order| order["receiver_account"] == receiver);
        order.map(|order| text(&order["name"])).ok_or_else(|| orders.clone())
    })
}

/// All pages of unclaimed money.
fn list(api: &Api) -> Vec<Value> {
    let next = |page: &Value| {
        let cursor = page["next_cursor"].as_str()?;
        Some(api.get(&format!("unclaimed?cursor={cursor}")))
    };
    let pages = std::iter::successors(Some(api.get("unclaimed")), next);
    pages.flat_map(|page| page["data"].as_array().unwrap().clone()).collect()
}

pub(super) fn finish(round: &StoredRound<'_>) {
    let body = json!({ "credit_account": round.name("unclaimed sender") });
    round.call("unreleased share", ":release", body);
    round.await_gain("unclaimed sender", SHARE);
}

pub(super) fn expire(round: &StoredRound<'_>) {
    round.await_gain("unfrozen claimant", SHARE);
}
