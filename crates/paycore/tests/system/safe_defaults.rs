//! What must hold for a user who has set no option, and has read no warning.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a test that cannot go on has failed"
)]

use std::io::Write;
use std::process::Stdio;
use std::sync::Arc;

use serde_json::{Value, json};

use crate::support::{Cluster, Shared, get, post, until};

const PASSWORDS: &str = "[passwords]\nsecret = 'secret'\n";

fn start(config: &str) -> Cluster {
    let builder = Cluster::builder().shards(2).config(PASSWORDS).config(config);
    let cluster = builder.secret("secret").start();
    cluster.introduced();
    cluster
}

fn cluster() -> Arc<Cluster> {
    static CLUSTER: Shared = Shared::new();
    CLUSTER.get(|| start(""))
}

fn with_clock() -> Cluster {
    start("[test_clock]\nstart = '2027-01-10T09:00:00+08:00'\n")
}

/// An id on the first shard or on the second. Those of one shard have one slot.
fn id(number: u16, shard: usize) -> String {
    format!("acc_01920000000070008000000000{number:03}{}", ["001", "f00"][shard])
}

fn made(cluster: &Cluster, words: &str, what: &str) -> String {
    cluster.json(words)[what].as_str().unwrap().to_owned()
}

fn open(cluster: &Cluster, flags: &str) -> String {
    made(cluster, &format!("account open --currency CNY {flags}"), "account")
}

fn balance(cluster: &Cluster, account: &str) -> Value {
    cluster.json(&format!("balance {account}"))["balance"]["amount"].clone()
}

fn fails(cluster: &Cluster, words: &str, cause: &str) {
    let (code, out, err) = cluster.run(words);
    assert!(code != 0 && err.contains(cause), "{words}: {out}{err}");
}

fn with_input(cluster: &Cluster, input: &str, words: &str) {
    let mut command = cluster.command(words);
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::null()).spawn().unwrap();
    writeln!(child.stdin.take().unwrap(), "{input}").unwrap();
    assert!(child.wait().unwrap().success(), "{words}");
}

/// A live service of a new merchant, which the customer's wallet pays a deposit for.
fn rental(cluster: &Cluster) -> String {
    let shop = open(cluster, "");
    let terms = "--mode deposit-free --threshold 550 --risk-cap 99.00 --currency CNY";
    cluster.json(&format!("service apply {shop} rental {terms}"));
    cluster.json(&format!("service waive {shop}/rental --to live"));
    shop
}

#[test]
fn a_retry_by_alias_pays_once_after_its_former_account_is_erased() {
    let cluster = cluster();
    let shop = open(&cluster, "");
    for (alias, moves_first) in [("acc_moved", true), ("acc_kept", false)] {
        let old = open(&cluster, &format!("--opening 5 --alias {alias}"));
        let new = open(&cluster, "--opening 50");
        let pay = format!("transfer {alias} {shop} 5 --currency CNY --idempotency-key invoice-1");
        cluster.json(&pay);
        let put = format!("alias put {alias} {new}");
        if moves_first {
            cluster.json(&format!("alias drop {alias}"));
            cluster.json(&put);
        }
        cluster.json(&format!("account close {old}"));
        cluster.json(&format!("closure erase {old}"));
        let path = format!("/v1/accounts/{old}/personal-data");
        until("its aliases are erased", || {
            (!get(&cluster.http, &path)?.1.contains(alias)).then_some(())
        });
        until("the alias is free", || (moves_first || cluster.run(&put).0 == 0).then_some(()));

        assert_eq!(cluster.json(&pay)["replayed"], true, "{alias}");
        assert_eq!(balance(&cluster, &new), 5_000);
        cluster.json(&pay.replace("invoice-1", "invoice-2"));
        assert_eq!(balance(&cluster, &new), 4_500);
    }
    assert!(!get(&cluster.http, "/v1/aliases").unwrap().1.contains('~'));
}

#[test]
fn the_owners_new_password_ends_the_authorization_of_a_service() {
    let cluster = cluster();
    let (shop, wallet) = (rental(&cluster), open(&cluster, "--opening 100 --protected"));
    with_input(&cluster, "135790", &format!("password set {wallet}"));
    let authorize = format!("service-order authorize {wallet} {shop}/rental --password");
    with_input(&cluster, "135790", &authorize);
    let order =
        |number| format!("service-order create {shop}/rental {number} 9.00 --customer {wallet}");
    // The wallet has no score, which is asked after the authorization.
    fails(&cluster, &order("R-1"), "SCORE_REFUSED");
    with_input(&cluster, "135790\n246810", &format!("password set {wallet} --change"));
    fails(&cluster, &order("R-2"), "SERVICE_NOT_AUTHORIZED");
    let path = format!("/v1/service-authorizations?account={wallet}");
    let listed = get(&cluster.http, &path).unwrap().1;
    assert!(listed.contains(r#""authorized":false"#), "{listed}");
}

#[test]
fn a_closed_account_gets_no_directed_envelope() {
    let cluster = cluster();
    let (sender, leaver) = (open(&cluster, "--opening 9"), open(&cluster, ""));
    let send = format!("envelope send {sender} --total 1.00 --for {leaver}=1.00 --idempotency-key");
    cluster.json(&format!("{send} before"));
    cluster.json(&format!("account close {leaver}"));
    fails(&cluster, &format!("{send} after"), "ACCOUNT_CLOSED");
    assert_eq!(cluster.json(&format!("{send} before"))["replayed"], true);
    assert_eq!(balance(&cluster, &sender), 800);
}

#[test]
fn an_authorization_that_a_new_password_has_ended_replays_as_expired() {
    let cluster = cluster();
    let (shop, wallet) = (open(&cluster, ""), open(&cluster, "--opening 9 --protected"));
    with_input(&cluster, "135790", &format!("password set {wallet}"));
    let payment = json!({"payee": shop, "amount": {"amount": 100, "currency": "CNY"}});
    let body = json!({"password": "135790", "payments": [payment]}).to_string();
    let expiry = || {
        let path = format!("/v1/accounts/{wallet}/authorizations");
        let (_, text) = post(&cluster.http, &path, "lunch", &body).unwrap();
        let shown: Value = serde_json::from_str(&text).unwrap();
        shown["expire_time"].as_str().unwrap_or_else(|| panic!("{text}")).to_owned()
    };
    let first = expiry();
    assert_eq!(expiry(), first);
    with_input(&cluster, "135790\n246810", &format!("password set {wallet} --change"));
    assert!(expiry() < first);
}

/// A closed account, a missing one and one in another currency, each with its rejection.
fn unpayable(cluster: &Cluster, first: u16, shard: usize) -> [(String, &'static str); 3] {
    let [closed, missing, dollars] = [0, 1, 2].map(|it| id(first.saturating_add(it), shard));
    open(cluster, &format!("--id {closed}"));
    cluster.json(&format!("account close {closed}"));
    cluster.json(&format!("account open --currency USD --id {dollars}"));
    [(closed, "ACCOUNT_CLOSED"), (missing, "ACCOUNT_NOT_FOUND"), (dollars, "CURRENCY_MISMATCH")]
}

#[test]
fn a_claim_for_an_account_that_cannot_be_paid_takes_no_share() {
    let cluster = cluster();
    let sender = open(&cluster, &format!("--opening 9 --id {}", id(100, 0)));
    let send = format!("envelope send {sender} --total 2.00 --shares 2");
    let envelope = made(&cluster, &send, "envelope");
    for (receiver, cause) in [0, 1].into_iter().flat_map(|shard| unpayable(&cluster, 101, shard)) {
        fails(&cluster, &format!("envelope claim {envelope} {receiver}"), cause);
    }
    // A retry gets its outcome, although its receiver has closed since.
    let leaver = open(&cluster, &format!("--id {}", id(100, 1)));
    let claim = format!("envelope claim {envelope} {leaver} --idempotency-key mine");
    cluster.json(&claim);
    until("the share arrives", || (balance(&cluster, &leaver) == 100).then_some(()));
    cluster.json(&format!("transfer {leaver} {sender} 1 --currency CNY"));
    cluster.json(&format!("account close {leaver}"));
    assert_eq!(cluster.json(&claim)["replayed"], true);
    fails(&cluster, &format!("envelope claim {envelope} {leaver}"), "ACCOUNT_CLOSED");
    // The operator may pay any tenant.
    let foreign = open(&cluster, &format!("--tenant 7 --id {}", id(104, 1)));
    cluster.json(&format!("envelope claim {envelope} {foreign}"));
}

#[test]
fn a_hold_for_an_account_on_another_shard_that_cannot_be_paid_is_rejected() {
    let cluster = cluster();
    let payer = open(&cluster, &format!("--opening 9 --id {}", id(200, 0)));
    for (payee, cause) in unpayable(&cluster, 201, 1) {
        fails(&cluster, &format!("hold place {payer} {payee} 1 --currency CNY --for 1h"), cause);
    }
}

#[test]
fn an_account_with_an_owner_has_limits_from_its_first_gift_on() {
    let cluster = cluster();
    let shop = open(&cluster, "");
    let charge = made(&cluster, &format!("charge create {shop} 1200 --currency CNY"), "charge");
    let gifts = [
        "envelope send PAYER --total 1200 --shares 6".to_owned(),
        format!("offer send PAYER {shop} 1200 --currency CNY"),
        format!("charge pay {charge} PAYER 1200 --currency CNY"),
    ];
    let campaign = open(&cluster, "--opening 5000");
    for (number, gift) in gifts.iter().enumerate() {
        let customer = open(&cluster, &format!("--opening 5000 --owner giver-{number}"));
        fails(&cluster, &gift.replace("PAYER", &customer), "LIMIT_EXCEEDED");
        cluster.json(&gift.replace("PAYER", &campaign));
    }
}

#[test]
fn an_erased_wallet_has_its_own_group_in_a_trial_balance() {
    let cluster = cluster();
    let wallet = open(&cluster, "--tenant 9 --metadata gl=2100");
    let report = || cluster.run("trial-balance --tenant 9 --group-by gl").1;
    assert!(report().contains("gl=2100"));
    cluster.json(&format!("account close {wallet} --tenant 9"));
    cluster.json(&format!("closure erase {wallet} --tenant 9"));
    until("its group changes", || report().contains("gl=(erased)").then_some(()));
}

#[test]
fn a_credit_cap_of_zero_is_refused() {
    let publish = "tables publish credit.free --effective 2099-01-01T00:00:00+08:00";
    for cap in ["exposure_cap_minor", "cost_cap_ppm"] {
        fails(&cluster(), &format!("{publish} --set {cap}=0"), &format!("{cap}: 0 is not a cap"));
    }
}

#[test]
fn a_payment_to_a_stranger_in_the_payers_slot_counts_for_the_score() {
    let cluster = with_clock();
    let change = "--effective 2027-01-10T11:00:00+08:00 --set requires_verification=false";
    cluster.json(&format!("tables publish score {change}"));
    cluster.json("clock advance 3h");
    let [wallet, own] = [(); 2].map(|()| open(&cluster, "--opening 100 --owner lin"));
    let slot: String = wallet.chars().skip(33).collect();
    let stranger = open(&cluster, &format!("--id acc_01920000000070008000000000000{slot}"));
    let pay_all = || {
        for payee in [&own, &stranger] {
            cluster.json(&format!("transfer {wallet} {payee} 2 --currency CNY"));
        }
        let charge =
            made(&cluster, &format!("charge create {stranger} 2 --currency CNY"), "charge");
        cluster.json(&format!("charge pay {charge} {wallet} 2 --currency CNY"));
    };
    let counted = || {
        let score = get(&cluster.http, &format!("/v1/accounts/{wallet}/score")).unwrap().1;
        serde_json::from_str::<Value>(&score).unwrap()["evidence"]["payments"].clone()
    };
    pay_all();
    cluster.json("clock advance 1d");
    cluster.json(&format!("score open {wallet} --born 1990-05-17"));
    assert_eq!(counted(), 2);
    pay_all();
    cluster.json("clock advance 1d");
    assert_eq!(counted(), 4);
}

#[test]
fn a_forgotten_service_order_returns_its_deposit_and_can_still_be_collected() {
    let cluster = with_clock();
    let (shop, wallet) = (rental(&cluster), open(&cluster, "--opening 100"));
    cluster.json(&format!("service-order create {shop}/rental R-1 99.00"));
    cluster.json(&format!("service-order confirm {shop}/R-1 {wallet}"));
    cluster.json("clock advance 89d");
    assert_eq!(balance(&cluster, &wallet), 100);
    cluster.json("clock advance 2d");
    assert_eq!(balance(&cluster, &wallet), 10_000);
    cluster.json(&format!("service-order complete {shop}/R-1 --item Rental=30.00"));
    assert_eq!(balance(&cluster, &wallet), 7_000);
    cluster.json("audit");
}
