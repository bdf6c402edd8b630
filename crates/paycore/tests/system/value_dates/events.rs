//! Every way to receive an event shows its value date.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;

use serde_json::{Value, json};

use super::{PAYEE, PAYER, read, start};
use crate::support::bank::Bank;
use crate::support::receiver::Receiver;
use crate::support::{Cluster, PATIENCE, until};

/// The first events of a stream of server-sent events.
fn streamed(cluster: &Cluster, path: &str, count: usize) -> Vec<Value> {
    let mut stream = TcpStream::connect(&cluster.http).unwrap();
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    let head = format!("Host: {}\r\nAccept: text/event-stream\r\n", cluster.http);
    write!(stream, "GET /v1/{path} HTTP/1.1\r\n{head}\r\n").unwrap();
    let lines = BufReader::new(stream).lines().map(Result::unwrap);
    let events = lines.filter_map(|it| serde_json::from_str(it.strip_prefix("data:")?).ok());
    events.take(count).collect()
}

fn dates(events: &[Value], pointer: &str) -> Value {
    events.iter().map(|event| event.pointer(pointer).cloned().unwrap_or_default()).collect()
}

#[test]
fn events_show_their_value_dates() {
    let (cluster, receiver) = (start(), Receiver::start(|_, _| 200));
    cluster.json(&format!("webhook set {PAYEE} {}", receiver.url));
    for date in ["--value-date 2024-03-10", "", "--value-date 2024-01-05"] {
        cluster.json(&format!("transfer {PAYER} {PAYEE} 1 --currency CNY {date}"));
    }
    let credits = json!(["2024-03-10", null, "2024-01-05"]);

    let listed = read(&cluster, &format!("accounts/{PAYEE}/events"))["data"].take();
    let of_tenant =
        read(&cluster, &format!("events?account={PAYEE}&oldest_first=true"))["data"].take();
    for (source, events) in [
        ("list", &listed.as_array().unwrap()[1..]),
        ("tenant's list", &of_tenant.as_array().unwrap()[1..]),
        ("stream", &streamed(&cluster, &format!("accounts/{PAYEE}/events"), 4)[1..]),
        ("feed", &streamed(&cluster, "feed?types=account.credited", 3)[..]),
    ] {
        assert_eq!(dates(events, "/data/value_date"), credits, "{source}");
    }

    let bank = Bank::open(&cluster.endpoint);
    let secret =
        bank.runtime.block_on(bank.client.endpoint_secret(PAYEE.parse().unwrap())).unwrap();
    for (event, date) in listed.as_array().unwrap()[1..].iter().zip(credits.as_array().unwrap()) {
        let find = || receiver.messages().into_iter().find(|it| event["id"] == it.id());
        let data = until("the webhook arrives", find).data(&secret.sealing[0]);
        assert_eq!(&data["value_date"], date);
    }

    let hold = format!("--leg {PAYEE}:{PAYER}:1:CNY --hold 15m --value-date 2024-04-01");
    cluster.json(&format!("transaction create {hold}"));
    let shown = cluster.json(&format!("event list {PAYEE}"))["data"].take();
    let all = json!([null, "2024-03-10", null, "2024-01-05", "2024-04-01"]);
    assert_eq!(dates(shown.as_array().unwrap(), "/value_date"), all);
}
