//! Two wallets with a handle and with encrypted text on several shards. One of them is erased.

use serde_json::json;

use crate::stored::api::{Api, Request, eventually, text};
use crate::stored::round::{RoundWriter, StoredRound, cny, transfer};

const PAID: i64 = 300;
const GIFT: i64 = 200;

/// A wallet's handle, which is also every text that it enters.
fn mark(case: &str, round: u16) -> String {
    format!("{case}-mark-{round}")
}

fn find(handle: &str) -> Request {
    Request::post("payees:find", "find", json!({ "handle": handle }))
}

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let friend = round.open("friend", 3, 0);
    for (shard, case) in [(0, "named"), (2, "erased")] {
        let mark = mark(case, round.number());
        let wallet = round.open(&format!("{case} wallet"), shard, PAID + GIFT);
        round.post(&format!("{wallet}:set-metadata"), json!({ "metadata": { "phone": mark } }));
        round.post(&format!("{wallet}/payee:set"), json!({ "display_name": mark }));
        round.post(&format!("{wallet}/handle:set"), json!({ "handle": mark }));
        round.watch(&format!("{wallet}/payee"));

        let mut payment = transfer(&wallet, &friend, PAID);
        payment["memo"] = json!(mark);
        let paid = text(&round.post("transfers", payment)["transfer"]);
        round.watch(&paid);
        let gift = json!({
            "sender_account": wallet, "amount": cny(GIFT), "share_count": 1, "split": "even",
            "greeting": mark,
        });
        let envelope = round.create(&format!("{case} envelope"), "envelopes", gift);
        round.post(&format!("{envelope}:claim"), json!({ "receiver_account": friend }));
    }
    round.api().expect(&friend, "/posted/amount", 2 * (PAID + GIFT));
    round.watch_request(find(&mark("named", round.number())));
    erase(round.api(), &round.name("erased wallet"), &friend, &mark("erased", round.number()));
}

/// Only the named wallet's text is readable, and the other's handle is free.
pub(super) fn finish(round: &StoredRound<'_>) {
    let (api, friend) = (round.api(), round.name("friend"));
    let [named, erased] = ["named", "erased"].map(|case| mark(case, round.round.number));
    await_shown(api, round.name("erased wallet"), friend, &erased, false);
    await_shown(api, round.name("named wallet"), friend, &named, true);
    round.call("friend", "/handle:set", json!({ "handle": erased }));
}

pub(super) fn erase_named(round: &StoredRound<'_>) {
    let mark = mark("named", round.round.number);
    erase(round.api(), round.name("named wallet"), round.name("friend"), &mark);
}

fn erase(api: &Api, wallet: &str, friend: &str, mark: &str) {
    await_shown(api, wallet, friend, mark, true);
    api.post(&format!("{wallet}:close"), json!({}));
    api.post(&format!("{wallet}/closure:erase"), json!({}));
    await_shown(api, wallet, friend, mark, false);
}

/// Waits until all reads show the mark, or none does.
fn await_shown(api: &Api, wallet: &str, friend: &str, mark: &str, is_shown: bool) {
    let own = ["", "/payee", "/postings", "/events"].map(|part| format!("{wallet}{part}"));
    let others = ["/postings", "/events"].map(|part| format!("{friend}{part}"));
    for path in own.iter().chain(&others) {
        eventually(path, || {
            let read = api.get(path).to_string();
            if read.contains(mark) == is_shown { Ok(()) } else { Err(read) }
        });
    }
    eventually("the look-up of the handle", || {
        let found = api.send(&find(mark));
        if found.status == if is_shown { 200 } else { 404 } { Ok(()) } else { Err(found.answer) }
    });
}
