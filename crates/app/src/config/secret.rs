//! Secrets that a topology names by their files.

use std::path::Path;

use access::MacKey;

use crate::exit::Failure;

/// Reads a secret: a file with 64 hexadecimal digits.
///
/// # Errors
/// When it cannot be read, or is none.
pub fn read(path: &Path) -> Result<MacKey, Failure> {
    let text = crate::input::read_text(path).map_err(|why| Failure::io(path.display(), &why))?;
    MacKey::read(text.trim()).ok_or_else(|| {
        let what = format!("{}: the secret must be 64 hexadecimal digits", path.display());
        Failure::config(what).with_hint("generate one with `openssl rand -hex 32`")
    })
}
