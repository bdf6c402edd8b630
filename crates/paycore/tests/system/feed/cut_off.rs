//! Streams on a gateway that loses its way to a shard.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::time::Instant;

use crate::support::payments::{Payment, account_on_each};
use crate::support::proxy::Proxy;
use crate::support::{Cluster, PATIENCE};

/// A stream's lines. They end with the stream, and never for lack of patience.
fn open(cluster: &Cluster, path: &str) -> impl Iterator<Item = String> + use<> {
    let mut socket = TcpStream::connect(&cluster.http).unwrap();
    write!(socket, "GET {path} HTTP/1.0\r\nAccept: text/event-stream\r\n\r\n").unwrap();
    let began = Instant::now();
    let mut lines = BufReader::new(socket).lines().map(move |line| {
        assert!(began.elapsed() < PATIENCE, "the stream stays open and silent");
        line.unwrap()
    });
    let status = lines.next().unwrap();
    assert!(status.contains(" 200 "), "{path}: {status}");
    lines
}

#[test]
fn a_stream_ends_when_its_gateway_is_cut_off_but_outlasts_one_shards_outage() {
    let mut cluster = Cluster::builder().nodes(3).shards(3).build();
    cluster.edit_topology("cluster.toml", &[("shards = 3", "shards = 3\nreplicas = 1")]);
    let mut links = [1, 2, 3].map(|node| Some(Proxy::to(cluster.address(node))));
    let addresses = [1, 2, 3].map(|node| cluster.address(node));
    let edits = addresses.iter().zip(links.iter().flatten());
    let edits = Vec::from_iter(edits.map(|(old, link)| (old.as_str(), link.address.as_str())));
    let topology = cluster.edit_topology("gateway.toml", &edits);
    (1..=3).for_each(|node| cluster.start_node(node));
    cluster.start_gateway_with(&topology);
    cluster.introduced();
    let accounts = [(); 2].map(|()| account_on_each(&cluster, 3)).concat();
    let [first, second] = [0, 1].map(|shard| cluster.leader_of(shard));

    let mut feed = open(&cluster, "/v1/feed?types=account.debited");
    let events = open(&cluster, &format!("/v1/accounts/{}/events", accounts[0]));
    cluster.kill_node(first);
    events.for_each(drop);
    Payment::new("beside-the-outage", &accounts, 1, 4).is_replayed_by(&cluster);
    assert!(feed.any(|line| line.starts_with("data: ")), "the other shards' events still come");

    links[usize::try_from(second).unwrap() - 1] = None;
    feed.for_each(drop);
}
