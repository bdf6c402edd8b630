//! Closures: a dormancy timer, a notice, an objection, an unclaimed balance and a paid-out one.

use serde_json::json;

use super::cards::bind;
use crate::stored::deployment::PAYING_BANK;
use crate::stored::round::{RoundWriter, StoredRound, cny};

const BALANCE: i64 = 1_234;

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    for (shard, case) in
        [(0, "idle"), (1, "notified"), (2, "objected"), (3, "swept"), (3, "paid-out")]
    {
        let wallet = round.open(&format!("{case} wallet"), shard, BALANCE);
        let closure = format!("{wallet}/closure");
        round.label(&format!("{case} closure"), &closure);
        round.watch(&closure);
    }
    let [swept, paid] = ["swept wallet", "paid-out wallet"].map(|label| {
        let wallet = round.name(label);
        bind(round, &wallet, PAYING_BANK, "6200000000000005")
    });
    round.label("card of the swept wallet", &swept);
    for (label, method, body) in [
        ("idle closure", "set-dormancy", json!({ "idle_days": 30 })),
        ("notified closure", "force", json!({})),
        ("objected closure", "force", json!({})),
        ("objected closure", "object", json!({ "statement": "These payments were mine" })),
        ("swept closure", "sweep", json!({})),
        ("paid-out closure", "sweep", json!({ "card": paid, "amount": cny(BALANCE) })),
    ] {
        round.post(&format!("{}:{method}", round.name(label)), body);
    }
    round.api().expect(&round.name("paid-out closure"), "/pending_payouts", 0);
}

pub(super) fn finish(round: &StoredRound<'_>) {
    round.call("notified closure", ":cancel", json!({}));
    round.call("objected closure", ":dismiss", json!({}));
    round.call("objected closure", ":cancel", json!({}));
    for label in ["idle closure", "notified closure", "objected closure"] {
        round.call(label, ":sweep", json!({}));
        round.await_state(label, "closed");
        round.api().expect(round.name(label), "/unclaimed/amount", BALANCE);
    }
    claim(round);
}

/// An objection that is never reviewed is upheld.
pub(super) fn expire(round: &StoredRound<'_>) {
    round.await_state("idle closure", "notified");
    round.await_state("notified closure", "closed");
    round.await_state("objected closure", "open");
    claim(round);
}

fn claim(round: &StoredRound<'_>) {
    let payout = json!({ "card": round.name("card of the swept wallet"), "amount": cny(BALANCE) });
    round.call("swept closure", ":claim", payout);
    round.api().expect(round.name("swept closure"), "/pending_payouts", 0);
    round.api().expect(round.name("swept closure"), "/unclaimed/amount", 0);
}
