//! Services, a customer's authorizations of them, and a service order in each state that a
//! request can reach.

use serde_json::{Value, json};

use super::scores;
use crate::stored::round::{RoundWriter, StoredRound, cny};

const DEPOSIT: i64 = 9_900;
const TOTAL: i64 = 450;

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let merchant = round.open("service merchant", 0, 0);
    let modes = [
        ("rental", "deposit_free"),
        ("shop", "use_first"),
        ("applied", "use_first"),
        ("offboarded", "use_first"),
    ];
    let [rental, shop, _, offboarded] = modes.map(|(code, mode)| {
        let terms = json!({
            "merchant_account": merchant, "code": code, "icp_licence": "ICP-1",
            "mode": mode, "threshold": 550, "risk_cap": cny(20_000),
        });
        round.create(&format!("{code} service"), "services", terms)
    });
    round.post(&format!("{offboarded}:offboard"), json!({}));

    let trusted = scores::open(round, "trusted customer", 5_000);
    let depositor = round.open("depositor", 2, DEPOSIT);
    for service in [&rental, &shop] {
        round.post(&format!("{service}:waive"), json!({ "to": "live" }));
        round.post(
            &format!("{trusted}/{service}:authorize"),
            json!({ "authorization_code": "A-1" }),
        );
        round.watch(&format!("{trusted}/{service}"));
    }
    round.post(&format!("{trusted}/{shop}:withdraw"), json!({}));
    round.post(&format!("{trusted}/funding-order"), json!({ "sources": ["wallet", "credit"] }));
    round.watch(&format!("{trusted}/funding-order"));

    let mut order = |number: &str, service: &str, customer: Option<&str>| {
        let terms = json!({ "service": service, "out_order_no": number, "risk_fund": cny(DEPOSIT), "pay_later": service == shop });
        let order = round.create(&format!("{number} order"), "service-orders", terms);
        if let Some(customer) = customer {
            round.post(&format!("{order}:confirm"), json!({ "customer_account": customer }));
        }
        order
    };
    order("created", &rental, None);
    order("confirmed", &rental, Some(&trusted));
    order("deposit", &rental, Some(&depositor));
    let revoked = order("revoked", &rental, None);
    let done = order("done", &rental, Some(&trusted));
    let completed = order("completed", &shop, Some(&trusted));
    round.post(&format!("{revoked}:cancel"), json!({ "reason": "Slot empty" }));
    round.post(&format!("{completed}:complete"), bill());
    round.post(&format!("{done}:complete"), bill());
    round.await_state(&done, "done");
    round.watch(&format!("{merchant}/service-orders/done"));
    round.watch(&format!("{merchant}/service-codes/rental"));
}

fn bill() -> Value {
    json!({ "items": [{ "name": "Rental", "amount_minor": TOTAL }], "total_minor": TOTAL })
}

pub(super) fn finish(round: &StoredRound<'_>) {
    let customer = json!({ "customer_account": round.name("trusted customer") });
    round.call("created order", ":confirm", customer);
    round.call("created order", ":cancel", json!({}));
    round.await_state("created order", "revoked");
    round.call("completed order", ":pay", json!({ "source": "wallet" }));
    wind_up(round);
}

pub(super) fn expire(round: &StoredRound<'_>) {
    round.await_state("created order", "expired");
    wind_up(round);
}

/// Ends the orders that have no deadline, and then the services.
fn wind_up(round: &StoredRound<'_>) {
    round.await_state("completed order", "done");
    for label in ["confirmed order", "deposit order"] {
        round.call(label, ":complete", bill());
        round.await_state(label, "done");
    }
    round.await_gain("trusted customer", -2 * TOTAL);
    round.await_gain("depositor", DEPOSIT - TOTAL);
    let rental = round.name("rental service");
    round.api().expect(rental, "/orders/paid", 3);
    round.call("trusted customer", &format!("/{rental}:withdraw"), json!({}));
    for label in ["rental service", "shop service", "applied service"] {
        round.call(label, ":offboard", json!({}));
        round.api().expect(round.name(label), "/stage", "offboarded");
    }
}
