//! Customer records: identity, limits, cards, autopay, a reminder, a password and payment codes.
//!
//! A customer record never ends. The nearest thing is a card that was unbound.

use jiff::SignedDuration;
use jiff::tz::{Offset, TimeZone};
use serde_json::json;

use super::cards::bind;
use crate::stored::api::{Request, text};
use crate::stored::deployment::PAYING_BANK;
use crate::stored::round::{RoundWriter, StoredRound, cny};

const PASSWORD: &str = "271828";
const AUTOPAY: i64 = 1_200;

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let owner = format!("owner-{}", round.number());
    let customer = round.open_with("customer", 80_000, json!({ "owner": owner }));
    let shop = round.open("customer's shop", 0, 0);
    let identity = json!({ "class": 2, "is_name_checked": true, "owner": owner });
    round.post(&format!("{customer}/customer:set-identity"), identity);
    round.post(&format!("{customer}/customer:set-level"), json!({ "level": 3 }));
    round.post(&format!("{customer}/customer:set-limit"), json!({ "day_max_minor": 60_000 }));
    round.post(&format!("{customer}:pay"), json!({ "payee": shop, "amount": cny(1_100) }));

    let code = round.api().post(&format!("{customer}:create-payment-code"), json!({}));
    let body =
        json!({ "merchant_account": shop, "amount": cny(900), "payment_code": code["code"] });
    round.create("collected charge", "charges:collect", body);

    let unbound = bind(round, &customer, PAYING_BANK, "6200000000000005");
    round.post(&format!("{unbound}:unbind"), json!({}));
    // Not recorded for replay: the key of a password call is kept for ten minutes at most.
    round.api().post(&format!("{customer}/password:set"), json!({ "new_password": PASSWORD }));
    round.watch(&format!("{customer}/customer"));

    let borrower = round.open("autopay customer", 2, 30_000);
    let card = bind(round, &borrower, PAYING_BANK, "6200000000000013");
    round.label("autopay card", &card);
    round.post(&format!("{card}:label"), json!({ "label": "travel" }));
    let china = TimeZone::fixed(Offset::constant(8));
    let day = (round.now + SignedDuration::from_hours(10 * 24)).to_zoned_datetime(china).day();
    let plan = json!({ "day": day, "hour": 9, "part": "fixed", "units_minor": AUTOPAY });
    round.post(&format!("{card}:autopay"), plan);
    round.post(&format!("{card}:remind"), json!({ "remind_days": 3 }));
    round.watch(&card);
    round.watch(&format!("{borrower}/customer"));
}

pub(super) fn finish(round: &StoredRound<'_>) {
    let check = format!("{}/password:check", round.name("customer"));
    let guess = Request::post(&check, "wrong-password", json!({ "password": "314159" }));
    assert_eq!(text(&round.api().send(&guess).answer["code"]), "PASSWORD_WRONG");
    round.api().post(&check, json!({ "password": PASSWORD }));
    let payment = json!({ "payee": round.name("customer's shop"), "amount": cny(600) });
    round.call("customer", ":pay", payment);
    round.await_gain("customer", -600);
    round.await_gain("customer's shop", 600);

    round.call("autopay card", ":stop-autopay", json!({}));
    round.call("autopay card", ":unbind", json!({}));
    round.api().expect(
        &format!("{}/customer", round.name("autopay customer")),
        "/cards",
        json!([]),
    );
}

/// Autopay runs once, however many months were missed.
pub(super) fn expire(round: &StoredRound<'_>) {
    round.api().expect(round.name("autopay card"), "/autopay/last_end", "repaid");
    round.await_gain("autopay customer", -AUTOPAY);
    round.api().expect(&format!("{}/customer", round.name("customer")), "/has_password", true);
}
