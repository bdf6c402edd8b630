//! Generations in redb: one file, written by one transaction, closed, then opened for reading only.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use redb::{
    Builder, Database, ReadOnlyDatabase, ReadOnlyTable, ReadableDatabase as _, ReadableTable as _,
    TableDefinition, WriteTransaction,
};

use super::{
    Files, GenerationReader, GenerationWriter, Pace, Page, StateStore, StoreError, files,
    state_store, sums,
};

/// The generation's only file apart from its checksums.
pub(super) const NAME: &str = "pages.redb";

const PAGES: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("pages");

/// The cache size of one open generation.
const CACHE_LEN: usize = 64 << 20;

#[derive(Clone, Debug)]
pub struct RedbStore {
    files: Arc<dyn Files>,
}

struct RedbWriter {
    files: Arc<dyn Files>,
    path: PathBuf,
    db: Database,
    pages: WriteTransaction,
}

struct RedbReader {
    path: PathBuf,
    pages: ReadOnlyTable<&'static [u8], &'static [u8]>,
    /// Keeps the file open for as long as pages are read.
    _db: ReadOnlyDatabase,
}

impl RedbStore {
    /// `files` lists, syncs and removes files. redb itself reads and writes the real disk.
    #[must_use]
    pub fn new(files: Arc<dyn Files>) -> Self {
        Self { files }
    }
}

impl StateStore for RedbStore {
    fn create(&self, path: &Path) -> Result<Box<dyn GenerationWriter>, StoreError> {
        self.remove(path)?;
        self.files.create_dir(path)?;
        let db = builder().create(path.join(NAME)).map_err(backend(path))?;
        let pages = db.begin_write().map_err(backend(path))?;
        // Create the table even if there are no pages.
        drop(pages.open_table(PAGES).map_err(backend(path))?);
        Ok(Box::new(RedbWriter { files: self.files.clone(), path: path.to_path_buf(), db, pages }))
    }

    fn open(&self, path: &Path, seal: u128) -> Result<Box<dyn GenerationReader>, StoreError> {
        sums::check(&*self.files, path, seal, None)?;
        let db = builder().open_read_only(path.join(NAME)).map_err(backend(path))?;
        let pages = db.begin_read().map_err(backend(path))?;
        let pages = pages.open_table(PAGES).map_err(backend(path))?;
        Ok(Box::new(RedbReader { path: path.to_path_buf(), pages, _db: db }))
    }

    fn check(&self, path: &Path, seal: u128, pace: &mut Pace<'_>) -> Result<(), StoreError> {
        sums::check(&*self.files, path, seal, Some(pace))
    }

    fn remove(&self, path: &Path) -> Result<(), StoreError> {
        files::remove_tree(&*self.files, path)
    }

    fn list(&self, dir: &Path) -> Result<Vec<String>, StoreError> {
        files::directories(&*self.files, dir)
    }
}

impl GenerationWriter for RedbWriter {
    fn put(&mut self, batch: &[Page]) -> Result<(), StoreError> {
        state_store::check_batch(batch)?;
        let mut table = self.pages.open_table(PAGES).map_err(backend(&self.path))?;
        for (key, value) in batch {
            table.insert(key.as_slice(), value.as_slice()).map_err(backend(&self.path))?;
        }
        Ok(())
    }

    fn finish(self: Box<Self>) -> Result<u128, StoreError> {
        let Self { files, path, db, pages } = *self;
        pages.commit().map_err(backend(&path))?;
        db.close().map_err(backend(&path))?;
        sums::seal(&*files, &path)
    }
}

impl GenerationReader for RedbReader {
    fn scan<'a>(&'a self, from: &[u8]) -> Box<dyn Iterator<Item = Result<Page, StoreError>> + 'a> {
        match self.pages.range(from..) {
            Ok(rows) => Box::new(rows.map(|row| {
                let (key, value) = row.map_err(backend(&self.path))?;
                Ok((key.value().to_vec(), value.value().to_vec()))
            })),
            Err(error) => Box::new(std::iter::once(Err(backend(&self.path)(error)))),
        }
    }

    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let value = self.pages.get(key).map_err(backend(&self.path))?;
        Ok(value.map(|value| value.value().to_vec()))
    }
}

fn builder() -> Builder {
    let mut builder = Builder::new();
    builder.set_cache_size(CACHE_LEN);
    builder
}

fn backend<E: Into<redb::Error>>(path: &Path) -> impl FnOnce(E) -> StoreError + '_ {
    move |error| {
        let source = Box::new(error.into());
        StoreError::Backend { path: path.to_path_buf(), source }
    }
}
