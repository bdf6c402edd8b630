//! One shard's checkpoints: a directory that always holds a state to restart from.
//!
//! ```text
//! CURRENT                 the manifest: names the last two checkpoints, see `current.rs`
//! gen-000017/             a generation: one checkpoint's pages, in the state store
//! vol-<first>-<last>-<n>  history between two log indexes; the newest may not be named yet, see `spill.rs`
//! keys-000009             a file of the key index, which `CURRENT` does not name, see `key_index.rs`
//! incoming/               a snapshot being received, see `install.rs`
//! bad/                    damaged files, kept for analysis, see `aside.rs`
//! ```
//!
//! A file is *named* if `CURRENT` refers to it. To *publish* is to replace `CURRENT`.
//!
//! - **Invariant:** a file is complete and synced before it is named.
//! - **Invariant:** a named file is never modified, and is removed only after it is no longer
//!   named. Numbers are never reused, so a new file never replaces an open one.
//! - **Invariant:** the log may be purged only up to the older of the two checkpoints. If the newer
//!   one is damaged, the older one and the log still give the whole state.
//!
//! Writing ([`Checkpoints::spill`], [`Checkpoints::begin`]), merging ([`Checkpoints::merge_once`])
//! and installing block for seconds, so the caller should run each on its own thread. They exclude
//! each other only while they publish. After a failed publication the directory is read-only.
//!
//! Call [`Checkpoints::close`] before opening the directory again in the same process. Two
//! instances would pick the same numbers, and remove each other's unpublished files.

use std::{
    collections::{BTreeSet, VecDeque},
    mem,
    path::{Path, PathBuf},
    sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError, Weak},
};

use super::key_index::{self, KeyIndex};
use super::{
    Checkpoint, Cold, Files, FilterOf, Left, LogIndex, Pages, StateStore, StoreError, Volume,
    VolumeFacts, aside,
    current::{self, GENERATIONS_MAX, Manifest},
    pages::{self, Generation},
    spill,
    sweep::{sweep, sweep_below},
};
use super::{Periods, Runs, Tiers};

/// The store's dependencies.
#[derive(Clone, Debug)]
pub struct Parts {
    pub files: Arc<dyn Files>,
    /// The backend for generations.
    pub store: Arc<dyn StateStore>,
    /// Maps a volume's record to its filter item.
    pub filter_of: FilterOf,
    pub runs: Runs,
    pub tiers: Arc<Tiers>,
    /// `None` without an archive.
    pub periods: Option<Periods>,
}

impl Parts {
    /// Parts without an archive.
    #[must_use]
    pub fn new(
        files: Arc<dyn Files>,
        store: Arc<dyn StateStore>,
        filter_of: FilterOf,
        runs: Runs,
    ) -> Self {
        Self { files, store, filter_of, runs, tiers: Tiers::local(), periods: None }
    }

    pub(super) fn open_volume(
        &self,
        dir: &Path,
        facts: &VolumeFacts,
    ) -> Result<Arc<Volume>, StoreError> {
        Volume::open_with(&*self.files, dir, facts, self.runs, &self.tiers).map(Arc::new)
    }
}

/// One shard's directory.
#[derive(Debug)]
pub struct Checkpoints {
    pub(super) dir: PathBuf,
    pub(super) parts: Parts,
    pub(super) cold: Arc<Cold>,
    state: Mutex<State>,
    /// Notified whenever a [`Turn`] ends.
    turn_ended: Condvar,
    /// The last generation opened, for as long as it has a reader.
    open: Mutex<Option<(u64, Weak<Generation>)>>,
    /// The volumes spilled before the last restart, in log order.
    pub(super) left: Mutex<VecDeque<Left>>,
}

#[derive(Debug)]
pub(super) struct State {
    pub(super) manifest: Manifest,
    next_number: u64,
    /// Counts installed snapshots. A checkpoint that began before an installation is obsolete.
    pub(super) installs: u64,
    /// The volumes that an incoming snapshot relies on, which must not be merged away.
    pub(super) awaited: Option<Awaited>,
    under_way: Vec<&'static str>,
    has_failed: bool,
    /// No new work may start.
    is_closed: bool,
    /// Unnamed files with lower numbers were left by [`Checkpoints::open_anew`]. They are removed
    /// at the next publication.
    leftovers_below: Option<u64>,
}

/// The local volumes that an incoming snapshot reuses.
#[derive(Debug)]
pub(super) struct Awaited {
    /// The last log entry that the snapshot covers. A checkpoint at or after it makes the snapshot
    /// unnecessary.
    pub(super) upto: LogIndex,
    pub(super) volumes: BTreeSet<u64>,
}

#[derive(Debug)]
pub struct Opened<T> {
    /// The newest intact checkpoint, and what the caller loaded from it. `None` for a new
    /// directory.
    pub image: Option<(Checkpoint, T)>,
    /// Newer checkpoints that were damaged. Their bad files are set aside, and the caller should
    /// raise an alarm.
    pub passed_over: Vec<PassedOver>,
}

#[derive(Debug)]
pub struct PassedOver {
    pub log_index: LogIndex,
    pub why: StoreError,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Published {
    /// As `CURRENT` names it.
    pub checkpoint: Checkpoint,
    /// The log may be purged up to and including this entry.
    pub purge_upto: Option<LogIndex>,
}

impl Checkpoints {
    /// Opens or creates a shard's directory, whose parent must be durable, and loads the newest
    /// intact checkpoint.
    ///
    /// `attempt` reads the pages into an image, and checks its record count and digest. If it fails
    /// or the files are unreadable, it is called again for the previous checkpoint. If none is
    /// left, the error is [`StoreError::Rebuild`] and nothing is changed. The caller must check
    /// that its log reaches back to the checkpoint that it gets.
    pub fn open<T>(
        dir: &Path,
        parts: Parts,
        mut attempt: impl FnMut(&Checkpoint, &mut Pages<'_>) -> Result<T, StoreError>,
    ) -> Result<(Self, Opened<T>), StoreError> {
        let corrupt = |why| StoreError::Rebuild { dir: dir.to_path_buf(), why: Box::new(why) };
        let mut manifest = match current::read_or_create(&*parts.files, dir) {
            Err(why @ StoreError::Corrupt { .. }) => return Err(corrupt(why)),
            manifest => manifest?,
        };
        let left = Mutex::new(spill::left(&*parts.files, dir, &manifest)?);
        sweep(&parts, dir, &manifest)?;
        let (mut passed_over, mut bad) = (Vec::new(), Vec::new());
        let mut loaded = None;
        while let Some(checkpoint) = manifest.newest() {
            match load(&parts, dir, checkpoint, &mut attempt) {
                Ok((image, volumes)) => {
                    loaded = Some((checkpoint.clone(), image, volumes));
                    break;
                }
                Err(why) if !why.is_about_content() => return Err(why),
                Err(why) if manifest.checkpoints.len() == 1 => return Err(corrupt(why)),
                Err(why) => {
                    tracing::error!(%why, "a checkpoint is bad, falling back to the one before");
                    bad.push(why.path().map_or(dir.join(checkpoint.dir_name()), Path::to_path_buf));
                    passed_over.push(PassedOver { log_index: checkpoint.log_index, why });
                    manifest.checkpoints.pop();
                }
            }
        }
        let is_older_gone = drop_absent(&parts, dir, &mut manifest)?;
        let (image, volumes) = match loaded {
            Some((checkpoint, image, volumes)) => (Some((checkpoint, image)), volumes),
            None => (None, Vec::new()),
        };
        let checkpoints = Self { left, ..Self::new(dir, parts, manifest)? };
        if passed_over.is_empty() && !is_older_gone {
            checkpoints.cold.set(volumes, &checkpoints.state().manifest);
        } else {
            for bad in bad {
                aside::set_aside(&checkpoints.parts, dir, &bad)?;
            }
            let state = checkpoints.state();
            let without_bad = state.manifest.clone();
            checkpoints.publish(state, without_bad.clone(), volumes)?;
            sweep(&checkpoints.parts, dir, &without_bad)?;
        }
        Ok((checkpoints, Opened { image, passed_over }))
    }

    /// Opens a directory with unusable checkpoints as if it were empty. The file in `why` is set
    /// aside. The other files may be the last copies, so they stay until a new or received
    /// checkpoint is published.
    pub fn open_anew(dir: &Path, parts: Parts, why: &StoreError) -> Result<Self, StoreError> {
        let files = &*parts.files;
        files.create_dir(dir)?;
        if let Some(bad) = why.path() {
            aside::set_aside(&parts, dir, bad)?;
        }
        current::remove_half_written(files, dir)?;
        let names = files.list(dir)?.into_iter().map(|entry| entry.name);
        let names = names.chain(parts.store.list(dir)?);
        let last = names.filter_map(|name| current::number_of(&name)).max();
        let next_number = last.unwrap_or(0).saturating_add(1);
        let checkpoints = Self::new(dir, parts, Manifest { next_number, checkpoints: Vec::new() })?;
        checkpoints.state().leftovers_below = Some(next_number);
        Ok(checkpoints)
    }

    /// Sets aside the file that a corruption error names, so that the next start does not use it.
    /// If it cannot be moved, the damage is found again.
    pub fn disown(&self, error: &StoreError) {
        let StoreError::Corrupt { path, .. } = error else { return };
        let is_known = |name: &str| {
            current::number_of(name).is_some()
                || name == current::NAME
                || name.starts_with(key_index::PREFIX)
        };
        let inside = path.strip_prefix(&self.dir).ok().and_then(|rest| rest.components().next());
        if !inside.is_some_and(|name| is_known(&name.as_os_str().to_string_lossy())) {
            return;
        }
        if let Err(error) = aside::set_aside(&self.parts, &self.dir, path) {
            tracing::warn!(%error, "cannot set a damaged file aside");
        }
    }

    fn new(dir: &Path, parts: Parts, manifest: Manifest) -> Result<Self, StoreError> {
        let cold = Arc::new(Cold::new(KeyIndex::open(&*parts.files, dir)?));
        let state = State {
            next_number: manifest.next_number,
            manifest,
            installs: 0,
            awaited: None,
            under_way: Vec::new(),
            has_failed: false,
            is_closed: false,
            leftovers_below: None,
        };
        let (dir, state) = (dir.to_path_buf(), Mutex::new(state));
        let (open, left) = Default::default();
        Ok(Self { dir, parts, cold, state, turn_ended: Condvar::new(), open, left })
    }

    /// Refuses new work, aborts a merge, and waits for running writes and installations. Open files
    /// stay readable. May block for seconds.
    pub fn close(&self) {
        let mut state = self.state();
        state.is_closed = true;
        while !state.under_way.is_empty() {
            state = self.turn_ended.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
    }

    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.state().is_closed
    }

    /// A live view of the shard's volumes.
    #[must_use]
    pub fn cold(&self) -> Arc<Cold> {
        self.cold.clone()
    }

    #[must_use]
    pub fn newest(&self) -> Option<Checkpoint> {
        self.state().manifest.newest().cloned()
    }

    /// The last entry that the log may purge: that of the older of two checkpoints. `None` with
    /// only one, since there would be no fallback.
    #[must_use]
    pub fn purge_upto(&self) -> Option<LogIndex> {
        purge_upto(&self.state().manifest)
    }

    /// Whether the older checkpoint keeps files whose history the newest has in the archive.
    #[must_use]
    pub fn holds_archived_files(&self) -> bool {
        let (state, volumes) = (self.state(), self.cold.volumes());
        let last = volumes.iter().rfind(|volume| volume.is_archived());
        let older = state.manifest.checkpoints.first();
        last.zip(older).is_some_and(|(last, older)| !older.volumes.contains(last.facts()))
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        // A panic ends the process in production. In tests the state is still valid, because it
        // changes only after `CURRENT` has.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Writes a new manifest, switches readers to its volumes, and then removes the files that are
    /// no longer named.
    pub(super) fn publish(
        &self,
        mut state: MutexGuard<'_, State>,
        mut next: Manifest,
        volumes: Vec<Arc<Volume>>,
    ) -> Result<(), StoreError> {
        if mem::replace(&mut state.has_failed, true) {
            return Err(StoreError::Stopped);
        }
        next.next_number = state.next_number;
        current::write(&*self.parts.files, &self.dir, &next)?;
        state.has_failed = false;
        let before = mem::replace(&mut state.manifest, next.clone());
        let leftovers_below = state.leftovers_below.take();
        let (_, mut overtaken) = self.cold.named_and_spilled();
        overtaken.retain(|spilled| !volumes.iter().any(|kept| Arc::ptr_eq(kept, spilled)));
        self.cold.set(volumes, &next);
        drop(state);
        for spilled in overtaken {
            self.discard(&spilled.facts().file_name());
        }
        self.retire(&before, &next);
        if let Some(below) = leftovers_below
            && let Err(error) = sweep_below(&self.parts, &self.dir, &next, below)
        {
            tracing::warn!(%error, "old files stay until the next start");
        }
        Ok(())
    }

    /// Removes the files that only `before` names. A file that cannot be removed stays until the
    /// next start.
    fn retire(&self, before: &Manifest, now: &Manifest) {
        let named = now.volume_names();
        for name in before.volume_names().iter().filter(|name| !named.contains(name)) {
            self.discard(name);
        }
        let named = now.dir_names();
        for gone in before.checkpoints.iter().filter(|gone| !named.contains(&gone.dir_name())) {
            let open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
            let open = open.as_ref().filter(|(number, _)| *number == gone.number);
            match open.and_then(|(_, generation)| generation.upgrade()) {
                Some(generation) => generation.doom(),
                None => pages::remove(&*self.parts.store, &self.dir.join(gone.dir_name())),
            }
        }
    }

    /// Removes an unnamed volume.
    pub(super) fn discard(&self, name: &str) {
        if let Err(error) = self.parts.files.remove(&self.dir.join(name)) {
            tracing::warn!(%error, "an old volume stays until the next start");
        }
    }

    /// Opens the newest checkpoint's volumes and generation, sharing them with existing readers.
    pub(super) fn open_newest(&self) -> Result<Option<OpenCheckpoint>, StoreError> {
        // Opening is slow, but only the removal of a generation waits for this lock. While it is
        // held, the newest generation cannot be removed.
        let mut open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        let (newest, volumes) = {
            let state = self.state();
            (state.manifest.newest().cloned(), self.cold.named().into())
        };
        let Some(checkpoint) = newest else {
            return Ok(None);
        };
        let shared = open.as_ref().filter(|(number, _)| *number == checkpoint.number);
        if let Some(generation) = shared.and_then(|(_, generation)| generation.upgrade()) {
            return Ok(Some((checkpoint, generation, volumes)));
        }
        let path = self.dir.join(checkpoint.dir_name());
        let generation = Generation::open(&self.parts.store, path, checkpoint.pages.seal)?;
        let generation = Arc::new(generation);
        *open = Some((checkpoint.number, Arc::downgrade(&generation)));
        Ok(Some((checkpoint, generation, volumes)))
    }

    /// Takes the exclusive right to one kind of work, until the result is dropped.
    pub(super) fn turn(&self, what: &'static str) -> Result<Turn<'_>, StoreError> {
        let mut state = self.state();
        if state.has_failed || state.is_closed {
            return Err(StoreError::Stopped);
        }
        if state.under_way.contains(&what) {
            return Err(StoreError::Busy { what });
        }
        state.under_way.push(what);
        Ok(Turn { checkpoints: self, what })
    }
}

/// See [`Checkpoints::open_newest`].
type OpenCheckpoint = (Checkpoint, Arc<Generation>, Arc<[Arc<Volume>]>);

/// See [`Checkpoints::turn`].
pub(super) struct Turn<'a> {
    checkpoints: &'a Checkpoints,
    what: &'static str,
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        self.checkpoints.state().under_way.retain(|what| *what != self.what);
        self.checkpoints.turn_ended.notify_all();
    }
}

impl State {
    /// A fresh file number. A number that was ever named is never reused.
    pub(super) fn take_number(&mut self) -> u64 {
        let number = self.next_number;
        self.next_number = number.saturating_add(1);
        number
    }

    /// After a failed publication the content of `CURRENT` is unknown, so nothing may be removed.
    pub(super) fn has_failed(&self) -> bool {
        self.has_failed
    }
}

impl StoreError {
    /// Whether the error means that this checkpoint is bad. Other errors, such as an old release or
    /// a second process, would affect every checkpoint, and must not discard a good one.
    fn is_about_content(&self) -> bool {
        match self {
            Self::Io { .. }
            | Self::Corrupt { .. }
            | Self::Backend { .. }
            | Self::Unsorted { .. }
            | Self::Refused { .. } => true,
            Self::Version { .. }
            | Self::Newer { .. }
            | Self::StillOpen { .. }
            | Self::TooLong { .. }
            | Self::Superseded
            | Self::Busy { .. }
            | Self::Stopped
            | Self::GivenUp
            | Self::Rebuild { .. }
            | Self::Archive { .. }
            | Self::Behind { .. } => false,
        }
    }
}

pub(super) fn purge_upto(manifest: &Manifest) -> Option<LogIndex> {
    let is_full = manifest.checkpoints.len() == GENERATIONS_MAX;
    manifest.checkpoints.first().filter(|_| is_full).map(|checkpoint| checkpoint.log_index)
}

fn open_volumes(
    parts: &Parts,
    dir: &Path,
    facts: &[VolumeFacts],
) -> Result<Vec<Arc<Volume>>, StoreError> {
    facts.iter().map(|facts| parts.open_volume(dir, facts)).collect()
}

fn load<T>(
    parts: &Parts,
    dir: &Path,
    checkpoint: &Checkpoint,
    attempt: impl FnOnce(&Checkpoint, &mut Pages<'_>) -> Result<T, StoreError>,
) -> Result<(T, Vec<Arc<Volume>>), StoreError> {
    let volumes = open_volumes(parts, dir, &checkpoint.volumes)?;
    let path = dir.join(checkpoint.dir_name());
    let generation = Generation::open(&parts.store, path.clone(), checkpoint.pages.seal)?;
    Ok((read_image(&generation, &path, checkpoint, attempt)?, volumes))
}

/// Lets the caller read an image, and checks that it saw all pages as they were written.
pub(super) fn read_image<T>(
    generation: &Generation,
    path: &Path,
    checkpoint: &Checkpoint,
    attempt: impl FnOnce(&Checkpoint, &mut Pages<'_>) -> Result<T, StoreError>,
) -> Result<T, StoreError> {
    let mut pages = Pages::new(generation);
    let image = attempt(checkpoint, &mut pages)?;
    pages.check(path, &checkpoint.pages)?;
    Ok(image)
}

/// Drops an older checkpoint with a missing file, which was set aside as damaged. Returns whether
/// it dropped one.
fn drop_absent(parts: &Parts, dir: &Path, manifest: &mut Manifest) -> Result<bool, StoreError> {
    let generations = parts.store.list(dir)?;
    let files: Vec<String> = parts.files.list(dir)?.into_iter().map(|entry| entry.name).collect();
    let (named, newest) = (manifest.checkpoints.len(), manifest.newest().map(|at| at.number));
    manifest.checkpoints.retain(|checkpoint| {
        let mut volumes = checkpoint.volumes.iter().map(VolumeFacts::file_name);
        let is_there = generations.contains(&checkpoint.dir_name())
            && volumes.all(|volume| files.contains(&volume));
        if !is_there {
            let index = checkpoint.log_index.0;
            tracing::error!(index, dir = %dir.display(), "the checkpoint before the newest is gone");
        }
        is_there || Some(checkpoint.number) == newest
    });
    Ok(manifest.checkpoints.len() < named)
}

#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod kill_tests;
#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod tests;
