//! Transactions with payers on two shards: a held one with a value date, and one whose empty first leg renumbered the others.

use serde_json::json;

use crate::stored::api::Request;
use crate::stored::round::{RoundWriter, StoredRound, cny, transfer};

const WEEK_MS: u64 = 7 * 24 * 60 * 60 * 1_000;
const SHARE: i64 = 900;
const TIP: i64 = 50;

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let host = round.open("host", 0, SHARE);
    let guest = round.open("guest", 3, SHARE + TIP);
    let inn = round.open("inn", 2, 0);
    let legs = [transfer(&host, &inn, SHARE), transfer(&guest, &inn, SHARE)];
    let held = json!({ "legs": legs, "ttl_ms": WEEK_MS, "value_date": "2026-11-01" });
    round.create("shared bill", "transactions", held);
    round.api().expect(&guest, "/held/amount", SHARE);

    let mut nothing = transfer(&host, &inn, TIP);
    nothing["up_to"] = json!(true);
    round.create("tips", "transactions", json!({ "legs": [nothing, transfer(&guest, &inn, TIP)] }));
    round.api().expect(&inn, "/posted/amount", TIP);
    round.watch(&format!("transactions?account={guest}"));
}

pub(super) fn finish(round: &StoredRound<'_>) {
    round.call("shared bill", ":post", json!({}));
    round.await_gain("inn", 2 * SHARE);

    let mut reversal = json!({ "legs": [{ "leg": 0, "amount": cny(TIP) }] });
    let path = format!("{}:reverse", round.name("tips"));
    let refused = round.api().send(&Request::post(&path, "bare-index", reversal.clone()));
    assert_eq!(refused.answer["code"], "INVALID_FIELD", "{refused:?}");
    reversal["legs"][0]["debit_account"] = json!(round.name("guest"));
    reversal["legs"][0]["credit_account"] = json!(round.name("inn"));
    round.api().post(&path, reversal);
    round.await_gain("guest", TIP - SHARE);
}

pub(super) fn expire(round: &StoredRound<'_>) {
    round.await_state("shared bill", "expired");
    round.api().expect(round.name("guest"), "/held/amount", 0);
    round.await_gain("inn", 0);
}
