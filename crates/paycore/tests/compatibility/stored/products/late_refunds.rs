//! A refund that has reached the closure of a closed wallet.

use serde_json::json;

use crate::stored::round::{RoundWriter, StoredRound, cny};

const PRICE: i64 = 800;
const REFUNDED: i64 = 300;

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let (merchant, wallet) = (round.name("kiosk"), round.open("former customer", 2, PRICE));
    let terms = json!({ "merchant_account": merchant, "amount": cny(PRICE) });
    let charge = round.create("charge of a closed wallet", "charges", terms);
    round.post(&format!("{charge}:pay"), json!({ "payer_account": wallet, "amount": cny(PRICE) }));
    round.post(&format!("{wallet}:close"), json!({}));
    round.post(&format!("{charge}:refund"), json!({ "units_minor": REFUNDED }));
    round.post(&format!("{charge}:settle"), json!({}));
    round.await_state(&charge, "settled");
    let closure = format!("{wallet}/closure");
    round.api().expect(&closure, "/unclaimed/amount", REFUNDED);
    round.watch(&closure);
}

pub(super) fn finish(round: &StoredRound<'_>) {
    let closure = format!("{}/closure", round.name("former customer"));
    round.api().expect(&closure, "/unclaimed/amount", REFUNDED);
}
