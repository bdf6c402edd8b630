//! Closing wallets with curl, on three shards. `products` tests the rules in detail.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a test that cannot go on has failed"
)]

use std::process::Command;

use serde_json::{Value, json};

use crate::support::sim::BankSim;
use crate::support::{Cluster, free, until};

/// Calls a route until its answer is final. With a key and a body it is a POST.
fn curl(cluster: &Cluster, path: &str, post: Option<(&str, &Value)>) -> Value {
    until(path, || {
        let mut curl = Command::new("curl");
        curl.args(["--silent", "--noproxy", "*", &format!("http://{}/v1/{path}", cluster.http)]);
        if let Some((key, body)) = post {
            curl.args(["-H", "Content-Type: application/json", "-d", &body.to_string()]);
            curl.args(["-H", &format!("Idempotency-Key: {key}")]);
        }
        let answer: Value = serde_json::from_slice(&curl.output().unwrap().stdout).ok()?;
        answer["status"].as_u64().is_none_or(|status| status < 500).then_some(answer)
    })
}

struct Wallet<'a> {
    cluster: &'a Cluster,
    name: String,
}

impl<'a> Wallet<'a> {
    /// One wallet with 123.45 on each shard.
    fn on_each_shard(cluster: &'a Cluster) -> [Self; 3] {
        [0, 1, 2].map(|shard| {
            let slot = ledger::Shards::new(3).unwrap().first_slot(shard);
            let id = ledger::AccountId::in_slot(0x0192_0000_0000_7000_8000 << 48, slot);
            cluster.json(&format!("account open --currency CNY --opening 123.45 --id {id}"));
            Self { cluster, name: format!("accounts/{id}") }
        })
    }

    fn post(&self, path: &str, key: &str, body: &Value) -> Value {
        curl(self.cluster, &format!("{}{path}", self.name), Some((key, body)))
    }

    fn succeed(&self, path: &str, body: &Value) -> Value {
        let answer = self.post(path, path, body);
        assert!(answer["code"].is_null(), "{path}: {answer}");
        answer
    }

    fn await_closure(&self, state: &str, unclaimed: u64, pending: u64) -> Value {
        until(&format!("{state}, {unclaimed} unclaimed, {pending} pending"), || {
            let it = curl(self.cluster, &format!("{}/closure", self.name), None);
            let seen = json!([it["state"], it["unclaimed"]["amount"], it["pending_payouts"]]);
            (seen == json!([state, unclaimed, pending])).then_some(it)
        })
    }

    /// Binds a card, and returns the request that pays it the whole balance.
    fn payout(&self) -> Value {
        let card = self.succeed("/cards", &json!({ "bank": "sim", "number": "4111111111111111" }));
        json!({ "card": card["resource"], "amount": { "amount": 12_345, "currency": "CNY" } })
    }
}

#[test]
fn a_swept_balance_reaches_the_card_once_although_the_bank_declines_at_first() {
    let address = free();
    let cluster = Cluster::builder().shards(3).start_with_bank(&address, 60);
    let bank = BankSim::start(&cluster, &address, "--decline 100");
    cluster.introduced();
    let [declined, direct, later] = Wallet::on_each_shard(&cluster);
    assert_eq!(declined.post(":close", "close", &json!({}))["code"], "ACCOUNT_IN_USE");
    let payout = declined.payout();
    declined.succeed("/closure:sweep", &payout);
    declined.await_closure("closed", 12_345, 0);

    drop(bank);
    let _bank = BankSim::start(&cluster, &address, "");
    declined.succeed("/closure:claim", &payout);
    assert_eq!(declined.succeed("/closure:claim", &payout)["replayed"], true);
    assert_eq!(declined.post("/closure:claim", "again", &payout)["code"], "INSUFFICIENT");
    direct.succeed("/closure:sweep", &direct.payout());
    later.succeed("/closure:sweep", &json!({}));
    later.succeed("/closure:claim", &later.payout());
    for wallet in [declined, direct, later] {
        wallet.await_closure("closed", 0, 0);
    }
    let sums = &cluster.json("audit")["sums"][0];
    assert_eq!(sums["banks"], sums["opening"], "{sums}");
}

#[test]
fn dormancy_and_risk_close_a_wallet_unless_an_objection_or_debt_is_in_the_way() {
    let clock = "\n[test_clock]\nstart = \"2027-03-01T09:00:00+08:00\"\n";
    let cluster = Cluster::builder().shards(3).config(clock).start();
    cluster.introduced();
    let [dormant, objector, debtor] = Wallet::on_each_shard(&cluster);
    let too_short = dormant.post("/closure:set-dormancy", "short", &json!({ "idle_days": 29 }));
    assert_eq!(too_short["code"], "INVALID_FIELD");
    dormant.succeed("/closure:set-dormancy", &json!({ "idle_days": 30 }));
    objector.succeed("/closure:force", &json!({}));
    let loan = json!({ "amount": 5_000, "currency": "CNY" });
    let terms =
        json!({ "product": "cash-loan", "limit": loan, "bill_day": 15, "decision_id": "1" });
    debtor.succeed("/credit-lines", &terms);
    debtor.succeed("/credit-lines/cash-loan:draw", &json!({ "amount": loan }));
    debtor.succeed("/closure:force", &json!({}));
    cluster.json("clock advance 20d");
    objector.succeed("/closure:object", &json!({ "statement": "These payments were mine" }));

    cluster.json("clock advance 11d");
    assert_eq!(dormant.await_closure("notified", 0, 0)["notice"]["cause"], "dormancy");
    objector.await_closure("objected", 0, 0);
    objector.succeed("/closure:cancel", &json!({}));
    assert_eq!(debtor.await_closure("closing", 0, 0)["notice"]["blockers"], json!(["debt"]));
    let credit = &cluster.json("audit")["sums"][0]["credit"];
    assert_eq!([&credit["principal"], &credit["lender_funding"]], [&loan; 2], "{credit}");
    // What exceeds the debt stays in the wallet.
    let repayment = json!({ "amount": { "amount": 6_000, "currency": "CNY" } });
    debtor.succeed("/credit-lines/cash-loan:repay", &repayment);
    let left = curl(&cluster, &debtor.name, None)["posted"]["amount"].as_u64().unwrap();

    cluster.json("clock advance 31d");
    dormant.await_closure("closed", 12_345, 0);
    debtor.await_closure("closed", left, 0);
    objector.await_closure("open", 0, 0);
    let events = curl(&cluster, &format!("{}/events", dormant.name), None);
    let types: Vec<_> =
        events["data"].as_array().unwrap().iter().map(|event| &event["type"]).collect();
    for word in ["closure.notified", "closure.unclaimed", "account.closed"] {
        assert!(types.contains(&&json!(format!("paycore.{word}.v1"))), "{events}");
    }
}
