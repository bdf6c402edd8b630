//! Checksums of every piece of a generation's files, so that damage can be located by file and
//! offset.
//!
//! A seal alone shows only that something differs. So the pieces' checksums are stored beside the
//! files, and the seal is their digest. On a mismatch, the stored checksums are compared with fresh
//! ones.

use std::path::Path;

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

use super::{
    Files, Pace, StoreError,
    encoding::{self, Magic},
    files,
};

/// The file that stores the checksums. It is not covered by them.
const NAME: &str = "SUMS";
const MAGIC: Magic = *b"PAYSUMS";

/// The size of a checksummed piece.
const PIECE_LEN: usize = 64 << 10;

/// The sums of all files and directories of a generation, in a fixed order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Sums(Vec<FileSums>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct FileSums {
    name: String,
    len: u64,
    pieces: Vec<u64>,
}

/// Seals a generation whose files are closed: writes their checksums, and makes everything durable.
pub(super) fn seal(files: &dyn Files, root: &Path) -> Result<u128, StoreError> {
    let sums = Sums::of(files, root, None)?;
    files.create(&root.join(NAME))?.write(&sums.encode())?;
    files::sync_tree(files, root)?;
    Ok(sums.seal())
}

/// Checks a generation against its seal. The error locates the damage.
pub(super) fn check(
    files: &dyn Files,
    root: &Path,
    seal: u128,
    pace: Option<&mut Pace<'_>>,
) -> Result<(), StoreError> {
    let kept = Sums::kept(files, root)?;
    let sums = Sums::of(files, root, pace)?;
    if sums.encode() == kept && sums.seal() == seal {
        return Ok(());
    }
    Err(sums.difference(root, &kept))
}

impl Sums {
    /// Checksums all files under `root`, except the checksum file.
    fn of(
        files: &dyn Files,
        root: &Path,
        mut pace: Option<&mut Pace<'_>>,
    ) -> Result<Self, StoreError> {
        let mut all = Vec::new();
        for (path, is_dir) in files::walk(files, root)? {
            let name = path.strip_prefix(root).unwrap_or(&path).to_string_lossy().into_owned();
            if name == NAME {
                continue;
            }
            let mut sums = FileSums { name, len: 0, pieces: Vec::new() };
            if !is_dir {
                let file = files.open(&path)?;
                let add = |bytes: &[u8]| {
                    sums.pieces.extend(bytes.chunks(PIECE_LEN).map(xxh3_64));
                };
                sums.len = files::read_at_pace(&*file, pace.as_deref_mut(), add)?;
            }
            all.push(sums);
        }
        Ok(Self(all))
    }

    fn encode(&self) -> Vec<u8> {
        encoding::seal(MAGIC, self)
    }

    fn seal(&self) -> u128 {
        xxh3_128(&self.encode())
    }

    /// Reads a generation's checksum file.
    fn kept(files: &dyn Files, root: &Path) -> Result<Vec<u8>, StoreError> {
        let path = root.join(NAME);
        if !files.list(root)?.iter().any(|entry| entry.name == NAME) {
            return Err(StoreError::Corrupt { path, offset: 0, what: "the file is missing" });
        }
        let mut bytes = Vec::new();
        files::read_through(&*files.open(&path)?, |piece| bytes.extend_from_slice(piece))?;
        Ok(bytes)
    }

    /// Locates the first difference from the stored checksums.
    fn difference(&self, root: &Path, kept: &[u8]) -> StoreError {
        let kept: Self = match encoding::unseal(MAGIC, kept, &root.join(NAME)) {
            Ok(kept) => kept,
            Err(error) => return error,
        };
        let corrupt = |name: &str, offset, what| {
            let path = if name.is_empty() { root.to_path_buf() } else { root.join(name) };
            StoreError::Corrupt { path, offset, what }
        };
        for was in &kept.0 {
            let Some(is) = self.0.iter().find(|is| is.name == was.name) else {
                return corrupt(&was.name, 0, "the file is missing");
            };
            if is.len != was.len {
                return corrupt(&was.name, is.len.min(was.len), "the length is not what it was");
            }
            let mut pieces = is.pieces.iter().zip(&was.pieces);
            if let Some(piece) = pieces.position(|(is, was)| is != was) {
                let offset = (piece as u64).saturating_mul(PIECE_LEN as u64);
                return corrupt(&was.name, offset, "the bytes are not those that were written");
            }
        }
        let strange = self.0.iter().find(|is| kept.0.iter().all(|was| was.name != is.name));
        match strange {
            Some(is) => corrupt(&is.name, 0, "a file that was not written here"),
            None => corrupt(NAME, 0, "the sums are not those of the checkpoint"),
        }
    }
}
