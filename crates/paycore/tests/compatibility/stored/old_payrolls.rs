//! A batch of an earlier release has left only its payments, which have its name.

use jiff::SignedDuration;
use serde_json::json;

use super::api::Request;
use super::fixture::{Fixture, Source};
use super::release::Release;
use super::round::{cny, transfer};

#[test]
fn a_batch_that_an_earlier_release_paid_from_another_account_is_not_paid_again() {
    let mut fixture = Fixture::unpack(Release::V0_5);
    fixture.set_clock(fixture.ended_at() + SignedDuration::from_secs(30));
    let deployment = fixture.start(Source::DataDirectory);
    let api = &deployment.api;
    let open = |mut body: serde_json::Value| {
        body["currency_code"] = json!("CNY");
        api.post("accounts", body)["resource"].as_str().unwrap().to_owned()
    };
    let [former, firm] = [(); 2].map(|()| open(json!({ "opening_balance": cny(500) })));
    let [paid, unpaid] = [(); 2].map(|()| open(json!({})));
    let mut payment = transfer(&former, &paid, 100);
    payment["metadata"] = json!({ "batch": "march-wages" });
    api.post("transfers", payment);
    let submit = |id: &str, account: &str| {
        let rows = json!([{ "id": id, "account": account, "units_minor": 100 }]);
        let body = json!({ "payer_account": firm, "batch": "march-wages", "amount": cny(100), "rows": rows });
        api.send(&Request::post("payrolls", id, body))
    };

    let assert_refused = || {
        let answer = submit("7", &paid).answer.to_string();
        assert!(answer.contains("a batch of this name paid the row"), "{answer}");
    };
    assert_refused();
    deployment.raise_to_newest_level();
    assert_refused();
    submit("8", &unpaid).success();
}
