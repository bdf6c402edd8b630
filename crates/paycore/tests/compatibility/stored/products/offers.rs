//! Offers: two open ones, an accepted one and a returned one.

use serde_json::json;

use crate::stored::round::{RoundWriter, StoredRound, cny};

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let sender = round.open("offer sender", 2, 20_000);
    let receiver = round.open("offer receiver", 0, 0);
    let mut offer = |label: &str, fen: i64| {
        let body =
            json!({ "sender_account": sender, "receiver_account": receiver, "amount": cny(fen) });
        round.create(label, "offers", body)
    };
    offer("offer to accept", 2_000);
    offer("offer to return", 300);
    let accepted = offer("accepted offer", 40);
    let returned = offer("returned offer", 5);
    round.post(&format!("{accepted}:accept"), json!({ "receiver_account": receiver }));
    round.post(&format!("{returned}:return"), json!({}));
    round.api().expect(&sender, "/posted/amount", 20_000 - 2_340);
}

pub(super) fn finish(round: &StoredRound<'_>) {
    let body = json!({ "receiver_account": round.name("offer receiver") });
    round.call("offer to accept", ":accept", body);
    round.call("offer to return", ":return", json!({}));
    round.await_state("offer to accept", "accepted");
    round.await_state("offer to return", "returned");
    round.await_gain("offer receiver", 2_000);
    round.await_gain("offer sender", 300);
}

pub(super) fn expire(round: &StoredRound<'_>) {
    round.await_state("offer to accept", "returned");
    round.await_state("offer to return", "returned");
    round.await_gain("offer sender", 2_300);
    round.await_gain("offer receiver", 0);
}
