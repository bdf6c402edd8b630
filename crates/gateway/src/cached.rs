//! One worker's copy of a value that all workers read and that seldom changes.

use std::sync::{Arc, Mutex, PoisonError};

use tokio::sync::watch;

/// Reads a `watch` channel without taking its lock, except after a change. It is never stale: each read compares the channel's
/// version, which is an atomic. Clones share the copy, so they belong to one worker.
#[derive(Clone, Debug)]
pub(crate) struct Cached<T>(Arc<Mutex<(watch::Receiver<T>, T)>>);

impl<T: Clone> Cached<T> {
    pub(crate) fn new(mut source: watch::Receiver<T>) -> Self {
        let value = source.borrow_and_update().clone();
        Self(Arc::new(Mutex::new((source, value))))
    }

    pub(crate) fn get(&self) -> T {
        let mut guard = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let (source, value) = &mut *guard;
        if may_have_changed(source) {
            value.clone_from(&source.borrow_and_update());
        }
        value.clone()
    }
}

/// A closed channel counts as changed, because it cannot tell whether its last value has been seen.
pub(crate) fn may_have_changed<T>(source: &watch::Receiver<T>) -> bool {
    source.has_changed().unwrap_or(true)
}
