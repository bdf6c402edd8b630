//! A volume that was spilled before a restart, and that no checkpoint names.
//!
//! `CURRENT` has no checksum for it, so it is verified from its own footer, which identifies its
//! content and covers every other byte.

use std::{
    fmt,
    path::{Path, PathBuf},
};

use super::Format;
use super::sections::read_format;
use super::{
    Interval, VolumeFacts,
    format::{FOOTER, Footer},
    index::Blocks,
    sections::{read_block, read_footer, read_section},
    writer::Out,
};
use crate::store::{FileReader, Files, StoreError};

/// A leftover volume. It stays readable after its file is removed.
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
    /// `None` if the file is incomplete or unreadable.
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

    /// Copies the volume durably under a new number. `None` if it is damaged, in which case the
    /// partial copy must be discarded.
    ///
    /// # Errors
    /// If writing fails.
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
        let Some((blocks, count)) = Blocks::of_index(&index) else { return Ok(None) };
        for at in blocks.take(count) {
            let Ok(block) = read_block(&**file, path, &at) else { return Ok(None) };
            out.write(&block)?;
        }
        file.forget(0, footer.filter.offset);
        let (filter, index) = (out.section(&filter)?, out.section(&index)?);
        out.finish(number, &Footer { filter, index, ..*footer }, None).map(Some)
    }
}
