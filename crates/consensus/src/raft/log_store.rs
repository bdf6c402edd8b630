//! Implements openraft's log storage on one group's part of the node's log.
//!
//! A group's votes, entries, truncations and purge points become durable in the order in which they
//! were submitted. Cached entries are read directly, and the rest on a blocking thread.

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, Range, RangeBounds};
use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use futures::{Stream, TryStreamExt, stream};
use openraft::entry::RaftEntry;
use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};
use openraft::{EntryPayload, OptionalSend};
use tokio::sync::oneshot;

use crate::failpoint::{MembershipTracker, Moment, Plant, Shift, Traffic};
use crate::offload::Offload;
use crate::raft::codec;
use crate::raft::{Entry, LogId, Types, Vote};
use crate::runtime;
use storage::log::{Done, GroupLog};

/// The maximum size of one read for replication or apply: enough to keep a link busy, and small
/// enough for one message.
pub(crate) const READ_BYTES_MAX: u64 = 4 << 20;

/// The maximum size of one append: a quarter of the log's own limit.
const APPEND_BYTES_MAX: usize = 64 << 20;

/// A larger append is written at once: its own bytes cost more than a second sync.
const DEFERRED_BYTES_MAX: usize = 64 << 10;

/// A group's last durable entry, in log order. Clones share the value.
///
/// Truncation does not move it back. That is safe, because entries of the current leader's term are
/// never truncated while it leads.
#[derive(Clone, Debug, Default)]
pub(crate) struct Flushed(Arc<Mutex<Option<LogId>>>);

impl Flushed {
    pub(crate) fn get(&self) -> Option<LogId> {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn set(&self, last: Option<LogId>) {
        let mut flushed = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        *flushed = last.or(*flushed);
    }
}

/// One group's log, as openraft sees it. Clones read the same log.
#[derive(Clone)]
pub(crate) struct LogStore {
    log: GroupLog,
    offload: Offload,
    flushed: Flushed,
    /// The membership, for failpoints.
    crew: MembershipTracker,
}

impl LogStore {
    pub(crate) fn new(log: GroupLog, offload: Offload) -> Self {
        Self { log, offload, flushed: Flushed::default(), crew: MembershipTracker::default() }
    }

    /// The last entry that became durable since the group was opened.
    pub(crate) fn flushed(&self) -> Flushed {
        self.flushed.clone()
    }

    /// Reads entries from the start of a range: at least one, if there is any.
    async fn read(&self, range: Range<u64>, bytes_max: u64) -> io::Result<Vec<Entry>> {
        let bodies = self.bodies(range, bytes_max).await?;
        bodies.iter().map(|(index, body)| Ok(codec::decode_entry(*index, body)?)).collect()
    }

    /// Like [`Self::read`], but returns each entry's index and stored bytes.
    pub(crate) async fn bodies(
        &self,
        range: Range<u64>,
        bytes_max: u64,
    ) -> io::Result<Vec<(u64, Bytes)>> {
        if let Some(bodies) = self.log.cached(range.clone(), bytes_max) {
            return Ok(bodies);
        }
        let log = self.log.clone();
        self.offload.run(move || log.read(range, bytes_max)).await
    }

    /// The log id of the last entry, or of the purge point when there is none.
    pub(crate) async fn last_log_id(&self) -> io::Result<Option<LogId>> {
        let Some(last) = self.log.last_index() else { return self.purge_point() };
        let entries = self.read(last..last.saturating_add(1), READ_BYTES_MAX).await?;
        Ok(entries.last().map(|entry| entry.log_id()))
    }

    /// The log id of an entry. `None` if the log does not hold it.
    pub(crate) async fn log_id_at(&self, index: u64) -> io::Result<Option<LogId>> {
        let held = self.log.first_index().zip(self.log.last_index());
        if held.is_none_or(|(first, last)| index < first || index > last) {
            return Ok(None);
        }
        let entries = self.read(index..index.saturating_add(1), READ_BYTES_MAX).await?;
        Ok(entries.first().map(|entry| entry.log_id()))
    }

    /// The last purged entry. The log begins after it.
    pub(crate) fn purge_point(&self) -> io::Result<Option<LogId>> {
        self.log.purge_point().map(|(_, point)| Ok(codec::decode(&point)?)).transpose()
    }

    pub(crate) async fn purge_all(mut self) -> io::Result<()> {
        match self.last_log_id().await? {
            Some(last) if self.log.last_index().is_some() => self.purge(last).await,
            _ => Ok(()),
        }
    }

    pub(crate) fn vote(&self) -> io::Result<Option<Vote>> {
        self.log.vote().map(|vote| Ok(codec::decode(&vote)?)).transpose()
    }

    pub(crate) fn committed(&self) -> io::Result<Option<LogId>> {
        self.log.committed().map(|committed| Ok(codec::decode(&committed)?)).transpose()
    }

    pub(crate) fn is_pristine(&self) -> bool {
        let log = &self.log;
        log.vote().is_none() && log.last_index().is_none() && log.purge_point().is_none()
    }

    /// Bytes of the node's log from this group's oldest entry on.
    pub(crate) fn bytes_held(&self) -> u64 {
        self.log.bytes_held()
    }

    /// Submits a request to the log, and waits until it is durable.
    async fn durably(&self, ask: impl FnOnce(&GroupLog, Done)) -> io::Result<()> {
        let (told, done) = oneshot::channel();
        let tell: Done = Box::new(move |result| {
            let _gone = told.send(result);
        });
        ask(&self.log, tell);
        done.await.unwrap_or_else(|_| Err(io::Error::other("the log is gone")))
    }

    /// Waits while the log's write queue is over its limit.
    async fn room(&self) {
        let (told, room) = oneshot::channel();
        self.log.log().when_room(Box::new(move || {
            let _gone = told.send(());
        }));
        // If the log has stopped, the request that follows will fail.
        let _gone = room.await;
    }
}

impl RaftLogReader<Types> for LogStore {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: R,
    ) -> io::Result<Vec<Entry>> {
        self.read(indexes(&range), u64::MAX).await
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        self.read(start..end, READ_BYTES_MAX).await
    }

    async fn entries_stream<R: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: R,
    ) -> impl Stream<Item = io::Result<Entry>> + OptionalSend {
        let (store, range) = (self.clone(), indexes(&range));
        let pieces = stream::try_unfold((store, range), |(store, rest)| async move {
            let entries = store.read(rest.clone(), READ_BYTES_MAX).await?;
            let Some(last) = entries.last() else { return io::Result::Ok(None) };
            let rest = last.index().saturating_add(1)..rest.end;
            Ok(Some((stream::iter(entries.into_iter().map(Ok)), (store, rest))))
        });
        pieces.try_flatten()
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        self.vote()
    }
}

impl RaftLogStorage<Types> for LogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let last_purged_log_id = self.purge_point()?;
        Ok(LogState { last_purged_log_id, last_log_id: self.last_log_id().await? })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        let vote = codec::encode(vote);
        if Plant::VoteUnwritten.is_on() {
            return Ok(());
        }
        self.durably(|log, done| log.save_vote(vote, done)).await
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        if let Some(committed) = committed {
            self.log.save_committed(codec::encode(&committed));
        }
        Ok(())
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        self.committed()
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let (mut traffic, mut shift) = (Traffic::default(), Shift::default());
        let entries = entries.into_iter().inspect(|entry| match &entry.payload {
            EntryPayload::Normal(batch) => traffic = traffic.and(Traffic::of_batch(&batch.0)),
            EntryPayload::Membership(members) => shift = shift.and(self.crew.next(members)),
            EntryPayload::Blank => {}
        });
        let mut last = None;
        let entries: Vec<(u64, Bytes)> = entries
            .inspect(|entry| last = Some(entry.log_id()))
            .map(|entry| (entry.index(), codec::encode_entry(&entry)))
            .collect();
        self.room().await;
        let mut run = Vec::with_capacity(entries.len());
        let mut bytes = 0_usize;
        for (index, body) in entries {
            if bytes >= APPEND_BYTES_MAX {
                // Only the last request needs a callback, because requests complete in order.
                self.log.append(std::mem::take(&mut run), Box::new(|_| ()));
                bytes = 0;
            }
            bytes = bytes.saturating_add(body.len());
            run.push((index, body));
        }
        let durable = self.flushed.clone();
        let mut callback = Some(callback);
        let early = callback.take_if(|_| Plant::AcknowledgeUnwritten.is_on());
        let flushed: Done = Box::new(move |result| {
            traffic.reaches(Moment::Logged);
            shift.logged();
            if result.is_ok() {
                durable.set(last);
            }
            if let Some(callback) = callback {
                callback.io_completed(result);
            }
        });
        let wakeup = self.log.append_deferred(run, flushed);
        if wakeup.is_some() && bytes < DEFERRED_BYTES_MAX {
            // Delay the wakeup, so that other groups of the same round can append and share the
            // sync.
            runtime::spawn(async move { drop(wakeup) });
        }
        if let Some(early) = early {
            early.io_completed(Ok(()));
        }
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> io::Result<()> {
        self.durably(|log, done| log.truncate_after(last.map(|last| last.index), done)).await
    }

    async fn purge(&mut self, up_to: LogId) -> io::Result<()> {
        let point = codec::encode(&up_to);
        self.durably(|log, done| log.purge(up_to.index, point, done)).await
    }
}

/// Converts range bounds into a half-open range.
fn indexes(range: &impl RangeBounds<u64>) -> Range<u64> {
    let start = match range.start_bound() {
        Bound::Included(start) => *start,
        Bound::Excluded(before) => before.saturating_add(1),
        Bound::Unbounded => 0,
    };
    let end = match range.end_bound() {
        Bound::Included(last) => last.saturating_add(1),
        Bound::Excluded(end) => *end,
        Bound::Unbounded => u64::MAX,
    };
    start..end
}

#[cfg(test)]
pub(crate) mod tests;
