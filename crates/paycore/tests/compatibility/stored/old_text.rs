//! An erasure hides text from before level 6, which does not name its other parties.

use jiff::SignedDuration;
use serde_json::json;

use super::api::eventually;
use super::fixture::{Fixture, Source};
use super::release::Release;
use super::round::{cny, transfer};

#[test]
fn an_old_memo_leaves_its_payers_statement_when_its_payee_is_erased() {
    let mut fixture = Fixture::unpack(Release::V0_5);
    fixture.set_clock(fixture.ended_at() + SignedDuration::from_secs(30));
    let deployment = fixture.start(Source::DataDirectory);
    let api = &deployment.api;
    let open = |mut body: serde_json::Value| {
        body["currency_code"] = json!("CNY");
        api.post("accounts", body)["resource"].as_str().unwrap().to_owned()
    };
    let (payer, payee) = (open(json!({ "opening_balance": cny(100) })), open(json!({})));
    let mut payment = transfer(&payer, &payee, 100);
    payment["memo"] = json!("rent for Mei");
    api.post("transfers", payment);
    api.post("transfers", transfer(&payee, &payer, 100));
    let await_shown = |is_shown: bool| {
        eventually("the payer's statement", || {
            let read = api.get(&format!("{payer}/postings")).to_string();
            if read.contains("rent for Mei") == is_shown { Ok(()) } else { Err(read) }
        });
    };

    deployment.raise_to_newest_level();
    await_shown(true);
    api.post(&format!("{payee}:close"), json!({}));
    api.post(&format!("{payee}/closure:erase"), json!({}));
    await_shown(false);
}
