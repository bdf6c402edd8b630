//! A bounded count that all workers share. `make loom` compiles this file by itself, in `group-commit/tests/gateway_budget.rs`.

use super::{AtomicUsize, Ordering};

/// A count that never exceeds its bound. It guards no other memory, so every access is relaxed.
#[derive(Debug)]
pub(super) struct Counter {
    taken: AtomicUsize,
    pub(super) max: usize,
}

impl Counter {
    pub(super) fn new(max: usize) -> Self {
        Self { taken: AtomicUsize::new(0), max }
    }

    pub(super) fn taken(&self) -> usize {
        self.taken.load(Ordering::Relaxed)
    }

    /// Takes `more` if it fits. An attempt that fails changes nothing, so it cannot make another worker's attempt fail.
    pub(super) fn take(&self, more: usize) -> bool {
        let add = |taken: usize| taken.checked_add(more).filter(|after| *after <= self.max);
        self.taken.try_update(Ordering::Relaxed, Ordering::Relaxed, add).is_ok()
    }

    pub(super) fn give(&self, less: usize) {
        self.taken.fetch_sub(less, Ordering::Relaxed);
    }
}
