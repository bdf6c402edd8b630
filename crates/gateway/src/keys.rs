//! The valid API keys: those of the key file and those of the directory, merged into one keyring.
//!
//! The keyring has the tenants' rate limiters, so all workers must use the same one. The first
//! worker that sees a change builds it. Between changes, a worker reads only its own reference to
//! it.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use access::keyring::{KeyEntry, Keyring, Rate};
use ledger::{Directory, TenantId};
use tokio::sync::watch;

use crate::cached::may_have_changed;

/// One worker's view of the gateway's keyring.
#[derive(Clone, Debug)]
pub(crate) struct Keys(Arc<Mutex<View>>);

#[derive(Clone, Debug)]
struct View {
    own: Merged,
    shared: Arc<Mutex<Merged>>,
}

/// A keyring that is at least as new as what the two receivers have seen.
#[derive(Clone, Debug)]
struct Merged {
    file: watch::Receiver<Arc<Keyring>>,
    directory: watch::Receiver<Arc<Directory>>,
    keyring: Arc<Keyring>,
}

impl Merged {
    fn may_be_stale(&self) -> bool {
        may_have_changed(&self.file) || may_have_changed(&self.directory)
    }

    fn refreshed(&mut self) -> Self {
        let (file, directory) = (self.file.borrow_and_update(), self.directory.borrow_and_update());
        if file.has_changed() || directory.has_changed() {
            self.keyring = Arc::new(file.with(&directory).after(&self.keyring));
        }
        drop((file, directory));
        self.clone()
    }
}

impl Keys {
    pub(crate) fn new(
        file: watch::Receiver<Arc<Keyring>>,
        directory: watch::Receiver<Arc<Directory>>,
    ) -> Self {
        let keyring = Arc::new(file.borrow().with(&directory.borrow()));
        let own = Merged { file, directory, keyring };
        let shared = Arc::new(Mutex::new(own.clone()));
        Self(Arc::new(Mutex::new(View { own, shared })))
    }

    /// Another worker's view of the same keyring.
    pub(crate) fn for_worker(&self) -> Self {
        Self(Arc::new(Mutex::new(lock(&self.0).clone())))
    }

    /// Whether the key file has a key of this name, which hides the directory's.
    pub(crate) fn is_in_file(&self, name: &str) -> bool {
        self.in_file(name).is_some()
    }

    pub(crate) fn in_file(&self, name: &str) -> Option<KeyEntry> {
        lock(&self.0).own.file.borrow().entries().find(|key| key.name == name).cloned()
    }

    /// The tenant's rate limit in the key file, which overrides the directory's.
    pub(crate) fn rate_in_file(&self, tenant: TenantId) -> Option<Rate> {
        lock(&self.0).own.file.borrow().bucket(tenant).map(|bucket| bucket.rate())
    }

    /// The current keyring. Every call after a change sees that change.
    pub(crate) fn now(&self) -> Arc<Keyring> {
        let mut view = lock(&self.0);
        if view.own.may_be_stale() {
            let fresh = lock(&view.shared).refreshed();
            view.own = fresh;
        }
        Arc::clone(&view.own.keyring)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
