//! Back-dated transfers, balances by value date, and a closed period.

use serde_json::{Value, json};

use crate::stored::api::Request;
use crate::stored::round::{RoundWriter, StoredRound, transfer};

const CLOSED_THROUGH: &str = "2026-02-28";

fn dated(payer: &str, payee: &str, fen: i64, date: &str) -> Value {
    let mut body = transfer(payer, payee, fen);
    body["value_date"] = json!(date);
    body
}

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let payer = round.open("wire payer", 1, 10_000);
    let till = round.open("till", 2, 0);
    round.post("transfers", dated(&payer, &till, 3_000, "2026-04-10"));
    round.post("transfers", dated(&payer, &till, 500, "2026-03-05"));
    round.post("transfers", transfer(&payer, &till, 70));
    round.post("closed-period", json!({ "closed_through": CLOSED_THROUGH }));
    round.reject("transfers", dated(&payer, &till, 1, CLOSED_THROUGH), "PERIOD_CLOSED");
    round.watch("closed-period");
    for read in ["balances/2026-03-31", "balances/2026-04-10", "value-postings?to=2026-04-30"] {
        round.watch(&format!("{till}/{read}"));
    }
}

pub(super) fn finish(round: &StoredRound<'_>) {
    let (payer, till) = (round.name("wire payer"), round.name("till"));
    let closed = Request::post("transfers", "closed", dated(payer, till, 1, CLOSED_THROUGH));
    assert_eq!(round.api().send(&closed).answer["code"], "PERIOD_CLOSED");
    round.api().post("transfers", dated(payer, till, 20, "2026-03-01"));
    round.api().expect(&format!("{till}/balances/2026-03-31"), "/value_balance/amount", 520);
}
