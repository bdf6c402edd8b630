//! Household bills: one that a mandate has paid, and an unpaid one above its cap.

use jiff::SignedDuration;
use serde_json::{Value, json};

use crate::stored::api::text;
use crate::stored::round::{RoundWriter, StoredRound, cny};

const PASSWORD: &str = "173205";
const CAP: i64 = 2_000;
const SMALL: i64 = 600;
const LARGE: i64 = 8_640;

/// After the last day of a recording.
const DUE_IN: SignedDuration = SignedDuration::from_hours(7 * 24);

fn bill(biller: &str, link: &str, due: &str, fen: i64) -> Value {
    json!({
        "merchant_account": biller, "amount": cny(fen), "bill_link": link, "due_date": due,
        "memo": "144 kWh",
    })
}

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let biller = round.open("biller", 2, 0);
    let wallet = round.open("household", 1, 20_000);
    round.post(&format!("{biller}/biller:set"), json!({ "kind": "power" }));
    // Not recorded for replay, which would show the link with its later bills.
    let link = json!({ "biller_account": biller, "customer_number": "55012345" });
    let link = text(&round.api().post(&format!("{wallet}/bill-links"), link)["name"]);
    round.label("bill link", &link);
    round.api().post(&format!("{wallet}/password:set"), json!({ "new_password": PASSWORD }));
    round.post(&format!("{wallet}:protect"), json!({}));
    let mandate =
        json!({ "password": PASSWORD, "scope": "bills", "payee": link, "payment_max": cny(CAP) });
    round.api().post(&format!("{wallet}/standing-authorizations"), mandate);

    let due = (round.now + DUE_IN).strftime("%F").to_string();
    round.label("due date", &due);
    let paid = round.create("paid bill", "charges", bill(&biller, &link, &due, SMALL));
    round.await_state(&paid, "paid");
    let unpaid = round.create("unpaid bill", "charges", bill(&biller, &link, &due, LARGE));
    let household = format!("{wallet}/household");
    round.api().expect(&household, "/links/0/bills/0/charge", unpaid);
    round.watch(&household);
}

pub(super) fn finish(round: &StoredRound<'_>) {
    let next = bill(round.name("biller"), round.name("bill link"), round.name("due date"), SMALL);
    round.api().post("charges", next);
    round.await_gain("household", -SMALL);
    round.call("household", ":unprotect", json!({ "password": PASSWORD }));
    let check = format!("{}/password:check", round.name("household"));
    round.api().post(&check, json!({ "password": PASSWORD }));
    let payment = json!({ "payer_account": round.name("household"), "amount": cny(LARGE) });
    round.call("unpaid bill", ":pay", payment);
    round.await_gain("household", -SMALL - LARGE);
    unlink(round);
}

pub(super) fn expire(round: &StoredRound<'_>) {
    round.await_state("unpaid bill", "closed");
    round.await_gain("household", 0);
    unlink(round);
}

fn unlink(round: &StoredRound<'_>) {
    let household = format!("{}/household", round.name("household"));
    round.api().expect(&household, "/links/0/bills", json!([]));
    round.call("bill link", ":remove", json!({}));
    round.api().expect(&household, "/links", json!([]));
}
