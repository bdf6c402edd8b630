//! An in-memory disk that distinguishes written from synced data, and simulates power cuts.
//!
//! It does everything that the contract of [`super::Disk`] allows. It uses no clock and no threads,
//! and its seed decides all randomness. Mutating operations are numbered, and each can be made to
//! fail or to lose power.
//!
//! Clones share one disk, so a test can keep a handle while a log owns another. Handles and files
//! from before a power cut or a [`SimDisk::kill`] stay unusable, as those of a dead process would.

mod state;

use std::{
    collections::BTreeMap,
    io,
    sync::{Arc, Mutex, MutexGuard},
};

use super::disk::{Disk, DiskFile};
use state::{Contents, Fate, State, Unsynced};
use strum::{EnumIter, VariantArray};

/// Which unsynced writes and names survive a power cut.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumIter, VariantArray)]
pub enum Keep {
    Nothing,
    All,
    /// Those up to some point, and a prefix of the next write.
    Torn,
    /// A random subset of their sectors.
    Reordered,
}

#[derive(Clone)]
pub struct SimDisk {
    state: Arc<Mutex<State>>,
    /// The disk's restart count when this handle was created.
    life: u64,
}

/// A mutating operation that can be made to fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    Create,
    Remove,
    /// A failed write leaves a prefix of its bytes.
    Write,
    /// A file's sync. A failed one makes some unsynced writes durable and abandons the others, as
    /// real kernels do: they stay readable, but no later sync covers them.
    Sync,
    SyncDir,
}

/// The default sector size. Writes are torn and reordered in pieces of this size.
const SECTOR_BYTES: usize = 512;

impl SimDisk {
    /// An empty disk. Equal seeds and equal operations give equal disks.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        let state = State::new(seed, SECTOR_BYTES);
        Self { state: Arc::new(Mutex::new(state)), life: 0 }
    }

    /// Sets the sector size, so that a test's small frames are torn too.
    ///
    /// # Panics
    /// If `bytes` is 0.
    #[must_use]
    pub fn with_sector(self, bytes: usize) -> Self {
        assert!(bytes > 0, "a sector has bytes");
        self.lock().sector = bytes;
        self
    }

    /// A disk that holds these files, all durable.
    #[must_use]
    pub fn with_files(self, files: &BTreeMap<String, Vec<u8>>) -> Self {
        for (name, bytes) in files {
            self.put_file(name, bytes);
        }
        self
    }

    /// An independent copy of the current state, with a new seed.
    #[must_use]
    pub fn fork(&self, seed: u64) -> Self {
        let state = State { random: seed, ..self.lock().clone() };
        Self { state: Arc::new(Mutex::new(state)), life: self.life }
    }

    /// A working handle, even if this one is dead.
    #[must_use]
    pub fn reopened(&self) -> Self {
        let life = self.lock().life;
        Self { state: Arc::clone(&self.state), life }
    }

    /// The number of mutating operations so far.
    #[must_use]
    pub fn operations(&self) -> u64 {
        self.lock().operations
    }

    /// Cuts the power during the operation with this number, counted from 0. It may take partial
    /// effect, and returns an error.
    pub fn power_off_at(&self, operation: u64) {
        self.lock().power_off_at = Some(operation);
    }

    /// Makes the operation with this number, counted from 0, fail.
    pub fn fail_at(&self, operation: u64) {
        self.lock().fail_at = Some(operation);
    }

    pub fn fail_next(&self, operation: Operation) {
        self.lock().fail_next = Some(operation);
    }

    /// Whether the failure set by [`Self::fail_next`] is still pending.
    #[must_use]
    pub fn awaits_failure(&self) -> bool {
        self.lock().fail_next.is_some()
    }

    pub fn power_off(&self) {
        self.lock().is_on = false;
    }

    /// Restores the power, and returns a working handle. `keep` decides which unsynced changes
    /// survive.
    #[must_use]
    pub fn power_on(&self, keep: Keep) -> Self {
        let mut state = self.lock();
        state.lose(keep);
        state.revive();
        drop(state);
        self.reopened()
    }

    /// Kills the process but not the machine: unsynced writes stay readable and unsynced. Returns a
    /// handle for the next process.
    #[must_use]
    pub fn kill(&self) -> Self {
        self.lock().revive();
        self.reopened()
    }

    /// All files, as a running process reads them.
    #[must_use]
    pub fn files(&self) -> BTreeMap<String, Vec<u8>> {
        let state = self.lock();
        let contents =
            |file| state.files.get(file).map(|file| file.seen.clone()).unwrap_or_default();
        state.names.iter().map(|(name, file)| (name.clone(), contents(file))).collect()
    }

    /// Durably creates or replaces a file, for example with an older copy.
    pub fn put_file(&self, name: &str, bytes: &[u8]) {
        let mut state = self.lock();
        let file = state.next_file;
        state.next_file = file.saturating_add(1);
        state.files.insert(file, Contents { seen: bytes.to_vec(), durable: bytes.to_vec() });
        state.names.insert(name.to_owned(), file);
        state.durable_names.insert(name.to_owned(), file);
    }

    /// Durably removes a file, bypassing the log.
    pub fn lose_file(&self, name: &str) {
        let mut state = self.lock();
        state.names.remove(name);
        state.durable_names.remove(name);
    }

    /// Flips the bits of `mask` in one byte, durably. `false` when there is no such byte.
    pub fn flip(&self, name: &str, offset: usize, mask: u8) -> bool {
        let mut state = self.lock();
        let Some(file) = state.names.get(name).copied() else { return false };
        let Some(contents) = state.files.get_mut(&file) else { return false };
        let mut flipped = false;
        for bytes in [&mut contents.seen, &mut contents.durable] {
            if let Some(byte) = bytes.get_mut(offset) {
                *byte ^= mask;
                flipped = true;
            }
        }
        flipped
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("the disk's lock is not poisoned")
    }

    /// Locks the disk, unless this handle is dead.
    fn alive(&self) -> io::Result<MutexGuard<'_, State>> {
        let state = self.lock();
        let is_alive = state.is_on && state.life == self.life;
        if is_alive { Ok(state) } else { Err(io::ErrorKind::NotConnected.into()) }
    }
}

fn failed() -> io::Error {
    io::Error::other("the simulated disk was told to fail")
}

fn unheard() -> io::Error {
    io::Error::new(io::ErrorKind::NotConnected, "the simulated power is off")
}

impl Disk for SimDisk {
    fn create(&self, name: &str) -> io::Result<Arc<dyn DiskFile>> {
        let mut state = self.alive()?;
        if state.names.contains_key(name) {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        let fate = state.fate(Operation::Create);
        if matches!(fate, Fate::Fails) {
            return Err(failed());
        }
        let file = state.next_file;
        state.next_file = file.saturating_add(1);
        state.files.insert(file, Contents::default());
        state.names.insert(name.to_owned(), file);
        state.unsynced.push(Unsynced::Create { name: name.to_owned(), file });
        if matches!(fate, Fate::Unheard) {
            return Err(unheard());
        }
        Ok(Arc::new(SimFile { disk: self.clone(), file }))
    }

    fn open(&self, name: &str) -> io::Result<Arc<dyn DiskFile>> {
        let file = self.alive()?.names.get(name).copied().ok_or(io::ErrorKind::NotFound)?;
        Ok(Arc::new(SimFile { disk: self.clone(), file }))
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        let mut state = self.alive()?;
        if !state.names.contains_key(name) {
            return Err(io::ErrorKind::NotFound.into());
        }
        let fate = state.fate(Operation::Remove);
        if matches!(fate, Fate::Fails) {
            return Err(failed());
        }
        state.names.remove(name);
        state.unsynced.push(Unsynced::Remove { name: name.to_owned() });
        if matches!(fate, Fate::Unheard) { Err(unheard()) } else { Ok(()) }
    }

    fn list(&self) -> io::Result<Vec<String>> {
        Ok(self.alive()?.names.keys().cloned().collect())
    }

    fn sync_dir(&self) -> io::Result<()> {
        let mut state = self.alive()?;
        match state.fate(Operation::SyncDir) {
            Fate::Done => {
                state.sync(None);
                Ok(())
            }
            Fate::Unheard => Err(unheard()),
            // The names stay unsynced, and a later sync may cover them. Unlike file data, a
            // directory's journal is not abandoned in parts.
            Fate::Fails => Err(failed()),
        }
    }
}

struct SimFile {
    disk: SimDisk,
    file: u64,
}

impl DiskFile for SimFile {
    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let mut state = self.disk.alive()?;
        let offset = usize::try_from(offset).map_err(|_| io::ErrorKind::FileTooLarge)?;
        match state.fate(Operation::Write) {
            Fate::Done => state.write(self.file, offset, bytes.to_vec()),
            Fate::Unheard => {
                state.write(self.file, offset, bytes.to_vec());
                return Err(unheard());
            }
            Fate::Fails => {
                let part = state.below(bytes.len());
                state.write(self.file, offset, bytes.get(..part).unwrap_or_default().to_vec());
                return Err(failed());
            }
        }
        Ok(())
    }

    fn read_at(&self, offset: u64, into: &mut [u8]) -> io::Result<()> {
        let state = self.disk.alive()?;
        let offset = usize::try_from(offset).map_err(|_| io::ErrorKind::UnexpectedEof)?;
        let contents = state.files.get(&self.file).ok_or(io::ErrorKind::NotFound)?;
        let end = offset.saturating_add(into.len());
        into.copy_from_slice(contents.seen.get(offset..end).ok_or(io::ErrorKind::UnexpectedEof)?);
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        let mut state = self.disk.alive()?;
        match state.fate(Operation::Sync) {
            Fate::Done => {
                state.sync(Some(self.file));
                Ok(())
            }
            Fate::Unheard => Err(unheard()),
            Fate::Fails => {
                let given_up = state.take_unsynced(Some(self.file));
                given_up.into_iter().for_each(|change| state.keep_some(change));
                Err(failed())
            }
        }
    }

    fn len(&self) -> io::Result<u64> {
        let state = self.disk.alive()?;
        state
            .files
            .get(&self.file)
            .map(|file| file.seen.len() as u64)
            .ok_or_else(|| io::ErrorKind::NotFound.into())
    }
}
