//! The queue of requests from the groups to the writer.
//!
//! **Invariant:** the bound is soft. A request that has changed its entry cache is always accepted,
//! because the cache must not show an entry that will never be written. Callers that can wait
//! should wait for room first.

use std::{collections::BTreeMap, io, sync::Arc};

use bytes::Bytes;

use super::{
    entry_cache::Change,
    error::Misuse,
    sync::{Condvar, Mutex, MutexGuard},
    thread::{self, ThreadId},
};

/// Called on the writer's thread when a request is durable or has failed. It must be short, because
/// all groups wait for it.
pub type Done = Box<dyn FnOnce(io::Result<()>) + Send>;

/// A request's size in the queue, apart from its bodies.
const REQUEST_BYTES: u64 = 128;

pub(crate) struct Request {
    pub(crate) group: u32,
    /// `None` if the request only waits for the earlier ones.
    pub(crate) change: Option<Change>,
    pub(crate) done: Done,
    pub(crate) bytes: u64,
}

impl Request {
    pub(crate) fn new(group: u32, change: Option<Change>, done: Done) -> Self {
        let bytes = change.as_ref().map_or(0, |change| match change {
            Change::Append { entries, .. } => {
                entries.iter().map(|(_, body)| body.len() as u64).sum()
            }
            Change::Truncate { .. } | Change::Rotate => 0,
            Change::Purge { point: body, .. } | Change::Vote(body) | Change::Committed(body) => {
                body.len() as u64
            }
        });
        Self { group, change, done, bytes: bytes.saturating_add(REQUEST_BYTES) }
    }
}

/// Called when the queue has room again.
pub(crate) type Room = Box<dyn FnOnce() + Send>;

#[derive(Default)]
struct Waiting {
    requests: Vec<Request>,
    /// Each group's latest commit point. It needs no sync of its own, and is written with the next
    /// request.
    committed: BTreeMap<u32, Bytes>,
    /// The size of the queued requests, and of those being written.
    bytes: u64,
    room: Vec<Room>,
    is_writer_idle: bool,
    /// The last thread that was given a [`Wakeup`] since the writer went idle.
    waker: Option<ThreadId>,
    is_closing: bool,
    is_closed: bool,
}

impl Waiting {
    fn has_work(&self) -> bool {
        !self.requests.is_empty() || (self.is_closing && !self.committed.is_empty())
    }
}

/// Wakes the idle writer when it is dropped. Requests that are made until then share its next sync.
pub struct Wakeup(Arc<Queue>);

impl Drop for Wakeup {
    fn drop(&mut self) {
        self.0.arrived.notify_one();
    }
}

pub(crate) struct Queue {
    waiting: Mutex<Waiting>,
    arrived: Condvar,
    bytes_max: u64,
    on_work: Option<Box<dyn Fn() + Send + Sync>>,
}

impl Queue {
    pub(crate) fn new(bytes_max: u64, on_work: Option<Box<dyn Fn() + Send + Sync>>) -> Self {
        Self { waiting: Mutex::default(), arrived: Condvar::new(), bytes_max, on_work }
    }

    /// Adds a request. Returns its callback if the queue is closed.
    pub(crate) fn push(
        self: &Arc<Self>,
        request: Request,
    ) -> Result<Option<Wakeup>, (Done, Misuse)> {
        let mut waiting = self.lock();
        if waiting.is_closing {
            return Err((request.done, Misuse::Closed));
        }
        waiting.bytes = waiting.bytes.saturating_add(request.bytes);
        waiting.requests.push(request);
        // Waking a thread costs more than everything else here, and a busy writer checks again by
        // itself. A thread does not rely on another thread's wakeup, which may be delayed by a long
        // task.
        let wakes = waiting.is_writer_idle && {
            let own = thread::current().id();
            waiting.waker.replace(own) != Some(own)
        };
        drop(waiting);
        if let Some(on_work) = &self.on_work {
            on_work();
        }
        Ok(wakes.then(|| Wakeup(Arc::clone(self))))
    }

    pub(crate) fn put_committed(&self, group: u32, committed: Bytes) {
        self.lock().committed.insert(group, committed);
    }

    /// Takes everything that is queued. `batch` and `committed` must be empty, and their
    /// allocations are reused.
    pub(crate) fn take(&self, batch: &mut Vec<Request>, committed: &mut BTreeMap<u32, Bytes>) {
        let mut waiting = self.lock();
        if waiting.has_work() {
            std::mem::swap(&mut waiting.requests, batch);
            std::mem::swap(&mut waiting.committed, committed);
        }
    }

    /// Waits for work. Returns `false` when the queue is closed and empty.
    pub(crate) fn wait(&self) -> bool {
        let mut waiting = self.lock();
        while !waiting.has_work() {
            if waiting.is_closing {
                waiting.is_closed = true;
                return false;
            }
            (waiting.is_writer_idle, waiting.waker) = (true, None);
            waiting = self.arrived.wait(waiting).expect("the queue's lock is not poisoned");
        }
        waiting.is_writer_idle = false;
        true
    }

    pub(crate) fn has_work(&self) -> bool {
        self.lock().has_work()
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.lock().bytes
    }

    /// Records that the writer has finished requests of this size.
    pub(crate) fn release(&self, bytes: u64) {
        let mut waiting = self.lock();
        waiting.bytes = waiting.bytes.saturating_sub(bytes);
        let has_room = waiting.bytes <= self.bytes_max;
        let room = if has_room { std::mem::take(&mut waiting.room) } else { Vec::new() };
        drop(waiting);
        room.into_iter().for_each(|call| call());
    }

    /// Calls `call` when there is room, which may be at once.
    pub(crate) fn when_room(&self, call: Room) {
        let mut waiting = self.lock();
        if waiting.bytes <= self.bytes_max || waiting.is_closed {
            drop(waiting);
            call();
        } else {
            waiting.room.push(call);
        }
    }

    pub(crate) fn close(&self) {
        self.lock().is_closing = true;
        self.arrived.notify_all();
    }

    /// Drops all queued requests after the writer has ended. Waiters notice because their callbacks
    /// are dropped.
    pub(crate) fn abandon(&self) {
        let mut waiting = self.lock();
        (waiting.is_closing, waiting.is_closed) = (true, true);
        let dropped = (std::mem::take(&mut waiting.requests), std::mem::take(&mut waiting.room));
        drop(waiting);
        drop(dropped);
    }

    fn lock(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().expect("the queue's lock is not poisoned")
    }
}
