//! Reads the secret files that a topology refers to.

use std::path::{Path, PathBuf};

use access::{MacKey, Secrets};

use crate::exit::Failure;

/// Reads a secret: a file with 64 hexadecimal digits.
pub fn read(path: &Path) -> Result<MacKey, Failure> {
    let text = crate::input::read_text(path).map_err(|why| Failure::io(path.display(), &why))?;
    MacKey::read(text.trim()).ok_or_else(|| {
        let what = format!("{}: the secret must be 64 hexadecimal digits", path.display());
        Failure::config(what).with_hint("generate one with `openssl rand -hex 32`")
    })
}

/// Reads a section's `secret` and `also_accept`.
pub(super) fn read_all(
    directory: &Path,
    current: &Path,
    also_accept: &[PathBuf],
) -> Result<Secrets, Failure> {
    let others = also_accept.iter().map(|file| read(&directory.join(file)));
    Secrets::new(read(&directory.join(current))?, others.collect::<Result<_, _>>()?)
        .map_err(Failure::config)
}
