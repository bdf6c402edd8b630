//! Follows the shards of a cursor, and passes their events on as the nodes encoded them.
//!
//! Each shard has at most one page in flight or in memory, and is read again when that page has been sent. A shard that fails keeps
//! its position, and delays no other. Reads are tasks of their own: a caller that stops reading must not leave a node's answer
//! unread on a connection that payments share.
//!
//! A stream cannot be opened while a shard fails, so it ends for a failing shard only if its consumer loses nothing by that: when
//! all its shards fail, or when the shard has a leader that another gateway may reach.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::try_join_all;
use ledger::lists::{Slice, Window};
use ledger::{Direction, Sequence};
use products::endpoint::Types;
use runtime::{Instant, sleep_until, timeout_at};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tonic::Status;
use wire::convert::Refusal;
use wire::lists::{EncodedBatch, EventList, FeedCursor, List, event_type};
use wire::proto::v1;
use wire::status::{self, GatewayLimit};

use crate::api::{Api, refused};
use crate::auth::{Access, Grant};
use crate::reads::{Reads, needs_archive};
use crate::services::events::Place;

/// The most events that a node returns at once. The first pages of all shards together have as many.
const PAGE_MAX: u16 = 1_000;

/// After a failure a shard's pages shrink, down to this, so that a slow archive or a busy node can finish one in time.
const PAGE_MIN: u16 = 16;

/// A message ends with the event that reaches this size, far below the 4 MiB that gRPC clients accept.
const MESSAGE_BYTES: usize = 1 << 20;

/// The pause between polls grows with the time since the last event, up to this.
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// How long a shard has for a page.
const READ_MAX: Duration = Duration::from_secs(3);

/// A shard that has failed for this long has stalled. An election takes less.
const STALLED_AFTER: Duration = Duration::from_secs(5);

/// How long a page waits for those of the other shards, so that their events are sent together and in the order of time.
const GATHER_MAX: Duration = Duration::from_millis(20);

/// How a stream trades delay for cost.
#[derive(Clone, Copy)]
pub(super) struct Pace {
    /// The most events in a message.
    message_events: usize,
    /// The most events that are read ahead from all shards together. This bounds a stream's memory.
    ahead: u16,
    /// The shortest pause between polls of a shard that has no backlog.
    pause: Duration,
}

impl Pace {
    pub(super) const ITEMS: Self =
        Self { message_events: 1, ahead: 1_000, pause: Duration::from_millis(50) };

    /// A read costs as much as a hundred events, so batches are polled less often and in larger pages.
    pub(super) const BATCHES: Self =
        Self { message_events: 1_000, ahead: 8_000, pause: Duration::from_millis(200) };
}

/// The next read of a shard.
#[derive(Clone, Copy)]
struct Poll {
    shard: u16,
    limit: u16,
    has_backlog: bool,
    /// When the first read began that has failed since the last page.
    failing_since: Option<Instant>,
    stall: Option<Stall>,
}

#[derive(Clone, Copy)]
enum Stall {
    /// No gateway can read the shard.
    Everywhere,
    /// The shard has a leader, but this gateway gets no page from it.
    Here,
}

impl Poll {
    const fn new(shard: u16, limit: u16, has_backlog: bool) -> Self {
        Self { shard, limit, has_backlog, failing_since: None, stall: None }
    }

    /// The poll after a read that began at `began` has failed.
    async fn failed(self, reads: &Reads, began: Instant, why: &Status) -> Self {
        let since = self.failing_since.unwrap_or(began);
        let stall = if Instant::now().saturating_duration_since(since) < STALLED_AFTER {
            None
        } else if !needs_archive(why) && reads.has_leader(self.shard).await {
            Some(Stall::Here)
        } else {
            Some(Stall::Everywhere)
        };
        let limit = (self.limit / 4).max(PAGE_MIN);
        Self { limit, has_backlog: false, failing_since: Some(since), stall, ..self }
    }
}

type Page = (Poll, Result<Slice<Bytes>, Status>);

pub(super) struct Reader {
    reads: Arc<Reads>,
    access: Access,
    grant: Grant,
    draining: watch::Receiver<bool>,
    pace: Pace,
    types: Types,
    cursor: FeedCursor,
    /// Positions that were read and not yet passed, each with its shard, and its event if the filter admits it.
    ready: VecDeque<(Sequence, u16, Option<Bytes>)>,
    reading: JoinSet<Page>,
    /// The shards that are not being read.
    waiting: Vec<Poll>,
    stalled: BTreeSet<u16>,
    /// The error that ends the stream, once the events that are ready have been sent.
    end: Option<Status>,
    last_event_at: Instant,
    poll_at: Instant,
    _place: Place,
}

impl Reader {
    /// Fails unless every shard of the cursor can be read now.
    pub(super) async fn open(
        api: &Api,
        grant: Grant,
        request: &v1::WatchFeedRequest,
        pace: Pace,
        deadline: Instant,
    ) -> Result<Self, Status> {
        let types = Types::parse(&request.types);
        let types = types.map_err(|why| refused(Refusal::field("types", why)))?;
        wire::convert::check_event_types(&types).map_err(refused)?;
        let shards = api.router.shards().count();
        let cursor = FeedCursor::start(request, grant.tenant, shards).map_err(refused)?;
        let place = api.watchers.admit(grant.tenant);
        let mut reader = Self {
            reads: Arc::clone(&api.reads),
            access: api.access.clone(),
            grant,
            draining: api.draining(),
            pace,
            types,
            cursor,
            ready: VecDeque::new(),
            reading: JoinSet::new(),
            waiting: Vec::new(),
            stalled: BTreeSet::new(),
            end: None,
            last_event_at: Instant::now(),
            poll_at: after(pace.pause),
            _place: place.ok_or_else(|| status::exceeded(GatewayLimit::Watches, None))?,
        };
        reader.check_cursor(deadline).await?;
        let limit = reader.share_of(PAGE_MAX);
        let first = reader.cursor.shards().map(|shard| {
            let read = reader.read(Poll::new(shard, limit, false), deadline);
            async {
                let (poll, slice) = read.await;
                slice.map(|slice| (poll, Ok(slice)))
            }
        });
        let pages = try_join_all(first.collect::<Vec<_>>()).await?;
        reader.take(pages);
        Ok(reader)
    }

    pub(super) fn cursor(&self) -> String {
        self.cursor.text()
    }

    /// The next message; `None` when the gateway drains. It has no events if only filtered ones have passed.
    pub(super) async fn next(&mut self) -> Option<Result<EncodedBatch, Status>> {
        while self.ready.is_empty() {
            if let Some(end) = &self.end {
                return Some(Err(end.clone()));
            }
            // A stream may outlive its caller's key.
            match self.access.renew(&self.grant) {
                Ok(grant) => self.grant = grant,
                Err(refusal) => return Some(Err(refused(refusal))),
            }
            self.start_reads();
            let pages = self.await_pages().await?;
            self.take(pages);
        }
        let mut events = Vec::with_capacity(self.ready.len().min(self.pace.message_events));
        let mut bytes = 0_usize;
        while events.len() < self.pace.message_events
            && bytes < MESSAGE_BYTES
            && let Some((position, shard, event)) = self.ready.pop_front()
        {
            self.cursor.advance(shard, position);
            bytes = bytes.saturating_add(event.as_ref().map_or(0, Bytes::len));
            events.extend(event);
        }
        Some(Ok(EncodedBatch { events, cursor: self.cursor() }))
    }

    /// Checks the cursor against all events, because it may be from another filter.
    async fn check_cursor(&self, deadline: Instant) -> Result<(), Status> {
        let all = EventList { tenant: self.grant.tenant, account: None, without_postings: false };
        let positions: Vec<_> =
            self.cursor.shards().map(|it| (it, self.cursor.position(it))).collect();
        self.reads.check_cursor(&List::Events(all), &positions, deadline).await
    }

    /// One shard's part of a number of events.
    fn share_of(&self, events: u16) -> u16 {
        let shards = self.cursor.shards();
        events.div_ceil(shards.end.saturating_sub(shards.start).max(1)).min(PAGE_MAX)
    }

    fn read(&self, poll: Poll, deadline: Instant) -> impl Future<Output = Page> + use<> {
        let (tenant, without_postings) = (self.grant.tenant, !self.types.admits_postings());
        let list = List::Events(EventList { tenant, account: None, without_postings });
        let window = Window::new(Direction::OldestFirst, poll.limit);
        let (reads, window) =
            (Arc::clone(&self.reads), window.past(self.cursor.position(poll.shard)));
        async move { (poll, reads.encoded_slice(poll.shard, &list, window, deadline).await) }
    }

    /// Reads the shards that have a backlog, and the others if the pause is over. Nothing may be ready, or it would be read again.
    fn start_reads(&mut self) {
        let now = Instant::now();
        let is_due = now >= self.poll_at;
        if is_due {
            let quiet = now.saturating_duration_since(self.last_event_at);
            self.poll_at = after(quiet.clamp(self.pace.pause, PAUSE_MAX));
        }
        for poll in std::mem::take(&mut self.waiting) {
            if is_due || poll.has_backlog {
                let (read, reads) = (self.read(poll, after(READ_MAX)), Arc::clone(&self.reads));
                self.reading.spawn(async move {
                    let (poll, slice) = read.await;
                    let Err(why) = &slice else { return (poll, slice) };
                    let poll = poll.failed(&reads, now, why).await;
                    (poll, slice)
                });
            } else {
                self.waiting.push(poll);
            }
        }
    }

    /// The pages that arrive next, or none if the pause ends first. `None` when the gateway drains.
    async fn await_pages(&mut self) -> Option<Vec<Page>> {
        let first = tokio::select! {
            biased;
            _ = self.draining.wait_for(|draining| *draining) => return None,
            Some(page) = self.reading.join_next() => page.ok()?,
            () = sleep_until(self.poll_at) => return Some(Vec::new()),
        };
        let (mut pages, end) = (vec![first], after(GATHER_MAX));
        while let Ok(Some(page)) = timeout_at(end, self.reading.join_next()).await {
            pages.push(page.ok()?);
        }
        Some(pages)
    }

    fn note_failure(&mut self, poll: Poll, why: Status) {
        self.waiting.push(poll);
        let Some(stall) = poll.stall else { return };
        self.stalled.insert(poll.shard);
        if matches!(stall, Stall::Here) || self.stalled.len() == self.cursor.shards().len() {
            self.end = Some(why);
        }
    }

    fn take(&mut self, pages: Vec<Page>) {
        for (poll, slice) in pages {
            let Slice { rows, scanned_to } = match slice {
                Ok(slice) => slice,
                Err(why) => {
                    self.note_failure(poll, why);
                    continue;
                }
            };
            let Poll { shard, limit, .. } = poll;
            self.stalled.remove(&shard);
            let limit = limit.saturating_mul(2).min(self.share_of(self.pace.ahead));
            self.waiting.push(Poll::new(shard, limit, scanned_to.is_some()));
            let end = scanned_to.filter(|end| rows.last().is_none_or(|(last, _)| last != end));
            for (position, event) in rows {
                let is_admitted = self.types.patterns().is_empty()
                    || event_type(&event).is_none_or(|it| self.types.admits(&it));
                self.ready.push_back((position, shard, is_admitted.then_some(event)));
            }
            self.ready.extend(end.map(|position| (position, shard, None)));
        }
        if !self.ready.is_empty() {
            // The sort is stable, so each shard's events keep their order.
            self.ready.make_contiguous().sort_by_key(|(position, ..)| position.at);
            self.last_event_at = Instant::now();
            self.poll_at = self.poll_at.min(after(self.pace.pause));
        }
    }
}

fn after(time: Duration) -> Instant {
    let now = Instant::now();
    now.checked_add(time).unwrap_or(now)
}
