//! Paces the retries of sends, so that an overloaded cluster is offered the scheduled rate and no more.
//!
//! Envelopes are numbered without gaps, so a send that was shed cannot be skipped. It takes the
//! turn of the next send that is due instead, as if another customer had tried.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::time::Duration;

use tokio::sync::oneshot;

use crate::bench::lane::RECONNECT_AFTER;

/// The longest wait for a turn. None comes during a pause, or after the schedule's end.
const WAIT_MAX: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct Turns {
    is_paced: Cell<bool>,
    /// Oldest first. It holds only sends that are in flight.
    waiting: RefCell<VecDeque<oneshot::Sender<()>>>,
    failed: Cell<u64>,
}

impl Turns {
    /// Without pacing, a retry follows after a fixed pause.
    pub(super) fn pace(&self, is_paced: bool) {
        self.is_paced.set(is_paced);
        if !is_paced {
            self.waiting.take();
        }
    }

    /// Waits until a failed send may be tried again.
    pub(super) async fn wait(&self) {
        self.failed.set(self.failed.get().saturating_add(1));
        if !self.is_paced.get() {
            return tokio::time::sleep(RECONNECT_AFTER).await;
        }
        let (give, turn) = oneshot::channel();
        // Waits time out in order, so one leaves for each that comes back.
        self.waiting.borrow_mut().pop_front_if(|oldest| oldest.is_closed());
        self.waiting.borrow_mut().push_back(give);
        drop(tokio::time::timeout(WAIT_MAX, turn).await);
    }

    /// Gives a turn to the send that has waited longest. Returns whether there was one.
    pub(super) fn give(&self) -> bool {
        let mut waiting = self.waiting.borrow_mut();
        std::iter::from_fn(|| waiting.pop_front()).any(|send| send.send(()).is_ok())
    }

    /// The number of attempts that have failed.
    pub(super) fn failed(&self) -> u64 {
        self.failed.get()
    }
}
