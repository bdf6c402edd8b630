//! The erasures that the node has not purged from its disk yet, kept in the file `PURGED`.
//!
//! The file exists only after an erasure. Without it every erasure counts as not purged, so losing
//! it costs one more purge.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use ledger::Time;
use serde::{Deserialize, Serialize};
use storage::store::{Files, StoreError, read_through, seal, unseal};

use crate::group::Group;
use crate::offload::Offload;

const NAME: &str = "PURGED";
const NAME_NEW: &str = "PURGED.new";
const MAGIC: [u8; 7] = *b"PAYPURG";

pub(in crate::node) struct Backlog {
    dir: PathBuf,
    files: Arc<dyn Files>,
    state: Mutex<State>,
}

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Stored {
    /// The step of each shard's last erasure that is purged.
    purged: BTreeMap<u16, u64>,
    /// The log time of the oldest erasure that is not.
    since_ms: Option<u64>,
}

#[derive(Default)]
struct State {
    current: Stored,
    saved: Stored,
    /// Each shard at the last look: the step of its latest erasure, and its log time.
    seen: BTreeMap<u16, (Option<u64>, Time)>,
    /// The log time of the oldest erasure since the last purge began.
    later_ms: Option<u64>,
}

impl State {
    /// A ledger knows only its latest erasure, so a new one is dated by the look before it.
    fn note(&mut self, shard: u16, erased_at: Option<u64>, now: Time) {
        let (known, before) = self.seen.insert(shard, (erased_at, now)).unwrap_or_default();
        if erased_at > known.max(self.current.purged.get(&shard).copied()) {
            let at = if before == Time(0) { now.0 } else { before.0 };
            for oldest in [&mut self.current.since_ms, &mut self.later_ms] {
                *oldest = Some(oldest.map_or(at, |oldest| oldest.min(at)));
            }
        }
    }
}

impl Backlog {
    /// Blocks.
    pub(in crate::node) fn open(dir: PathBuf, files: Arc<dyn Files>) -> Self {
        let (path, mut bytes) = (dir.join(NAME), Vec::new());
        let read = files
            .open(&path)
            .and_then(|file| read_through(&*file, |part| bytes.extend_from_slice(part)));
        let saved: Stored = read.and_then(|_| unseal(MAGIC, &bytes, &path)).unwrap_or_default();
        let state = State { current: saved.clone(), saved, ..State::default() };
        Self { dir, files, state: Mutex::new(state) }
    }

    /// Notes new erasures, and returns the time of the oldest one that is not purged.
    pub(in crate::node) fn look(&self, groups: &[Arc<Group>]) -> Option<Time> {
        let mut state = self.state();
        state.seen.retain(|shard, _| groups.iter().any(|group| group.id().has(*shard)));
        for shard in groups.iter().flat_map(|group| &group.state.shards) {
            if let Some((erased_at, now)) = shard.state.erased_at() {
                state.note(shard.number, erased_at, now);
            }
        }
        state.current.since_ms.map(Time)
    }

    /// Begins a purge, and returns the step of each shard's last erasure that it will cover.
    pub(super) fn begin(&self) -> BTreeMap<u16, u64> {
        let mut state = self.state();
        state.later_ms = None;
        state.seen.iter().filter_map(|(shard, (step, _))| Some((*shard, (*step)?))).collect()
    }

    pub(super) fn end(&self, purged: BTreeMap<u16, u64>) {
        let mut state = self.state();
        state.current = Stored { purged, since_ms: state.later_ms };
    }

    /// Writes the file if it is out of date. After a failure, the next call tries again.
    pub(super) async fn save(self: &Arc<Self>, offload: Offload) {
        let current = self.state().current.clone();
        if current == self.state().saved {
            return;
        }
        let (backlog, bytes) = (Arc::clone(self), seal(MAGIC, &current));
        match offload.run(move || backlog.write(&bytes)).await {
            Ok(()) => self.state().saved = current,
            Err(error) => tracing::warn!(%error, "cannot record which erasures are purged"),
        }
    }

    fn write(&self, bytes: &[u8]) -> Result<(), StoreError> {
        let new = self.dir.join(NAME_NEW);
        if self.files.list(&self.dir)?.iter().any(|entry| entry.name == NAME_NEW) {
            self.files.remove(&new)?;
        }
        let mut file = self.files.create(&new)?;
        file.write(bytes)?;
        file.sync()?;
        self.files.rename(&new, &self.dir.join(NAME))?;
        self.files.sync_dir(&self.dir)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use storage::store::RealFiles;

    use super::*;

    #[test]
    fn neither_steady_erasures_nor_restarts_postpone_a_purge() {
        let dir = tempfile::tempdir().unwrap();
        let open = || Arc::new(Backlog::open(dir.path().to_owned(), Arc::new(RealFiles)));
        let see = |backlog: &Arc<Backlog>, erased_at, now| {
            backlog.state().note(0, erased_at, Time(now));
            backlog.save(Offload::Inline).now_or_never().unwrap();
            backlog.state().current.since_ms
        };
        let backlog = open();
        assert_eq!(see(&backlog, None, 10), None);
        assert!(!dir.path().join(NAME).exists());
        assert_eq!(see(&backlog, Some(1), 20), Some(10));
        assert_eq!(see(&backlog, Some(2), 30), Some(10));

        let backlog = open();
        assert_eq!(see(&backlog, Some(2), 40), Some(10));
        let begun = backlog.begin();
        see(&backlog, Some(3), 50);
        backlog.end(begun);
        assert_eq!(see(&backlog, Some(3), 60), Some(40), "it came during the purge");
        backlog.end(backlog.begin());
        assert_eq!(see(&backlog, Some(3), 70), None);
        assert_eq!(see(&open(), Some(3), 80), None);
    }
}
