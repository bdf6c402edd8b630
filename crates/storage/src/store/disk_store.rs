//! The production state store. New generations use the configured backend, and each generation is
//! read by the backend that wrote it. So a node can change its backend at any restart.

use std::{path::Path, sync::Arc};

use super::{
    Files, GenerationReader, GenerationWriter, Pace, RedbStore, SledStore, StateStore, StoreError,
    redb, sums,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Backend {
    Sled,
    Redb,
}

/// Generations on a real disk, in either backend.
#[derive(Clone, Debug)]
pub struct DiskStore {
    files: Arc<dyn Files>,
    writes: Backend,
    sled: SledStore,
    redb: RedbStore,
}

impl DiskStore {
    #[must_use]
    pub fn new(files: Arc<dyn Files>, writes: Backend) -> Self {
        let (sled, redb) = (SledStore::new(files.clone()), RedbStore::new(files.clone()));
        Self { files, writes, sled, redb }
    }

    fn backend(&self, backend: Backend) -> &dyn StateStore {
        match backend {
            Backend::Sled => &self.sled,
            Backend::Redb => &self.redb,
        }
    }

    fn writer_of(&self, path: &Path) -> Result<Backend, StoreError> {
        let is_redb = self.files.list(path)?.iter().any(|entry| entry.name == redb::NAME);
        Ok(if is_redb { Backend::Redb } else { Backend::Sled })
    }
}

impl StateStore for DiskStore {
    fn create(&self, path: &Path) -> Result<Box<dyn GenerationWriter>, StoreError> {
        self.remove(path)?;
        self.backend(self.writes).create(path)
    }

    fn open(&self, path: &Path, seal: u128) -> Result<Box<dyn GenerationReader>, StoreError> {
        self.backend(self.writer_of(path)?).open(path, seal)
    }

    fn check(&self, path: &Path, seal: u128, pace: &mut Pace<'_>) -> Result<(), StoreError> {
        sums::check(&*self.files, path, seal, Some(pace))
    }

    fn remove(&self, path: &Path) -> Result<(), StoreError> {
        self.backend(self.writer_of(path)?).remove(path)
    }

    fn list(&self, dir: &Path) -> Result<Vec<String>, StoreError> {
        self.backend(self.writes).list(dir)
    }
}
