//! An overdrawn account, an asset that was issued, a merchant's own rate and a payout of income.

use serde_json::{Value, json};

use crate::stored::api::{Request, eventually};
use crate::stored::round::{RoundWriter, StoredRound, account_name, cny, transfer};

const LIMIT: i64 = 5_000;
const OVERDRAWN: i64 = 3_000;
const POINTS: i64 = 250;

/// Each round has its own.
fn asset_code(round: u16) -> String {
    format!("PT{}", char::from(b'A' + u8::try_from(round % 26).unwrap()))
}

fn points(round: u16, payer: &str, payee: &str) -> Value {
    let amount = json!({ "amount": POINTS, "currency": format!("{}/0", asset_code(round)) });
    json!({ "debit_account": payer, "credit_account": payee, "amount": amount })
}

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let (number, shards) = (round.number(), round.deployment.shards);
    let on_shard = |shard: u16| account_name(number, 1_000, shard, shards);
    let cap = json!({ "tenant": 0, "currency_code": "CNY", "cap_minor": 100 * LIMIT });
    round.post("overdraft-caps", cap);
    let debtor = json!({ "account": on_shard(1), "kind": "overdraft" });
    let debtor = round.open_with("overdrawn account", 0, debtor);
    let supplier = round.open("supplier", 3, 0);
    round.post(&format!("{debtor}/overdraft-limit"), json!({ "limit_minor": LIMIT }));
    round.post("transfers", transfer(&debtor, &supplier, OVERDRAWN));
    round.reject(&format!("{debtor}/overdraft-limit"), json!({ "limit_minor": 1 }), "LIMIT_IN_USE");
    round.watch("overdraft-caps");

    round.post("assets", json!({ "code": asset_code(number), "scale": 0 }));
    let currency = format!("{}/0", asset_code(number));
    let issuer = json!({ "account": on_shard(0), "currency_code": currency, "kind": "external" });
    let issuer = round.create("issuer", "accounts", issuer);
    let saver = json!({ "account": on_shard(2), "currency_code": currency });
    let saver = round.create("saver", "accounts", saver);
    round.post("transfers", points(number, &issuer, &saver));
    round.watch("assets");

    round.post(&format!("{supplier}/fee-rate"), json!({ "fee_ppm": 3_800 }));
    let rate = format!("{supplier}/fee-rate");
    round.api().expect(&rate, "/fee_ppm", 3_800);
    round.watch(&rate);
    round.post("income-payouts", json!({ "credit_account": supplier, "amount": cny(1) }));
}

pub(super) fn finish(round: &StoredRound<'_>) {
    let (debtor, supplier) = (round.name("overdrawn account"), round.name("supplier"));
    let left = LIMIT - OVERDRAWN;
    let too_much = Request::post("transfers", "too-much", transfer(debtor, supplier, left + 1));
    assert_eq!(round.api().send(&too_much).answer["code"], "INSUFFICIENT");
    round.api().post("transfers", transfer(debtor, supplier, left));
    round.api().post("transfers", transfer(supplier, debtor, LIMIT));
    let used = || round.api().get("overdraft-caps")["caps"][0]["used"]["amount"].as_i64().unwrap();
    let before = used();
    round.call("overdrawn account", ":close", json!({}));
    eventually("the limit returns to the cap", || match used() {
        now if now == before - LIMIT => Ok(()),
        now => Err(now),
    });

    let redemption = points(round.round.number, round.name("saver"), round.name("issuer"));
    round.api().post("transfers", redemption);
    round.await_gain("issuer", POINTS);
}
