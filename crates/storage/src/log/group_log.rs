//! The API for one group's part of the log.

use std::{io, ops::Range, sync::Arc};

use bytes::Bytes;

use super::{
    entry_cache::{Change, EntryCache, Held},
    error::Misuse,
    queue::{Done, Request, Wakeup},
    writer::Log,
};

/// One group's part of the log. Cheap to clone.
///
/// Only [`GroupLog::read`] waits for the disk. A request is visible to readers at once, and `done`
/// is called when it is durable. A group's requests must be submitted sequentially, and become
/// durable in that order.
#[derive(Clone)]
pub struct GroupLog {
    log: Log,
    group: u32,
    entry_cache: Arc<EntryCache>,
}

impl GroupLog {
    pub(crate) fn new(log: Log, group: u32, entry_cache: Arc<EntryCache>) -> Self {
        Self { log, group, entry_cache }
    }

    #[must_use]
    pub fn group(&self) -> u32 {
        self.group
    }

    #[must_use]
    pub fn log(&self) -> &Log {
        &self.log
    }

    /// Appends entries. They must follow the last one. An empty log that was never purged may begin
    /// at any index.
    pub fn append(&self, entries: Vec<(u64, Bytes)>, done: Done) {
        self.append_deferred(entries, done);
    }

    /// Like [`Self::append`], but does not wake an idle writer until the result is dropped.
    pub fn append_deferred(&self, entries: Vec<(u64, Bytes)>, done: Done) -> Option<Wakeup> {
        self.ask(done, |held| held.append(entries).map(Some))
    }

    /// Drops the entries after `last`; all of them when it is `None`.
    pub fn truncate_after(&self, last: Option<u64>, done: Done) {
        self.ask(done, |held| held.truncate_after(last).map(Some));
    }

    /// Drops the entries up to `up_to`, and stores `point`. If that is beyond the last entry, the
    /// log becomes empty and continues after it. A point before the known one has no effect.
    pub fn purge(&self, up_to: u64, point: Bytes, done: Done) {
        self.ask(done, |held| Ok(held.purge(up_to, point)));
    }

    /// Stores the vote. The caller may act on it once `done` is called: it is then durable, and
    /// followed by another frame.
    pub fn save_vote(&self, vote: Bytes, done: Done) {
        self.ask(done, |_| Ok(Some(Change::Vote(vote))));
    }

    /// Stores the commit point with the next request of any group. It needs no sync of its own,
    /// because losing it is safe.
    pub fn save_committed(&self, committed: Bytes) {
        let mut held = self.entry_cache.lock();
        held.standing.committed = Some(committed.clone());
        self.log.shared.queue.put_committed(self.group, committed);
    }

    /// The last durable vote.
    #[must_use]
    pub fn vote(&self) -> Option<Bytes> {
        self.entry_cache.lock().standing.vote.clone()
    }

    #[must_use]
    pub fn committed(&self) -> Option<Bytes> {
        self.entry_cache.lock().standing.committed.clone()
    }

    /// The last purged index, and the point stored with it.
    #[must_use]
    pub fn purge_point(&self) -> Option<(u64, Bytes)> {
        self.entry_cache.lock().standing.purge.clone()
    }

    #[must_use]
    pub fn first_index(&self) -> Option<u64> {
        let held = self.entry_cache.lock();
        (!held.standing.is_empty()).then_some(held.standing.first)
    }

    #[must_use]
    pub fn last_index(&self) -> Option<u64> {
        let held = self.entry_cache.lock();
        held.standing.next.checked_sub(1).filter(|_| !held.standing.is_empty())
    }

    /// Reads the log's entries in `range`, in order: as many as fit into `bytes_max`, and at least
    /// one. Blocks if they are not in memory.
    ///
    /// # Errors
    /// An IO error or a damaged record. Either stops the log.
    pub fn read(&self, range: Range<u64>, bytes_max: u64) -> io::Result<Vec<(u64, Bytes)>> {
        let shared = &self.log.shared;
        let entries = shared.index.read(self.group, &self.entry_cache, range, bytes_max);
        Ok(entries.inspect_err(|error| shared.failure.set(error.clone()))?)
    }

    /// Like [`Self::read`], from memory only. `None` if the first entry is not cached.
    #[must_use]
    pub fn cached(&self, range: Range<u64>, bytes_max: u64) -> Option<Vec<(u64, Bytes)>> {
        self.log.shared.index.cached(&self.entry_cache, range, bytes_max)
    }

    /// The number of log bytes that this group keeps from being removed: everything from its oldest
    /// entry on.
    #[must_use]
    pub fn bytes_held(&self) -> u64 {
        self.log.shared.index.bytes_held(&self.entry_cache)
    }

    /// Updates the entry cache and queues the change under one lock, so that both see the same
    /// order.
    fn ask(
        &self,
        done: Done,
        admit: impl FnOnce(&mut Held) -> Result<Option<Change>, Misuse>,
    ) -> Option<Wakeup> {
        let mut held = self.entry_cache.lock();
        let asked = match admit(&mut held) {
            Ok(change) => self.log.shared.queue.push(Request::new(self.group, change, done)),
            Err(misuse) => Err((done, misuse)),
        };
        drop(held);
        asked.unwrap_or_else(|(done, misuse)| {
            let failure = self.log.failed().map(Into::into);
            done(Err(failure.unwrap_or_else(|| misuse.into())));
            None
        })
    }
}
