//! Records the log's first failure, which is permanent.
//!
//! After a failed write or sync, the disk's content is unknown. A retry is not safe: the kernel may
//! have dropped the pages that failed, and would report the next sync as a success.

use std::sync::{Mutex, OnceLock};

use super::error::LogError;

/// Called once, with the first failure.
pub type Watcher = Box<dyn FnOnce(&LogError) + Send>;

#[derive(Default)]
pub(crate) struct Failure {
    first: OnceLock<LogError>,
    watchers: Mutex<Vec<Watcher>>,
}

impl Failure {
    pub(crate) fn get(&self) -> Option<&LogError> {
        self.first.get()
    }

    /// Keeps the error if it is the first, and notifies the watchers.
    pub(crate) fn set(&self, error: LogError) {
        if self.first.set(error).is_ok() {
            self.tell();
        }
    }

    /// Calls `watcher` at the first failure, or at once if there already was one.
    pub(crate) fn watch(&self, watcher: Watcher) {
        self.watchers.lock().expect("the watchers' lock is not poisoned").push(watcher);
        self.tell();
    }

    fn tell(&self) {
        if let Some(error) = self.get() {
            let watchers = std::mem::take(
                &mut *self.watchers.lock().expect("the watchers' lock is not poisoned"),
            );
            watchers.into_iter().for_each(|watcher| watcher(error));
        }
    }
}
