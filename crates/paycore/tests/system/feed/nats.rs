//! `paycore feed nats` against a real `nats-server`, and against a model of a replicated one.

mod fixture;
mod login;
mod parts;
mod recovery;
mod replicated;
mod text;

use std::process::{Child, Command, Stdio};

use async_nats::jetstream::consumer::pull::OrderedConfig;
use async_nats::jetstream::stream::Stream;
use futures::StreamExt;

use super::{ByAccount, add, cluster, expected, open_accounts, pay, restart_a_leader};
use crate::support::bank::Bank;
use crate::support::{Cluster, PATIENCE, free, sample, until};

/// Each step makes its share of the events, and has one fault.
const STEPS: usize = 10;

/// A process that ends with the test.
struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
    }
}

fn start_nats(cluster: &Cluster, address: &str) -> Process {
    let (host, port) = address.split_once(':').unwrap();
    let mut server = Command::new("nats-server");
    server.args(["--jetstream", "--addr", host, "--port", port, "--auth", "to/ken", "--store_dir"]);
    let server = server.arg(cluster.home.path().join("nats")).stderr(Stdio::null()).spawn();
    let server = Process(server.expect("nats-server is on the PATH"));
    until("NATS listens", || std::net::TcpStream::connect(address).ok());
    server
}

fn start_feed(cluster: &Cluster, address: &str) -> Process {
    let mut feed = cluster.command("feed nats");
    Process(feed.env("NATS_URL", format!("nats://to%2Fken@{address}")).spawn().unwrap())
}

fn read_stream(bank: &Bank, stream: &Stream, count: usize) -> ByAccount {
    let mut seen = ByAccount::new();
    bank.runtime.block_on(async {
        let consumer = stream.create_consumer(OrderedConfig::default()).await.unwrap();
        let mut messages = consumer.messages().await.unwrap();
        for _ in 0..count {
            let message = tokio::time::timeout(PATIENCE, messages.next()).await;
            let message = message.unwrap().unwrap().unwrap();
            let event: serde_json::Value = serde_json::from_slice(&message.payload).unwrap();
            let (_prefix, kind) = message.subject.split_once('.').unwrap();
            assert_eq!(event["type"], format!("paycore.{kind}.v1"));
            add(&mut seen, &event);
        }
    });
    seen
}

/// `PAYCORE_FEED_EVENTS` sets the size.
#[test]
#[ignore = "needs nats-server; run by `make ignored`"]
fn each_event_reaches_nats_once_and_in_order_across_kills() {
    let wanted = std::env::var("PAYCORE_FEED_EVENTS")
        .map_or(sample::size(3_000, 10_000), |it| it.parse().unwrap());
    let (mut cluster, address) = (cluster(), free());
    let bank = Bank::open(&cluster.endpoint);
    let accounts = open_accounts(&bank);
    let mut nats = start_nats(&cluster, &address);
    let mut feed = start_feed(&cluster, &address);
    let connect = async_nats::ConnectOptions::with_token("to/ken".to_owned()).connect(&address);
    let jetstream =
        bank.runtime.block_on(async { async_nats::jetstream::new(connect.await.unwrap()) });
    let stream =
        until("the stream exists", || bank.runtime.block_on(jetstream.get_stream("PAYCORE")).ok());
    let last = || {
        let info = until("NATS answers", || bank.runtime.block_on(stream.get_info()).ok());
        usize::try_from(info.state.last_sequence).unwrap()
    };

    let (transfers, mut total) = (wanted / 2 / STEPS, accounts.len());
    for step in 0..STEPS {
        // The fault then strikes a feed that has a backlog.
        drop(feed);
        pay(&bank, &accounts, transfers);
        total += 2 * transfers;
        let before = last();
        feed = start_feed(&cluster, &address);
        until("the feed publishes", || (last() > before).then_some(()));
        match step {
            2 | 6 => restart_a_leader(&mut cluster, u32::try_from(step % 3 + step / 6).unwrap()),
            4 => {
                drop(nats);
                nats = start_nats(&cluster, &address);
            }
            _ => continue,
        }
        catch_up(&last, total);
    }
    catch_up(&last, total);
    assert!(read_stream(&bank, &stream, total) == expected(&bank, &accounts));

    // Without its last message, the feed resumes from its checkpoint.
    let checkpoints = bank.runtime.block_on(jetstream.get_key_value("paycore_feed")).unwrap();
    until("the checkpoint is saved", || {
        let saved = bank.runtime.block_on(checkpoints.get("PAYCORE")).ok()??;
        saved.starts_with(format!("{total} ").as_bytes()).then_some(())
    });
    drop(feed);
    bank.runtime.block_on(stream.purge().into_future()).unwrap();
    pay(&bank, &accounts, 1);
    let _feed = start_feed(&cluster, &address);
    catch_up(&last, total + 2);
    for (account, ids) in read_stream(&bank, &stream, 2) {
        assert!(expected(&bank, &accounts[..2])[&account].ends_with(&ids));
    }
    drop(nats);
}

/// Waits while the stream grows, until it ends exactly at `total`.
fn catch_up(last: &impl Fn() -> usize, total: usize) {
    let mut seen = last();
    while seen < total {
        seen = until("the stream grows", || Some(last()).filter(|now| *now > seen));
    }
    assert_eq!(seen, total);
}
