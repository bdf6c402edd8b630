//! Reads all of the tenant's events during the load, and measures how far behind they arrive.
//!
//! The feed is divided among a few consumers, which have a thread of their own. An event's lag is
//! the time from its log time to its arrival. The measurement ends once the last paid share has
//! arrived, so a feed that stalls shows its whole lag, and costs its whole CPU.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context, bail};
use bytes::Bytes;
use futures::future::join_all;
use prost::Message;
use prost_types::Timestamp;
use serde::{Deserialize, Serialize};
use wire::convert::account_id;
use wire::proto::v1;

use super::demand::call;
use super::gate::GatewayAddress;
use super::grpc::{Channel, MethodHead, encoded};
use super::intents::Intents;
use super::lane::{Lane, RECONNECT_AFTER};
use super::load::{Clock, LIVENESS};
use super::tally::Tally;
use super::threads::{self, Apart};
use super::watch::ms;
use crate::verify::{Check, Verdict};

const PATH: &str = "/paycore.v1.Feed/WatchFeedBatches";

const CONSUMERS: u16 = 4;

/// The feed starts this long before the load, in case the cluster's clock is behind ours.
const EARLIER: Duration = Duration::from_secs(5);

/// The receiver's event for a share.
const OPENED: &[u8] = b"paycore.envelope.opened.v1";

/// A subset of `FeedBatch`.
#[derive(Clone, PartialEq, Message)]
struct BatchAnswer {
    #[prost(message, repeated, tag = "1")]
    events: Vec<EventAnswer>,
    #[prost(string, tag = "2")]
    cursor: String,
}

/// A subset of `Event`.
#[derive(Clone, PartialEq, Message)]
struct EventAnswer {
    #[prost(bytes = "bytes", tag = "2")]
    kind: Bytes,
    #[prost(bytes = "bytes", tag = "4")]
    account: Bytes,
    #[prost(message, required, tag = "5")]
    time: Timestamp,
}

/// `feed` in `summary.json`.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct FeedReport {
    events: u64,
    messages: u64,
    pub(super) lag_max_us: u64,
}

/// What the consumers have read.
#[derive(Debug, Default)]
pub(super) struct Read {
    pub(super) report: FeedReport,
    /// Shares of the run's accounts.
    shares: u64,
    /// The largest lag by the second of the run in which the event happened.
    lags_us: BTreeMap<u64, u64>,
    /// Why a stream last broke.
    error: Option<String>,
}

/// A divided feed that is not being read yet.
pub(super) struct Feed {
    gate: GatewayAddress,
    intents: Intents,
    cursors: Vec<String>,
}

/// The running consumers. They stop when it is dropped.
pub(super) struct Consumers {
    read: Arc<Mutex<Read>>,
    _thread: Apart<()>,
}

struct Consumer {
    gate: GatewayAddress,
    intents: Intents,
    clock: Clock,
    /// The clock's start, as Unix time in microseconds.
    started_us: u64,
    read: Arc<Mutex<Read>>,
}

impl Feed {
    pub(super) async fn divide(gate: &GatewayAddress, intents: Intents) -> anyhow::Result<Self> {
        let request = v1::DivideFeedRequest {
            parts: intents.shards.min(CONSUMERS).into(),
            since_time: SystemTime::now().checked_sub(EARLIER).map(Timestamp::from),
            cursors: Vec::new(),
        };
        let v1::DivideFeedResponse { cursors } =
            call(&Lane::to(gate), "Feed/DivideFeed", &request).await?;
        Ok(Self { gate: gate.clone(), intents, cursors })
    }

    /// `started_ms` is the Unix time at which `clock` started.
    pub(super) fn read(self, clock: Clock, started_ms: u64) -> anyhow::Result<Consumers> {
        let (Self { gate, intents, cursors }, read) = (self, Arc::<Mutex<Read>>::default());
        let started_us = started_ms.saturating_mul(1_000);
        let consumer = Consumer { gate, intents, clock, started_us, read: Arc::clone(&read) };
        let thread = threads::apart("feed".to_owned(), move || async move {
            join_all(cursors.into_iter().map(|cursor| consumer.follow(cursor))).await;
            Ok(())
        })?;
        Ok(Consumers { read, _thread: thread })
    }
}

fn lock(read: &Mutex<Read>) -> MutexGuard<'_, Read> {
    read.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Consumers {
    /// Waits until `paid` shares have arrived, or none has for [`LIVENESS`].
    pub(super) async fn finish(self, paid: u64) -> Read {
        let (mut shares, mut progress) = (0, Instant::now());
        while shares < paid && progress.elapsed() < LIVENESS {
            tokio::time::sleep(RECONNECT_AFTER).await;
            let now = lock(&self.read).shares;
            if now > shares {
                (shares, progress) = (now, Instant::now());
            }
        }
        std::mem::take(&mut lock(&self.read))
    }
}

impl Consumer {
    /// Reads one part, and resumes it whenever its stream breaks.
    async fn follow(&self, mut cursor: String) {
        loop {
            if let Err(why) = self.stream(&mut cursor).await {
                lock(&self.read).error = Some(format!("{why:#}"));
            }
            tokio::time::sleep(RECONNECT_AFTER).await;
        }
    }

    async fn stream(&self, cursor: &mut String) -> anyhow::Result<()> {
        let channel = Channel::connect(&self.gate).await?;
        let (mut send, mut answers) = channel.stream(&MethodHead::new(&self.gate, PATH)?).await?;
        let request = v1::WatchFeedBatchesRequest { cursor: cursor.clone(), ..Default::default() };
        send.send_data(encoded(&request), true)?;
        while let Some(message) = answers.next().await? {
            let batch = BatchAnswer::decode(message).context("a batch of events")?;
            self.take(&batch.events);
            *cursor = batch.cursor;
        }
        bail!("the stream ended")
    }

    fn take(&self, events: &[EventAnswer]) {
        let now_us = self.clock.now() / 1_000;
        let is_share = |event: &&EventAnswer| {
            let id = || account_id("account", str::from_utf8(&event.account).ok()?).ok();
            event.kind == OPENED && id().and_then(|id| self.intents.number(id)).is_some()
        };
        let shares = events.iter().filter(is_share).count();
        let times = events.iter().filter_map(|it| unix_us(it.time)?.checked_sub(self.started_us));
        lock(&self.read).note(events.len(), shares, times.min(), now_us);
    }
}

fn unix_us(time: Timestamp) -> Option<u64> {
    let micros = time.seconds.checked_mul(1_000_000)?.checked_add((time.nanos / 1_000).into())?;
    u64::try_from(micros).ok()
}

impl Read {
    /// Counts a message. Times are in microseconds of the run, and `oldest` is that of its events.
    fn note(&mut self, events: usize, shares: usize, oldest: Option<u64>, now: u64) {
        self.report.messages = self.report.messages.saturating_add(1);
        self.report.events = self.report.events.saturating_add(events as u64);
        self.shares = self.shares.saturating_add(shares as u64);
        let Some(oldest) = oldest else { return };
        let lag = now.saturating_sub(oldest);
        self.report.lag_max_us = self.report.lag_max_us.max(lag);
        let of_second = self.lags_us.entry(oldest / 1_000_000).or_default();
        *of_second = lag.max(*of_second);
    }

    pub(super) fn note_seconds(&self, tally: &mut Tally) {
        for (second, lag) in &self.lags_us {
            if let Some(second) = tally.second_at(second.saturating_mul(1_000).saturating_add(500))
            {
                second.feed_lag_us = second.feed_lag_us.max(*lag);
            }
        }
    }

    /// `paid` shares were acknowledged, and `unknown` claims may have been paid too.
    pub(super) fn judge(&self, paid: u64, unknown: u64, verdict: &mut Verdict) {
        let found = || format!("{} events for {paid} shares", self.shares);
        let mut whole = Check::of("the feed delivered as many shares as were paid");
        whole.looked_at(paid);
        if self.shares > paid.saturating_add(unknown) {
            whole.broken(found);
            return verdict.add(whole, |verdict| &mut verdict.wrong);
        }
        if self.shares < paid {
            let error = self.error.as_deref().unwrap_or("none");
            whole.broken(|| format!("{}; the last error: {error}", found()));
        }
        verdict.add(whole, |verdict| &mut verdict.undecided);
    }
}

impl FeedReport {
    /// Each generator reads the tenant's whole feed, so their counts do not add up.
    pub(super) fn add(&mut self, other: Self) {
        self.events = self.events.max(other.events);
        self.messages = self.messages.max(other.messages);
        self.lag_max_us = self.lag_max_us.max(other.lag_max_us);
    }

    pub(super) fn line(self) -> String {
        let Self { events, messages, lag_max_us } = self;
        let lag = ms(lag_max_us / 1_000);
        format!("feed       {events:>12}  events in {messages} messages, at most {lag} s behind")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_batch_sets_the_lag_and_missing_or_extra_shares_fail_the_run() {
        let mut read = Read::default();
        read.note(0, 0, None, 9_000_000);
        read.note(5, 2, Some(1_000_000), 7_500_000);
        read.note(3, 1, Some(7_400_000), 7_600_000);
        assert!(read.report.line().ends_with("8  events in 3 messages, at most 6.5 s behind"));
        let judge = |paid, unknown| {
            let mut verdict = Verdict::default();
            read.judge(paid, unknown, &mut verdict);
            (verdict.wrong, verdict.undecided)
        };
        assert_eq!([judge(3, 0), judge(2, 1)], [(0, 0); 2]);
        assert_eq!([judge(2, 0), judge(4, 0)], [(1, 0), (0, 1)]);
    }
}
