//! The feed over server-sent events and the CLI.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;

use serde_json::Value;

use super::{ByAccount, add, cluster, expected, open_accounts, pay, restart_a_leader};
use crate::support::bank::Bank;
use crate::support::{Cluster, PATIENCE, get, until};

/// Reads up to `count` events after a cursor, and moves the cursor. HTTP/1.0 has no chunks to decode.
pub(crate) fn read_events(cluster: &Cluster, cursor: &mut String, count: usize) -> Vec<Value> {
    let mut socket = TcpStream::connect(&cluster.http).unwrap();
    socket.set_read_timeout(Some(PATIENCE)).unwrap();
    write!(socket, "GET /v1/feed HTTP/1.0\r\nHost: localhost\r\nLast-Event-ID: {cursor}\r\n\r\n")
        .unwrap();
    let mut events = Vec::new();
    for line in BufReader::new(socket).lines().map(Result::unwrap) {
        if let Some(id) = line.strip_prefix("id: ") {
            id.clone_into(cursor);
        } else if let Some(data) = line.strip_prefix("data: ") {
            events.push(serde_json::from_str(data).unwrap());
            if events.len() == count {
                break;
            }
        }
    }
    events
}

/// The head of a stream's response, and its first message.
pub(super) fn open_stream(cluster: &Cluster, path: &str, headers: &str) -> String {
    let mut socket = TcpStream::connect(&cluster.http).unwrap();
    socket.set_read_timeout(Some(PATIENCE)).unwrap();
    let head = format!("GET {path} HTTP/1.0\r\nHost: {}\r\n", cluster.http);
    write!(socket, "{head}Accept: text/event-stream\r\n{headers}\r\n\r\n").unwrap();
    let (mut reader, mut text) = (BufReader::new(socket), String::new());
    while !text.ends_with("\n\n") && reader.read_line(&mut text).unwrap() > 0 {}
    text
}

#[test]
#[ignore = "slow; run by `make full`"]
fn streams_pass_a_proxy_and_an_event_source_outlasts_an_outage() {
    let mut cluster = Cluster::builder().nodes(1).shards(1).start();
    cluster.introduced();
    let account = open_accounts(&Bank::open(&cluster.endpoint))[0];
    let events = format!("/v1/accounts/{account}/events");
    let requests =
        [("/v1/feed", "Cache-Control: no-cache"), (events.as_str(), "Last-Event-ID: evt_0-0-0-1")];
    for (path, header) in requests {
        let head = open_stream(&cluster, path, header);
        assert!(head.contains("x-accel-buffering: no"), "{head}");
    }
    cluster.kill_node(1);
    let cluster = &cluster;
    std::thread::scope(|scope| {
        for (path, header) in requests {
            scope.spawn(move || {
                let head = open_stream(cluster, path, header);
                assert!(head.contains(" 200 ") && head.contains("\nretry: "), "{head}");
                assert!(head.contains("text/event-stream"), "{head}");
                let to_sdk = open_stream(cluster, path, &format!("{header}\r\nGrpc-Timeout: 100m"));
                assert!(to_sdk.contains(" 503 "), "{to_sdk}");
            });
        }
    });
}

#[test]
fn a_reader_that_resumes_anywhere_gets_each_event_once() {
    let mut cluster = cluster();
    let bank = Bank::open(&cluster.endpoint);
    let accounts = open_accounts(&bank);
    let (mut seen, mut cursor, mut left) = (ByAccount::new(), String::new(), accounts.len());
    for shard in 0..2 {
        pay(&bank, &accounts, 300);
        left += 600;
        restart_a_leader(&mut cluster, shard);
        until("the reader has caught up", || {
            for event in read_events(&cluster, &mut cursor, left.min(97)) {
                add(&mut seen, &event);
                left -= 1;
            }
            (left == 0).then_some(())
        });
    }
    assert_eq!(seen, expected(&bank, &accounts));

    // The CLI takes the same cursor, with another filter.
    pay(&bank, &accounts, 5);
    let (code, out, err) = cluster
        .run(&format!("feed watch --cursor {cursor} --type account.debited --count 5 -o jsonl"));
    assert_eq!((code, out.lines().count()), (0, 5), "{err}");
    for line in out.lines() {
        let event = &serde_json::from_str::<Value>(line).unwrap()["event"];
        assert_eq!(event["type"], "paycore.account.debited.v1");
        let earlier = &seen[event["source"].as_str().unwrap()];
        assert!(earlier.iter().all(|id| event["id"] != **id), "{event}");
    }

    for (query, said) in [
        ("cursor=abc", "PAGE_TOKEN_INVALID"),
        ("types=paid", "not an event type"),
        ("since=today", "not a time"),
        ("type=charge.paid", "not a parameter"),
    ] {
        let (status, body) = get(&cluster.http, &format!("/v1/feed?{query}")).unwrap();
        assert!(status == 400 && body.contains(said), "{query}: {status} {body}");
    }
}
