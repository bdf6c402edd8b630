//! Reads beside a store that is away, or slow.

use std::sync::Barrier;
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use serde_json::Value;

use super::{History, STATUS, until_archived, with_archive};
use crate::support::bucket::{Bucket, Fault, LOCATION, Request};
use crate::support::payments::{Payment, account_on_each};
use crate::support::{Cluster, PATIENCE, get, post, sample, until};

const LATENCY: Duration = Duration::from_millis(150);

/// A node that starts reads its last days to hash them, so only earlier objects are cold.
const COLD_PERIODS: usize = 3;

/// Restarts the node and the gateway, so that neither has anything cached.
fn restart(cluster: &mut Cluster) {
    cluster.kill_gateway();
    cluster.kill_node(1);
    cluster.start_all();
    cluster.introduced();
}

/// The range of a reader's request. The node's own checks read the marker, and each object's last byte.
fn blocks_of(request: &Request) -> Option<&str> {
    let range = request.headers.get("range")?.trim_start_matches("bytes=");
    range.split_once('-').filter(|(first, last)| first != last).map(|_| range)
}

fn read(cluster: &Cluster, path: &str) -> Value {
    let (status, body) = get(&cluster.http, path).unwrap();
    assert_eq!(status, 200, "{path}: {body}");
    let Ok(mut answer) = serde_json::from_str::<Value>(&body) else { return body.into() };
    let rows = answer.get_mut("data").and_then(Value::as_array_mut);
    rows.into_iter()
        .flatten()
        .for_each(|row| drop(row.as_object_mut().unwrap().remove("position")));
    answer.as_object_mut().unwrap().retain(|name, _| name != "position" && name != "cut_time");
    answer
}

#[test]
fn every_read_of_local_days_works_without_the_store() {
    let bucket = Bucket::start();
    let mut cluster = with_archive(LOCATION).env(&bucket.environment()).start();
    let mut history = History::new(&cluster);
    cluster.json("clock advance 2d");
    // The last account is paid only on the archived day.
    history.pay(&cluster, 2);
    cluster.json("clock advance 1d");
    until_archived(&cluster);

    // The first local day has no payment, and the second has two.
    let mut paths = Vec::new();
    for (day, next) in [("2027-03-02", "2027-03-03"), ("2027-03-03", "2027-03-04")] {
        let since = format!("since={day}T00:00:00%2B08:00");
        let range = format!("{since}&until={next}T00:00:00%2B08:00");
        for account in &history.accounts {
            let of_account = [
                format!("postings?{since}"),
                format!("postings?{range}"),
                format!("summary?{range}"),
                format!("bills/{day}/csv?kind=trade"),
                format!("bills/{day}/csv?kind=funds"),
                format!("balances/{day}"),
                format!("value-postings?from={day}&to={day}"),
            ];
            paths.extend(of_account.map(|path| format!("/v1/accounts/{account}/{path}")));
        }
        let account = format!("account=accounts/{}", history.accounts[0]);
        for list in ["transfers", "events"] {
            for filter in
                ["", "oldest_first=true", &account, &format!("{account}&oldest_first=true")]
            {
                paths.extend([&since, &range].map(|it| format!("/v1/{list}?{it}&{filter}")));
            }
        }
        paths.extend(["pending", "returned"].map(|it| format!("/v1/transfers?{range}&state={it}")));
    }
    let balance = format!("/v1/accounts/{}/balance?at=2027-03-03T12:00:00Z", history.accounts[3]);
    let checked = "/v1/trial-balance?from=2027-03-03&to=2027-03-03";
    let report = &format!("{checked}&allow_unchecked=true");
    let answers = |cluster: &Cluster| {
        let totals = read(cluster, report)["currencies"][0].take();
        let mut answers = Vec::from_iter(paths.iter().map(|path| read(cluster, path)));
        answers.extend([read(cluster, &balance)["balance"].take(), totals["lines"][0].clone()]);
        answers.extend(["debits", "credits", "credit_balances"].map(|it| totals[it].clone()));
        answers
    };
    let before = answers(&cluster);
    let summary = |account: usize| read(&cluster, &paths[7 * account + 2])["opening"].take();
    assert_eq!([0, 3].map(|it| summary(it)["amount"].take()), [1_000_000 - 12, 1_000_000 + 4]);

    bucket.script(|_| Some(Fault::Refuse(403, "AccessDenied")));
    restart(&mut cluster);
    assert_eq!(answers(&cluster), before);
    let unchecked = read(&cluster, report)["currencies"][0].take();
    assert!(unchecked.to_string().contains("brought_forward") && unchecked["is_balanced"] == false);
    for archived in [checked, "/v1/trial-balance?from=2027-03-01", &history.statement()] {
        assert!(get(&cluster.http, archived).unwrap().1.contains("ARCHIVE_UNAVAILABLE"));
    }
    let bills = ["trade", "funds"].map(|kind| format!("bills/2027-03-01/csv?kind={kind}"));
    for download in bills.iter().map(String::as_str).chain(["personal-data"]) {
        let path = format!("/v1/accounts/{}/{download}", history.accounts[0]);
        let (status, body) = get(&cluster.http, &path).unwrap();
        assert!(status == 503 && body.contains("ARCHIVE_UNAVAILABLE"), "{path}: {status} {body}");
    }
}

#[test]
fn a_score_that_needs_the_archive_says_so_and_is_counted_when_the_store_is_back() {
    let bucket = Bucket::start();
    let mut cluster = with_archive(LOCATION).env(&bucket.environment()).start();
    let history = History::new(&cluster);
    cluster.json(
        "tables publish score --effective 1970-01-01T00:00:00Z --set requires_verification=false",
    );
    let [payer, payee] = [0, 1].map(|it| &history.accounts[it]);
    cluster.json(&format!("transfer {payer} {payee} 8.00 --currency CNY"));
    cluster.json("clock advance 3d");
    until_archived(&cluster);
    bucket.script(|_| Some(Fault::Refuse(403, "AccessDenied")));
    restart(&mut cluster);

    let score = format!("/v1/accounts/{}/score", history.accounts[0]);
    let (_, body) =
        post(&cluster.http, &format!("{score}:open"), "score", r#"{"birth_date":"1990-05-17"}"#)
            .unwrap();
    assert!(body.contains("OUTCOME_UNKNOWN") && body.contains("archive"), "{body}");
    let uncounted = read(&cluster, &score);
    bucket.script(|_| None);
    until("the payments are counted", || (read(&cluster, &score) != uncounted).then_some(()));
}

/// A cluster with a payment in each of some objects, and the payer.
fn with_objects(bucket: &Bucket, periods: usize) -> (Cluster, String) {
    let cluster = with_archive(LOCATION).shards(1).env(&bucket.environment()).start();
    cluster.introduced();
    let accounts = [(); 2].map(|()| account_on_each(&cluster, 1)).concat();
    for period in 1..=periods {
        until("a payment", || {
            Payment::new(&format!("{period}"), &accounts, 0, 1).try_at(&cluster.http)
        });
        if sample::is_full() {
            // An account's postings and their journals then lie in different requests.
            cluster.load(5_000, &format!("load-{period}"));
        }
        cluster.json("clock advance 2d");
        let objects =
            || bucket.state().objects.keys().filter(|it| it.starts_with("shard-00")).count();
        until("the period is uploaded", || (objects() >= period).then_some(()));
    }
    let dropped = || cluster.log_of("n1").matches("history archived").count();
    until("all periods are archived", || (dropped() >= periods).then_some(()));

    let payer = accounts[0].clone();
    (cluster, payer)
}

/// Delays every read from now on, and reports it.
fn move_away(bucket: &Bucket) -> Receiver<String> {
    let (sent, ranges) = channel();
    bucket.script(move |request| {
        drop(sent.send(blocks_of(request)?.to_owned()));
        Some(Fault::Delay(LATENCY))
    });
    ranges
}

/// Returns how many requests 200 readers of one page cause.
fn crowd(cluster: &Cluster, path: &str, ranges: &Receiver<String>) -> usize {
    let (start, http, began) = (Barrier::new(200), &cluster.http, Instant::now());
    std::thread::scope(|scope| {
        for _ in 0..200 {
            scope.spawn(|| {
                start.wait();
                let (status, body) = get(http, path).unwrap();
                assert_eq!(status, 200, "{body}");
            });
        }
    });
    let requests = ranges.try_iter().count();
    eprintln!("200 readers: {:?}, {requests} requests", began.elapsed());
    requests
}

/// With `PAYCORE_FULL=1`, the archive has as many objects as seven years of months.
#[test]
fn a_first_page_takes_few_round_trips_to_a_distant_store() {
    let (bucket, periods) = (Bucket::start(), sample::size(6, 85));
    let (mut cluster, payer) = with_objects(&bucket, periods);
    let ranges = move_away(&bucket);
    let [statement, events] =
        ["postings", "events"].map(|list| format!("/v1/accounts/{payer}/{list}?limit=100"));
    let own = |list| format!("/v1/{list}?limit=100&account=accounts/{payer}");
    let others = [events, own("transfers"), own("events"), "/v1/transfers?limit=100".to_owned()];
    for path in [statement.clone()].into_iter().chain(sample::choose(0, others)) {
        restart(&mut cluster);
        let began = Instant::now();
        assert!(read(&cluster, &path)["data"].as_array().unwrap().len() >= periods);
        let (took, requests) = (began.elapsed(), ranges.try_iter().count());
        eprintln!("{path}: {took:?}, {requests} requests");
        assert!(bucket.state().delayed_max >= periods / 2);
        assert!(!sample::is_full() || took <= Duration::from_secs(2), "{path}: {took:?}");
    }
    if sample::is_full() {
        restart(&mut cluster);
        crowd(&cluster, &statement, &ranges);
    }
}

#[test]
fn a_crowd_of_readers_is_served_and_shares_its_requests() {
    let bucket = Bucket::start();
    let (mut cluster, payer) = with_objects(&bucket, COLD_PERIODS);
    restart(&mut cluster);
    let requests = crowd(&cluster, &format!("/v1/accounts/{payer}/postings"), &move_away(&bucket));
    assert!((1..=3 * COLD_PERIODS).contains(&requests), "{requests}");
}

#[test]
fn an_answer_that_never_comes_fails_no_read() {
    let bucket = Bucket::start();
    let (mut cluster, payer) = with_objects(&bucket, COLD_PERIODS);
    restart(&mut cluster);
    let oldest = bucket.state().objects.keys().next().unwrap().clone();
    let mut faults = std::iter::once(Fault::Delay(PATIENCE));
    bucket.script(move |request| {
        blocks_of(request).filter(|_| request.name == oldest).and_then(|_| faults.next())
    });
    read(&cluster, &format!("/v1/accounts/{payer}/postings"));
    assert_eq!(bucket.state().delayed_max, 1);
    assert!(!cluster.run(STATUS).1.contains("archive object"));
}
