//! An index never takes one leg for another, whether it is miscounted or the legs were renumbered.

use client::{Currency, Request};
use serde_json::{Value, json};

use super::{Http, cny, column};
use crate::support::Cluster;
use crate::transfers::{Tenant, account};

pub(super) fn check(cluster: &Cluster) {
    let [buyer, empty, shop, courier] =
        [(0, 31), (1, 32), (0, 33), (1, 34)].map(|(shard, number)| account(shard, number));
    let tenant = Tenant::new(cluster, 0, &[buyer, shop, courier]);
    tenant.post_all([Request::open_account(Currency::CNY).with_account(empty)]);
    let [buyer, empty, shop, courier] = [buyer, empty, shop, courier].map(|it| it.to_string());
    let http = Http(cluster);
    let create = |key, body: Value| {
        http.post("transactions", key, &body).1["resource"].as_str().unwrap().to_owned()
    };
    let leg = |from: &str, to: &str, up_to| json!({"debit_account": from, "credit_account": to, "amount": cny(8), "up_to": up_to});
    let share = |to: &str, percent| json!({"credit_account": to, "percent": percent});
    let bare = |leg| json!({"legs": [{"leg": leg, "amount": cny(1)}]});
    let at = |leg, to: &str, minor| json!({"leg": leg, "amount": cny(minor), "debit_account": buyer, "credit_account": to});
    let named = |to: &str| json!({"legs": [at(1, to, 2)]});
    let assert_refused = |path: &str, body: &Value, why: &str| {
        let (status, answer) = http.post(path, "leg-1", body);
        assert!(status == 400 && answer.to_string().contains(why), "{path}: {answer}");
    };

    // In each request, leg 1 is not the courier's. In each transaction, it is.
    let [to_shop, to_courier] = [&shop, &courier].map(|to| leg(&buyer, to, false));
    let swept = create("gap", json!({"legs": [to_shop, leg(&empty, &shop, true), to_courier]}));
    let in_part =
        create("gap-held", json!({"legs": [to_shop, to_shop, to_courier], "ttl_ms": 3_600_000}));
    let mut part = json!({"legs": [at(0, &shop, 8), at(2, &courier, 8)]});
    let (status, refusal) = http.post(&format!("{in_part}:post"), "part", &part);
    assert!(status == 400 && refusal.to_string().contains("leaves out leg 1"), "{refusal}");
    part["release_other_legs"] = json!(true);
    assert_eq!(http.post(&format!("{in_part}:post"), "part", &part).0, 200);
    let shares = [share(&shop, "79"), share(&empty, "1"), share(&courier, "20")];
    let split = json!({"debit_account": buyer, "amount": cny(20), "shares": shares});
    let held = create("gap-split-held", json!({"split": split, "ttl_ms": 3_600_000}));
    let split = create("gap-split", json!({"split": split}));

    let as_sent = create("no-gap", json!({"legs": [to_shop, to_courier]}));

    for name in [&as_sent, &swept, &in_part, &split] {
        let path = format!("{name}:reverse");
        let as_transfer = format!("{}/reversals", name.replace("transactions/", "transfers/"));
        assert_refused(&path, &bare(1), "is ambiguous");
        assert_refused(&as_transfer, &bare(1), "is ambiguous");
        assert_refused(&path, &named(&shop), "is not in leg 1");
        assert_eq!(http.post(&path, "leg-0", &json!({"legs": [at(0, &shop, 1)]})).0, 201);
        assert_eq!(http.post(&path, "leg-1", &named(&courier)).0, 201);
        assert_eq!(column(&http.get(name)["legs"], "reversed"), json!([1, 2]));
    }
    for (key, other) in [("one payer", &to_shop), ("two payers", &leg(&shop, &buyer, false))] {
        let made = create(key, json!({"legs": [other, to_courier]}));
        let path = format!("{made}:reverse");
        assert_eq!(http.post(&path, "early", &named(&courier)).0, 201);
        assert_eq!(create(key, json!({"legs": [to_courier, other]})), made);
        assert_refused(&path, &bare(0), "is ambiguous");
        let early = json!({"legs": [{"leg": 1, "amount": cny(2)}]});
        assert_eq!(http.post(&path, "early", &early).1["replayed"], true);
    }
    let only = create("only", json!({"legs": [to_shop]}));
    assert_eq!(http.post(&format!("{only}:reverse"), "leg-0", &bare(0)).0, 201);
    let left = create("left", json!({"legs": [leg(&empty, &shop, true), to_courier]}));
    assert_refused(&format!("{left}:reverse"), &bare(0), "is ambiguous");
    assert_refused(&format!("{held}:post"), &bare(1), "is ambiguous");
    let (_, _, told) = cluster.run(&format!("transaction post {held} --leg 1:0.02"));
    assert!(told.contains("INDEX:AMOUNT:DEBIT:CREDIT"), "{told}");
    let post = format!("transaction post {held} --leg 1:0.02:{buyer}:{courier}");
    assert!(cluster.run(&post).2.contains("add --release-other-legs"));
    let posted = cluster.json(&format!("{post} --release-other-legs"));
    assert_eq!(posted["transaction"]["legs"][0]["credit_account"], format!("accounts/{courier}"));
}
