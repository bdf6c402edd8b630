//! One connection's progress, and the time limits on it.
//!
//! Time is counted in ticks of one second. Reads and writes therefore never look at a clock, and a process that was paused does
//! not blame its peers for the pause.

use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::sync::atomic::{AtomicBool, AtomicU32};
use std::task::{Context, Poll};

use futures::task::AtomicWaker;

use super::Port;

/// Seconds in which a client must send the HTTP/2 preface. The server's pings only start after it.
const PREFACE_SECONDS_MAX: u32 = 10;

/// Seconds for which a write may wait for the peer to read: as long as the longest call.
const BLOCKED_SECONDS_MAX: u32 = 60;

/// Seconds without a response on an HTTP/1.1 connection: the keep-alive time, a request head and the longest call. actix limits
/// only the first head of a connection; this limits the later ones.
const UNANSWERED_SECONDS_MAX: u32 = 150;

/// The state that a connection shares with its listener.
#[derive(Debug, Default)]
pub(super) struct Slot {
    age: AtomicU32,
    since_read: AtomicU32,
    since_write: AtomicU32,
    blocked_for: AtomicU32,
    is_blocked: AtomicBool,
    has_preface: AtomicBool,
    is_closed: AtomicBool,
    waker: AtomicWaker,
}

impl Slot {
    pub(super) fn note_read(&self) {
        self.since_read.store(0, Relaxed);
    }

    pub(super) fn note_preface(&self) {
        self.has_preface.store(true, Relaxed);
    }

    pub(super) fn note_write(&self) {
        self.since_write.store(0, Relaxed);
        self.blocked_for.store(0, Relaxed);
    }

    pub(super) fn set_blocked(&self, is_blocked: bool) {
        self.is_blocked.store(is_blocked, Relaxed);
    }

    pub(super) fn age_seconds(&self) -> u32 {
        self.age.load(Relaxed)
    }

    /// Seconds since the last byte in either direction.
    pub(super) fn idle_seconds(&self) -> u32 {
        self.since_read.load(Relaxed).min(self.since_write.load(Relaxed))
    }

    /// Counts one second, and closes the connection if it is past a limit.
    pub(super) fn tick(&self, port: Port) {
        let count = |seconds: &AtomicU32| seconds.fetch_add(1, Relaxed);
        let [age, since_write, _] = [&self.age, &self.since_write, &self.since_read].map(count);
        let is_silent = match port {
            Port::Http => since_write >= UNANSWERED_SECONDS_MAX,
            Port::Grpc | Port::Node => {
                !self.has_preface.load(Relaxed) && age >= PREFACE_SECONDS_MAX
            }
        };
        let is_stuck =
            self.is_blocked.load(Relaxed) && count(&self.blocked_for) >= BLOCKED_SECONDS_MAX;
        if is_silent || is_stuck {
            tracing::debug!(?port, is_silent, is_stuck, "closing a stalled connection");
            self.close();
        }
    }

    /// Makes every further read and write fail.
    pub(super) fn close(&self) {
        self.is_closed.store(true, SeqCst);
        self.waker.wake();
    }

    /// Ready once closed. Only the task that drives the connection may poll it.
    pub(super) fn poll_closed(&self, context: &Context<'_>) -> Poll<()> {
        self.waker.register(context.waker());
        if self.is_closed.load(SeqCst) { Poll::Ready(()) } else { Poll::Pending }
    }

    pub(super) async fn closed(&self) {
        std::future::poll_fn(|context| self.poll_closed(context)).await;
    }
}
