//! Bank orders: repayments, withdrawals, top-ups, card payments and refunds to a card.
//!
//! Each kind is there once done, and once waiting for a bank that has gone offline.

use serde_json::json;

use crate::stored::api::{eventually, text};
use crate::stored::deployment::{DECLINING_BANK, PAYING_BANK, offline_bank};
use crate::stored::round::{RoundWriter, StoredRound, cny};

const REPAYMENT: i64 = 7_000;
const WITHDRAWAL: i64 = 2_000;
const WITHDRAWAL_FEE: i64 = 10;
const TOP_UP: i64 = 900;
const PAYMENT: i64 = 600;
const REFUND: i64 = 150;

/// The kinds of order, and whether the bank is asked to take the money from the card.
const KINDS: [(&str, bool); 5] = [
    ("repayment", false),
    ("withdrawal", false),
    ("top_up", true),
    ("payment", true),
    ("refund", false),
];

/// Binds a card and returns its name.
pub(super) fn bind(round: &mut RoundWriter<'_>, account: &str, bank: &str, number: &str) -> String {
    text(
        &round.post(&format!("{account}/cards"), json!({ "bank": bank, "number": number }))["resource"],
    )
}

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let holder = round.open("card holder", 2, 100_000);
    let shop = round.open("card shop", 0, 0);
    let merchant = round.open("card merchant", 1, 0);
    let identity = json!({ "class": 3, "is_name_checked": true, "is_face_checked": true });
    round.post(&format!("{holder}/customer:set-identity"), identity);

    let bank = offline_bank(round.number());
    round.deployment.start_bank(&bank);
    let paying = bind(round, &holder, PAYING_BANK, "6200000000000021");
    let declining = bind(round, &holder, DECLINING_BANK, "6200000000000039");
    // Not recorded for replay: the gateway asks the bank for the token before it looks at the key.
    let card = json!({ "bank": bank, "number": "6200000000000047" });
    let offline = text(&round.api().post(&format!("{holder}/cards"), card)["resource"]);
    round.label("offline card", &offline);
    let charges = [("done", &paying), ("open", &offline)].map(|(state, card)| {
        let body = json!({ "merchant_account": merchant, "amount": cny(1_000) });
        let charge = round.create(&format!("charge of the {state} refund"), "charges", body);
        let body = json!({ "payee": charge, "amount": cny(1_000), "from_card": id(card) });
        let payment =
            round.create(&format!("payment of the {state} refund"), &format!("{holder}:pay"), body);
        round.await_state(&payment, "done");
        charge
    });
    round.deployment.stop_bank(&bank);

    let [done_charge, open_charge] = &charges;
    for order in use_card(round, "done", (&holder, &paying), (&shop, done_charge)) {
        round.await_state(&order, "done");
    }
    use_card(round, "open", (&holder, &offline), (&shop, open_charge));

    let body = json!({ "payer_account": holder, "card": id(&declining), "amount": cny(80) });
    let refunded = round.create("declined repayment", "repayments", body);
    round.await_state(&refunded, "refunded");
    let body = json!({ "payer_account": holder, "card": id(&paying), "from_card": id(&declining), "amount": cny(90) });
    let not_funded = round.create("repayment from a declined card", "repayments", body);
    round.await_state(&not_funded, "refunded");
    round.watch(&format!("{holder}/customer"));
    round.watch(&format!("{holder}/repayments?limit=100"));
}

/// Creates one order of each of the [`KINDS`] with a card, and refunds a charge that it has paid.
fn use_card(
    round: &mut RoundWriter<'_>,
    state: &str,
    (holder, card): (&str, &str),
    (shop, charge): (&str, &str),
) -> Vec<String> {
    let requests = [
        (
            "repayments".to_owned(),
            json!({ "payer_account": holder, "card": id(card), "amount": cny(REPAYMENT) }),
        ),
        (format!("{card}:withdraw"), json!({ "amount": cny(WITHDRAWAL) })),
        (format!("{card}:top-up"), json!({ "amount": cny(TOP_UP) })),
        (
            format!("{holder}:pay"),
            json!({ "payee": shop, "amount": cny(PAYMENT), "from_card": id(card) }),
        ),
    ];
    let mut orders = Vec::new();
    for ((kind, _), (path, body)) in KINDS.into_iter().zip(requests) {
        orders.push(round.create(&format!("{state} {kind}"), &path, body));
    }

    round.post(&format!("{charge}:refund"), json!({ "units_minor": REFUND }));
    let refund = eventually("the refund goes on to the card", || {
        let list = round.api().get(&format!("{holder}/repayments?limit=100&card={}", id(card)));
        let refund =
            list["data"].as_array().unwrap().iter().find(|order| order["kind"] == "refund");
        refund.map(|order| text(&order["name"])).ok_or_else(|| list.to_string())
    });
    round.label(&format!("{state} refund"), &refund);
    round.watch(&refund);
    orders.push(refund);
    orders
}

/// A card's id, `card_...`, from its name.
fn id(card: &str) -> &str {
    card.rsplit('/').next().unwrap()
}

pub(super) fn resolve(round: &StoredRound<'_>) {
    for (kind, is_funding) in KINDS {
        let verdict = json!({ "verdict": "paid", "is_funding": is_funding });
        round.call(&format!("open {kind}"), ":resolve", verdict);
    }
}

pub(super) fn finish(round: &StoredRound<'_>) {
    for (kind, _) in KINDS {
        round.await_state(&format!("open {kind}"), "done");
    }
    round.await_gain("card holder", TOP_UP);
    round.await_gain("card shop", PAYMENT);
}

/// The bank is back too late to pay, and its files list none of the payments.
pub(super) fn expire(round: &StoredRound<'_>) {
    for (kind, _) in KINDS {
        round.await_state(&format!("open {kind}"), "refunded");
    }
    round.await_gain("card holder", REPAYMENT + WITHDRAWAL + WITHDRAWAL_FEE + REFUND);
    round.await_gain("card shop", 0);
}
