//! A credit line with an open dispute, a rejected one, a refund and a request for restructuring.
//! Also an application that was refused.

use serde_json::json;

use super::credit;
use crate::stored::api::text;
use crate::stored::round::{RoundWriter, StoredRound, cny};

const DISPUTED: i64 = 12_000;
const UNDISPUTED: i64 = 8_000;
const REFUNDED: i64 = 1_000;

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let borrower = round.open("disputing borrower", 2, 2_000_000);
    let shop = round.open_shop("disputed shop", 0);
    let line = credit::open(round, "disputed line", &borrower, "pay-later");
    let mut dispute = |fen: i64, reason: &str| {
        let paid = round.post(&format!("{line}:pay"), json!({ "payee": shop, "amount": cny(fen) }));
        let transfer = text(&paid["transfer"]);
        let purchase = format!("{line}/activities/{}", transfer.trim_start_matches("transfers/"));
        round.post(&format!("{purchase}:dispute"), json!({ "reason": reason }));
        (transfer, purchase)
    };
    let (_, open) = dispute(DISPUTED, "never delivered");
    let (transfer, rejected) = dispute(UNDISPUTED, "wrong colour");
    round.label("disputed purchase", &open);
    let decision = json!({ "is_upheld": false, "reason": "as ordered" });
    round.post(&format!("{rejected}:decide-dispute"), decision);
    round.post("credit-refunds", json!({ "transfer": transfer, "amount": cny(REFUNDED) }));
    round.api().expect(&line, "/disputed/amount", DISPUTED);
    let request = json!({ "periods": 6, "reason": "lost my job" });
    round.post(&format!("{line}:request-restructuring"), request);
    let terms = json!({ "daily_interest_ppm": 400, "reason": "yearly review" });
    round.post(&format!("{line}:set-terms"), terms);
    round.watch(&format!("{line}/cases"));

    let application = json!({ "product": "cash-loan", "birth_date": "1990-05-17" });
    round.create("refused application", &format!("{borrower}/credit-applications"), application);
}

/// Neither a dispute nor a request ends by itself.
pub(super) fn finish(round: &StoredRound<'_>) {
    let line = round.name("disputed line");
    round.api().expect(line, "/disputes/0/amount/amount", DISPUTED);
    let decision = json!({ "is_upheld": true, "reason": "no proof of delivery" });
    round.call("disputed purchase", ":decide-dispute", decision);
    round.call("disputed line", ":refuse-restructuring", json!({ "reason": "no proof" }));
    round.api().expect(line, "/principal/amount", UNDISPUTED - REFUNDED);
    let owed = round.api().get(line)["owed"]["amount"].as_i64().unwrap();
    round.call(
        "disputed line",
        ":pay-off",
        json!({ "quoted": { "amount": 100_000_000, "currency": "CNY" } }),
    );
    round.await_gain("disputing borrower", -owed);
    round.api().expect(line, "/owed/amount", 0);
}
