//! Paces the retries of sends, so that an overloaded cluster is offered the scheduled rate and no more.
//!
//! Envelopes are numbered without gaps, so a send that was shed cannot be skipped. It takes the
//! turn of the next send that is due instead, as if another customer had tried. The oldest send goes
//! first, because no later envelope is claimed before it.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use tokio::sync::oneshot;

use crate::bench::lane::RECONNECT_AFTER;

/// A wait ends if no send has had a turn for this long. None comes during a pause, or after the schedule's end.
const WAIT_MAX: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct Turns {
    is_paced: Cell<bool>,
    /// By the time of the first attempt, and a number. It holds only sends that are in flight.
    waiting: RefCell<BTreeMap<(Instant, u64), oneshot::Sender<()>>>,
    failed: Cell<u64>,
    given: Cell<u64>,
}

impl Turns {
    /// Without pacing, a retry follows after a fixed pause.
    pub(super) fn pace(&self, is_paced: bool) {
        self.is_paced.set(is_paced);
        if !is_paced {
            self.waiting.take();
        }
    }

    /// Waits until a failed send may be tried again. `began` is when it was first tried.
    pub(super) async fn wait(&self, began: Instant) {
        self.failed.set(self.failed.get().saturating_add(1));
        if !self.is_paced.get() {
            return tokio::time::sleep(RECONNECT_AFTER).await;
        }
        let (give, mut turn) = oneshot::channel();
        let place = (began, self.failed.get());
        self.waiting.borrow_mut().insert(place, give);
        let mut given = self.given.get();
        while tokio::time::timeout(WAIT_MAX, &mut turn).await.is_err()
            && std::mem::replace(&mut given, self.given.get()) != given
        {}
        self.waiting.borrow_mut().remove(&place);
    }

    /// Gives a turn to the oldest send that waits. Returns whether there was one.
    pub(super) fn give(&self) -> bool {
        self.given.set(self.given.get().wrapping_add(1));
        let mut waiting = self.waiting.borrow_mut();
        std::iter::from_fn(|| waiting.pop_first()).any(|(_, send)| send.send(()).is_ok())
    }

    /// The number of attempts that have failed.
    pub(super) fn failed(&self) -> u64 {
        self.failed.get()
    }
}
