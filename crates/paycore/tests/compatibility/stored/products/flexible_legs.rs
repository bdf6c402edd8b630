//! Transactions: one posted in part, a held one that took what there was, and a forced reversal.

use serde_json::json;

use crate::stored::api::text;
use crate::stored::round::{RoundWriter, StoredRound, account_name, cny, transfer};

const WEEK_MS: u64 = 7 * 24 * 60 * 60 * 1_000;
const POSTED: i64 = 1_340;
const TIPS: i64 = 750;
const SPENT: i64 = 500;

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let driver = round.open("driver", 0, 10_000);
    let station = round.open("station", 3, 0);
    let cafe = round.open("cafe", 2, 0);
    let jar = round.open("tip jar", 1, TIPS);
    let legs = [transfer(&driver, &cafe, 100), transfer(&driver, &station, 2_000)];
    let held = json!({ "legs": legs, "ttl_ms": WEEK_MS });
    let fuel = round.create("partly posted transaction", "transactions", held);
    let mut part = transfer(&driver, &station, POSTED);
    part["leg"] = json!(1);
    round.post(&format!("{fuel}:post"), json!({ "legs": [part] }));

    let mut sweep = transfer(&jar, &station, 5_000);
    sweep["up_to"] = json!(true);
    round.create("held sweep", "transactions", json!({ "legs": [sweep], "ttl_ms": WEEK_MS }));
    round.api().expect(&jar, "/held/amount", TIPS);

    let debts = account_name(round.number(), 1_000, 1, round.deployment.shards);
    let debts = round.open_with("debts", 0, json!({ "account": debts, "kind": "external" }));
    let cap = json!({ "tenant": 0, "currency_code": "CNY", "cap_minor": 500_000 });
    round.post("overdraft-caps", cap);
    round.post(&format!("{debts}/overdraft-limit"), json!({ "limit_minor": SPENT }));
    let meal = text(&round.post("transfers", transfer(&driver, &cafe, 800))["transfer"]);
    round.post("transfers", transfer(&cafe, &station, SPENT));
    let forced = json!({ "rest": true, "debt_account": debts });
    round.create("forced reversal", &format!("{meal}/reversals"), forced);
    round.api().expect(&debts, "/posted/amount", -SPENT);
}

pub(super) fn finish(round: &StoredRound<'_>) {
    round.call("held sweep", ":post", json!({ "amount": cny(50) }));
    round.await_gain("tip jar", -50);
    round.api().expect(round.name("tip jar"), "/held/amount", 0);
    round.call("partly posted transaction", ":reverse", json!({ "rest": true }));
    round.await_gain("driver", POSTED);
    round.await_gain("station", 50 - POSTED);
}

pub(super) fn expire(round: &StoredRound<'_>) {
    round.await_state("held sweep", "expired");
    round.await_gain("tip jar", 0);
    round.api().expect(round.name("tip jar"), "/held/amount", 0);
}
