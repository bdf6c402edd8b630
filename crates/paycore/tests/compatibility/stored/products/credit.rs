//! Credit lines: one with a plan and a draw, one that waits for a bank, and a closed one.

use serde_json::json;

use crate::stored::api::text;
use crate::stored::recording::Recording;
use crate::stored::round::{RoundWriter, StoredRound, cny};

const PURCHASE: i64 = 30_000;
const DRAW: i64 = 4_000;

/// More than the debt can grow to in a century. What exceeds the debt stays in the wallet.
const REPAYMENT: i64 = 2_000_000;

/// Opens a line whose bills come on the 15th.
pub(super) fn open(
    round: &mut RoundWriter<'_>,
    label: &str,
    account: &str,
    product: &str,
) -> String {
    let terms =
        json!({ "product": product, "limit": cny(100_000), "bill_day": 15, "decision_id": "D-1" });
    round.post(&format!("{account}/credit-lines"), terms);
    let line = format!("{account}/credit-lines/{product}");
    round.label(label, &line);
    for part in ["", "/bills", "/activities", "/marks"] {
        round.watch(&format!("{line}{part}"));
    }
    line
}

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let borrower = round.open("borrower", 3, 2 * REPAYMENT);
    let shop = round.open_shop("credit shop", 1);
    let line = open(round, "open line", &borrower, "pay-later");
    let purchase =
        json!({ "payee": shop, "amount": cny(PURCHASE), "instalments": { "periods": 3 } });
    round.post(&format!("{line}:pay"), purchase);
    round.post(&format!("{line}:draw"), json!({ "amount": cny(DRAW) }));
    round.post(&format!("{line}:repay"), json!({ "amount": cny(500) }));
    round.watch(&format!("{line}/plans/1"));

    let closed = open(round, "closed line", &borrower, "cash-loan");
    let terms = json!({ "periods": 6, "pricing": "annuity", "rate_ppm": 120_000 });
    round.post(&format!("{closed}:draw"), json!({ "amount": cny(60_000), "instalments": terms }));
    round.post(&format!("{closed}/plans/1:settle"), json!({}));
    round.post(&format!("{closed}:close"), json!({}));
    round.await_state(&closed, "closed");
    round.watch(&format!("{closed}/plans/1"));
    round.watch(&format!("{borrower}/credit-debts"));
}

/// Draws to the card whose bank has gone offline.
pub(super) fn fill_draw(round: &mut RoundWriter<'_>) {
    let (holder, card) = (round.name("card holder"), round.name("offline card"));
    let line = open(round, "waiting line", &holder, "cash-loan");
    round.post(&format!("{line}:draw"), json!({ "amount": cny(DRAW), "card": card }));
    let pending = &round.api().get(&line)["pending"][0];
    round.label("open draw", &text(&pending["name"]));
    round.label("bank order of the draw", &text(&pending["repayment"]));
}

pub(super) fn resolve_draw(round: &StoredRound<'_>) {
    round.call("bank order of the draw", ":resolve", json!({ "verdict": "paid" }));
}

pub(super) fn finish_draw(round: &StoredRound<'_>) {
    round.await_state("open draw", "done");
    round.api().expect(round.name("waiting line"), "/principal/amount", DRAW);
}

pub(super) fn expire_draw(round: &StoredRound<'_>) {
    round.await_state("open draw", "failed");
    round.api().expect(round.name("waiting line"), "/owed/amount", 0);
}

/// Corrects the recorded reads of the line whose plan was billed on the day after its purchase.
pub(crate) fn expect_level_3(recording: &mut Recording) {
    let Some(round) = &recording.earlier else { return };
    // Its first fee is 2.30, and a settlement after two days is cut to 24 % a year.
    let rebate = 230 - PURCHASE * 2 * 24 / 36_500;
    let debts = format!("{}/credit-debts", round.names["borrower"]);
    for (path, field) in [
        (&round.names["open line"], "/owed/amount"),
        (&debts, "/debts/1/amount/amount"),
        (&debts, "/total/amount"),
    ] {
        let read = recording.reads.iter_mut().find(|read| read.request.path == *path).unwrap();
        let amount = read.answer.pointer_mut(field).unwrap();
        *amount = json!(amount.as_i64().unwrap() - rebate);
    }
}

pub(super) fn finish(round: &StoredRound<'_>) {
    let line = round.name("open line");
    let principal = &round.recording.read(line)["principal"];
    assert_eq!(round.api().get(line)["principal"]["amount"], principal["amount"]);
    if round.api().get(&format!("{line}/plans/1"))["unbilled_periods"] != json!([]) {
        round.call(
            "open line",
            "/plans/1:settle",
            json!({ "quoted": { "amount": 100_000_000, "currency": "CNY" } }),
        );
    }
    round.call("open line", ":repay", json!({ "amount": cny(REPAYMENT) }));
    round.call("open line", ":close", json!({}));
    round.await_state("open line", "closed");
    round.await_state("closed line", "closed");
    round.api().expect(&format!("{}/credit-debts", round.name("borrower")), "/total/amount", 0);
}
