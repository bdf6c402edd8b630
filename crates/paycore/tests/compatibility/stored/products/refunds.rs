//! A settled charge with metadata and a numbered refund. It is dormant.

use serde_json::json;

use crate::stored::round::{RoundWriter, StoredRound, cny};

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let merchant = round.open("refunding merchant", 3, 0);
    let buyer = round.open("refunded buyer", 1, 5_000);
    let basket = format!("B-{}", round.number());
    let terms = json!({ "merchant_account": merchant, "amount": cny(5_000), "memo": "Tea", "metadata": { "basket": basket } });
    let charge = round.create("dormant charge", "charges", terms);
    round.post(&format!("{charge}:pay"), json!({ "payer_account": buyer, "amount": cny(5_000) }));
    let refund = json!({ "units_minor": 1_000, "out_refund_no": "R-1" });
    round.create("numbered refund", &format!("{charge}:refund"), refund);
    round.post(&format!("{charge}:settle"), json!({}));
    round.await_state(&charge, "settled");
    round.watch(&format!("{merchant}/refunds/R-1"));
    round.watch(&format!("refunds?charge={charge}"));
}

/// The first number is used up, and refunds nothing again.
pub(super) fn finish(round: &StoredRound<'_>) {
    for (number, fen) in [("R-1", 1_000), ("R-2", 4_000)] {
        round.call(
            "dormant charge",
            ":refund",
            json!({ "units_minor": fen, "out_refund_no": number }),
        );
    }
    round.await_gain("refunded buyer", 4_000);
}
