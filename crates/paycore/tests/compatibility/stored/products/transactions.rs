//! Transactions: held, posted and partly reversed, voided, expired and rejected, on four shards.

use serde_json::{Value, json};

use crate::stored::api::text;
use crate::stored::round::{RoundWriter, StoredRound, cny, transfer};

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

fn create(round: &mut RoundWriter<'_>, label: &str, body: Value) -> String {
    round.create(label, "transactions", body)
}

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let buyer = round.open("buyer", 0, 10_000);
    let courier = round.open("courier", 1, 0);
    let seller = round.open("seller", 2, 0);
    let sponsor = round.open("sponsor", 3, 10_000);
    let legs = [
        transfer(&buyer, &seller, 900),
        transfer(&seller, &courier, 100),
        transfer(&sponsor, &buyer, 50),
    ];
    let held = |ttl_ms: u64| json!({ "legs": legs, "ttl_ms": ttl_ms, "value_date": "2026-03-12" });
    create(round, "held transaction", held(DAY_MS));
    create(round, "unwanted transaction", held(DAY_MS));
    let voided = create(round, "voided transaction", held(DAY_MS));
    round.post(&format!("{voided}:void"), json!({}));
    let expired = create(round, "expired transaction", held(1));
    round.await_state(&expired, "expired");

    let share = |payee: &str, percent: &str| json!({ "credit_account": payee, "percent": percent });
    let shares = [share(&seller, "80"), share(&courier, "20")];
    let split = json!({ "debit_account": buyer, "amount": cny(1_000), "shares": shares });
    let body = json!({ "split": split, "memo": "Two cups", "metadata": { "order": "1042" } });
    let posted = create(round, "posted transaction", body);
    round.create("reversal", &format!("{posted}:reverse"), json!({ "amount": cny(300) }));
    let too_much = [transfer(&buyer, &seller, 1), transfer(&sponsor, &seller, 10_001)];
    round.reject("transactions", json!({ "legs": too_much }), "LEG_REJECTED");

    let paid = text(&round.post("transfers", transfer(&sponsor, &courier, 400))["transfer"]);
    round.post(&format!("{paid}/reversals"), json!({ "amount": cny(150) }));
    round.watch(&paid);
}

pub(super) fn finish(round: &StoredRound<'_>) {
    round.call("held transaction", ":post", json!({}));
    round.call("unwanted transaction", ":void", json!({}));
    round.await_state("held transaction", "posted");
    // The rest is 700, of which the seller has 560 and the courier 140.
    round.call("posted transaction", ":reverse", json!({ "rest": true }));
    assert_released(round, [-850 + 700, 800 - 560, 100 - 140, -50]);
}

pub(super) fn expire(round: &StoredRound<'_>) {
    round.await_state("held transaction", "expired");
    round.await_state("unwanted transaction", "expired");
    assert_released(round, [0; 4]);
}

fn assert_released(round: &StoredRound<'_>, gains: [i64; 4]) {
    for (label, gain) in ["buyer", "seller", "courier", "sponsor"].into_iter().zip(gains) {
        round.await_gain(label, gain);
        round.api().expect(round.name(label), "/held/amount", 0);
    }
}
