//! Cursors across a restore.

use serde_json::Value;

use super::stream::{open_stream, read_events};
use super::{ByAccount, SHARDS, add, expected, open_accounts, pay};
use crate::support::bank::Bank;
use crate::support::{Cluster, get, until};

fn read(cluster: &Cluster, path: &str) -> Value {
    let (_, body) = until(path, || get(&cluster.http, path).filter(|(status, _)| *status < 500));
    serde_json::from_str(&body).unwrap()
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_else(|| panic!("{value} is not a text")).to_owned()
}

/// The requests that continue after all present events, the account's first.
fn next_requests(cluster: &Cluster, account: &str) -> [String; 4] {
    let page = read(cluster, &format!("{account}/events"));
    let id = text(&page["data"].as_array().unwrap().last().unwrap()["id"]);
    let list = "/v1/events?oldest_first=true&limit=1000";
    [
        format!("{account}/events?cursor={id}"),
        format!("{account}/events?stale_ok=true&cursor={id}"),
        format!("{account}/repayments?cursor={id}"),
        format!("{list}&cursor={}", text(&read(cluster, list)["resume_token"])),
    ]
}

#[test]
fn a_cursor_from_the_lost_time_is_refused_with_the_time_to_go_back_to() {
    let mut old = Cluster::builder().nodes(1).shards(SHARDS).start();
    old.introduced();
    let bank = Bank::open(&old.endpoint);
    let accounts = open_accounts(&bank);
    let account = format!("/v1/accounts/{}", accounts[0]);
    pay(&bank, &accounts, 48);
    let mut cursor = String::new();
    let mut events = read_events(&old, &mut cursor, 3 * 48);
    let (mut kept_cursor, kept) = (cursor.clone(), next_requests(&old, &account));
    let backup = old.home.path().join("backup").display().to_string();
    old.json(&format!("cluster backup {backup} --topology cluster.toml"));
    pay(&bank, &accounts, 1);
    events.extend(read_events(&old, &mut cursor, 2));
    let lost = next_requests(&old, &account);
    old.kill_node(1);

    let new = Cluster::builder().nodes(1).shards(SHARDS).start_after(|new| {
        let data = new.data(1).display().to_string();
        new.json(&format!(
            "cluster restore {backup} --topology cluster.toml --node 1 --data {data}"
        ));
    });
    let bank = Bank::open(&new.endpoint);
    pay(&bank, &accounts, 2);
    let codes = |paths: &[String; 4]| paths.each_ref().map(|path| read(&new, path)["code"].clone());
    assert_eq!(codes(&lost), ["CURSOR_LOST"; 4]);
    assert!(codes(&kept).iter().all(Value::is_null), "{:?}", codes(&kept));
    assert!(codes(&next_requests(&new, &account)).iter().all(Value::is_null));
    assert_eq!(read_events(&new, &mut kept_cursor, 4).len(), 4);
    let id = lost[0].split_once('=').unwrap().1;
    for (path, id) in [("/v1/feed", cursor.as_str()), (format!("{account}/events").as_str(), id)] {
        let head = open_stream(&new, path, &format!("Last-Event-ID: {id}"));
        assert!(head.contains(" 400 ") && head.contains("CURSOR_LOST"), "{head}");
    }

    // A reader that follows the error's advice ends up with exactly the ledger's events.
    let since = text(&read(&new, &format!("/v1/feed?cursor={cursor}"))["metadata"]["since"]);
    let (code, _, err) = new.run(&format!("feed watch --cursor {cursor} --count 1"));
    assert!(code == 2 && err.contains(&since), "{err}");
    let time = |text: &str| text.parse::<jiff::Timestamp>().unwrap();
    events.retain(|event| time(&text(&event["time"])) < time(&since));
    assert!(!events.is_empty(), "{since} is too early");
    let again = read(&new, &format!("/v1/events?oldest_first=true&limit=1000&since={since}"));
    let mut seen = ByAccount::new();
    for event in events.iter().chain(again["data"].as_array().unwrap()) {
        add(&mut seen, event);
    }
    assert_eq!(seen, expected(&bank, &accounts));
}
