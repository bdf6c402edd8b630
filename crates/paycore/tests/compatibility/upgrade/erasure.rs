//! Text from before the raise is stored in plain. An erasure hides it from reads.

use jiff::SignedDuration;
use serde_json::{Value, json};

use crate::stored::api::{eventually, text};
use crate::stored::fixture::{Fixture, Source};
use crate::stored::release::Release;
use crate::stored::round::cny;

const MARK: &str = "zqgone";

#[test]
#[ignore = "needs PAYCORE_RELEASED, a released binary; run by make upgrade"]
fn an_erasure_hides_the_text_of_level_3() {
    let mut fixture = Fixture::unpack(Release::V0_3);
    fixture.set_clock(fixture.ended_at() + SignedDuration::from_secs(30));
    let mut deployment = fixture.start_as_released();
    let api = &deployment.api;
    fixture.manifest.recording.await_directory(api);
    let create = |path: &str, body: Value| text(&api.post(path, body)["resource"]);
    let me = create(
        "accounts",
        json!({ "currency_code": "CNY", "opening_balance": cny(9), "memo": MARK }),
    );
    let shop = create("accounts", json!({ "currency_code": "CNY" }));
    api.post(&format!("{me}:set-metadata"), json!({ "metadata": { "phone": MARK } }));
    let charge = create("charges", json!({ "merchant_account": shop, "amount": cny(9) }));
    api.post(&format!("{charge}:pay"), json!({ "payer_account": me, "amount": cny(9) }));
    let refund = create(&format!("{charge}:refund"), json!({ "units_minor": 2, "reason": MARK }));
    api.expect(&me, "/posted/amount", 2);
    let mut payment =
        json!({ "debit_account": me, "credit_account": shop, "amount": cny(1), "memo": MARK });
    let transfer = text(&api.post("transfers", payment.clone())["transfer"]);
    payment["ttl_ms"] = json!(3_600_000);
    let hold = create("holds", payment);
    api.post(&format!("{hold}:post"), json!({}));

    deployment.upgrade();
    let api = &deployment.api;
    fixture.manifest.recording.await_directory(api);
    let lists = [
        format!("{me}/events"),
        format!("{me}/postings"),
        format!("{shop}/postings"),
        format!("{shop}/events"),
    ];
    let paths = || lists.iter().chain([&me, &refund, &transfer, &hold]);
    let has_mark = |path: &&String| api.get(path).to_string().contains(MARK);
    assert_eq!(paths().find(|path| !has_mark(path)), None);
    api.post(&format!("{me}:close"), json!({}));
    api.post(&format!("{me}/closure:erase"), json!({}));
    eventually("every shard hides the text", || paths().find(has_mark).map_or(Ok(()), Err));
}

#[test]
fn the_raise_completes_an_erasure_of_level_5_on_other_shards() {
    let mut fixture = Fixture::unpack(Release::V0_5);
    fixture.set_clock(fixture.ended_at() + SignedDuration::from_secs(30));
    let deployment = fixture.start(Source::DataDirectory);
    let api = &deployment.api;
    fixture.manifest.recording.await_directory(api);
    let create = |path: &str, body: Value| text(&api.post(path, body)["resource"]);
    // The last digits of an id select its shard.
    let [me, payer, other] = ["000", "555", "fff"].map(|slot| {
        let account = format!("acc_01900000000070008000000e7a5ed{slot}");
        create(
            "accounts",
            json!({ "currency_code": "CNY", "opening_balance": cny(3), "account": account }),
        )
    });
    let leg =
        |payee: &str| json!({ "debit_account": payer, "credit_account": payee, "amount": cny(1) });
    api.post("transactions", json!({ "legs": [leg(&other), leg(&me)], "memo": MARK }));
    let mall = create("accounts", json!({ "currency_code": "CNY", "buckets": 64 }));
    for number in ["1", "2", "3", "4"] {
        let terms = json!({ "merchant_account": mall, "amount": cny(1), "out_trade_no": number, "memo": MARK });
        let charge = create("charges", terms);
        api.post(&format!("{charge}:pay"), json!({ "payer_account": me, "amount": cny(1) }));
    }

    let paths = [format!("{other}/postings"), format!("{mall}/events")];
    let has_mark = |path: &&String| api.get(path).to_string().contains(MARK);
    api.post(&format!("{me}:close"), json!({}));
    api.post(&format!("{me}/closure:erase"), json!({}));
    assert_eq!(paths.iter().find(|path| !has_mark(path)), None);
    deployment.raise_to_newest_level();
    eventually("every shard hides the text", || paths.iter().find(has_mark).map_or(Ok(()), Err));
}
