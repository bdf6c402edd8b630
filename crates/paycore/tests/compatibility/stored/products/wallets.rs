//! A protected wallet with a repayment plan, a used authorization and a standing one.

use jiff::SignedDuration;
use serde_json::json;

use super::cards::bind;
use crate::stored::api::Request;
use crate::stored::deployment::PAYING_BANK;
use crate::stored::round::{RoundWriter, StoredRound, cny, transfer};

const PASSWORD: &str = "161803";
const PLANNED: i64 = 800;

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let wallet = round.open("protected wallet", 3, 10_000);
    let payee = round.open("authorized payee", 2, 0);
    let card = bind(round, &wallet, PAYING_BANK, "6200000000000005");
    round.label("planned card", &card);
    let due = (round.now + SignedDuration::from_hours(10 * 24)).to_string();
    round.post(
        &format!("{card}:plan"),
        json!({ "entries": [{ "due_time": due, "amount": cny(PLANNED) }] }),
    );
    round.post(&format!("{card}:share-reminder"), json!({ "accounts": [payee] }));

    // Calls with a password are not recorded for replay: their keys are kept for ten minutes.
    round.api().post(&format!("{wallet}/password:set"), json!({ "new_password": PASSWORD }));
    round.post(&format!("{wallet}:protect"), json!({}));
    round.reject("transfers", transfer(&wallet, &payee, 700), "AUTHORIZATION_NEEDED");
    let once = json!({ "payments": [{ "payee": payee, "amount": cny(700) }], "method": "password", "password": PASSWORD });
    round.api().post(&format!("{wallet}/authorizations"), once);
    round.post("transfers", transfer(&wallet, &payee, 700));
    let standing = json!({
        "password": PASSWORD, "scope": "account", "payee": payee,
        "payment_max": cny(300), "day_max": cny(1_000),
    });
    round.api().post(&format!("{wallet}/standing-authorizations"), standing);
    round.watch(&format!("{wallet}/protection"));
    round.watch(&format!("{wallet}/customer"));
}

pub(super) fn finish(round: &StoredRound<'_>) {
    let (wallet, payee) = (round.name("protected wallet"), round.name("authorized payee"));
    round.api().post("transfers", transfer(wallet, payee, 300));
    round.await_gain("authorized payee", 300);
    round.call("planned card", ":cancel-plan", json!({}));
    unprotect(round);
}

pub(super) fn expire(round: &StoredRound<'_>) {
    round.await_gain("protected wallet", -PLANNED);
    unprotect(round);
}

fn unprotect(round: &StoredRound<'_>) {
    let payment = transfer(round.name("protected wallet"), round.name("borrower"), 1);
    let refused = round.api().send(&Request::post("transfers", "unauthorized", payment.clone()));
    assert_eq!(refused.answer["code"], "AUTHORIZATION_NEEDED");
    round.call("protected wallet", ":unprotect", json!({ "password": PASSWORD }));
    round.api().post("transfers", payment);
}
