//! A caller that asks `since` the newest row that it has seen misses none.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::support::Cluster;
use crate::support::payments::account_on_each;

fn log_time(cluster: &Cluster, account: &str) -> String {
    let events = crate::support::get(&cluster.http, &format!("/v1/accounts/{account}/events"));
    let events: Value = serde_json::from_str(&events.unwrap().1).unwrap();
    events["position"]["log_time"].as_str().unwrap().to_owned()
}

/// Log time never runs backwards, so a shard that has reached a row's time can commit no earlier one.
#[test]
fn a_time_range_shows_a_row_only_when_every_shard_has_reached_its_time() {
    let cluster = Cluster::builder().shards(2).groups(2).start();
    cluster.introduced();
    let accounts = account_on_each(&cluster, 2);
    let (mut since, mut seen) = ("2020-01-01T00:00:00Z".to_owned(), BTreeSet::new());
    for (round, account) in accounts.iter().enumerate() {
        cluster.json(&format!("account set-metadata {account} --metadata round={round}"));
        let page = cluster.json(&format!("list events --since {since}"));
        let rows = page["data"].as_array().unwrap();
        assert_eq!(rows[0]["type"], "paycore.account.updated.v1", "a caller reads its own write");
        seen.extend(rows.iter().map(|row| row["id"].to_string()));
        rows[0]["time"].as_str().unwrap().clone_into(&mut since);
        for account in &accounts {
            assert!(log_time(&cluster, account) >= since, "{account} is behind");
        }
    }
    assert_eq!(seen.len(), cluster.json("list events")["data"].as_array().unwrap().len());
}
