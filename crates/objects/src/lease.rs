//! One writer at a time in a bucket, without conditional writes and without comparing clocks.
//!
//! A writer keeps changing an object of its own, and then looks for those of others. Of two that begin at once, at least one
//! therefore sees the other. An object that stays unchanged for a whole [`TERM`] is that of a writer that was killed.
//!
//! **Invariant:** a holder stops writing half a term after its last renewal began.

use std::collections::BTreeMap;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use crate::{Error, Objects};

/// The folder of the writers' objects.
pub const LEASES: &str = "_leases";

const TERM: Duration = Duration::from_secs(60);
const VALID_FOR: Duration = Duration::from_secs(30);
const RENEW_EVERY: Duration = Duration::from_secs(3);
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// A writer's object holds one number.
const MARK_BYTES_MAX: u64 = 32;

/// The right to write to a location. It is renewed in the background, and given back when dropped.
pub struct Lease {
    holder: Arc<Holder>,
    renewer: Option<(mpsc::Sender<()>, JoinHandle<()>)>,
}

struct Holder {
    objects: Objects,
    name: String,
    /// When the last renewal began.
    renewed: Mutex<Option<Instant>>,
}

impl Lease {
    /// Sends no request.
    pub(crate) fn new(objects: Objects) -> Self {
        let name = format!("{LEASES}/{:032x}", rand::random::<u128>());
        let holder = Arc::new(Holder { objects, name, renewed: Mutex::new(None) });
        let ((stop, stopped), renewed) = (mpsc::channel(), Arc::clone(&holder));
        let renewer = thread::spawn(move || {
            while stopped.recv_timeout(RENEW_EVERY) == Err(RecvTimeoutError::Timeout) {
                renewed.renew();
            }
        });
        Self { holder, renewer: Some((stop, renewer)) }
    }

    /// Takes the lease, unless it is held. That waits for a term after a writer that was killed.
    ///
    /// # Errors
    /// [`Error::InUse`] if another writer is alive.
    pub fn take(&self) -> Result<(), Error> {
        if self.holder.is_valid() {
            return Ok(());
        }
        let taken = self.holder.take();
        if matches!(taken, Err(Error::InUse(_))) {
            self.holder.leave();
        }
        taken
    }

    /// Call it before each write. After an error, another writer may have changed the location.
    pub fn check(&self) -> Result<(), Error> {
        if self.holder.is_valid() {
            return Ok(());
        }
        let location = self.holder.objects.location();
        Err(Error::Failed(format!("{location}: the lease on it could not be renewed")))
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        if let Some((stop, renewer)) = self.renewer.take() {
            drop(stop);
            let _panicked = renewer.join();
        }
        if self.holder.renewed().is_some() {
            self.holder.leave();
        }
    }
}

impl Holder {
    fn renewed(&self) -> MutexGuard<'_, Option<Instant>> {
        self.renewed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_valid(&self) -> bool {
        self.renewed().is_some_and(|at| at.elapsed() < VALID_FOR)
    }

    fn mark(&self) -> Result<(), Error> {
        self.objects.write(&self.name, |to| write!(to, "{}", rand::random::<u64>()))
    }

    fn renew(&self) {
        let began = Instant::now();
        if self.is_valid() && self.mark().is_ok() && self.is_valid() {
            *self.renewed() = Some(began);
        }
    }

    fn take(&self) -> Result<(), Error> {
        let mut first_seen = BTreeMap::new();
        loop {
            let began = Instant::now();
            self.mark()?;
            let mut all_expired = true;
            for (name, _) in self.objects.list(LEASES, "")? {
                if name == self.name {
                    continue;
                }
                let Some(mark) = self.objects.read_small(&name, MARK_BYTES_MAX)? else { continue };
                let (first, at) = first_seen.entry(name).or_insert((mark.clone(), Instant::now()));
                if *first != mark {
                    return Err(Error::InUse(self.objects.location().to_string()));
                }
                all_expired &= began.saturating_duration_since(*at) >= TERM;
            }
            if all_expired {
                *self.renewed() = Some(began);
                // Whatever stays only delays the next writer.
                let _stays = self.objects.delete(first_seen.into_keys().collect());
                return Ok(());
            }
            thread::sleep(LOOK_EVERY);
        }
    }

    fn leave(&self) {
        let _expires = self.objects.delete(vec![self.name.clone()]);
    }
}
