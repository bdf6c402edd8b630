//! After the level is raised, the release's transfers are found by name, listed and reversed.

use std::collections::{BTreeMap, BTreeSet};

use jiff::SignedDuration;
use serde_json::{Value, json};

use super::api::{Api, Request, text};
use super::fixture::{Fixture, Source};
use super::recording::Recording;
use super::release::Release;
use super::sampling::is_skipped;

#[test]
fn the_history_of_the_data_directory_is_indexed() {
    index_history(Source::DataDirectory);
}

#[test]
fn the_history_of_the_backup_is_indexed() {
    index_history(Source::Backup);
}

fn index_history(source: Source) {
    if is_skipped(&source, &[Source::DataDirectory, Source::Backup]) {
        return;
    }
    let mut fixture = Fixture::unpack(Release::V0_1);
    fixture.set_clock(fixture.ended_at() + SignedDuration::from_secs(30));
    let mut deployment = fixture.start(source);
    let recording = &fixture.manifest.recording;
    recording.await_directory(&deployment.api);
    deployment.restart(|_| {});
    let api = &deployment.api;
    recording.await_directory(api);

    let listed = rows(api, "transfers?limit=23");
    assert_eq!(rows(api, "transfers?limit=17&oldest_first=true"), listed);
    assert_statements_agree(api, recording, &listed);
    assert_events_and_orders_listed(api, recording);
    assert_eq!(api.get("trial-balance")["currencies"][0]["is_balanced"], true);
    let returned = rows(api, "transfers?state=returned&limit=1");
    assert!(returned.values().eq(listed.values().filter(|row| row["state"] == "returned")));
    let holds = rows(api, "holds?limit=100");
    for names in recording.rounds.iter().map(|round| &round.names) {
        assert!(
            returned
                .values()
                .any(|row| row["legs"][0]["credit_account"] == names["closed account"])
        );
        assert_eq!(holds[&names["voided hold"]]["state"], "voided");
        let old = &names["remote transfer"];
        let reversal = api.post(&format!("{old}:reverse"), json!({}));
        assert_eq!(api.get(old)["reversed_by"], reversal["transfer"]);
    }
    assert_eq!(rows(api, "transfers?limit=100").len(), listed.len() + recording.rounds.len());
}

/// Every line that the release recorded in a statement is a leg of the transfer that it names.
fn assert_statements_agree(api: &Api, recording: &Recording, listed: &BTreeMap<String, Value>) {
    let mut kinds = BTreeSet::new();
    for read in recording.reads.iter().filter(|read| read.request.api_key.is_none()) {
        let Some((account, _)) = read.request.path.split_once("/postings") else { continue };
        let own = rows(api, &format!("transfers?account={account}"));
        for line in
            read.answer["data"].as_array().unwrap().iter().filter(|it| it["kind"] != "return")
        {
            let (name, side) = (text(&line["transfer"]), text(&line["side"]));
            let transfer = &own[&name];
            let is_it = |leg: &Value| {
                leg[format!("{side}_account")] == account && leg["amount"] == line["amount"]
            };
            assert!(transfer["legs"].as_array().unwrap().iter().any(is_it), "{line} in {transfer}");
            assert_eq!(transfer["kind"], line["kind"], "{line} in {transfer}");
            assert!(
                side == "credit" || listed.get(&name) == Some(transfer),
                "{name} is not listed"
            );
            if let Some(reversed) = line["reverses"].as_str() {
                assert_eq!(api.get(reversed)["reversed_by"], name);
            }
            kinds.insert(text(&line["kind"]));
        }
    }
    assert!(kinds.len() >= 9, "{kinds:?}");
}

/// The tenant's lists have every event, charge and envelope that the release showed.
fn assert_events_and_orders_listed(api: &Api, recording: &Recording) {
    let reads = || recording.reads.iter().filter(|read| read.request.api_key.is_none());
    let pages = reads().filter(|read| read.request.path.contains("/events?"));
    let events = pages.flat_map(|read| read.answer["data"].as_array().unwrap());
    let named = |prefix: &str| -> Vec<String> {
        let names = reads().filter_map(|read| read.answer["name"].as_str());
        names.filter(|name| name.starts_with(prefix)).map(str::to_owned).collect()
    };
    let events: Vec<String> = events.map(|event| text(&event["id"])).collect();
    for (list, recorded) in
        [("events", events), ("charges", named("charges/")), ("envelopes", named("envelopes/"))]
    {
        let listed = rows(api, &format!("{list}?limit=70"));
        assert!(!recorded.is_empty(), "no {list} were recorded");
        assert_eq!(recorded.iter().find(|name| !listed.contains_key(*name)), None);
    }
}

/// All rows of a list, by name or id. None may come twice.
pub(super) fn rows(api: &Api, path: &str) -> BTreeMap<String, Value> {
    let (mut rows, mut next) = (BTreeMap::new(), Some(path.to_owned()));
    while let Some(page) = next {
        let page = api.send(&Request::get(&page)).success();
        for row in page["data"].as_array().unwrap() {
            assert_eq!(
                rows.insert(text(row.get("name").unwrap_or(&row["id"])), row.clone()),
                None,
                "{path}"
            );
        }
        next = page["next_cursor"].as_str().map(|cursor| format!("{path}&cursor={cursor}"));
    }
    rows
}
