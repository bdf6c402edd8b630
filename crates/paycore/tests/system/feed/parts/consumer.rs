//! A consumer of one part of the feed, which is killed at random and starts again from its stored cursor.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::process::{Child, Stdio};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;

use client::feed::WatchFeedBatchesRequest;
use futures::StreamExt;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::Value;

use crate::support::bank::Bank;
use crate::support::{Cluster, sample};

/// Whole events by account, each account's in order.
pub(super) type Events = BTreeMap<String, Vec<Value>>;

/// A message's events and its cursor.
type Message = (Vec<Value>, String);

#[derive(Clone, Copy, Debug)]
pub(super) enum Api {
    GrpcBatches,
    HttpBatches,
    /// `paycore feed watch`, which reads the stream with one event in a message.
    Cli,
}

/// Dropping it kills the reader, with the messages that were on their way.
enum Reader {
    Task(tokio::task::JoinHandle<()>),
    Socket(TcpStream),
    Process(Child),
}

impl Drop for Reader {
    fn drop(&mut self) {
        match self {
            Self::Task(task) => task.abort(),
            Self::Socket(socket) => drop(socket.shutdown(Shutdown::Both)),
            Self::Process(child) => drop(child.kill().and_then(|()| child.wait())),
        }
    }
}

/// The consumers of all parts, and the database in which they store the events.
pub(super) struct Consumers<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) bank: &'a Bank,
    pub(super) stored: &'a Mutex<Events>,
}

/// Stops the consumers, also when the test fails.
struct Stop<'a>(&'a AtomicBool);

impl Drop for Stop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl Consumers<'_> {
    /// Runs a consumer for each cursor until `meanwhile` ends, and returns their last cursors. `meanwhile` can ask for the least
    /// number of times that a consumer has been killed.
    pub(super) fn run(
        &self,
        parts: Vec<(Api, String)>,
        meanwhile: impl FnOnce(&dyn Fn() -> usize),
    ) -> Vec<String> {
        let is_stopped = &AtomicBool::new(false);
        let kills: Vec<_> = parts.iter().map(|_| AtomicUsize::new(0)).collect();
        std::thread::scope(|scope| {
            let stop = Stop(is_stopped);
            // The runtime has no thread of its own, and the gRPC readers are its tasks.
            scope.spawn(|| {
                self.bank.runtime.block_on(async {
                    while !is_stopped.load(Ordering::Relaxed) {
                        tokio::time::sleep(Duration::from_millis(50)).await;
                    }
                });
            });
            let start =
                |(number, ((api, mut cursor), kills)): (u64, ((_, String), &'_ AtomicUsize))| {
                    let mut rng = StdRng::seed_from_u64(sample::seed() * 64 + number);
                    while !is_stopped.load(Ordering::Relaxed) {
                        let messages_max = if matches!(api, Api::Cli) { 300 } else { 6 };
                        self.live(api, &mut cursor, rng.random_range(1..messages_max), is_stopped);
                        kills.fetch_add(1, Ordering::Relaxed);
                    }
                    cursor
                };
            let consumers = (0..).zip(parts.into_iter().zip(&kills));
            let threads: Vec<_> = consumers.map(|it| scope.spawn(move || start(it))).collect();
            meanwhile(&|| kills.iter().map(|it| it.load(Ordering::Relaxed)).min().unwrap());
            drop(stop);
            threads.into_iter().map(|thread| thread.join().unwrap()).collect()
        })
    }

    /// Stores some messages, each together with its cursor.
    fn live(&self, api: Api, cursor: &mut String, mut messages: usize, is_stopped: &AtomicBool) {
        let (_reader, received) = self.open(api, cursor);
        while messages > 0 && !is_stopped.load(Ordering::Relaxed) {
            let (events, next) = match received.recv_timeout(Duration::from_millis(50)) {
                Ok(message) => message,
                Err(RecvTimeoutError::Timeout) => continue,
                Err(RecvTimeoutError::Disconnected) => return,
            };
            assert!(events.len() <= 1_000, "{api:?} sent {} events at once", events.len());
            let mut stored = self.stored.lock().unwrap();
            for event in events {
                stored.entry(event["source"].as_str().unwrap().to_owned()).or_default().push(event);
            }
            (*cursor, messages) = (next, messages - 1);
        }
    }

    fn open(&self, api: Api, cursor: &str) -> (Reader, Receiver<Message>) {
        match api {
            Api::GrpcBatches => {
                let request =
                    WatchFeedBatchesRequest { cursor: cursor.into(), ..Default::default() };
                let mut batches = self.bank.client.feed_batches(request);
                let (send, received) = mpsc::channel();
                let task = self.bank.runtime.spawn(async move {
                    while let Some(Ok(batch)) = batches.next().await {
                        let events = batch.events.iter().map(transcode::to_json).collect();
                        drop(send.send((events, batch.cursor)));
                    }
                });
                (Reader::Task(task), received)
            }
            Api::HttpBatches => {
                let host = &self.cluster.http;
                let mut socket = TcpStream::connect(host).unwrap();
                write!(
                    socket,
                    "GET /v1/feed/batches?cursor={cursor} HTTP/1.0\r\nHost: {host}\r\n\r\n"
                )
                .unwrap();
                let received = read_lines(socket.try_clone().unwrap(), |line| {
                    let batch: Value = serde_json::from_str(line.strip_prefix("data: ")?).ok()?;
                    Some((batch["events"].as_array()?.clone(), batch["cursor"].as_str()?.into()))
                });
                (Reader::Socket(socket), received)
            }
            Api::Cli => {
                let mut watch =
                    self.cluster.command(&format!("feed watch --cursor {cursor} -o jsonl"));
                let mut child = watch.stdout(Stdio::piped()).spawn().unwrap();
                let received = read_lines(child.stdout.take().unwrap(), |line| {
                    let item: Value = serde_json::from_str(line).ok()?;
                    Some((vec![item["event"].clone()], item["cursor"].as_str()?.into()))
                });
                (Reader::Process(child), received)
            }
        }
    }
}

fn read_lines(
    source: impl Read + Send + 'static,
    parse: fn(&str) -> Option<Message>,
) -> Receiver<Message> {
    let (send, received) = mpsc::sync_channel(1);
    std::thread::spawn(move || {
        let lines = BufReader::new(source).lines().map_while(Result::ok);
        lines.filter_map(|line| parse(&line)).try_for_each(|message| send.send(message).ok())
    });
    received
}
