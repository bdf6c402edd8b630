//! A run's trace: a hash of all its events in order, which can also be printed as lines.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use runtime::simulated;
use xxhash_rust::xxh3::Xxh3;

/// A handle to a run's trace. Clones share it.
#[derive(Clone)]
pub(crate) struct Trace(Arc<Mutex<State>>);

struct State {
    hash: Xxh3,
    events: u64,
    prints: bool,
}

impl Trace {
    /// An empty trace. With `prints`, each line goes to stderr.
    pub(crate) fn new(prints: bool) -> Self {
        Self(Arc::new(Mutex::new(State { hash: Xxh3::new(), events: 0, prints })))
    }

    /// Records an event at the current simulated time.
    pub(crate) fn note(&self, what: fmt::Arguments<'_>) {
        let line = format!("{:>10.6} {what}\n", simulated::elapsed().as_secs_f64());
        let mut state = self.lock();
        state.hash.update(line.as_bytes());
        state.events = state.events.saturating_add(1);
        if state.prints {
            // The reader may have closed the pipe.
            let _ = std::io::Write::write_all(&mut std::io::stderr(), line.as_bytes());
        }
    }

    /// Records a sent message. Messages are hashed, but are too many to print.
    pub(crate) fn message(&self, from: u64, to: u64, copies: usize) {
        let now = simulated::elapsed().as_nanos().to_le_bytes();
        let mut state = self.lock();
        state.hash.update(&now);
        state.hash.update(&from.to_le_bytes());
        state.hash.update(&to.to_le_bytes());
        state.hash.update(&copies.to_le_bytes());
        state.events = state.events.saturating_add(1);
    }

    /// The hash of all events, and how many there were.
    pub(crate) fn sum(&self) -> (u128, u64) {
        let state = self.lock();
        (state.hash.digest128(), state.events)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
