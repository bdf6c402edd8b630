//! Tests each filter over HTTP against the data that was written.

use client::MetadataUpdate;
use serde_json::Value;

use super::writer::{self, Writer, account};
use crate::support::{Cluster, get};

#[test]
fn filters_select_their_rows() {
    let (cluster, mut writer) = writer::start(1, 12);
    objects_are_filtered(&cluster, &writer);
    an_account_that_regains_a_pair_comes_once(&cluster, &writer);
    events_are_filtered(&cluster, &writer);
    events_resume(&cluster, &mut writer);

    let of_charge = format!("refunds --charge {}", writer.written["charges"][0]);
    let of_shop = format!("events --account {}", account(0));
    let tagged = "holds --metadata third=1";
    for list in [
        "accounts",
        "holds",
        "charges",
        "refunds",
        "envelopes",
        "events",
        tagged,
        &of_charge,
        &of_shop,
    ] {
        let rows =
            |flags| cluster.json(&format!("list {list} {flags}"))["data"].as_array().unwrap().len();
        assert_eq!((rows("--limit 1"), rows("--tenant 9")), (1, 0), "{list}");
    }
    let backwards = "since=2026-01-02T00:00:00Z&until=2026-01-01T00:00:00Z";
    for query in ["cursor=x", "state=paid", "metadata[a]=1&metadata[b]=2", "account=7", backwards] {
        assert_eq!(get(&cluster.http, &format!("/v1/holds?{query}")).unwrap().0, 400, "{query}");
    }
}

fn objects_are_filtered(cluster: &Cluster, writer: &Writer) {
    let check = |list: &str, filter: &str, rounds: &[usize]| {
        let field = if list == "refunds" { "transfer" } else { "name" };
        let listed = rows(cluster, &format!("{list}?{filter}"));
        let expected = rounds.iter().map(|round| writer.written[list][round - 1].as_str());
        assert_eq!(ids(&listed, field), expected.collect::<Vec<_>>(), "{list}?{filter}");
    };
    let [shop, second] = [0, 2].map(account);
    for (list, live, ended) in [
        ("holds", "active", "voided"),
        ("charges", "paid", "settled"),
        ("envelopes", "open", "empty"),
    ] {
        check(list, &format!("state={ended}"), &[1, 2, 3, 4, 5, 6]);
        check(list, &format!("state={live}"), &[7, 8, 9, 10, 11, 12]);
        check(list, &format!("state={live}&metadata[third]=1"), &[7, 10]);
        check(list, &format!("state={live}&account={second}"), &[]);
    }
    for list in ["holds", "charges", "refunds", "envelopes"] {
        check(list, &format!("account={second}"), &[2]);
        check(list, "metadata[third]=2", &[2, 5, 8, 11]);
        check(list, &format!("metadata[third]=2&account={second}"), &[2]);
    }
    check("charges", &format!("account={shop}&state=settled"), &[1, 2, 3, 4, 5, 6]);
    check("refunds", &format!("charge={}", writer.written["charges"][2]), &[3]);
    let charges = rows(cluster, "charges?");
    let time = |round: usize| charges[round - 1]["create_time"].as_str().unwrap();
    check("charges", &format!("since={}&until={}", time(5), time(9)), &[5, 6, 7, 8]);
}

fn an_account_that_regains_a_pair_comes_once(cluster: &Cluster, writer: &Writer) {
    let changes =
        ["0", "1"].repeat(4).into_iter().map(|third| (4, third)).chain([(7, "0"), (2, "1")]);
    for (round, third) in changes {
        let update = MetadataUpdate::new(account(round), [("third", third)]);
        writer.bank.runtime.block_on(writer.bank.client.set_account_metadata(&update)).unwrap();
    }
    let listed = rows(cluster, "accounts?metadata[third]=1");
    assert_eq!(ids(&listed, "name"), [1, 2, 4, 10].map(|round| account(round).to_string()));
}

fn events_are_filtered(cluster: &Cluster, writer: &Writer) {
    let (count, all) = (writer.events().len(), rows(cluster, "events?"));
    assert_eq!(all.len(), count);
    let check = |filter: &str, is_wanted: &dyn Fn(&Value) -> bool| {
        let expected: Vec<_> = all.iter().filter(|event| is_wanted(event)).cloned().collect();
        assert!(!expected.is_empty(), "{filter}");
        assert_eq!(rows(cluster, &format!("events?{filter}")), expected, "{filter}");
    };
    check("without_postings=true", &|event| event["data"]["balance"].is_null());
    let time = |event: &Value| event["time"].as_str().unwrap().parse::<jiff::Timestamp>().unwrap();
    let range = time(&all[count / 4])..time(&all[count * 3 / 4]);
    let during = format!("since={}&until={}", range.start, range.end);
    check(&during, &|event| range.contains(&time(event)));
    for id in [0, 4].map(|round| account(round).to_string()) {
        let is_own = |event: &Value| event["source"].as_str().unwrap().ends_with(&id);
        check(&format!("account={id}"), &is_own);
        check(&format!("account={id}&{during}"), &|it| is_own(it) && range.contains(&time(it)));
    }
}

fn events_resume(cluster: &Cluster, writer: &mut Writer) {
    let path = "events?oldest_first=true&limit=1000";
    let (old, first) = (writer.events(), page(cluster, path));
    writer.round();
    let mut new: Vec<_> = writer.events().into_iter().filter(|id| !old.contains(id)).collect();
    let later =
        page(cluster, &format!("{path}&cursor={}", first["resume_token"].as_str().unwrap()));
    let mut listed = ids(later["data"].as_array().unwrap(), "id");
    listed.sort_unstable();
    new.sort_unstable();
    assert_eq!(listed, new);
}

fn page(cluster: &Cluster, path: &str) -> Value {
    let (status, body) = get(&cluster.http, &format!("/v1/{path}")).unwrap();
    assert_eq!(status, 200, "{path}: {body}");
    serde_json::from_str(&body).unwrap()
}

/// All rows, oldest first, after checking that the other order has the same.
fn rows(cluster: &Cluster, path: &str) -> Vec<Value> {
    let limit = if path.starts_with("events") { 7 } else { 2 };
    let [oldest, newest] = [true, false].map(|oldest_first| {
        let (mut rows, mut cursor) = (Vec::new(), String::new());
        loop {
            let page =
                page(cluster, &format!("{path}&oldest_first={oldest_first}&limit={limit}{cursor}"));
            rows.extend_from_slice(page["data"].as_array().unwrap());
            let Some(next) = page["next_cursor"].as_str() else { return rows };
            cursor = format!("&cursor={next}");
        }
    });
    let name = |row: &Value| (row["name"].clone(), row["id"].clone());
    assert!(oldest.iter().map(name).eq(newest.iter().rev().map(name)), "{path}");
    oldest
}

fn ids<'a>(rows: &'a [Value], field: &str) -> Vec<&'a str> {
    rows.iter().map(|row| row[field].as_str().unwrap().rsplit('/').next().unwrap()).collect()
}
