//! Red envelopes: an open one of each split, an empty one and an expired one.

use serde_json::{Value, json};

use crate::stored::round::{RoundWriter, StoredRound, cny};

const OPEN: [&str; 3] = ["lucky envelope", "even envelope", "directed envelope"];

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let sender = round.open("envelope sender", 0, 50_000);
    let first = round.open("first claimant", 1, 0);
    let second = round.open("second claimant", 2, 0);
    let two_shares = |fen: i64, split: &str| {
        let amount = cny(fen);
        json!({ "sender_account": sender, "amount": amount, "share_count": 2, "split": split })
    };
    let mut directed = two_shares(700, "directed");
    directed["receivers"] = json!([
        { "account": first, "units_minor": 300 },
        { "account": second, "units_minor": 400 },
    ]);
    let bodies = [two_shares(8_888, "lucky"), two_shares(1_000, "even"), directed];
    for (label, body) in OPEN.into_iter().zip(bodies) {
        let envelope = round.create(label, "envelopes", body);
        round.post(&format!("{envelope}:claim"), claim(&first));
    }

    let empty = round.create("empty envelope", "envelopes", two_shares(600, "lucky"));
    round.post(&format!("{empty}:claim"), claim(&first));
    round.post(&format!("{empty}:claim"), claim(&second));

    let mut short = two_shares(200, "even");
    short["ttl_ms"] = json!(1);
    let expired = round.create("expired envelope", "envelopes", short);
    round.await_state(&expired, "expired");
    round.api().expect(&sender, "/posted/amount", 50_000 - 700 - 8_888 - 1_000 - 600);
}

pub(super) fn finish(round: &StoredRound<'_>) {
    for label in OPEN {
        round.call(label, ":claim", claim(round.name("second claimant")));
        round.await_state(label, "empty");
    }
    round.await_gain("second claimant", remaining(round));
    round.await_gain("envelope sender", 0);
}

pub(super) fn expire(round: &StoredRound<'_>) {
    for label in OPEN {
        round.await_state(label, "expired");
    }
    round.await_gain("envelope sender", remaining(round));
    round.await_gain("second claimant", 0);
}

fn claim(receiver: &str) -> Value {
    json!({ "receiver_account": receiver })
}

/// What the open envelopes held when they were recorded.
fn remaining(round: &StoredRound<'_>) -> i64 {
    let recorded = OPEN.map(|label| round.recording.read(round.name(label)));
    let sum = recorded.iter().map(|read| read["remaining"]["amount"].as_i64().unwrap()).sum();
    assert!(sum > 500 + 400, "each has one share left");
    sum
}
