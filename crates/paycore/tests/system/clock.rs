//! Time: state that is weeks old, restores of it, and the test clock.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

use std::path::Path;
use std::time::Duration;

use client::{
    AccountId, Amount, ChargeRequest, Currency, Freshness, HoldState, Money, NewCard, NewOffer,
    Posted, Request, Time,
};
use ledger::Shards;
use serde_json::Value;

use crate::support::bank::Bank;
use crate::support::sim::BankSim;
use crate::support::{Cluster, free, get, post, post_without_key, until};

const DAY_MS: u64 = 86_400_000;
const DAY: Duration = Duration::from_millis(DAY_MS);

/// More than any test here takes, and far less than any jump.
const SLACK_MS: u64 = 600_000;

const SHARDS: u16 = 3;

/// 2020-03-01T00:00:00Z and 2100-01-01T00:00:00Z.
const PAST: Time = Time(1_583_020_800_000);
const FUTURE: Time = Time(4_102_444_800_000);

fn present() -> Time {
    Time(runtime::wall_ms())
}

#[track_caller]
fn assert_near(time: Time, expected: Time) {
    assert!(time.0.abs_diff(expected.0) < SLACK_MS, "{time:?} is not near {expected:?}");
}

fn fen(minor: u64) -> Money {
    Money { amount: Amount::from_minor(minor).unwrap(), currency: Currency::CNY }
}

fn send(sdk: &Bank, request: &Request) -> Posted {
    sdk.answers(&[request]).remove(0).unwrap()
}

fn balance(sdk: &Bank, account: AccountId) -> i64 {
    sdk.runtime.block_on(sdk.client.account(account, Freshness::Linearizable)).unwrap().posted
}

/// Opens an account with 100.00 on each shard, under keys that carry no time.
fn open_accounts(sdk: &Bank) -> Vec<AccountId> {
    let shards = Shards::new(SHARDS).unwrap();
    let open = |shard| {
        let account =
            AccountId::in_slot(0x0192_3456_789a_7bcd_8123 << 48, shards.first_slot(shard));
        let request = Request::open_account(Currency::CNY).with_account(account);
        send(sdk, &request.with_opening(fen(10_000).amount).with_key("open"));
        account
    };
    (0..SHARDS).map(open).collect()
}

fn time_of(json: &Value) -> Time {
    let time: jiff::Timestamp = json.as_str().unwrap().parse().unwrap();
    Time(u64::try_from(time.as_millisecond()).unwrap())
}

#[track_caller]
fn assert_fails(cluster: &Cluster, words: &str, exit: i32, says: &[&str]) {
    let (code, _, err) = cluster.run(words);
    assert!(code == exit && says.iter().all(|text| err.contains(text)), "{words}: {code}: {err}");
}

#[test]
fn month_old_state_resumes_once_accepted_and_its_backup_starts_at_the_present() {
    let scratch = tempfile::tempdir().unwrap();
    let (offset, backup) = (scratch.path().join("offset"), scratch.path().join("backup"));
    std::fs::write(&offset, format!("-{}", 30 * DAY_MS)).unwrap();
    let environment = [("PAYCORE_CLOCK_FILE", offset.to_str().unwrap())];
    let mut cluster = Cluster::builder().nodes(3).shards(SHARDS).env(&environment).start();
    let (sdk, then) = (Bank::open(&cluster.endpoint), present().minus_ms(30 * DAY_MS));
    let accounts = open_accounts(&sdk);
    let hold = Request::place_hold(accounts[2], accounts[0], fen(500), 10 * DAY).with_key("hold");
    let hold = send(&sdk, &hold);
    assert_near(hold.at, then);

    // The CLI and the gateway use that date too.
    let transfer = format!("transfer {} {} 1.00 --currency CNY", accounts[0], accounts[1]);
    cluster.json(&transfer);
    assert_near(time_of(&cluster.json("clock show")["time"]), then);
    assert_fails(&cluster, "clock advance 1d", 3, &["TEST_CLOCK_ABSENT", "--test-clock"]);
    cluster.json(&format!("cluster backup {} --topology cluster.toml", backup.display()));

    cluster.ids().into_iter().for_each(|node| cluster.kill_node(node));
    std::fs::write(&offset, "0").unwrap();
    cluster.start_node(1);
    cluster.start_node(2);
    let (status, accept) =
        ("cluster status --topology cluster.toml", "cluster accept-clock --topology cluster.toml");
    until("the status names the command", || {
        cluster.run(status).1.contains("run `paycore cluster accept-clock`").then_some(())
    });
    assert_fails(&cluster, accept, 64, &["forward by 30d", "--yes"]);
    assert_fails(&cluster, &transfer, 75, &["KEY_FROM_FUTURE", "paycore cluster accept-clock"]);
    let untimed = format!("{transfer} --idempotency-key invoice-1");
    assert_fails(&cluster, &untimed, 75, &["KEY_FROM_FUTURE", "dated in the past"]);
    cluster.json("audit");
    let frozen =
        cluster.json(&format!("account freeze {} --scope debit --authority risk", accounts[2]));
    let thawed = cluster.json(&format!("account unfreeze {} --authority risk", accounts[2]));
    assert_eq!(time_of(&frozen["post_time"]), time_of(&thawed["post_time"]), "time stands still");

    let accepted = cluster.json(&format!("{accept} --yes"));
    assert_near(time_of(&accepted["jump"]["from"]), then);
    assert_near(time_of(&accepted["jump"]["to"]), present());
    assert_eq!(accepted["down"], serde_json::json!([3]));
    let idle = sdk.client.hold(hold.hold.unwrap(), Freshness::Linearizable);
    assert_eq!(sdk.runtime.block_on(idle).unwrap().state, HoldState::Expired);
    assert_near(time_of(&cluster.json(&untimed)["post_time"]), present());
    assert!(cluster.run(accept).1.contains("nothing to accept"));

    cluster.start_node(3);
    until("the node that was down follows the log", || {
        let node = cluster.json(status)["nodes"][2].clone();
        let is_present = node["clock_ms"].as_u64()?.abs_diff(present().0) < SLACK_MS;
        (node["up"] == true && is_present && node["clock_alarm"].is_null()).then_some(())
    });
    drop(cluster);

    let restored = Cluster::builder().nodes(3).shards(SHARDS).start_after(|new| {
        restore(new, &backup);
    });
    let sdk = Bank::open(&restored.endpoint);
    assert_near(
        send(&sdk, &Request::transfer(accounts[2], accounts[1], fen(10_000))).at,
        present(),
    );
    assert_eq!(balance(&sdk, accounts[1]), 20_100, "the hold has expired, and holds nothing back");
}

fn restore(new: &Cluster, backup: &Path) {
    let words = |topology: &str, node: u64| {
        let (backup, birth) = (backup.display(), "ab".repeat(16));
        format!(
            "cluster restore {backup} --topology {topology} --node {node} --data n{node} --birth {birth}"
        )
    };
    let text = std::fs::read_to_string(new.topology()).unwrap();
    std::fs::write(new.home.path().join("test.toml"), text + "\n[test_clock]\n").unwrap();
    assert_fails(new, &words("test.toml", 1), 78, &["test clock"]);
    for node in new.ids() {
        new.json(&words("cluster.toml", node));
    }
    let node = "node --topology test.toml --id 1 --data n1";
    assert_fails(new, node, 78, &["cannot be switched on for existing data"]);
}

/// Three nodes whose test clock starts in 2020, and a bank that follows it.
fn cluster_in_the_past() -> (Cluster, BankSim) {
    let address = free();
    let config = format!(
        "[test_clock]\nstart = \"2020-03-01\"\n[passwords]\nsecret = \"passwords.secret\"\n\
         [[banks]]\nname = \"sim\"\nnumber = 1\naddress = \"{address}\"\nsecret = \"bank.secret\"\n"
    );
    let builder = Cluster::builder().nodes(3).shards(SHARDS).config(&config);
    let cluster = builder.secret("bank.secret").secret("passwords.secret").start();
    let bank = BankSim::start(&cluster, &address, &format!("--test-clock -e {}", cluster.endpoint));
    (cluster, bank)
}

#[test]
fn a_test_clock_moves_every_shard_and_survives_restarts() {
    let (mut cluster, _bank) = cluster_in_the_past();
    let sdk = Bank::open(&cluster.endpoint);
    let (client, run) = (&sdk.client, &sdk.runtime);
    let accounts = open_accounts(&sdk);
    let transfer = Request::transfer(accounts[0], accounts[1], fen(100));
    let first = send(&sdk, &transfer);
    assert_near(first.at, PAST);

    // More holds than one batch expires, and an offer that crosses shards.
    let hold = |_| Request::place_hold(accounts[2], accounts[0], fen(1), 39 * DAY);
    let holds: Vec<Request> = (0..600).map(hold).collect();
    assert!(sdk.answers(&holds.iter().collect::<Vec<_>>()).iter().all(Result::is_ok));
    run.block_on(client.send_offer(&NewOffer::new(accounts[1], accounts[0], fen(700)))).unwrap();
    let code = run.block_on(client.payment_code(accounts[0])).unwrap();
    assert_near(code.expires_at, PAST);

    let now = time_of(&cluster.json("clock advance 40d")["time"]);
    assert_near(now, PAST.plus_ms(40 * DAY_MS));
    for (account, posted) in accounts.iter().zip([9_900, 10_100, 10_000]) {
        let read = run.block_on(client.account(*account, Freshness::Linearizable)).unwrap();
        assert_eq!((read.posted, read.held), (posted, 0));
        assert_near(read.position.time, now);
    }
    gateway_and_bank_follow(&sdk, &accounts, code.code);

    // A node misses an advance beyond the retention of keys, and then all of them restart.
    cluster.kill_node(3);
    let later = until("the clock is advanced", || {
        run.block_on(client.advance_clock_to(PAST.plus_ms(4_000 * DAY_MS))).ok()
    });
    cluster.kill_node(1);
    cluster.kill_node(2);
    cluster.start_node(3);
    cluster.start_node(1);
    assert_eq!(send(&sdk, &transfer), Posted { replayed: true, ..first });
    assert_near(send(&sdk, &Request::transfer(accounts[2], accounts[0], fen(1))).at, later.time);

    over_http(&cluster, later.time);
    let real = std::fs::read_to_string(cluster.topology()).unwrap();
    let real = real.replace("[test_clock]\nstart = \"2020-03-01\"\n", "");
    std::fs::write(cluster.home.path().join("real.toml"), real).unwrap();
    assert_fails(
        &cluster,
        "node --topology real.toml --id 2 --data n2",
        78,
        &["created with a test clock"],
    );
}

/// It is 2020-04-10 by now, and `stale` is a payment code from before.
fn gateway_and_bank_follow(sdk: &Bank, accounts: &[AccountId], stale: String) {
    let (client, run) = (&sdk.client, &sdk.runtime);
    let collect =
        |code| run.block_on(client.send_charge(&ChargeRequest::collect(accounts[1], fen(5), code)));
    assert_eq!(collect(stale).unwrap_err().code(), Some("CODE_EXPIRED"));
    collect(run.block_on(client.payment_code(accounts[0])).unwrap().code).unwrap();

    let card = NewCard::new(accounts[0], "sim", "4242424242424242");
    let card = run.block_on(client.bind_card(&card)).unwrap().card.unwrap();
    let bill = run.block_on(client.card_bill(card)).unwrap();
    assert!(("2020-04-10".."2020-06").contains(&bill.due_date.as_str()), "{bill:?}");
    assert!(bill.value_date.starts_with("2020-04"), "{bill:?}");
}

fn over_http(cluster: &Cluster, now: Time) {
    let read = |(status, body): (u16, String)| {
        assert_eq!(status, 200, "{body}");
        let reading: Value = serde_json::from_str(&body).unwrap();
        assert_eq!(reading["is_test_clock"], true);
        time_of(&reading["time"])
    };
    let advance = |body| post_without_key(&cluster.http, "/v1/clock:advance", body).unwrap();
    assert_near(read(get(&cluster.http, "/v1/clock").unwrap()), now);
    assert_near(read(advance(r#"{"duration_ms": 86400000}"#)), now.plus_ms(DAY_MS));
    for to in
        [r#"{"to_time": "2100-01-01T08:00:00+08:00"}"#, r#"{"to_time": "2050-01-01T00:00:00Z"}"#]
    {
        assert_near(read(advance(to)), FUTURE);
    }
    for wrong in [
        "{}",
        r#"{"duration_ms": 0}"#,
        r#"{"to_time": "soon"}"#,
        r#"{"to_time": "2300-01-01T00:00:00Z"}"#,
    ] {
        assert_eq!(advance(wrong).0, 400, "{wrong}");
    }
    let keyed = post(&cluster.http, "/v1/clock:advance", "key", r#"{"duration_ms": 1}"#).unwrap();
    assert!(keyed.0 == 400 && keyed.1.contains("to_time"), "{keyed:?}");
}

#[test]
fn a_demo_in_the_future_keeps_its_clock_with_its_data() {
    let mut demo = Cluster::builder().start_demo("--data data --test-clock=2100-01-01");
    assert!(demo.log_of("demo").contains("clock advance 40d"));
    let sdk = Bank::open(&demo.endpoint);
    let open = Request::open_account(Currency::CNY);
    let first = send(&sdk, &open);
    assert_near(first.at, FUTURE);
    let advanced = sdk.runtime.block_on(sdk.client.advance_clock(500 * DAY)).unwrap();
    assert_near(advanced.time, FUTURE.plus_ms(500 * DAY_MS));

    demo.restart_demo("--data data");
    assert!(demo.log_of("demo").contains("clock advance 40d"));
    let sdk = Bank::open(&demo.endpoint);
    assert_eq!(send(&sdk, &open), Posted { replayed: true, ..first });
    assert_near(send(&sdk, &Request::open_account(Currency::CNY)).at, advanced.time);
}
