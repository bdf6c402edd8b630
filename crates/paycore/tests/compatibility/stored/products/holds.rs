//! Holds: partly posted and still active, posted, voided and expired.

use serde_json::json;

use crate::stored::round::{RoundWriter, StoredRound, transfer};

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let payer = round.open("hold payer", 1, 10_000);
    let payee = round.open("hold payee", 2, 0);
    let mut place = |label: &str, fen: i64, ttl_ms: u64| {
        let mut body = transfer(&payer, &payee, fen);
        body["ttl_ms"] = json!(ttl_ms);
        round.create(label, "holds", body)
    };
    let active = place("active hold", 1_000, DAY_MS);
    let posted = place("posted hold", 300, DAY_MS);
    let voided = place("voided hold", 400, DAY_MS);
    let expired = place("expired hold", 500, 1);
    round.post(&format!("{active}:post"), json!({ "units_minor": 200 }));
    round.post(&format!("{posted}:post"), json!({}));
    round.post(&format!("{voided}:void"), json!({}));
    round.await_state(&expired, "expired");
}

pub(super) fn finish(round: &StoredRound<'_>) {
    round.call("active hold", ":post", json!({}));
    round.await_state("active hold", "posted");
    round.await_gain("hold payer", -800);
    round.await_gain("hold payee", 800);
}

pub(super) fn expire(round: &StoredRound<'_>) {
    round.await_state("active hold", "expired");
    round.api().expect(round.name("hold payer"), "/held/amount", 0);
    round.await_gain("hold payer", 0);
    round.await_gain("hold payee", 0);
}
