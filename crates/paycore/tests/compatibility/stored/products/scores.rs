//! Pay Scores. A score never ends, so this one has an upheld appeal and an open one.

use serde_json::json;

use super::cards::bind;
use crate::stored::deployment::PAYING_BANK;
use crate::stored::round::{RoundWriter, StoredRound};

/// Opens a wallet whose score is above 550.
pub(super) fn open(round: &mut RoundWriter<'_>, label: &str, fen: i64) -> String {
    let account = round.open(label, 3, fen);
    let mut identity = json!({ "class": 3, "is_name_checked": true, "is_face_checked": true });
    if round.deployment.first_level >= 4 {
        identity["birth_date"] = json!("1990-05-17");
    }
    round.post(&format!("{account}/customer:set-identity"), identity);
    bind(round, &account, PAYING_BANK, "6200000000000005");
    let inputs = json!({ "social": 701, "assets": 752, "good_friends": 3, "snapshot_id": "S-1" });
    round.post(
        &format!("{account}/score:open"),
        json!({ "birth_date": "1990-05-17", "inputs": inputs }),
    );
    round.watch(&format!("{account}/score"));
    round.watch(&format!("{account}/score/history?limit=100"));
    account
}

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let score = format!("{}/score", open(round, "scored customer", 0));
    round.label("score", &score);
    round.post(&format!("{score}:complain"), json!({ "case_id": "C-1" }));
    round.post(&format!("{score}:blacklist"), json!({ "decision_id": "D-1" }));
    for incident in [1, 2] {
        round.post(
            &format!("{score}/incidents/{incident}:appeal"),
            json!({ "statement": "Paid in cash" }),
        );
    }
    round.post(
        &format!("{score}/incidents/1:decide"),
        json!({ "is_upheld": true, "decision_id": "D-2" }),
    );
}

pub(super) fn finish(round: &StoredRound<'_>) {
    round.api().expect(round.name("score"), "/is_under_appeal", true);
    round.call("score", "/incidents/2:decide", json!({ "is_upheld": true, "decision_id": "D-3" }));
    round.api().expect(round.name("score"), "/is_under_appeal", false);
    round.api().expect(round.name("score"), "/is_blacklisted", false);
}
