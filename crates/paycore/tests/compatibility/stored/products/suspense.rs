//! Reconciliation orders: unasked and unlisted payments, their clearings, and bank settlements.

use jiff::SignedDuration;
use jiff::tz::TimeZone;
use serde_json::{Value, json};

use crate::stored::deployment::PAYING_BANK;
use crate::stored::round::{RoundWriter, StoredRound, cny, transfer};

const LIST: &str = "suspense?currency_code=CNY";

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let number = round.number();
    let owner = round.open("suspense owner", 0, 5_000);
    let debtor = round.open("suspense debtor", 1, 0);
    let cases = [("cleared", 110, true), ("taken-in", 220, true), ("paid-out", 330, false)];
    for (case, fen, is_funding) in cases {
        let reference = format!("{case}-{number}");
        let body = json!({ "bank": PAYING_BANK, "reference": reference, "amount": cny(fen), "is_funding": is_funding });
        round.post("suspense:write-down", body);
    }
    round.post("suspense:clear", clearing("cleared", number, &owner));
    // The clearing order is created, and stays open because the debtor cannot pay it yet.
    round.reject("suspense:clear", clearing("paid-out", number, &debtor), "INSUFFICIENT");

    let card = format!("banks/{PAYING_BANK}/cards/tok_{number}");
    let body = json!({ "payer_account": owner, "card": card, "amount": cny(1_000) });
    let repayment = round.create("corrected repayment", "repayments", body);
    round.await_state(&repayment, "done");
    // Not recorded for replay: a repeated correction is answered `ORDER_EXISTS`, under any key.
    round
        .api()
        .post(&format!("{repayment}:correct"), json!({ "bank": PAYING_BANK, "listed_minor": 600 }));

    let earlier = round.now - SignedDuration::from_hours(24 * (i64::from(number) + 1));
    let date = earlier.to_zoned_datetime(TimeZone::UTC).date().to_string();
    for is_funding in [true, false] {
        let body = json!({ "bank": PAYING_BANK, "date": date, "amount": cny(100), "is_funding": is_funding });
        round.post("bank-settlements", body);
    }
    round.watch(LIST);
}

fn clearing(case: &str, round: u16, account: &str) -> Value {
    json!({
        "bank": PAYING_BANK,
        "reference": format!("{case}-{round}"),
        "account": account,
        "is_collected": case == "paid-out",
    })
}

pub(super) fn finish(round: &StoredRound<'_>) {
    let (api, number) = (round.api(), round.round.number);
    let (owner, debtor) = (round.name("suspense owner"), round.name("suspense debtor"));
    api.post("transfers", transfer(owner, debtor, 330));
    api.post("suspense:clear", clearing("paid-out", number, debtor));
    api.post("suspense:clear", clearing("taken-in", number, owner));

    let card = format!("banks/{PAYING_BANK}/cards/tok_{number}");
    let mut cases = round.recording.read(LIST)["data"].as_array().unwrap().iter();
    let unlisted = cases.find(|case| case["card"] == card).unwrap();
    let body = json!({ "bank": PAYING_BANK, "reference": unlisted["reference"], "account": owner });
    api.post("suspense:clear", body);

    round.await_gain("suspense owner", -330 + 220 + 400);
    round.await_gain("suspense debtor", 0);
}
