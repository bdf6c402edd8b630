//! Looks for objects that the store has lost. It runs on a thread, because listing a day's log takes a while.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use app::exit::Failure;

use crate::backup::store::{Base, Store};

/// The pause after a look is this many times its length, within the bounds below.
const PAUSE_FACTOR: u32 = 20;
const PAUSE_MIN: Duration = Duration::from_secs(10);
const PAUSE_MAX: Duration = Duration::from_secs(300);

/// How long a round waits for the first look, without which the backup cannot be called complete.
const FIRST_WAIT: Duration = Duration::from_secs(1);

type Found = Result<Option<String>, Failure>;

/// The watch over one base and its log.
pub(super) struct Watch {
    base: Arc<Base>,
    looking: Option<Receiver<(Found, Duration)>>,
    /// When the last look ended, and the pause after it.
    looked: Option<(Instant, Duration)>,
}

impl Watch {
    pub(super) const fn new(base: Arc<Base>) -> Self {
        Self { base, looking: None, looked: None }
    }

    pub(super) const fn has_looked(&self) -> bool {
        self.looked.is_some()
    }

    /// Begins a look if one is due, and returns the name of a lost object once it has found one.
    pub(super) fn poll(&mut self, store: &Arc<Store>, last_segment: u64) -> Found {
        if self.looked.is_some_and(|(at, pause)| at.elapsed() < pause) {
            return Ok(None);
        }
        let wait = if self.has_looked() { Duration::ZERO } else { FIRST_WAIT };
        let looking = self.looking.get_or_insert_with(|| {
            let (store, base) = (Arc::clone(store), Arc::clone(&self.base));
            let ((sender, looking), began) = (channel(), Instant::now());
            std::thread::spawn(move || {
                drop(sender.send((store.find_lost(&base, last_segment), began.elapsed())));
            });
            looking
        });
        let Ok((found, took)) = looking.recv_timeout(wait) else { return Ok(None) };
        let pause = took.saturating_mul(PAUSE_FACTOR).clamp(PAUSE_MIN, PAUSE_MAX);
        (self.looking, self.looked) = (None, Some((Instant::now(), pause)));
        found
    }
}
