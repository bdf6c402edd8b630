//! The release's open charges are found by order number, listed and refunded at the newest level.

use jiff::SignedDuration;
use serde_json::{Value, json};

use super::api::{Request, eventually};
use super::fixture::{Fixture, Source};
use super::release::Release;
use super::round::{StoredRound, cny, time};

/// Label, merchant, order number and state.
const NUMBERED: [(&str, &str, &str, &str); 4] = [
    ("unpaid charge", "merchant", "A-1", "unpaid"),
    ("closed charge", "merchant", "A-2", "closed"),
    ("paid charge", "merchant", "A-3", "paid"),
    ("charge in a bucket", "merchant with buckets", "B-1", "paid"),
];

#[test]
fn open_charges_are_found_listed_and_refunded_after_the_upgrade() {
    let mut fixture = Fixture::unpack(Release::V0_1);
    fixture.set_clock(fixture.ended_at() + SignedDuration::from_secs(30));
    let deployment = &fixture.start(Source::DataDirectory);
    let recording = &fixture.manifest.recording;
    recording.await_directory(&deployment.api);
    let rounds =
        || recording.rounds.iter().map(|round| StoredRound { deployment, recording, round });
    let old_bills = || {
        let merchant = &recording.rounds[0].names["merchant"];
        let bill = |kind| deployment.api.get(&format!("{merchant}/bills/2020-01-01?kind={kind}"));
        ["trade", "funds"].map(bill)
    };

    let before = old_bills();
    for round in rounds() {
        list(&round);
        find(&round);
        refund(&round);
    }
    assert_eq!(old_bills(), before, "a past day's bill keeps its columns");
    deployment.audit();
}

fn find(round: &StoredRound<'_>) {
    for (label, merchant, number, state) in NUMBERED {
        let found = round.api().get(&format!("{}/charges/{number}", round.name(merchant)));
        assert_eq!(json!([found["name"], found["state"]]), json!([round.name(label), state]));
        let mut writes = round.round.writes.iter().map(|write| &write.answer);
        let created = writes.find(|answer| answer["resource"] == found["name"]).unwrap();
        assert_eq!(time(&found["create_time"]), time(&created["post_time"]));
    }
}

/// The sorted names in a list, once the lists are ready.
fn names(round: &StoredRound<'_>, path: &str) -> Vec<String> {
    let page = eventually(path, || {
        let exchange = round.api().send(&Request::get(path));
        if exchange.is_success() { Ok(exchange.answer) } else { Err(exchange.answer) }
    });
    let name = |row: &Value| row["name"].as_str().unwrap().to_owned();
    let mut names: Vec<_> = page["data"].as_array().unwrap().iter().map(name).collect();
    names.sort();
    names
}

fn list(round: &StoredRound<'_>) {
    for (state, merchant, labels) in [
        ("unpaid", "merchant", &["unpaid charge"][..]),
        ("closed", "merchant", &["closed charge"]),
        ("paid", "merchant", &["paid charge", "shared charge"]),
        ("settled", "merchant", &["settled charge"]),
        ("paid", "merchant with buckets", &["charge in a bucket"]),
    ] {
        let mut expected: Vec<_> = labels.iter().map(|label| round.name(label)).collect();
        expected.sort_unstable();
        let path = format!("charges?state={state}&account={}", round.name(merchant));
        assert_eq!(names(round, &path), expected, "{path}");
    }
}

fn refund(round: &StoredRound<'_>) {
    let payment = json!({ "payer_account": round.name("buyer"), "amount": cny(3_000) });
    round.call("unpaid charge", ":pay", payment);
    assert!(round.api().get(round.name("unpaid charge"))["pay_time"].is_string());
    round.call("charge in a bucket", ":settle", json!({}));
    round.await_gain("merchant with buckets", 7_000 - 42);

    for (label, merchant, fen, fee) in [
        ("unpaid charge", "merchant", 3_000, 0),
        ("paid charge", "merchant", 9_000, 0),
        ("settled charge", "merchant", 5_000, 30),
        ("charge in a bucket", "merchant with buckets", 7_000, 42),
    ] {
        let body = json!({ "units_minor": fen, "out_refund_no": format!("R-{fen}") });
        let [first, again] = [(); 2].map(|()| round.call(label, ":refund", body.clone()));
        let found = round.api().get(&format!("{}/refunds/R-{fen}", round.name(merchant)));
        assert_eq!([&first["resource"], &again["resource"]], [&found["name"]; 2]);
        assert_eq!(found["returned_fee"]["amount"], fee);
        let listed = names(round, &format!("refunds?charge={}", round.name(label)));
        assert_eq!(json!(listed), json!([found["name"]]));
    }
    round.await_gain("buyer", 9_000 + 5_000 + 7_000);
    round.await_gain("merchant", -(5_000 - 30));
    round.await_gain("merchant with buckets", 0);
}
