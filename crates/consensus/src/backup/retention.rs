//! Keeps the log of a group that was split or merged until a continuous backup has read it to its
//! seal. Otherwise it would be purged a second later, and the backup would need a new base.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use ledger::{GroupId, Time};

use crate::group::Group;
use crate::raft::log_store::LogStore;

/// A kept log stops the node's whole log from shrinking, so a backup that has died must not hold it for long.
const KEPT_MS_MAX: u64 = 300_000;

/// It is not stored: after a restart, the backup reads from another replica.
#[derive(Default)]
pub(crate) struct Retention {
    /// The time up to which the backup is complete. 0 until one reports.
    pub(crate) backed_up_ms: AtomicU64,
    logs: Mutex<BTreeMap<GroupId, SealedLog>>,
}

#[derive(Clone)]
pub(crate) struct SealedLog {
    pub(super) log: LogStore,
    pub(super) seal_index: u64,
    /// No entry has a later time.
    pub(super) at: Time,
}

impl SealedLog {
    pub(crate) fn of(group: &Group) -> Option<Self> {
        let seal_index = group.state.sealed.borrow().as_ref()?.index;
        let at = group.clock.now().max(group.state.log_time().unwrap_or_default());
        Some(Self { log: group.log.clone(), seal_index, at })
    }
}

impl Retention {
    fn logs(&self) -> MutexGuard<'_, BTreeMap<GroupId, SealedLog>> {
        self.logs.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Keeps a sealed group's log, if a backup follows the cluster.
    pub(crate) fn keep(&self, group: &Group) {
        if self.backed_up_ms.load(Ordering::Relaxed) > 0
            && let Some(sealed) = SealedLog::of(group)
        {
            self.logs().insert(group.id(), sealed);
        }
    }

    pub(crate) fn get(&self, group: GroupId) -> Option<SealedLog> {
        self.logs().get(&group).cloned()
    }

    /// Gives up the logs that are backed up or too old, or all if the disk is full. Returns whether there was any.
    pub(crate) fn release(&self, now: impl Fn() -> Time, has_room: bool) -> bool {
        let backed_up = Time(self.backed_up_ms.load(Ordering::Relaxed));
        let mut logs = self.logs();
        let before = logs.len();
        logs.retain(|_, log| {
            has_room && backed_up <= log.at && now() < log.at.plus_ms(KEPT_MS_MAX)
        });
        logs.len() < before
    }
}
