//! A volume that an earlier life had spilled, and no checkpoint named. Nobody vouches for it, so it is believed only as far as it proves
//! itself: its footer says what it is a volume of, and proves every other byte.

use std::{
    fmt,
    path::{Path, PathBuf},
};

use super::Format;
use super::reader::read_format;
use super::{
    Interval, VolumeFacts,
    format::{FOOTER, Footer, Index},
    reader::{read_block, read_footer, read_section},
    writer::Out,
};
use crate::store::{FileReader, Files, StoreError};

/// Such a volume. It stays readable after its file is removed.
pub struct Left {
    path: PathBuf,
    file: Box<dyn FileReader>,
    footer: Footer,
    format: Format,
}

impl fmt::Debug for Left {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Left").field("path", &self.path).finish_non_exhaustive()
    }
}

impl Left {
    /// `None`: it was not written to its end, or cannot be read.
    pub(in crate::store) fn open(files: &dyn Files, path: PathBuf) -> Option<Self> {
        let file = files.open(&path).ok()?;
        let footer = read_footer(&*file, &path, file.file_len().ok()?, FOOTER).ok()?;
        let format = read_format(&*file, &path).ok()?;
        Some(Self { path, file, footer, format })
    }

    pub(in crate::store) const fn interval(&self) -> Interval {
        self.footer.interval
    }

    /// Its writer's digest over all its records.
    pub(in crate::store) const fn digest(&self) -> u128 {
        self.footer.digest
    }

    /// Writes it once more, under a number of this life, and makes those bytes last. `None`: a byte of it is bad, and so is what was written.
    ///
    /// # Errors
    /// What the disk says to writing.
    pub(in crate::store) fn copy(
        &self,
        files: &dyn Files,
        dir: &Path,
        number: u64,
    ) -> Result<Option<VolumeFacts>, StoreError> {
        let Self { path, file, footer, format } = self;
        let mut out = Out::create(files, dir.join(footer.interval.file_name(number)), *format)?;
        let [Ok(filter), Ok(index)] =
            [footer.filter, footer.index].map(|at| read_section(&**file, path, at))
        else {
            return Ok(None);
        };
        let Some(Index { blocks, .. }) = Index::decode(&index) else { return Ok(None) };
        for at in &blocks {
            let Ok(block) = read_block(&**file, path, at) else { return Ok(None) };
            out.write(&block)?;
        }
        file.forget(0, footer.filter.offset);
        let (filter, index) = (out.section(&filter)?, out.section(&index)?);
        out.finish(number, &Footer { filter, index, ..*footer }).map(Some)
    }
}
