//! Charges: unpaid, closed, paid, partly refunded, shared, settled, and in a merchant's buckets.
//!
//! The fee is 0.6 %.

use serde_json::{Value, json};

use crate::stored::round::{RoundWriter, StoredRound, cny};

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let merchant = round.open("merchant", 1, 0);
    let buyer = round.open("buyer", 2, 200_000);
    let partner = round.open("partner", 0, 0);

    round.create("unpaid charge", "charges", charge(&merchant, 3_000, "A-1"));
    let closed = round.create("closed charge", "charges", charge(&merchant, 4_000, "A-2"));
    round.post(&format!("{closed}:close"), json!({}));

    let mut paid = |label: &str, body: Value| {
        let payment = json!({ "payer_account": buyer, "amount": body["amount"] });
        let charge = round.create(label, "charges", body);
        round.post(&format!("{charge}:pay"), payment);
        charge
    };
    let shared_charge =
        |fen: i64| json!({ "merchant_account": merchant, "amount": cny(fen), "is_shared": true });
    let refunded = paid("paid charge", charge(&merchant, 10_000, "A-3"));
    let shared = paid("shared charge", shared_charge(20_000));
    let settled = paid("settled charge", shared_charge(5_000));
    round.post(&format!("{refunded}:refund"), json!({ "units_minor": 1_000 }));
    let shares = [json!({ "account": partner, "units_minor": 2_000 })];
    round.post(&format!("{shared}:share"), json!({ "shares": shares }));
    round.api().expect(&partner, "/posted/amount", 2_000);
    round
        .post(&format!("{shared}:return-share"), json!({ "account": partner, "amount": cny(500) }));
    round.post(&format!("{settled}:settle"), json!({}));
    round.await_state(&settled, "settled");

    let mall = round.open_with("merchant with buckets", 0, json!({ "buckets": 4 }));
    let in_bucket = round.create("charge in a bucket", "charges", charge(&mall, 7_000, "B-1"));
    round
        .post(&format!("{in_bucket}:pay"), json!({ "payer_account": buyer, "amount": cny(7_000) }));
    round.watch(&format!("{mall}/pending"));
}

fn charge(merchant: &str, fen: i64, trade_number: &str) -> Value {
    json!({ "merchant_account": merchant, "amount": cny(fen), "out_trade_no": trade_number })
}

pub(super) fn finish(round: &StoredRound<'_>) {
    let payment = json!({ "payer_account": round.name("buyer"), "amount": cny(3_000) });
    round.call("unpaid charge", ":pay", payment);
    round.await_state("unpaid charge", "paid");
    round.call("paid charge", ":refund", json!({ "units_minor": 9_000 }));
    round.api().expect(round.name("paid charge"), "/refunded/amount", 10_000);
    round.call("charge in a bucket", ":refund", json!({ "units_minor": 7_000 }));
    round.call("settled charge", ":refund", json!({ "units_minor": 1_000 }));
    round.call("shared charge", ":settle", json!({}));
    round.await_state("shared charge", "settled");
    round.await_gain("buyer", -3_000 + 9_000 + 7_000 + 1_000);
    round.await_gain("merchant", (20_000 - 120 - 1_500) - (1_000 - 6));
}

pub(super) fn expire(round: &StoredRound<'_>) {
    round.await_state("unpaid charge", "closed");
    for label in ["paid charge", "shared charge", "charge in a bucket"] {
        round.await_state(label, "settled");
    }
    round.await_gain("merchant", (9_000 - 54) + (20_000 - 120 - 1_500));
    round.await_gain("merchant with buckets", 7_000 - 42);
    round.await_gain("buyer", 0);
}
