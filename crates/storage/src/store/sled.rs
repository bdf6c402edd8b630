//! Generations in sled, used in the only safe way: written once in batches, closed, and then only
//! read.
//!
//! This module works around these problems of sled 0.34.7:
//!
//! - Its flush never syncs the device. So every file and directory is synced after it is closed.
//! - Its files stay in use briefly after the handle is dropped. So closing waits for their lock.
//! - A read rewrites a leaf with too many or too few entries, unsynced and possibly into space that
//!   was just freed. A *read* could thus damage a sealed generation in a power cut. So the writer
//!   visits each key again while its leaf is in memory, which settles the tree. Finishing also
//!   opens the generation once, so that sled writes its own snapshot. After that, opening, reading
//!   and closing change no byte.
//! - Corrupt bytes can make it panic or silently lose data. So the seal is checked before it is
//!   opened.
//! - A process killed while opening may leave `snap.*.generating`, which breaks every later open.
//!   So that file is removed first.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
    thread,
    time::Duration,
};

use super::{
    Files, GenerationReader, GenerationWriter, Pace, Page, StateStore, StoreError, files,
    state_store, sums,
};

/// The cache size of one open generation. sled treats it as a hint: it evicts a leaf only after 64
/// accesses to one of its 256 cache shards. Writing or scanning 200 MB of pages took 170 to 270 MB,
/// until the generation was closed.
const CACHE_LEN: u64 = 16 << 20;

/// How long to wait for sled's threads to release a closed generation. That takes microseconds, or
/// one flush of their remaining data.
const CLOSE_TRIES_MAX: u32 = 10_000;
const CLOSE_PAUSE: Duration = Duration::from_millis(1);

/// One visit to each key settled every tree that was tested. The second is a cheap safety margin.
const SETTLING_VISITS: usize = 2;

/// The default state store.
#[derive(Clone, Debug)]
pub struct SledStore {
    files: Arc<dyn Files>,
}

struct SledWriter {
    files: Arc<dyn Files>,
    path: PathBuf,
    db: sled::Db,
}

struct SledReader {
    path: PathBuf,
    db: sled::Db,
}

impl SledStore {
    /// `files` lists, syncs and removes files. sled itself reads and writes the real disk.
    #[must_use]
    pub fn new(files: Arc<dyn Files>) -> Self {
        Self { files }
    }
}

impl StateStore for SledStore {
    fn create(&self, path: &Path) -> Result<Box<dyn GenerationWriter>, StoreError> {
        self.remove(path)?;
        let db = open(path)?;
        Ok(Box::new(SledWriter { files: self.files.clone(), path: path.to_path_buf(), db }))
    }

    fn open(&self, path: &Path, seal: u128) -> Result<Box<dyn GenerationReader>, StoreError> {
        remove_half_snapshots(&*self.files, path)?;
        wait_until_closed(path)?;
        sums::check(&*self.files, path, seal, None)?;
        Ok(Box::new(SledReader { path: path.to_path_buf(), db: open(path)? }))
    }

    fn check(&self, path: &Path, seal: u128, pace: &mut Pace<'_>) -> Result<(), StoreError> {
        sums::check(&*self.files, path, seal, Some(pace))
    }

    fn remove(&self, path: &Path) -> Result<(), StoreError> {
        wait_until_closed(path)?;
        files::remove_tree(&*self.files, path)
    }

    fn list(&self, dir: &Path) -> Result<Vec<String>, StoreError> {
        files::directories(&*self.files, dir)
    }
}

impl GenerationWriter for SledWriter {
    fn put(&mut self, batch: &[Page]) -> Result<(), StoreError> {
        state_store::check_batch(batch)?;
        let mut rows = sled::Batch::default();
        for (key, value) in batch {
            rows.insert(key.as_slice(), value.as_slice());
        }
        self.db.apply_batch(rows).map_err(backend(&self.path))?;
        for _ in 0..SETTLING_VISITS {
            for (key, _) in batch {
                self.db.contains_key(key).map_err(backend(&self.path))?;
            }
        }
        Ok(())
    }

    fn finish(self: Box<Self>) -> Result<u128, StoreError> {
        let Self { files, path, db } = *self;
        db.flush().map_err(backend(&path))?;
        drop(db);
        wait_until_closed(&path)?;
        drop(open(&path)?);
        wait_until_closed(&path)?;
        sums::seal(&*files, &path)
    }
}

impl GenerationReader for SledReader {
    fn scan<'a>(&'a self, from: &[u8]) -> Box<dyn Iterator<Item = Result<Page, StoreError>> + 'a> {
        let rows = self.db.range(from.to_vec()..);
        Box::new(rows.map(|row| match row {
            Ok((key, value)) => Ok((key.to_vec(), value.to_vec())),
            Err(error) => Err(backend(&self.path)(error)),
        }))
    }

    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let value = self.db.get(key).map_err(backend(&self.path))?;
        Ok(value.map(|value| value.to_vec()))
    }
}

fn open(path: &Path) -> Result<sled::Db, StoreError> {
    let config = sled::Config::new().path(path).cache_capacity(CACHE_LEN).flush_every_ms(None);
    config.open().map_err(backend(path))
}

fn backend(path: &Path) -> impl FnOnce(sled::Error) -> StoreError + '_ {
    move |error| StoreError::Backend { path: path.to_path_buf(), source: Box::new(error) }
}

/// Waits until no handle in any process holds the generation's lock.
fn wait_until_closed(path: &Path) -> Result<(), StoreError> {
    let Ok(file) = fs::File::open(path.join("db")) else {
        return Ok(());
    };
    for _ in 0..CLOSE_TRIES_MAX {
        match file.try_lock() {
            Ok(()) => return Ok(()),
            Err(fs::TryLockError::WouldBlock) => thread::sleep(CLOSE_PAUSE),
            Err(fs::TryLockError::Error(error)) => return Err(files::io("lock", path)(error)),
        }
    }
    Err(StoreError::StillOpen { path: path.to_path_buf() })
}

fn remove_half_snapshots(files: &dyn Files, path: &Path) -> Result<(), StoreError> {
    for entry in files.list(path)? {
        if entry.name.starts_with("snap.") && entry.name.ends_with(".generating") {
            files.remove(&path.join(entry.name))?;
            files.sync_dir(path)?;
        }
    }
    Ok(())
}

#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod tests;
