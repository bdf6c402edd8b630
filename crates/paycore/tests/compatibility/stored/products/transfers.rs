//! Accounts and transfers: on one shard and across shards, posted, rejected and reversed.

use serde_json::json;

use crate::stored::api::text;
use crate::stored::round::{RoundWriter, StoredRound, cny, transfer};

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let payer = round.open("transfer payer", 0, 100_000);
    let local = round.open("local payee", 0, 0);
    let remote = round.open("remote payee", 1, 0);
    round.post("transfers", transfer(&payer, &local, 1_000));
    let posted = round.post("transfers", transfer(&payer, &remote, 2_000));
    round.label("remote transfer", &text(&posted["transfer"]));
    round.reject("transfers", transfer(&local, &remote, 1_001), "INSUFFICIENT");

    let reversed = text(&round.post("transfers", transfer(&payer, &remote, 500))["transfer"]);
    round.post(&format!("{reversed}:reverse"), json!({ "credit_account": remote }));

    let leg = |payee: &str, fen: i64| json!({ "debit_account": payer, "credit_account": payee, "units_minor": fen });
    let legs = [leg(&local, 300), leg(&remote, 400)];
    let body = json!({ "initiator_account": payer, "currency_code": "CNY", "legs": legs });
    round.post("multi-transfers", body);

    let row = |id: &str, payee: &str| json!({ "id": id, "account": payee, "units_minor": 50 });
    let rows = [row("1", &local), row("2", &remote)];
    let body =
        json!({ "payer_account": payer, "batch": "wages", "amount": cny(100), "rows": rows });
    round.post("payrolls", body);

    let closed = round.open("closed account", 2, 0);
    round.post(&format!("{closed}:close"), json!({}));
    round.reject("transfers", transfer(&payer, &closed, 70), "RETURNED");

    let frozen = round.open("frozen account", 2, 900);
    round.post(&format!("{frozen}:freeze"), json!({ "scope": "debit", "authority": "risk" }));
    round.reject("transfers", transfer(&frozen, &payer, 900), "ACCOUNT_FROZEN");
}

pub(super) fn finish(round: &StoredRound<'_>) {
    let body = json!({ "credit_account": round.name("remote payee") });
    round.call("remote transfer", ":reverse", body);
    round.call("frozen account", ":unfreeze", json!({ "authority": "risk" }));
    let body = transfer(round.name("frozen account"), round.name("transfer payer"), 900);
    round.api().post("transfers", body);
    round.await_gain("remote payee", -2_000);
    round.await_gain("transfer payer", 2_000 + 900);
}
